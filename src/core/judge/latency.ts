import { formatCount, formatMilliseconds, quantileName } from "../model/format-numbers.ts"
import type { MetricPolicy } from "../model/policy.ts"
import type { Summary } from "../model/verdict.ts"
import type { Bets } from "./bets.ts"
import { exceedsTolerance, formatRange, rangeOf } from "./bucket-ranges.ts"
import type { DenseHistogram } from "./dense-histogram.ts"
import { addHistogram, emptyHistogram } from "./dense-histogram.ts"
import { differenceOf, quantileInterval } from "./display-interval.ts"
import { bucketAtOrAbove, countAbove, noTails, totalOf } from "./histogram.ts"
import type { LevelRows } from "./latency-level.ts"
import {
  describeLevel,
  evidenceAtLevel,
  foldLevels,
  openFineBets,
  openLevels,
  scatterAtLevel,
} from "./latency-level.ts"
import type { MetricSummary, Promotion } from "./metric-summary.ts"
import { nothingToCompare, promotionByTargets, tooFewRequests } from "./metric-summary.ts"
import type { ObservedInterval } from "./observed-interval.ts"
import { addForDisplay, hasBegun, isInitialWarmUp } from "./observed-interval.ts"
import type { JudgeOptions, Pace } from "./options.ts"
import { edgesOf } from "./readings.ts"
import type { TargetEvidence } from "./target-evidence.ts"
import type { TargetSummary } from "./targets.ts"
import { foldGuards, openGuards, summariseTargets } from "./targets.ts"
import type { Evidence, PracticeBets } from "./warm-up-learning.ts"
import { combineWithPractice, logEValue, weightedEvidence } from "./warm-up-learning.ts"

/** The evidence on a latency: all requests so far, and the bets at each quantile level. */
export type LatencyState = {
  readonly kind: "latency"
  readonly begun: boolean
  readonly canary: DenseHistogram
  readonly control: DenseHistogram
  /** The recent bucket edges of a source with wide buckets. */
  readonly edges?: readonly number[]
  /** The compared quantiles, rising, and the evidence at each of them. */
  readonly levels: readonly number[]
  readonly rows: LevelRows
  readonly fine: Bets
  /** Absent without a warm-up. */
  readonly taught?: readonly PracticeBets[]
  readonly guards: readonly TargetEvidence[]
}

const usualLevels = [0.5, 0.75, 0.9, 0.95, 0.99]
/** The weight of the metric's own quantile. A slowdown seldom shows at one level alone. */
const ownShare = 0.25

/** The tolerated slowdown of a cold start, as a ratio: three times as slow. */
const warmUpSlowness = 2

const ownLevel = (policy: MetricPolicy): number => policy.quantile ?? 0.5

export function openLatency(policy: MetricPolicy, options: JudgeOptions): LatencyState {
  const levels = [...new Set([...usualLevels, ownLevel(policy)])].sort((a, b) => a - b)
  return {
    kind: "latency",
    begun: false,
    canary: emptyHistogram,
    control: emptyHistogram,
    levels,
    rows: openLevels(levels),
    fine: openFineBets,
    guards: openGuards(policy, options),
  }
}

export function foldLatency(
  past: LatencyState,
  policy: MetricPolicy,
  options: JudgeOptions,
  pace: Pace,
  seen: ObservedInterval,
): LatencyState {
  const canary = seen.latencies?.canary ?? noTails
  const baseline = (options.solo ? undefined : seen.latencies?.control) ?? noTails
  const up = policy.worse === "up"
  const warming = seen.phase === "warming"
  const patient = { ...policy, tolerateRatio: Math.max(policy.tolerateRatio, warmUpSlowness) }
  const tolerances = {
    tested: warming ? patient : policy,
    strict: isInitialWarmUp(past, seen.phase) ? policy : undefined,
  }
  const edges = edgesOf(seen.control)
  const lately = edges ?? past.edges
  const compared = up
    ? {
        suspect: canary,
        reference: baseline,
        before: { suspect: past.canary, reference: past.control },
        edges,
      }
    : {
        suspect: baseline,
        reference: canary,
        before: { suspect: past.control, reference: past.canary },
        edges,
      }
  const phi = scatterAtLevel(past.rows, past.levels.indexOf(ownLevel(policy)))
  const evidence = foldLevels(past, past.levels, ownLevel(policy), compared, tolerances, pace, seen.phase)
  return {
    kind: "latency",
    begun: hasBegun(past, seen.phase),
    canary: addForDisplay(past, canary.histogram, seen.phase, addHistogram, emptyHistogram),
    control: addHistogram(past.control, baseline.histogram),
    ...(lately ? { edges: lately } : {}),
    levels: past.levels,
    rows: evidence.rows,
    fine: evidence.fine,
    ...(evidence.taught ? { taught: evidence.taught } : {}),
    guards: warming
      ? past.guards
      : foldGuards(
          past.guards,
          policy,
          options,
          { canary, control: baseline },
          phi,
          pace,
          (side, { value }) => ({
            n: totalOf(side),
            k: countAbove(side, bucketAtOrAbove(Math.max(value, 1e-6))),
          }),
        ),
  }
}

export function summariseLatency(
  state: LatencyState,
  policy: MetricPolicy,
  options: JudgeOptions,
): MetricSummary {
  const { canary, control: baseline, edges } = state
  const q = ownLevel(policy)
  const targets = summariseTargets(policy, state.guards, options)
  const canaryInterval = quantileInterval(canary, q)
  const baselineInterval = quantileInterval(baseline, q)
  const summaryOf = (side: DenseHistogram, value: number): Summary => ({
    value,
    samples: side.total,
    ...(edges && { range: rangeOf(side, q, edges) }),
  })
  const canarySummary = canaryInterval && summaryOf(canary, canaryInterval.estimate)
  const baselineSummary = baselineInterval && summaryOf(baseline, baselineInterval.estimate)
  const tolerated = baselineSummary && baselineSummary.value * policy.tolerateRatio + policy.tolerateDelta
  const up = policy.worse === "up"
  const phrases = [
    canarySummary &&
      `${quantileName(q)} ${formatQuantile(canarySummary)} over ${formatCount(canarySummary.samples)} requests`,
    baselineSummary &&
      `baseline ${formatQuantile(baselineSummary)} over ${formatCount(baselineSummary.samples)}`,
  ].filter((part) => part !== undefined)
  const worst =
    baselineSummary && tolerated !== undefined
      ? baselineSummary.value + (up ? tolerated : -tolerated)
      : undefined
  const isSeen =
    worst !== undefined &&
    canarySummary !== undefined &&
    canarySummary.value > worst &&
    formatMilliseconds(canarySummary.value) !== formatMilliseconds(worst)
  const scatter = scatterAtLevel(state.rows, state.levels.indexOf(q))
  const exceeds =
    up && isSeen && edges ? exceedsTolerance({ canary, baseline }, q, edges, worst, scatter) : undefined
  // The quantile's bucket may begin below the tolerated value, and then explains no failure.
  const isEvident = isSeen && (canarySummary.range?.low ?? canarySummary.value) > worst
  return {
    unit: "ms",
    canary: canarySummary,
    control: baselineSummary,
    difference: canaryInterval && baselineInterval && differenceOf(canaryInterval, baselineInterval),
    exceeds,
    limit: canarySummary ? tolerated : undefined,
    comparison: options.solo ? undefined : evidenceOf(state, q),
    targets,
    numbers: phrases.join(", "),
    tolerated:
      worst === undefined
        ? undefined
        : `at ${up ? "most" : "least"} ${formatMilliseconds(worst)} is tolerated`,
    elsewhere: up && !isEvident ? decisive(state, q) : undefined,
    promotion: promotionOf(state, options, targets, up && isSeen ? { worst, isEvident } : undefined),
  }
}

const formatQuantile = ({ value, range }: Summary): string =>
  range ? formatRange(range) : formatMilliseconds(value)

/** The state without the canary's requests and the evidence from them. The baseline and targets keep theirs. */
export const restartComparison = ({ taught: _, ...state }: LatencyState): LatencyState => ({
  ...state,
  canary: emptyHistogram,
  rows: openLevels(state.levels),
  fine: openFineBets,
})

/** The log e-value that the canary is slower, for this metric alone. */
export const logEvidenceOf = (state: LatencyState, policy: MetricPolicy): number =>
  logEValue(evidenceOf(state, ownLevel(policy)))

/** How much more than independent requests they scatter, at the level with the most. */
export const scatterOfLatency = ({ levels, rows }: LatencyState): number =>
  levels.reduce((max, _, place) => Math.max(max, scatterAtLevel(rows, place)), 1)

/** The weighted mean of the levels' e-values; needs no correction, because all levels are judged together. */
function evidenceOf(state: LatencyState, own: number): Evidence {
  const others = (1 - ownShare) / (state.levels.length - 1)
  return weightedEvidence(
    state.levels.map((level, place) => ({
      of: evidenceAt(state, place),
      share: level === own ? ownShare : others,
    })),
  )
}

const evidenceAt = ({ rows, taught }: LatencyState, place: number): Evidence =>
  combineWithPractice(evidenceAtLevel(rows, place), taught?.[place])

/** The deciding counts at the level with the most evidence. */
function decisive(state: LatencyState, own: number): string | undefined {
  const { lesson } = evidenceOf(state, own)
  const logs = state.levels.map((_, place) => logEValue(evidenceAt(state, place), lesson))
  const places = state.levels.map((_, place) => place).sort((a, b) => (logs[b] ?? 0) - (logs[a] ?? 0))
  return places
    .map((place) => describeLevel(state.rows, place, state.edges !== undefined))
    .find((words) => words !== undefined)
}

function promotionOf(
  { canary, control: baseline, fine }: LatencyState,
  options: JudgeOptions,
  targets: TargetSummary,
  /** The tolerated value, where the canary exceeds it or may do so. */
  exceeded: { readonly worst: number; readonly isEvident: boolean } | undefined,
): Promotion {
  const few = tooFewRequests(canary.total, options.minSamples)
  if (few) return few
  if (options.solo) return promotionByTargets(targets)
  if (baseline.total === 0) return nothingToCompare
  if (exceeded !== undefined)
    return {
      enough: false,
      because: exceeded.isEvident
        ? `above the tolerated ${formatMilliseconds(exceeded.worst)}, but not yet significantly`
        : `the histogram cannot show whether that is within the tolerated ${formatMilliseconds(exceeded.worst)}; add a bucket near this value`,
    }
  const excluded = "twice as many slow requests as the baseline"
  return fine.log >= -Math.log(options.promotionAlpha)
    ? { enough: true, because: `${excluded} are ruled out` }
    : { enough: false, because: `${excluded} are not yet ruled out` }
}
