import type { EarnedAction } from "../model/policy.ts"
import type { Application } from "../state/application.ts"
import { newestRelease } from "../state/newest-release.ts"
import { type Cases, evidenceAbove, evidenceBelow } from "./agreement.ts"
import { reviewsOf } from "./decisions.ts"
import type { History, PastRollout } from "./history.ts"

const earnedActions: readonly EarnedAction[] = ["advance", "halt", "rollback"]

/** Agreement that an action must exceed to become automatic. A wrong advance harms users, a wrong halt delays. */
const usualRates: Readonly<Record<EarnedAction, number>> = {
  advance: 0.9,
  halt: 0.6,
  rollback: 0.6,
}

/** The probability with which an action below its rate ever becomes automatic. */
const alpha = 0.01
const enough = -Math.log(alpha)

/** An action's agreement with operators, and the resulting recommendation. */
export type ActionRecord = Cases & {
  readonly action: EarnedAction
  readonly rate: number
  /** Cases of similar applications that directed the test. */
  readonly borrowed: number
  /** The evidence so far as a share of what is needed; 1 and more: enough. */
  readonly progress: number
  readonly advice: "grant" | "withdraw" | "wait"
}

/** Whether each decided case of an action agreed with the truth, oldest first; unknown truths are left out. */
const casesOf = (rollouts: readonly PastRollout[], action: EarnedAction): readonly boolean[] =>
  rollouts.flatMap(reviewsOf).flatMap((review) => (review.action === action ? (review.isRight ?? []) : []))

const countOf = (cases: readonly boolean[]): Cases => {
  const agreed = cases.filter(Boolean).length
  return { agreed, disagreed: cases.length - agreed }
}

/** `others`: the cases of similar applications. `isAutomatic`: whether the action has been granted. */
export function recordOf(
  rollouts: readonly PastRollout[],
  action: EarnedAction,
  isAutomatic: boolean,
  others: Cases = { agreed: 0, disagreed: 0 },
  rate: number = usualRates[action],
): ActionRecord {
  const cases = casesOf(rollouts, action)
  // Neighbours weigh at most as much as ten cases, so that an application soon speaks for itself.
  const all = others.agreed + others.disagreed
  const share = Math.min(1, 10 / Math.max(1, all))
  const borrowed = { agreed: others.agreed * share, disagreed: others.disagreed * share }
  const above = evidenceAbove(rate, countOf(cases), borrowed)
  const isLost = (isAutomatic || above >= enough) && evidenceBelow(rate, cases) >= enough
  return {
    action,
    ...countOf(cases),
    rate,
    borrowed: Math.round(borrowed.agreed + borrowed.disagreed),
    progress: Math.max(0, above / enough),
    advice: isAutomatic ? (isLost ? "withdraw" : "wait") : above >= enough && !isLost ? "grant" : "wait",
  }
}

/** The record of each action; `others`: the histories of similar applications. */
export function actionRecords(
  app: Pick<Application, "releases" | "earned">,
  { rollouts }: Pick<History, "rollouts">,
  others: readonly Pick<History, "rollouts">[],
): readonly (ActionRecord & { readonly automatic: boolean })[] {
  const rate = newestRelease(app)?.policy.autonomy.agreement
  return earnedActions.map((action) => {
    const automatic = (app.earned ?? []).includes(action)
    const borrowed = countOf(others.flatMap((other) => casesOf(other.rollouts, action)))
    return { ...recordOf(rollouts, action, automatic, borrowed, rate), automatic }
  })
}
