import { expect, it } from "vitest"
import { atProd3 } from "../../testing/core-scenarios.ts"
import { papiPolicy, verdict } from "../../testing/core-world.ts"
import type { MetricPolicy } from "../model/policy.ts"
import { poolName, routeName } from "../state/input.ts"

const errors: MetricPolicy = {
  name: "error_rate",
  source: { type: "router" },
  kind: "error-proportion",
  worse: "up",
  critical: true,
  tolerateRatio: 0.2,
  tolerateDelta: 0,
}

function comparedTo(to: string) {
  const regions = papiPolicy().regions.map((region) =>
    region.name === "prod3" && region.compare ? { ...region, compare: { ...region.compare, to } } : region,
  )
  const policy = papiPolicy({ regions, metrics: [errors] })
  return atProd3(policy, undefined, policy)
}

it.each([
  ["prod4", "prod4"],
  ["previous", "prod3"],
  ["peers", "prod3"],
  // The sandbox already runs the release under test.
  ["sandbox1", "prod3"],
])("compare.to: %s uses the stable pool of %s as the baseline", (to, expected) => {
  const { world } = comparedTo(to)
  const stable = world.state.regions.find(({ name }) => name === expected)?.stable ?? 0
  expect(world.measures()[0]?.control).toMatchObject({
    route: routeName("papi", expected),
    pool: poolName(stable),
  })
})

it("holds a canary with traffic when the baseline region has none", () => {
  const { world, rollout } = comparedTo("prod4")
  world.evaluate([verdict("unsure", true, { canary: { value: 1, samples: 50 } })])
  expect(rollout().phase).toMatchObject({ hold: { why: "no-data" } })
})
