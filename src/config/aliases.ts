import type { Yaml } from "./document.ts"
import type { Schema } from "./schema-keys.ts"

/** Undocumented spellings from earlier versions, applied in this order. `*` matches any key or index. */
const aliases: readonly {
  readonly at: string
  readonly key: string
  readonly value?: string
  readonly now: string
}[] = [
  { at: "", key: "answers", now: "responses" },
  { at: "responses", key: "ask", now: "paths" },
  { at: "hooks.*", key: "ask", now: "webhook" },
  { at: "previews", key: "most", now: "max" },
  { at: "regions.*.compare", key: "blindLimit", now: "noDataTimeout" },
  { at: "regions.*.compare", key: "undecided", value: "ask", now: "approve" },
  { at: "surge", key: "then", value: "ask", now: "approve" },
  { at: "decisions.rules.*.when", key: "control", now: "baseline" },
]

/** Rewrites old keys and values to their current names before validation. */
export function applyAliases(yaml: Yaml): void {
  for (const { at, key, value, now } of aliases)
    for (const { path, map } of mapsAt(yaml.value, at === "" ? [] : at.split("."), [])) {
      if (!(key in map)) continue
      if (value !== undefined) {
        if (map[key] === value) map[key] = now
      } else if (now in map)
        yaml.problem("C210", [...path, key], `${key} is the old name of ${now}; remove ${key}`, "error", true)
      else {
        renameKey(map, key, now)
        yaml.writtenAs.set(now, key)
      }
    }
}

/** Renames in place and preserves the key order, so that a policy serializes as it did before. */
export function renameKey(map: Record<string, unknown>, from: string, to: string): object {
  for (const [key, value] of Object.entries(map)) {
    delete map[key]
    map[key === from ? to : key] = value
  }
  return map
}

type Match = { readonly path: readonly string[]; readonly map: Record<string, unknown> }

function mapsAt(
  value: unknown,
  [step, ...rest]: readonly string[],
  path: readonly string[],
): readonly Match[] {
  if (typeof value !== "object" || value === null) return []
  if (step === undefined) return [{ path, map: value as Match["map"] }]
  return Object.entries(value).flatMap(([key, child]) =>
    step === "*" || step === key ? mapsAt(child, rest, [...path, key]) : [],
  )
}

/** A copy of a JSON Schema that also accepts the old spellings, for editors and validators. */
export function withAliases(schema: object): Schema {
  const root: Schema = JSON.parse(JSON.stringify(schema))
  for (const { at, key, value, now } of aliases)
    for (const parent of schemasAt(root, at === "" ? [] : at.split("."))) {
      const { properties = {}, required = [] } = parent
      const current = properties[value === undefined ? now : key]
      if (!current) continue
      properties[key] =
        value === undefined
          ? { ...current, deprecated: true }
          : { anyOf: [current, { const: value, deprecated: true }] }
      if (!required.includes(now)) continue
      parent.required = required.filter((name) => name !== now)
      parent.allOf = [{ anyOf: [{ required: [now] }, { required: [key] }] }]
    }
  return root
}

function schemasAt(schema: Schema | undefined, path: readonly string[]): readonly Schema[] {
  if (!schema) return []
  if (schema.anyOf) return schema.anyOf.flatMap((one) => schemasAt(one, path))
  const [step, ...rest] = path
  return step === undefined
    ? [schema]
    : schemasAt(
        step === "*"
          ? (schema.items ?? Object.values(schema.patternProperties ?? {})[0])
          : schema.properties?.[step],
        rest,
      )
}
