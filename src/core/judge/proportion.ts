import { formatCount, formatPercent } from "../model/format-numbers.ts"
import type { MetricPolicy } from "../model/policy.ts"
import type { Bets } from "./bets.ts"
import { bettingRules, openBets, settle } from "./bets.ts"
import type { DecidingCounts } from "./deciding-counts.ts"
import { addDecidingCounts, describeDecidingCounts, noDecidingCounts } from "./deciding-counts.ts"
import type { Dispersion } from "./dispersion.ts"
import { phiOf, referenceLately, usualDispersion, withSplit } from "./dispersion.ts"
import { differenceOf, wilson } from "./display-interval.ts"
import type { Effect } from "./effects.ts"
import { effectsOf } from "./effects.ts"
import { exactBernoulliLogEs } from "./exact-bernoulli.ts"
import type { HarmState } from "./harm-bound.ts"
import { foldHarm, harmBoundOf, openHarm } from "./harm-bound.ts"
import type { Counts, IntervalCounts, Margin } from "./interval-counts.ts"
import { addCounts, noCounts, rateOf } from "./interval-counts.ts"
import { excludedFor, toleratedBy } from "./margins.ts"
import type { MetricSummary, Promotion } from "./metric-summary.ts"
import { nothingToCompare, promotionByTargets, tooFewRequests } from "./metric-summary.ts"
import type { ObservedInterval } from "./observed-interval.ts"
import { addForDisplay, hasBegun, isInitialWarmUp } from "./observed-interval.ts"
import type { JudgeOptions, Pace } from "./options.ts"
import { readProportion } from "./readings.ts"
import { riskRatioLogEs } from "./risk-ratio.ts"
import type { TargetEvidence } from "./target-evidence.ts"
import type { TargetSummary } from "./targets.ts"
import { foldGuards, openGuards, summariseTargets } from "./targets.ts"
import type { WarmUpEvidence } from "./warm-up-evidence.ts"
import { addWarmUpEvidence, logWealthOf, openWarmUpEvidence } from "./warm-up-evidence.ts"
import type { PracticeBets } from "./warm-up-learning.ts"
import {
  combineWithPractice,
  openPracticeBets,
  settleAfterPractice,
  settlePractice,
} from "./warm-up-learning.ts"

/** The evidence on a share of requests: errors, or successes where less is worse. */
export type ProportionState = {
  readonly kind: "proportion"
  readonly begun: boolean
  readonly canary: Counts
  readonly control: Counts
  readonly worse: WarmUpEvidence
  /** Absent without a warm-up. */
  readonly taught?: PracticeBets
  readonly fine: Bets
  readonly dispersion: Dispersion
  readonly deciding: DecidingCounts
  readonly guards: readonly TargetEvidence[]
  /** For a ramp only. */
  readonly harm?: HarmState
}

const worseBy = effectsOf([1.2, 1.6, 2.5, 6, 40])
const fineBy = effectsOf([0.05, 0.2, 0.5, 0.8])
const worseHouse = bettingRules([1, 2, 3, 3, 2])
/** The bets against more failures, for measurements of the test itself. */
export const failureBets = { effects: worseBy, rules: worseHouse }
const fineHouse = bettingRules([1, 1, 1, 1])

/** The additional failures that a cold start may have, as a fraction of the requests. */
const warmUpFailures = 0.02

/** The reference rate above which the exact test is worth its cost. */
const largeProportion = 0.05

export function openProportion(policy: MetricPolicy, options: JudgeOptions): ProportionState {
  return {
    kind: "proportion",
    begun: false,
    canary: noCounts,
    control: noCounts,
    worse: openWarmUpEvidence(worseHouse),
    fine: openBets(fineHouse),
    dispersion: usualDispersion,
    deciding: noDecidingCounts,
    guards: openGuards(policy, options),
    ...(options.harm && policy.worse === "up" ? { harm: openHarm } : {}),
  }
}

export function foldProportion(
  past: ProportionState,
  policy: MetricPolicy,
  options: JudgeOptions,
  pace: Pace,
  seen: ObservedInterval,
): ProportionState {
  const canary = readProportion(seen.canary) ?? noCounts
  const baseline = (options.solo ? undefined : readProportion(seen.control)) ?? noCounts
  const up = policy.worse === "up"
  const tally = up
    ? { n1: canary.n, k1: canary.k, n0: baseline.n, k0: baseline.k }
    : { n1: baseline.n, k1: baseline.k, n0: canary.n, k0: canary.k }
  const phi = phiOf(past.dispersion, tally)
  // The test and its guess depend only on earlier intervals of the reference, so that a failing canary cannot
  // choose its own test. Recent intervals only, because outages pass.
  const reference = referenceLately(past.dispersion)
  const guess = (reference.k + 0.5) / (reference.n + 50)
  const compared = tally.n1 > 0 && tally.n0 > 0
  const tolerated = toleratedBy(policy)
  const patient = seen.phase === "warming" ? { ...tolerated, d: tolerated.d + warmUpFailures } : tolerated
  const judged = seen.phase === "judged"
  const against = compared ? logEsOf(tally, patient, worseBy, guess, phi) : undefined
  const worse = against
    ? addWarmUpEvidence(past.worse, worseHouse, against, pace.accusation, seen.phase)
    : past.worse
  const learn = () => {
    if (isInitialWarmUp(past, seen.phase)) {
      const strict = logEsOf(tally, tolerated, worseBy, guess, phi)
      return settlePractice(past.taught ?? openPracticeBets(worseHouse), worseHouse, strict, pace.accusation)
    }
    return past.taught && judged && against
      ? settleAfterPractice(past.taught, worseHouse, against, pace)
      : past.taught
  }
  const taught = compared ? learn() : past.taught
  const fine =
    compared && judged
      ? settle(
          past.fine,
          fineHouse,
          logEsOf(tally, excludedFor(policy), fineBy, guess, phi),
          pace.praise,
          pace.praiseCeiling,
        )
      : past.fine
  const next: ProportionState = {
    kind: "proportion",
    begun: hasBegun(past, seen.phase),
    canary: addForDisplay(past, canary, seen.phase, addCounts, noCounts),
    control: addCounts(past.control, baseline),
    worse,
    ...(taught ? { taught } : {}),
    fine,
    dispersion: withSplit(past.dispersion, tally, "requests"),
    deciding: addDecidingCounts(past.deciding, tally, patient, logWealthOf(worse)),
    guards: judged
      ? foldGuards(
          past.guards,
          policy,
          options,
          { canary, control: baseline },
          phi,
          pace,
          ({ n, k }, { side }) => ({
            n,
            k: side === "max" ? k : n - k,
          }),
        )
      : past.guards,
  }
  if (past.harm === undefined) return next
  return { ...next, harm: judged ? foldHarm(past.harm, tally, phi, pace) : past.harm }
}

function logEsOf(
  tally: IntervalCounts,
  margin: Margin,
  effects: readonly Effect[],
  guess: number,
  phi: number,
) {
  return guess <= largeProportion
    ? riskRatioLogEs(tally, margin, effects, phi)
    : exactBernoulliLogEs(tally, margin, guess, effects, phi)
}

export function summariseProportion(
  state: ProportionState,
  policy: MetricPolicy,
  options: JudgeOptions,
): MetricSummary {
  const { canary, control: baseline } = state
  const up = policy.worse === "up"
  const targets = summariseTargets(policy, state.guards, options)
  const { r, d } = toleratedBy(policy)
  const base = rateOf(baseline)
  const worst = up ? Math.min(1, r * base + d) : Math.max(0, (base - d) / r)
  const both = canary.n > 0 && baseline.n > 0
  const failed = up ? " failed" : ""
  const isSeen = rateOf(canary) > worst && formatPercent(rateOf(canary)) !== formatPercent(worst)
  return {
    unit: "%",
    canary: canary.n > 0 ? { value: rateOf(canary), samples: canary.n } : undefined,
    control: baseline.n > 0 ? { value: base, samples: baseline.n } : undefined,
    difference: both ? differenceOf(wilson(canary), wilson(baseline)) : undefined,
    limit: both ? Math.abs(worst - base) : undefined,
    comparison: options.solo ? undefined : combineWithPractice(state.worse, state.taught),
    targets,
    numbers: `${formatPercent(rateOf(canary))} of ${formatCount(canary.n)} requests${failed}${
      baseline.n > 0 ? `, baseline ${formatPercent(base)} of ${formatCount(baseline.n)}` : ""
    }`,
    tolerated: both ? `at ${up ? "most" : "least"} ${formatPercent(worst)} is tolerated` : undefined,
    // Where less is worse, the sides are swapped, and the text would read the wrong way round.
    elsewhere: up && !isSeen ? describeDecidingCounts(state.deciding, 0, "failed") : undefined,
    promotion: promotionOf(state, policy, options, targets),
    harm: state.harm && harmBoundOf(state.harm, options.promotionAlpha),
  }
}

function promotionOf(
  { canary, control: baseline, fine }: ProportionState,
  policy: MetricPolicy,
  options: JudgeOptions,
  targets: TargetSummary,
): Promotion {
  const few = tooFewRequests(canary.n, options.minSamples)
  if (few) return few
  if (options.solo) return promotionByTargets(targets)
  if (baseline.n === 0) return nothingToCompare
  const { r, d } = excludedFor(policy)
  const up = policy.worse === "up"
  const bound = up ? r * rateOf(baseline) + d : (rateOf(baseline) - d) / r
  const excluded =
    bound >= 1 || bound <= 0
      ? "a regression of that size"
      : `${up ? "more" : "less"} than ${formatPercent(bound)}`
  return fine.log >= -Math.log(options.promotionAlpha)
    ? { enough: true, because: `${excluded} is ruled out` }
    : { enough: false, because: `${excluded} is not yet ruled out` }
}
