// The lines that say which parts of a Compose file are not used, and why.

import { type Plan, union } from "../plan.ts"
import type { Compose, ComposeService } from "./model.ts"

export const withLeftOut = (plan: Plan, parts: readonly string[]): Plan => ({
  ...plan,
  leftOut: union(plan.leftOut, parts),
})

/** No line if there are no parts. */
export const leftOutParts = (
  service: string,
  parts: readonly string[],
  because: string,
): readonly string[] => (parts.length > 0 ? [`${service}: ${parts.join(", ")}, because ${because}`] : [])

export function leftOutService({ name, mounts }: ComposeService, because: string): string {
  const volumes = mounts.map(({ source, target }) => source ?? target)
  return `${name}: the service${volumes.length > 0 ? ` and its mounts of ${volumes.join(", ")}` : ""}, because ${because}`
}

const managedKey =
  /^(networks|labels|logging|init|tty|stdin_open|pull_policy|platform|depends_on)\b|healthcheck/

/** The keys of a used service that the plan does not reflect. */
export function leftOutKeys(service: ComposeService, isWeb: boolean): readonly string[] {
  const { name, otherKeys, restart, replicas, healthTest, ports } = service
  const health = isWeb ? "the timing of healthcheck" : "healthcheck"
  const keys = union(otherKeys.map((key) => key.replace(/^healthcheck\..*/, health)))
  const managed = union(
    restart === undefined ? [] : ["restart"],
    isWeb && replicas !== undefined ? ["deploy.replicas"] : [],
    !isWeb && healthTest ? [health] : [],
    ports.some(({ published }) => published !== undefined) ? ["the published ports"] : [],
    keys.filter((key) => managedKey.test(key)),
  )
  return [
    ...leftOutParts(name, managed, "Immunity manages its containers itself"),
    ...leftOutParts(
      name,
      keys.filter((key) => !managed.includes(key)),
      "init cannot translate that",
    ),
  ]
}

export function leftOutAtTop({ services, volumes, otherKeys }: Compose): readonly string[] {
  const mounted = services.flatMap(({ mounts }) => mounts.map(({ source }) => source))
  const reasonFor = (key: string): string =>
    key === "networks" ? "each region has its own network" : "init cannot translate that"
  return [
    ...volumes
      .filter((name) => !mounted.includes(name))
      .map((name) => `the volume ${name}, because no service mounts it`),
    ...otherKeys.map((key) => `${key}, because ${reasonFor(key)}`),
  ]
}
