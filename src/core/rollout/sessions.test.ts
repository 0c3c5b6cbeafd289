import { expect, it } from "vitest"
import { oneRegion, served } from "../../testing/core-scenarios.ts"
import { comparedWith, verdict } from "../../testing/core-world.ts"

it("keeps the sessions of every baseline instance during the bake, but compares with the one held back", () => {
  const policy = oneRegion(
    {},
    {
      size: 2,
      strategy: "one-at-a-time",
      bake: 60_000,
      holdback: true,
      sessions: true,
      compare: comparedWith("previous"),
    },
  )
  const world = served(policy)
  world.push("b2", policy)
  world.settle()
  world.evaluate([verdict("ok", true)])
  world.settle()
  const [route] = world.routes()
  const [held, other] = route?.pools.find(({ pool }) => pool === route.stable)?.instances ?? []
  expect([route?.sessions, held?.sessionsOnly, other?.sessionsOnly]).toEqual([true, undefined, true])
  expect(world.measures()).toMatchObject([{ stage: "baking", control: { instances: [held?.id] } }])
})
