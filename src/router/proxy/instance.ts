import type { InterventionCause } from "../../core/model/interventions.ts"
import { parseAddress } from "../../lib/address.ts"
import { SessionPool } from "../http2/session-pool.ts"
import { DenseSet } from "./dense-set.ts"
import type { ConnectionPool } from "./instance-side.ts"
import { KeepAlivePool } from "./keep-alive-pool.ts"
import type { Limits } from "./limits.ts"
import { PassiveHealth } from "./passive-health.ts"

/**
 * A `stream` has no defined end, and its client reconnects, as to server-sent events. A `streamed-response` has the
 * same form, but its request cannot be repeated, so it must be allowed to finish.
 */
export type InFlightKind = "request" | "stream" | "streamed-response" | "tunnel" | "copy"

/**
 * `ejected`: gets no requests for a while after failed ones; `failing`: gave a bad response to a health
 * check; both: silence excluded.
 */
export type InstanceStatus = {
  readonly inFlight: number
  readonly ejected: boolean
  readonly failing: boolean
  /** Why a response from the last minute could not be forwarded. */
  readonly unreadable?: string | undefined
}

/** How long such a problem is reported, in ms. */
const reported = 60_000

/** The result of health checks; undefined: healthy, or not checked. */
export type HealthMark = "failing" | "unproven" | undefined

/** A request in flight on an instance, which others can end. */
export interface InFlight {
  readonly kind: InFlightKind
  /** Aborts the request now, through no fault of the instance. It is counted under `cause` if its client loses it. */
  cut(because: string, cause?: InterventionCause): void
  /** The instance no longer responds: a request that can be repeated safely goes elsewhere, others wait. */
  fellSilent?(): void
}

/** A running instance as the data plane uses it. */
export class Instance {
  readonly id: string
  readonly address: string
  readonly isHttp2: boolean
  readonly users: ConnectionPool
  /** Separate from users' connections, so that a mirrored request never delays them. */
  readonly mirrorConnections: ConnectionPool
  readonly underWay = new DenseSet<InFlight>()
  readonly passive = new PassiveHealth()
  mark: HealthMark
  #unreadable = { because: "", until: Number.NEGATIVE_INFINITY }

  constructor(id: string, address: string, limits: Limits, isHttp2 = false) {
    const parsed = parseAddress(address)
    if (!parsed) throw new Error(`instance ${id} has no address: ${address}`)
    this.id = id
    this.isHttp2 = isHttp2
    this.address = address
    this.users = isHttp2 ? new SessionPool(address) : new KeepAlivePool(parsed, limits.mostIdle)
    this.mirrorConnections = isHttp2
      ? new SessionPool(address)
      : new KeepAlivePool(parsed, limits.mostMirrored)
  }

  get inFlight(): number {
    return this.underWay.size
  }

  isEjected(now: number): boolean {
    return this.passive.isEjected(now)
  }

  /** Notes a response that could not be forwarded; returns whether this is a new problem. */
  couldNotBeRead(because: string, now: number): boolean {
    const hasChanged = this.unreadable(now) !== because
    this.#unreadable = { because, until: now + reported }
    return hasChanged
  }

  unreadable(now: number): string | undefined {
    return now < this.#unreadable.until ? this.#unreadable.because : undefined
  }

  /** Moves requests away from connections that will never respond. */
  fellSilent(): void {
    for (const connections of [this.users, this.mirrorConnections]) connections.dropIdle()
    for (const one of [...this.underWay]) one.fellSilent?.()
  }

  /** The instance left all tables; its in-flight requests may finish. */
  close(): void {
    for (const connections of [this.users, this.mirrorConnections]) {
      connections.isClosed = true
      connections.dropIdle()
    }
  }

  /** The instance is in a table again. */
  reopen(): void {
    this.users.isClosed = false
    this.mirrorConnections.isClosed = false
  }
}
