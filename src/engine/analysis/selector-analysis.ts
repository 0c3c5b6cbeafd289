import { metricsOf } from "../../core/external/metrics.ts"
import { spacingProblem } from "../../core/external/settings.ts"
import type { Measurement } from "../../core/model/measurement.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { AnalysisSpec, Progress } from "../../core/state/external.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Interval } from "../../ports/evidence.ts"
import { NoData } from "../../ports/metrics.ts"
import type { ComparedSeries, RequestMetrics } from "../../ports/request-metrics.ts"
import { Comparison } from "./comparison.ts"
import { measure } from "./selector-measurements.ts"

/** How far before an analysis its series are searched. */
export const lookbackMs: Duration = 300_000

/** In units of the time between two samples: when a side's next sample is due, overdue, and given up. */
const waits = { due: 0.9, overdue: 1.5, lost: 2.5 }

/**
 * Compares two label selectors. Intervals depend only on the spec, so live, resumed and past analyses agree. Where
 * samples are rarer than intervals, an interval stays empty and a later one measures its requests too.
 */
export class SelectorAnalysis {
  readonly #spec: AnalysisSpec
  readonly #comparison: Comparison
  #series: ComparedSeries | undefined
  #description: string | undefined
  #intervals = 0
  #measured = 0
  /** The ends of the last interval that was not empty, and of the last one with data. */
  #reportedUntil: Instant
  #countedUntil: Instant

  /** `series`: where they were already found. */
  constructor(spec: AnalysisSpec, series?: ComparedSeries) {
    this.#spec = spec
    this.#series = series
    this.#reportedUntil = spec.from
    this.#countedUntil = spec.from
    this.#comparison = new Comparison({
      metrics: metricsOf(spec),
      signals: { enabled: ["endpoints"], accept: [] },
      minSamples: 100,
      compared: true,
      answersWithin: 0,
    })
  }

  get #cursor(): Instant {
    return this.#spec.from + this.#intervals * this.#spec.intervalMs
  }

  /** When the next interval can be read. */
  get dueAt(): Instant {
    return this.#cursor + this.#spec.intervalMs + this.#spec.delayMs
  }

  /** Reads the next interval without adding it. A failure of the source becomes missing data. */
  async read(source: RequestMetrics, signal: AbortSignal): Promise<Interval> {
    const [from, to] = [this.#cursor, this.#cursor + this.#spec.intervalMs]
    const found = await this.#measure(source, to, signal).catch((error: unknown) => {
      this.#series = undefined
      return metricsOf(this.#spec).map(({ name }) => ({ metric: name, blind: errorText(error) }))
    })
    const measurements = found.map((one) => ({ ...one, from: this.#reportedUntil, to }))
    return { stage: "shifting", step: 0, judged: true, from, to, measurements }
  }

  async #measure(
    source: RequestMetrics,
    to: Instant,
    signal: AbortSignal,
  ): Promise<readonly Omit<Measurement, "from" | "to">[]> {
    const spec = this.#spec
    const series = this.#series ?? (await source.find(spec, this.#cursor - lookbackMs, to, signal))
    const { spacing, description } = series
    this.#series = series
    this.#description = description
    const problem = spacingProblem(spec, spacing)
    if (problem) throw new Error(problem)
    const waited = to - this.#countedUntil
    if (waited < waits.due * spacing) return []
    const length = Math.min(waited, Math.max(spec.intervalMs, waits.lost * spacing))
    try {
      return await measure(spec, series, { from: to - length, to }, signal)
    } catch (error) {
      if (error instanceof NoData && waited < waits.overdue * spacing) return []
      throw error
    }
  }

  /** Ignores an interval that was already added. */
  add(interval: Interval): void {
    const { from, to, measurements } = interval
    if (from !== this.#cursor) return
    this.#comparison.observe(interval)
    this.#intervals++
    if (measurements.some(({ canary }) => canary)) {
      this.#measured += (to - this.#reportedUntil) / this.#spec.intervalMs
      this.#countedUntil = to
    }
    if (measurements.length > 0) this.#reportedUntil = to
  }

  progress(): Progress {
    const waiting = (this.#cursor - this.#reportedUntil) / this.#spec.intervalMs
    const isFirstWait = waiting > 0 && waiting === this.#intervals
    return {
      intervals: this.#intervals,
      measured: this.#measured,
      waiting,
      ...(this.#description && { series: this.#description }),
      verdicts: isFirstWait ? [] : this.#comparison.verdicts(),
    }
  }
}
