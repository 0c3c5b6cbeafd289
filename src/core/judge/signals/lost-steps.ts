import { thresholds } from "../../model/thresholds.ts"
import { unreachable } from "../../model/unreachable.ts"
import { namesSignIn, visit, wholeRoute } from "../../model/visits.ts"
import type { Step } from "./funnel.ts"
import { expectation } from "./reach.ts"
import { countOf } from "./visits.ts"

export const suspicious: number = Math.log(thresholds.evidence.suspicion)

/** The steps that the canary's visitors no longer reach, unless ordinary work explains it. */
export const lostSteps = (funnel: readonly Step[]): readonly Step[] =>
  vanishedSteps(funnel).filter((step, _, vanished) => isHarmful(step, vanished, funnel))

/** The steps that are reached far less often, and that no other step has replaced. */
export const vanishedSteps = (funnel: readonly Step[], minLogE = suspicious): readonly Step[] =>
  funnel.filter(
    (step) =>
      step.logE >= minLogE &&
      step.endpoint !== wholeRoute &&
      shareOf(step, visit.polled) < 0.3 &&
      !isReplaced(step, funnel),
  )

/** Pages and reads come and go with every redesign, so they count only where nothing of their kind is left. */
function isHarmful(step: Step, vanished: readonly Step[], funnel: readonly Step[]): boolean {
  switch (step.kind) {
    case "write":
      return !isSkippedOnTheWay(step, vanished) && !isSentByThePage(step, funnel)
    case "private":
      return !signsIn(funnel, 0.25)
    case "public":
      return !funnel.some((other) => survives(other, 0.5) && shareOf(other, visit.polled) < 0.3)
    default:
      return unreachable(step.kind)
  }
}

/** Whether at least this fraction of the usual visitors still gets to some page behind the sign-in. */
export const signsIn = (funnel: readonly Step[], fraction: number): boolean =>
  funnel.some((step) => step.kind === "private" && survives(step, fraction))

/** A renamed or merged endpoint: other steps of the same sort gained a good part of its visitors. */
function isReplaced(step: Step, funnel: readonly Step[]): boolean {
  const { observed, expected } = expectation(step.reach)
  const gained = funnel
    .filter(({ kind }) => (kind === "write") === (step.kind === "write"))
    .filter(({ endpoint }) => step.kind === "write" || !namesSignIn(endpoint))
    .reduce((sum, other) => sum + gainOf(other), 0)
  return gained >= (expected - observed) / 4
}

/** The visitors beyond chance that a step has on the canary. A write that fails replaces nothing. */
function gainOf(step: Step): number {
  const { observed, expected, deviation } = expectation(step.reach)
  const successRate = Math.min(1, shareOf(step, visit.succeeded, "canary"))
  const gain = observed * successRate - expected
  // Several existing steps fluctuate at every check, and any one of them would excuse a loss.
  return gain > (expected < 1 ? 2 : 3) * deviation ? gain : 0
}

const isOnTheWay = (step: Step): boolean => shareOf(step, visit.continued) >= 0.4

/** A form with one step less: its visitors used to go on to other writes, and those are still reached. */
const isSkippedOnTheWay = (step: Step, vanished: readonly Step[]): boolean =>
  isOnTheWay(step) && !vanished.some((other) => other.kind === "write" && !isOnTheWay(other))

const isAutomatic = (step: Step): boolean => shareOf(step, visit.atOnce) >= 0.7

/** A call that the page made on loading is gone, while the writes that visitors choose to make go on. */
const isSentByThePage = (step: Step, funnel: readonly Step[]): boolean =>
  isAutomatic(step) &&
  funnel.some((other) => other.kind === "write" && !isAutomatic(other) && survives(other, 0.5))

function survives({ reach }: Step, fraction: number): boolean {
  const { observed, expected } = expectation(reach)
  return observed >= Math.max(2, fraction * expected)
}

/** The fraction of a step's visitors, in all browsers, that has this feature. */
function shareOf({ tally, kind }: Step, feature: string, side: "canary" | "baseline" = "baseline"): number {
  const all = kind === "write" ? countOf(tally, visit.write) : countOf(tally, visit.page, visit.read)
  return countOf(tally, feature)[side] / Math.max(1, all[side])
}
