import type { Measurement, Observation } from "../model/measurement.ts"
import type { MetricPolicy, MetricSourcePolicy } from "../model/policy.ts"
import type { Instant } from "../model/time.ts"
import type { Verdict, VerdictKind } from "../model/verdict.ts"
import { type ColdStart, explainedMs, explainStart, foldColdStart } from "./cold-start.ts"
import type { WeighedEvidence } from "./combine.ts"
import { flagRegressions } from "./combine.ts"
import { addCopies, noCopies } from "./copies.ts"
import type { DataAvailability } from "./data-availability.ts"
import {
  addAvailability,
  describeMissingData,
  describeMissingTraffic,
  isDataMissing,
  isSourceBroken,
  isTrafficMissing,
  nothingMeasured,
} from "./data-availability.ts"
import type { Differences } from "./instance-differences.ts"
import { addInstances, noDifferences } from "./instance-differences.ts"
import { instancesOf } from "./instance-share.ts"
import type { Basis, Doubt } from "./learned-margin.ts"
import {
  doubtOf,
  explainMargin,
  kindOf,
  learnedOf,
  withLearnedMargin,
  withoutComparison,
} from "./learned-margin.ts"
import type { MetricSummary } from "./metric-summary.ts"
import type { ObservedInterval } from "./observed-interval.ts"
import { observedInterval } from "./observed-interval.ts"
import type { JudgeOptions } from "./options.ts"
import { paceOf, withDefaults } from "./options.ts"
import { amountsIn, capEvidence, foldStatistic, openStatistic, summariseStatistic } from "./statistic.ts"
import { targetsOf } from "./targets.ts"
import type { WaitingInterval } from "./thin-traffic.ts"
import { isTrafficThin, joinIntervals } from "./thin-traffic.ts"
import { addTraffic, noSplit } from "./traffic-split.ts"

export type { JudgeOptions } from "./options.ts"

/** All evidence so far, as plain JSON data that can be stored and continued. */
export type JudgeState = {
  readonly options: JudgeOptions
  readonly metrics: readonly MetricState[]
  /** Set while the last interval belongs to a warm-up. */
  readonly isWarmUp?: true
}

type MetricState = Basis & {
  readonly availability: DataAvailability
  /** The end of the last interval. An interval that starts earlier is late or a repetition. */
  readonly until: Instant
  /** An interval that waits for requests of the other side. */
  readonly thin?: WaitingInterval | undefined
  /** The metric is new in this release and not yet measured on the baseline. */
  readonly alone?: true | undefined
  /** For a latency, where the options allow a cold start. */
  readonly start?: ColdStart | undefined
}

/** Starts without evidence. Throws a RangeError for an invalid alpha and for two metrics of the same name. */
export function startJudge(
  metrics: readonly MetricPolicy[],
  options: Partial<JudgeOptions> = {},
): JudgeState {
  const complete = withDefaults(options)
  const names = metrics.map(({ name }) => name)
  const twice = names.find((name, i) => names.indexOf(name) !== i)
  if (twice !== undefined) {
    throw new RangeError(`judge: two metrics are named "${twice}": use unique names`)
  }
  return {
    options: complete,
    metrics: metrics.map((policy) => opened(policy, complete, complete.added?.includes(policy.name))),
  }
}

function opened(policy: MetricPolicy, options: JudgeOptions, alone = false): MetricState {
  const empty = {
    policy,
    availability: nothingMeasured,
    spread: noDifferences,
    sizes: { canary: 0, control: 0 },
    split: noSplit,
    copies: noCopies,
    until: Number.MIN_SAFE_INTEGER,
    ...(alone ? { alone } : {}),
  }
  return { ...empty, statistic: openStatistic(policy, optionsFor(options, empty)) }
}

/** A metric that the baseline lacks is judged as if there were no baseline. */
const optionsFor = (options: JudgeOptions, { alone }: Pick<MetricState, "alone">): JudgeOptions =>
  alone ? { ...options, solo: true } : options

/**
 * The state after one more closed interval; deterministic. An interval that starts before the last one ended
 * counts as missing. Throws a RangeError for an unknown metric.
 */
export function observe(state: JudgeState, measurement: Measurement): JudgeState {
  return change(state, measurement, observed)
}

function observed(options: JudgeOptions, metric: MetricState, measurement: Measurement): MetricState {
  const { policy, availability } = metric
  const { told: configured, copies } = measurement
  if (isLate(metric, measurement)) {
    return {
      ...metric,
      availability: addAvailability(availability, undefined, undefined, {
        ...measurement,
        told: undefined,
        blind: "the source returned only stale data",
      }),
    }
  }
  const { canary, control: baseline } = amountsIn(policy, observedInterval(policy, measurement, "judged"))
  return addInterval(options, metric, measurement, "judged", {
    availability: addAvailability(availability, canary, baseline, measurement),
    split: configured ? addTraffic(metric.split, configured, canary ?? 0, baseline ?? 0) : metric.split,
    copies: copies ? addCopies(metric.copies, copies) : metric.copies,
  })
}

const isLate = ({ until }: MetricState, { from }: Measurement): boolean => from < until

/**
 * Adds a warm-up interval, with wider margins: cold caches summary like regressions (see `warm-up-evidence.ts`). It
 * teaches how events vary but counts as no measurement. Throws as `observe` does.
 */
export function observeWarmUp(state: JudgeState, measurement: Measurement): JudgeState {
  return { ...change(state, measurement, warmedUp), isWarmUp: true }
}

const warmedUp = (options: JudgeOptions, metric: MetricState, measurement: Measurement): MetricState =>
  isLate(metric, measurement) ? metric : addInterval(options, metric, measurement, "warming", metric)

/**
 * Adds an interval from when the present baseline was a canary, only to learn how its instances differ.
 * Unknown metrics are ignored.
 */
export function observeBaselineBefore(state: JudgeState, { metric: name, canary }: Measurement): JudgeState {
  return {
    ...state,
    metrics: state.metrics.map((metric) =>
      metric.policy.name === name ? { ...metric, spread: learnDifferences(metric, canary) } : metric,
    ),
  }
}

const learnDifferences = ({ spread, policy }: MetricState, seen: Observation | undefined): Differences =>
  addInstances(spread, kindOf(policy), instancesOf(seen))

/**
 * A retry starts with at most this part of a proof: two more bad seconds complete it, good ones refute it.
 */
const partOfProof = 0.5

/**
 * The state for a retry of the same release. It keeps up to half a proof of the earlier evidence, because
 * repeated retries would otherwise multiply alpha.
 */
export function tryAgain(state: JudgeState): JudgeState {
  const ceiling = -Math.log(state.options.alpha) * partOfProof
  return {
    ...state,
    metrics: state.metrics.map(({ start: _, ...metric }) => ({
      ...metric,
      availability: nothingMeasured,
      statistic: capEvidence(metric.statistic, ceiling),
      split: noSplit,
      copies: noCopies,
    })),
  }
}

/** The fields that an interval changes besides the evidence; a warm-up changes none of them. */
type IntervalFields = Pick<MetricState, "availability" | "split" | "copies">

/** Evidence needs requests on both sides, so an interval with one silent side waits for the next. */
function addInterval(
  options: JudgeOptions,
  metric: MetricState,
  measurement: Measurement,
  phase: ObservedInterval["phase"],
  fields: IntervalFields,
): MetricState {
  const { policy, thin } = metric
  const whole = thin ? joinIntervals(thin, measurement, phase) : measurement
  if (!whole) return addInterval(options, withWaitingInterval(options, metric), measurement, phase, fields)
  const seen = observedInterval(policy, whole, phase)
  if (!options.solo && isTrafficThin(whole, amountsIn(policy, seen))) {
    const { availability, split, copies } = fields
    return { ...metric, availability, split, copies, thin: { phase, interval: whole }, until: measurement.to }
  }
  return fold(options, metric, whole, seen, fields)
}

/** Includes the waiting interval in the displayed numbers, although it is no evidence. */
function withWaitingInterval(options: JudgeOptions, metric: MetricState): MetricState {
  const { policy, thin } = metric
  return thin
    ? fold(options, metric, thin.interval, observedInterval(policy, thin.interval, thin.phase), metric)
    : metric
}

function fold(
  options: JudgeOptions,
  metric: MetricState,
  { from, to }: Measurement,
  seen: ObservedInterval,
  { availability, split, copies }: IntervalFields,
): MetricState {
  const { policy, statistic, spread } = metric
  const { canary, control: baseline } = seen
  const canaries = instancesOf(canary).length
  const baselineSize = instancesOf(baseline).length
  const sizes = canaries > 0 && baselineSize > 0 ? { canary: canaries, control: baselineSize } : metric.sizes
  // Based on earlier intervals only, so that the data cannot choose its own test.
  const margin = withLearnedMargin(policy, learnedOf(options, { policy, statistic, spread, sizes }))
  const folded = foldStatistic(statistic, margin, options, paceOf(options, to - from), seen)
  const mayBeCold = options.allowsColdStart && !options.solo && policy.worse === "up"
  return {
    policy,
    availability,
    ...(mayBeCold && folded.kind === "latency"
      ? foldColdStart(metric.start, folded, { policy: margin, options, seen, from, to })
      : { statistic: folded }),
    spread: learnDifferences(metric, baseline),
    sizes,
    split,
    copies,
    until: to,
    ...(metric.alone ? { alone: true } : {}),
  }
}

function change(
  state: JudgeState,
  measurement: Measurement,
  to: (options: JudgeOptions, metric: MetricState, measurement: Measurement) => MetricState,
): JudgeState {
  const { options, metrics } = state
  const place = metrics.findIndex(({ policy }) => policy.name === measurement.metric)
  const metric = metrics[place]
  if (!metric) {
    const known = metrics.map(({ policy }) => policy.name).join(", ")
    throw new RangeError(
      `judge: received a measurement of "${measurement.metric}", but this rollout evaluates ${known || "nothing"}: ` +
        "start the judge with the metrics of the policy that was measured",
    )
  }
  const next = metrics.slice()
  const { policy } = metric
  const isShown =
    metric.alone && (amountsIn(policy, observedInterval(policy, measurement, "judged")).control ?? 0) > 0
  const known = isShown ? opened(policy, options) : metric
  next[place] = to(optionsFor(options, known), known, measurement)
  return { options, metrics: next }
}

/**
 * The present verdicts, one per metric in the policy's order. Without a baseline, metrics without an absolute
 * target are left out.
 */
export function verdicts(state: JudgeState): readonly Verdict[] {
  const judged = state.metrics
    .filter((metric) => isJudged(metric, state.options))
    .map((metric) => withWaitingInterval(state.options, metric))
  const summaries = judged.map((metric) => {
    const options = optionsFor(state.options, metric)
    const learned = options.solo ? undefined : learnedOf(options, metric)
    const doubt = options.solo ? undefined : doubtOf(metric, learned)
    const seen = summariseStatistic(metric.statistic, withLearnedMargin(metric.policy, learned), options)
    const summary = metric.alone ? withoutComparable(metric.policy, seen) : seen
    return {
      ...metric,
      doubt,
      summary: doubt && !doubt.convicts ? withoutComparison(summary) : summary,
      learned,
    }
  })
  const accusations = flagRegressions(summaries, state.options.alpha)
  // The silence of a canary that has crashed is no pause between visitors. The first edition knew no pauses.
  const allowsPauses =
    state.options.edition !== 1 &&
    !summaries.some(
      ({ policy, summary }) => policy.source.type === "agent" && (summary.canary?.value ?? 0) > 0,
    )
  return summaries.map(({ policy, availability, summary, doubt, learned, split, start, until }, i) => {
    const accusation = accusations[i] ?? { evidence: 0, guilty: undefined }
    const { kind, because } = conclude(
      allowsPauses ? availability : { ...availability, maxMissed: undefined },
      explainMargin(summary, policy, learned),
      accusation,
      doubt,
    )
    const verdict: Verdict = {
      metric: policy.name,
      kind,
      // A proven change in response structure needs no second metric.
      critical: policy.critical || summary.proven !== undefined,
      because: kind === "worse" && state.isWarmUp ? `${because} (during the warm-up)` : because,
      unit: summary.unit,
      canary: summary.canary,
      control: summary.control,
      difference: summary.difference,
      limit: summary.limit,
      ...(summary.exceeds && !doubt ? { exceeds: summary.exceeds } : {}),
      ...(summary.harm ? { harm: summary.harm } : {}),
      ...(split.requests ? { assignedPerRequest: Math.min(1, split.all / split.requests) } : {}),
      ...(doubt ? { advisory: doubt.because } : {}),
      logEvidence: withoutRoundingError(accusation.evidence),
      controlAlsoBad: summary.targets.baselineBreaks,
      ...(summary.paths ? { paths: summary.paths } : {}),
    }
    return accusation.guilty === "target" ? verdict : explainStart(verdict, start, until)
  })
}

/** The highest latency that is currently put down to cold instances; 0 if none is. */
export const coldLatencyMs = ({ metrics }: JudgeState): number =>
  Math.max(0, ...metrics.map(({ start, until }) => explainedMs(start, until)))

/** A new metric does not delay its first release: only its targets count until the next one. */
const withoutComparable = (policy: MetricPolicy, summary: MetricSummary): MetricSummary =>
  targetsOf(policy, true).length > 0
    ? summary
    : {
        ...summary,
        promotion: {
          enough: true,
          because: "added in this release, so it is compared starting with the next one",
        },
      }

/** Whether all metrics of some source were missing in their last three intervals. */
export function sourceBroken(state: JudgeState): boolean {
  const judged = state.metrics.filter((metric) => isJudged(metric, state.options))
  const sources = Map.groupBy(judged, ({ policy }) => sourceKey(policy.source))
  return [...sources.values()].some((metrics) =>
    metrics.every(({ availability }) => isSourceBroken(availability)),
  )
}

const sourceKey = (source: MetricSourcePolicy): string =>
  "url" in source ? `${source.type} ${source.url}` : source.type

const isJudged = ({ policy }: MetricState, { solo }: JudgeOptions): boolean =>
  !solo || targetsOf(policy, solo).length > 0

/** Removes rounding errors, so that no evidence is exactly 0. */
const withoutRoundingError = (evidence: number): number => (Math.abs(evidence) < 1e-12 ? 0 : evidence)

type Conclusion = { readonly kind: VerdictKind; readonly because: string }

function conclude(
  availability: DataAvailability,
  summary: MetricSummary,
  { guilty }: WeighedEvidence,
  doubt: Doubt | undefined,
): Conclusion {
  const verdictOf = (kind: VerdictKind, ...parts: readonly (string | undefined)[]): Conclusion => ({
    kind,
    because: parts.filter((part) => part !== undefined && part !== "").join("; "),
  })
  const { numbers, tolerated, elsewhere, targets, promotion } = summary
  // A warm-up counts no measurements, but can still prove a release worse.
  const convictedWarming = guilty !== undefined && availability.intervals === 0
  if (isDataMissing(availability) && !convictedWarming)
    return verdictOf("nodata", describeMissingData(availability))
  if (summary.proven !== undefined) return verdictOf("worse", numbers, summary.proven)
  if (guilty === "target") {
    const keeps = summary.control === undefined ? "" : " and the baseline meets it"
    return verdictOf("worse", numbers, `${targets.words}${keeps}`)
  }
  if (guilty === "comparison")
    return elsewhere ? verdictOf("worse", elsewhere) : verdictOf("worse", numbers, tolerated)
  if (doubt) return verdictOf(doubt.kind, numbers, `advisory only: ${doubt.because}`)
  if (isTrafficMissing(availability)) return verdictOf("unsure", describeMissingTraffic(availability))
  if (targets.baselineBreaks) {
    return verdictOf("unsure", numbers, `${targets.words}, which the baseline also violates`)
  }
  if (targets.canaryBreaks)
    return verdictOf("unsure", numbers, `${targets.words}, which is currently violated`)
  return verdictOf(promotion.enough ? "ok" : "unsure", numbers, promotion.because)
}
