import type { AppName } from "../../core/model/ids.ts"
import type { Duration } from "../../core/model/time.ts"
import { errorText } from "../../lib/error-text.ts"
import { type Lease, presenceOf } from "../../ports/leases.ts"
import { changesKey, type Dependencies } from "../dependencies.ts"

const presenceFor = 8_000
const renewEvery = 2_000
const scanEvery = 1_000
/** A slower response is reported; it usually takes milliseconds. */
const late = 4_000
/** Every nth scan also queries the leases that this control plane already owns. */
const ownEvery = 16
/** No command is given in the last part of a presence: a successor may already act. */
export const actWithin = presenceFor * 0.6

/** The work on one application while this control plane holds its lease. */
export type Holding = {
  begin(epoch: number): void
  /** Another control plane holds the application, or may. */
  end(): void
  /** Another control plane was found to hold the application. */
  follow(): void
}

/**
 * Holds the leases of applications through one renewed presence: a lease lasts as long as its owner's
 * presence. Ten thousand idle applications cost one small write every two seconds.
 */
export class LeaseManager {
  readonly #parts: Pick<Dependencies, "leases" | "clock" | "owner" | "log">
  readonly #known = new Map<AppName, Holding>()
  /** Applications whose work runs here. */
  readonly #held = new Set<AppName>()
  /** Leases taken in the store; their work begins when all events of others are read. */
  readonly #taken = new Map<AppName, Lease>()
  /** Applications whose lease was never requested, and which the store may not know yet. */
  readonly #fresh = new Set<AppName>()
  readonly #refresh: () => Promise<void>
  #polls = 0
  #presence: Lease | undefined
  /** Monotonic time just before the last successful request for the presence, so never too late. */
  #requestedAt = Number.NEGATIVE_INFINITY
  #changed = new AbortController()
  /** Why no lease can be held. */
  problem: string | undefined

  /** `refresh` reads the events that other control planes have stored. */
  constructor(parts: Pick<Dependencies, "leases" | "clock" | "owner" | "log">, refresh: () => Promise<void>) {
    this.#parts = parts
    this.#refresh = refresh
  }

  get held(): number {
    return this.#held.size
  }

  /** Time since the presence was last requested successfully. */
  age(): Duration {
    return this.#parts.clock.mono() - this.#requestedAt
  }

  /** Takes the application's lease as soon as it is free. */
  add(app: AppName, holding: Holding): void {
    this.#known.set(app, holding)
    this.#fresh.add(app)
    this.#changed.abort()
  }

  /** The store reports that another control plane holds the lease. */
  lost(app: AppName): void {
    if (!this.#held.delete(app)) return
    this.#fresh.add(app)
    this.#known.get(app)?.end()
  }

  async hold(signal: AbortSignal): Promise<void> {
    const { clock } = this.#parts
    signal.addEventListener("abort", () => this.#changed.abort())
    while (!signal.aborted) {
      this.#changed = new AbortController()
      try {
        await this.#reportDelay(this.#keepPresence(), signal)
        if (!signal.aborted && this.#presence) await this.#acquireFree(signal)
        this.#report(undefined)
      } catch (error) {
        this.#report(errorText(error))
      }
      if (this.age() > actWithin) this.#endAll()
      if (!signal.aborted) await clock.sleep(scanEvery, this.#changed.signal)
    }
  }

  /** Queries the cause while a response is late, because it may never arrive. */
  async #reportDelay(pending: Promise<void>, signal: AbortSignal): Promise<void> {
    const { clock, leases } = this.#parts
    const responded = new AbortController()
    const poll = async (): Promise<void> => {
      for (;;) {
        await clock.sleep(late, responded.signal)
        if (responded.signal.aborted || signal.aborted) return
        const why = await leases.waitsFor?.().catch(() => undefined)
        if (why !== undefined && !responded.signal.aborted) this.#report(why)
      }
    }
    if (leases.waitsFor) void poll()
    try {
      await pending
    } finally {
      responded.abort(changesKey)
    }
  }

  /** Releases all leases at once. Call it when all work has ended. */
  async releaseAll(): Promise<void> {
    const presence = this.#presence
    this.#presence = undefined
    if (presence) await this.#parts.leases.release(presence, this.#parts.owner).catch(() => undefined)
  }

  async #keepPresence(): Promise<void> {
    const { clock, leases, log, owner } = this.#parts
    if (this.#presence && this.age() < renewEvery) return
    const requestedAt = clock.mono()
    if (this.#presence && (await leases.renew(this.#presence, owner, presenceFor))) {
      this.#requestedAt = requestedAt
      return
    }
    if (this.#presence) log.warn({ part: "lease" }, "another control plane declared this one dead")
    // Another control plane may hold the applications: their leases are taken again, with newer epochs.
    this.#endAll()
    const again = clock.mono()
    this.#presence = await leases.acquire(presenceOf(owner), owner, presenceFor)
    if (!this.#presence) throw new Error(`another control plane uses the name ${owner}`)
    this.#requestedAt = again
  }

  async #acquireFree(signal: AbortSignal): Promise<void> {
    const missing = this.#known.size - this.#held.size - this.#taken.size
    if (missing > 0) {
      const { leases, owner } = this.#parts
      const own = ++this.#polls % ownEvery === 0
      const open = missing > this.#fresh.size ? await leases.open(owner, own) : []
      const wanted = new Set([...this.#fresh, ...open.map((key) => key.slice(prefix.length))])
      const apps = [...wanted].filter((app) => this.#known.has(app) && !this.#holds(app))
      // After a lost response, we may own the leases, and the store no longer lists them as free.
      for (const app of apps) this.#fresh.add(app)
      const keys = apps.map(keyOf)
      if (keys.length > 0 && !signal.aborted) this.#sort(keys, await leases.take(keys, owner))
    }
    if (this.#taken.size === 0) return
    await this.#refresh()
    // The presence may have ended meanwhile, and with it the leases taken under it.
    if (signal.aborted || this.age() > actWithin) return
    for (const [app, lease] of this.#taken) {
      this.#held.add(app)
      this.#known.get(app)?.begin(lease.epoch)
    }
    this.#taken.clear()
  }

  #sort(requestedAt: readonly string[], given: readonly Lease[]): void {
    const ours = new Map(given.map((lease) => [lease.key, lease]))
    for (const key of requestedAt) {
      const app = key.slice(prefix.length)
      const lease = ours.get(key)
      this.#fresh.delete(app)
      if (lease) this.#taken.set(app, lease)
      else this.#known.get(app)?.follow()
    }
  }

  #holds(app: AppName): boolean {
    return this.#held.has(app) || this.#taken.has(app)
  }

  #endAll(): void {
    if (this.#held.size === 0 && this.#taken.size === 0) return
    for (const app of this.#held) this.#known.get(app)?.end()
    for (const app of [...this.#held, ...this.#taken.keys()]) this.#fresh.add(app)
    this.#held.clear()
    this.#taken.clear()
  }

  #report(problem: string | undefined): void {
    if (problem === this.problem) return
    this.problem = problem
    if (problem === undefined) this.#parts.log.info({ part: "lease" }, "recovered")
    else this.#parts.log.warn({ part: "lease" }, problem)
  }
}

const prefix = "app/"
const keyOf = (app: AppName): string => `${prefix}${app}`
