import { expect, it } from "vitest"
import { at, runScenario, world } from "./edge-cases.ts"
import type { Scenario } from "./scenario.ts"

/** A world with frequent planned failures and drills. */
const rehearsing = (): Scenario => {
  const usual = world("good", [], 2)
  return {
    ...usual,
    apps: usual.apps.map((app) => ({ ...app, rehearsals: { failures: 60_000, drill: 90_000 } })),
    calmFrom: 200_000,
  }
}

it("planned failures and drills violate no invariant and leave nothing behind when the control plane is killed", async () => {
  let killed = 0
  const interrupted = new Set<number>()
  const result = await runScenario(rehearsing(), [], (cluster) => {
    for (let moment = 1_000; moment < 190_000; moment += 500)
      at(cluster, moment, () => {
        const drill = cluster.check.log.state("papi")?.drill
        if (!drill || drill.result || drill.readyAt !== undefined || killed > 1) return
        killed++
        interrupted.add(drill.number)
        for (const plane of cluster.planes) plane.crash("kill -9")
        at(cluster, moment + 5_000, () => {
          for (const plane of cluster.planes) plane.start()
        })
      })
  })
  expect(killed).toBeGreaterThan(0)
  expect(result.happened("failure-planned")).toBeGreaterThan(1)
  expect(result.happened("drill-cleared")).toBe(result.happened("drill-started"))
  const endings = (result.cluster.store.streams.get("papi") ?? []).flatMap(({ event }) =>
    event.type === "drill-ended" && interrupted.has(event.result.number) ? [event.result.kind] : [],
  )
  expect(endings).toHaveLength(interrupted.size)
  for (const ending of endings) expect(["passed", "gave-way"]).toContain(ending)
  expect(result.second).toBe("succeeded")
})
