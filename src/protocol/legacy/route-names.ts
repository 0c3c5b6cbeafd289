// Translates between the core's `RouteSpec` and the names and shapes of the released routing table.
import { type RouteOptions, routeOptions } from "../../core/model/route-options.ts"
import type { MirrorSpec, RouteHealth, RouteSpec } from "../../core/state/effects.ts"
import type { RouteTable } from "../route-table.ts"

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
    ...optionsOf(route),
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

export function fromWire(wire: RouteTable): RouteSpec {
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
    ...optionsOf(wire),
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

const optionsOf = (route: RouteOptions): RouteOptions =>
  Object.fromEntries(
    Object.entries(route).filter(([key, value]) => Object.hasOwn(routeOptions, key) && value !== undefined),
  )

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
