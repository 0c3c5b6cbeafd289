import { httpMetrics } from "../../core/model/http-metrics.ts"
import type { Measurement, Observation } from "../../core/model/measurement.ts"
import type { Sides } from "../../core/model/signals.ts"
import type { Instant } from "../../core/model/time.ts"
import type { AnalysisSpec, Progress } from "../../core/state/external.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Interval } from "../../ports/evidence.ts"
import type { RequestMetrics, Requests } from "../../ports/request-metrics.ts"
import { Comparison } from "./comparison.ts"
import { comparable } from "./external-metrics.ts"

const requestMetrics = httpMetrics.filter(({ source }) => source.type === "router")

/** Compares two label selectors. Intervals depend only on the spec, so live, resumed and past analyses agree. */
export class SelectorAnalysis {
  readonly #spec: AnalysisSpec
  readonly #comparison: Comparison
  #intervals = 0
  #measured = 0

  constructor(spec: AnalysisSpec) {
    this.#spec = spec
    const metrics = requestMetrics.map((metric) => {
      const { ratio, delta } = metric.kind === "error-proportion" ? spec.errors : spec.latency
      return { ...metric, tolerateRatio: ratio, tolerateDelta: delta }
    })
    this.#comparison = new Comparison({
      metrics,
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
    const range = { from: this.#cursor, to: this.#cursor + this.#spec.intervalMs }
    const found = await source
      .read(this.#spec, range.from, range.to, signal)
      .then(measurementsOf, (error: unknown) =>
        requestMetrics.map(({ name }) => ({ metric: name, blind: errorText(error) })),
      )
    return {
      stage: "shifting",
      step: 0,
      judged: true,
      ...range,
      measurements: found.map((one) => ({ ...one, ...range })),
    }
  }

  /** Ignores an interval that was already added. */
  add(interval: Interval): void {
    if (interval.from !== this.#cursor) return
    this.#comparison.observe(interval)
    this.#intervals++
    if (interval.measurements.some(({ canary }) => canary)) this.#measured++
  }

  progress(): Progress {
    return { intervals: this.#intervals, measured: this.#measured, verdicts: this.#comparison.verdicts() }
  }
}

function measurementsOf({ canary, baseline }: Sides<Requests>): readonly Omit<Measurement, "from" | "to">[] {
  const errors = ({ total, failed }: Requests): Observation => ({ kind: "proportion", total, bad: failed })
  const latency = comparable(canary.latency, baseline.latency)
    ? { canary: canary.latency, control: baseline.latency }
    : { blind: "canary and baseline use different histogram buckets" }
  // The configured weight is unknown, so intervals are grouped by the observed one.
  const weight = Math.round((10 * canary.total) / Math.max(1, canary.total + baseline.total)) / 10
  return [
    ...requestMetrics.map(({ name, kind }) => ({
      metric: name,
      ...(kind === "error-proportion" ? { canary: errors(canary), control: errors(baseline) } : latency),
    })),
    {
      metric: "endpoints",
      signal: { kind: "endpoints", weight, canary: canary.endpoints, baseline: baseline.endpoints },
    },
  ]
}
