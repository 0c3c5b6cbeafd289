import { setTimeout as sleep } from "node:timers/promises"
import { formatAddress, parseAddress } from "../../lib/address.ts"
import { errorText } from "../../lib/error-text.ts"
import { SerialQueue } from "../../lib/serial-queue.ts"
import type { RouteTable } from "../../protocol/route-table.ts"
import type { RouteStats, Stats } from "../../protocol/router.ts"
import { freePort } from "../control/free-port.ts"
import type { HealthMarks } from "../control/health-checks.ts"
import { mergeRoutes } from "../control/stats.ts"
import type { Log } from "../log.ts"
import type { InstanceStatus } from "../proxy/instance.ts"
import type { Limits } from "../proxy/limits.ts"
import type { DataPlane, PreparedTable } from "./data-plane.ts"
import type { InheritedSocket } from "./inherited-sockets.ts"
import type { WantedListener } from "./listeners.ts"
import type { TlsFiles } from "./secure-server.ts"
import { WorkerProcess } from "./worker-process.ts"

const pollIntervalMs = 1_000
/** The least time between two starts of failing workers, in ms. */
const restartDelay = 250

export type WorkerPoolOptions = {
  readonly size: number
  readonly limits: Limits
  readonly tls: TlsFiles | undefined
  /** The folder of the access logs. */
  readonly accessLogs: string | undefined
  /** The folder with the certificates of host names. */
  readonly certificates?: string | undefined
  readonly boot: string
  readonly log: Log
  readonly inherited?: readonly InheritedSocket[] | undefined
  /** The control socket of the next router, which workers wait for when this process is gone. */
  readonly successor?: string | undefined
}

/**
 * Several workers that share the listening sockets. A swap is complete once all workers use the new table.
 */
export class WorkerPool implements DataPlane {
  readonly #parts: WorkerPoolOptions
  /** All workers that may still have in-flight requests. */
  readonly #alive = new Set<WorkerProcess>()
  readonly #serving = new Set<WorkerProcess>()
  #wanted: readonly WantedListener[] = []
  #routes: readonly RouteTable[] = []
  #marks: HealthMarks = { failing: [], unproven: [] }
  #addresses: ReadonlyMap<string, string> = new Map()
  /** Counts of workers that have exited. */
  #before: Readonly<Record<string, RouteStats>> = {}
  readonly #queue = new SerialQueue()
  #ending = false
  readonly #timer: NodeJS.Timeout

  private constructor(parts: WorkerPoolOptions) {
    this.#parts = parts
    // Regular reading keeps most counts of a worker that ends suddenly.
    this.#timer = setInterval(() => void this.stats().catch(() => undefined), pollIntervalMs)
  }

  static async start(parts: WorkerPoolOptions): Promise<WorkerPool> {
    const dataPlane = new WorkerPool(parts)
    await Promise.all(Array.from({ length: parts.size }, () => dataPlane.#hire()))
    return dataPlane
  }

  get pids(): readonly number[] {
    return [...this.#alive].flatMap(({ pid }) => (pid === undefined ? [] : [pid]))
  }

  get addresses(): ReadonlyMap<string, string> {
    return this.#addresses
  }

  /**
   * Blocks other changes until it is committed or abandoned, so that no new worker starts with the old table.
   */
  async prepare(requested: readonly WantedListener[]): Promise<PreparedTable> {
    const release = await this.#takeTurn()
    const workers = [...this.#serving]
    try {
      const wanted = await Promise.all(requested.map((one) => this.#withPort(one)))
      const reported = await Promise.allSettled(
        workers.map((worker) => worker.call({ verb: "prepare", wanted })),
      )
      const refused = reported.find((one) => one.status === "rejected")
      if (refused) {
        await Promise.all(workers.map((worker) => worker.call({ verb: "abandon" }).catch(() => undefined)))
        throw refused.reason
      }
      const failed = new Map(
        reported.flatMap((one) =>
          one.status === "fulfilled" ? ((one.value ?? []) as [string, string][]) : [],
        ),
      )
      const open = wanted.filter(({ route }) => !failed.has(route))
      const addresses = new Map(open.map(({ route, listen }) => [route, listen]))
      return {
        addresses,
        failed,
        commit: async (routes) => {
          this.#wanted = wanted
          this.#routes = routes
          this.#addresses = addresses
          // A worker that is about to exit may still receive requests on connections that it keeps open.
          const others = [...this.#alive].filter((worker) => !workers.includes(worker))
          await Promise.all([
            ...workers.map((worker) => worker.call({ verb: "commit", routes })),
            ...others.map((worker) => worker.call({ verb: "apply", routes })),
          ]).finally(release)
        },
        abandon: async () => {
          await Promise.all(workers.map((worker) => worker.call({ verb: "abandon" }))).finally(release)
        },
      }
    } catch (error) {
      release()
      throw error
    }
  }

  async apply(routes: readonly RouteTable[]): Promise<void> {
    const release = await this.#takeTurn()
    this.#routes = routes
    await Promise.all(this.#send((worker) => worker.call({ verb: "apply", routes }))).finally(release)
  }

  async inFlight(instance: string): Promise<number> {
    const all = await Promise.all(
      this.#send<number>((worker) => worker.call({ verb: "in-flight", instance })),
    )
    return all.reduce<number>((sum, one) => sum + (one ?? 0), 0)
  }

  async weightlessFor(instance: string): Promise<number> {
    const all = await Promise.all(
      this.#send<number>((worker) => worker.call({ verb: "weightless-for", instance })),
    )
    return Math.max(0, ...all.map((one) => one ?? 0))
  }

  async hold(routes: readonly string[], forMs: number): Promise<void> {
    await Promise.all(this.#send((worker) => worker.call({ verb: "hold", routes, forMs })))
  }

  async requestsOn(instances: readonly string[]): Promise<number> {
    const all = await Promise.all(
      this.#send<number>((worker) => worker.call({ verb: "requests-on", instances })),
    )
    return all.reduce<number>((sum, one) => sum + (one ?? 0), 0)
  }

  async cut(instance: string): Promise<void> {
    await Promise.all(this.#send((worker) => worker.call({ verb: "cut", instance })))
  }

  async mark(marks: HealthMarks): Promise<void> {
    this.#marks = marks
    await Promise.all(this.#send((worker) => worker.call({ verb: "mark", marks })))
  }

  async instances(): Promise<Readonly<Record<string, InstanceStatus>>> {
    const sum: Record<string, InstanceStatus> = {}
    const all = await Promise.all(
      this.#send<Record<string, InstanceStatus>>((worker) => worker.call({ verb: "instances" })),
    )
    for (const seen of all) {
      for (const [id, one] of Object.entries(seen ?? {})) {
        const known = sum[id]
        sum[id] = {
          inFlight: (known?.inFlight ?? 0) + one.inFlight,
          ejected: (known?.ejected ?? false) || one.ejected,
          failing: (known?.failing ?? false) || one.failing,
          unreadable: known?.unreadable ?? one.unreadable,
        }
      }
    }
    return sum
  }

  async stats(): Promise<Stats> {
    await Promise.all([...this.#alive].map((worker) => worker.count()))
    const live = [...this.#alive].map((worker) => worker.counted)
    return { boot: this.#parts.boot, at: Date.now(), routes: mergeRoutes([this.#before, ...live]) }
  }

  async replace(): Promise<number> {
    const old = [...this.#serving]
    for (const worker of old) {
      await this.#hire()
      this.#serving.delete(worker)
      void this.#retire(worker, true)
    }
    return old.length
  }

  async drain(): Promise<void> {
    this.#ending = true
    this.#serving.clear()
    await Promise.all([...this.#alive].map((worker) => this.#retire(worker, false)))
    clearInterval(this.#timer)
  }

  destroy(): void {
    this.#ending = true
    clearInterval(this.#timer)
    for (const worker of this.#alive) worker.kill()
  }

  #send<T>(query: (worker: WorkerProcess) => Promise<unknown>): Promise<T | undefined>[] {
    return [...this.#alive].map((worker) => query(worker) as Promise<T | undefined>)
  }

  /** Starts a worker, which serves once it has the same state as the others. */
  async #hire(): Promise<void> {
    const { limits, tls, certificates, accessLogs, size, inherited = [], successor } = this.#parts
    const worker = new WorkerProcess((ended) => this.#ended(ended), inherited)
    const { sockets } = worker
    this.#alive.add(worker)
    await worker.call({
      verb: "begin",
      limits: shareOf(limits, size),
      tls,
      certificates,
      accessLogs,
      sockets,
      successor,
    })
    const release = await this.#takeTurn()
    try {
      await worker.call({ verb: "mark", marks: this.#marks })
      await worker.call({ verb: "join", wanted: this.#wanted, routes: this.#routes })
      if (!worker.isOver) this.#serving.add(worker)
    } finally {
      release()
    }
  }

  async #retire(worker: WorkerProcess, retiring: boolean): Promise<void> {
    worker.retiring = true
    // A replacement and the router's end may both ask a worker to drain; its first response counts.
    await worker.call({ verb: "drain", retiring }).then(
      (last) => worker.take(last as Stats | undefined),
      () => undefined,
    )
    await worker.over
  }

  #ended(worker: WorkerProcess): void {
    this.#alive.delete(worker)
    const wasServing = this.#serving.delete(worker)
    const named = new Set(this.#routes.map(({ route }) => route))
    const kept = Object.entries(mergeRoutes([this.#before, worker.counted])).filter(([name]) =>
      named.has(name),
    )
    this.#before = Object.fromEntries(
      kept.map(([name, route]) => [name, withoutFlights(route, this.#routes)]),
    )
    if (worker.retiring || this.#ending) return
    this.#parts.log("error", "a router worker exited unexpectedly; starting a replacement", {
      pid: worker.pid,
    })
    void this.#again(wasServing ? 0 : restartDelay)
  }

  async #again(after: number): Promise<void> {
    await sleep(after)
    if (this.#ending) return
    await this.#hire().catch((error: unknown) => {
      this.#parts.log("error", "a router worker failed to start", {
        because: errorText(error),
      })
    })
  }

  /** Chosen here, so that a route that asks for any free port gets the same one in every worker. */
  async #withPort(want: WantedListener): Promise<WantedListener> {
    const parsed = parseAddress(want.listen)
    if (parsed?.port !== 0) return want
    const before = this.#wanted.find(({ route }) => route === want.route)
    // A route that changed between HTTP and TLS cannot share its former port.
    const known = before?.plain === want.plain ? before?.listen : undefined
    const knownHost = known === undefined ? undefined : parseAddress(known)?.host
    if (known !== undefined && knownHost === parsed.host) return { ...want, listen: known }
    const port = await freePort(parsed.host, want.port)
    return { ...want, listen: formatAddress({ host: parsed.host, port }) }
  }

  #takeTurn(): Promise<() => void> {
    return new Promise((begin) => void this.#queue.run(() => new Promise<void>((end) => begin(end))))
  }
}

/** The router's limits, divided among its workers. */
const shareOf = (limits: Limits, size: number): Limits => ({
  ...limits,
  mostClients: Math.ceil(limits.mostClients / size),
  mostClientsPerAddress: Math.ceil(limits.mostClientsPerAddress / size),
  mostInFlight: Math.ceil(limits.mostInFlight / size),
  mostHeld: Math.ceil(limits.mostHeld / size),
  mostMirrored: Math.ceil(limits.mostMirrored / size),
})

/** Removes in-flight requests, for the worker has exited, and instances that no table names. */
function withoutFlights(route: RouteStats, routes: readonly RouteTable[]): RouteStats {
  const named = new Set(
    routes.flatMap((one) => one.pools.flatMap((pool) => pool.instances.map(({ id }) => id))),
  )
  const pools = Object.entries(route.pools).map(([pool, instances]) => [
    pool,
    Object.fromEntries(
      Object.entries(instances)
        .filter(([id]) => named.has(id))
        .map(([id, counters]) => [id, { ...counters, inFlight: 0 }]),
    ),
  ])
  const endpoints = Object.entries(route.endpoints ?? {}).filter(([pool]) =>
    Object.keys(route.pools[pool] ?? {}).some((id) => named.has(id)),
  )
  return {
    ...route,
    pools: Object.fromEntries(pools),
    endpoints: route.endpoints && Object.fromEntries(endpoints),
  }
}
