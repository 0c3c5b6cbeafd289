import { posix } from "node:path"
import { guessFor } from "../detect.ts"
import { migrationsInImage } from "../image-project.ts"
import { below, type Project } from "../project.ts"
import { composeCommands } from "./files.ts"
import type { Proposal, Release } from "./proposal.ts"
import type { Service } from "./services.ts"

const migrates = /\bmigrat(e|ion)|upgrade heads?\b|\bdb[: ](upgrade|push|prepare)\b/i
/** These write new migrations, undo them, only report, or empty the database. */
const doesOtherWork =
  /makemigrations|showmigrations|\b(dev|reset|drop|fresh|refresh|undo|rollback|revert|down(grade)?|create|make|generate|seed|status|check|plan|fake|zero|test|accept-data-loss)\b|[<>$]/i

/**
 * `running`: the services with the repository's code that have a role. `once`: those of them that end by themselves.
 * What the files declare comes first, then what the repository's scripts do after `docker compose up`.
 */
export function migrationOf(
  project: Project,
  running: readonly Service[],
  once: readonly Service[],
): Pick<Proposal, "release" | "otherReleases" | "isReleaseDeclared"> {
  const [own, second] = once.filter(
    ({ name, command }) => /migrat|prestart/i.test(name) || migrates.test(command),
  )
  if (own && !second) return { release: { service: own.name }, otherReleases: [], isReleaseDeclared: true }
  const documented = composeCommands(project).flatMap((line): Release | readonly [] => {
    const [, service = "", run = ""] = /\s(?:exec|run)\s+(?:-[\w-]+\s+)*([\w.-]+)\s+(.+)/.exec(line) ?? []
    const command = run
      .replace(/\s#.*/, "")
      .replace(/^([^"']*)["']\s*$/, "$1")
      .trim()
    const isUsable = running.some(({ name }) => name === service) && migrates.test(command)
    return isUsable && !doesOtherWork.test(command) ? { service, run: command } : []
  })
  const guessed = running.flatMap(({ name: service, dockerfile, kind }) =>
    dockerfile && kind === undefined
      ? migrationsInImage(guessFor(below(project, dockerfile.context))).map((run) => ({ service, run }))
      : [],
  )
  const all = [...documented, ...guessed].filter(
    (one, at, list) => list.findIndex((other) => runOf(other) === runOf(one)) === at,
  )
  const release = running.some((one) => migratesAtStart(project, one)) ? "atStart" : documented[0]
  return {
    release,
    otherReleases: all.filter((one) => one !== release).slice(0, 3),
    isReleaseDeclared: false,
  }
}

const runOf = (release: Release): string | undefined => (release === "atStart" ? undefined : release.run)

function migratesAtStart(project: Project, { command, dockerfile }: Service): boolean {
  const scripts = (command.match(/[\w.-]+\.sh\b/g) ?? []).map((name) =>
    project.files.find(
      (file) =>
        posix.basename(file) === name &&
        (dockerfile?.context === "." || file.startsWith(`${dockerfile?.context}/`)),
    ),
  )
  const texts = scripts.map((file) => (file && project.read(file)?.replaceAll(/#.*/g, "")) ?? "")
  return [command, ...texts].some((text) => migrates.test(text))
}
