import type { Bets } from "./bets.ts"
import { bettingRules, openBets, settle } from "./bets.ts"
import type { Counts } from "./interval-counts.ts"
import { addCounts, noCounts } from "./interval-counts.ts"
import { oneSampleBernoulliLogE } from "./one-sample-bernoulli.ts"
import { oneSamplePoissonLogE } from "./one-sample-poisson.ts"
import type { Pace } from "./options.ts"

/** Evidence against one absolute target. */
export type TargetEvidence = {
  readonly broken: Bets
  readonly kept: Bets
  /** Recent counts, with older ones fading. */
  readonly canary: Counts
  readonly control: Counts
}

/** An absolute target as a limit on a share of samples or on events per second; `bad`: the side that fails. */
export type Bound = {
  readonly of: "samples" | "events"
  readonly limit: number
  readonly bad: "above" | "below"
}

const factors = [1.4, 2, 4, 12, 60]
const betRules = bettingRules([1, 1, 1, 1, 1])
const fading = 0.9
// A target of 0 allows no bet; one in a million is as strict in practice.
const least = 1e-6

export const openTargetEvidence: TargetEvidence = {
  broken: openBets(betRules),
  kept: openBets(betRules),
  canary: noCounts,
  control: noCounts,
}

/**
 * Adds one interval; `control` is "none" for a canary alone. An interval in which the baseline breaks the
 * target too, or was not measured, is no evidence against the canary.
 */
export function addTargetEvidence(
  guard: TargetEvidence,
  bound: Bound,
  canary: Counts | undefined,
  baseline: Counts | "none" | undefined,
  phi: number,
  pace: Pace,
): TargetEvidence {
  const seenBaseline =
    baseline === undefined || baseline === "none" || baseline.n === 0 ? undefined : baseline
  const recentBaseline = seenBaseline ? fade(guard.control, seenBaseline) : guard.control
  if (!canary || canary.n === 0) return { ...guard, control: recentBaseline }
  const baselineMeetsTarget =
    baseline === "none" ||
    (seenBaseline !== undefined &&
      !isTargetBroken(seenBaseline, bound) &&
      !isTargetBroken(recentBaseline, bound))
  const logEs = (towards: "bad" | "good") =>
    factors.map((factor) => {
      const effect = (towards === "bad") === (bound.bad === "above") ? factor : 1 / factor
      return logE(bound, canary, effect) / phi
    })
  return {
    broken: baselineMeetsTarget
      ? settle(guard.broken, betRules, logEs("bad"), pace.accusation)
      : guard.broken,
    kept: settle(guard.kept, betRules, logEs("good"), pace.praise, pace.praiseCeiling),
    canary: fade(guard.canary, canary),
    control: recentBaseline,
  }
}

export const isTargetBroken = (counts: Counts, { bad, limit }: Bound): boolean =>
  counts.n > 0 && (bad === "above" ? counts.k / counts.n > limit : counts.k / counts.n < limit)

/** Whether the target is kept, at the alpha of promotion. */
export const isTargetKept = (guard: TargetEvidence, promotionAlpha: number): boolean =>
  guard.kept.log >= -Math.log(promotionAlpha)

function logE({ of, limit }: Bound, counts: Counts, effect: number): number {
  const strict = Math.max(least, limit)
  return of === "samples"
    ? oneSampleBernoulliLogE(counts, Math.min(1 - least, strict), effect)
    : oneSamplePoissonLogE(counts, strict, effect)
}

const fade = (past: Counts, current: Counts): Counts =>
  addCounts({ n: past.n * fading, k: past.k * fading }, current)
