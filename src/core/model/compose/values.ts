// Fills in the templates of a container with a region's values, in the order of precedence that Compose has.
import type { Assignment, ComposeContainer, ComposeMount, Template, Words } from "./model.ts"
import { expand, type Lookup, splitWords } from "./templates.ts"

/** `run.env`, overridden by the configuration. `SERVICE.NAME` overrides the variable NAME of one container. */
export type ComposeValues = Readonly<Record<string, string>>

export type ResolvedContainer = {
  readonly entrypoint: readonly string[] | undefined
  readonly command: readonly string[] | undefined
  readonly user: string | undefined
  readonly workingFolder: string | undefined
  readonly hostname: string | undefined
  readonly env: Readonly<Record<string, string>>
  /** Empty if the check is turned off; undefined for the image's. */
  readonly healthCommand: readonly string[] | undefined
  /** The content of each mount of a value or a text, by its target. */
  readonly files: Readonly<Record<string, string>>
  /** The variables that had no value, and were replaced with nothing. */
  readonly unset: readonly string[]
}

/** Gives a value to what the configuration lacks, where a release runs without it. */
export type StandIn = (name: string) => string

/** Throws with the command that sets it if a required variable or a file has no value. */
export function resolveContainer(
  container: ComposeContainer,
  values: ComposeValues,
  standIn?: StandIn,
): ResolvedContainer {
  const { name, health } = container
  const { lookup, unset } = lookupFor(container, values, standIn)
  const text = (template: Template | undefined): string | undefined =>
    (template && expand(template, lookup)) || undefined
  const words = (key: string, written: Words | undefined): readonly string[] | undefined => {
    if (typeof written !== "string") return written?.map((word) => expand(word, lookup))
    const found = splitWords(expand(written, lookup))
    if (!found) throw new Error(`the ${key} of ${name} has a quote that is not closed; write it as a list`)
    return found
  }
  const contentOf = (mount: ComposeMount): readonly (readonly [string, string])[] => {
    if (mount.kind === "text") return [[mount.target, expand(mount.text, lookup)]]
    if (mount.kind === "variables") return [[mount.target, envFileOf(values)]]
    if (mount.kind !== "value") return []
    const content = lookup.valueOf(mount.key) ?? standIn?.(mount.key)
    if (content === undefined)
      throw new Error(
        `${name} needs ${mount.source}, which is not in the commit; store it with: immunity config set APP --secret ${mount.key} --reason WHY <FILE`,
      )
    return [[mount.target, content]]
  }
  return {
    entrypoint: words("entrypoint", container.entrypoint),
    command: words("command", container.command),
    user: text(container.user),
    workingFolder: text(container.workingFolder),
    hostname: text(container.hostname),
    env: environmentOf(container, values, lookup),
    healthCommand:
      typeof health?.test === "string"
        ? ["/bin/sh", "-c", expand(health.test, lookup)]
        : words("healthcheck", health?.test),
    files: Object.fromEntries(container.mounts.flatMap(contentOf)),
    unset: [...unset],
  }
}

/** The variables for a container's templates. `unset` collects those that turn out to have no value. */
export function lookupFor(
  { name: service, defaults }: Pick<ComposeContainer, "name" | "defaults">,
  values: ComposeValues,
  standIn?: StandIn,
): { readonly lookup: Lookup; readonly unset: ReadonlySet<string> } {
  const [known, unset] = [new Map(Object.entries(values)), new Set<string>()]
  const lookup: Lookup = {
    valueOf: (name) => known.get(name),
    missing(name, isRequired) {
      if (standIn) return standIn(name)
      if (isRequired)
        throw new Error(
          `${service} requires the variable ${name}, which has no value; set it with: immunity config set APP --secret ${name} --reason WHY`,
        )
      unset.add(name)
      return ""
    },
  }
  for (const { name, value } of defaults)
    if (value !== undefined && !Object.hasOwn(values, name)) known.set(name, expand(value, lookup))
  return { lookup, unset }
}

/** An assignment without a value is left out, unless a variable of its name has one. */
export const assigned = (
  all: readonly Assignment[],
  lookup: Lookup,
): readonly (readonly [string, string])[] =>
  all.flatMap(({ name, value }) => {
    const text = value === undefined ? lookup.valueOf(name) : expand(value, lookup)
    return text === undefined ? [] : [[name, text] as const]
  })

/** Each value has the simplest quoting that holds it, because the dialects of such files agree only on that. */
function envFileOf(values: ComposeValues): string {
  const quoted = (value: string): string =>
    /^[\w.,:/@%+=-]*$/.test(value) ? value : /['\r\n]/.test(value) ? JSON.stringify(value) : `'${value}'`
  return Object.entries(values)
    .flatMap(([name, value]) => (name.includes(".") ? [] : `${name}=${quoted(value)}\n`))
    .join("")
}

function environmentOf(
  { name: service, envFiles, environment }: ComposeContainer,
  values: ComposeValues,
  lookup: Lookup,
): Readonly<Record<string, string>> {
  const own = assigned(environment, lookup)
  const [ownValues, fromFiles] = [new Map(own), new Map<string, string>()]
  const inFile: Lookup = {
    ...lookup,
    valueOf: (name) => lookup.valueOf(name) ?? ownValues.get(name) ?? fromFiles.get(name),
  }
  const stored = Object.entries(values)
  for (const { entries } of envFiles) {
    // A key with a dot is a file, or an override for one container.
    if (!entries) for (const [name, value] of stored) if (!name.includes(".")) fromFiles.set(name, value)
    for (const entry of entries ?? []) for (const pair of assigned([entry], inFile)) fromFiles.set(...pair)
  }
  for (const { name } of environment) if (!ownValues.has(name)) fromFiles.delete(name)
  return { ...Object.fromEntries([...fromFiles, ...own]), ...overridesFor(service, values) }
}

/** The values whose keys are `SERVICE.NAME`, by their names. */
export const overridesFor = (service: string, values: ComposeValues): ComposeValues =>
  Object.fromEntries(
    Object.entries(values).flatMap(([key, value]) =>
      key.startsWith(`${service}.`) ? [[key.slice(service.length + 1), value]] : [],
    ),
  )
