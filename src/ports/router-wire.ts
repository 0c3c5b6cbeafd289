import type { MirroredRequest } from "../core/answers/copied.ts"
import type { CertificateBundle, RouterState } from "./router.ts"

export type { MirroredRequest as CopiedRequest }

// The JSON exchanged over the router's sockets. Older routers keep running during an upgrade, so new fields
// must be optional.

/** Responds with 200 on every listener and for any host, for the health checks of load balancers. */
export const routerHealthPath = "/.immunity/health"

/** In the router's folder; contains one folder per application. */
export const accessLogFolder = "access"

/** How clients are identified, so that they stay in their pool when weights change. */
export type Sticky =
  | { readonly by: "none" }
  | { readonly by: "cookie"; readonly name: string }
  | { readonly by: "header"; readonly name: string }
  | { readonly by: "address" }

export type InstanceTable = {
  readonly id: string
  /** `host:port` of the instance. */
  readonly address: string
}

export type GroupMember = InstanceTable & { readonly isReady: boolean }

/** The instances of a group that its platform runs and is not terminating. */
export type GroupMembers = (group: string) => readonly GroupMember[]

export type PoolTable = {
  readonly pool: string
  /** The release of its instances, for the log. */
  readonly release?: string
  /** Absent: HTTP/1.1. Both values mean HTTP/2 without TLS, and differ in the health check. */
  readonly protocol?: "http2" | "grpc"
  /** Replaces the request of the route's health checks for this pool; the timeout is in milliseconds. */
  readonly health?: HealthTarget & { readonly timeout: number }
  /** The platform's group of its instances, whose members replace listed instances that are gone. */
  readonly group?: string
  /** Percent; the weights of all pools of a route add up to 100. */
  readonly weight: number
  readonly instances: readonly InstanceTable[]
}

export type HealthTarget = {
  readonly path: string
  /** The Host header of the check; absent: the instance's address. */
  readonly host?: string | undefined
  /** The service of a gRPC check. */
  readonly service?: string | undefined
}

/** How the health of instances is checked. */
export type HealthTable = HealthTarget & {
  readonly intervalMs: number
  readonly timeoutMs: number
  /** Successive good responses until an instance is healthy again. A new instance needs only one. */
  readonly rise: number
  /** Successive bad responses until an instance counts as failing. */
  readonly fall: number
}

export type MirrorTable = {
  /** The route that receives the mirrored requests. */
  readonly to: string
  /** The fraction of read-only requests that is copied, 0 to 1. */
  readonly sample: number
  readonly timeoutMs: number
  /** Paths that are never copied: `/logout`, `/once/*`. A star matches any text. */
  readonly deny?: readonly string[]
  /** Additional headers that a mirrored request may carry. */
  readonly headers?: readonly string[]
  /** Whether statistics include a sample of mirrored requests, for a comparison of responses. */
  readonly tell?: boolean
}

/** A listen address and its traffic split. A route without pools returns 503. */
export type RouteTable = {
  readonly route: string
  /** `host:port`; for port 0, the router chooses a port and keeps it over restarts. */
  readonly listen: string
  /** Host names routed here from the shared listeners, in lowercase and without a port. */
  readonly hosts?: readonly string[]
  /** Plain HTTP even if the router has a certificate, for addresses without outside clients. */
  readonly plain?: boolean
  /** Changes with each rollout, so that other users are first each time. */
  readonly salt: string
  readonly sticky: Sticky
  /** A sticky client also stays on one instance of its pool. */
  readonly affinity?: true
  /** IP addresses and ranges whose X-Forwarded headers are accepted. */
  readonly trustedProxies?: readonly string[]
  /** The servers whose routers share this route. */
  readonly routers?: readonly string[]
  /** How a user's key selects a pool; `hash` when absent. */
  readonly selection?: "hash" | "sha256"
  readonly pools: readonly PoolTable[]
  /** The pool that takes over when the chosen one has no usable instance; never the other way round. */
  readonly stable: string | null
  readonly mirror?: MirrorTable
  /** Only instances that pass get requests; absent: all do. */
  readonly health?: HealthTable
  /** Users with a fixed pool, regardless of weights: keys of the sticky kind, such as cookie values. */
  readonly always?: readonly Always[]
  /** The only pools that release cookies and fallbacks may reach; absent: no version-skew protection. */
  readonly skew?: readonly ReachablePool[]
  /** Pages get the release cookie even while only one release is reachable. */
  readonly pinsAtRest?: true
  /** Maximum hold of new requests during a swap of this route, in ms; absent: as in `TableOrder`. */
  readonly pauseMs?: number
  /** How long a request waits while the route has no pools, in ms; absent: it gets a 503 immediately. */
  readonly waitForPool?: number
  /** Streams and tunnels are closed this many ms after their instance has lost its weight. */
  readonly drainStreams?: number
  /** A new instance reaches its share of the traffic after this many ms; absent: at once. */
  readonly slowStart?: number
  /** Every request gets a 503 response with this HTML page. */
  readonly maintenance?: string
  /** From the request to the head of its response; absent: the router's limit. */
  readonly answerMs?: number
  /** Between two bytes of a body, in either direction; absent: the router's limit. */
  readonly betweenMs?: number
  /** Whether responses contain their pool in `x-immunity-pool`. */
  readonly expose?: boolean
}

export type ReachablePool = {
  readonly pool: string
  /** Unix time in milliseconds, present for the pools of previous releases. */
  readonly until?: number
  /** A secret from which the pool's cookie is derived; absent: the cookie depends on its name alone. */
  readonly key?: string
}

export type Always = { readonly pool: string; readonly keys: readonly string[] }

/** The writer's epoch and generation. Fences are compared by epoch first. */
export type Fence = { readonly app: string; readonly epoch: number; readonly generation: number }

export type TableUpdate = Fence & {
  readonly routes: readonly RouteTable[]
  /**
   * Maximum time to queue new requests while instances that lose all weight drain, so that releases never
   * overlap. By default nothing is queued.
   */
  readonly pauseMs?: number
}

export type RouteStats = {
  readonly pools: Readonly<Record<string, Readonly<Record<string, CountersJson>>>>
  /** Responses generated by the router, by reason. */
  readonly own: Readonly<Record<string, number>>
  /** By pool: users who went to the stable pool because no instance of theirs was usable. */
  readonly fellBack: Readonly<Record<string, number>>
  readonly mirror?: MirrorStats
  /** With `sticky: address`: the address from which all recent requests came. */
  readonly onlyClient?: string | undefined
  /** Present while traffic is split. */
  readonly endpoints?: EndpointStats | undefined
}

/** `recent` is a sample of recently mirrored requests, if the table enables it. */
export type MirrorStats = MirrorJson & { readonly recent?: readonly MirroredRequest[] }

/** All counters since the router started. */
export type Stats = {
  readonly boot: string
  readonly at: number
  readonly routes: Readonly<Record<string, RouteStats>>
}

/** Counts by pool, endpoint and feature. */
export type EndpointStats = Readonly<
  Record<string, Readonly<Record<string, Readonly<Record<string, number>>>>>
>

export type CountersJson = {
  /** Completed and failed requests. */
  readonly requests: number
  /** Each request counts at most once, as a refused connection, timeout, reset or 5xx response. */
  readonly errors: Readonly<Record<"connect" | "timeout" | "reset" | "5xx", number>>
  /** Responses by status class. */
  readonly status: Readonly<Record<"1xx" | "2xx" | "3xx" | "4xx" | "5xx", number>>
  /**
   * Requests whose client left early, or left a long poll, which is no fault of the instance; not in `requests`.
   */
  readonly aborted: number
  /** Requests repeated elsewhere because a reused connection broke; not in `requests`. */
  readonly replayed: number
  readonly inFlight: number
  /** Time from the complete request head to the head of the response. */
  readonly histogram: SparseHistogram
  /** The part of the above that sticky clients repeated while traffic was split; see `StickyClients`. */
  readonly repeated?: Readonly<Record<"requests" | "bad" | "pinned" | "rejected", number>> & {
    readonly latency: SparseHistogram
  }
}

/** `[bucket, count]`, sorted: bucket `i` counts values in (2^(i/32), 2^((i+1)/32)] milliseconds. */
export type SparseHistogram = readonly (readonly [bucket: number, count: number])[]

export type SideJson = {
  readonly requests: number
  readonly bad: number
  readonly histogram: SparseHistogram
}

export type MirrorJson = {
  readonly to: string
  readonly sent: number
  /**
   * Requests that were not copied, because too many mirrored requests were in flight or no instance was
   * usable.
   */
  readonly dropped: number
  /** Copies without a response. */
  readonly failed: number
  /** Pairs that do not count because the client left. */
  readonly aborted: number
  readonly primary: SideJson
  readonly candidate: SideJson
}

export type { CertificateBundle }

/** Everything that another router needs to serve the same traffic. */
export type RouterSnapshot = {
  readonly apps: Readonly<
    Record<string, Omit<Fence, "app"> & { readonly digest: string; readonly routes: readonly RouteTable[] }>
  >
  /** Recently released instances, by application. */
  readonly tombstones: Readonly<Record<string, readonly string[]>>
  readonly certificates?: CertificateBundle | undefined
}

export type StateWire = {
  readonly pid: number
  readonly startedAt: number
  readonly workers: readonly number[]
  readonly apps: Readonly<
    Record<
      string,
      { readonly epoch: number; readonly generation: number; readonly routes: readonly RouteTable[] }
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
  readonly degraded?: string
}
