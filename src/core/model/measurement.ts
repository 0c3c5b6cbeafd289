import type { SignalData } from "./signals.ts"
import type { Instant } from "./time.ts"

/**
 * A sparse exponential histogram: bucket `i` counts latencies in (2^(i/32), 2^((i+1)/32)] milliseconds. Equal
 * to OpenTelemetry's scale 5 and Prometheus' native schema 5, so buckets convert without loss.
 */
export type Histogram = readonly (readonly [bucket: number, count: number])[]

/** Buckets per doubling of the value. */
export const bucketsPerOctave = 32

/** One cohort's data of one interval, as sufficient statistics; never one bare number. */
export type Observation =
  /** `bad` of `total` requests failed. Whole numbers, 0 ≤ bad ≤ total. */
  | {
      readonly kind: "proportion"
      readonly total: number
      readonly bad: number
      readonly instances?: readonly InstanceShare[] | undefined
    }
  /**
   * Latencies of completed requests. `edges`: the ascending buckets whose upper bounds the source resolves;
   * absent if it resolves all.
   */
  | {
      readonly kind: "histogram"
      readonly buckets: Histogram
      readonly edges?: readonly number[] | undefined
      readonly instances?: readonly InstanceShare[] | undefined
    }
  /**
   * `events` during `exposure` instance-seconds. `requests`: the shares by which that time was divided
   * between the sides. `of`: the visible instances, where some were not visible.
   */
  | {
      readonly kind: "events"
      readonly events: number
      readonly exposure: number
      readonly requests?: number | undefined
      readonly of?: readonly string[] | undefined
    }
  /** Samples of a level, one per scrape and instance. Finite numbers. */
  | {
      readonly kind: "gauge"
      readonly values: readonly number[]
      readonly instances?: readonly InstanceShare[] | undefined
    }
  /** Compared responses: the paths that differed on one side only. */
  | { readonly kind: "answers"; readonly compared: number; readonly paths: readonly PathCount[] }

/**
 * One instance's part of an observation. Proportions: `n` requests, `sum` of them bad. Latencies and levels:
 * `n` values, with the sums of their natural logarithms and of the squares of these.
 */
export type InstanceShare = {
  readonly id: string
  readonly n: number
  readonly sum: number
  readonly squares: number
}

/** A path on which only the candidate, or only the second stable instance, differed from the first. */
export type PathCount = {
  /** For instance `GET /items/:id`. */
  readonly endpoint: string
  /** For instance `status`, `header content-type`, `body.items[].price`. */
  readonly path: string
  /** True for another shape (status class, type, a field missing or new), false for another content. */
  readonly structural: boolean
  /** Requests on which only the candidate differed. */
  readonly raw: number
  /** The part of `raw` that differed again when repeated. Only for structural differences. */
  readonly confirmed: number
  /** Requests on which only the second stable instance differed. */
  readonly noise: number
  /** The newest difference of the candidate, redacted. */
  readonly sample?: ResponseSample | undefined
}

/** Shapes, never contents. */
export type ResponseSample = {
  readonly kind: "value" | "type" | "missing" | "extra"
  readonly stable: string
  readonly candidate: string
}

/**
 * One metric in one closed interval, for canary and baseline at the same time. An absent cohort could not be
 * measured, which is not zero.
 */
export type Measurement = {
  readonly metric: string
  readonly from: Instant
  readonly to: Instant
  readonly canary?: Observation | undefined
  readonly control?: Observation | undefined
  /** Why a cohort is absent: `router: connect ENOENT`. */
  readonly blind?: string | undefined
  /** The traffic split that the router was given, where it was constant during the interval. */
  readonly told?: ConfiguredWeight | undefined
  /** Mirrored requests in the interval: made and dropped. */
  readonly copies?: Copies | undefined
  /** Logs or resources were missing in this interval, so its time does not count towards the window. */
  readonly incomplete?: true | undefined
  /** Data of a default signal, in place of `canary` and `control`. */
  readonly signal?: SignalData | undefined
}

/** `dropped`: due but not made, because too many were in progress or no instance could take them. */
export type Copies = { readonly made: number; readonly dropped: number }

export type ConfiguredWeight = {
  /** The canary's share of the requests to both sides; 0 or 1 while one of them has no instance that serves. */
  readonly share: number
  /** With sticky users the share counts users, who send different numbers of requests. */
  readonly sticky: boolean
  /** Random assignments in the interval: one per new sticky client, and one per request of other clients. */
  readonly assigned?: { readonly canary: number; readonly control: number } | undefined
}
