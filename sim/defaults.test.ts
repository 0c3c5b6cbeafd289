import { expect, it } from "vitest"
import { at, runScenario } from "./edge-cases.ts"
import { defaultWorld, stories } from "./generate-defaults.ts"
import { referenceAt } from "./generate-history.ts"
import { rollout, running, stablePool } from "./mutants/directed-scenario.ts"

it("a good release is rehearsed, and promoted before its first window would have ended", async () => {
  const { cluster, second } = await runScenario(defaultWorld(stories.release("good")))
  const { requests, startedAt = 0, endedAt = 0 } = rollout(cluster, 2) ?? {}
  expect(second).toBe("succeeded")
  expect(requests?.rehearsing).toBeGreaterThan(0)
  expect(endedAt - startedAt).toBeLessThan(300_000)
})

it("the rehearsal stops a broken page, also beside a baseline that fails its probes", async () => {
  expect((await runScenario(defaultWorld(stories.failingProbes("broken-page")))).second).toBe("failed")
})

it("hung instances are replaced, and the outage is announced once, with its end", async () => {
  const world = { ...defaultWorld({ releases: [], happenings: [] }), calmFrom: referenceAt + 300_000 }
  const { cluster, happened } = await runScenario(world, [], (cluster) =>
    at(cluster, referenceAt, () => {
      for (const instance of running(cluster, stablePool(cluster))) instance.isHung = true
    }),
  )
  expect(happened("instance-crashed")).toBe(2)
  expect([...cluster.notices].flatMap((id) => /alert-.*/.exec(id) ?? [])).toEqual([
    "alert-raised",
    "alert-ended",
  ])
})
