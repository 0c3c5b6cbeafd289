import { flat, load, type Merged } from "../../../config/compose/load.ts"
import { linksOf } from "../../../config/compose/short-forms.ts"
import { Mistake, type Origin, parseTrees } from "../../../config/compose/yaml-tree.ts"
import { errorText } from "../../../lib/error-text.ts"
import type { Project } from "../project.ts"
import { exampleOf } from "./examples.ts"
import type { Compose, ComposeService, Value } from "./model.ts"
import { readService } from "./read-service.ts"
import type { Resolver } from "./resolve-with-compose.ts"

export { installedCompose, type Resolver } from "./resolve-with-compose.ts"

/** Matches the path of a Compose file, such as docker-compose.prod.yml or production.compose.yaml. */
export const composeFile = /(^|[/._-])(docker)?compose([._-][^/]*)?\.ya?ml$/i

/**
 * Reads a Compose file, followed by those that override it. It uses only the project's committed files, and
 * none of this process's variables. `resolve` lets an installed Compose merge the files.
 */
export function readCompose(
  project: Project,
  files: readonly string[],
  resolve?: Resolver,
): Compose | { readonly problem: string } {
  try {
    // Only by loading the files can we know what Compose would open, and where each value comes from.
    const loaded = load({ ...project, exampleOf: (path) => exampleOf(project, path) }, files)
    const own: Compose = { files, resolvedBy: "specification", ...normalize(project, loaded) }
    if (own.services.length === 0 && !own.otherKeys.includes("include"))
      return { problem: `${files[0]} has no services; add them below the key services` }
    const output = loaded.suitsCompose ? resolve?.(files, loaded.opened) : undefined
    return (output && fromCompose(project, output, loaded.root, own)) || own
  } catch (error) {
    return {
      problem: error instanceof Mistake ? error.message : `${files[0]} cannot be read: ${errorText(error)}`,
    }
  }
}

function normalize(project: Project, merged: Merged): Omit<Compose, "files" | "resolvedBy"> {
  const services = [...merged.services].filter(([, service]) => service.kind !== "reset")
  const links = services.flatMap(([, service]) => linksOf(service))
  const linkedAs = (name: string) => links.flatMap(([to, alias]) => (to === name && alias) || []).toSorted()
  return {
    services: services.map(([name, service]) => readService(project, name, service, linkedAs(name))),
    volumes: [...merged.volumes].toSorted(),
    otherKeys: [...merged.otherKeys].toSorted(),
  }
}

/** Compose sorts all names and does not say which file has a value, so both are taken from `own`. */
function fromCompose(project: Project, output: string, root: Origin, own: Compose): Compose | undefined {
  try {
    const [document] = parseTrees(output, root)
    const found = document && normalize(project, flat(document))
    if (!found?.services.length) return undefined
    const mine = new Map(own.services.map((service) => [service.name, service]))
    const services = inOrderOf([...mine.keys()], found.services, ({ name }) => name).map(
      ({ environment, build, ...service }): ComposeService => ({
        ...service,
        environment: withSources(environment, mine.get(service.name)?.environment),
        build: build && { ...build, args: withSources(build.args, mine.get(service.name)?.build?.args) },
      }),
    )
    return { ...own, ...found, resolvedBy: "compose", services }
  } catch {
    return undefined
  }
}

type Values = Readonly<Record<string, Value>>

const withSources = (values: Values, own: Values = {}): Values =>
  Object.fromEntries(
    inOrderOf(Object.keys(own), Object.entries(values), ([name]) => name).map(([name, value]) => [
      name,
      own[name]?.text === value.text ? own[name] : value,
    ]),
  )

const inOrderOf = <T>(
  names: readonly string[],
  all: readonly T[],
  nameOf: (one: T) => string,
): readonly T[] => all.toSorted((a, b) => names.indexOf(nameOf(a)) - names.indexOf(nameOf(b)))
