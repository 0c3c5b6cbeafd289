import type { Container } from "../../ports/containers.ts"
import { eventsOf } from "./engine-events.ts"
import { EngineUnreachable } from "./wire.ts"

/** Tells the containers that a stop of their engine has ended from those that have ended by themselves. */
export class EngineOutages {
  /** Why the engine cannot be reached at present. */
  problem: string | undefined
  readonly #socket: string
  /** By ID: the number of outages when it was last seen running, or whether one has ended it. */
  readonly #seen = new Map<string, number | boolean>()
  #failures = 0

  constructor(socket: string) {
    this.#socket = socket
  }

  /** Give it each complete list. */
  async inList(list: Promise<readonly Container[]>): Promise<readonly Container[]> {
    const containers = await list.catch((error: unknown) => {
      if (error instanceof EngineUnreachable) {
        this.#failures++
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
    const { id, state } = container
    const [outages, seen] = [this.#failures + eventsOf(this.#socket).interruptions, this.#seen.get(id)]
    if (state === "running") this.#seen.set(id, outages)
    else if (typeof seen === "number") this.#seen.set(id, seen !== outages)
    return this.#seen.get(id) === true ? { ...container, hasEndedWithEngine: true } : container
  }
}
