import { formatCount, formatNumber } from "../model/format-numbers.ts"
import type { Observation } from "../model/measurement.ts"
import type { MetricPolicy } from "../model/policy.ts"
import type { Bets } from "./bets.ts"
import { bettingRules, openBets, settle } from "./bets.ts"
import type { Dispersion } from "./dispersion.ts"
import { phiOf, usualDispersion, withSplit } from "./dispersion.ts"
import type { Interval } from "./display-interval.ts"
import { differenceOf, poissonInterval } from "./display-interval.ts"
import { effectsOf } from "./effects.ts"
import type { Counts, Margin } from "./interval-counts.ts"
import { addCounts, noCounts, rateOf } from "./interval-counts.ts"
import type { MetricSummary, Promotion } from "./metric-summary.ts"
import { nothingToCompare } from "./metric-summary.ts"
import type { ObservedInterval } from "./observed-interval.ts"
import { addForDisplay, hasBegun, isInitialWarmUp } from "./observed-interval.ts"
import type { JudgeOptions, Pace } from "./options.ts"
import { readEvents } from "./readings.ts"
import { riskRatioLogEs } from "./risk-ratio.ts"
import type { TargetEvidence } from "./target-evidence.ts"
import type { TargetSummary } from "./targets.ts"
import { foldGuards, openGuards, summariseTargets } from "./targets.ts"
import { evidenceWithoutPractice } from "./warm-up-learning.ts"

/** `requests`: 0 where the exposure was not divided by requests. */
type EventCounts = Counts & { readonly requests: number }

/** The evidence on events in time: crashes, restarts, sign-ups. Counts are per instance-second. */
export type EventsState = {
  readonly kind: "events"
  readonly begun: boolean
  readonly canary: EventCounts
  readonly control: EventCounts
  readonly worse: Bets
  /** The log e-value at the end of the first warm-up, which counts in full. */
  readonly lesson: number
  readonly dispersion: Dispersion
  readonly guards: readonly TargetEvidence[]
}

const worseBy = effectsOf([1.15, 1.4, 2, 6, 30])
const betRules = bettingRules(worseBy.map(() => 1))
const perMinute = 60
/** Instance-seconds of a canary below which the absence of events means nothing. */
const leastExposure = 1

/** Converts the policy's events per minute and instance into events per instance-second. */
const marginOf = (policy: MetricPolicy): Margin => ({
  r: 1 + policy.tolerateRatio,
  d: policy.tolerateDelta / perMinute,
})

export function openEvents(policy: MetricPolicy, options: JudgeOptions): EventsState {
  return {
    kind: "events",
    begun: false,
    canary: noEvents,
    control: noEvents,
    worse: openBets(betRules),
    lesson: 0,
    dispersion: usualDispersion,
    guards: openGuards(policy, options),
  }
}

export function foldEvents(
  past: EventsState,
  policy: MetricPolicy,
  options: JudgeOptions,
  pace: Pace,
  seen: ObservedInterval,
): EventsState {
  const canary = readCounts(seen.canary)
  const baseline = options.solo ? noEvents : readCounts(seen.control)
  const tally =
    policy.worse === "up"
      ? { n1: canary.n, k1: canary.k, n0: baseline.n, k0: baseline.k }
      : { n1: baseline.n, k1: baseline.k, n0: canary.n, k0: canary.k }
  const phi = phiOf(past.dispersion, tally)
  const logEs = riskRatioLogEs(tally, marginOf(policy), worseBy, phi)
  // A cold start may be slow, but crashes and lost sign-ups count in every phase.
  const compared = canary.n > 0 && baseline.n > 0
  const worse = compared ? settle(past.worse, betRules, logEs, pace.accusation) : past.worse
  const dispersion = withSplit(past.dispersion, tally, "exposure")
  const both = {
    ...past,
    begun: hasBegun(past, seen.phase),
    canary: addForDisplay(past, canary, seen.phase, add, noEvents),
    control: add(past.control, baseline),
    worse,
    lesson: isInitialWarmUp(past, seen.phase) ? worse.log : past.lesson,
    dispersion,
  }
  if (seen.phase === "warming") return both
  return {
    ...both,
    guards: foldGuards(
      past.guards,
      policy,
      options,
      { canary, control: baseline },
      phi,
      pace,
      (counts) => counts,
    ),
  }
}

const noEvents: EventCounts = { ...noCounts, requests: 0 }

const readCounts = (seen: Observation | undefined): EventCounts => {
  const counts = readEvents(seen)
  return counts ? { ...counts, requests: (seen?.kind === "events" && seen.requests) || 0 } : noEvents
}

const add = (a: EventCounts, b: EventCounts): EventCounts => ({
  ...addCounts(a, b),
  requests: a.requests + b.requests,
})

export function summariseEvents(
  state: EventsState,
  policy: MetricPolicy,
  options: JudgeOptions,
): MetricSummary {
  const { canary, control: baseline } = state
  const targets = summariseTargets(policy, state.guards, options)
  const both = canary.n > 0 && baseline.n > 0
  const base = rateOf(baseline)
  const worst = toleratedRate(base, policy)
  const up = policy.worse === "up"
  return {
    unit: "per min",
    canary: canary.n > 0 ? { value: rateOf(canary) * perMinute, samples: canary.k } : undefined,
    control: baseline.n > 0 ? { value: base * perMinute, samples: baseline.k } : undefined,
    difference: both ? differenceOf(inMinutes(canary), inMinutes(baseline)) : undefined,
    limit: both ? Math.abs(worst - base) * perMinute : undefined,
    comparison: options.solo ? undefined : evidenceWithoutPractice(state.worse.log, state.lesson),
    targets,
    numbers: `${describe(canary)}${baseline.n > 0 ? `, baseline ${describe(baseline)}` : ""}`,
    tolerated: both ? `at ${up ? "most" : "least"} ${tolerated(worst, canary)}` : undefined,
    promotion: promotionOf(state, policy, options, targets),
  }
}

const describe = ({ n, k, requests }: EventCounts): string =>
  `${formatCount(k)} ${k === 1 ? "event" : "events"} in ${requests > 0 ? `${formatCount(requests)} requests` : `${formatCount(n)} instance-seconds`}`

const tolerated = (rate: number, { n, requests }: EventCounts): string =>
  requests > 0
    ? `${formatNumber(rate * n)} are tolerated for that many requests`
    : `${formatNumber(rate * perMinute)} per minute is tolerated`

function inMinutes(counts: Counts): Interval {
  const { estimate, low, high } = poissonInterval(counts)
  return { estimate: estimate * perMinute, low: low * perMinute, high: high * perMinute }
}

function toleratedRate(base: number, policy: MetricPolicy): number {
  const { r, d } = marginOf(policy)
  return policy.worse === "up" ? r * base + d : Math.max(0, (base - d) / r)
}

/**
 * Excluding rare events would hold every rollout for hours. So ok means only that the canary was measured and
 * showed no more than is tolerated.
 */
function promotionOf(
  { canary, control: baseline }: EventsState,
  policy: MetricPolicy,
  options: JudgeOptions,
  targets: TargetSummary,
): Promotion {
  if (canary.n < leastExposure) return { enough: false, because: "measured for less than 1s" }
  if (options.solo) {
    return targets.canaryBreaks
      ? { enough: false, because: `${targets.words}, which is currently violated` }
      : { enough: true, because: targets.words }
  }
  if (baseline.n === 0) return nothingToCompare
  const worst = toleratedRate(rateOf(baseline), policy)
  const within = policy.worse === "up" ? rateOf(canary) <= worst : rateOf(canary) >= worst
  return within
    ? { enough: true, because: "within the tolerance" }
    : { enough: false, because: "outside the tolerance, but not yet significantly" }
}
