import type { Assignment, ComposeBuild, ComposeContainer, Template } from "../../core/model/compose/model.ts"
import { literal, variablesIn } from "../../core/model/compose/templates.ts"
import { committedEntries } from "./containers.ts"
import type { Member, Product } from "./product.ts"

/** The entries of the committed `.env` files that apply to a service. */
export function defaultsOf(product: Product, { tree }: Member): readonly Assignment[] {
  let all: readonly Assignment[] = [{ name: "COMPOSE_PROJECT_NAME", value: literal(product.name) }]
  let outer = new Set<string>()
  for (const files of tree.origin.envFiles) {
    const entries = files.flatMap((path) => committedEntries(product, path) ?? [])
    all = [...all, ...entries.filter(({ name }) => !outer.has(name))]
    outer = new Set(all.map(({ name }) => name))
  }
  return all
}

/** The defaults from which these variables get their values. Others must not restart a service or repeat a build. */
export function defaultsFor(
  variables: readonly string[],
  defaults: readonly Assignment[],
): readonly Assignment[] {
  const needed = new Set(variables)
  return defaults
    .toReversed()
    .filter((entry) => {
      if (!needed.has(entry.name)) return false
      for (const name of variablesOfAll([entry])) needed.add(name)
      return true
    })
    .reverse()
}

export const variablesOfAll = (all: readonly Assignment[]): readonly string[] =>
  all.flatMap(({ name, value }) => (value === undefined ? name : variablesIn(value)))

export const variablesOfBuild = ({ args, secrets = [], files = [] }: ComposeBuild): readonly string[] => [
  ...variablesOfAll(args),
  ...[...secrets, ...files].flatMap((one) => ("key" in one ? one.key : [])),
]

export function variablesOfContainer(container: ComposeContainer): readonly string[] {
  const { entrypoint, command, user, workingFolder, hostname, health, mounts, envFiles, environment, build } =
    container
  const templates: readonly (Template | undefined)[] = [
    entrypoint,
    command,
    user,
    workingFolder,
    hostname,
    health?.test,
  ].flat()
  return [
    ...templates.flatMap((template) => variablesIn(template ?? "")),
    ...mounts.flatMap((mount) =>
      mount.kind === "text" ? variablesIn(mount.text) : mount.kind === "value" ? mount.key : [],
    ),
    ...variablesOfAll([...envFiles.flatMap(({ entries = [] }) => entries), ...environment]),
    ...(build ? variablesOfBuild(build) : []),
  ]
}
