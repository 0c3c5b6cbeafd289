import { expect, it } from "vitest"
import { emptyHistory, learn } from "../../core/learning/history.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { MetricsSource } from "../../ports/metrics.ts"
import { atProd3, newest } from "../../testing/core-scenarios.ts"
import { verdict } from "../../testing/core-world.ts"
import { slowMinute } from "../../testing/wait.ts"
import { episodesOf, pastComparisons } from "./episodes.ts"

it("past comparisons are queried by both sides' instances, with their outcomes", async () => {
  const { world, rollout } = atProd3()
  const { number, from } = rollout()
  world.turn(300_000)
  world.evaluate([verdict("worse", true)], 300_000)
  world.settle()
  world.dispatch({ type: "unlock", lock: 1, reason: "it was bad", preventive: undefined, finding: "bad" })
  const past = pastComparisons(world.events).find((one) => one.rollout === newest(world, "prod3").number)
  expect(number).toBe(past?.rollout)
  expect(past?.canary.every((id) => id.includes(`-r${number}-`))).toBe(true)
  expect(past?.control.every((id) => id.includes(`-r${from}-`))).toBe(true)
  const source: MetricsSource = {
    observe: async () => undefined,
    series: async ({ instances }) => ({
      queue: [instances[0]?.includes(`-r${number}-`) ? 9 : 3],
      [String(instances[0])]: [1],
    }),
  }
  const history = world.events.reduce(learn, emptyHistory)
  const [first] = await episodesOf(
    history,
    world.events,
    {} as MetricPolicy,
    source,
    AbortSignal.timeout(slowMinute),
  )
  expect(first).toEqual({ bad: true, series: { queue: { canary: [9], control: [3] } } })
})
