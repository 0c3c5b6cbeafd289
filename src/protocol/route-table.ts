// Older routers keep running during an upgrade, so a new field must be optional. Durations are milliseconds.
import { maxima } from "../core/model/maxima.ts"
import { type RouteOptions, type RouteOptionValues, routeOptions } from "../core/model/route-options.ts"
import { formatAddress, parseAddress } from "../lib/address.ts"
import { parseIpRange } from "../lib/ip-range.ts"
import { RpcError } from "./errors.ts"
import {
  boolean,
  fail,
  flag,
  list,
  matching,
  number,
  object,
  oneOf,
  optional,
  type Read,
  type Reader,
  refined,
  string,
  wholeNumber,
  word,
} from "./readers.ts"

export type { RoutePath, UnservedPath } from "../core/model/route-options.ts"

const dayMs = 86_400_000
const timeout = number(1, dayMs)
const pause = number(0, 60_000)

const address =
  (minPort: number): Reader<string> =>
  (value, path) => {
    const parsed = typeof value === "string" ? parseAddress(value) : undefined
    return parsed && parsed.port >= minPort
      ? formatAddress(parsed)
      : fail(path, "an address such as 127.0.0.1:8103", value)
  }

const hostName = matching(
  /^(?=.{1,253}$)(\*\.)?[a-z0-9_-]+(\.[a-z0-9_-]+)*$/,
  "a lowercase host name such as shop.example.com or *.example.com",
)

const optionReaders: { readonly [K in keyof RouteOptionValues]: Reader<RouteOptionValues[K] | undefined> } = {
  flag,
  duration: number(0, dayMs),
  name: word,
  names: list(word),
  ipRanges: refined(list(word), (ranges, path) =>
    ranges.every(parseIpRange) ? ranges : fail(path, "IP addresses or ranges", ranges),
  ),
  page: matching(/^[\x20-\x7e]{1,8192}$/, "1 to 8192 printable ASCII characters"),
  html: matching(
    new RegExp(`^[^]{1,${maxima.maintenancePage}}$`),
    `1 to ${maxima.maintenancePage} characters`,
  ),
  sha256: matching(/^[\da-f]{64}$/, "a SHA-256 hash in hexadecimal"),
  paths: list(
    object({
      prefix: matching(/^(\/[\w.~-]+){1,20}$/, "a path such as /api"),
      to: word,
      from: word,
      strip: flag,
    }),
  ),
  repeat: object({
    round: wholeNumber,
    request: wholeNumber,
    type: word,
    failing: optional(word),
    working: optional(word),
    deny: list(string),
  }),
}

const readOptions: Reader<RouteOptions> = object(
  Object.fromEntries(
    Object.entries(routeOptions).map(([name, kind]) => [name, optional<unknown>(optionReaders[kind])]),
  ),
)

const stickyKind = object({ by: oneOf("none", "cookie", "header", "address") })
const stickyName = object({ name: matching(/^[!#$%&'*+\-.^_`|~0-9A-Za-z]{1,2001}$/, "a token") })

/** How clients are identified, so that they stay in their pool when weights change. */
function sticky(value: unknown, path: string) {
  const { by } = stickyKind(value, path)
  return by === "none" || by === "address" ? { by } : { by, name: stickyName(value, path).name }
}

const healthTarget = {
  path: matching(/^\/[\x21-\x7e]{0,2000}$/, "a path that begins with /"),
  /** The Host header of the check; absent: the instance's address. */
  host: optional(word),
  /** The service of a gRPC check. */
  service: optional(word),
}

const health = object({
  ...healthTarget,
  intervalMs: number(50, dayMs),
  timeoutMs: timeout,
  /** Successive good responses until an instance is healthy again. A new instance needs only one. */
  rise: number(1, 1_000),
  /** Successive bad responses until an instance counts as failing. */
  fall: number(1, 1_000),
})

const instance = object({
  id: word,
  address: address(1),
  /** It keeps its sessions, but gets no other requests while its pool has another instance. */
  sessionsOnly: flag,
})

const pool = object({
  pool: word,
  /** The release of its instances, for the log. */
  release: optional(word),
  /** Absent: HTTP/1.1. Both values mean HTTP/2 without TLS, and differ in the health check. */
  protocol: optional(oneOf("http2", "grpc")),
  /** Replaces the request of the route's health checks for this pool. */
  health: optional(object({ ...healthTarget, timeout })),
  /** The platform's group of its instances, whose members replace listed instances that are gone. */
  group: optional(word),
  /** Percent; the weights of all pools of a route add up to 100. */
  weight: number(0, 100),
  instances: list(instance),
})

const mirror = object({
  /** The route that receives the mirrored requests. */
  to: word,
  /** The fraction of read-only requests that is mirrored. */
  sample: number(0, 1),
  timeoutMs: timeout,
  /** Paths that are never mirrored: `/logout`, `/once/*`. A star matches any text. */
  deny: optional(list(word)),
  /** Additional headers that a mirrored request may carry. */
  headers: optional(list(word)),
  /** Whether statistics include a sample of mirrored requests, for a comparison of responses. */
  tell: optional(boolean),
})

const reachablePool = object({
  pool: word,
  /** Unix time in milliseconds, present for the pools of previous releases. */
  until: optional(number(0, Number.MAX_VALUE)),
  /** A secret from which the pool's cookie is derived; absent: the cookie depends on its name alone. */
  key: optional(word),
})

/** The fields of a route other than its options, which `core/model/route-options.ts` declares. */
const routeFields = object({
  route: word,
  /** `host:port`; for port 0, the router chooses a port and keeps it over restarts. */
  listen: address(0),
  /** Host names routed here from the shared listeners, without a port. */
  hosts: optional(list(hostName)),
  /** Plain HTTP even if the router has a certificate, for addresses without outside clients. */
  plain: optional(boolean),
  /** Changes with each rollout, so that other users are first each time. */
  salt: string,
  sticky,
  /** How a user's key selects a pool; `hash` when absent. */
  selection: optional(oneOf("hash", "sha256")),
  pools: list(pool),
  /** The pool that takes over when the chosen one has no usable instance; never the other way round. */
  stable: refined(optional(word), (name) => name ?? null),
  mirror: optional(mirror),
  /** Only instances that pass get requests; absent: all do. */
  health: optional(health),
  /** Users with a fixed pool, regardless of weights: keys of the sticky kind, such as cookie values. */
  always: optional(list(object({ pool: word, keys: list(word) }))),
  /** How long new requests are held during a swap of this route; absent: as in the `TableUpdate`. */
  pauseMs: optional(pause),
  /** From the request to the head of its response; absent: the router's limit. */
  answerMs: optional(timeout),
  /** Between two bytes of a body, in either direction; absent: the router's limit. */
  betweenMs: optional(timeout),
  /** The only pools that release cookies and fallbacks may reach; absent: no version-skew protection. */
  skew: optional(list(reachablePool)),
  /** Pages get the release cookie even while only one release is reachable. */
  pinsAtRest: flag,
  /** Whether responses contain their pool in `x-immunity-pool`. */
  expose: optional(boolean),
})

/** The writer's epoch and generation. Fences are compared by epoch first. */
export const fenceFields = { app: word, epoch: wholeNumber, generation: wholeNumber }

export const readTableUpdate = refined(
  object({
    ...fenceFields,
    routes: list(readRoute),
    /** How long new requests are held while instances that lose all weight drain; absent: not at all. */
    pauseMs: optional(pause),
  }),
  (update) => {
    checkDistinct(
      update.routes.map(({ route }) => route),
      "route",
    )
    checkOneAddressPerInstance(update.routes)
    return update
  },
)

export type Sticky = Readonly<Read<typeof sticky>>
export type InstanceTable = Read<typeof instance>
export type PoolTable = Read<typeof pool>
export type HealthTable = Read<typeof health>
export type HealthTarget = Pick<HealthTable, keyof typeof healthTarget>
export type MirrorTable = Read<typeof mirror>
export type ReachablePool = Read<typeof reachablePool>
/** A listen address and its traffic split. A route without pools returns 503. */
export type RouteTable = Read<typeof routeFields> & RouteOptions
export type TableUpdate = Read<typeof readTableUpdate>
export type Fence = Pick<TableUpdate, keyof typeof fenceFields>

export type GroupMember = InstanceTable & { readonly isReady: boolean }

/** The instances of a group that its platform runs and is not terminating. */
export type GroupMembers = (group: string) => readonly GroupMember[]

export function readRoute(value: unknown, path: string): RouteTable {
  const route = { ...routeFields(value, path), ...readOptions(value, path) }
  const { pools } = route
  const sum = pools.reduce((total, { weight }) => total + weight, 0)
  if (pools.length > 0 && Math.abs(sum - 100) > 0.001)
    throw invalid(`the weights of ${path} sum to ${sum}, not to 100; include every pool with its percentage`)
  checkDistinct(
    pools.map(({ pool }) => pool),
    `${path}: pool`,
  )
  checkDistinct(
    pools.flatMap(({ instances }) => instances.map(({ id }) => id)),
    `${path}: instance`,
  )
  return route
}

function checkOneAddressPerInstance(routes: readonly RouteTable[]): void {
  const addresses = new Map<string, string>()
  for (const { id, address } of routes.flatMap(({ pools }) => pools.flatMap(({ instances }) => instances))) {
    const first = addresses.get(id) ?? address
    if (first !== address)
      throw invalid(
        `instance ${id} has two addresses, ${first} and ${address}; give each instance a unique ID`,
      )
    addresses.set(id, address)
  }
}

function checkDistinct(names: readonly string[], subject: string): void {
  const seen = new Set<string>()
  for (const name of names) {
    if (seen.has(name)) throw invalid(`${subject} ${name} appears twice; give it one entry`)
    seen.add(name)
  }
}

const invalid = (message: string): RpcError => new RpcError("invalid", message)
