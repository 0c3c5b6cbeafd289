import type { SelectionName } from "../proxy/selection-functions.ts"

/** How users are identified, so that they stay in their pool while a share changes. */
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

export type PoolTable = {
  readonly pool: string
  /** The release of its instances, for the log. */
  readonly release?: string
  /** Percent; the weights of all pools of a route add up to 100. */
  readonly weight: number
  readonly instances: readonly InstanceTable[]
}

/** How the health of instances is checked. */
export type HealthTable = {
  readonly path: string
  /** The Host field of the check; absent: the instance's address. */
  readonly host?: string
  readonly intervalMs: number
  readonly timeoutMs: number
  /** Successive good answers until an instance is healthy again. A new instance needs only one. */
  readonly rise: number
  /** Successive bad answers until an instance counts as failing. */
  readonly fall: number
}

export type MirrorTable = {
  /** The route that receives the copies. */
  readonly to: string
  /** The fraction of read-only requests that is copied, 0 to 1. */
  readonly sample: number
  readonly timeoutMs: number
  /** Paths that are never copied: `/logout`, `/once/*`. A star matches any text. */
  readonly deny?: readonly string[]
  /** Additional header fields that a copy may carry. */
  readonly headers?: readonly string[]
  /** Whether statistics include a sample of copied requests, for a comparison of answers. */
  readonly tell?: boolean
}

/** An address, and how its requests are split over pools. A route without pools answers 503. */
export type RouteTable = {
  readonly route: string
  /** `host:port`; for port 0, the router chooses a port and keeps it over restarts. */
  readonly listen: string
  /** Names under which the shared addresses lead here too: small letters, without a port. */
  readonly hosts?: readonly string[]
  /** Plain HTTP even if the router has a certificate, for addresses without outside clients. */
  readonly plain?: boolean
  /** Changes with each rollout, so that other users are first each time. */
  readonly salt: string
  readonly sticky: Sticky
  /** How a user's key selects a pool; `hash` when absent. */
  readonly selection?: SelectionName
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
  /** The longest hold of new requests during a swap of this route, in ms; absent: as in `TableOrder`. */
  readonly pauseMs?: number
  /** How long a request waits while the route has no pools, in ms; absent: it gets a 503 immediately. */
  readonly waitForPool?: number
  /** Streams and tunnels are closed this many ms after their instance has lost its weight. */
  readonly drainStreams?: number
  /** Every request gets a 503 response with this HTML page. */
  readonly maintenance?: string
  /** From the request to the head of its answer; absent: the router's limit. */
  readonly answerMs?: number
  /** Between two bytes of a body, in either direction; absent: the router's limit. */
  readonly betweenMs?: number
  /** Whether answers contain their pool in `x-immunity-pool`. */
  readonly expose?: boolean
}

/** `until`: Unix time in milliseconds, present for the pools of previous releases. */
export type ReachablePool = { readonly pool: string; readonly until?: number }

export type Always = { readonly pool: string; readonly keys: readonly string[] }

/** The writer's epoch and the number of its order; orders are compared by epoch first. */
export type Fence = { readonly app: string; readonly epoch: number; readonly generation: number }

export type TableOrder = Fence & {
  readonly routes: readonly RouteTable[]
  /**
   * The longest hold of new requests, until instances that lose all weight have finished theirs, so that
   * never two releases answer at once. Absent: releases overlap, and no request waits.
   */
  readonly pauseMs?: number
}

/** The route with all weight on the stable pool, if that has instances. */
export function allToStable(route: RouteTable): RouteTable {
  const stable = route.pools.find((pool) => pool.pool === route.stable)
  if (!stable || stable.instances.length === 0) return route
  const { always: _, ...rest } = route
  const skew = route.skew?.filter(({ pool, until }) => pool === stable.pool || until !== undefined)
  return {
    ...rest,
    ...(skew ? { skew } : {}),
    pools: route.pools.map((pool) => ({ ...pool, weight: pool === stable ? 100 : 0 })),
  }
}

/** The Unix time in milliseconds until which open tabs can reach an instance; 0 if they cannot. */
export function reachableUntil(instance: string, routes: Iterable<RouteTable>): number {
  let latest = 0
  for (const { skew = [], pools } of routes)
    for (const { pool, until = Number.POSITIVE_INFINITY } of skew)
      if (pools.some((one) => one.pool === pool && one.instances.some(({ id }) => id === instance)))
        latest = Math.max(latest, until)
  return latest
}

/** The weight in percent of a pool that has no share but fixed users. */
const leastWeight = 0.001

/** The weight of an instance over all these routes; above zero when any of them may send it users. */
export function weightOf(instance: string, routes: Iterable<RouteTable>): number {
  let weight = 0
  for (const route of routes)
    for (const pool of route.pools) {
      const least = route.always?.some((one) => one.pool === pool.pool && one.keys.length > 0)
        ? leastWeight
        : 0
      const own = Math.max(pool.weight, least)
      if (own > weight && pool.instances.some((one) => one.id === instance)) weight = own
    }
  return weight
}
