import type { Yaml } from "./document.ts"
import { MetricSchema } from "./metric-schema.ts"
import { SourceSchema } from "./metric-sources.ts"
import { didYouMean } from "./problem.ts"

const lowercaseName = /^[a-z][a-z0-9-]{0,39}$/

/** Earlier versions validated an entry of these maps only if its name matched `validated`. */
const maps = [
  {
    path: ["metrics", "list"],
    validated: /^[a-z][a-z0-9_]{0,60}$/,
    known: Object.keys(MetricSchema.properties),
  },
  { path: ["metrics", "sources"], validated: lowercaseName, known: Object.keys(SourceSchema.properties) },
  { path: ["tests"], validated: lowercaseName, known: ["run", "timeout"] },
] as const

/** Removes, with a warning, the unknown keys that earlier versions ignored, so that a valid file stays valid. */
export function dropLegacyKeys(yaml: Yaml): void {
  for (const { path, validated, known } of maps) {
    const entries = path.reduce<unknown>((value, key) => asMap(value)[key], yaml.value)
    for (const [name, entry] of Object.entries(asMap(entries)))
      if (!validated.test(name)) dropUnknown(yaml, [...path, name], asMap(entry), known)
  }
}

function dropUnknown(
  yaml: Yaml,
  path: readonly string[],
  entry: Record<string, unknown>,
  known: readonly string[],
): void {
  for (const key of Object.keys(entry).filter((one) => !known.includes(one))) {
    yaml.problem(
      "C101",
      [...path, key],
      `unknown key "${key}" is ignored.${didYouMean(key, known)}`,
      "warning",
      true,
    )
    delete entry[key]
  }
}

const asMap = (value: unknown): Record<string, unknown> =>
  typeof value === "object" && value !== null && !Array.isArray(value)
    ? (value as Record<string, unknown>)
    : {}
