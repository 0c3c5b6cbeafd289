import { expect, it } from "vitest"
import { oneRegion, served, setKey } from "../../testing/core-scenarios.ts"
import { type CoreWorld, verdict } from "../../testing/core-world.ts"
import { metricOf } from "../../testing/metric.ts"
import type { Condition } from "../conditions/condition.ts"
import { statusOf } from "./status.ts"

function textOf({ state, now }: CoreWorld, conditions: readonly Condition[] = []) {
  const { name, sentence, action } = statusOf({ app: state, conditions, at: now })
  return `${name}. ${sentence} ${action}`
}

function failJob(world: CoreWorld) {
  const [job = ""] = world.wants().flatMap((effect) => (effect.kind === "run-job" ? effect.job.id : []))
  world.dispatch({ type: "job-ended", job, outcome: { kind: "failed", because: "API_KEY is not set" } })
  world.settle()
  expect(textOf(world)).toMatch(/API_KEY is not set.* push a fix/)
  world.faults = {}
  setKey(world, "API_KEY", "value")
  world.allTheWay()
  expect(textOf(world)).not.toMatch(/is not set|push a fix/)
}

it("advises a retry once the value that a release lacked is set", () => {
  const world = served(oneRegion())
  world.faults = { slowTasks: true }
  world.push("b2", oneRegion({ releaseCommand: { command: "migrate", timeout: 60_000 } }))
  world.settle()
  failJob(world)
  expect(textOf(world)).toContain("run: immunity retry papi#2")
  world.dispatch({ type: "retry", rollout: 2, reason: "test" })
  world.allTheWay()
  expect(textOf(world)).toMatch(/^Healthy.* b200000/)
})

it("advises another build once the value that a build lacked is set", () => {
  const world = served(oneRegion())
  world.push("b2", oneRegion({ build: { ...oneRegion().build, config: ["API_KEY"] } }))
  failJob(world)
  expect(textOf(world)).toContain("run: immunity deploy papi")
  world.dispatch({ type: "deploy", commit: undefined, reason: "test" })
  world.allTheWay()
  expect(textOf(world)).toMatch(/^Healthy.* b200000/)
})

it("reports no outage while requests succeed, whatever the health checks say", () => {
  const world = served(oneRegion())
  for (const { id } of world.instances("prod")) world.fail(id)
  world.turn()
  expect(textOf(world)).toMatch(/^Down/)
  expect(
    textOf(world, [{ kind: "requests-succeeding", region: "prod", message: "0% of 90 failed" }]),
  ).toMatch(/^Degraded\. All instances in prod fail their health check, but still serve/)
})

it("does not call a canary live while requests fail", () => {
  const policy = oneRegion({ metrics: [metricOf("error_rate", "error-proportion")] })
  const world = served(policy)
  world.push("b2", policy)
  world.settle()
  const sides = { canary: { value: 0.5, samples: 4 }, control: { value: 0.1, samples: 20 } }
  world.evaluate([verdict("unsure", true, sides)], 1_000)
  const conditions = [{ kind: "requests-failing", region: "prod", message: "24% of 62 failed" } as const]
  expect(statusOf({ app: world.state, conditions, at: world.now }).sentence).toContain(
    "b200000 is being rolled out there",
  )
})
