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

/** An assignment without a value takes that of its name, if there is one. */
const templatesOfAll = (all: readonly Assignment[]): readonly Template[] =>
  all.map(({ name, value }) => value ?? `\${${name}-}`)

/** Everything in a container's definition that may refer to a variable. */
export function templatesOf(container: ComposeContainer): readonly Template[] {
  const { entrypoint, command, user, workingFolder, hostname, health, mounts, envFiles, environment, build } =
    container
  return [
    ...[entrypoint, command, user, workingFolder, hostname, health?.test].flatMap((one) => one ?? []),
    ...mounts.flatMap((mount) => (mount.kind === "text" ? mount.text : [])),
    ...templatesOfAll([...envFiles.flatMap(({ entries = [] }) => entries), ...environment]),
    ...templatesOfAll(build?.args ?? []),
  ]
}

export const variablesOfContainer = (container: ComposeContainer): readonly string[] => [
  ...templatesOf(container).flatMap(variablesIn),
  ...container.mounts.flatMap((mount) => (mount.kind === "value" ? mount.key : [])),
  ...(container.build ? variablesOfBuild(container.build) : []),
]
