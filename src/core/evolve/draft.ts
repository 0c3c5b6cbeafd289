import { evolve } from "../evolve.ts"
import type { InstanceId, RegionName, RolloutNumber, ServerName } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import type { Application, Region } from "../state/application.ts"
import type { Event, Recorded } from "../state/events.ts"
import type { Limits } from "../state/limits.ts"
import type { Rollout } from "../state/rollout.ts"

/** A decision in progress: each event changes the state for the rules that follow. */
export class Draft {
  readonly at: Instant
  readonly limits: Limits
  readonly events: Recorded[] = []
  /** Servers that responded to this observation; instances on others are in an unknown state. */
  responding: ReadonlySet<ServerName> = new Set()
  /** The present results of failed probes. */
  probes: ReadonlyMap<InstanceId, string> = new Map()
  /** Instances whose health checks get no response at all. */
  unresponsive: ReadonlySet<InstanceId> = new Set()
  /**
   * Whether a router reported its weights in this observation. Earlier reports say nothing about a table that
   * is still being sent.
   */
  sawRouter = false
  state: Application
  readonly #by: string

  constructor(state: Application, at: Instant, by: string, limits: Limits = {}) {
    this.state = state
    this.at = at
    this.#by = by
    this.limits = limits
  }

  /** Records an event with its reason, by default in the name of the input's author. */
  add(event: Event, because: string, by: string = this.#by): void {
    const recorded: Recorded = { at: this.at, by, because, event }
    this.events.push(recorded)
    this.state = evolve(this.state, recorded)
  }

  /** Records a conclusion of the system itself. */
  conclude(event: Event, because: string): void {
    this.add(event, because, "immunity")
  }

  rollout(number: RolloutNumber): Rollout | undefined {
    return this.state.rollouts[number]
  }

  region(name: RegionName): Region | undefined {
    return this.state.regions.find((region) => region.name === name)
  }
}

/** A rejected command's error code, reason and fix. */
export type Refusal = {
  readonly code:
    | "unknown"
    | "locked"
    | "frozen"
    | "paused"
    | "quarantined"
    | "stale"
    | "not-allowed"
    | "wrong-phase"
    | "reason-missing"
    | "no-room"
    | "removed"
    | "set-aside"
    | "bad-request"
    | "behind"
    | "key-reused"
  readonly message: string
}

export const refuse = (code: Refusal["code"], message: string): Refusal => ({ code, message })
