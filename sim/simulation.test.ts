import { expect, it } from "vitest"
import { simulate } from "./simulate.ts"

// `seeds.slow.test.ts` runs more seeds and other kinds of worlds, and `simulation.slow.test.ts` the corpus.
it("the simulation violates no invariant in 5 seeds full of faults", async () => {
  const found = await simulate("--seeds", "5", "--from", "301")
  expect(found).toMatchObject({ seeds: 5, violations: 0 })
  expect(found.faults).toBeGreaterThan(30)
})
