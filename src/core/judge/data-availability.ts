import type { Measurement } from "../model/measurement.ts"
import { thresholds } from "../model/thresholds.ts"

/** Whether a metric was measured recently. Runs count uninterrupted intervals up to now. */
export type DataAvailability = {
  readonly intervals: number
  /** Consecutive intervals in which the source returned nothing for the canary. */
  readonly unseen: number
  /** Intervals in a row without a single request, second or sample of the canary. */
  readonly silent: number
  /** Canary requests, seconds or samples so far. */
  readonly canary: number
  /** The baseline's amount during the canary's present silence, and before it. */
  readonly baselineMeanwhile: number
  readonly baselineBefore: number
  readonly blind: string | undefined
  /** With sticky clients: the assignments that the canary was due during its present silence. */
  readonly due?: number | undefined
  /** The most requests that it can have missed, if bursts count as one visitor each. Absent: no limit. */
  readonly maxMissed?: number | undefined
}

export const nothingMeasured: DataAvailability = {
  intervals: 0,
  unseen: 0,
  silent: 0,
  canary: 0,
  baselineMeanwhile: 0,
  baselineBefore: 0,
  blind: undefined,
}

/** Intervals in a row that may be missing before earlier data is out of date. */
const tolerable = 3
const { silence } = thresholds

/** `canary` and `control` are amounts; undefined is absent. */
export function addAvailability(
  past: DataAvailability,
  canary: number | undefined,
  baseline: number | undefined,
  { blind: noDataReason, told: configured, from, to }: Pick<Measurement, "blind" | "told" | "from" | "to">,
): DataAvailability {
  const silent = canary === undefined || canary === 0
  const isActive = (configured?.assigned?.control ?? baseline ?? 0) > 0
  const bursts = isActive
    ? Math.min((to - from) / silence.perRequest, Math.ceil(silence.noData / tolerable))
    : 0
  return {
    intervals: past.intervals + 1,
    unseen: canary === undefined ? past.unseen + 1 : 0,
    silent: silent ? past.silent + 1 : 0,
    canary: past.canary + (canary ?? 0),
    baselineMeanwhile: silent ? past.baselineMeanwhile + (baseline ?? 0) : 0,
    // With thin traffic most requests arrive while the other side has none, so they count for the share.
    baselineBefore: silent
      ? past.baselineBefore
      : past.baselineBefore + past.baselineMeanwhile + (baseline ?? 0),
    maxMissed: silent ? (past.maxMissed ?? 0) + bursts : 0,
    blind: canary === undefined ? (noDataReason ?? past.blind) : undefined,
    ...(configured?.assigned
      ? { due: silent ? (past.due ?? 0) + configured.assigned.control * configured.share : 0 }
      : {}),
  }
}

/** Whether there is no data: never measured, no longer measured, or silent although requests are expected. */
export function isDataMissing(availability: DataAvailability): boolean {
  if (availability.intervals === availability.unseen || availability.unseen >= tolerable) return true
  if (availability.unseen > 0 && availability.canary === 0) return true
  return availability.silent >= tolerable && missed(availability) >= silence.noData
}

/** The smallest useful weight, assumed for a canary that never had a request. */
const leastShare = 0.01

/** The expected canary requests during its silence, from the earlier shares. */
function missed({ canary, baselineBefore, baselineMeanwhile, due, maxMissed }: DataAvailability): number {
  const share = canary > 0 && baselineBefore > 0 ? canary / baselineBefore : leastShare
  return Math.min(due ?? baselineMeanwhile * share, maxMissed ?? Number.POSITIVE_INFINITY)
}

/** Whether the canary is measured but has too little traffic to judge. A pause between visitors changes nothing. */
export function isTrafficMissing(availability: DataAvailability): boolean {
  const { canary, silent, maxMissed } = availability
  const isOverdue = maxMissed === undefined || missed(availability) >= silence.inconclusive
  return !isDataMissing(availability) && (canary === 0 || (silent >= tolerable && isOverdue))
}

export const isSourceBroken = (availability: DataAvailability): boolean => availability.unseen >= tolerable

/** Why there is too little traffic to judge, in one sentence. */
export function describeMissingTraffic(availability: DataAvailability): string {
  const forHowLong =
    availability.silent === 1 ? "in the last interval" : `in the last ${availability.silent} intervals`
  return availability.canary === 0
    ? `too little traffic to evaluate: the canary received none ${forHowLong}`
    : `too little recent traffic to evaluate: the canary had traffic earlier, but none ${forHowLong}`
}

/** Why there is no data, in one sentence. */
export function describeMissingData(availability: DataAvailability): string {
  if (availability.intervals === 0) return "no measurements yet"
  const forHowLong =
    availability.silent === 1 ? "in the last interval" : `in the last ${availability.silent} intervals`
  if (availability.unseen > 0 && availability.unseen === availability.silent) {
    const why = availability.blind ? `: ${availability.blind}` : ""
    return availability.baselineMeanwhile > 0
      ? `the baseline has data, but the canary had none ${forHowLong}${why}`
      : `no measurements ${forHowLong}${why}`
  }
  return `the baseline had activity, but the canary had none ${forHowLong}; check the canary's health`
}
