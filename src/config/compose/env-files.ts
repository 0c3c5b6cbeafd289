import type { Assignment } from "../../core/model/compose/model.ts"
import { literal } from "../../core/model/compose/templates.ts"
import { interpolate, type Value, type Variables } from "./interpolate.ts"

/** The committed files that the loader may open. */
export type Sources = {
  readonly files: readonly string[]
  readonly read: (path: string) => string | undefined
}

/** An ignored file holds a developer's real secrets, so the reader opens files only through this function. */
export const readCommitted = (project: Sources, path: string): string | undefined =>
  project.files.includes(path) ? project.read(path) : undefined

/** The variables for interpolation from these files. Those of `outer` take precedence. */
export function variablesIn(project: Sources, paths: readonly string[], outer: Variables): Variables {
  const entries = [...paths.flatMap((path) => [...readEnvFile(project, path, outer)]), ...outer]
  return new Map(entries.filter(([name, { text }]) => text !== `\${${name}}`))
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
export function readEnvFile(project: Sources, path: string, outer: Variables = new Map()): Variables {
  const [values, known] = [new Map<string, Value>(), new Map(outer)]
  for (const { name, value: template } of parseEnvFile(readCommitted(project, path) ?? "")) {
    const value = interpolate(template ?? `\${${name}}`, known, path)
    values.set(name, value)
    if (!outer.has(name) && !value.unset.includes(name)) known.set(name, value)
  }
  return values
}
