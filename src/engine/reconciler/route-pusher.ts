import type { ServerName } from "../../core/model/ids.ts"
import { defaultRouter } from "../../core/model/routers.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { Application } from "../../core/state/application.ts"
import type { RouteSpec } from "../../core/state/effects.ts"
import type { Agent } from "../../ports/agent.ts"
import type { ClusterView } from "../cluster/cluster-view.ts"
import { sparing } from "../cluster/orphans.ts"
import { routesOfReplica, routesOn } from "../cluster/replicas.ts"
import { withPasswordHash } from "../unseal.ts"
import type { CommandChannel } from "./command-channel.ts"

/** A routing table with its text, for comparison. */
type Table = { readonly routes: readonly RouteSpec[]; readonly text: string }

/** The last table that a router acknowledged. */
type Pushed = {
  readonly table: string
  readonly at: Duration
  readonly generation: number
  /** The time of the last observation before it, which cannot show it yet. */
  readonly observedAt: Instant | undefined
}

/** A table that the router is known to have is repeated this many times less often. */
const confirmedFactor = 60

const tableOf = (routes: readonly RouteSpec[]): Table => ({ routes, text: JSON.stringify(routes) })

/** Keeps one application's routing table up to date on every router. */
export class RoutePusher {
  readonly #channel: CommandChannel
  readonly #pushed = new Map<ServerName, Pushed>()
  #table: Table | undefined

  constructor(channel: CommandChannel) {
    this.#channel = channel
  }

  /** Frees the memory of the last table. */
  rest(): void {
    this.#table = undefined
  }

  /** Sends the table to all servers at once; returns whether it changed on any of them. */
  async push(
    state: Application,
    routes: readonly RouteSpec[],
    cluster: ClusterView,
    signal: AbortSignal,
  ): Promise<boolean> {
    if (this.#table?.routes !== routes) this.#table = tableOf(routes)
    const usual = this.#table
    const primaries = this.#channel.primaries().filter(({ server }) => this.#channel.isFenced(server))
    const changed = await Promise.all([
      ...primaries.map((agent) => {
        const spared = sparing(state, routes, cluster, agent.server)
        return this.#pushTo(agent, spared === routes ? usual : tableOf(spared), cluster, signal)
      }),
      ...this.#channel.joined().map((agent) => this.#pushToReplica(agent, state, routes, cluster, signal)),
    ])
    return changed.some(Boolean)
  }

  /** An unreachable replica is skipped, so that it delays no rollback, and gets the table when it returns. */
  async #pushToReplica(
    agent: Agent,
    state: Application,
    all: readonly RouteSpec[],
    cluster: ClusterView,
    signal: AbortSignal,
  ): Promise<boolean> {
    const { server } = agent
    // A returning replica's own table is out of date, so the primary decides which orphans keep their traffic.
    const primary = this.#channel.primaries()[0]?.server ?? server
    const routes = routesOfReplica(sparing(state, all, cluster, primary), server)
    const isReplica = routes.length > 0 || routesOn(cluster, state.app, server).length > 0
    if (isReplica && this.#channel.isFenced(server) && cluster.servers.get(server)?.router)
      return this.#pushTo(agent, tableOf(routes), cluster, signal)
    this.#pushed.delete(server)
    this.#channel.failures.clear({ kind: "routes-unknown", server })
    return false
  }

  /** Sends the whole table to one server when it changed or a repetition is due; returns whether it changed. */
  async #pushTo(
    agent: Agent,
    { routes, text: table }: Table,
    cluster: ClusterView,
    signal: AbortSignal,
  ): Promise<boolean> {
    const channel = this.#channel
    const { clock, pace, sealer } = channel.parts
    const { server } = agent
    const { router, at: observedAt } = cluster.servers.get(server) ?? {}
    const known = router?.apps[channel.app]
    const last = this.#pushed.get(server)
    const isConfirmed =
      known !== undefined &&
      known.generation === last?.generation &&
      router?.degraded === undefined &&
      !channel.failures.has({ kind: "routes-unknown", server }) &&
      routes.every(staysApplied)
    const interval = isConfirmed ? confirmedFactor * pace.push : pace.push
    const due = !last || last.table !== table || clock.mono() - last.at >= interval
    // A router that restarted without the table, or with an older one, gets it at once.
    const forgotten =
      router !== undefined &&
      observedAt !== last?.observedAt &&
      (known?.epoch !== channel.epoch || known.generation < 1)
    if (!due && !forgotten) return false
    const { generation } = channel
    try {
      const { fence, response } = await channel.send(signal, async (fence, limit) => ({
        fence,
        response: await agent.setRoutes(
          fence,
          routes.map((route) => withPasswordHash(sealer, route)),
          limit,
        ),
      }))
      channel.recordResult({ kind: "routes-unknown", server }, response)
      if (response.kind === "refused") return false
      // Keeping the earlier string avoids a second copy in memory after every repeated push.
      this.#pushed.set(server, {
        table: last?.table === table ? last.table : table,
        at: clock.mono(),
        generation: fence.generation,
        observedAt,
      })
      // After startup, most routers already have this table, so no new observation is needed.
      return (last?.table ?? (known && JSON.stringify(known.routes))) !== table
    } catch (error) {
      // Once a table was sent, its outcome is unknown: the next turn supersedes it with a newer generation.
      if (channel.generation > generation) this.#pushed.delete(server)
      channel.recordError({ kind: "routes-unknown", server }, error)
      return true
    }
  }
}

/** Other routers can be changed from outside, and a replica that lost contact waits for its next table. */
const staysApplied = ({ router = defaultRouter, routers }: RouteSpec): boolean =>
  router === defaultRouter && routers === undefined
