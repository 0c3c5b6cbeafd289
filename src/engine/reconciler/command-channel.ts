import type { Subject } from "../../core/conditions/condition.ts"
import type { AppName, ServerName } from "../../core/model/ids.ts"
import type { Application } from "../../core/state/application.ts"
import type { Agent, AgentResult, Observed } from "../../ports/agent.ts"
import type { Applied, Fence } from "../../ports/router.ts"
import type { ClusterView } from "../cluster/cluster-view.ts"
import type { Sender } from "../cluster/sender.ts"
import { ConditionSet } from "../condition-set.ts"
import type { Dependencies } from "../dependencies.ts"
import { withTimeout } from "../with-timeout.ts"

/** No command may be sent while the kill switch is set. */
export class Suspended extends Error {}

/** Sends one application's commands under one lease. Each command gets a higher generation than the one before. */
export class CommandChannel {
  readonly parts: Dependencies
  readonly app: AppName
  readonly epoch: number
  /** The commands whose last attempt failed. */
  readonly failures = new ConditionSet()
  readonly #assertAllowed: () => void
  readonly #fenced = new Set<ServerName>()
  #generation = 0

  /** `assertAllowed` throws if no command may be sent at this moment. */
  constructor(parts: Dependencies, app: AppName, epoch: number, assertAllowed: () => void) {
    this.parts = parts
    this.app = app
    this.epoch = epoch
    this.#assertAllowed = assertAllowed
  }

  get generation(): number {
    return this.#generation
  }

  /** Announces the epoch to every server before the first command reaches any of them. */
  async fence(isSilent: (server: ServerName) => boolean, signal: AbortSignal): Promise<void> {
    await Promise.all(
      [...this.parts.agents.values()].map(async (agent) => {
        const { server } = agent
        if (this.#fenced.has(server) || isSilent(server)) return
        try {
          const response = await this.#timed(signal, (limit) => agent.fence(this.app, this.epoch, limit))
          if (response.kind === "done") this.#fenced.add(server)
          this.recordResult({ kind: "fence-failed", server }, response)
        } catch (error) {
          this.recordError({ kind: "fence-failed", server }, error)
        }
      }),
    )
  }

  isFenced(server: ServerName): boolean {
    return this.#fenced.has(server)
  }

  /** A server's agent, if it may receive commands, and its last report. */
  at(server: ServerName, cluster: ClusterView): { agent: Agent | undefined; seen: Observed | undefined } {
    const agent = this.#fenced.has(server) ? this.parts.agents.get(server) : undefined
    return { agent, seen: cluster.servers.get(server) }
  }

  /** Servers with a primary router. */
  primaries(): readonly Agent[] {
    return [...this.parts.agents.values()].filter(({ instancesOnly }) => !instancesOnly)
  }

  joined(): readonly Agent[] {
    return [...this.parts.agents.values()].filter(({ instancesOnly }) => instancesOnly)
  }

  /** The fence of the next command; throws when no command may be sent. */
  nextFence(): Fence {
    this.#assertAllowed()
    this.#generation += 1
    return { app: this.app, epoch: this.epoch, generation: this.#generation }
  }

  /** Sends a command within the time limit of `calls` calls. */
  send<T>(
    signal: AbortSignal,
    command: (fence: Fence, limit: AbortSignal) => Promise<T>,
    calls = 1,
  ): Promise<T> {
    return this.#timed(signal, (limit) => command(this.nextFence(), limit), calls)
  }

  sender(state: Application, cluster: ClusterView, signal: AbortSignal): Sender {
    return {
      state,
      cluster,
      joined: this.joined().map(({ server }) => server),
      at: (server) => this.at(server, cluster),
      send: (command, calls) => this.send(signal, command, calls),
    }
  }

  /** Without a result, there was nothing to send. */
  recordResult(subject: Subject, result: AgentResult | Applied | undefined): void {
    this.failures.set(subject, result?.kind === "refused" ? result.because : undefined)
  }

  recordError(subject: Subject, error: unknown): void {
    if (error instanceof Suspended) this.failures.add({ ...subject, message: error.message, suspended: true })
    else this.failures.setError(subject, error)
  }

  #timed<T>(signal: AbortSignal, call: (limit: AbortSignal) => Promise<T>, calls = 1): Promise<T> {
    return withTimeout(this.parts.clock, calls * this.parts.pace.call, signal, call)
  }
}
