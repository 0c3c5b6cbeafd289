import { type KeyDescription, keyDescriptions } from "../src/config/key-descriptions.ts"
import { FileSchema } from "../src/config/schema.ts"
import { keysOf, type Schema, type SchemaKey } from "../src/config/schema-keys.ts"

type Fragment = Readonly<Record<string, unknown>>

export const descriptions = keyDescriptions()

const isInForeignValue = ({ path }: SchemaKey): boolean =>
  Object.entries(descriptions).some(([outer, { isForeign }]) => isForeign && path.startsWith(`${outer}.`))

/** The keys that the reference lists, each with its occurrences in the schema. */
export const documentedKeys = Map.groupBy(
  keysOf(FileSchema as Schema).filter((key) => !isInForeignValue(key)),
  ({ path }) => path,
)

/** The names that examples give to the entries of a map. */
const entryNames: Readonly<Record<string, string>> = {
  "compose.services": "app",
  processes: "worker",
  services: "db",
  tests: "smoke",
  hooks: "purge-cdn",
  "regions[].paths": "/api",
  "metrics.sources": "monitoring",
  "metrics.list": "orders",
  "judge.metrics": "error_rate",
  "autonomy.regions": "production",
}

/** Keys that the schema cannot require, because a file with `compose` may do without them. */
const usualKeys: Readonly<Record<string, (path: string) => readonly string[]>> = {
  release: (path) => (path === "release.atStart" ? [] : ["run"]),
  "processes.NAME": () => ["start"],
}

const production = { name: "production", listen: 8102 }
const sandbox = { name: "sandbox", listen: 8101 }

/** The smallest part of a file in which the key has this value. With `undefined`, the same without the key. */
export function fragmentWith(path: string, value: unknown, described: KeyDescription): Fragment {
  return merged(described.with ?? {}, nested(path, value, described.beside, described.region))
}

function nested(path: string, value: unknown, beside: Fragment = {}, region?: "sandbox"): Fragment {
  const cut = path.lastIndexOf(".")
  if (cut < 0) return value === undefined ? {} : { [path]: value }
  const [parent, name] = [path.slice(0, cut), path.slice(cut + 1)]
  if (name === "NAME") return nested(parent, { [entryNames[parent] ?? name]: value })
  const map = { ...requiredSiblings(path, parent), ...beside, [name]: value }
  if (parent === "regions[]") {
    const { name: _, ...keys } = map as Fragment
    if ("aws" in keys) return { regions: [{ name: production.name, host: "shop.example.com", ...keys }] }
    return { regions: region ? [{ ...sandbox, ...keys }, production] : [{ ...production, ...keys }] }
  }
  return parent.endsWith("[]") ? nested(parent.slice(0, -2), [map]) : nested(parent, map, {}, region)
}

/** With several forms of the map, those of the first form that has the key. */
function requiredSiblings(path: string, parent: string): Fragment {
  const { required = [] } = documentedKeys.get(path)?.[0] ?? {}
  const usual = usualKeys[parent]?.(path) ?? []
  return Object.fromEntries(
    [...required, ...usual].map((name) => [name, descriptions[`${parent}.${name}`]?.example]),
  )
}

const isMap = (value: unknown): value is Fragment => value?.constructor === Object

const merged = (first: Fragment, second: Fragment): Fragment => ({
  ...first,
  ...Object.fromEntries(
    Object.entries(second).map(([key, value]) => {
      const earlier = first[key]
      return [key, isMap(earlier) && isMap(value) ? merged(earlier, value) : value]
    }),
  ),
})
