import { expect, it } from "vitest"
import { served } from "../../testing/core-scenarios.ts"
import type { CoreWorld } from "../../testing/core-world.ts"
import { appSummary } from "./app-view.ts"

/** All instances at prod3 end at once. */
const allGone = (world: CoreWorld) => {
  const { instances } = world.region("prod3") ?? {}
  const others = world.state.regions.flatMap(({ name, instances: known }) =>
    name === "prod3" ? [] : Object.values(known),
  )
  world.dispatch(
    {
      type: "observed",
      servers: [
        {
          server: "local",
          instances: others.map(({ id, address }) => ({
            instance: id,
            state: "ready" as const,
            address,
            exit: undefined,
            differences: [],
          })),
          routes: undefined,
          released: [],
        },
      ],
    },
    "immunity",
  )
  return Object.keys(instances ?? {}).length
}

it("reports a production outage first, with the reason why instances cannot start", () => {
  const world = served()
  expect(appSummary(world.state, [], 0).sentence).toMatch(/^Healthy: .* is live in production/)
  expect(allGone(world)).toBeGreaterThan(0)
  const summary = appSummary(world.state, [], 0)
  expect(summary).toMatchObject({
    tone: "bad",
    todo: expect.stringContaining("A new instance is starting"),
  })
  expect(summary.sentence).toMatch(
    /^Outage in prod3 \(0 of \d instances of [0-9a-f]{7} are ready\), because an instance has just been lost/,
  )
  const failure = (region: string) =>
    ({
      kind: "start-failed",
      instance: "papi-9",
      rollout: world.region(region)?.stable,
      message: "the agent refused: there is no artifact sha256:5a",
    }) as const
  expect(appSummary(world.state, [failure("sandbox1")], 0).todo).toMatch(
    /^A new instance .* papi-9 cannot start in sandbox1/,
  )
  expect(appSummary(world.state, [failure("prod3")], 0).todo).toMatch(
    /^Instances cannot start: .* no artifact sha256:5a\. Fix this problem/,
  )
})
