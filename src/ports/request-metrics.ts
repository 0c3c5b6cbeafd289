import type { Observation } from "../core/model/measurement.ts"
import type { EndpointCounts, Sides } from "../core/model/signals.ts"
import type { Instant } from "../core/model/time.ts"
import type { AnalysisSpec } from "../core/state/external.ts"

export type Requests = {
  readonly total: number
  readonly failed: number
  readonly latency: Observation
  readonly endpoints: EndpointCounts
}

/** The HTTP requests of a deployment that another system runs. */
export interface RequestMetrics {
  /** Throws if either side has no data; `NoData` lists the labels that exist. */
  read(spec: AnalysisSpec, from: Instant, to: Instant, signal: AbortSignal): Promise<Sides<Requests>>
  /** Throws like `read` unless both selectors match a series at some time in the range. */
  check(spec: AnalysisSpec, from: Instant, to: Instant, signal: AbortSignal): Promise<void>
}
