import type { AppName } from "../../core/model/ids.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Agent } from "../../ports/agent.ts"
import type { RouterCounters } from "../../ports/counters.ts"
import type { ClusterView } from "../cluster/cluster-view.ts"
import { listedRouters, routesOn } from "../cluster/replicas.ts"
import type { ServerObserver } from "../cluster/server-observer.ts"
import type { ConditionSet } from "../condition-set.ts"
import type { Dependencies } from "../dependencies.ts"
import { CounterSum } from "./counter-sum.ts"
import { readRouters, sharedAddressProblem } from "./read-routers.ts"

/** The routers' counters, or the reason why there are none. */
export type CounterReading = RouterCounters | { readonly blind: string }

export type CounterSources = {
  readonly parts: Pick<Dependencies, "agents" | "clock">
  readonly observer: Pick<ServerObserver, "counters">
  readonly conditions: ConditionSet
  readonly cluster: () => ClusterView
}

/** Reads the request counters of one application from all routers that carry its traffic. */
export class CounterReader {
  readonly #app: AppName
  readonly #sources: CounterSources
  readonly #sum = new CounterSum()

  constructor(app: AppName, sources: CounterSources) {
    this.#app = app
    this.#sources = sources
  }

  async read(signal: AbortSignal): Promise<CounterReading> {
    const { parts, conditions } = this.#sources
    const primary = [...parts.agents.values()].find(({ instancesOnly }) => !instancesOnly)
    if (!primary) return { blind: "no server has a router to query" }
    try {
      const counters = await this.#counters(primary, signal)
      conditions.set({ kind: "sticky-address-shared" }, sharedAddressProblem(counters))
      conditions.clear({ kind: "counters-unreadable" })
      return counters
    } catch (error) {
      const because = `router: ${errorText(error)}`
      conditions.set({ kind: "counters-unreadable" }, because)
      return { blind: because }
    }
  }

  /** With several routers, analysis continues while at least one of those that receive traffic responds. */
  async #counters(primary: Agent, signal: AbortSignal): Promise<RouterCounters> {
    const { parts, observer } = this.#sources
    const cluster = this.#sources.cluster()
    const read = (agent: Agent): Promise<RouterCounters> => observer.counters(this.#app, agent, signal)
    const listed = listedRouters(cluster, this.#app)
    if (listed.length === 0) return read(primary)
    const reachable = [...parts.agents.values()].filter(
      ({ server }) => routesOn(cluster, this.#app, server).length > 0,
    )
    const readings = await readRouters(reachable, read).catch(() => new Map())
    const counters = this.#sum.add(readings, parts.clock.now())
    if (listed.some((server) => readings.has(server))) return counters
    throw new Error(`no response from ${listed.join(", ")}`)
  }
}
