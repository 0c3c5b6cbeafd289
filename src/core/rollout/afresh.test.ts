import { expect, it } from "vitest"
import { atProd3 } from "../../testing/core-scenarios.ts"
import { verdict } from "../../testing/core-world.ts"

it("stops measuring without traffic, and restarts the comparison when it returns", () => {
  const { world, rollout } = atProd3()
  world.evaluate([verdict("worse", false)])
  expect(rollout().phase).toMatchObject({ name: "holding", hold: { why: "halted", weight: "zero" } })
  world.settle()
  expect(world.measures()).toEqual([])
  world.dispatch({ type: "unlock", lock: 1, reason: "a job next to it", preventive: undefined })
  world.dispatch({ type: "resume", rollout: rollout().number, reason: "a job next to it" })
  const resumedAt = rollout().comparedSince
  expect(rollout().phase).toMatchObject({ name: "shifting", reachedAt: undefined, window: { observed: 0 } })
  expect(world.measures(), "until the router sends users again").toEqual([])
  world.settle()
  expect(world.measures()).toMatchObject([{ stage: "shifting", since: resumedAt }])
  expect(resumedAt).toBeDefined()
})
