import type { WideHistogram } from "../core/judge/common-edges.ts"
import type { Observation } from "../core/model/measurement.ts"
import type { MetricPolicy } from "../core/model/policy.ts"
import type { EndpointCounts, Sides } from "../core/model/signals.ts"
import type { Duration, Instant } from "../core/model/time.ts"
import type { AnalysisSettings, AnalysisSpec } from "../core/state/external.ts"
import { NoData } from "./metrics.ts"

export type Requests = {
  readonly total: number
  readonly failed: number
  readonly latency: WideHistogram
  readonly endpoints: EndpointCounts
}

/** The baseline reports, with this time between its samples, but the canary does not yet. */
export class NoCanary extends NoData {
  readonly spacing: Duration

  constructor(message: string, spacing: Duration) {
    super(message)
    this.spacing = spacing
  }
}

/** The requests of a deployment that another system runs. */
export interface RequestMetrics {
  /** Throws `NoData`, which lists what exists, unless both sides have a series at some time in the range. */
  find(spec: AnalysisSpec, from: Instant, to: Instant, signal: AbortSignal): Promise<ComparedSeries>
  /** A text for users about what could be compared in the range. */
  list(settings: AnalysisSettings, from: Instant, to: Instant, signal: AbortSignal): Promise<string>
}

export interface ComparedSeries {
  /** The usual time between two samples; 0 while it is unknown. */
  readonly spacing: Duration
  /** Completes "Comparing ...". */
  readonly description: string
  /** The requests of each protocol. Throws `NoData` if either side has no sample in the range. */
  read(from: Instant, to: Instant, signal: AbortSignal): Promise<Sides<readonly Requests[]>>
  /** One of the team's own metrics, on the instances of each side. */
  observe(
    metric: MetricPolicy,
    from: Instant,
    to: Instant,
    signal: AbortSignal,
  ): Promise<Sides<Observation | undefined>>
}
