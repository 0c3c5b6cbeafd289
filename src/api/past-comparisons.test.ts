import { expect, it } from "vitest"
import { oneRegion, release, served } from "../testing/core-scenarios.ts"
import type { ApiParts } from "./parts.ts"
import { pastComparisons } from "./past-comparisons.ts"

it("exports a rollout once, although it is rolled back after its success", async () => {
  const world = served(oneRegion())
  release(world, "b2", oneRegion())
  world.dispatch({ type: "rollback-app", reason: "it is bad" })
  world.settle()
  expect(world.state.rollouts[2]?.phase.name).toBe("rolled-back")
  const interval = { stage: "shifting", step: 0, from: world.now, to: world.now, measurements: [] }
  const parts = {
    journal: { read: async () => world.events },
    evidence: { intervals: async (_: string, rollout: number) => (rollout === 2 ? [interval] : []) },
  } as unknown as ApiParts
  const headers = []
  for await (const { lines } of pastComparisons(parts, "papi")) headers.push(lines[0])
  expect(headers).toMatchObject([{ case: "papi#2 shifting" }])
})
