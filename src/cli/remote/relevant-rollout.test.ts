import { expect, it } from "vitest"
import type { AppView, RolloutSummary } from "../../api/contract/views.ts"
import { relevantRollout } from "./relevant-rollout.ts"

const rollout = (number: number, commit: string, tone: RolloutSummary["tone"], needsOperator = false) =>
  ({ number, commit, tone, asks: needsOperator }) as RolloutSummary
const app = (rollouts: readonly RolloutSummary[], locks: readonly { readonly rollout?: number }[] = []) =>
  ({ app: "papi", sentence: "It stands.", todo: "Wait.", locks, rollouts }) as unknown as AppView

it("explains the state with the rollout that blocks it now, not with an old failure", () => {
  const old = rollout(3, "a1", "bad")
  expect(relevantRollout(app([rollout(5, "b2", "ok"), rollout(4, "b2", "ok"), old]))).toBe("papi#5")
  expect(relevantRollout(app([rollout(5, "b2", "ok"), rollout(4, "b2", "bad"), old]))).toBe("papi#4")
  expect(relevantRollout(app([rollout(6, "c3", "busy"), rollout(5, "b2", "wait", true), old]))).toBe("papi#5")
  expect(relevantRollout(app([rollout(6, "c3", "busy"), old], [{ rollout: 3 }]))).toBe("papi#3")
  expect(() => relevantRollout(app([]))).toThrow(/papi has no rollout yet/)
})
