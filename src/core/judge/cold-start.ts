import type { MetricPolicy } from "../model/policy.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Instant } from "../model/time.ts"
import type { Verdict } from "../model/verdict.ts"
import { leaning } from "../model/verdict.ts"
import { instancesOf } from "./instance-share.ts"
import {
  foldLatency,
  type LatencyState,
  logEvidenceOf,
  restartComparison,
  summariseLatency,
} from "./latency.ts"
import type { ObservedInterval } from "./observed-interval.ts"
import { type JudgeOptions, paceOf } from "./options.ts"
import { latenciesAt, typicalLatencies } from "./previous-start.ts"
import { amountsIn } from "./statistic.ts"
import { isRechecked, isYoung, type Progress } from "./warmth.ts"

/**
 * The start of the canary's instances, as one latency metric shows it. While they are cold, evidence of a
 * slowdown is discarded, which cannot add false alarms, unless a lenient test proves more than a start explains.
 */
export type ColdStart = {
  /** The beginning of the latest warm-up, since each step may add instances. */
  readonly since: Instant
  readonly phase: ObservedInterval["phase"]
  readonly requestsByInstance: Readonly<Record<string, number>>
  /** The comparison with the margins of a cold instance. */
  readonly lenient: LatencyState
  /** Whether the lenient test was proven; no evidence is discarded after that. */
  readonly isExceeded: boolean
  /** The latency that the lenient test last tolerated for the slower requests. */
  readonly toleratedMs?: number | undefined
  /** The last slowdown that was put down to the start. */
  readonly excused?: { readonly at: Instant; readonly numbers: string } | undefined
}

/** Any young instance may be this much slower. */
const mild = { ratio: 2, ms: 50 }
/** The canary may be this many times as slow as the previous release was, and take as many times as long. */
const slack = 2
const { warmth } = thresholds

type Fold = {
  readonly policy: MetricPolicy
  readonly options: JudgeOptions
  readonly seen: ObservedInterval
  readonly from: Instant
  readonly to: Instant
}

type Folded = { readonly statistic: LatencyState; readonly start: ColdStart }

/** Follows the start through one interval, which `statistic` already includes. */
export function foldColdStart(past: ColdStart | undefined, statistic: LatencyState, fold: Fold): Folded {
  const { policy, options, seen, from, to } = fold
  const start = withInterval(past, statistic, fold)
  if (start.isExceeded) return { statistic, start }
  if (seen.phase === "warming") return excuse({ statistic, start }, fold)
  const margins = coldMargins(policy, progressOf(start, fold), statistic, options)
  if (!margins) return { statistic, start }
  const lenient = foldLatency(start.lenient, margins, options, paceOf(options, to - from), seen)
  const isExceeded = logEvidenceOf(lenient, policy) >= -Math.log(options.alpha)
  const toleratedMs =
    (typicalLatencies(statistic.control).at(-1) ?? 0) * (1 + margins.tolerateRatio) + margins.tolerateDelta
  const next = { statistic, start: { ...start, lenient, isExceeded, toleratedMs } }
  return isExceeded ? next : excuse(next, fold)
}

/** The latency that the start explains while a slowdown that was put down to it may persist; otherwise 0. */
export const explainedMs = (start: ColdStart | undefined, now: Instant): number =>
  start?.excused && !start.isExceeded && isRechecked(now - start.excused.at) ? (start.toleratedMs ?? 0) : 0

/** The verdict, with what the start explains or fails to explain. */
export function explainStart(verdict: Verdict, start: ColdStart | undefined, now: Instant): Verdict {
  if (!start?.excused) return verdict
  if (verdict.kind === "worse")
    return { ...verdict, because: `${verdict.because}; the warm-up of new instances does not explain it` }
  if (verdict.kind !== "unsure" || !isRechecked(now - start.excused.at)) return verdict
  const because = `slower while new instances warm up (${start.excused.numbers}); checking whether it levels off`
  return { ...verdict, pending: true, because }
}

function withInterval(past: ColdStart | undefined, statistic: LatencyState, fold: Fold): ColdStart {
  const { phase } = fold.seen
  const isNewStep = past === undefined || (phase === "warming" && past.phase === "judged")
  const requestsByInstance = { ...past?.requestsByInstance }
  for (const [id, requests] of requestsIn(fold))
    requestsByInstance[id] = (requestsByInstance[id] ?? 0) + requests
  if (!isNewStep) return { ...past, phase, requestsByInstance }
  const lenient = { ...restartComparison(statistic), guards: [] }
  return { since: fold.from, phase, requestsByInstance, lenient, isExceeded: false, excused: past?.excused }
}

/** A source that adds instances up counts as one instance. */
function requestsIn({ policy, seen }: Fold): readonly (readonly [instance: string, requests: number])[] {
  const instances = instancesOf(seen.canary)
  return instances.length > 0
    ? instances.map(({ id, n }) => [id, n])
    : [["", amountsIn(policy, seen).canary ?? 0]]
}

/** The progress of the coldest instance that served requests in this interval. */
const progressOf = ({ since, requestsByInstance }: ColdStart, fold: Fold): Progress => ({
  age: fold.to - since,
  requests: Math.min(...requestsIn(fold).map(([id]) => requestsByInstance[id] ?? 0)),
})

/** The margins for an instance that has come this far; undefined once it must be warm. */
function coldMargins(
  policy: MetricPolicy,
  { age, requests }: Progress,
  { control: baseline }: LatencyState,
  { previousStarts }: JudgeOptions,
): MetricPolicy | undefined {
  if (age > warmth.longest) return undefined
  const widened = (ratio: number, ms: number): MetricPolicy => ({
    ...policy,
    tolerateRatio: Math.max(policy.tolerateRatio, mild.ratio, ratio),
    tolerateDelta: Math.max(policy.tolerateDelta, mild.ms, ms),
  })
  const record = previousStarts?.[policy.name] ?? []
  const previous = latenciesAt(record, { age: age / slack, requests: requests / slack })
  if (!previous && (requests < warmth.requests || (isYoung(age) && record.length === 0)))
    return widened(0, warmth.slowdown)
  const slowdowns = typicalLatencies(baseline).flatMap((warm, i) => {
    const cold = previous?.[i] ?? 0
    return cold > warm * (1 + policy.tolerateRatio) + policy.tolerateDelta ? [cold / warm] : []
  })
  return isYoung(age) || slowdowns.length > 0 ? widened(slack * Math.max(0, ...slowdowns) - 1, 0) : undefined
}

function excuse({ statistic, start }: Folded, { policy, options, to }: Fold): Folded {
  if (logEvidenceOf(statistic, policy) < leaning) return { statistic, start }
  const { numbers } = summariseLatency(statistic, policy, options)
  return { statistic: restartComparison(statistic), start: { ...start, excused: { at: to, numbers } } }
}
