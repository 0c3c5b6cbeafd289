import type { Draft } from "../evolve/draft.ts"
import type { InstanceId } from "../model/ids.ts"
import type { Duration } from "../model/time.ts"
import { withholdsStart } from "../releases/unsafe-start.ts"
import type { Group, Instance, Region } from "../state/application.ts"
import { describeReplacement, isReplacingData, isStopped } from "../state/data-jobs.ts"
import { isPausing } from "../state/pause.ts"
import {
  activeIn,
  awaitsReleaseCommand,
  groupsIn,
  originalOf,
  poolsIn,
  runningIn,
  stableIn,
  wantedPools,
} from "../state/places.ts"
import { isSingleton, typeOf, typesOf, web } from "../state/process-types.ts"
import { cannotStart, isBackingOff } from "../state/restarts.ts"
import { type Rollout, regionPolicy } from "../state/rollout.ts"
import { isShutDown } from "../state/suspicion.ts"
import { recordCrash } from "./crash-blame.ts"
import { groupOf, membersOf, restoreCapacity, sizeGroup, usesGroup } from "./groups.ts"
import { awaitsKeptPool, keptPoolRestartsAt } from "./kept-pools.ts"
import { instancesOf, leastUsefulFirst, readyCount, stepOf, wantedCount } from "./pool-sizes.ts"
import { isLeft, isLost, placeFor } from "./servers.ts"

/** One replacement per pool and second, so that a crash loop does not start many processes. */
export const replacementPause: Duration = 1_000
/** If the previous release does not start after a bridge, the new one must still be ready before requests give up. */
const headStart: Duration = 20_000

/** Keeps every wanted pool at its size and retires all other instances. */
export function keepInstances(draft: Draft, found: Region): void {
  giveUpStarting(draft, found)
  restoreCapacity(draft, found)
  const region = draft.region(found.name) ?? found
  const pools = new Set(wantedPools(region))
  for (const rollout of [...pools].flatMap((pool) => draft.rollout(pool) ?? []))
    for (const type of typesOf(rollout.policy)) {
      if (usesGroup(draft.state, region, rollout, type)) keepGroup(draft, region.name, rollout, type)
      else keepPool(draft, region, rollout, type)
    }
  const because = draft.state.removed ? "the application was removed" : "its pool is no longer needed"
  for (const instance of Object.values(region.instances))
    if (!pools.has(instance.pool) && !instance.retired) retire(draft, region, instance, because)
  for (const group of groupsIn(region))
    if (!pools.has(group.pool)) retireGroup(draft, region.name, group, because)
}

/** The platform replaces members, so only the size is kept here, and condemned members are retired. */
function keepGroup(draft: Draft, name: Region["name"], rollout: Rollout, type: string): void {
  const region = draft.region(name)
  if (!region) return
  const group = groupOf(region, rollout.number, type)
  if (group && rollout.phase.name === "rolling-back")
    return retireGroup(draft, name, group, rollout.phase.because)
  const wanted = wantedCount(draft.state, region, rollout, type)
  if (wanted === undefined || group?.retired !== undefined) return
  const live = group ? membersOf(region, group.id).filter(({ retired }) => !retired) : []
  const condemned = isSingleton(rollout, type)
    ? live.find((member) => member.condemned)?.condemned
    : undefined
  if (group && (wanted === 0 || condemned))
    return retireGroup(draft, name, group, condemned ?? whyUnneeded(draft, rollout))
  if (wanted === 0 || (!group && singletonCapacity(draft, region, rollout, type, wanted) < wanted)) return
  releaseCondemned(draft, region, live, wanted)
  sizeGroup(draft, region, rollout, type, wanted)
}

function whyUnneeded({ state }: Draft, rollout: Rollout): string {
  if (isReplacingData(state, rollout.region)) return describeReplacement(state)
  if (isStopped(state, rollout.region)) return "an operator stopped the region"
  const active = state.rollouts[state.regions.find(({ name }) => name === rollout.region)?.active ?? 0]
  if (active && active !== rollout && isPausing(state, active))
    return "nothing may write during the migration"
  return isShutDown(rollout)
    ? "an experiment tests whether the region recovers without it"
    : "another instance takes over its work"
}

function retireGroup(draft: Draft, name: Region["name"], group: Group, because: string): void {
  const region = draft.region(name)
  if (!region || group.retired !== undefined) return
  draft.conclude({ type: "group-retired", region: name, group: group.id }, because)
  for (const member of membersOf(region, group.id))
    if (!member.retired) retire(draft, region, member, because)
}

/** Gives up instances that were not healthy before the deadline, so that others replace them. */
function giveUpStarting(draft: Draft, region: Region): void {
  const { deadline } = region.policy
  for (const instance of Object.values(region.instances)) {
    if (instance.state !== "starting" || instance.retired || draft.at < beginOf(draft, instance) + deadline)
      continue
    const noCapacity = draft.limits.capacity?.refused[instance.id]
    // A rollout that is waiting for capacity gets a new deadline when it resumes.
    if (noCapacity !== undefined && draft.rollout(instance.pool)?.phase.name === "holding") continue
    if (noCapacity !== undefined) {
      retire(draft, region, instance, `not enough capacity: ${noCapacity}`)
      continue
    }
    if (isLost(draft.state, instance.server)) {
      retire(draft, region, instance, `its server ${instance.server} is unreachable`)
      continue
    }
    // The server is silent but not lost yet, so the state of its instance is unknown.
    if (!draft.responding.has(instance.server)) continue
    const because = `it was not healthy within ${Math.round(deadline / 1_000)}s`
    const exit = { code: undefined, signal: undefined, because }
    recordCrash(draft, region, instance, exit)
  }
}

/** The deadline restarts with provisioning, after a wait for capacity or servers. */
function beginOf(draft: Draft, { pool, requestedAt }: Instance): number {
  const phase = draft.rollout(pool)?.phase
  return phase?.name === "provisioning" ? Math.max(requestedAt, phase.since) : requestedAt
}

function keepPool(draft: Draft, region: Region, rollout: Rollout, type: string): void {
  const wanted = wantedCount(draft.state, region, rollout, type)
  if (wanted === undefined) return
  const instances = instancesOf(region, rollout, type)
  const live = instances.filter((instance) => !instance.retired)
  const singleton = isSingleton(rollout, type)
  const outgoing = live.filter(
    ({ condemned, server }) =>
      wanted === 0 || (singleton && (condemned || draft.state.left?.[server]?.drained)),
  )
  for (const instance of outgoing)
    retire(draft, region, instance, instance.condemned ?? whyUnneeded(draft, rollout))
  if (wanted === 0 || outgoing.length > 0) return
  const good = live.filter(
    (instance) =>
      !instance.condemned && !isLeft(draft.state, instance.server) && !originalOf(region, instance),
  )
  const step = stepOf(rollout)
  const replacing = instances.some((instance) => instance.retired || instance.condemned)
  const newest = Math.max(0, ...instances.map((instance) => instance.requestedAt))
  const paused =
    (replacing && draft.at < newest + replacementPause) ||
    isBackingOff(rollout, type, draft.at) ||
    draft.at < (keptPoolRestartsAt(draft.state, region, rollout) ?? 0) ||
    awaitsKeptPool(draft.state, region, rollout) ||
    (good.length < wanted && withholdsStart(draft.state, region, rollout, type, draft.at))
  const missing = Math.min(
    wanted - good.length,
    startsAllowed(rollout, type, live),
    startsAfterBridge(draft, region, rollout, type) - live.length,
    capacityFor(draft, rollout, wanted, instances),
    singletonCapacity(draft, region, rollout, type, wanted),
  )
  for (let more = missing; more > 0 && !paused; more--)
    requestInstance(draft, region.name, rollout, type, step)
  releaseCondemned(draft, region, live, wanted)
  leaveServers(
    draft,
    region,
    live.filter((instance) => !originalOf(region, instance)),
    wanted,
  )
}

/** A pool that cannot start tries one instance at a time on each server, until one becomes healthy. */
const startsAllowed = (rollout: Rollout, type: string, live: readonly Instance[]): number =>
  cannotStart(rollout, type)
    ? regionPolicy(rollout).servers.length - live.filter(({ state }) => state === "starting").length
    : Number.POSITIVE_INFINITY

/**
 * Requests wait after a bridge until one instance of the previous release is ready. It starts alone, because instances
 * that start together share a small server's processors.
 */
function startsAfterBridge({ state, at }: Draft, region: Region, pool: Rollout, type: string): number {
  const [active, baseline] = [activeIn(state, region), stableIn(state, region)]
  const isRestarting =
    active?.pause?.purpose === "bridge" &&
    active.phase.name === "provisioning" &&
    !active.hadTraffic &&
    !awaitsReleaseCommand(state, active) &&
    at < active.phase.since + headStart
  if (!isRestarting || !baseline || readyCount(region, baseline, web) > 0) return Number.POSITIVE_INFINITY
  return pool.number === baseline.number && type === web ? 1 : 0
}

/** A singleton starts only after its predecessor has exited, or an operator has drained its unreachable server. */
function singletonCapacity(
  draft: Draft,
  region: Region,
  rollout: Rollout,
  type: string,
  wanted: number,
): number {
  const running = runningIn(region).filter((instance) => {
    const left = draft.state.left?.[instance.server]
    return typeOf(instance) === type && !(left?.lost && left.drained)
  })
  const isExclusive = isSingleton(rollout, type)
  const conflicts = running.some(({ pool, retired }) => {
    const other = pool === rollout.number ? undefined : draft.rollout(pool)
    // A release that drops `recreate` runs beside its predecessor, which must keep its instances meanwhile.
    return (
      other &&
      (isSingleton(other, type)
        ? isExclusive || retired
        : isExclusive && (type !== web || rollout.number === region.active))
    )
  })
  if (conflicts) return 0
  return isExclusive
    ? wanted - running.filter(({ pool }) => pool === rollout.number).length
    : Number.POSITIVE_INFINITY
}

/**
 * How many instances may be added. Instances on lost or drained servers may still run, so at most one server's
 * worth is added until they stop.
 */
function capacityFor(draft: Draft, rollout: Rollout, wanted: number, instances: readonly Instance[]): number {
  if (!instances.some(({ server }) => isLeft(draft.state, server))) return Number.POSITIVE_INFINITY
  const share = Math.ceil(wanted / regionPolicy(rollout).servers.length)
  return wanted + share - instances.length
}

/** Retires instances on lost or drained servers once others serve in their place. */
function leaveServers(draft: Draft, region: Region, live: readonly Instance[], wanted: number): void {
  const leaving = live.filter(({ server, condemned }) => !condemned && isLeft(draft.state, server))
  const ready = live.filter(
    ({ state, condemned, server }) => state === "ready" && !condemned && !isLeft(draft.state, server),
  )
  for (const instance of leaving.slice(0, Math.max(0, ready.length + leaving.length - wanted))) {
    const why = isLost(draft.state, instance.server) ? "is unreachable" : "is drained"
    retire(draft, region, instance, `replaced because its server ${instance.server} ${why}`)
  }
}

/** After a server's return, ends the surplus of instances that replaced its own. */
export function trimAfterReturn(draft: Draft): void {
  for (const region of draft.state.regions)
    retireSurplus(draft, region, "the original server is available again")
}

/** Retires the instances that exceed the size of their pool: unhealthy ones first, then the newest. */
export function retireSurplus(draft: Draft, region: Region, because: string, only?: string): void {
  for (const rollout of [...new Set(poolsIn(region))].flatMap((pool) => draft.rollout(pool) ?? []))
    for (const type of only === undefined ? typesOf(rollout.policy) : [only]) {
      if (groupOf(region, rollout.number, type)) continue
      const wanted = wantedCount(draft.state, region, rollout, type) ?? Number.POSITIVE_INFINITY
      const good = instancesOf(region, rollout, type)
        .filter(({ retired, condemned, server }) => !retired && !condemned && !isLeft(draft.state, server))
        .sort(leastUsefulFirst)
        // A replacement that has not proved itself yet goes before its original.
        .sort((a, b) => Number(!originalOf(region, a)) - Number(!originalOf(region, b)))
      for (const instance of good.slice(0, Math.max(0, good.length - wanted)))
        retire(draft, region, instance, because)
    }
}

/** Retires condemned instances as soon as fresh ones can replace them. */
function releaseCondemned(draft: Draft, region: Region, live: readonly Instance[], wanted: number): void {
  const ready = live.filter((instance) => instance.state === "ready" && !instance.condemned).length
  for (const instance of live) {
    if (instance.condemned && ready >= (instance.freshFirst ? wanted : 1))
      retire(draft, region, instance, instance.condemned)
  }
}

export function requestInstance(
  draft: Draft,
  name: Region["name"],
  rollout: Rollout,
  type: string,
  step: number,
  replaces?: InstanceId,
): void {
  const region = draft.region(name)
  if (!region) return
  const { servers } = regionPolicy(rollout)
  const server = placeFor(draft.state, region, rollout.number, servers, type)
  // All servers are lost or drained; the next turn tries again.
  if (server === undefined) return
  const instance = `${draft.state.app}-${name}-r${rollout.number}-${region.nextSerial}`
  draft.conclude(
    {
      type: "instance-requested",
      region: name,
      instance,
      pool: rollout.number,
      server,
      step,
      ...(type === web ? {} : { process: type }),
      replaces,
    },
    replaces === undefined
      ? "its pool is below the desired size"
      : `${replaces} keeps failing its health check`,
  )
}

export function retire(draft: Draft, region: Region, instance: Instance, because: string): void {
  draft.conclude({ type: "instance-retired", region: region.name, instance: instance.id, because }, because)
}
