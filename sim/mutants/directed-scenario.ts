import type { Application, Region } from "../../src/core/state/application.ts"
import type { Command } from "../../src/core/state/input.ts"
import type { Rollout } from "../../src/core/state/rollout.ts"
import type { Cluster } from "../cluster.ts"
import type { Faults } from "../faults.ts"
import type { SimInstance } from "../instance.ts"
import { submit } from "../operators.ts"
import type { AppPlan, Scenario } from "../scenario.ts"

/** A world with one fault that random worlds seldom have. Without a bug it breaks no promise. */
export type DirectedScenario = {
  readonly scenario: Scenario
  /** The values that `faults` and `also` get, such as a time or the number of a call; absent: one run. */
  readonly variations?: readonly number[]
  readonly faults?: (variation: number) => Faults
  readonly also?: (cluster: Cluster, variation: number) => void
}

/**
 * An event without effect: it only tells the checks that releases may end differently than in a calm world.
 */
export const unusual = { at: 1, kind: "traffic", factor: 1, forMs: 1 } as const

/** The whole numbers from one to another. */
export const between = (from: number, to: number): readonly number[] =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i)

/** The same world with changes to the plan of each application. */
export const planned = (scenario: Scenario, plan: Partial<AppPlan>): Scenario => ({
  ...scenario,
  apps: scenario.apps.map((app) => ({ ...app, ...plan })),
})

const stateOf = (cluster: Cluster): Application | undefined => cluster.check.log.state("papi")

const regionOf = (cluster: Cluster, name: string): Region | undefined =>
  stateOf(cluster)?.regions.find((region) => region.name === name)

/** The n-th rollout of a region of papi, from 1. */
export const rollout = (cluster: Cluster, nth: number, region = "prod"): Rollout | undefined =>
  Object.values(stateOf(cluster)?.rollouts ?? {}).filter((known) => known.region === region)[nth - 1]

/** The observed weight of a rollout in its region's route. */
export const shareOf = (cluster: Cluster, one: Rollout | undefined): number =>
  (one && regionOf(cluster, one.region)?.weights[one.number]) ?? 0

/** A rollout's instances that have not been stopped. */
export const running = (cluster: Cluster, one: Rollout | undefined): readonly SimInstance[] =>
  [...cluster.server.instances.values()].filter(
    ({ spec, stopped }) =>
      !stopped && one !== undefined && spec.id.includes(`-${one.region}-r${one.number}-`),
  )

/** The pool that serves a region. */
export const stablePool = (cluster: Cluster, region = "prod"): Rollout | undefined => {
  const stable = regionOf(cluster, region)?.stable
  return stable === undefined ? undefined : stateOf(cluster)?.rollouts[stable]
}

/** Acts once, `later` milliseconds after the condition holds; checks it each `every` milliseconds. */
export function when(cluster: Cluster, isSo: () => boolean, act: () => void, later = 0, every = 10): void {
  const { timeline } = cluster
  const check = (): boolean => {
    if (!isSo()) timeline.in(every, check)
    else
      timeline.in(later, () => {
        act()
        return true
      })
    return false
  }
  timeline.in(0, check)
}

/** Submits a command for papi, by default as Mira. */
export const submitCommand = (cluster: Cluster, command: Command, by = "Mira"): void =>
  submit(cluster, "papi", command, by, `${by}-${cluster.timeline.now}-${command.type}`)

export const endInstances = (cluster: Cluster, instances: readonly SimInstance[]): void => {
  for (const instance of instances) instance.endedAt ??= cluster.timeline.now
}
