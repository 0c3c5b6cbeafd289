import { lateMeasurements, measurements, rehearsals } from "./analysis/measurements.ts"
import { drillDeadline } from "./drills/drill.ts"
import { hookEffects } from "./hooks/hook-effects.ts"
import { hookTimes } from "./hooks/hooks.ts"
import { spentAt } from "./instances/cost-budget.ts"
import { drainOf, graceOf } from "./instances/drain.ts"
import { diversionIn } from "./instances/experiment-traffic.ts"
import { groupEffects } from "./instances/group-effects.ts"
import { groupOf, membersDueAt } from "./instances/groups.ts"
import { replacementTimes } from "./instances/hung-instances.ts"
import { instanceSpec, runPolicyOf } from "./instances/instance-spec.ts"
import { replacementPause } from "./instances/instances.ts"
import { keptPoolRestartsAt, keptUntil } from "./instances/kept-pools.ts"
import { poolHealth, routeHealth } from "./instances/route-health.ts"
import { isLeft } from "./instances/servers.ts"
import {
  isLeaving,
  routedInstances,
  sessionHolders,
  targetWeights,
  trafficStep,
} from "./instances/traffic.ts"
import { union } from "./model/addresses.ts"
import { backupServer, backupTest, backupTimeout } from "./model/backups.ts"
import { layoutOf } from "./model/build-root.ts"
import { isEndpointMetric } from "./model/endpoint-metrics.ts"
import { freezeChanges } from "./model/freeze.ts"
import type { JobId } from "./model/ids.ts"
import { originOf } from "./model/origin.ts"
import type { Policy, RunPolicy, TestPolicy } from "./model/policy.ts"
import { defaultRouter, featuresOf, isPlatformRouter } from "./model/routers.ts"
import { signalTable } from "./model/signal-table.ts"
import { enabledSignals } from "./model/signals.ts"
import type { Instant } from "./model/time.ts"
import { maintenanceOptions } from "./operations/maintenance-page.ts"
import { previewEnd } from "./operations/preview.ts"
import { snapshotRestoreEffects } from "./operations/restore-snapshot.ts"
import { runEffects } from "./operations/runs.ts"
import { scheduleTimes } from "./operations/scheduled-commands.ts"
import { serviceEffects } from "./operations/services.ts"
import { buildVariables, testVariables } from "./releases/job-variables.ts"
import { contractWait } from "./releases/migrations.ts"
import { queuedChecks } from "./rollout/queued-checks.ts"
import { cookieKeyOf, reachablePools } from "./rollout/reachable-pools.ts"
import { isRehearsed } from "./rollout/rehearsal.ts"
import { releaseCommandEffects } from "./rollout/release-command.ts"
import type { Application, Instance, Region, Release } from "./state/application.ts"
import type {
  Effect,
  InstanceSpec,
  JobVariables,
  PoolSpec,
  RouteSpec,
  TestAction,
  Wanted,
} from "./state/effects.ts"
import { baselineRouteOf, poolName, previewName, routeName } from "./state/input.ts"
import { isPausing, isRestartingAfterPause, longestGap } from "./state/pause.ts"
import { activeIn, groupsIn, placesOf, webInstances } from "./state/places.ts"
import { typeOf, web } from "./state/process-types.ts"
import { servingRollout } from "./state/region-addresses.ts"
import { restartAt } from "./state/restarts.ts"
import { type Rollout, regionPolicy, terminal, underway } from "./state/rollout.ts"
import { routeAddresses, routePaths } from "./state/route-addresses.ts"
import { isHotfix } from "./state/soundness.ts"
import { suspicionTimes } from "./watch/follow-watch.ts"

/**
 * The effects that follow from the state alone, so that a lost command is wanted again. `known`: the effects of
 * the same state, to be reused; only the wake-up time is computed.
 */
export function wanted(app: Application, now: Instant, known?: readonly Effect[]): Wanted {
  let wakeAt: Instant | undefined
  for (const at of wakeTimes(app, now)) if (at > now && (wakeAt === undefined || at < wakeAt)) wakeAt = at
  return { effects: known ?? effectsOf(app), wakeAt }
}

/** With a stale journal the servers keep everything as it is, routes included. */
const effectsOf = (app: Application): readonly Effect[] => (app.ahead ? [] : effectsOfAll(app))

const effectsOfAll = (app: Application): readonly Effect[] => [
  ...builds(app),
  ...serviceEffects(app),
  ...placesOf(app).flatMap((region) =>
    Object.values(region.instances).flatMap((instance) => instanceEffects(app, instance, region)),
  ),
  ...groupEffects(app),
  { kind: "set-routes", routes: routes(app) },
  ...drillTests(app),
  ...hookEffects(app),
  ...releaseCommandEffects(app),
  ...runEffects(app),
  ...queuedChecks.flatMap(({ effects }) => effects(app)),
  ...snapshotRestoreEffects(app),
  ...active(app).flatMap((rollout) => [
    ...tests(app, rollout),
    ...rehearsals(app, rollout),
    ...measurements(app, rollout),
  ]),
  ...app.regions.flatMap((region) => lateMeasurements(app, region)),
]

const active = (app: Application): readonly Rollout[] =>
  app.regions.flatMap((region) => {
    const rollout = region.active === undefined ? undefined : app.rollouts[region.active]
    return rollout ? [rollout] : []
  })

const builds = (app: Application): readonly Effect[] =>
  app.commits.flatMap((commit): readonly Effect[] => {
    if (commit.state.name !== "building") return []
    const { image, job, policy } = commit.state
    const servers = policy.regions[0]?.servers ?? []
    const server = servers.find((known) => !isLeft(app, known)) ?? servers[0] ?? "local"
    const { command, output, timeout, dockerfile, target } = policy.build
    // Policies from earlier versions have no network setting for builds.
    const network = policy.build.network ?? "none"
    const origin = originOf(app.source.url, commit.at)
    const given = image === undefined ? {} : { image }
    const folder = layoutOf(app.source.folder, policy.build.root)?.folder
    const buildSpec = {
      kind: "build",
      id: job,
      server,
      timeout,
      commit: commit.id,
      origin,
      ...given,
      ...(folder && { folder }),
      ...(isHotfix(app, commit.id) && { hotfix: true }),
      ...(dockerfile === undefined ? {} : { dockerfile }),
      ...(target === undefined ? {} : { target }),
    } as const
    const site = policy.build.static === undefined ? {} : { static: policy.build.static }
    const variables = buildVariables(policy.build, app.configuration)
    return [{ kind: "run-job", job: { ...buildSpec, command, output, network, ...site, ...variables } }]
  })

function instanceEffects(app: Application, instance: Instance, place: Region): readonly Effect[] {
  const rollout = app.rollouts[instance.pool]
  const release = app.releases[instance.release]
  if (!rollout || !release) return []
  const { server, id } = instance
  const run =
    place === app.drill?.place
      ? runInDrill(rollout.policy.run)
      : runPolicyOf(rollout.policy, typeOf(instance))
  if (instance.retired && !instance.released)
    return [{ kind: "release-instance", server, instance: id, drain: drainOf(app, place, instance, rollout) }]
  if (instance.group) return []
  if (!instance.retired)
    return [{ kind: "start-instance", instance: instanceSpec(release, rollout.region, instance, run) }]
  return [{ kind: "stop-instance", server, instance: id, grace: graceOf(app, place, instance, rollout) }]
}

/** IMMUNITY_DRILL tells an application not to act on its own, for instance not to take jobs from a queue. */
const runInDrill = (run: RunPolicy): RunPolicy => ({
  ...run,
  env: { ...run.env, IMMUNITY_DRILL: "1" },
  ...(run.privateLayer && { isDisposable: true }),
})

/** The whole routing table, in the same form for changes, repetitions and recovery. */
function routes(app: Application): readonly RouteSpec[] {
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
function drillRoute(app: Application): RouteSpec | undefined {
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

const drillRouteName = (app: string, region: string): string => `${routeName(app, region)}/drill`

function drillTests(app: Application): readonly Effect[] {
  const { drill, rollouts, releases } = app
  const release = drill && releases[drill.release]
  const rollout = drill && rollouts[drill.pool]
  if (!drill || !release || !rollout || drill.result) return []
  // Without instances behind the route a test would fail, and prove nothing.
  const [fresh] = drillRoute(app)?.pools[0]?.instances ?? []
  if (!fresh) return []
  return drill.tests.flatMap((run): readonly Effect[] => {
    if (run.name === backupTest && run.passed === undefined)
      return [
        {
          kind: "run-job",
          job: { kind: "verify-backup", id: run.job, server: backupServer, timeout: backupTimeout },
        },
      ]
    const test = rollout.policy.tests.find(({ name }) => name === run.name)
    if (run.passed !== undefined || !test) return []
    return [
      {
        kind: "run-job",
        job: {
          kind: "test",
          id: run.job,
          server: drill.place.policy.servers[0] ?? "local",
          timeout: test.timeout,
          digest: release.digest,
          ...testAction(app, test, release, drill.region),
          ...containerTest(rollout, release, test, run.job, drill.place.instances[fresh.id]),
          route: drillRouteName(app.app, drill.region),
          release: release.id,
          region: drill.region,
        },
      },
    ]
  })
}

export function regionRoute(app: Application, region: Region): RouteSpec | undefined {
  const rollout = servingRollout(app, region)
  if (!rollout) return undefined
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
    salt: `${app.app}/${region.name}/${region.active ?? region.stable ?? 0}`,
    sticky,
    ...(affinity && { affinity }),
    ...(sessions && { sessions }),
    ...(trustedProxies && { trustedProxies }),
    selection,
    first: first && { keys: first, pool: poolOfFirst(region, weights) },
    ...(featuresOf(router).skewProtection && skewOf(app, region, assigning)),
    ...(featuresOf(router).handover && handoverOf(app, region, rollout)),
    ...(featuresOf(router).endpointCounts && assigning !== rollout && inspectionOf(assigning.policy)),
    ...(featuresOf(router).endpointCounts && rehearsalOf(assigning)),
    ...(featuresOf(router).endpointCounts && usageOf(assigning.policy)),
    ...diversionOf(app, region, weights),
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
  const rollout = region.active === undefined ? undefined : app.rollouts[region.active]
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

/** Statistics are read often, so they list the requests only until the rehearsal is over. */
function rehearsalOf(rollout: Rollout): Pick<RouteSpec, "remembersRequests" | "reportsRequests"> {
  if (!rollout.policy.rehearsal) return {}
  const isDue = isRehearsed(rollout) && !rollout.hadTraffic && rollout.requests?.rehearsing === undefined
  return { remembersRequests: true, ...(isDue && { reportsRequests: true }) }
}

const streamsInPause = 1_000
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
  const hasGap = latest.strategy === "recreate" || serving.strategy === "recreate" || isPaused
  // A rollback must move the traffic at once.
  const warmup =
    latest.purpose === "restore" || isLeaving(latest) ? 0 : (regionPolicy(latest).compare?.warmup ?? 0)
  return {
    // One open tab would otherwise keep everybody's requests waiting for the whole drain time.
    drainStreams: isPausing(app, latest) && !latest.hadTraffic ? streamsInPause : latest.policy.run.drain,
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

/** The pool of the first users: the candidate, while both pools have a share of the traffic. */
function poolOfFirst(
  { stable, active }: Region,
  weights: Readonly<Record<number, number>>,
): string | undefined {
  if (stable === undefined || active === undefined || active === stable) return undefined
  return (weights[active] ?? 0) > 0 && (weights[stable] ?? 0) > 0 ? poolName(active) : undefined
}

function protocolOf(rollout: Rollout | undefined): Pick<PoolSpec, "protocol"> {
  const protocol = rollout?.policy.run.protocol
  return protocol ? { protocol } : {}
}

function groupField(region: Region, pool: number): Pick<PoolSpec, "group"> {
  const group = groupOf(region, pool, web)
  return group && group.retired === undefined ? { group: group.id } : {}
}

const poolSpec = (app: Application, region: Region, pool: number, weight: number): PoolSpec => ({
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
  for (const rollout of active(app)) {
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
function previewRoute(app: Application, region: Region): RouteSpec | undefined {
  const rollout = region.active === undefined ? undefined : app.rollouts[region.active]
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

function tests(app: Application, rollout: Rollout): readonly Effect[] {
  const active = underway(rollout.phase)
  const release = app.releases[rollout.release]
  const region = app.regions.find((known) => known.name === rollout.region)
  if (active?.name !== "verifying" || !release || !region) return []
  // Without instances behind the route a test would fail, and prove nothing.
  const [fresh] = previewRoute(app, region)?.pools[0]?.instances ?? []
  if (!fresh) return []
  return active.tests.flatMap((run): readonly Effect[] => {
    const test = rollout.policy.tests.find((known) => known.name === run.name)
    if (run.passed !== undefined || !test) return []
    const server = regionPolicy(rollout).servers[0] ?? "local"
    const inGroup =
      groupOf(region, rollout.number, web) &&
      testInstance(rollout, release, test, { id: run.job, server }, fresh.address)
    return [
      {
        kind: "run-job",
        job: {
          kind: "test",
          id: run.job,
          server,
          timeout: test.timeout,
          digest: release.digest,
          ...testAction(app, test, release, rollout.region),
          ...(inGroup ?? containerTest(rollout, release, test, run.job, region.instances[fresh.id])),
          route: previewName(app.app, rollout.region),
          release: release.id,
          region: rollout.region,
        },
      },
    ]
  })
}

/** A test in an instance calls a new instance directly, which HTTP/1.1 clients cannot do with other protocols. */
function testInstance(
  { policy: { run }, region }: Rollout,
  release: Release,
  test: TestPolicy,
  at: Pick<InstanceSpec, "id" | "server">,
  address: string,
): { readonly instance?: InstanceSpec } {
  if (!("command" in test) || test.in !== "job" || run.protocol) return {}
  const env = { ...run.env, CI: "true", IMMUNITY_URL: `http://${address}` }
  return { instance: instanceSpec(release, region, at, { ...run, start: test.command, env }) }
}

/** A container reaches only the instances on its own server. */
const containerTest = (
  rollout: Rollout,
  release: Release,
  test: TestPolicy,
  id: JobId,
  tested: Instance | undefined,
): { readonly instance?: InstanceSpec } =>
  rollout.policy.run.fromDockerfile && tested?.address !== undefined
    ? testInstance(rollout, release, test, { id, server: tested.server }, tested.address)
    : {}

function testAction(
  app: Application,
  test: TestPolicy,
  release: Release,
  regionName: string,
): TestAction & JobVariables {
  if ("command" in test) return { command: test.command, ...testVariables(release, regionName) }
  const region = app.regions.find(({ name }) => name === regionName)
  // The public route may require TLS or a host name, and would count the check as user traffic.
  const pool = region?.stable === undefined ? undefined : poolSpec(app, region, region.stable, 0)
  // Browsers do not support HTTP/2 without TLS.
  const instance = pool?.protocol ? undefined : pool?.instances[0]
  return { browser: { pages: test.pages, baseline: instance && `http://${instance.address}` } }
}

function wakeTimes(app: Application, now: Instant): readonly Instant[] {
  const times: Instant[] = [...hookTimes(app), ...scheduleTimes(app, now)]
  times.push(...queuedChecks.flatMap(({ jobs }) => jobs(app)).map(({ deadline }) => deadline))
  if (app.snapshotRestore && app.snapshotRestore.step !== "ended")
    times.push(app.snapshotRestore.job.deadline)
  const end = previewEnd(app)
  if (end !== undefined) times.push(end)
  if (app.drill && !app.drill.result) times.push(drillDeadline(app, app.drill))
  for (const rollout of active(app)) {
    const { phase } = rollout
    if (terminal(phase)) continue
    if (phase.name === "queued" && phase.gate) times.push(phase.gate.expiresAt)
    const contract = phase.name === "queued" ? contractWait(app, rollout) : undefined
    if (contract?.until !== undefined) times.push(contract.until)
    if (phase.name === "provisioning") times.push(phase.deadline)
    if (phase.name === "holding" && phase.hold.until !== undefined) times.push(phase.hold.until)
    if (phase.name === "aborting") times.push(phase.since + regionPolicy(rollout).deadline)
    if (phase.name === "shifting" && phase.reachedAt !== undefined)
      times.push(phase.reachedAt + regionPolicy(rollout).pause)
    for (const window of rollout.policy.freeze) times.push(...freezeChanges(window, now))
  }
  for (const region of app.regions) {
    const pools = [region.stable, region.active, ...region.kept].flatMap(
      (pool = 0) => app.rollouts[pool] ?? [],
    )
    const restarts = pools.flatMap((pool) => [
      ...Object.keys(pool.restarts ?? {}).map((type) => restartAt(pool, type)),
      keptPoolRestartsAt(app, region, pool),
    ])
    times.push(
      ...[spentAt(app, region, now), keptUntil(app, region), ...restarts].filter((at) => at !== undefined),
    )
    times.push(...suspicionTimes(app, region), ...replacementTimes(app, region))
    times.push(...groupsIn(region).flatMap((group) => membersDueAt(region, group) ?? []))
    for (const instance of Object.values(region.instances)) {
      if (instance.retired || instance.condemned) times.push(instance.requestedAt + replacementPause)
      else if (instance.state === "starting") times.push(instance.requestedAt + region.policy.deadline)
    }
  }
  return times
}
