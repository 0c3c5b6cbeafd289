import type { CopiedRequest } from "../../core/answers/copied.ts"
import type { Histogram } from "../../core/model/measurement.ts"
import type { StickyPolicy } from "../../core/model/policy.ts"
import type { EndpointCounts } from "../../core/model/signals.ts"
import type { MirrorSpec, PoolSpec } from "../../core/state/effects.ts"
import type { RepeatedCounters } from "../../ports/counters.ts"
import type { RouterState } from "../../ports/router.ts"

/**
 * The types of the router's sockets, repeated here because the router is independent of the other folders.
 */
export type RouteWire = {
  readonly route: string
  readonly listen: string
  readonly hosts?: readonly string[]
  readonly plain?: boolean
  readonly salt: string
  readonly sticky: StickyPolicy
  readonly selection?: "hash" | "sha256"
  readonly always?: readonly { readonly pool: string; readonly keys: readonly string[] }[]
  readonly skew?: readonly { readonly pool: string; readonly until?: number }[]
  readonly pauseMs?: number
  readonly waitForPool?: number
  readonly drainStreams?: number
  readonly maintenance?: string
  readonly answerMs?: number
  readonly betweenMs?: number
  readonly pools: readonly PoolSpec[]
  readonly health?: {
    readonly path: string
    readonly host?: string
    readonly intervalMs: number
    readonly timeoutMs: number
    readonly rise: number
    readonly fall: number
  }
  readonly stable: string | null
  readonly mirror?: Omit<MirrorSpec, "timeout"> & { readonly timeoutMs: number }
}

export type StateWire = {
  readonly pid: number
  readonly apps: Readonly<
    Record<
      string,
      { readonly epoch: number; readonly generation: number; readonly routes: readonly RouteWire[] }
    >
  >
  readonly listeners: Readonly<Record<string, string>>
  readonly instances: Readonly<
    Record<
      string,
      {
        readonly inFlight: number
        readonly ejected?: boolean
        readonly failing?: boolean
        readonly unreadable?: string
      }
    >
  >
  readonly tombstones: readonly string[]
  readonly certificates?: RouterState["certificates"]
  readonly certificateTroubles?: RouterState["certificateTroubles"]
  readonly degraded: string | undefined
}

export type CountersWire = {
  readonly requests: number
  /** Each request counts at most once. */
  readonly errors: {
    readonly connect: number
    readonly timeout: number
    readonly reset: number
    readonly "5xx": number
  }
  readonly histogram: Histogram
  readonly repeated?: RepeatedCounters
}

export type SideWire = { readonly requests: number; readonly bad: number; readonly histogram: Histogram }

export type StatsWire = {
  readonly boot: string
  readonly at: number
  readonly routes: Readonly<
    Record<
      string,
      {
        readonly pools: Readonly<Record<string, Readonly<Record<string, CountersWire>>>>
        readonly endpoints?: Readonly<Record<string, EndpointCounts>> | undefined
        readonly mirror:
          | {
              readonly to: string
              readonly sent: number
              readonly dropped: number
              readonly recent?: readonly CopiedRequest[]
              readonly primary: SideWire
              readonly candidate: SideWire
            }
          | undefined
      }
    >
  >
}
