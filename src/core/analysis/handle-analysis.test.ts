import { expect, it } from "vitest"
import { atProd3 } from "../../testing/core-scenarios.ts"
import { papiPolicy, verdict } from "../../testing/core-world.ts"
import type { Policy } from "../model/policy.ts"

const unsure = verdict("unsure", true)
const ok = verdict("ok", true)
const minute = 60_000

/** A policy that requires approval after an inconclusive analysis. */
function approvalPolicy(): Policy {
  const policy = papiPolicy()
  const regions = policy.regions.map(({ compare, ...region }) => ({
    ...region,
    compare: compare && { ...compare, undecided: "approve" as const },
  }))
  return { ...policy, regions }
}

it("a rollout paused for two days does not fill the journal with identical evaluations", () => {
  const { world, rollout } = atProd3(approvalPolicy())
  const evaluations = () => world.events.filter(({ event }) => event.type === "evaluated").length
  for (let observed = 0; observed < 60 * minute; observed += minute) world.evaluate([unsure], observed)
  expect(rollout().phase).toMatchObject({ name: "holding", hold: { why: "unsure" } })
  const before = evaluations()
  for (let observed = 60 * minute; observed < 2 * 24 * 60 * minute; observed += minute)
    world.evaluate([unsure], observed)
  expect(evaluations() - before).toBeLessThan(60)
  world.evaluate([ok], 3 * 24 * 60 * minute)
  expect(rollout().lastEvaluation?.verdicts[0]?.kind).toBe("ok")
})

it("the evaluation that advances a rollout after a lock is stored with its evidence", () => {
  const { world, rollout } = atProd3()
  world.dispatch({ type: "lock", region: undefined, reason: "an audit" })
  for (let observed = 10 * minute; observed < 20 * minute; observed += minute) world.evaluate([ok], observed)
  const held = rollout()
  expect(held.phase).toMatchObject({ name: "holding", hold: { why: "locked" } })
  world.dispatch({ type: "unlock", lock: 1, reason: "done", preventive: undefined })
  world.evaluate([ok], 20 * minute + 1)
  expect(rollout().evaluations).toBe(held.evaluations + 1)
})

it("a pause for missing data names the current cause, and keeps its time limit", () => {
  const { world, rollout } = atProd3()
  const missing = (because: string) => verdict("nodata", true, { because })
  world.evaluate([missing("the canary receives no traffic")], minute)
  const { phase } = rollout()
  const until = phase.name === "holding" ? phase.hold.until : undefined
  expect(until).toBeGreaterThan(0)
  world.evaluate([missing("the traffic split is wrong")], 2 * minute)
  expect(rollout().phase).toMatchObject({
    hold: { why: "no-data", because: "metric error_rate has no data (the traffic split is wrong)", until },
  })
})
