import type { Cluster } from "./cluster.ts"
import { type Fired, ListedFaults } from "./faults.ts"
import { referenceAt } from "./generate-history.ts"
import { submit } from "./operators.ts"
import { run } from "./run.ts"
import { type AppPlan, type Nature, type Scenario, type ScenarioEvent, twoReleases } from "./scenario.ts"

/** A second release comes when the first one serves everywhere. */
export const secondAt = 15_000

/** A small world: one application in a sandbox and production, judged side by side at half of the traffic. */
export function world(nature: Nature, happenings: readonly ScenarioEvent[] = [], replicas = 1): Scenario {
  return twoReleases({
    seed: 7,
    replicas,
    size: 2,
    secondAt,
    nature,
    happenings,
    calmFrom: Math.max(
      70_000,
      ...happenings.map((happening) => happening.at + ("forMs" in happening ? happening.forMs : 0) + 2_000),
    ),
  })
}

/** A small world with history: one production region, whose second release comes when there is a reference. */
export function watchedWorld(
  nature: Nature,
  happenings: readonly ScenarioEvent[] = [],
  plan: Partial<AppPlan> = {},
): Scenario {
  const { apps, ...rest } = twoReleases({
    seed: 7,
    replicas: 1,
    size: 2,
    secondAt: referenceAt,
    nature,
    happenings,
    calmFrom: Math.max(
      referenceAt + 10_000,
      ...happenings.map((happening) => happening.at + ("forMs" in happening ? happening.forMs : 0) + 2_000),
    ),
  })
  return {
    ...rest,
    apps: apps.map((app) => ({ ...app, sandbox: false, history: { errorRate: 0.1 }, ...plan })),
  }
}

export type Result = {
  readonly cluster: Cluster
  /** The phase of the second release in production. */
  readonly second: string | undefined
  readonly happened: (type: string) => number
}

/** Runs a world to its end, with additional events. Throws when it breaks a promise. */
export async function runScenario(
  scenario: Scenario,
  faults: readonly Fired[] = [],
  also: (cluster: Cluster) => void = () => {},
): Promise<Result> {
  let made: Cluster | undefined
  const outcome = await run(scenario, new ListedFaults(faults), {
    also: (cluster) => {
      made = cluster
      also(cluster)
    },
  })
  if (!made) throw new Error("the world was not made")
  if (outcome.violations.length > 0)
    throw new Error(outcome.violations.map(({ rule, what }) => `${rule}: ${what}`).join("\n"))
  const cluster = made
  const rollouts = Object.values(cluster.check.log.state("papi")?.rollouts ?? {})
  return {
    cluster,
    second: rollouts.filter(({ region }) => region === "prod")[1]?.phase.name,
    happened: (type) =>
      (cluster.store.streams.get("papi") ?? []).filter(({ event }) => event.type === type).length,
  }
}

export const at = (cluster: Cluster, moment: number, act: () => void): void =>
  cluster.timeline.at(moment, () => {
    act()
    return true
  })

/** A person halts the active rollout in production. */
export function haltProduction(cluster: Cluster, id: string): void {
  const rollouts = Object.values(cluster.check.log.state("papi")?.rollouts ?? {})
  const { number } = rollouts.findLast(({ region }) => region === "prod") ?? {}
  if (number !== undefined)
    submit(cluster, "papi", { type: "halt", rollout: number, reason: "I do not like it" }, "Mira", id)
}
