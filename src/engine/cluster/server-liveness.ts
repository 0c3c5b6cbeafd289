import type { ServerName } from "../../core/model/ids.ts"
import type { Duration } from "../../core/model/time.ts"
import type { Application } from "../../core/state/application.ts"
import type { ServerStatus } from "../../core/state/input.ts"
import type { Dependencies } from "../dependencies.ts"
import type { ClusterView } from "./cluster-view.ts"

/** Tracks how long each server has been unreachable. */
export class ServerLiveness {
  /** Undefined for most: ten thousand empty maps would take 1.5 MB. */
  #since: Map<ServerName, Duration> | undefined
  readonly #parts: Pick<Dependencies, "agents" | "clock" | "drained">

  constructor(parts: Pick<Dependencies, "agents" | "clock" | "drained">) {
    this.#parts = parts
  }

  /** Servers that are silent, unknown or drained. */
  standings(app: Application, cluster: ClusterView): readonly ServerStatus[] {
    const { agents, clock, drained } = this.#parts
    const now = clock.mono()
    const named = app.regions.flatMap((region) => [
      ...region.policy.servers,
      ...Object.values(region.instances).map(({ server }) => server),
    ])
    const standings: ServerStatus[] = []
    for (const server of new Set([...agents.keys(), ...named])) {
      if (cluster.servers.has(server)) this.#since?.delete(server)
      else if (!this.#since?.has(server)) {
        this.#since ??= new Map()
        this.#since.set(server, now)
      }
      const since = this.#since?.get(server)
      const silent =
        since === undefined
          ? undefined
          : agents.has(server)
            ? {
                forMs: now - since,
                because: `${server} is unreachable: ${cluster.problems[server] ?? "no response"}`,
              }
            : { forMs: Number.POSITIVE_INFINITY, because: `no server called ${server} has joined` }
      const why = drained?.(server)
      if (silent !== undefined || why !== undefined) standings.push({ server, silent, drained: why })
    }
    return standings
  }
}
