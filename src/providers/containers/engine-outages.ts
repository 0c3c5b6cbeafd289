import type { Container } from "../../ports/containers.ts"
import { eventsOf } from "./engine-events.ts"
import { EngineUnreachable } from "./wire.ts"

/** Tells the containers that a stop of their engine has ended from those that have ended by themselves. */
export class EngineOutages {
  /** Why the engine cannot be reached at present. */
  problem: string | undefined
  readonly #socket: string
  /** By ID: when it was last seen running, or whether an outage has ended it. */
  readonly #seen = new Map<string, number | boolean>()
  #failedAt = Number.NEGATIVE_INFINITY

  constructor(socket: string) {
    this.#socket = socket
  }

  /** Give it each complete list. */
  async inList(list: Promise<readonly Container[]>): Promise<readonly Container[]> {
    const containers = await list.catch((error: unknown) => {
      if (error instanceof EngineUnreachable) {
        this.#failedAt = Date.now()
        this.problem = error.message
      }
      throw error
    })
    this.problem = undefined
    const ids = new Set(containers.map(({ id }) => id))
    for (const id of this.#seen.keys()) if (!ids.has(id)) this.#seen.delete(id)
    return containers.map((container) => this.explain(container))
  }

  explain(container: Container): Container {
    const { id, state, startedAt } = container
    const seen = this.#seen.get(id) ?? startedAt
    const outageAt = Math.max(this.#failedAt, eventsOf(this.#socket).interruptedAt)
    if (state === "running") this.#seen.set(id, Date.now())
    else if (state === "ended" && typeof seen === "number") this.#seen.set(id, seen <= outageAt)
    return this.#seen.get(id) === true ? { ...container, hasEndedWithEngine: true } : container
  }
}
