import { parseIpRange } from "../../lib/ip-range.ts"
import type {
  Always,
  Fence,
  HealthTable,
  HealthTarget,
  InstanceTable,
  MirrorTable,
  PoolTable,
  ReachablePool,
  RouteTable,
  Sticky,
  TableUpdate,
} from "../../ports/router-wire.ts"
import { isSelection, type SelectionName, selections } from "../proxy/selection-functions.ts"
import { Refusal } from "./refusal.ts"

/** The host and port of an address. */
export type Address = { readonly host: string; readonly port: number }

/** Reads a command from the control socket. Throws a 422 that names the wrong field. */
export function readTableUpdate(body: unknown): TableUpdate {
  const command = record(body, "the request")
  const routes = list(command.routes, "routes").map((route, at) => readRoute(route, `routes[${at}]`))
  const seen = new Set<string>()
  for (const { route } of routes) {
    if (seen.has(route)) throw invalid(`route ${route} appears twice; give every route one entry`)
    seen.add(route)
  }
  oneAddressPerInstance(routes)
  return {
    ...readFence(command),
    routes,
    ...(command.pauseMs === undefined ? {} : { pauseMs: number(command.pauseMs, "pauseMs", 0, 60_000) }),
  }
}

/** Reads the fence of a command. */
export function readFence(body: unknown): Fence {
  const command = record(body, "the request")
  return {
    app: text(command.app, "app"),
    epoch: whole(command.epoch, "epoch"),
    generation: whole(command.generation, "generation"),
  }
}

export const readApp = (body: unknown): string => text(record(body, "the request").app, "app")
export const readEpoch = (body: unknown): number => whole(record(body, "the request").epoch, "epoch")
export const readInstanceId = (body: unknown): string =>
  text(record(body, "the request").instance, "instance")

/** Milliseconds; undefined if the command has none. */
export function readDeadline(body: unknown): number | undefined {
  const { deadlineMs } = record(body, "the request")
  return deadlineMs === undefined ? undefined : number(deadlineMs, "deadlineMs", 0, Number.MAX_SAFE_INTEGER)
}

/** Parses `127.0.0.1:8103` or `[::1]:8103`; undefined for any other form. */
export function parseAddress(address: string): Address | undefined {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([A-Za-z0-9._-]+)):(\d{1,5})$/.exec(address)
  const port = Number(match?.[3])
  const host = match?.[1] ?? match?.[2]
  return host === undefined || port > 65_535 ? undefined : { host, port }
}

/** The inverse of `parseAddress`. */
export const formatAddress = ({ host, port }: Address): string =>
  host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`

/** A day, in milliseconds. */
const longestWait = 86_400_000

/** Reads one route, from a command or from the state file. */
export function readRoute(value: unknown, where: string): RouteTable {
  const route = record(value, where)
  const pools = list(route.pools, `${where}.pools`).map((pool, at) => readPool(pool, `${where}.pools[${at}]`))
  const sum = pools.reduce((total, pool) => total + pool.weight, 0)
  if (pools.length > 0 && Math.abs(sum - 100) > 0.001)
    throw invalid(`the weights of ${where} sum to ${sum}, not to 100; include every pool with its percentage`)
  distinct(
    pools.map((pool) => pool.pool),
    `${where}: pool`,
  )
  distinct(
    pools.flatMap((pool) => pool.instances.map((one) => one.id)),
    `${where}: instance`,
  )
  const stable =
    route.stable === null || route.stable === undefined ? null : text(route.stable, `${where}.stable`)
  return {
    route: text(route.route, `${where}.route`),
    listen: address(route.listen, `${where}.listen`, 0),
    ...(route.hosts === undefined || route.hosts === null
      ? {}
      : { hosts: readHosts(route.hosts, `${where}.hosts`) }),
    ...(route.plain === true ? { plain: true } : {}),
    salt: typeof route.salt === "string" ? route.salt : fail(`${where}.salt`, "a text", route.salt),
    sticky: readSticky(route.sticky, `${where}.sticky`),
    ...(route.selection === undefined
      ? {}
      : { selection: readSelection(route.selection, `${where}.selection`) }),
    pools,
    stable,
    ...(route.mirror === undefined || route.mirror === null
      ? {}
      : { mirror: readMirror(route.mirror, `${where}.mirror`) }),
    ...(route.health === undefined || route.health === null
      ? {}
      : { health: readHealth(route.health, `${where}.health`) }),
    ...(route.always === undefined || route.always === null
      ? {}
      : { always: readAlways(route.always, `${where}.always`) }),
    ...readIngress(route, where),
    ...readDurations(route, where),
    ...readMaintenance(route.maintenance, `${where}.maintenance`),
    ...readSkew(route.skew, `${where}.skew`),
    ...(route.pinsAtRest === true ? { pinsAtRest: true } : {}),
    ...(route.expose === true ? { expose: true } : {}),
  }
}

function readIngress(
  { affinity, trustedProxies, routers }: Readonly<Record<string, unknown>>,
  where: string,
): Pick<RouteTable, "affinity" | "trustedProxies" | "routers"> {
  const ranges = trustedProxies === undefined ? undefined : texts(trustedProxies, `${where}.trustedProxies`)
  if (ranges && !ranges.every(parseIpRange)) fail(`${where}.trustedProxies`, "IP addresses or ranges", ranges)
  return {
    ...(affinity === true && { affinity }),
    ...(ranges && { trustedProxies: ranges }),
    ...(routers !== undefined && { routers: texts(routers, `${where}.routers`) }),
  }
}

const readProtocol = (value: unknown, where: string): "http2" | "grpc" =>
  value === "http2" || value === "grpc" ? value : fail(where, "http2 or grpc", value)

const durationRanges = {
  pauseMs: [0, 60_000],
  answerMs: [1, longestWait],
  betweenMs: [1, longestWait],
  waitForPool: [0, longestWait],
  drainStreams: [0, longestWait],
  slowStart: [0, longestWait],
} as const

const readDurations = (
  route: Readonly<Record<string, unknown>>,
  where: string,
): Pick<RouteTable, keyof typeof durationRanges> =>
  Object.fromEntries(
    Object.entries(durationRanges).flatMap(([key, [least, limit]]) =>
      route[key] === undefined ? [] : [[key, number(route[key], `${where}.${key}`, least, limit)]],
    ),
  )

function readMaintenance(page: unknown, where: string): Pick<RouteTable, "maintenance"> {
  if (page === undefined) return {}
  return typeof page === "string" && /^[\x20-\x7e]{1,8192}$/.test(page)
    ? { maintenance: page }
    : fail(where, "1 to 8192 printable ASCII characters", page)
}

function readPool(value: unknown, where: string): PoolTable {
  const pool = record(value, where)
  return {
    pool: text(pool.pool, `${where}.pool`),
    ...(pool.release === undefined ? {} : { release: text(pool.release, `${where}.release`) }),
    ...(pool.protocol !== undefined && { protocol: readProtocol(pool.protocol, `${where}.protocol`) }),
    ...(pool.health !== undefined && { health: readPoolHealth(pool.health, `${where}.health`) }),
    ...(pool.group !== undefined && { group: text(pool.group, `${where}.group`) }),
    weight: number(pool.weight, `${where}.weight`, 0, 100),
    instances: list(pool.instances, `${where}.instances`).map((one, at): InstanceTable => {
      const here = `${where}.instances[${at}]`
      const { id, address: at2 } = record(one, here)
      return { id: text(id, `${here}.id`), address: address(at2, `${here}.address`, 1) }
    }),
  }
}

function readSkew(value: unknown, where: string): Pick<RouteTable, "skew"> {
  if (value === undefined) return {}
  const skew = list(value, where).map((one, at): ReachablePool => {
    const { pool, until, key } = record(one, `${where}[${at}]`)
    return {
      pool: text(pool, `${where}[${at}].pool`),
      ...(until === undefined ? {} : { until: number(until, `${where}[${at}].until`, 0, Number.MAX_VALUE) }),
      ...(key === undefined ? {} : { key: text(key, `${where}[${at}].key`) }),
    }
  })
  return { skew }
}

function readSticky(value: unknown, where: string): Sticky {
  const sticky = record(value, where)
  switch (sticky.by) {
    case "none":
    case "address":
      return { by: sticky.by }
    case "cookie":
    case "header": {
      const name = text(sticky.name, `${where}.name`)
      if (!/^[!#$%&'*+\-.^_`|~0-9A-Za-z]+$/.test(name)) fail(`${where}.name`, "a token", name)
      return { by: sticky.by, name }
    }
    default:
      return fail(`${where}.by`, "none, cookie, header or address", sticky.by)
  }
}

const readSelection = (value: unknown, where: string): SelectionName =>
  isSelection(value) ? value : fail(where, `one of ${Object.keys(selections).join(", ")}`, value)

function readMirror(value: unknown, where: string): MirrorTable {
  const mirror = record(value, where)
  return {
    to: text(mirror.to, `${where}.to`),
    sample: number(mirror.sample, `${where}.sample`, 0, 1),
    timeoutMs: number(mirror.timeoutMs, `${where}.timeoutMs`, 1, longestWait),
    ...(mirror.deny === undefined ? {} : { deny: texts(mirror.deny, `${where}.deny`) }),
    ...(mirror.headers === undefined ? {} : { headers: texts(mirror.headers, `${where}.headers`) }),
    ...(mirror.tell === true ? { tell: true } : {}),
  }
}

function readHealthTarget(health: Record<string, unknown>, where: string): HealthTarget {
  const path = text(health.path, `${where}.path`)
  return {
    path: path.startsWith("/") ? path : fail(`${where}.path`, "a path that begins with /", path),
    ...(health.host === undefined ? {} : { host: text(health.host, `${where}.host`) }),
    ...(health.service !== undefined && { service: text(health.service, `${where}.service`) }),
  }
}

function readPoolHealth(value: unknown, where: string): NonNullable<PoolTable["health"]> {
  const health = record(value, where)
  return {
    ...readHealthTarget(health, where),
    timeout: number(health.timeout, `${where}.timeout`, 1, longestWait),
  }
}

function readHealth(value: unknown, where: string): HealthTable {
  const health = record(value, where)
  return {
    ...readHealthTarget(health, where),
    intervalMs: number(health.intervalMs, `${where}.intervalMs`, 50, longestWait),
    timeoutMs: number(health.timeoutMs, `${where}.timeoutMs`, 1, longestWait),
    rise: number(health.rise, `${where}.rise`, 1, 1_000),
    fall: number(health.fall, `${where}.fall`, 1, 1_000),
  }
}

const readHosts = (value: unknown, where: string): readonly string[] =>
  list(value, where).map((one, at) =>
    typeof one === "string" && one.length <= 253 && /^[a-z0-9_-]+(\.[a-z0-9_-]+)*$/.test(one)
      ? one
      : fail(`${where}[${at}]`, "a lowercase host name such as shop.example.com", one),
  )

const texts = (value: unknown, where: string): readonly string[] =>
  list(value, where).map((one, at) => text(one, `${where}[${at}]`))

const readAlways = (value: unknown, where: string): readonly Always[] =>
  list(value, where).map((one, at) => {
    const { pool, keys } = record(one, `${where}[${at}]`)
    return {
      pool: text(pool, `${where}[${at}].pool`),
      keys: list(keys, `${where}[${at}].keys`).map((key, n) => text(key, `${where}[${at}].keys[${n}]`)),
    }
  })

function oneAddressPerInstance(routes: readonly RouteTable[]): void {
  const addresses = new Map<string, string>()
  for (const route of routes)
    for (const pool of route.pools)
      for (const { id, address: at } of pool.instances) {
        const before = addresses.get(id) ?? at
        if (before !== at)
          throw invalid(
            `instance ${id} has two addresses, ${before} and ${at}; give each instance a unique ID`,
          )
        addresses.set(id, at)
      }
}

function distinct(names: readonly string[], what: string): void {
  const twice = names.find((name, at) => names.indexOf(name) !== at)
  if (twice !== undefined) throw invalid(`${what} ${twice} appears twice`)
}

const invalid = (message: string): Refusal => new Refusal(422, "invalid", message)

function fail(where: string, wanted: string, found: unknown): never {
  throw invalid(`${where} must be ${wanted}, found ${JSON.stringify(found) ?? "nothing"}`)
}

function record(value: unknown, where: string): Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null || Array.isArray(value))
    return fail(where, "an object", value)
  return value as Readonly<Record<string, unknown>>
}

const list = (value: unknown, where: string): readonly unknown[] =>
  Array.isArray(value) ? value : fail(where, "a list", value)

const text = (value: unknown, where: string): string =>
  typeof value === "string" && /^[\x21-\x7e]{1,2001}$/.test(value)
    ? value
    : fail(where, "1 to 2001 printable characters without spaces", value)

const number = (value: unknown, where: string, least: number, limit: number): number =>
  typeof value === "number" && Number.isFinite(value) && value >= least && value <= limit
    ? value
    : fail(where, `a number from ${least} to ${limit}`, value)

const whole = (value: unknown, where: string): number =>
  Number.isSafeInteger(value)
    ? number(value, where, 0, Number.MAX_SAFE_INTEGER)
    : fail(where, "a whole number", value)

function address(value: unknown, where: string, leastPort: number): string {
  const parsed = typeof value === "string" ? parseAddress(value) : undefined
  if (!parsed || parsed.port < leastPort) return fail(where, "an address such as 127.0.0.1:8103", value)
  return formatAddress(parsed)
}
