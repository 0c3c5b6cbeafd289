// Finds the Compose files that describe production.
import { posix } from "node:path"
import { errorText } from "../../../lib/error-text.ts"
import { forDevelopment, isDevelopmentImage, isForDevelopment } from "../dockerfiles.ts"
import type { Project } from "../project.ts"
import { unbuiltImages } from "./own-images.ts"
import { type Service, servicesIn } from "./services.ts"

/** Matches the path of a Compose file, such as docker-compose.prod.yml or production.compose.yaml. */
export const composeFile = /(^|[/._-])(docker)?compose([._-][^/]*)?\.ya?ml$/i

const usualName = /(^|\/)(docker-)?compose\.ya?ml$/
const forServer = /prod|release|deploy|self.?host|coolify|dokploy|vps|server/i
const [maxFiles, maxScripts] = [30, 200]

/** A file, after those that it overrides. */
export type Candidate = {
  readonly files: readonly string[]
  readonly services: readonly Service[]
  /** Why it does not describe production. */
  readonly unfitBecause: string | undefined
  /** It cannot be read. Going on without it would lose its services. */
  readonly isBroken?: true
}

/** The most likely first. `names`: those of the repository. */
export function composeCandidates(
  project: Project,
  names: readonly string[],
  isOwn: (path: string) => boolean,
): readonly Candidate[] {
  const all = project.files
    .filter(
      (file) =>
        (composeFile.test(file) || /compose\/[^/]+\.ya?ml$/.test(file)) &&
        isOwn(file) &&
        !/(^|[/._-])(devcontainer|github|tests?|e2e|ci)[/._-]/.test(file),
    )
    .toSorted((a, b) => rankOf(a) - rankOf(b))
    .slice(0, maxFiles)
  const commands = all.length > 1 ? composeCommands(project) : []
  return all
    .map((file) => candidateOf(project, withBase(project, file, all, commands), names))
    .toSorted((a, b) => Number(a.unfitBecause !== undefined) - Number(b.unfitBecause !== undefined))
}

const rankOf = (file: string): number =>
  8 * Number(forDevelopment.test(file)) +
  4 * Number(/example|sample|override|staging/.test(file)) -
  2 * Number(forServer.test(file)) -
  Number(/prod/.test(file) || usualName.test(file)) +
  file.split("/").length / 2 +
  file.length / 100

export function candidateOf(project: Project, files: readonly string[], names: readonly string[]): Candidate {
  try {
    const guessed = unbuiltImages(project, files, names)
    const services = servicesIn(project, files, new Map([...guessed].map(([name, [best]]) => [name, best])))
    const own = services.filter(({ hasCode, profiles }) => hasCode && profiles.length === 0)
    const reloads = ({ command, dockerfile }: Service): boolean =>
      isForDevelopment(command) || (dockerfile !== undefined && isDevelopmentImage(dockerfile))
    const isDevelopment =
      files.some((file) => forDevelopment.test(file)) || (own.length > 0 && own.every(reloads))
    const unfitBecause = !services.some(({ hasCode }) => hasCode)
      ? "none of its services runs this repository's code"
      : isDevelopment
        ? "it is for development"
        : undefined
    return { files, services, unfitBecause }
  } catch (error) {
    return { files, services: [], unfitBecause: errorText(error).replace(/\.$/, ""), isBroken: true }
  }
}

/** The repository's own commands decide whether a file overrides another. Without any, it does if it is incomplete. */
function withBase(
  project: Project,
  file: string,
  all: readonly string[],
  commands: readonly string[],
): readonly string[] {
  const used = commands
    .map((line) =>
      [...line.matchAll(/\s(?:-f|--file)[ =]["']?(\S+?\.ya?ml)/g)].flatMap(
        ([, path = ""]) =>
          all.find((one) => one === posix.normalize(path)) ??
          all.find((one) => one.endsWith(`/${posix.basename(path)}`)) ??
          [],
      ),
    )
    .filter((files) => files.at(-1) === file)
    .toSorted((a, b) => b.length - a.length)[0]
  if (used && used.length > 1) return used
  const base = [posix.dirname(file), "."]
    .map((folder) => all.find((one) => one !== file && usualName.test(one) && posix.dirname(one) === folder))
    .find(Boolean)
  if (base === undefined || usualName.test(file)) return [file]
  try {
    const [own, below] = [servicesIn(project, [file]), servicesIn(project, [base])]
    const has = (services: readonly Service[], name: string): boolean =>
      services.some((one) => one.name === name)
    const isBare = own.some(
      ({ image, dockerfile, dependsOn }) =>
        (!image && !dockerfile) || dependsOn.some((name) => !has(own, name)),
    )
    const lacksDatabase =
      own.every(({ name }) => has(below, name)) &&
      below.some(({ name, kind }) => kind === "database" && !has(own, name))
    return isBare || (lacksDatabase && !used) ? [base, file] : [file]
  } catch {
    return [file]
  }
}

/** The calls of Compose in the repository's scripts, workflows and manuals, from the word `compose` on. */
export function composeCommands(project: Project): readonly string[] {
  const isScript = (file: string): boolean => /\.(sh|ya?ml)$|(^|\/)(Makefile|[jJ]ustfile)$/.test(file)
  return [...project.files.filter(isScript), ...project.files.filter((file) => file.endsWith(".md"))]
    .slice(0, maxScripts)
    .flatMap(
      (file) =>
        project
          .read(file)
          ?.replaceAll(/\\\r?\n/g, " ")
          .match(/compose\}?\)? [^\n`&;|]{1,400}/gi) ?? [],
    )
}
