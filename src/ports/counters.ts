import type { InstanceId } from "../core/model/ids.ts"
import type { Intervention } from "../core/model/interventions.ts"
import type { Histogram } from "../core/model/measurement.ts"
import type { RepeatResult } from "../core/model/repeats.ts"
import type { EndpointCounts } from "../core/model/signals.ts"
import type { Instant } from "../core/model/time.ts"
import type { MirroredRequest } from "../core/responses/copied.ts"
import type { AnonymousRequest } from "../core/responses/repeatable.ts"
import type { ReportedUse } from "../core/responses/use.ts"

/** Counters since the router's start, for one instance in one pool of one route. */
export type Counters = {
  /** Completed or failed requests, excluding those that the client cancelled. */
  readonly requests: number
  /** 5xx responses, refused or broken connections, and timeouts. */
  readonly bad: number
  /** Failures that are not in `bad`, because one client keeps sending a request that never worked. */
  readonly isolated?: number | undefined
  readonly latency: Histogram
  /** The buckets at whose upper ends latencies are separated; absent when they are at every one. */
  readonly edges?: readonly number[] | undefined
  /** Absent where the router does not tell clients apart, or no client was sticky while traffic was split. */
  readonly repeated?: RepeatedCounters | undefined
}

/** The part of an instance's counters that is no independent evidence, because sticky clients repeated it. */
export type RepeatedCounters = Pick<Counters, "requests" | "bad" | "latency"> & {
  /** Requests that followed an earlier assignment of their client. */
  readonly pinned: number
  /** Responses with a 4xx status, beyond the first few of each client. */
  readonly rejected: number
}

/** The instance key used by routers that count only per pool. */
export const allInstances = "*"

export type MirrorCounters = {
  readonly to: string
  readonly sent: number
  readonly dropped: number
  /** A sample of recently mirrored requests, oldest first; absent unless the route enables it. */
  readonly recent?: readonly MirroredRequest[] | undefined
  /** The same requests, counted on both sides of the copy. */
  readonly primary: Counters
  readonly candidate: Counters
}

/** The counters of a gateway for one namespace, by the names of its objects there. */
export type GatewayCounters = {
  readonly boot: string
  readonly at: Instant
  readonly services: ReadonlyMap<string, Counters>
  readonly httpRoutes: ReadonlyMap<string, Counters>
  readonly delayed?: RouterCounters["routes"][string]["delayed"]
}

/** All counters of a router at one moment. A new `boot` means that they started at zero again. */
export type RouterCounters = {
  readonly boot: string
  readonly at: Instant
  readonly routes: Readonly<
    Record<
      string,
      {
        readonly pools: Readonly<Record<string, Readonly<Record<InstanceId, Counters>>>>
        readonly mirror: MirrorCounters | undefined
        /** By pool, while traffic is split; absent where the router does not count endpoints. */
        readonly endpoints?: Readonly<Record<string, EndpointCounts>> | undefined
        /** Failed live requests by endpoint, at all times. An evicted endpoint vanishes, so a count can fall. */
        readonly failedAt?: Readonly<Record<string, number>> | undefined
        /** The latest uses of endpoints, by the router's clock. A reading may repeat those of the one before. */
        readonly uses?: readonly (ReportedUse & { readonly id: number })[] | undefined
        /** The latest round of repeats that the router has finished. */
        readonly repeated?: RepeatResult | undefined
        /** Anonymous requests that several clients have made, while a rehearsal is due. */
        readonly popular?: readonly AnonymousRequest[] | undefined
        /** With `sticky: address`: the address from which all recent requests came. */
        readonly onlyClient?: string | undefined
        /** Requests that the router ended or refused, by its own clock. A cause may be listed several times. */
        readonly interventions?: readonly Intervention[] | undefined
        /** All requests, where pools lack those that the router itself refused. */
        readonly all?: Pick<Counters, "requests" | "bad"> | undefined
        /** Where counters arrive late: the time up to which they are complete, and why they are overdue. */
        readonly delayed?: { readonly until: Instant; readonly problem?: string | undefined } | undefined
      }
    >
  >
}
