import { imageOf, type Plan } from "./plan.ts"

export const byTrial = "the trial run"

/** Attributes every value in which `after` differs from `before` to a source, such as a file or the trial run. */
export function attributed(before: Plan, after: Plan, source: string): Plan {
  const old = valuesOf(before)
  const changed = [...valuesOf(after)].filter(([key, value]) => old.get(key) !== value)
  return {
    ...after,
    sources: { ...after.sources, ...Object.fromEntries(changed.map(([key]) => [key, source])) },
  }
}

export const sourceOfValue = (
  { by = "", sources }: Partial<Pick<Plan, "by" | "sources">>,
  key: string,
): string => sources?.[key] ?? by

function valuesOf(plan: Plan): ReadonlyMap<string, string> {
  const { start, listen, release, health, env, buildEnv = {}, processes = [], services = [] } = plan
  const each = (key: string, names: readonly string[] = []) => names.map((name) => [`${key}.${name}`, name])
  const entries = [
    ...Object.entries({ start, listen, release, health, target: imageOf(plan)?.target }),
    ...Object.entries(env).map(([name, value]) => [`env.${name}`, value]),
    ...Object.entries(buildEnv).map(([name, value]) => [`buildEnv.${name}`, value]),
    ...processes.map((type) => [`processes.${type.name}`, type.start]),
    ...each(
      "services",
      services.map(({ name }) => name),
    ),
    ...each("data", [...(plan.data ?? []), ...(plan.dataFiles ?? [])]),
    ...each("writable", plan.writable),
  ]
  return new Map(
    entries.flatMap(([key, value]) => (value === undefined ? [] : [[String(key), JSON.stringify(value)]])),
  )
}
