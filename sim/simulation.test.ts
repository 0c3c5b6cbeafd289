import { expect, it } from "vitest"
import { simulate } from "./simulate.ts"

// `simulation.slow.test.ts` runs more seeds and the corpus.
it("the simulation violates no invariant in 30 seeds full of faults", async () => {
  const found = await simulate("--seeds", "30", "--from", "301")
  expect(found).toMatchObject({ seeds: 30, violations: 0 })
  expect(found.faults).toBeGreaterThan(300)
})

it("the simulation violates no invariant in 10 seeds with shared harm, late faults and outages", async () => {
  expect(await simulate("--history", "--seeds", "10")).toMatchObject({ seeds: 10, violations: 0 })
})

it("the simulation violates no invariant in 10 seeds with the file that init writes", async () => {
  expect(await simulate("--defaults", "--seeds", "10")).toMatchObject({ seeds: 10, violations: 0 })
})
