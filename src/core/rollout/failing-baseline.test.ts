import { expect, it } from "vitest"
import { oneRegion, served, unlockAll, weights } from "../../testing/core-scenarios.ts"
import { type CoreWorld, papiPolicy, verdict } from "../../testing/core-world.ts"
import { metricOf } from "../../testing/metric.ts"
import type { Policy, RegionPolicy } from "../model/policy.ts"

const errors = (canary: number, baseline: number, samples = 20) =>
  verdict("unsure", true, {
    canary: { value: canary, samples },
    control: { value: baseline, samples: 3 * samples },
  })

function canary(more: Partial<Policy> = {}, region: Partial<RegionPolicy> = {}) {
  const policy = oneRegion(
    { metrics: [metricOf("error_rate", "error-proportion")], ...more },
    { size: 4, holdback: true, ...region },
  )
  const world = served(oneRegion())
  world.push("b2", policy)
  world.approveAll()
  world.settle()
  world.approveAll()
  world.settle()
  return world
}

function weightAfter(world: CoreWorld, ...verdicts: ReturnType<typeof verdict>[]) {
  world.evaluate(verdicts, 5_000)
  world.settle()
  return weights(world, "prod")?.[2] ?? 0
}

it.each([
  ["only the baseline fails", [errors(0, 1)], 100],
  ["both fail", [errors(0.5, 1)], 25],
  ["the baseline fails rarely", [errors(0, 0.05, 1_000)], 25],
  ["there are too few requests", [errors(0, 1, 3)], 25],
  ["another metric is worse", [errors(0, 1), verdict("worse", false)], 0],
])("early in the window, when %s, the canary gets the expected weight", (_, verdicts, weight) => {
  expect(weightAfter(canary(), ...verdicts)).toBe(weight)
})

it.each([
  ["pinned steps", () => canary({}, { pinnedSteps: true })],
  ["manual promotion", () => canary({ autonomy: { ...papiPolicy().autonomy, advance: "manual" } })],
])("with %s, an operator approves the shortcut", (_, start) => {
  const world = start()
  expect(weightAfter(world, errors(0, 1))).toBe(25)
  world.dispatch({ type: "approve", rollout: 2, reason: "test", bound: {} })
  world.settle()
  expect(weights(world, "prod")).toEqual({ 2: 100 })
})

it("takes no shortcut under a lock, nor afterwards if the baseline has recovered", () => {
  const world = canary()
  world.dispatch({ type: "lock", region: undefined, reason: "test" })
  expect(weightAfter(world, errors(0, 1))).toBe(25)
  unlockAll(world)
  world.evaluate([verdict("ok", true)])
  world.settle()
  expect(weights(world, "prod")?.[2]).toBe(50)
})

function withFailingProbes() {
  const world = canary()
  for (const { id, pool } of world.instances("prod")) if (pool === 1) world.fail(id)
  world.turns(12)
  return world
}

it("takes no shortcut when the baseline fails its probes but serves its requests", () => {
  const world = withFailingProbes()
  expect(weightAfter(world, errors(0, 0))).toBe(25)
  expect(weightAfter(world, errors(0, 1))).toBe(100)
})

it("asks an operator when the baseline fails its probes and its requests are not measured", () => {
  const world = withFailingProbes()
  expect(weightAfter(world, verdict("nodata", true, { canary: { value: 0, samples: 20 } }))).toBe(25)
  expect(world.state.rollouts[2]?.phase).toMatchObject({ hold: { proposal: "advance" } })
})

it("needs nearly all requests to fail where the router does not tell clients apart", () => {
  expect(weightAfter(canary({ router: "haproxy" }), errors(0, 0.4, 100))).toBe(25)
  expect(weightAfter(canary({ router: "haproxy" }), errors(0, 1))).toBe(100)
})
