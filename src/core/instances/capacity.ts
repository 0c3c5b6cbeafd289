import type { Draft } from "../evolve/draft.ts"
import { isLeft, placeFor, waitsForItsServer } from "../instances/servers.ts"
import type { ObservedCapacity } from "../model/capacity.ts"
import { sumOf } from "../model/counts.ts"
import type { ServerName } from "../model/ids.ts"
import type { Application, Instance, Region } from "../state/application.ts"
import { activeIn, runningIn, stableIn, wantedPools, webInstances } from "../state/places.ts"
import { typeOf, web } from "../state/process-types.ts"
import { type Hold, type Rollout, regionPolicy } from "../state/rollout.ts"
import { cancelDrill } from "./cancel-drill.ts"

/** A shortage of one resource, with a sentence about it. */
export type Shortage = { readonly of: "instances" | "memory" | "cpus"; readonly because: string }

/** The needs of one fresh instance: the present use of those that serve, or else the limits of the policy. */
function sizeOfOne(
  { memoryOf }: ObservedCapacity,
  region: Region,
  { policy }: Rollout,
): { readonly memory: number | undefined; readonly cpus: number | undefined; readonly measured: boolean } {
  const serving = webInstances(region).filter(({ pool }) => pool === region.stable)
  const used = Math.max(0, ...serving.map(({ id }) => memoryOf[id] ?? 0))
  return {
    memory: used > 0 ? used : policy.run.memory,
    cpus: policy.run.cpus,
    measured: used > 0,
  }
}

/**
 * Why the whole new pool does not fit; undefined if it fits or capacity is unknown. Checked before the first
 * start, because half a pool is useless.
 */
export function shortageFor(
  app: Application,
  seen: ObservedCapacity,
  region: Region,
  rollout: Rollout,
): Shortage | undefined {
  const { size, servers } = regionPolicy(rollout)
  const one = sizeOfOne(seen, region, rollout)
  for (const [server, count] of sharesOf(app, region, rollout, size)) {
    const capacity = seen.servers[server]
    if (!capacity) continue
    const where = servers.length > 1 ? `${server} has` : "the servers have"
    const these = count === 1 ? "1 new instance" : `${count} new instances`
    if (capacity.instances && capacity.instances.free < count)
      return {
        of: "instances",
        because: `${where} capacity for ${Math.max(0, capacity.instances.free)} more instances (limit ${capacity.instances.total}), but the rollout needs ${these}`,
      }
    if (capacity.memory && one.memory !== undefined && capacity.memory.free < count * one.memory)
      return {
        of: "memory",
        because: `${where} ${mb(capacity.memory.free)} of memory free, but the rollout needs ${these} of ${mb(one.memory)} (${one.measured ? "based on current usage" : "the memory limit"})`,
      }
    if (capacity.cpus && one.cpus !== undefined && capacity.cpus.free < count * one.cpus)
      return {
        of: "cpus",
        because: `${where} ${Math.round(capacity.cpus.free * 10) / 10} CPUs free, but the rollout needs ${these} of ${one.cpus} CPUs`,
      }
  }
  return undefined
}

/** How many of the missing instances each server would get, by the usual placement. */
function sharesOf(
  app: Application,
  region: Region,
  rollout: Rollout,
  size: number,
): ReadonlyMap<ServerName, number> {
  const servers = regionPolicy(rollout).servers.filter((server) => !isLeft(app, server))
  const here = Object.values(region.instances).filter(
    ({ pool, retired }) => pool === rollout.number && !retired,
  ).length
  const shares = new Map<ServerName, number>()
  let placed = region
  for (let missing = size - here; missing > 0; missing--) {
    const server = placeFor(app, placed, rollout.number, servers)
    if (server === undefined) return shares
    shares.set(server, (shares.get(server) ?? 0) + 1)
    placed = withOneMore(placed, rollout, server, missing)
  }
  return shares
}

function withOneMore(region: Region, rollout: Rollout, server: ServerName, number: number): Region {
  const id = `to come ${number}`
  const instance = {
    id,
    pool: rollout.number,
    release: rollout.release,
    server,
    step: 0,
    requestedAt: 0,
    state: "starting" as const,
    address: undefined,
    condemned: undefined,
    retired: undefined,
    released: false,
  }
  return { ...region, instances: { ...region.instances, [id]: instance } }
}

const mb = (bytes: number): string => `${Math.round(bytes / 1024 / 1024)} MB`

/**
 * Whether a rollout has the capacity to begin. Drills and standby pools give way first, since the stable pool
 * remains as a way back. Each reason to wait is reported once.
 */
export function hasCapacity(draft: Draft, rollout: Rollout, region: Region): boolean {
  const { capacity } = draft.limits
  const lack = capacity && shortageFor(draft.state, capacity, region, rollout)
  if (!lack) return true
  if (drillHasCapacity(draft)) return false
  const [other] = lack.of === "memory" ? spareRegions(draft.state, regionPolicy(rollout).servers) : []
  const yielding = region.kept.length > 0 ? region : isStopping(draft.state) ? undefined : other
  if (yielding) {
    const because = `a new pool needs their capacity: ${lack.because}`
    draft.conclude({ type: "pools-released", region: yielding.name }, because)
    return false
  }
  if (rollout.phase.name === "queued" && rollout.phase.lacks?.of !== lack.of)
    draft.conclude(
      { type: "capacity-lacking", rollout: rollout.number, ...lack },
      `not enough capacity: ${lack.because}`,
    )
  return false
}

/** Kept pools give way to a job that waits for memory, but to an optional one only if it then fits. */
export function freeMemoryForJobs(draft: Draft, region: Region): void {
  const { memoryWaits = [], memoryOf = {} } = draft.limits.capacity ?? {}
  for (const { server, job, needed, free, isRequired } of memoryWaits) {
    const spare = spareRegions(draft.state, [server])
    const held = sumOf(
      spare.flatMap((one) => keptOn(one, [server])),
      ({ id }) => memoryOf[id] ?? 0,
    )
    if (spare[0]?.name !== region.name || isStopping(draft.state) || (!isRequired && free + held < needed))
      continue
    const because = `${job} needs their memory: it needs about ${mb(needed)}, and ${mb(free)} are free`
    draft.conclude({ type: "pools-released", region: region.name }, because)
    return
  }
}

/** The regions whose kept pools on these servers are not needed for a rollback or an experiment now; production last. */
const spareRegions = (app: Application, servers: readonly ServerName[]): readonly Region[] =>
  app.regions
    .filter((region) => {
      const active = activeIn(app, region)
      const isBusy = active !== undefined && (active.phase.name !== "queued" || active.purpose === "restore")
      return (
        keptOn(region, servers).length > 0 && !isBusy && !region.restore && !stableIn(app, region)?.suspicion
      )
    })
    .sort((a, b) => Number(a.policy.production) - Number(b.policy.production))

const keptOn = (region: Region, servers: readonly ServerName[]): readonly Instance[] =>
  Object.values(region.instances).filter(
    ({ pool, server }) => region.kept.includes(pool) && servers.includes(server),
  )

/** Whether memory is about to become free, which may be enough. */
const isStopping = (app: Application): boolean =>
  app.regions.some((region) =>
    Object.values(region.instances).some(
      (one) =>
        typeOf(one) === web &&
        !waitsForItsServer(app, one) &&
        (one.retired || !wantedPools(region).includes(one.pool)),
    ),
  )

/** Cancels a drill before any other capacity is freed; true while its instances are stopping. */
function drillHasCapacity(draft: Draft): boolean {
  cancelDrill(draft, "a rollout needs the capacity")
  const { drill } = draft.state
  const left = Object.values(drill?.place.instances ?? {})
  return left.some((instance) => !waitsForItsServer(draft.state, instance))
}

/** Pauses for capacity without failing the release. */
export function holdForCapacity(draft: Draft, region: Region, pool: number): Hold | undefined {
  const because = refusedIn(draft, region, pool)
  return because === undefined
    ? undefined
    : {
        why: "no-capacity",
        because: `not enough capacity: ${because}`,
        until: undefined,
        then: "the rollout continues automatically when capacity is available",
        proposal: undefined,
        weight: "frozen",
      }
}

/** Why a server is rejecting an instance of this pool for lack of capacity, if it is. */
export function refusedIn(draft: Draft, region: Region, pool: number): string | undefined {
  const refused = draft.limits.capacity?.refused ?? {}
  return runningIn(region)
    .filter((one) => one.pool === pool && !one.retired)
    .map(({ id }) => refused[id])
    .find((because) => because !== undefined)
}
