import type { CertificateProblem } from "../core/model/certificate-problem.ts"
import type { AppName, InstanceId } from "../core/model/ids.ts"
import type { UnservedPath } from "../core/model/route-options.ts"
import type { Duration, Instant } from "../core/model/time.ts"
import type { RouteSpec } from "../core/state/effects.ts"
import type { RouterCounters } from "./counters.ts"

/** Identifies a write; the epoch is compared first, then the generation. */
export type Fence = { readonly app: AppName; readonly epoch: number; readonly generation: number }

export type RouterState = {
  /** Undefined where the router is not a process of ours. */
  readonly pid: number | undefined
  /** The version of Immunity that the built-in router runs; absent for other routers. */
  readonly version?: string | undefined
  /** The last applied table of each application. */
  readonly apps: Readonly<
    Record<
      AppName,
      {
        readonly epoch: number
        readonly generation: number
        readonly routes: readonly RouteSpec[]
        readonly unserved?: readonly UnservedPath[] | undefined
      }
    >
  >
  /** The address on which each route listens: `127.0.0.1:8103`. */
  readonly listeners: Readonly<Record<string, string>>
  readonly inFlight: Readonly<Record<InstanceId, number>>
  /**
   * Instances that get no requests for a while, because they refuse them or report that they are unhealthy;
   * absent where the router does not report it.
   */
  readonly refusing?: readonly InstanceId[] | undefined
  /** Why responses from these instances were not forwarded in the last minute, if reported. */
  readonly unreadable?: Readonly<Record<InstanceId, string>> | undefined
  /** Ids that are refused forever. */
  readonly released: readonly InstanceId[]
  /** The certificates of its host names; absent where there is none. */
  readonly certificates?:
    | readonly { readonly host: string; readonly from: Instant; readonly until: Instant }[]
    | undefined
  /** Host names that soon have no valid certificate, or have none; absent where there is none. */
  readonly certificateTroubles?: readonly CertificateProblem[] | undefined
  /** Why the router started without its last state; undefined when it did not. */
  readonly degraded: string | undefined
}

export type Applied =
  | { readonly kind: "applied" }
  | {
      readonly kind: "refused"
      readonly code: "stale" | "invalid" | "address-in-use"
      readonly because: string
    }

export type Released =
  | { readonly kind: "released" }
  | { readonly kind: "busy"; readonly weight: number; readonly inFlight: number }

/** Differences between routers. Everything else is required of all of them. */
export type RouterCapabilities = {
  /** Spreads unrecognised users evenly; otherwise at random, so that a small share varies more. */
  readonly evenShares: boolean
  /** Keeps its counters when the process that reads them restarts; otherwise a new `boot` begins. */
  readonly keepsCounters: boolean
  /** `beside`: mirrors a request concurrently. `after`: mirrors it once the response is sent. */
  readonly mirrors: "beside" | "after"
  /** The ways to choose a side that it knows; any other becomes the first of them. */
  readonly selections: readonly string[]
  /** Can hold new requests until the ones in flight on instances that lose their traffic have ended. */
  readonly holdsRequests: boolean
}

/**
 * A router to which this process is connected. `close` ends the connection; the router keeps serving. `remove` ends
 * the serving of one that is no process of ours.
 */
export type RouterConnection = Router & {
  readonly close: () => Promise<void>
  readonly remove?: (signal: AbortSignal) => Promise<void>
}

/** The TLS material that the primary router shares with one replica. */
export type CertificateBundle = {
  /** Whether the primary orders certificates, so that challenges may arrive at the HTTPS address. */
  readonly ordersCertificates: boolean
  /** PEM with the private key, by host name. */
  readonly certificates: Readonly<Record<string, string>>
  /** The same for TLS-ALPN-01 challenges. */
  readonly alpn: Readonly<Record<string, string>>
  /** Responses to HTTP-01 challenges, by token. */
  readonly tokens: Readonly<Record<string, string>>
}

/** Features of the built-in router alone, which an agent passes on. */
export interface RouterFiles {
  /** Whole lines of an application's access log from a position on; empty at its end. */
  accessLog?(
    app: AppName,
    from: number,
    signal: AbortSignal,
  ): Promise<{ readonly text: string; readonly next: number }>
  /** By server, for the host names of the routes that list it in `routers`. */
  exportCertificates?(signal: AbortSignal): Promise<Readonly<Record<string, CertificateBundle>>>
  /** Replaces everything that was imported before. */
  importCertificates?(bundle: CertificateBundle, signal: AbortSignal): Promise<void>
}

/** Splits traffic. A router keeps serving from its own file while everything else is down. */
export interface Router extends RouterFiles {
  readonly can: RouterCapabilities
  /** Records an epoch: from now on older writers are refused. */
  fence(app: AppName, epoch: number, signal: AbortSignal): Promise<Applied>
  /** Replaces the whole table of one application; resolves when every worker uses it. Safe to repeat. */
  setRoutes(fence: Fence, routes: readonly RouteSpec[], signal: AbortSignal): Promise<Applied>
  /**
   * Releases an instance so that it may be stopped: only at weight 0 with nothing in flight, or after
   * `drain`, which closes the remaining requests. Its id is refused from then on.
   */
  release(fence: Fence, instance: InstanceId, drain: Duration, signal: AbortSignal): Promise<Released>
  state(signal: AbortSignal): Promise<RouterState>
  /**
   * Uses a connection of its own, so that slow counters do not block changes of routes. With `apps`, routes of
   * other applications may be left out.
   */
  counters(signal: AbortSignal, apps?: readonly AppName[]): Promise<RouterCounters>
}
