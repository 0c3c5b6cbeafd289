import { recordOf } from "../../src/core/learning/automation.ts"
import type { Trial } from "../../src/core/learning/trial.ts"
import type { EarnedAction } from "../../src/core/model/policy.ts"

const trialOf = (action: EarnedAction, agreed: boolean): Trial => ({
  rollout: 1,
  region: "production",
  release: "r",
  subject: "",
  at: 0,
  outcome: "taken-back",
  metrics: {},
  decided: { action, rule: "", because: "", autonomy: "manual", at: 0 },
  truth: { bad: agreed === (action !== "advance"), by: "person", because: "", at: 0 },
})

/**
 * The share of years in which an action with this agreement is granted automation. The record is checked after
 * every case.
 */
export function grantedShare(
  {
    action,
    agreement,
    cases,
    years,
  }: { action: EarnedAction; agreement: number; cases: number; years: number },
  random: () => number,
): number {
  let granted = 0
  for (let year = 0; year < years; year++) {
    const trials: Trial[] = []
    for (let n = 0; n < cases; n++) {
      trials.push(trialOf(action, random() < agreement))
      if (recordOf(trials, action, false).advice !== "grant") continue
      granted += 1
      break
    }
  }
  return granted / years
}
