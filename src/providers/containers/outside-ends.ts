import { machineStartedAt } from "../../lib/boot-id.ts"
import type { Container } from "../../ports/containers.ts"
import { eventsOf } from "./engine-events.ts"
import { EngineUnreachable } from "./wire.ts"

/** Tells the containers that a reboot, a stop of their engine or a command has ended from those that have ended by themselves. */
export class OutsideEnds {
  /** Why the engine cannot be reached at present. */
  problem: string | undefined
  readonly #socket: string
  readonly #bootedAt: number
  /** By ID: when it was last seen running, or what has ended it. */
  readonly #seen = new Map<string, number | Container["endedBy"] | "itself">()
  #failedAt = Number.NEGATIVE_INFINITY

  constructor(socket: string, bootedAt = machineStartedAt()) {
    this.#socket = socket
    this.#bootedAt = bootedAt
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
    if (state === "running") this.#seen.set(id, Date.now())
    else if (state === "ended" && typeof seen === "number") this.#seen.set(id, this.#causeOfEnd(id, seen))
    const endedBy = this.#seen.get(id)
    return typeof endedBy === "string" && endedBy !== "itself" ? { ...container, endedBy } : container
  }

  /** `ranAt`: the latest time at which the container is known to have run. */
  #causeOfEnd(id: string, ranAt: number): Container["endedBy"] | "itself" {
    const events = eventsOf(this.#socket)
    if (ranAt > 0 && ranAt < this.#bootedAt) return "reboot"
    if (ranAt <= Math.max(this.#failedAt, events.interruptedAt)) return "engine"
    return events.wasStopped(id) ? "command" : "itself"
  }
}
