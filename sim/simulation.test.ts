import { expect, it } from "vitest"
import { simulate } from "./simulate.ts"

// `simulation.slow.test.ts` runs more seeds and the corpus.
it("the simulation violates no invariant in 30 seeds full of faults", async () => {
  const found = await simulate("--seeds", "30", "--from", "301")
  expect(found).toMatchObject({ seeds: 30, violations: 0 })
  expect(found.faults).toBeGreaterThan(300)
})
