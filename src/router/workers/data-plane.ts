import type { RouteTable } from "../../protocol/route-table.ts"
import type { Stats } from "../../protocol/router.ts"
import type { HealthMarks } from "../control/health-checks.ts"
import type { InstanceStatus } from "../proxy/instance.ts"
import type { ReverseProxy } from "../proxy/reverse-proxy.ts"
import type { Listeners, WantedListener } from "./listeners.ts"

/**
 * Listeners that are open for a table which is not applied yet; the change is applied as a whole or not at
 * all.
 */
export type PreparedTable = {
  /** The address of each route after the commit. */
  readonly addresses: ReadonlyMap<string, string>
  /** Why shared listeners cannot be opened, by name. */
  readonly failed: ReadonlyMap<string, string>
  /** Resolves once no new request uses the previous table. */
  readonly commit: (routes: readonly RouteTable[]) => Promise<void>
  readonly abandon: () => Promise<void>
}

/** The processes that carry the traffic: this one, or its workers. */
export interface DataPlane {
  /**
   * Process ids of all workers, including those that are about to exit; empty when this process carries the
   * traffic.
   */
  readonly pids: readonly number[]
  /** The current address of each route. */
  readonly addresses: ReadonlyMap<string, string>
  /** Opens the listeners of a table. Throws a RpcError that names an address in use. */
  prepare(wanted: readonly WantedListener[]): Promise<PreparedTable>
  /** Applies new routes to the open listeners. Resolves once all workers use them. */
  apply(routes: readonly RouteTable[]): Promise<void>
  /** In-flight requests in all workers, including those that are about to exit. */
  inFlight(instance: string): Promise<number>
  /** Milliseconds since an instance lost its last weight. */
  weightlessFor(instance: string): Promise<number>
  /** New requests of these routes wait until the next table is applied, at most so many milliseconds. */
  hold(routes: readonly string[], forMs: number): Promise<void>
  /**
   * The number of in-flight requests on these instances, without tunnels and event streams, which may never
   * end.
   */
  requestsOn(instances: readonly string[]): Promise<number>
  /** Aborts all in-flight requests on an instance. */
  cut(instance: string): Promise<void>
  /** Sets the results of health checks; instances without a mark are healthy. */
  mark(marks: HealthMarks): Promise<void>
  instances(): Promise<Readonly<Record<string, InstanceStatus>>>
  /** With `apps`, routes of other applications may be left out. */
  stats(apps?: readonly string[]): Promise<Stats>
  /** Replaces all workers, one after the other; returns their number, 0 for a single process. */
  replace(): Promise<number>
  /** Stops accepting clients and finishes in-flight requests, within the time limit. */
  drain(): Promise<void>
  /** Aborts all requests immediately. */
  destroy(): void
}

/** Carries all traffic in this process. */
export class LocalDataPlane implements DataPlane {
  readonly pids = []
  readonly #proxy: ReverseProxy
  readonly #listeners: Listeners

  constructor(proxy: ReverseProxy, listeners: Listeners) {
    this.#proxy = proxy
    this.#listeners = listeners
  }

  get addresses(): ReadonlyMap<string, string> {
    return this.#listeners.addresses
  }

  async prepare(wanted: readonly WantedListener[]): Promise<PreparedTable> {
    const prepared = await this.#listeners.prepare(wanted)
    return {
      addresses: prepared.addresses,
      failed: prepared.failed,
      commit: async (routes) => {
        this.#proxy.apply(routes)
        prepared.commit()
      },
      abandon: async () => prepared.abandon(),
    }
  }

  async apply(routes: readonly RouteTable[]): Promise<void> {
    this.#proxy.apply(routes)
  }

  async inFlight(instance: string): Promise<number> {
    return this.#proxy.inFlight(instance)
  }

  async weightlessFor(instance: string): Promise<number> {
    return this.#proxy.weightlessFor(instance)
  }

  async hold(routes: readonly string[], forMs: number): Promise<void> {
    this.#proxy.hold(routes, forMs)
  }

  async requestsOn(instances: readonly string[]): Promise<number> {
    return this.#proxy.requestsOn(instances)
  }

  async cut(instance: string): Promise<void> {
    this.#proxy.cut(instance)
  }

  async mark(marks: HealthMarks): Promise<void> {
    this.#proxy.mark(marks)
  }

  async instances(): Promise<Readonly<Record<string, InstanceStatus>>> {
    return this.#proxy.instances()
  }

  async stats(apps?: readonly string[]): Promise<Stats> {
    return this.#proxy.stats(apps)
  }

  async replace(): Promise<number> {
    return 0
  }

  async drain(retiring = false, goodbye?: number): Promise<void> {
    this.#listeners.close()
    await this.#proxy.drain(retiring, goodbye)
  }

  destroy(): void {
    this.#listeners.close()
    this.#proxy.destroy()
  }
}
