import { expect, test } from "vitest"
import { served } from "../../testing/core-scenarios.ts"
import { papiPolicy } from "../../testing/core-world.ts"
import { adoptionOf } from "./adoption.ts"
import { recordOf } from "./automation.ts"
import type { PastRollout } from "./history.ts"

const pastRollout = (rollout: number): PastRollout => ({
  rollout,
  region: "prod3",
  release: "r",
  subject: "",
  at: 0,
  outcome: "succeeded",
  metrics: {},
  decided: { action: "advance", rule: "D1", because: "", autonomy: "manual", at: 0 },
  truth: { bad: false, by: "outcome", because: "", at: 0 },
})

test("an application's next step depends on its maturity", () => {
  const next = (manual: boolean, rollouts: readonly PastRollout[]) => {
    const level = manual ? "manual" : "auto"
    const autonomy = { advance: level, halt: level, rollback: level, regions: {} } as const
    const { state } = served(papiPolicy({ autonomy }))
    const records = (["advance", "halt", "rollback"] as const).map((action) =>
      recordOf(rollouts, action, false),
    )
    const steps = adoptionOf(state, { rollouts }, records).filter(({ step }) => step !== "metrics")
    return steps.find(({ done }) => !done)?.step
  }
  const ten = Array.from({ length: 10 }, (_, i) => pastRollout(i))
  const unlabelled = ten.map(({ truth: _, ...one }) => one)
  expect(next(true, [])).toBe("decisions on record")
  expect(next(true, unlabelled)).toBe("known truth")
  expect(next(true, ten)).toBe("automation")
  expect(next(false, ten)).toBeUndefined()
})
