import type { Assignment } from "../../core/model/compose/model.ts"
import { literal } from "../../core/model/compose/templates.ts"
import { interpolate, type Value, type Variables } from "./interpolate.ts"

/** The committed files that the loader may open. */
export type Sources = {
  readonly files: readonly string[]
  readonly read: (path: string) => string | undefined
  /** Finds the example of an env file. Only `init` uses examples; a release never does. */
  readonly exampleOf?: (path: string) => string | undefined
}

export const noVariables: Variables = { set: new Map(), examples: new Map() }

/** An ignored file holds a developer's real secrets, so the reader opens files only through this function. */
export const readCommitted = (project: Sources, path: string): string | undefined =>
  project.files.includes(path) ? project.read(path) : undefined

/** The variables for interpolation from these files and their examples. Those of `outer` take precedence. */
export function variablesIn(project: Sources, paths: readonly string[], outer: Variables): Variables {
  const read = (files: readonly (string | undefined)[]) =>
    files.flatMap((file) => (file ? [...readEnvFile(project, file, outer)] : []))
  const withValues = (entries: readonly (readonly [string, Value])[]) =>
    new Map(entries.filter(([name, { text }]) => text !== `\${${name}}`))
  return {
    set: withValues([...read(paths), ...outer.set]),
    examples: withValues([...read(paths.map((path) => project.exampleOf?.(path))), ...outer.examples]),
  }
}

const entry =
  /^[ \t]*(?:export[ \t]+)?([\w.[\]-]+)[ \t]*(?:[=:][ \t]*(?:"((?:\\[\s\S]|[^"\\])*)"|'((?:\\[\s\S]|[^'\\])*)'|(.*))|$)/gm
const escapes: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", $: "$$" }

/** The entries of a file in Compose's dialect, where values may refer to variables. Skips malformed lines. */
export function parseEnvFile(text: string, isRaw = false): readonly Assignment[] {
  const source = text.replaceAll(/\r\n?/g, "\n")
  if (isRaw)
    return [...source.matchAll(/^([\w.-]+)=(.*)/gm)].map(([, name = "", value = ""]) => ({
      name,
      value: literal(value),
    }))
  return [...source.matchAll(entry)].map(([, name = "", double, single, plain]) => {
    const value =
      single === undefined
        ? (double?.replaceAll(/\\([nrt$"\\])/g, (_, char: string) => escapes[char] ?? char) ??
          plain?.replace(/ #.*/, "").trimEnd())
        : literal(single.replaceAll("\\'", "'"))
    return value === undefined ? { name } : { name, value }
  })
}

/** The values of a committed file, with its variables replaced. */
export function readEnvFile(
  project: Sources,
  from: string,
  { set, examples }: Variables,
  isRaw = false,
): ReadonlyMap<string, Value> {
  const [values, known] = [new Map<string, Value>(), new Map(set)]
  for (const { name, value: template } of parseEnvFile(readCommitted(project, from) ?? "", isRaw)) {
    const value = interpolate(template ?? `\${${name}}`, { set: known, examples }, from)
    values.set(name, value)
    if (!set.has(name) && !value.unset.includes(name)) known.set(name, value)
  }
  return values
}
