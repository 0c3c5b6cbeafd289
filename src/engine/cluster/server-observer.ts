import type { AppName, ServerName } from "../../core/model/ids.ts"
import { Batcher } from "../../lib/batcher.ts"
import { errorText } from "../../lib/error-text.ts"
import { about, countersAbout } from "../../lib/observed.ts"
import type { Agent, Observed } from "../../ports/agent.ts"
import type { RouterCounters } from "../../ports/counters.ts"
import type { Dependencies } from "../dependencies.ts"
import { withHedging } from "../with-hedging.ts"
import type { ClusterView } from "./cluster-view.ts"

/** Batches that may be open at once on a server that does not respond. */
const maxOpen = 4
/** Without another server, nothing is gained by giving up on a busy one. One whose agent is gone fails at once. */
const attemptsWithOnlyServer = 6
/** Applications per request, to keep responses small. */
const maxBatchSize = 200

/**
 * Observes the servers for all applications. Concurrent requests are batched, so a hundred rollouts cost a
 * server little more than one.
 */
export class ServerObserver {
  readonly #parts: Pick<Dependencies, "agents" | "pace" | "clock">
  /** Keyed by agent, because a server that joins again has a new one. */
  readonly #seen = new WeakMap<Agent, Batcher<AppName, Observed>>()
  /** Unreachable servers, probed in the background so that no application waits for them. */
  readonly #silent = new Map<ServerName, { readonly agent: Agent; isRequested: boolean }>()
  readonly #counted = new WeakMap<Agent, Batcher<AppName, RouterCounters>>()

  constructor(parts: Pick<Dependencies, "agents" | "pace" | "clock">) {
    this.#parts = parts
  }

  /** An application's state on all servers, observed no earlier than this call. */
  async observe(app: AppName, signal: AbortSignal): Promise<ClusterView> {
    const servers = new Map<ServerName, Observed>()
    const problems: Record<ServerName, string> = {}
    await Promise.all(
      [...this.#parts.agents.values()].map(async (agent) => {
        const { server } = agent
        if (this.isSilent(server)) {
          this.#probe(server)
          problems[server] = "the agent is not responding"
          return
        }
        try {
          const batcher = this.#batcherOf(this.#seen, agent, (apps, limit) => agent.observe(apps, limit))
          const seen = about(new Set([app]), await batcher.request(app, signal))
          servers.set(server, seen)
          // A certificate problem affects only the applications on that host.
          const problem = seen.router ? seen.router.degraded : seen.routerProblem
          if (problem) problems[server] = problem
        } catch (error) {
          problems[server] = errorText(error)
          if (!signal.aborted) this.#silent.set(server, { agent, isRequested: false })
        }
      }),
    )
    return { servers, problems }
  }

  /** Whether to go on without this server. A single server is always waited for. */
  isSilent(server: ServerName): boolean {
    const known = this.#silent.get(server)
    return (
      known !== undefined && known.agent === this.#parts.agents.get(server) && this.#parts.agents.size > 1
    )
  }

  #probe(server: ServerName): void {
    const known = this.#silent.get(server)
    if (!known || known.isRequested) return
    known.isRequested = true
    this.#timed((limit) => known.agent.observe([], limit)).then(
      () => this.#silent.delete(server),
      () => {
        known.isRequested = false
      },
    )
  }

  /** One router's counters of one application. */
  async counters(app: AppName, agent: Agent, signal: AbortSignal): Promise<RouterCounters> {
    const batcher = this.#batcherOf(this.#counted, agent, (apps, limit) => agent.counters(apps, limit))
    return countersAbout(new Set([app]), await batcher.request(app, signal))
  }

  #batcherOf<T>(
    all: WeakMap<Agent, Batcher<AppName, T>>,
    agent: Agent,
    call: (apps: readonly AppName[], limit: AbortSignal) => Promise<T>,
  ): Batcher<AppName, T> {
    const { clock, pace } = this.#parts
    const batcher =
      all.get(agent) ??
      new Batcher<AppName, T>({
        clock,
        run: (apps) => this.#timed((limit) => call(apps, limit)),
        maxWait: () => pace.call / maxOpen,
        maxSize: maxBatchSize,
      })
    all.set(agent, batcher)
    return batcher
  }

  #timed<T>(call: (limit: AbortSignal) => Promise<T>): Promise<T> {
    const { clock, pace, agents } = this.#parts
    const attempts = agents.size > 1 ? 1 : attemptsWithOnlyServer
    return withHedging(clock, { attempts, every: pace.call }, call)
  }
}
