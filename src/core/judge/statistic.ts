import type { Observation } from "../model/measurement.ts"
import type { MetricPolicy } from "../model/policy.ts"
import { unreachable } from "../model/unreachable.ts"
import { capWealth } from "./bets.ts"
import { scatterOf } from "./dispersion.ts"
import type { EventsState } from "./events.ts"
import { foldEvents, openEvents, summariseEvents } from "./events.ts"
import type { GaugeState } from "./gauge.ts"
import { foldGauge, openGauge, summariseGauge } from "./gauge.ts"
import { totalOf } from "./histogram.ts"
import type { LatencyState } from "./latency.ts"
import { foldLatency, openLatency, scatterOfLatency, summariseLatency } from "./latency.ts"
import { levelsAtMost } from "./latency-level.ts"
import type { Widened } from "./margins.ts"
import type { MetricSummary } from "./metric-summary.ts"
import type { ObservedInterval } from "./observed-interval.ts"
import type { JudgeOptions, Pace } from "./options.ts"
import type { ProportionState } from "./proportion.ts"
import { foldProportion, openProportion, summariseProportion } from "./proportion.ts"
import { readEvents, readGauge, readProportion } from "./readings.ts"
import {
  foldResponses,
  openResponses,
  type ResponsesState,
  readResponses,
  responsesAtMost,
  summariseResponses,
} from "./responses.ts"
import type { ChanceDifference } from "./shift.ts"
import { chanceDifferenceOfShift, isShiftAutocorrelated, scatterOfLevel } from "./shift.ts"
import { capWarmUpEvidence } from "./warm-up-evidence.ts"
import { capPracticeBets } from "./warm-up-learning.ts"

/** The evidence on one metric, by its kind. */
export type Statistic = ProportionState | LatencyState | EventsState | GaugeState | ResponsesState

export function openStatistic(policy: MetricPolicy, options: JudgeOptions): Statistic {
  switch (policy.kind) {
    case "error-proportion":
      return openProportion(policy, options)
    case "latency-quantile":
      return openLatency(policy, options)
    case "events":
      return openEvents(policy, options)
    case "gauge":
      return openGauge(policy, options)
    case "answers":
      return openResponses
    default:
      return unreachable(policy.kind)
  }
}

export function foldStatistic(
  past: Statistic,
  policy: MetricPolicy,
  options: JudgeOptions,
  pace: Pace,
  seen: ObservedInterval,
): Statistic {
  switch (past.kind) {
    case "proportion":
      return foldProportion(past, policy, options, pace, seen)
    case "latency":
      return foldLatency(past, policy, options, pace, seen)
    case "events":
      return foldEvents(past, policy, options, pace, seen)
    case "gauge":
      return foldGauge(past, policy, options, pace, seen)
    case "answers":
      return foldResponses(past, seen)
    default:
      return unreachable(past)
  }
}

export function summariseStatistic(
  statistic: Statistic,
  policy: MetricPolicy,
  options: JudgeOptions,
): MetricSummary {
  switch (statistic.kind) {
    case "proportion":
      return summariseProportion(statistic, policy, options)
    case "latency":
      return summariseLatency(statistic, policy, options)
    case "events":
      return summariseEvents(statistic, policy, options)
    case "gauge":
      return summariseGauge(statistic, policy, options)
    case "answers":
      return summariseResponses(statistic, policy, options)
    default:
      return unreachable(statistic)
  }
}

/** Caps the evidence for a regression at this log e-value. */
export function capEvidence(past: Statistic, ceiling: number): Statistic {
  if (past.kind === "answers") return responsesAtMost(past, ceiling)
  const guards = past.guards.map((guard) => ({ ...guard, broken: capWealth(guard.broken, ceiling) }))
  switch (past.kind) {
    case "latency":
      return {
        ...past,
        guards,
        rows: levelsAtMost(past.rows, ceiling),
        ...(past.taught ? { taught: past.taught.map((one) => capPracticeBets(one, ceiling)) } : {}),
      }
    case "gauge":
      return { ...past, guards, shift: { ...past.shift, worse: capWealth(past.shift.worse, ceiling) } }
    case "proportion":
      return {
        ...past,
        guards,
        worse: capWarmUpEvidence(past.worse, ceiling),
        ...(past.taught ? { taught: capPracticeBets(past.taught, ceiling) } : {}),
      }
    case "events":
      return { ...past, guards, worse: capWealth(past.worse, ceiling) }
    default:
      return unreachable(past)
  }
}

/**
 * The amount of data per side: requests, instance-seconds or samples. Undefined when absent, invalid or of
 * another kind than the metric; 0 when there was nothing to measure.
 */
export function amountsIn(
  policy: MetricPolicy,
  { canary, control: baseline, latencies }: ObservedInterval,
): Amounts {
  if (latencies) {
    return {
      canary: latencies.canary && totalOf(latencies.canary),
      control: latencies.control && totalOf(latencies.control),
    }
  }
  return { canary: amountIn(policy, canary), control: amountIn(policy, baseline) }
}

type Amounts = { readonly canary: number | undefined; readonly control: number | undefined }

function amountIn({ kind }: MetricPolicy, seen: Observation | undefined): number | undefined {
  switch (kind) {
    case "error-proportion":
      return readProportion(seen)?.n
    case "events":
      return readEvents(seen)?.n
    case "gauge":
      return readGauge(seen)?.length
    case "answers":
      return readResponses(seen)?.compared
    // `amountsIn` reads latencies itself.
    case "latency-quantile":
      return undefined
    default:
      return unreachable(kind)
  }
}

/** How much more its values scatter than independent ones, at least 1. */
export function overdispersionOf(statistic: Statistic): number {
  switch (statistic.kind) {
    case "proportion":
    case "events":
      return scatterOf(statistic.dispersion)
    case "latency":
      return scatterOfLatency(statistic)
    case "gauge":
      return scatterOfLevel(statistic.shift)
    case "answers":
      return 1
    default:
      return unreachable(statistic)
  }
}

/** Whether its minutes correlate so strongly that they are hardly evidence. */
export const isAutocorrelated = (statistic: Statistic): boolean =>
  statistic.kind === "gauge" && isShiftAutocorrelated(statistic.shift)

/** For a level: the typical difference by chance, when it is too large for the tolerance. */
export const chanceDifferenceOf = (statistic: Statistic, policy: Widened): ChanceDifference | undefined =>
  statistic.kind === "gauge" ? chanceDifferenceOfShift(statistic.shift, policy) : undefined
