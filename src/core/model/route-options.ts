import type { RepeatOrder } from "./repeats.ts"
import type { Duration } from "./time.ts"

/**
 * The options that reach a router unchanged, each with the kind of its value. Their types, their validation and
 * their place on the wire all derive from this table. A router without support for an option ignores it.
 */
export const routeOptions = {
  /** A sticky client also stays on one instance of its pool. */
  affinity: "flag",
  /** A client stays on the instance on which it started a session. */
  sessions: "flag",
  /** IP addresses and ranges whose X-Forwarded headers are accepted. */
  trustedProxies: "ipRanges",
  /** The servers whose routers receive the traffic; absent: only the control plane's. */
  routers: "names",
  /** How long a request waits while the route has no pool; absent: it gets a 503 immediately. */
  waitForPool: "duration",
  /** How long streams stay open on an instance that has lost its traffic; absent: the router's limit. */
  drainStreams: "duration",
  /** How long the traffic of a new instance ramps up; absent: it arrives at once. */
  slowStart: "duration",
  /** The signals for which visits are followed and responses sampled while the traffic is split. */
  inspect: "names",
  /** The router reports the uses of endpoints at all times, and samples responses for these signals. */
  usage: "names",
  /** The pool that gets `divertedClients`, whatever its weight. */
  divertedPool: "name",
  divertedClients: "names",
  /** It also gets half of the other clients, unless they have a session. */
  divertsHalf: "flag",
  /** The router repeats a failed request that it has kept, and reports the outcome. */
  repeat: "repeat",
  /** The router remembers the anonymous requests that several clients make, for rehearsals. */
  remembersRequests: "flag",
  /** Its statistics include those requests. */
  reportsRequests: "flag",
  /** Every request gets a 503 response with this HTML page, in ASCII. */
  maintenance: "page",
  /** An operator's own page, which replaces that of `maintenance`. */
  customMaintenancePage: "html",
  /** A request with the key of this hash reaches the application during maintenance. */
  maintenanceKeyHash: "sha256",
  /** The names among `hosts` that are redirected to the first of them. */
  redirects: "names",
  /** The names among `hosts` that give way to any other route that has them. */
  formerHosts: "names",
  /** A second address, which is served only if it is free. */
  formerListen: "name",
  /** Path prefixes that routes of other applications serve. */
  paths: "paths",
  /** The applications whose `paths` may lead here. */
  sharedWith: "names",
  /** Only requests with the password of this hash are served. */
  passwordHash: "sha256",
} as const satisfies Readonly<Record<string, keyof RouteOptionValues>>

export type RouteOptionValues = {
  readonly flag: true
  readonly duration: Duration
  readonly name: string
  readonly names: readonly string[]
  readonly ipRanges: readonly string[]
  readonly page: string
  readonly html: string
  readonly sha256: string
  readonly paths: readonly RoutePath[]
  readonly repeat: RepeatOrder
}

export type RoutePath = {
  readonly prefix: string
  /** The name of the route that serves it. */
  readonly to: string
  /** The application with which that route must be shared. For a preview, it is the one that it shows. */
  readonly from: string
  readonly strip?: true | undefined
}

export type UnservedPath = RoutePath & { readonly route: string; readonly because: "no-route" | "not-shared" }

export type RouteOptions = {
  readonly [K in keyof typeof routeOptions]?: RouteOptionValues[(typeof routeOptions)[K]] | undefined
}
