import { expect, it } from "vitest"
import { emptyHistory, learn } from "../../core/learning/history.ts"
import type { Verdict } from "../../core/model/verdict.ts"
import { newest, oneRegion, served } from "../../testing/core-scenarios.ts"
import { type CoreWorld, verdict } from "../../testing/core-world.ts"
import type { RecordView } from "../contract/record-view.ts"
import { recordView } from "./record-view.ts"

const policy = oneRegion(
  {
    autonomy: { advance: "auto", halt: "manual", rollback: "manual", regions: {}, agreement: 0.45 },
  },
  { bake: 0 },
)
const errors = [verdict("worse", true), verdict("ok", true, { metric: "latency_p95" })]
const slow = [verdict("ok", true), verdict("worse", true, { metric: "latency_p95" })]

it("proposes automatic rollbacks after seven confirmed bad commits, and applies the grant", () => {
  const world = served(policy)
  for (const [n, verdicts] of [errors, slow, errors, errors, slow, errors, errors].entries()) {
    expect(rollbackIn(world)?.advice).toBe("wait")
    pushAndJudge(world, `b${n}`, verdicts)
    expect(newest(world, "prod").phase.name).toBe("holding")
    approveAndConfirm(world)
  }
  const { metrics, decisions, adoption } = recordOf(world)
  expect(metrics.find(({ metric }) => metric === "error_rate")?.precision).toEqual({ right: 5, of: 5 })
  expect(decisions).toHaveLength(7)
  expect(rollbackIn(world)).toMatchObject({
    agreed: 7,
    disagreed: 0,
    automatic: false,
    advice: "grant",
    sentence: expect.stringContaining("rollback can be automated: operators agreed in 7 of 7 cases"),
  })
  expect(adoption).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ step: "decisions on record", done: false, sentence: "7 decisions so far" }),
      expect.objectContaining({
        step: "automation",
        sentence: "automatic: advance; proposed to an operator: halt, rollback",
      }),
    ]),
  )

  const granted = world.dispatch({ type: "grant-automation", action: "rollback", reason: "it was right" })
  expect(granted.refused).toBeUndefined()
  pushAndJudge(world, "c1", errors)
  expect(newest(world, "prod").phase.name).toBe("rolled-back")
  expect(rollbackIn(world)?.automatic).toBe(true)
})

function pushAndJudge(world: CoreWorld, commit: string, verdicts: readonly Verdict[]): void {
  world.push(commit, policy)
  world.settle()
  world.evaluate(verdicts)
  world.settle()
}

/** An operator approves the proposed rollback, and releases its lock with the finding that it was right. */
function approveAndConfirm(world: CoreWorld): void {
  const rollout = newest(world, "prod").number
  expect(world.dispatch({ type: "approve", rollout, reason: "harm", bound: {} }).refused).toBeUndefined()
  world.settle()
  expect(newest(world, "prod").phase.name).toBe("rolled-back")
  for (const { id } of world.state.locks)
    world.dispatch({ type: "unlock", lock: id, reason: "a bug", preventive: undefined, finding: "bad" })
}

const recordOf = ({ state, events }: CoreWorld): RecordView =>
  recordView(state, events.reduce(learn, emptyHistory), [], { most: 1, spent: 0 })

const rollbackIn = (world: CoreWorld): RecordView["actions"][number] | undefined =>
  recordOf(world).actions.find(({ action }) => action === "rollback")
