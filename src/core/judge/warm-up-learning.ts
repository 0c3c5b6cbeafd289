import type { Bets, BettingRules } from "./bets.ts"
import { capWealth, logSum, openBets, settle } from "./bets.ts"
import type { Pace } from "./options.ts"
import type { WarmUpEvidence } from "./warm-up-evidence.ts"
import { logWealthOf, waitingPart, warmUpStake } from "./warm-up-evidence.ts"

/**
 * Practice bets against the policy's own margins during the first warm-up. They are no evidence, since a healthy
 * canary may lose them; their result divides the real wealth when judging begins.
 */
export type PracticeBets = {
  readonly bets: Bets
  /** Natural logarithm of the practice wealth when the warm-up ended. */
  readonly lesson: number
}

/**
 * An e-value for weighting with other charges. A fixed part of the wealth waits for the end of the warm-up,
 * and is then divided among charges and guesses by the practice bets.
 */
export type Evidence = {
  /** Natural logarithm of the e-value from the charge's own wealth. */
  readonly own: number
  /** The same from the practice bets, from the start until now, scaled by the part that waits. */
  readonly taught: number
  /** The practice bets' log wealth at the end of the warm-up; 0 without one. */
  readonly lesson: number
}

/**
 * Three quarters of the wealth for the time after the warm-up; the rest is kept out, because the practice may
 * show cold caches only.
 */
const practiceStake = 0.75 * (1 - warmUpStake)

export const openPracticeBets = (rules: BettingRules): PracticeBets => ({ bets: openBets(rules), lesson: 0 })

/** Adds an interval of the first warm-up; `strict` has the log e-values against the policy's own margins. */
export function settlePractice(
  { bets }: PracticeBets,
  rules: BettingRules,
  strict: readonly number[],
  cap: number,
): PracticeBets {
  const played = settle(bets, rules, strict, cap)
  return { bets: played, lesson: played.log }
}

/** Adds a judged interval, which may add up to `confirmed` where the warm-up showed as much. */
export const settleAfterPractice = (
  { bets, lesson }: PracticeBets,
  rules: BettingRules,
  logEs: readonly number[],
  { accusation, confirmed }: Pick<Pace, "accusation" | "confirmed">,
): PracticeBets => ({
  bets: settle(bets, rules, logEs, Math.min(confirmed, Math.max(accusation, lesson))),
  lesson,
})

/** The combined evidence of a comparison and of its practice bets, if there was a warm-up. */
export function combineWithPractice(evidence: WarmUpEvidence, taught: PracticeBets | undefined): Evidence {
  const log = logWealthOf(evidence)
  const waiting = (waitingPart(evidence) * practiceStake) / (1 - warmUpStake)
  return {
    own: log + Math.log(1 - waiting),
    taught: taught ? Math.log(practiceStake) + taught.bets.log : log + Math.log(waiting),
    lesson: taught?.lesson ?? 0,
  }
}

/** The evidence of a test with equal margins in the warm-up, from its log e-values now and at its end. */
export const evidenceWithoutPractice = (logE: number, lesson = 0): Evidence => ({
  own: Math.log(1 - practiceStake) + logE,
  taught: Math.log(practiceStake) + logE,
  lesson,
})

/** A weighted mean of evidence. */
export function weightedEvidence(
  parts: readonly { readonly of: Evidence; readonly share: number }[],
): Evidence {
  const mean = (which: keyof Evidence) => logSum(parts.map(({ of, share }) => of[which] + Math.log(share)))
  return { own: mean("own"), taught: mean("taught"), lesson: mean("lesson") }
}

/**
 * Natural logarithm of the e-value. The practice wealth is divided by that of all charges when judging began, so
 * that no more is bet than had waited.
 */
export const logEValue = ({ own, taught, lesson }: Evidence, lessonOfAll = lesson): number =>
  logSum([own, taught - lessonOfAll])

/** Caps the evidence at the initial wealth, so that it flags no release. */
export const capAtInitialWealth = ({ own, taught, lesson }: Evidence): Evidence => ({
  own: Math.min(own, Math.log(1 - practiceStake)),
  taught: Math.min(taught, Math.log(practiceStake) + lesson),
  lesson,
})

/** The same with no log e-value above this. */
export const capPracticeBets = ({ bets, lesson }: PracticeBets, ceiling: number): PracticeBets => ({
  bets: capWealth(bets, lesson + ceiling),
  lesson,
})
