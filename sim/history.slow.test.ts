import { describe, expect, it } from "vitest"
import type { Experiment } from "../src/core/state/suspicion.ts"
import type { Cluster } from "./cluster.ts"
import { at, type Result, runScenario, watchedWorld } from "./edge-cases.ts"
import { generateWithHistory, referenceAt } from "./generate-history.ts"
import { rollout, when } from "./mutants/directed-scenario.ts"
import { run } from "./run.ts"
import type { Scenario } from "./scenario.ts"

const outage = (after: number, forMs: number): Scenario =>
  watchedWorld("good", [{ at: referenceAt + after, kind: "sick-world", forMs }])

/** Ends the holder of the application for 15 s. */
function crash(cluster: Cluster): void {
  const holder = cluster.planes.find(({ name }) => name === cluster.store.leases.get("app/papi")?.owner)
  cluster.markFault()
  holder?.crash("kill -9")
  at(cluster, cluster.timeline.now + 15_000, () => holder?.start())
}

async function crashDuring(step: Experiment, scenario: Scenario): Promise<Result> {
  let stepAtCrash: string | undefined
  const result = await runScenario(scenario, [], (cluster) => {
    const current = (): string | undefined => rollout(cluster, 2)?.suspicion?.step
    const act = (): void => {
      stepAtCrash = current()
      crash(cluster)
    }
    when(cluster, () => current() === step, act, 1_000, 500)
  })
  expect(stepAtCrash).toBe(step)
  return result
}

const experimentsOf = ({ cluster }: Result): readonly Experiment[] =>
  (cluster.store.streams.get("papi") ?? []).flatMap(({ event }) =>
    event.type === "experiment-started" ? [event.experiment] : [],
  )

describe.each([1, 2])("with %i control planes, a crash", (replicas) => {
  it.each(["withdrawal", "retrial"] as const)(
    "during a %s still rolls back a harmful release",
    async (step) => {
      const result = await crashDuring(step, { ...watchedWorld("harms-with-traffic"), replicas })
      expect(experimentsOf(result)).toEqual(["withdrawal", "retrial", "withdrawal"])
      expect(result.second).toBe("rolled-back")
    },
  )

  it("during a shutdown still rolls back a release whose instances do harm", async () => {
    const result = await crashDuring("shutdown", { ...watchedWorld("harms-while-running"), replicas })
    expect(experimentsOf(result)).toEqual(["withdrawal", "shutdown", "retrial", "shutdown"])
    expect(result.second).toBe("rolled-back")
  })

  it.each(["withdrawal", "retrial"] as const)("during a %s still promotes a good release", async (step) => {
    const result = await crashDuring(step, { ...outage(15_000, 80_000), replicas })
    expect(result.second).toBe("succeeded")
    expect(result.happened("locked")).toBe(0)
  })

  it("during a comparison still rolls back a release that fails late", async () => {
    const result = await crashDuring("comparison", { ...watchedWorld("fails-late"), replicas })
    expect(experimentsOf(result)).toEqual(["comparison", "restart", "comparison"])
    expect(result.second).toBe("rolled-back")
  })

  it("during a comparison still leaves a good release serving through an outage", async () => {
    const result = await crashDuring("comparison", { ...outage(120_000, 300_000), replicas })
    expect(result.second).toBe("succeeded")
    expect(result.happened("harm-reported")).toBe(1)
    expect(result.happened("locked")).toBe(0)
  })
})

it.each([
  [32, "a control plane that has just started passes no step before it has seen the region's traffic"],
  [200, "harm in a region does not keep its mirroring open for ever"],
  [226, "a result from before the end of a hold does not pass the new window"],
])("seed %i: %s", async (seed) => {
  expect((await run(generateWithHistory(seed))).violations).toEqual([])
})
