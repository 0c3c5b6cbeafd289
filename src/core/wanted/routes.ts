import { diversionIn } from "../instances/experiment-traffic.ts"
import { groupOf } from "../instances/groups.ts"
import { poolHealth, routeHealth } from "../instances/route-health.ts"
import { runsAlone } from "../instances/swap.ts"
import {
  isLeaving,
  routedInstances,
  sessionHolders,
  targetWeights,
  trafficStep,
} from "../instances/traffic.ts"
import { union } from "../model/addresses.ts"
import { isEndpointMetric } from "../model/endpoint-metrics.ts"
import type { Policy } from "../model/policy.ts"
import { defaultRouter, featuresOf, isPlatformRouter } from "../model/routers.ts"
import { signalTable } from "../model/signal-table.ts"
import { enabledSignals } from "../model/signals.ts"
import { maintenanceOptions } from "../operations/maintenance-page.ts"
import { cookieKeyOf, reachablePools } from "../rollout/reachable-pools.ts"
import { isRehearsed } from "../rollout/rehearsal.ts"
import type { Application, Region } from "../state/application.ts"
import type { PoolSpec, RouteSpec } from "../state/effects.ts"
import { baselineRouteOf, poolName, previewName, routeName } from "../state/input.ts"
import { isPausing, isRestartingAfterPause, longestGap } from "../state/pause.ts"
import { activeIn, activeRollouts, stableIn, webInstances } from "../state/places.ts"
import { web } from "../state/process-types.ts"
import { holdersOfAddresses, servingRollout } from "../state/region-addresses.ts"
import { isRestricted, type Rollout, regionPolicy, underway } from "../state/rollout.ts"
import { routeAddresses, routePaths } from "../state/route-addresses.ts"
import { isExperimenting } from "../state/suspicion.ts"

/** The whole routing table, in the same form for changes, repetitions and recovery. */
export function routes(app: Application): readonly RouteSpec[] {
  const drill = drillRoute(app)
  const usual = app.regions.flatMap((region) => {
    const route = regionRoute(app, region)
    const preview = previewRoute(app, region)
    return [route, preview, preview && baselineRoute(app, region, preview)].filter((one) => one !== undefined)
  })
  return drill ? [...usual, drill] : usual
}

/** A port on the server's loopback, which no user reaches. */
const someFreePort = "127.0.0.1:0"

/** The private route for tests of a rebuilt region. */
export function drillRoute(app: Application): RouteSpec | undefined {
  const { drill } = app
  if (!drill || drill.result || drill.readyAt === undefined) return undefined
  const instances = Object.values(drill.place.instances).flatMap(({ id, address, state, retired }) =>
    address !== undefined && state === "ready" && !retired ? [{ id, address }] : [],
  )
  return {
    route: drillRouteName(app.app, drill.region),
    router: privateRouter(app.rollouts[drill.pool]),
    listen: someFreePort,
    plain: true,
    salt: "",
    sticky: { by: "none" },
    ...sessionsOf(app.rollouts[drill.pool]),
    pools:
      instances.length > 0
        ? [
            {
              pool: poolName(drill.pool),
              release: drill.release,
              ...protocolOf(app.rollouts[drill.pool]),
              weight: 100,
              instances,
            },
          ]
        : [],
    stable: undefined,
    mirror: undefined,
  }
}

export const drillRouteName = (app: string, region: string): string => `${routeName(app, region)}/drill`

export function regionRoute(app: Application, region: Region): RouteSpec | undefined {
  const rollout = servingRollout(app, region)
  // A router would refuse the whole table for an address that two regions have.
  if (!rollout || (rollout.phase.name === "queued" && holdersOfAddresses(app, region).length > 0))
    return undefined
  const policy = regionPolicy(rollout)
  const weights = targetWeights(app, region)
  const pools = Object.entries(weights).map(
    ([pool, weight]): PoolSpec => poolSpec(app, region, Number(pool), weight),
  )
  const addresses = routeAddresses(app, region)
  const { router } = addresses
  const assigning = assigningRollout(app, region, rollout)
  const { sticky, selection, first, affinity, sessions } = regionPolicy(assigning)
  // A new release may depend on its proxies from its first request on.
  const trustedProxies = union(regionPolicy(assigning).trustedProxies, addresses.trustedProxies)
  return {
    route: routeName(app.app, region.name),
    ...addresses,
    ...(policy.platform && { platform: policy.platform }),
    salt: `${app.app}/${region.name}/${activeIn(app, region)?.continues ?? region.active ?? region.stable ?? 0}`,
    sticky,
    ...(affinity && { affinity }),
    ...(sessions && { sessions }),
    ...(trustedProxies && { trustedProxies }),
    selection,
    first: first && { keys: first, pool: poolOfFirst(app, region, weights) },
    ...(featuresOf(router).skewProtection && skewOf(app, region, assigning)),
    ...(featuresOf(router).handover && handoverOf(app, region, rollout)),
    ...(featuresOf(router).endpointCounts && assigning !== rollout && inspectionOf(assigning.policy)),
    ...(featuresOf(router).endpointCounts && rehearsalOf(assigning)),
    ...(featuresOf(router).endpointCounts && usageOf(assigning.policy)),
    ...diversionOf(app, region, weights),
    ...repeatOf(app, region),
    ...(region.maintenance && maintenanceOptions(region.maintenance)),
    holdRequests: policy.holdRequests,
    ...(rollout.policy.timeouts ? { timeouts: rollout.policy.timeouts } : {}),
    pools,
    health: routeHealth(rollout.policy.run.health, policy.servers, pools),
    stable: region.stable === undefined ? undefined : poolName(region.stable),
    mirror: mirrorOf(app, region),
  }
}

/** The rollout whose policy assigns clients: the one in progress, unless it was written for another router. */
function assigningRollout(app: Application, region: Region, serving: Rollout): Rollout {
  const rollout = activeIn(app, region)
  const routerOf = ({ policy }: Rollout) => policy.router ?? defaultRouter
  return rollout && underway(rollout.phase) && routerOf(rollout) === routerOf(serving) ? rollout : serving
}

function inspectionOf({ signals, metrics }: Policy): Pick<RouteSpec, "inspect"> {
  const forMetrics = metrics.some(isEndpointMetric) ? ["visitors"] : []
  const inspected = enabledSignals(signals).filter((name) => signalTable[name].source === "inspection")
  const inspect = [...new Set([...inspected, ...forMetrics])]
  return inspect.length > 0 ? { inspect } : {}
}

const usageOf = ({ signals }: Policy): Pick<RouteSpec, "usage"> =>
  signals?.usage
    ? { usage: enabledSignals(signals).filter((name) => name === "content" || name === "protection") }
    : {}

/** Visitors who have failed may never return, so a pool without other traffic also gets some of the new ones. */
function diversionOf(
  app: Application,
  region: Region,
  weights: Readonly<Record<number, number>>,
): Pick<RouteSpec, "divertedPool" | "divertedClients" | "divertsHalf"> {
  const diversion = diversionIn(app, region)
  if (!diversion) return {}
  const { pool, clients, hasWitness } = diversion
  return {
    divertedPool: poolName(pool),
    divertedClients: clients.map(String),
    ...(clients.length > 1 && !hasWitness && weights[pool] === 0 && { divertsHalf: true }),
  }
}

function repeatOf(app: Application, region: Region): Pick<RouteSpec, "repeat"> {
  const rollout = [activeIn(app, region), stableIn(app, region)].find((one) => one?.repeat)
  const failedRead = rollout?.repeat?.symptom.failedRead
  if (!rollout?.repeat || !failedRead) return {}
  const { number, from = 0, policy, repeat } = rollout
  const deny = [
    ...(policy.rehearsal?.deny ?? policy.neverRepeated ?? []),
    ...policy.regions.flatMap(({ mirror }) => mirror?.deny ?? []),
  ]
  return {
    repeat: {
      ...failedRead,
      round: Math.floor(repeat.since),
      ...(repeat.on !== "previous" && { failing: poolName(number) }),
      ...(repeat.on !== "release" && { working: poolName(from) }),
      deny,
    },
  }
}

/** Statistics are read often, so they list the requests only until the rehearsal is over. */
function rehearsalOf(rollout: Rollout): Pick<RouteSpec, "remembersRequests" | "reportsRequests"> {
  if (!rollout.policy.rehearsal) return {}
  const isDue = isRehearsed(rollout) && !rollout.hadTraffic && rollout.requests?.rehearsing === undefined
  return { remembersRequests: true, ...(isDue && { reportsRequests: true }) }
}

const streamsInGap = 1_000
/** A longer warm-up also needs time with the full traffic. */
const longestSlowStart = 30_000

function handoverOf(
  app: Application,
  region: Region,
  serving: Rollout,
): Pick<RouteSpec, "drainStreams" | "waitForPool" | "slowStart"> {
  const latest = activeIn(app, region) ?? serving
  // A pause that was given up lasts until the previous release has started again.
  const isPaused = activeIn(app, region)?.pause !== undefined || isRestartingAfterPause(app, region)
  const isRecreated = latest.strategy === "recreate" || (isExperimenting(latest) && runsAlone(app, latest))
  const hasGap = isRecreated || serving.strategy === "recreate" || isPaused
  const stopsFirst = isRecreated || (isPausing(app, latest) && !latest.hadTraffic)
  const { drain } = latest.policy.run
  // A rollback must move the traffic at once.
  const warmup =
    latest.purpose === "restore" || isLeaving(latest) ? 0 : (regionPolicy(latest).compare?.warmup ?? 0)
  return {
    // One open tab would otherwise keep everybody's requests waiting for the whole drain time.
    drainStreams: stopsFirst ? Math.min(drain, streamsInGap) : drain,
    ...(hasGap ? { waitForPool: longestGap } : {}),
    ...(warmup > 0 ? { slowStart: Math.min(warmup, longestSlowStart) } : {}),
  }
}

function skewOf(app: Application, region: Region, { policy }: Rollout): Pick<RouteSpec, "skew"> {
  if (policy.skewProtection === undefined) return {}
  const { current, kept } = reachablePools(app, region, policy.skewProtection)
  const keys = [...current, ...kept.map(({ pool }) => pool)].flatMap((pool) => {
    const key = cookieKeyOf(app, pool)
    return key === undefined ? [] : [[poolName(pool), key] as const]
  })
  return {
    skew: {
      current: current.map(poolName),
      kept: kept.map(({ pool, until }) => ({ ...poolSpec(app, region, pool, 0), until })),
      ...(keys.length > 0 && { keys: Object.fromEntries(keys) }),
      ...(policy.skewCookie === "always" && { pinsAtRest: true }),
    },
  }
}

/** The pool of the first users: the candidate, while both pools have a share of the traffic or it is restricted to them. */
function poolOfFirst(
  { rollouts }: Application,
  { stable, active, displaced }: Region,
  weights: Readonly<Record<number, number>>,
): string | undefined {
  const hasShare = (pool: number | undefined): boolean => (weights[pool ?? 0] ?? 0) > 0
  const rollout = rollouts[active ?? 0]
  const candidate =
    rollout && isRestricted(rollout) && rollout.number in weights
      ? active
      : [active, displaced?.pool].find(hasShare)
  return candidate !== undefined && candidate !== stable && hasShare(stable) ? poolName(candidate) : undefined
}

function protocolOf(rollout: Rollout | undefined): Pick<PoolSpec, "protocol"> {
  const protocol = rollout?.policy.run.protocol
  return protocol ? { protocol } : {}
}

function groupField(region: Region, pool: number): Pick<PoolSpec, "group"> {
  const group = groupOf(region, pool, web)
  return group && group.retired === undefined ? { group: group.id } : {}
}

export const poolSpec = (app: Application, region: Region, pool: number, weight: number): PoolSpec => ({
  pool: poolName(pool),
  ...(app.rollouts[pool] ? { release: app.rollouts[pool].release } : {}),
  ...protocolOf(app.rollouts[pool]),
  ...poolHealth(app.rollouts[pool]?.policy.run.health, servingRollout(app, region)?.policy.run.health),
  ...groupField(region, pool),
  weight,
  instances: [
    ...routedInstances(app, region, pool, weight).flatMap(({ id, address }) =>
      address ? [{ id, address }] : [],
    ),
    ...sessionHolders(app, region, pool, weight).flatMap(({ id, address }) =>
      address ? [{ id, address, sessionsOnly: true as const }] : [],
    ),
  ],
})

/** A test that signs in needs its session on a private route too. */
const sessionsOf = (rollout: Rollout | undefined): Pick<RouteSpec, "sessions"> =>
  rollout && regionPolicy(rollout).sessions ? { sessions: true } : {}

/** Mirrors a region's read-only requests to the rollout that is compared with it. */
function mirrorOf(app: Application, source: Region): RouteSpec["mirror"] {
  for (const rollout of activeRollouts(app)) {
    const { mirror } = regionPolicy(rollout)
    if (mirror?.from !== source.name || underway(rollout.phase)?.name !== "mirroring") continue
    const { sample, timeout, deny, headers } = mirror
    const reportsSamples = rollout.policy.metrics.some(({ kind }) => kind === "answers")
    return {
      to: previewName(app.app, rollout.region),
      sample,
      timeout,
      ...(deny ? { deny } : {}),
      ...(headers ? { headers } : {}),
      ...(reportsSamples ? { tell: reportsSamples } : {}),
    }
  }
  return undefined
}

/** Only the router that carries the original route can copy its requests. */
function mirroringRouter(app: Application, rollout: Rollout): string | undefined {
  const from = regionPolicy(rollout).mirror?.from
  const source = app.regions.find((region) => region.name === from)
  const shown = source?.stable ?? source?.active
  const serving = shown === undefined ? undefined : app.rollouts[shown]
  return privateRouter(serving ?? rollout)
}

/** A platform's router serves host names alone; other addresses stay with the built-in router. */
const privateRouter = (rollout: Rollout | undefined): string | undefined =>
  isPlatformRouter(rollout?.policy.router) ? undefined : rollout?.policy.router

/** The private route through which tests and mirrored requests reach the new instances. */
export function previewRoute(app: Application, region: Region): RouteSpec | undefined {
  const rollout = activeIn(app, region)
  const active = rollout && underway(rollout.phase)
  if (!rollout || !active || active.name === "shifting" || active.name === "baking") return undefined
  const step = active.name === "mirroring" ? 0 : active.step
  const instances = webInstances(region).flatMap((instance) =>
    instance.pool === rollout.number &&
    instance.step >= Math.min(step, trafficStep(rollout) + 1) &&
    instance.state === "ready" &&
    instance.address !== undefined &&
    !instance.retired
      ? [{ id: instance.id, address: instance.address }]
      : [],
  )
  return {
    route: previewName(app.app, region.name),
    router: mirroringRouter(app, rollout),
    listen: "127.0.0.1:0",
    plain: true,
    salt: "",
    sticky: { by: "none" },
    ...sessionsOf(rollout),
    ...routePaths(app, regionPolicy(rollout).paths),
    ...(rollout.policy.timeouts ? { timeouts: rollout.policy.timeouts } : {}),
    pools:
      instances.length > 0
        ? [
            {
              pool: poolName(rollout.number),
              release: rollout.release,
              ...protocolOf(rollout),
              weight: 100,
              instances,
            },
          ]
        : [],
    stable: undefined,
    mirror: undefined,
  }
}

/** Pages that call another application are compared with those of the previous release behind the same paths. */
function baselineRoute(app: Application, region: Region, preview: RouteSpec): RouteSpec | undefined {
  const phase = activeIn(app, region)?.phase
  if (!preview.paths || region.stable === undefined || !phase || underway(phase)?.name !== "verifying")
    return undefined
  const { instances, ...pool } = poolSpec(app, region, region.stable, 0)
  if (instances.length === 0) return undefined
  return {
    ...preview,
    route: baselineRouteOf(preview.route),
    pools: [{ ...pool, weight: 100, instances: instances.slice(0, 1) }],
  }
}
