import { swappedIn } from "../../core/instances/swap.ts"
import { recentFor } from "../../core/judge/history/assess.ts"
import { largestCounts } from "../../core/model/counts.ts"
import { type ProcessPoint, resourceNames, type WorkerPeriod } from "../../core/model/history.ts"
import type { RegionName, RolloutNumber } from "../../core/model/ids.ts"
import type { Counts } from "../../core/model/signals.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { Application } from "../../core/state/application.ts"
import { typeOf, web } from "../../core/state/process-types.ts"
import { logsRepeats } from "../../core/state/suspicion.ts"
import { recordsFor } from "../../core/watch/watch.ts"
import type { AgentInstance } from "../../ports/agent.ts"
import { trafficResolution } from "../../ports/traffic-history.ts"
import { LogTails } from "../analysis/log-tails.ts"
import type { ClusterView } from "../cluster/cluster-view.ts"
import type { Dependencies } from "../dependencies.ts"
import { withTimeout } from "../with-timeout.ts"

type Parts = Pick<Dependencies, "agents" | "clock" | "pace">

/** The running instances of one process type of one pool. */
type Group = {
  readonly pool: RolloutNumber
  readonly process: string
  readonly region: RegionName
  readonly instances: readonly AgentInstance[]
}

/** The errors that one process type of a pool has logged since the previous reading. */
export type LogReading = {
  readonly process: string
  readonly region: RegionName
  readonly pool: RolloutNumber
  readonly at: Instant
  readonly errors: Counts
}

/** All instances run the same code, so the logs of a few are enough. */
const maxLogs = 4

const maxSignatures = 3

/** An instance is read from when it is ready, which may be this long after its start. */
const startTime: Duration = 30_000

/** A resource that has changed by less than this share needs no new point. */
const minChange = 0.02

/** Keeps a record of an unchanging process within the retention period. */
const heartbeat: Duration = 6 * 3_600_000

/** Records the resources of one application's serving processes, and the errors that they log. */
export class ProcessRecorder {
  readonly #parts: Parts
  #logs: LogTails | undefined
  /** By pool and process type. */
  #groups = new Map<
    string,
    { readonly point: ProcessPoint; readonly errors: Counts; readonly logSizes: string }
  >()
  #periods = new Map<RegionName, readonly WorkerPeriod[]>()
  #readings: LogReading[] = []
  #readAt: Instant | undefined

  constructor(parts: Parts) {
    this.#parts = parts
  }

  recent(region: RegionName): readonly WorkerPeriod[] {
    return this.#periods.get(region) ?? []
  }

  takeReadings(): readonly LogReading[] {
    return this.#readings.splice(0)
  }

  /** Takes one reading, and returns the points that are worth storing: at most one per minute and process type. */
  async read(
    state: Application,
    { servers }: ClusterView,
    signal: AbortSignal,
  ): Promise<readonly ProcessPoint[]> {
    const at = this.#parts.clock.now()
    const from = this.#readAt ?? at
    this.#readAt = at
    const readsLogs = recordsFor(state, "log_errors")
    const known = this.#groups
    this.#groups = new Map()
    const points: ProcessPoint[] = []
    const periods = new Map<RegionName, WorkerPeriod[]>()
    for (const group of groupsOf(state, servers)) {
      const { pool, process, region, instances } = group
      const key = `${pool}/${process}`
      const before = known.get(key)
      const logSizes = instances.map(({ id, logSize }) => `${id} ${logSize ?? at}`).join()
      const read = !readsLogs
        ? undefined
        : logSizes === before?.logSizes
          ? {}
          : await this.#errors(group, servers, from < at ? from : undefined, signal)
      const logged = process === web ? undefined : read
      const hasRepeats = process === web && logsRepeats(state.rollouts[pool] ?? {}, from)
      if (read && !hasRepeats) this.#readings.push({ region, pool, process, at, errors: read })
      if (logged && from < at)
        periods.set(region, [...(periods.get(region) ?? []), { from, to: at, process, errors: logged }])
      const errors = largestCounts([before?.errors ?? {}, logged ?? {}], maxSignatures)
      const point = pointOf(group, at, errors)
      const isDue = !before || isWorthStoring(point, before.point)
      if (isDue) points.push(point)
      this.#groups.set(key, {
        logSizes,
        ...(isDue ? { point, errors: {} } : { point: before.point, errors }),
      })
    }
    for (const { name } of state.regions) {
      const all = [...this.recent(name).filter(({ to }) => at - to < recentFor), ...(periods.get(name) ?? [])]
      if (all.length > 0) this.#periods.set(name, all)
      else this.#periods.delete(name)
    }
    return points
  }

  /** The errors of the whole group, estimated from some of its logs; undefined if they cannot be read. */
  async #errors(
    { process, instances }: Group,
    servers: ClusterView["servers"],
    readBefore: Instant | undefined,
    signal: AbortSignal,
  ): Promise<Counts | undefined> {
    const { agents, clock, pace } = this.#parts
    this.#logs ??= new LogTails(agents)
    const logs = this.#logs
    logs.forgetEnded(servers)
    const ids = instances.slice(0, maxLogs).map(({ id }) => id)
    // A worker takes its first jobs at once, and their errors may be all that an experiment gets.
    for (const { id, startedAt } of process === web ? [] : instances.slice(0, maxLogs))
      if (readBefore !== undefined && startedAt > readBefore - startTime) logs.readFromStart(id)
    // The loop reports an unreachable server.
    const errors = await withTimeout(clock, pace.call, signal, (limit) =>
      logs.newErrors(ids, servers, limit),
    ).catch(() => undefined)
    const scaled = Object.entries(errors ?? {}).map(([signature, count]) => [
      signature,
      Math.round((count * instances.length) / ids.length),
    ])
    return errors && Object.fromEntries(scaled)
  }
}

/** Kept pools are idle, so they say nothing about their release. */
function groupsOf(state: Application, servers: ClusterView["servers"]): readonly Group[] {
  const reports = new Map(
    [...servers.values()].flatMap(({ instances }) => instances.map((one) => [one.id, one] as const)),
  )
  return state.regions.flatMap((place) => {
    const { name: region, instances, stable, active } = place
    const pools = [stable, active, swappedIn(state, place)?.number]
    const running = Object.values(instances).filter(
      ({ pool, state, retired }) => pools.includes(pool) && state !== "starting" && !retired,
    )
    return [...Map.groupBy(running, (instance) => `${instance.pool}/${typeOf(instance)}`).values()].flatMap(
      (members) => {
        const [first] = members
        const reported = members.flatMap(({ id }) => reports.get(id) ?? [])
        return first && reported.length > 0
          ? [{ region, pool: first.pool, process: typeOf(first), instances: reported }]
          : []
      },
    )
  })
}

function pointOf({ pool, process, instances }: Group, at: Instant, errors: Counts): ProcessPoint {
  const startedAt = Math.min(...instances.map((instance) => instance.startedAt))
  // Instances that a later step has added would make a leak look like a recovery.
  const oldest = instances.filter((instance) => instance.startedAt - startedAt <= (at - startedAt) / 10)
  const median = (read: (instance: AgentInstance) => number | undefined): number | undefined => {
    const values = oldest.flatMap((instance) => read(instance) ?? []).sort((a, b) => a - b)
    return values[Math.floor((values.length - 1) / 2)]
  }
  return {
    pool,
    process,
    at,
    startedAt,
    memory: median(({ memory }) => memory && Math.round(memory / 1024 ** 2)),
    files: median(({ openFiles }) => openFiles),
    connections: median(({ connections }) => connections),
    ...(Object.keys(errors).length > 0 && { errors }),
  }
}

function isWorthStoring(point: ProcessPoint, stored: ProcessPoint): boolean {
  const elapsed = point.at - stored.at
  if (elapsed < trafficResolution) return false
  const hasChanged = resourceNames.some(
    (name) => Math.abs((point[name] ?? 0) - (stored[name] ?? 0)) > minChange * (stored[name] ?? 0),
  )
  return (
    hasChanged || point.errors !== undefined || point.startedAt !== stored.startedAt || elapsed >= heartbeat
  )
}
