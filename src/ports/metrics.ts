import type { AppName, InstanceId } from "../core/model/ids.ts"
import type { Observation } from "../core/model/measurement.ts"
import type { MetricPolicy } from "../core/model/policy.ts"
import type { Instant } from "../core/model/time.ts"
import type { MirroredRequest } from "../core/responses/copied.ts"
import type { Cohort } from "../core/state/effects.ts"

export type MetricQuery = {
  readonly app: AppName
  readonly metric: MetricPolicy
  readonly cohort: Cohort
  /** `host:port` by instance; an instance without an address yet is absent. */
  readonly addresses: Readonly<Record<InstanceId, string>>
  /** The baseline instances; only for response comparison. */
  readonly against?: Readonly<Record<InstanceId, string>>
  /** A sample of the requests mirrored since the last query; only for response comparison. */
  readonly copied?: readonly MirroredRequest[]
  /** A closed interval in the past. */
  readonly from: Instant
  readonly to: Instant
}

/** The source responded without data for these instances. */
export class NoData extends Error {}

/** An external system, or the instances themselves. Each source passes `src/testing/metrics-contract.ts`. */
export interface MetricsSource {
  /**
   * Undefined until there is a value; a metric's queries cover contiguous intervals. Throws `NoData` if the
   * response lacks the cohort. Missing data is never zero.
   */
  observe(question: MetricQuery, signal: AbortSignal): Promise<Observation | undefined>
  /** Everything that the system has of these instances; absent where it cannot list that. */
  series?(question: SeriesQuery, signal: AbortSignal): Promise<SeriesByName>
}

export type SeriesQuery = {
  /** A metric of the source, whose query shows how it names instances. */
  readonly metric: MetricPolicy
  readonly instances: readonly InstanceId[]
  readonly from: Instant
  readonly to: Instant
}

/** A value a minute for each series, of all instances together: growth of counters, the average of levels. */
export type SeriesByName = Readonly<Record<string, readonly number[]>>
