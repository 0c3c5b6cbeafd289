import { Agent, request } from "node:https"
import { join } from "node:path"
import type { MirrorSpec, RouteHealth, RouteSpec } from "../../core/state/effects.ts"
import { type Lines, readLines } from "../../lib/segmented-log.ts"
import type { Counters, RouterCounters } from "../../ports/counters.ts"
import type { Applied, Released, RouterConnection } from "../../ports/router.ts"
import {
  accessLogFolder,
  type CountersJson,
  type RouterSnapshot,
  type RouteTable,
  type SideJson,
  type StateWire,
  type Stats,
} from "../../ports/router-wire.ts"
import { call, type HttpReply, overSocket, type Transport } from "./socket-call.ts"

/** The router works, but has already applied a newer table. */
export class StaleCommand extends Error {}

export type EmbeddedRouter = RouterConnection &
  Required<Pick<RouterConnection, "accessLog">> & {
    readonly snapshot: (signal: AbortSignal) => Promise<RouterSnapshot>
    /** Applies the tables of a snapshot that are newer than the router's own. */
    readonly restore: (snapshot: RouterSnapshot, signal: AbortSignal) => Promise<void>
  }

/** The built-in router, through the two sockets in its folder: one for control, one for statistics. */
export const embeddedRouter = ({ dir }: { readonly dir: string }): EmbeddedRouter => ({
  ...routerOver(overSocket(join(dir, "control.sock")), overSocket(join(dir, "stats.sock"))),
  accessLog: (app, from) => readLines(join(dir, accessLogFolder, app), from),
  close: async () => undefined,
})

/** The built-in router on another machine, over mutual TLS. `servername` is the name in its certificate. */
export function remoteRouter(
  address: string,
  tls: Readonly<Record<"key" | "cert" | "ca" | "servername", string>>,
): EmbeddedRouter {
  // Idle connections close here before the router closes them.
  const agent = new Agent({ ...tls, minVersion: "TLSv1.3", keepAlive: true, timeout: 30_000 })
  const transport: Transport = {
    begin: (options) => request(`https://${address}`, { ...options, agent }),
    where: address,
  }
  return {
    ...routerOver(transport, transport),
    accessLog: async (app, from, signal) =>
      expectOk<Lines>(await call(transport, "GET", "/access-log", { app, from }, signal)),
    close: async () => agent.destroy(),
  }
}

function routerOver(control: Transport, stats: Transport): Omit<EmbeddedRouter, "accessLog" | "close"> {
  return {
    can: {
      evenShares: true,
      keepsCounters: true,
      mirrors: "beside",
      selections: ["hash", "sha256"],
      holdsRequests: true,
    },
    async fence(app, epoch, signal) {
      return applied(await call(control, "POST", "/fence", { app, epoch }, signal))
    },
    async setRoutes(fence, routes, signal) {
      return applied(await call(control, "PUT", "/table", { ...fence, routes: routes.map(toWire) }, signal))
    },
    async release(fence, instance, drain, signal): Promise<Released> {
      const request = { ...fence, instance, deadlineMs: drain }
      const response = expectOk<{ released: boolean; weight: number; inFlight: number }>(
        await call(control, "POST", "/release", request, signal),
      )
      return response.released
        ? { kind: "released" }
        : { kind: "busy", weight: response.weight, inFlight: response.inFlight }
    },
    async state(signal) {
      const state = expectOk<StateWire>(await call(control, "GET", "/state", undefined, signal))
      return {
        pid: state.pid,
        apps: mapValues(state.apps, ({ epoch, generation, routes }) => ({
          epoch,
          generation,
          routes: routes.map(fromWire),
        })),
        listeners: state.listeners,
        inFlight: mapValues(state.instances, ({ inFlight }) => inFlight),
        refusing: Object.entries(state.instances).flatMap(([id, { ejected, failing }]) =>
          ejected || failing ? [id] : [],
        ),
        unreadable: Object.fromEntries(
          Object.entries(state.instances).flatMap(([id, { unreadable }]) =>
            unreadable === undefined ? [] : [[id, unreadable]],
          ),
        ),
        released: state.tombstones,
        ...(state.certificates ? { certificates: state.certificates } : {}),
        ...(state.certificateTroubles ? { certificateTroubles: state.certificateTroubles } : {}),
        degraded: state.degraded,
      }
    },
    async counters(signal, apps) {
      return countersOf(expectOk<Stats>(await call(stats, "GET", "/stats", apps && { apps }, signal)))
    },
    exportCertificates: async (signal) =>
      expectOk(await call(control, "GET", "/certificates", undefined, signal)),
    async importCertificates(bundle, signal) {
      expectOk(await call(control, "PUT", "/certificates", bundle, signal))
    },
    snapshot: async (signal) => expectOk(await call(control, "GET", "/snapshot", undefined, signal)),
    async restore(snapshot, signal) {
      expectOk(await call(control, "PUT", "/snapshot", snapshot, signal))
    },
  }
}

function applied(response: HttpReply): Applied {
  if (response.ok) return { kind: "applied" }
  const { code, message } = response.problem
  switch (code) {
    case "stale":
    case "address-in-use":
      return { kind: "refused", code, because: message }
    case "invalid":
    case "released":
      return { kind: "refused", code: "invalid", because: message }
    default:
      throw new Error(`the router did not acknowledge: ${message}`)
  }
}

function expectOk<T>(response: HttpReply): T {
  if (response.ok) return response.body as T
  const { code, message } = response.problem
  throw new (code === "stale" ? StaleCommand : Error)(`the router refused: ${message}`)
}

/** The shortest time between two checks that the router takes, in milliseconds. */
const minIntervalMs = 50

export function toWire(route: RouteSpec): RouteTable {
  const { mirror, health, selection, first, holdRequests, timeouts } = route
  return {
    route: route.route,
    listen: route.listen,
    ...(route.hosts ? { hosts: route.hosts } : {}),
    ...(route.plain ? { plain: true } : {}),
    salt: route.salt,
    sticky: route.sticky,
    ...(selection ? { selection } : {}),
    ...(first?.pool === undefined ? {} : { always: [{ pool: first.pool, keys: first.keys }] }),
    ...(holdRequests === undefined ? {} : { pauseMs: holdRequests }),
    ...(timeouts?.response === undefined ? {} : { answerMs: timeouts.response }),
    ...(timeouts?.idle === undefined ? {} : { betweenMs: timeouts.idle }),
    ...commonFields(route),
    ...poolsToWire(route),
    stable: route.stable ?? null,
    ...(mirror ? { mirror: mirrorToWire(mirror) } : {}),
    ...(health
      ? {
          health: {
            ...checkTarget(health),
            intervalMs: Math.max(minIntervalMs, health.every),
            timeoutMs: health.timeout,
            rise: health.healthy,
            fall: health.unhealthy,
          },
        }
      : {}),
  }
}

function fromWire(wire: RouteTable): RouteSpec {
  const { route, listen, plain, salt, sticky, selection, always, pauseMs, answerMs, betweenMs } = wire
  const { stable, mirror, health, hosts } = wire
  return {
    route,
    listen,
    ...(hosts ? { hosts } : {}),
    ...(plain ? { plain } : {}),
    salt,
    sticky,
    ...(selection ? { selection } : {}),
    ...(always?.[0] ? { first: always[0] } : {}),
    ...(pauseMs === undefined ? {} : { holdRequests: pauseMs }),
    ...(answerMs === undefined && betweenMs === undefined
      ? {}
      : {
          timeouts: {
            ...(answerMs === undefined ? {} : { response: answerMs }),
            ...(betweenMs === undefined ? {} : { idle: betweenMs }),
          },
        }),
    ...commonFields(wire),
    ...poolsFromWire(wire),
    stable: stable ?? undefined,
    mirror: mirror && mirrorFromWire(mirror),
    health: health && {
      ...checkTarget(health),
      every: health.intervalMs,
      timeout: health.timeoutMs,
      healthy: health.rise,
      unhealthy: health.fall,
    },
  }
}

/** Optional fields that are the same in both forms. */
const commonKeys = [
  "waitForPool",
  "drainStreams",
  "slowStart",
  "maintenance",
  "affinity",
  "trustedProxies",
  "routers",
] as const

const commonFields = (route: RouteSpec | RouteTable): Pick<RouteTable, (typeof commonKeys)[number]> =>
  Object.fromEntries(commonKeys.flatMap((key) => (route[key] === undefined ? [] : [[key, route[key]]])))

const checkTarget = ({ path, host, service }: Pick<RouteHealth, "path" | "host" | "service">) => ({
  path,
  ...(host === undefined ? {} : { host }),
  ...(service === undefined ? {} : { service }),
})

/** Kept pools are sent as pools of weight 0, which a router that does not know `skew` accepts and never uses. */
function poolsToWire({ pools, skew }: RouteSpec): Pick<RouteTable, "pools" | "skew" | "pinsAtRest"> {
  // Kept pools alone would be rejected, because their weights do not add up to 100.
  if (!skew || pools.length === 0) return { pools }
  const keyOf = (pool: string) => (skew.keys?.[pool] === undefined ? {} : { key: skew.keys[pool] })
  return {
    pools: [...pools, ...skew.kept.map(({ until: _, ...pool }) => pool)],
    skew: [
      ...skew.current.map((pool) => ({ pool, ...keyOf(pool) })),
      ...skew.kept.map(({ pool, until }) => ({ pool, until, ...keyOf(pool) })),
    ],
    ...(skew.pinsAtRest && { pinsAtRest: true }),
  }
}

function poolsFromWire({ pools, skew, pinsAtRest }: RouteTable): Pick<RouteSpec, "pools" | "skew"> {
  if (!skew) return { pools }
  const kept = pools.flatMap((pool) => {
    const until = skew.find((one) => one.pool === pool.pool)?.until
    return until === undefined ? [] : [{ ...pool, until }]
  })
  const keys = skew.flatMap(({ pool, key }) => (key === undefined ? [] : [[pool, key] as const]))
  return {
    pools: pools.filter(({ pool }) => !kept.some((one) => one.pool === pool)),
    skew: {
      current: skew.flatMap(({ pool, until }) => (until === undefined ? [pool] : [])),
      kept,
      ...(keys.length > 0 && { keys: Object.fromEntries(keys) }),
      ...(pinsAtRest && { pinsAtRest }),
    },
  }
}

const mirrorToWire = ({ timeout, ...rest }: MirrorSpec): NonNullable<RouteTable["mirror"]> => ({
  ...rest,
  timeoutMs: timeout,
})

const mirrorFromWire = ({ timeoutMs, ...rest }: NonNullable<RouteTable["mirror"]>): MirrorSpec => ({
  ...rest,
  timeout: timeoutMs,
})

export function countersOf({ boot, at, routes }: Stats): RouterCounters {
  return {
    boot,
    at,
    routes: mapValues(routes, ({ pools, mirror, endpoints, onlyClient }) => ({
      ...(onlyClient !== undefined && { onlyClient }),
      ...(endpoints && { endpoints }),
      pools: mapValues(pools, (instances) => mapValues(instances, ofInstance)),
      mirror: mirror && {
        to: mirror.to,
        sent: mirror.sent,
        dropped: mirror.dropped,
        recent: mirror.recent,
        primary: ofSide(mirror.primary),
        candidate: ofSide(mirror.candidate),
      },
    })),
  }
}

const ofInstance = ({ requests, errors, histogram, repeated }: CountersJson): Counters => ({
  ...(repeated && { repeated }),
  requests,
  bad: errors.connect + errors.timeout + errors.reset + errors["5xx"],
  latency: histogram,
})

const ofSide = ({ requests, bad, histogram }: SideJson): Counters => ({
  requests,
  bad,
  latency: histogram,
})

const mapValues = <A, B>(record: Readonly<Record<string, A>>, change: (value: A) => B): Record<string, B> =>
  Object.fromEntries(Object.entries(record).map(([key, value]) => [key, change(value)]))
