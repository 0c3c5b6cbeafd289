import type { RegionName, RolloutNumber } from "./ids.ts"
import type { Histogram } from "./measurement.ts"
import type { Counts } from "./signals.ts"
import type { Duration, Instant } from "./time.ts"

/** A region's live requests in the period that ended at `at`. */
export type TrafficPoint = {
  readonly region: RegionName
  readonly at: Instant
  readonly duration: Duration
  readonly requests: number
  readonly failed: number
  readonly p95Ms?: number | undefined
  readonly p99Ms?: number | undefined
  /** The endpoints with the most failures; absent where the router does not name them. */
  readonly failedAt?: Counts | undefined
}

/** `latency` is rounded down to a quarter of an octave, which keeps many periods small. */
export type RequestTally = { readonly requests: number; readonly failed: number; readonly latency: Histogram }

/** A region's live requests between two readings of its routers. Recent periods are kept in memory only. */
export type Period = {
  readonly from: Instant
  readonly to: Instant
  readonly all: RequestTally
  readonly pools: Readonly<Record<RolloutNumber, RequestTally>>
  readonly failedAt: Counts
}

export const resourceNames = ["memory", "files", "connections"] as const

/** The entry of `accept` for a release whose processes are meant to exit with an error. */
export const crashesEntry = "crashes"

export type Resource = (typeof resourceNames)[number]

/**
 * One process type of one pool. Resources are those of its median instance, with memory in MB, and hold until the
 * next point.
 */
export type ProcessPoint = { readonly [name in Resource]?: number | undefined } & {
  readonly pool: RolloutNumber
  readonly process: string
  readonly at: Instant
  /** When its oldest instance started; a change means a restart. */
  readonly startedAt: Instant
  /** The error lines that workers logged since the previous point, by signature. */
  readonly errors?: Counts | undefined
}

/** The error lines that the running workers of one process type logged between two readings. */
export type WorkerPeriod = {
  readonly from: Instant
  readonly to: Instant
  readonly process: string
  readonly errors: Counts
}
