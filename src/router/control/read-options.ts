import { parseAddress } from "../../lib/address.ts"
import { parseIpRange } from "../../lib/ip-range.ts"
import { maxLogBytes } from "../../lib/segmented-log.ts"
import type { PoolTable, RouteTable, Sticky } from "../../protocol/route-table.ts"
import type { Limits } from "../proxy/limits.ts"
import type { TlsFiles } from "../workers/secure-server.ts"
import type { SharedAddresses } from "./controller.ts"

/** The unparsed options of the command line. Times are in seconds. */
export type RouterOptions = {
  readonly dir?: string
  readonly listen?: string
  readonly to?: readonly string[]
  readonly sticky?: string
  readonly stickyInstance?: boolean
  readonly protocol?: string
  readonly trustedProxy?: readonly string[]
  readonly skewProtection?: boolean
  readonly salt?: string
  readonly mirror?: string
  readonly mirrorTimeout?: string
  readonly workers?: string
  readonly cert?: string
  readonly key?: string
  readonly metrics?: string
  readonly http?: string
  readonly https?: string
  readonly expose?: boolean
  readonly healthPath?: string
  readonly healthInterval?: string
  readonly healthTimeout?: string
  readonly healthRise?: string
  readonly healthFall?: string
  readonly deadMan?: string
  readonly handOver?: boolean
  readonly [flag: string]: unknown
}

const inSeconds: Readonly<Record<string, keyof Limits>> = {
  headerTimeout: "head",
  responseTimeout: "answer",
  idleTimeout: "idle",
  connectTimeout: "connect",
  betweenTimeout: "between",
  tunnelTimeout: "tunnel",
  upstreamIdleTimeout: "upstreamIdle",
  ejectionTime: "ejection",
  drainTimeout: "drain",
  retireTimeout: "retire",
  drainTunnels: "drainTunnel",
  drainStreams: "drainStream",
  drainRequests: "drainRequest",
}

const inNumbers: Readonly<Record<string, keyof Limits>> = {
  maxHeaderBytes: "mostHead",
  maxHeaders: "mostFields",
  maxConnections: "mostClients",
  maxConnectionsPerAddress: "mostClientsPerAddress",
  maxStreams: "maxStreams",
  maxResets: "maxResets",
  accessLogSize: "accessLogMegabytes",
  maxInFlight: "mostInFlight",
  maxEndpoints: "maxEndpoints",
  maxPasswordAttempts: "maxPasswordAttempts",
  ejectAfter: "ejectAfter",
  ejectAfter5xx: "ejectAfter5xx",
}

/**
 * Whether a router that an agent controls accepts this flag (in camel case); its routes come over the socket.
 */
export const isFlag = (name: string): boolean =>
  name in inSeconds ||
  name in inNumbers ||
  ["workers", "cert", "key", "metrics", "deadMan", "http", "https"].includes(name)

/** The parsed options. */
export type ReadOptions = {
  /** Undefined: no state is kept after the end. */
  readonly dir: string | undefined
  /** Undefined: routes come over the control socket. */
  readonly routes: readonly RouteTable[] | undefined
  readonly limits: Partial<Limits>
  readonly workers: number
  readonly handOver: boolean
  readonly tls: TlsFiles | undefined
  /** Milliseconds. */
  readonly deadMan: number | undefined
  /** The addresses of all routes with host names. */
  readonly shared: SharedAddresses
  /** The address that serves `GET /metrics`. */
  readonly metrics: string | undefined
}

/** Throws on an invalid flag, with its name and the allowed values. */
export function readOptions(options: RouterOptions): ReadOptions {
  const { dir, listen, cert, key, deadMan, workers, metrics } = options
  if (dir === undefined && listen === undefined)
    throw new Error(
      "a router needs either --dir FOLDER (managed through its control socket) or --listen ADDRESS --to ADDRESS (standalone)",
    )
  if (listen === undefined && options.to !== undefined)
    throw new Error("--to needs --listen ADDRESS, the address that clients connect to")
  for (const flag of ["protocol", "trustedProxy", "stickyInstance", "skewProtection"])
    if (listen === undefined && options[flag] !== undefined)
      throw new Error(`${named(flag)} needs --listen; a managed router takes this setting from immunity.yaml`)
  if ((cert === undefined) !== (key === undefined))
    throw new Error("TLS needs both --cert FILE and --key FILE")
  if (listen !== undefined && deadMan !== undefined)
    throw new Error("--dead-man applies only to a managed router and cannot be combined with --listen")
  const routes = listen === undefined ? undefined : routesOf(options, listen)
  return {
    dir,
    routes,
    limits: limitsOf(options, routes !== undefined),
    workers: Math.max(options.handOver ? 1 : 0, workers === undefined ? 0 : count("--workers", workers)),
    handOver: options.handOver ?? false,
    tls: cert !== undefined && key !== undefined ? { cert, key } : undefined,
    shared: {
      http: sharedAddress("--http", options.http ?? ":80"),
      https: sharedAddress("--https", options.https ?? ":443"),
      ipv6: (["http", "https"] as const).filter((name) => options[name] === undefined),
    },
    deadMan: deadMan === undefined ? undefined : milliseconds("--dead-man", deadMan),
    metrics: metrics === undefined ? undefined : addressOf("--metrics", metrics),
  }
}

function limitsOf(options: RouterOptions, isAlone: boolean): Partial<Limits> {
  // A standalone router has no judge that an ejected instance could mislead.
  const limits: { -readonly [K in keyof Limits]?: number } = isAlone ? { ejectAfter5xx: 5 } : {}
  for (const [flag, limit] of Object.entries(inSeconds))
    if (options[flag] !== undefined) limits[limit] = milliseconds(named(flag), options[flag])
  for (const [flag, limit] of Object.entries(inNumbers))
    if (options[flag] !== undefined) limits[limit] = count(named(flag), options[flag])
  if (limits.maxStreams === 0 || (limits.maxStreams ?? 0) > 100_000)
    throw new Error(`--max-streams ${limits.maxStreams} is out of range; use 1 to 100000`)
  if ((limits.accessLogMegabytes ?? 0) * 2 ** 20 > maxLogBytes)
    throw new Error(
      `--access-log-size ${limits.accessLogMegabytes} is too large; use at most ${maxLogBytes / 2 ** 20} (megabytes)`,
    )
  const shortest = Math.min(
    ...Object.values(inSeconds).map((limit) => limits[limit] ?? Number.POSITIVE_INFINITY),
  )
  if (shortest < 2_000) limits.tick = Math.max(20, Math.min(250, shortest / 8))
  return limits
}

function routesOf(options: RouterOptions, listen: string): readonly RouteTable[] {
  const to = (options.to ?? []).map(readTarget)
  if (to.length === 0) throw new Error("a standalone router needs a backend; add --to ADDRESS[=WEIGHT]")
  const protocol = protocolOf(options.protocol)
  const pools = poolsOf(to).map((pool) => ({ ...pool, ...protocol }))
  const heaviest = pools.reduce((limit, pool) => (pool.weight > limit.weight ? pool : limit))
  const mirror = options.mirror === undefined ? undefined : readTarget(options.mirror)
  const users: RouteTable = {
    route: "router/users",
    listen: addressOf("--listen", listen),
    salt: options.salt ?? "router",
    ...clientOptions(options),
    ...(options.skewProtection && { skew: pools.map(({ pool }) => ({ pool })) }),
    pools,
    stable: heaviest.pool,
    ...(options.expose ? { expose: true } : {}),
    ...(options.healthPath === undefined
      ? {}
      : {
          health: {
            path: options.healthPath,
            intervalMs: milliseconds("--health-interval", options.healthInterval ?? "2"),
            timeoutMs: milliseconds("--health-timeout", options.healthTimeout ?? "1"),
            rise: count("--health-rise", options.healthRise ?? "2"),
            fall: count("--health-fall", options.healthFall ?? "3"),
          },
        }),
    ...(mirror
      ? {
          mirror: {
            to: "router/mirror",
            sample: mirror.weight ?? 1,
            timeoutMs: milliseconds("--mirror-timeout", options.mirrorTimeout ?? "1"),
          },
        }
      : {}),
  }
  if (!mirror) return [users]
  const copies: RouteTable = {
    route: "router/mirror",
    listen: "127.0.0.1:0",
    salt: "",
    sticky: { by: "none" },
    pools: [
      { pool: "mirror", weight: 100, ...protocol, instances: [{ id: "mirror", address: mirror.address }] },
    ],
    stable: null,
  }
  return [users, copies]
}

function protocolOf(protocol = "http1"): Pick<PoolTable, "protocol"> {
  if (protocol === "http1") return {}
  if (protocol === "http2" || protocol === "grpc") return { protocol }
  throw new Error(`--protocol ${protocol} is invalid; use http1, http2 or grpc`)
}

function clientOptions(
  options: RouterOptions,
): Pick<RouteTable, "sticky" | "affinity" | "sessions" | "trustedProxies"> {
  const { stickyInstance, trustedProxy } = options
  const sticky = stickyOf(options.sticky)
  if (stickyInstance && options.sticky !== "sessions" && sticky.by === "none")
    throw new Error("--sticky-instance needs --sticky, which identifies the client")
  const invalid = trustedProxy?.find((range) => !parseIpRange(range))
  if (invalid !== undefined)
    throw new Error(`--trusted-proxy ${invalid} is not an IP address or a range such as 10.0.0.0/8`)
  return {
    sticky,
    ...(stickyInstance && { affinity: true }),
    ...(options.sticky === "sessions" && { sessions: true }),
    ...(trustedProxy && { trustedProxies: trustedProxy }),
  }
}

type Target = { readonly address: string; readonly weight: number | undefined }

/** Without weights, all targets form one pool; with weights, each is a pool of its own. */
function poolsOf(to: readonly Target[]): readonly PoolTable[] {
  const instances = to.map(({ address }, at) => ({ id: `to-${at}`, address }))
  if (to.every(({ weight }) => weight === undefined)) return [{ pool: "to", weight: 100, instances }]
  const sum = to.reduce((total, { weight }) => total + (weight ?? 1), 0)
  if (sum <= 0)
    throw new Error("the weights of --to are all zero; give at least one backend a positive weight")
  return instances.map((instance, at) => ({
    pool: instance.id,
    weight: (100 * (to[at]?.weight ?? 1)) / sum,
    instances: [instance],
  }))
}

function readTarget(text: string): Target {
  const [address = "", weight] = text.split("=")
  return {
    address: addressOf("--to", address),
    weight: weight === undefined ? undefined : positive("--to", weight),
  }
}

function stickyOf(text: string | undefined): Sticky {
  if (text === undefined || text === "none" || text === "sessions") return { by: "none" }
  if (text === "address") return { by: "address" }
  const match = /^(cookie|header)=([!#$%&'*+\-.^_`|~0-9A-Za-z]+)$/.exec(text)
  const [, by, name] = match ?? []
  if (name === undefined || (by !== "cookie" && by !== "header"))
    throw new Error(`--sticky ${text} is invalid; use none, sessions, address, cookie=NAME or header=NAME`)
  return { by, name }
}

/** `:8080` and `8080` both stand for 127.0.0.1:8080. */
function addressOf(flag: string, text: string): string {
  const short = /^:?\d{1,5}$/.test(text)
  const full = short
    ? `127.0.0.1:${text.replace(":", "")}`
    : text.replace(/^https?:\/\//, "").replace(/\/$/, "")
  if (!parseAddress(full)) throw new Error(`${flag} ${text} is not an address such as 127.0.0.1:8080`)
  return full
}

/**
 * As in immunity.yaml, `8080` is loopback only and `:8080` is all interfaces. `none` disables the listener.
 */
function sharedAddress(flag: string, text: string): string | undefined {
  if (text === "none") return undefined
  return addressOf(flag, /^:\d+$/.test(text) ? `0.0.0.0${text}` : text)
}

const named = (flag: string): string =>
  `--${flag.replace(/([A-Z]|5xx)/g, (part) => `-${part.toLowerCase()}`)}`

function positive(flag: string, value: unknown): number {
  const number = Number(value)
  if (value === "" || !Number.isFinite(number) || number < 0)
    throw new Error(`${flag} ${String(value)} is not a non-negative number`)
  return number
}

/** Converts seconds, or `250ms`, `5s`, `2m`, to milliseconds. */
function milliseconds(flag: string, value: unknown): number {
  const match = /^(\d+(?:\.\d+)?)(ms|s|m|h)?$/.exec(String(value))
  if (!match) throw new Error(`${flag} ${String(value)} is not a duration such as 5, 250ms or 2m`)
  const units: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000 }
  return Number(match[1]) * (units[match[2] ?? "s"] ?? 1_000)
}

function count(flag: string, value: unknown): number {
  const number = positive(flag, value)
  if (!Number.isSafeInteger(number)) throw new Error(`${flag} ${String(value)} is not a whole number`)
  return number
}
