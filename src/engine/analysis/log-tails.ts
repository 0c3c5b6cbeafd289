import { countErrors } from "../../core/learning/log-errors.ts"
import type { InstanceId, ServerName } from "../../core/model/ids.ts"
import type { Counts } from "../../core/model/signals.ts"
import { logSize } from "../../lib/log-cursor.ts"
import type { Agent, AgentInstance } from "../../ports/agent.ts"
import type { ClusterView } from "../cluster/cluster-view.ts"

/** The most that one read takes from a log; a busier log is sampled. */
const maxBytes = 256 * 1024

/** Follows the logs of instances, from where they ended at the first read. */
export class LogTails {
  readonly #agents: ReadonlyMap<ServerName, Pick<Agent, "log">>
  readonly #offsets = new Map<InstanceId, number>()

  constructor(agents: ReadonlyMap<ServerName, Pick<Agent, "log">>) {
    this.#agents = agents
  }

  /** Errors since the last call. Undefined unless every log was read, since a missing log would favour its side. */
  async newErrors(
    instances: readonly InstanceId[],
    servers: ClusterView["servers"],
    signal: AbortSignal,
  ): Promise<Counts | undefined> {
    const all = await Promise.all(
      instances.map((instance) => {
        for (const [server, seen] of servers) {
          const reported = seen.instances.find(({ id }) => id === instance)
          const agent = this.#agents.get(server)
          if (reported && agent) return this.#read(agent, reported, signal)
        }
        return undefined
      }),
    )
    if (all.length === 0 || all.includes(undefined)) return undefined
    const sum: Record<string, number> = {}
    for (const [signature, count] of all.flatMap((counts) => Object.entries(counts ?? {})))
      sum[signature] = (sum[signature] ?? 0) + count
    return sum
  }

  /** Has no effect on a log that is being followed already. */
  readFromStart(instance: InstanceId): void {
    if (!this.#offsets.has(instance)) this.#offsets.set(instance, 0)
  }

  forgetEnded(servers: ClusterView["servers"]): void {
    const present = new Set([...servers.values()].flatMap(({ instances }) => instances.map(({ id }) => id)))
    for (const instance of this.#offsets.keys()) if (!present.has(instance)) this.#offsets.delete(instance)
  }

  async #read(
    agent: Pick<Agent, "log">,
    { id: instance, logSize: reportedSize }: AgentInstance,
    signal: AbortSignal,
  ): Promise<Counts | undefined> {
    const from = this.#offsets.get(instance)
    // Lines that are newer than the report are read the next time.
    if (from !== undefined && from === reportedSize) return {}
    const chunk = from === undefined ? undefined : await agent.log({ instance }, from, maxBytes, signal)
    const isComplete = from !== undefined && chunk !== undefined && chunk.next - from < maxBytes
    const end = isComplete ? chunk.next : await logSize((at) => agent.log({ instance }, at, 1, signal))
    if (end !== undefined) this.#offsets.set(instance, end)
    if (from === undefined || !chunk || end === undefined || chunk.stale !== undefined) return undefined
    const scale = Math.max(1, (end - from) / maxBytes)
    return Object.fromEntries(
      Object.entries(countErrors(chunk.text)).map(([signature, count]) => [
        signature,
        Math.round(count * scale),
      ]),
    )
  }
}
