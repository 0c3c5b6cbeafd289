import type { AppName, ServerName } from "../../core/model/ids.ts"
import { errorText } from "../../lib/error-text.ts"
import { about, countersAbout } from "../../lib/observed.ts"
import type { Agent, Observed } from "../../ports/agent.ts"
import type { RouterCounters } from "../../ports/counters.ts"
import type { Dependencies } from "../dependencies.ts"
import { withTimeout } from "../with-timeout.ts"
import type { ClusterView } from "./cluster-view.ts"

/** Concurrent requests per server, so that a hung one does not block the others. */
const maxOpen = 4
/** Applications per request, to keep responses small. */
const maxBatchSize = 200

/**
 * Observes the servers for all applications. Concurrent requests are batched, so a hundred rollouts cost a
 * server little more than one.
 */
export class ServerObserver {
  readonly #parts: Pick<Dependencies, "agents" | "pace" | "clock">
  /** Keyed by agent, because a server that joins again has a new one. */
  readonly #seen = new WeakMap<Agent, BatchedRequest<Observed>>()
  /** Unreachable servers, probed in the background so that no application waits for them. */
  readonly #silent = new Map<ServerName, { readonly agent: Agent; isRequested: boolean }>()
  readonly #counted = new WeakMap<Agent, BatchedRequest<RouterCounters>>()

  constructor(parts: Pick<Dependencies, "agents" | "pace" | "clock">) {
    this.#parts = parts
  }

  /** An application's state on all servers, observed no earlier than this call. */
  observe(app: AppName, signal: AbortSignal): Promise<ClusterView> {
    return this.#within(signal, (limit) => this.#observe(app, limit, signal))
  }

  async #observe(app: AppName, limit: AbortSignal, signal: AbortSignal): Promise<ClusterView> {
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
          const createBatch = () =>
            new BatchedRequest(
              (apps) => this.#within(undefined, (limit) => agent.observe(apps, limit)),
              about,
            )
          const seen = await known(this.#seen, agent, createBatch).request(app, limit)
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
    this.#within(undefined, (limit) => known.agent.observe([], limit)).then(
      () => this.#silent.delete(server),
      () => {
        known.isRequested = false
      },
    )
  }

  /** One router's counters of one application. */
  counters(app: AppName, agent: Agent, signal: AbortSignal): Promise<RouterCounters> {
    const createBatch = () =>
      new BatchedRequest(
        (apps) => this.#within(undefined, (limit) => agent.counters(apps, limit)),
        countersAbout,
      )
    return this.#within(signal, (limit) => known(this.#counted, agent, createBatch).request(app, limit))
  }

  #within<T>(signal: AbortSignal | undefined, act: (limit: AbortSignal) => Promise<T>): Promise<T> {
    return withTimeout(this.#parts.clock, this.#parts.pace.call, signal, act)
  }
}

function known<T>(
  all: WeakMap<Agent, BatchedRequest<T>>,
  agent: Agent,
  make: () => BatchedRequest<T>,
): BatchedRequest<T> {
  const found = all.get(agent) ?? make()
  all.set(agent, found)
  return found
}

type PendingRequest<T> = {
  readonly response: Promise<T>
  readonly resolve: (part: T) => void
  readonly fail: (error: unknown) => void
}

/** Batches concurrent requests into one call. */
class BatchedRequest<T> {
  readonly #request: (apps: readonly AppName[]) => Promise<T>
  readonly #part: (apps: ReadonlySet<AppName>, whole: T) => T
  #waiting = new Map<AppName, PendingRequest<T>>()
  #open = 0
  #gathering = false

  constructor(
    fetch: (apps: readonly AppName[]) => Promise<T>,
    part: (apps: ReadonlySet<AppName>, whole: T) => T,
  ) {
    this.#request = fetch
    this.#part = part
  }

  /** The application's part of the next batch's response. Rejects if the signal aborts first. */
  request(app: AppName, signal: AbortSignal): Promise<T> {
    const pending = this.#waiting.get(app) ?? pendingRequest<T>()
    this.#waiting.set(app, pending)
    if (!this.#gathering) {
      this.#gathering = true
      // Includes requests from the same microtask.
      queueMicrotask(() => {
        this.#gathering = false
        this.#send()
      })
    }
    return unlessAborted(pending.response, signal)
  }

  #send(): void {
    while (this.#waiting.size > 0 && this.#open < maxOpen) {
      const together = [...this.#waiting].slice(0, maxBatchSize)
      for (const [app] of together) this.#waiting.delete(app)
      this.#open++
      void this.#respond(together).finally(() => {
        this.#open--
        this.#send()
      })
    }
  }

  async #respond(together: readonly (readonly [AppName, PendingRequest<T>])[]): Promise<void> {
    try {
      const whole = await this.#request(together.map(([app]) => app))
      for (const [app, pending] of together)
        pending.resolve(together.length === 1 ? whole : this.#part(new Set([app]), whole))
    } catch (error) {
      for (const [, pending] of together) pending.fail(error)
    }
  }
}

function pendingRequest<T>(): PendingRequest<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>()
  // Without a listener, a late failure would be an unhandled rejection.
  promise.catch(() => undefined)
  return { response: promise, resolve, fail: reject }
}

function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const stop = (): void => reject(signal.reason)
    if (signal.aborted) return stop()
    signal.addEventListener("abort", stop)
    const done = (): void => signal.removeEventListener("abort", stop)
    promise.then(resolve, reject).finally(done)
  })
}
