import type { Digest } from "../src/core/model/ids.ts"
import type { ServiceSpec } from "../src/core/model/services.ts"
import type { GroupSpec, InstanceSpec, JobOfKind, JobSpec, RouteSpec } from "../src/core/state/effects.ts"
import type { JobOutcome } from "../src/core/state/input.ts"
import type {
  AgentChanges,
  AgentFolder,
  AgentInstance,
  AgentResult,
  Observed,
  Pruned,
} from "../src/ports/agent.ts"
import type { RouterCounters } from "../src/ports/counters.ts"
import type { Applied, Fence, Released } from "../src/ports/router.ts"
import { MemoryServices } from "../src/testing/memory-services.ts"
import { MemoryStorage } from "../src/testing/memory-storage.ts"
import { startGroup } from "./container-group.ts"
import { addressOf, responds, restartsOf, type SimInstance, stateOf } from "./instance.ts"
import type { SimJob, Work } from "./job.ts"
import { Platform } from "./platform.ts"
import type { Chance } from "./random.ts"
import type { MetricsLie, Nature } from "./scenario.ts"
import type { Timeline } from "./timeline.ts"
import { Traffic } from "./traffic.ts"

type Table = { readonly epoch: number; readonly generation: number; readonly routes: readonly RouteSpec[] }

/** The time that a scheduled or one-off command takes to exit once it is stopped. */
const stopGrace = 2_000

const refused = (because: string): { readonly kind: "refused"; readonly because: string } => ({
  kind: "refused",
  because,
})

/** A model of one server with its agent, router and instances, which keeps the promises of the real ones. */
export class Server {
  readonly name: string
  readonly instances = new Map<string, SimInstance>()
  readonly released = new Set<string>()
  /** Instances that were lost together with their host. */
  readonly lost = new Set<string>()
  readonly jobs = new Map<string, SimJob>()
  readonly services = new MemoryServices()
  readonly storage = new MemoryStorage()
  /** The only application whose data folders are modelled. */
  appWithFolders: string | undefined
  /** Set if instances are groups of containers. */
  containersKilledUntil: number | undefined
  moveProblem: string | undefined
  readonly pruned = new Set<Digest>()
  tables: Readonly<Record<string, Table>> = {}
  readonly epochs = new Map<string, number>()
  readonly #lastSeen = new Map<string, { readonly essential: Essential; readonly changedIn: number }>()
  /** Each table's routes as text, made once. */
  readonly #essentials = new WeakMap<Table, string>()
  #shown:
    | { readonly tables: Server["tables"]; readonly released: number; readonly state: Observed["router"] }
    | undefined
  #observations = 0
  readonly traffic: Traffic
  /** Absent unless pools run as managed groups. */
  platform: Platform | undefined
  /** Takes over the jobs whose outcome depends on the world at their end. */
  workOf: (job: JobSpec) => Work | undefined = () => undefined
  observer: { instanceStarted(instance: SimInstance): void; jobStarted(job: SimJob): void } | undefined
  #startedJobs = 0
  routerProblem: string | undefined
  metricsLie: MetricsLie | undefined
  /** The start of the wrong metrics. */
  lieSince = 0
  readonly #now: () => number
  readonly #timeline: Timeline
  readonly #chance: Chance
  readonly #natureOf: (commit: string) => Nature

  constructor(name: string, timeline: Timeline, chance: Chance, natureOf: (commit: string) => Nature) {
    const now = (): number => timeline.now
    this.name = name
    this.#now = now
    this.#timeline = timeline
    this.#chance = chance
    this.#natureOf = natureOf
    this.traffic = new Traffic((id) => {
      const known = this.instances.get(id)
      return known && { nature: known.nature, responds: responds(known, now()) }
    })
  }

  manageGroups(): void {
    this.platform = new Platform({
      instances: this.instances,
      launch: (app, spec, id) => this.#launch(app, { ...spec, id }, spec.id),
      stop: (id) => this.#stop(id),
      evict: (id) => this.forget(id),
    })
  }

  fence(app: string, epoch: number): AgentResult {
    const stale = this.#stale(app, epoch)
    if (stale) return refused(stale)
    this.#router()
    const table = this.tables[app]
    if (!table || epoch > table.epoch)
      this.tables = { ...this.tables, [app]: { epoch, generation: 0, routes: table?.routes ?? [] } }
    this.epochs.set(app, epoch)
    return { kind: "done" }
  }

  /** The applications that changed since a mark. Like a real agent, it compares with the last question. */
  news(since: string | undefined): AgentChanges {
    this.#observations++
    this.platform?.converge()
    const now = this.#now()
    const seen = new Map<string, (number | string)[]>()
    const of = (app: string): (number | string)[] => {
      let known = seen.get(app)
      if (!known) {
        known = []
        seen.set(app, known)
      }
      return known
    }
    for (const instance of this.instances.values())
      if (!instance.stopped)
        of(instance.app).push(
          instance.serial,
          stateOf(instance, now),
          instance.differences.length + restartsOf(instance, now),
        )
    for (const { app, id, revision, size } of this.platform?.observe() ?? []) of(app).push(id, revision, size)
    for (const service of this.services.list()) of(service.app).push(JSON.stringify(service))
    for (const folder of this.#folders()) of(folder.app).push(JSON.stringify(folder))
    for (const { serial, app, endsAt } of this.jobs.values()) of(app).push(-serial, endsAt <= now ? 1 : 0)
    if (this.routerProblem === undefined)
      for (const [app, table] of Object.entries(this.tables)) of(app).push(this.#essentialOf(table))
    for (const app of [...this.#lastSeen.keys()]) if (!seen.has(app)) seen.set(app, [])
    for (const [app, essential] of seen) {
      const last = this.#lastSeen.get(app)
      if (!same(last?.essential, essential))
        this.#lastSeen.set(app, { essential, changedIn: this.#observations })
    }
    const mark = `${this.#observations}`
    if (since === undefined) return { mark, changed: "all" }
    const changed: string[] = []
    for (const [app, { changedIn }] of this.#lastSeen) if (changedIn > Number(since)) changed.push(app)
    return { mark, changed }
  }

  #essentialOf(table: Table): string {
    const known = this.#essentials.get(table)
    if (known !== undefined) return known
    const { epoch, routes } = table
    const pools = routes.flatMap((route) => route.pools.map((pool) => ({ route: route.route, ...pool })))
    const reported = pools.map(({ route, pool, weight, instances }) =>
      [route, pool, weight, instances.map(({ id }) => id)].join(" "),
    )
    const made = [epoch, ...reported].join(" ")
    this.#essentials.set(table, made)
    return made
  }

  observe(apps: readonly string[]): Observed {
    const now = this.#now()
    this.platform?.converge()
    const instances: AgentInstance[] = []
    for (const instance of this.instances.values())
      if (!instance.stopped && apps.includes(instance.app)) instances.push(this.#seen(instance, now))
    const jobs: Observed["jobs"][number][] = []
    for (const { job, app, startedAt, endsAt, outcome, work } of this.jobs.values()) {
      if (!apps.includes(app)) continue
      const ended = endsAt <= now
      const state = ended ? "ended" : "running"
      jobs.push({
        ...{ id: job.id, app, state, startedAt, outcome: ended ? outcome : undefined },
        ...(work && job.kind !== "task" && job.kind !== "move-region" && !ended && { isDisposable: true }),
        ...(job.kind === "task" && ended && outcome?.kind === "passed" && { exitCode: 0 }),
      })
    }
    return {
      server: this.name,
      at: now,
      instances,
      groups: this.platform?.observe().filter(({ app }) => apps.includes(app)),
      services: this.services.list().filter(({ app }) => apps.includes(app)),
      ...(this.appWithFolders && { dataFolders: this.#folders().filter(({ app }) => apps.includes(app)) }),
      jobs,
      router: this.routerProblem === undefined ? this.#routerState() : undefined,
      routerProblem: this.routerProblem,
      diskFree: 1e12,
    }
  }

  #folders(): readonly AgentFolder[] {
    const app = this.appWithFolders
    return app === undefined ? [] : this.storage.survey().map((folder) => ({ ...folder, app }))
  }

  putSource(fence: Fence): AgentResult {
    const stale = this.#guard(fence)
    return stale ? refused(stale) : { kind: "done" }
  }

  runJob(fence: Fence, job: JobSpec): AgentResult {
    const stale = this.#guard(fence)
    if (stale) return refused(stale)
    if (this.jobs.has(job.id)) return { kind: "done" }
    // Like the agent, it runs one move at a time, and remembers only the latest.
    if (job.kind === "move-region") {
      if (this.#moves().some(({ endsAt }) => endsAt > this.#now())) return { kind: "done" }
      this.forgetMoves()
    }
    const started = this.#start(fence.app, job)
    this.jobs.set(job.id, started)
    this.observer?.jobStarted(started)
    return { kind: "done" }
  }

  #start(app: string, job: JobSpec): SimJob {
    const now = this.#now()
    const started = { serial: ++this.#startedJobs, job, app, startedAt: now }
    const work = job.kind === "move-region" ? this.#move(app, job, started.serial) : this.workOf(job)
    if (work) {
      const running = { ...started, endsAt: Number.POSITIVE_INFINITY, outcome: undefined, work }
      if (work.forMs !== undefined) this.#timeline.in(work.forMs, () => this.#finish(running, work))
      return running
    }
    if (job.kind === "verify-backup" || job.kind === "move-region")
      throw new Error(`a simulated server has no outcome for a job of the kind ${job.kind}`)
    const nature = this.#natureOf(
      job.kind === "build"
        ? job.commit
        : job.kind === "test" || job.kind === "explore"
          ? job.release
          : job.instance.release,
    )
    const outcome = outcomeOf(job, nature)
    // An artifact may be built again after its application was removed and added.
    if (outcome.kind === "built") this.pruned.delete(outcome.digest)
    return {
      ...started,
      endsAt: now + 500 + this.#chance.between(`job:${job.id}`, 0, job.kind === "task" ? 6_000 : 1500),
      outcome,
    }
  }

  /** It renames the folders first, and the services a while later. */
  #move(app: string, job: JobOfKind<"move-region">, serial: number): Work {
    const { id, from, to, delay } = job
    const half = this.#chance.between(`job:${id}`, 100, 1_500)
    let outcome: JobOutcome | undefined
    this.#timeline.in(delay + half, () => {
      if (this.jobs.get(id)?.serial === serial) outcome = this.storage.move(job)
      return "unheard"
    })
    return {
      forMs: delay + 2 * half,
      end: () => {
        if (this.moveProblem) return { kind: "failed", because: this.moveProblem }
        if (outcome?.kind === "passed") this.services.move(app, from, to)
        return outcome
      },
    }
  }

  #moves(): readonly SimJob[] {
    return [...this.jobs.values()].filter(({ job }) => job.kind === "move-region")
  }

  forgetMoves(): void {
    for (const { job } of this.#moves()) this.jobs.delete(job.id)
  }

  #finish(running: SimJob, work: Work): "unheard" | false {
    const { id } = running.job
    if (this.jobs.get(id) !== running) return false
    const outcome = work.end()
    if (outcome) this.jobs.set(id, { ...running, endsAt: this.#now(), outcome })
    else this.jobs.delete(id)
    return "unheard"
  }

  stopTask(fence: Fence, id: string, because: string): AgentResult {
    const stale = this.#guard(fence)
    if (stale) return refused(stale)
    const known = this.jobs.get(id)
    if (!known || known.endsAt <= this.#now()) return { kind: "done" }
    const grace = known.work && known.job.kind === "task" ? stopGrace : 0
    const endsAt = Math.min(known.endsAt, this.#now() + grace)
    this.jobs.set(id, { ...known, endsAt, outcome: { kind: "failed", because } })
    known.work?.stop?.(because)
    return { kind: "done" }
  }

  /** Deletes artifacts that are neither on the list nor in use; nothing can start from them afterwards. */
  keepArtifacts(fence: Fence, keep: readonly Digest[] | "nothing"): Pruned {
    const stale = this.#guard(fence)
    if (stale) return refused(stale)
    const used = [...this.instances.values()].flatMap(({ stopped, spec }) => (stopped ? [] : [spec.digest]))
    const built = [...this.jobs.values()].flatMap(({ app, outcome, endsAt }) =>
      app === fence.app && outcome?.kind === "built" && endsAt <= this.#now() ? [outcome.digest] : [],
    )
    const going = built.filter((digest) => ![...keep, ...used, ...this.pruned].includes(digest))
    for (const digest of going) this.pruned.add(digest)
    return { kind: "done", removed: going.length, bytes: going.length, left: 0 }
  }

  startInstance(fence: Fence, spec: InstanceSpec): AgentResult {
    const stale = this.#guard(fence)
    if (stale) return refused(stale)
    if (this.pruned.has(spec.digest)) return refused(`there is no artifact ${spec.digest} on this server`)
    if (this.released.has(spec.id)) return refused(`${spec.id} was released; its id is never used again`)
    const known = this.instances.get(spec.id)
    if (known)
      return known.stopped
        ? refused(`${spec.id} ran before and ended; its id is never used again`)
        : { kind: "done" }
    this.#launch(fence.app, spec, undefined)
    return { kind: "done" }
  }

  applyService(fence: Fence, spec: ServiceSpec): AgentResult {
    const stale = this.#guard(fence)
    if (stale) return refused(stale)
    this.services.apply(fence.app, spec)
    return { kind: "done" }
  }

  applyGroup(fence: Fence, spec: GroupSpec): AgentResult {
    const refusal = this.#guard(fence) ?? this.#serving(spec.without)
    if (refusal) return refused(refusal)
    if (this.pruned.has(spec.digest) && !this.platform?.groups.has(spec.id))
      return refused(`there is no artifact ${spec.digest} on this server`)
    const newest = this.platform?.groups.get(spec.id)
    if (newest?.epoch === fence.epoch && spec.revision < newest.spec.revision)
      return refused(`revision ${spec.revision} of ${spec.id} is older than ${newest.spec.revision}`)
    this.platform?.apply(fence, spec)
    return { kind: "done" }
  }

  removeGroup(fence: Fence, id: string): AgentResult {
    const members = this.platform?.membersOf(id).map(({ spec }) => spec.id) ?? []
    const refusal = this.#guard(fence) ?? this.#serving(members)
    if (refusal) return refused(refusal)
    this.platform?.remove(id)
    return { kind: "done" }
  }

  #serving(ids: readonly string[]): string | undefined {
    if (ids.length > 0) this.#router()
    const serving = ids.find((id) => this.weightOn(id) > 0)
    return serving && `${serving} still receives traffic`
  }

  #launch(app: string, spec: InstanceSpec, group: string | undefined): void {
    const now = this.#now()
    const nature = this.#natureOf(spec.release)
    const slow = this.#chance.between(`start:${spec.id}`, 300, 2500)
    const lives = nature === "crashes" && !group ? now + slow + 200 : undefined
    const mounts = app === this.appWithFolders ? (this.storage.open(spec) ?? []) : []
    const instance: SimInstance = {
      mounts,
      serial: this.instances.size + 1,
      spec,
      app,
      group,
      restarts: 0,
      startedAt: now,
      readyAt: nature === "never-healthy" || nature === "crashes" ? Number.POSITIVE_INFINITY : now + slow,
      nature,
      endedAt: lives,
      stopped: false,
      unreadySince: 0,
      unreadyUntil: 0,
      differences: [],
      busyUntil: 0,
      ...(this.containersKilledUntil !== undefined &&
        startGroup(spec.id, nature, now, this.#chance, now < this.containersKilledUntil)),
    }
    this.instances.set(spec.id, instance)
    this.observer?.instanceStarted(instance)
  }

  stopInstance(fence: Fence, id: string): AgentResult {
    const stale = this.#guard(fence)
    if (stale) return refused(stale)
    const known = this.instances.get(id)
    if (known && known.app !== fence.app) return refused(`${id} belongs to another application`)
    if (!this.released.has(id))
      return refused(`${id} is not released by the router; users may still be on it`)
    this.#stop(id)
    return { kind: "done" }
  }

  #stop(id: string): void {
    const known = this.instances.get(id)
    if (!known || known.stopped) return
    known.endedAt ??= this.#now()
    known.stopped = true
  }

  setRoutes(fence: Fence, routes: readonly RouteSpec[]): Applied {
    const stale = this.#guard(fence)
    if (stale) return { kind: "refused", code: "stale", because: stale }
    this.#router()
    const { app, epoch, generation } = fence
    const known = this.tables[app]
    if (known && (epoch < known.epoch || (epoch === known.epoch && generation < known.generation)))
      return {
        kind: "refused",
        code: "stale",
        because: `generation ${generation} is older than ${known.generation}`,
      }
    const gone = routes
      .flatMap((r) => r.pools.flatMap((p) => p.instances))
      .find(({ id }) => this.released.has(id))
    if (gone) return { kind: "refused", code: "invalid", because: `${gone.id} was released` }
    this.#apply(app, { epoch, generation, routes })
    return { kind: "applied" }
  }

  releaseInstance(
    fence: Fence,
    id: string,
    drain: number,
  ): Released | { readonly kind: "refused"; readonly because: string } {
    const stale = this.#guard(fence)
    if (stale) return refused(stale)
    this.#router()
    if (this.released.has(id)) return { kind: "released" }
    const weight = this.weightOn(id)
    const instance = this.instances.get(id)
    if (weight > 0) return { kind: "busy", weight, inFlight: 1 }
    if (instance && instance.busyUntil > this.#now()) {
      instance.busyUntil = Math.min(instance.busyUntil, this.#now() + drain)
      return { kind: "busy", weight: 0, inFlight: 1 }
    }
    this.released.add(id)
    const without = (table: Table): Table => ({
      ...table,
      routes: table.routes.map((route) => ({
        ...route,
        pools: route.pools.map((pool) => ({
          ...pool,
          instances: pool.instances.filter((known) => known.id !== id),
        })),
      })),
    })
    this.tables = Object.fromEntries(Object.entries(this.tables).map(([app, table]) => [app, without(table)]))
    this.#follow()
    return { kind: "released" }
  }

  /** Removes every trace of an instance that was lost with its host. */
  forget(id: string): void {
    const instance = this.instances.get(id)
    if (!instance) return
    this.lost.add(id)
    instance.endedAt ??= this.#now()
    instance.stopped = true
  }

  counters(): RouterCounters {
    this.#router()
    if (this.metricsLie === "blind") throw new Error("the router does not answer on its counters")
    return this.traffic.counters(this.#now(), this.metricsLie ?? "none")
  }

  /** The largest weight of a pool that names it. */
  weightOn(id: string): number {
    let weight = 0
    for (const table of Object.values(this.tables))
      for (const route of table.routes)
        for (const pool of route.pools)
          if (pool.instances.some((known) => known.id === id)) weight = Math.max(weight, pool.weight)
    return weight
  }

  #apply(app: string, table: Table): void {
    const before = this.tables[app]
    this.tables = { ...this.tables, [app]: table }
    const after = weighted(table.routes)
    for (const id of weighted(before?.routes ?? [])) {
      const instance = after.has(id) ? undefined : this.instances.get(id)
      if (instance) instance.busyUntil = this.#now() + this.#chance.between(`flight:${id}`, 0, 1500)
    }
    this.#follow()
  }

  #follow(): void {
    this.traffic.follow(
      Object.values(this.tables).flatMap((table) => table.routes),
      this.#now(),
    )
  }

  #seen(instance: SimInstance, now: number): AgentInstance {
    const state = stateOf(instance, now)
    const ended = state === "ended"
    const subject = instance.fault === undefined ? "" : `its container ${instance.fault} `
    const exit = { code: 1, signal: undefined, because: `${subject}ended with exit code 1` }
    const hasAddress = instance.worksAt === undefined || now >= instance.readyAt
    const count = restartsOf(instance, now)
    return {
      ...(instance.group && { group: instance.group, crashes: count > 0 ? { count, exit } : undefined }),
      id: instance.spec.id,
      app: instance.app,
      state,
      address: hasAddress ? addressOf(instance) : undefined,
      ...(instance.isHung && state === "unready" && { unresponsive: true }),
      startedAt: instance.startedAt,
      exit: ended ? exit : undefined,
      memory: undefined,
      differences: instance.differences,
      probe: undefined,
    }
  }

  /** Cached, since it is read far more often than it changes. */
  #routerState(): Observed["router"] {
    const { tables } = this
    const released = this.released.size
    if (this.#shown?.tables !== tables || this.#shown.released !== released)
      this.#shown = { tables, released, state: this.#routerNow() }
    return this.#shown.state
  }

  #routerNow(): Observed["router"] {
    const routes = Object.values(this.tables).flatMap((table) => table.routes)
    return {
      pid: 1,
      apps: this.tables,
      listeners: Object.fromEntries(routes.map((route) => [route.route, "127.0.0.1:8080"])),
      inFlight: {},
      released: [...this.released],
      degraded: undefined,
    }
  }

  #router(): void {
    if (this.routerProblem !== undefined) throw new Error(this.routerProblem)
  }

  #guard(fence: Fence): string | undefined {
    const stale = this.#stale(fence.app, fence.epoch)
    if (stale) return stale
    this.epochs.set(fence.app, fence.epoch)
    return undefined
  }

  #stale(app: string, epoch: number): string | undefined {
    const known = this.epochs.get(app) ?? 0
    return epoch < known ? `epoch ${epoch} is older than ${known}` : undefined
  }
}

/** The facts whose change makes a report: which things exist, and their states. */
type Essential = readonly (number | string)[]

const same = (a: Essential | undefined, b: Essential): boolean =>
  a !== undefined && a.length === b.length && a.every((one, i) => one === b[i])

/** The instances with users by a table; no other application's table names them. */
function weighted(routes: readonly RouteSpec[]): ReadonlySet<string> {
  const ids = new Set<string>()
  for (const { pools } of routes)
    for (const { weight, instances } of pools) if (weight > 0) for (const { id } of instances) ids.add(id)
  return ids
}

function outcomeOf(job: JobSpec, nature: Nature): JobOutcome {
  if (job.kind === "build")
    return nature === "unbuildable"
      ? { kind: "failed", because: "exit code 2" }
      : { kind: "built", digest: `sha256:${job.commit.padEnd(64, "0")}`, bytes: 1 }
  return nature === "failing-test" ? { kind: "failed", because: "exit code 1" } : { kind: "passed" }
}
