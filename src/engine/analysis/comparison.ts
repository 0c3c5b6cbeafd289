import { gapsOnMirror, isOwnMetric, isUnproduced, judgedOnMirror } from "../../core/judge/mirror.ts"
import { recordStarts, type StartRecord } from "../../core/judge/previous-start.ts"
import { alphasOf, judgeSignals, noSignals, observeSignal } from "../../core/judge/signals/signals.ts"
import { coldSlowdownAt } from "../../core/judge/warmth.ts"
import { isEndpointMetric } from "../../core/model/endpoint-metrics.ts"
import { type Gap, type Judgement, noBaseline } from "../../core/model/finding.ts"
import type { Measurement } from "../../core/model/measurement.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import { currentEdition, type Edition, type Verdict } from "../../core/model/verdict.ts"
import type { JudgedBy } from "../../core/state/effects.ts"
import type { Interval } from "../../ports/evidence.ts"
import { isDelayedRouter, routerDelayOf } from "./delayed-counters.ts"
import { delayOf, everyOf, isExternal } from "./external-metrics.ts"
import { type Judge, judgeFor } from "./judge.ts"

/**
 * The settings of a comparison, as plain JSON data, so that an export reaches the same verdicts elsewhere.
 */
export type Basis = JudgedBy & {
  /** Whether there is a baseline; without one only absolute targets apply. */
  readonly compared: boolean
  /** The response timeout for external systems. */
  readonly answersWithin: Duration
  /** By latency metric: how the baseline's release started. */
  readonly previousStarts?: Readonly<Record<string, StartRecord>> | undefined
  /** Absent: the current one. */
  readonly edition?: Edition | undefined
}

/** How a release started, from the stored intervals of its own rollout. Mirrored requests are not user traffic. */
export const startsIn = (intervals: readonly Interval[]): Basis["previousStarts"] =>
  recordStarts(
    intervals.flatMap(({ stage, measurements }) =>
      stage === "shifting" || stage === "baking" ? measurements : [],
    ),
  )

/**
 * The fold of one comparison. Live, restarted and exported comparisons read the same intervals here and reach
 * the same verdicts.
 */
export class Comparison {
  readonly #basis: Basis
  readonly #judge: Judge
  /** The application's own metrics, if the canary gets only mirrored requests. */
  readonly #ownOnMirror: readonly MetricPolicy[]
  #signals = noSignals
  /** Computed on demand, once for each state of the signals. */
  #judgement: Judgement | undefined
  /** Metrics with at least one measurement, including one that only says why there is no data. */
  readonly #measured = new Set<string>()
  readonly #judgedSince = new Map<number, Instant>()

  constructor(basis: Basis) {
    const others = basis.metrics.filter((metric) => !isEndpointMetric(metric))
    // Visitors are counted only beside a baseline.
    this.#basis = basis.compared ? basis : { ...basis, metrics: others }
    // Earlier editions judged mirrored requests like live traffic.
    const isMirror = basis.mirrored === true && (basis.edition ?? currentEdition) >= 3
    this.#ownOnMirror = isMirror ? others.filter(isOwnMetric) : []
    const metrics = isMirror ? judgedOnMirror(others) : others
    this.#judge = judgeFor({ ...basis, metrics, alpha: alphasOf(this.#basis).ofMetrics })
  }

  /**
   * Learns how equal instances differ, from the time when the baseline itself was baking. Overlapping
   * intervals are skipped: a control plane that had lost its lease may have added them.
   */
  recallBaseline(intervals: readonly Interval[]): void {
    let watchedUntil = Number.NEGATIVE_INFINITY
    for (const { from, to, measurements } of intervals) {
      if (from < watchedUntil) continue
      watchedUntil = to
      for (const measurement of measurements) this.#judge.observeBaselineBefore(measurement)
    }
  }

  /** Reads the evidence of an earlier attempt; metrics that are not judged now are skipped. */
  recall(intervals: readonly Interval[]): void {
    for (const { judged, measurements } of intervals) {
      for (const measurement of measurements)
        if (this.#judge.metrics.has(measurement.metric)) {
          if (judged) this.#judge.observe(measurement)
          else this.#judge.observeWarmUp(measurement)
        }
    }
    if (intervals.length > 0) this.#judge.tryAgain()
  }

  observe({ judged, measurements: all, step, from, to }: Interval): void {
    // Default signals are collected after the warm-up only.
    for (const { signal } of all) {
      if (!signal) continue
      const slowdown = coldSlowdownAt(to - (this.#judgedSince.get(step) ?? to), this.#judge.coldLatencyMs())
      const cold = this.#basis.allowsColdStart ? { at: to, slowdown } : undefined
      this.#signals = observeSignal(this.#signals, signal, this.#basis, cold)
      this.#judgement = undefined
    }
    const isSkipped = (name: string): boolean => this.#isOwnOnMirror(name) && !this.#judge.metrics.has(name)
    const measurements = all.filter(({ signal, metric }) => !signal && !isSkipped(metric))
    if (!judged) {
      for (const measurement of measurements) this.#judge.observeWarmUp(measurement)
      return
    }
    if (!this.#judgedSince.has(step)) this.#judgedSince.set(step, from)
    for (const measurement of measurements) {
      this.#measured.add(measurement.metric)
      this.#judge.observe(measurement)
    }
  }

  verdicts(): readonly Verdict[] {
    return [...this.#metricVerdicts(), ...this.signals().verdicts]
  }

  /** What could not have stopped the release. */
  gaps(): readonly Gap[] {
    const judged = this.#ownOnMirror.length > 0 ? this.#metricVerdicts().map(({ metric }) => metric) : []
    return [...gapsOnMirror(this.#ownOnMirror, judged), ...this.signals().gaps]
  }

  /** Whether a measurement lacks data that it should have, so that its interval does not count as observed. */
  isMissingData({ metric, signal, canary, control: baseline, blind, incomplete }: Measurement): boolean {
    if (signal) return false
    if (this.#isOwnOnMirror(metric) && (baseline !== undefined || !this.#judge.metrics.has(metric)))
      return false
    return canary === undefined || blind !== undefined || incomplete === true
  }

  /** The verdicts, with "unsure" instead of "nodata" while a source's first response is pending. */
  verdictsAfter({ step, to }: Pick<Interval, "step" | "to">): readonly Verdict[] {
    const since = this.#judgedSince.get(step) ?? to
    const { metrics, answersWithin } = this.#basis
    // A delayed router reports its first whole period up to one period later, and external events wait for it.
    const routerLag = metrics.some(isDelayedRouter) ? routerDelayOf(metrics) + 180_000 : 0
    const awaited = new Set(
      metrics
        .filter(
          (metric) =>
            (isExternal(metric) || isDelayedRouter(metric)) &&
            !this.#measured.has(metric.name) &&
            to - since < Math.max(routerLag, 2 * everyOf(metric) + delayOf(metric)) + answersWithin,
        )
        .map(({ name }) => name),
    )
    return this.verdicts().map((verdict) =>
      verdict.kind === "nodata" && awaited.has(verdict.metric)
        ? {
            ...verdict,
            kind: "unsure",
            pending: true,
            because: "waiting for the first response from the source",
          }
        : verdict,
    )
  }

  signals(): Judgement {
    this.#judgement ??= judgeSignals(this.#signals, this.#basis)
    if (this.#basis.compared) return this.#judgement
    const gaps = this.#judgement.gaps.map((gap) =>
      gap.coverage === "unavailable" ? { ...gap, because: noBaseline } : gap,
    )
    return { ...this.#judgement, gaps }
  }

  sourceBroken(): boolean {
    if (!this.#judge.sourceBroken()) return false
    // A source that has no series for a mirror's canary is not broken.
    return this.#ownOnMirror.length === 0 || this.#metricVerdicts().some(({ kind }) => kind === "nodata")
  }

  #metricVerdicts(): readonly Verdict[] {
    return this.#judge
      .verdicts()
      .filter((one) => !this.#ownOnMirror.some((own) => own.name === one.metric && isUnproduced(own, one)))
  }

  #isOwnOnMirror(metric: string): boolean {
    return this.#ownOnMirror.some(({ name }) => name === metric)
  }
}

/** A warm-up is reported only when a metric is worse than a warm-up can explain. */
export const isReported = ({ judged }: Pick<Interval, "judged">, verdicts: readonly Verdict[]): boolean =>
  judged || verdicts.some(({ kind }) => kind === "worse")
