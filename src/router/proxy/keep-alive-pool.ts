import type { Address } from "../../lib/address.ts"
import type { ConnectionPool, Reuse } from "./instance-side.ts"
import { Upstream } from "./upstream.ts"

/** Below this idle timeout, in milliseconds, ordinary delays could make a request cross the close. */
const minTimeout = 200
/** The fraction of the idle timeout during which a connection counts as recent. */
const safeFraction = 0.25

/** HTTP/1.1 connections to one instance. Learns the instance's idle timeout, which many servers do not announce. */
export class KeepAlivePool implements ConnectionPool {
  isClosed = false
  readonly #address: Address
  readonly #limit: number
  /** Oldest first. */
  readonly #idle: Upstream[] = []
  /** How long the instance is known to keep an idle connection open. */
  #timeout = 0
  #prunedAt = 0

  constructor(address: Address, limit: number) {
    this.#address = address
    this.#limit = limit
  }

  acquire(reuse: Reuse, now: number): Upstream {
    const mayReuse = reuse === "any" || (reuse === "recent" && this.#hasRecent(now))
    const upstream = (mayReuse ? this.#idle.pop() : undefined) ?? new Upstream(this.#address, this)
    upstream.usedAt = now
    return upstream
  }

  #hasRecent(now: number): boolean {
    const newest = this.#idle.at(-1)
    return (
      newest !== undefined &&
      this.#timeout >= minTimeout &&
      now - newest.usedAt < this.#timeout * safeFraction
    )
  }

  recycle(upstream: Upstream, now: number): void {
    if (this.isClosed || !upstream.isReusable) {
      upstream.destroy()
      return
    }
    upstream.rest(now)
    this.#idle.push(upstream)
    // The oldest connection stays, because it measures the timeout.
    if (this.#idle.length > this.#limit) this.#idle.splice(1, 1)[0]?.destroy()
  }

  lost(upstream: Upstream): void {
    const at = this.#idle.indexOf(upstream)
    if (at === -1) return
    this.#idle.splice(at, 1)
    this.#timeout = Math.min(this.#timeout, performance.now() - upstream.usedAt)
  }

  prune(now: number, limit: number): void {
    const [oldest] = this.#idle
    // Measured to the previous tick: a close since then may not have been read yet.
    if (oldest)
      this.#timeout = Math.min(
        oldest.announcedTimeout,
        limit,
        Math.max(this.#timeout, this.#prunedAt - oldest.idleSince),
      )
    this.#prunedAt = now
    while (now - (this.#idle[0]?.idleSince ?? now) > limit) this.#idle.shift()?.destroy()
  }

  dropIdle(): void {
    for (const upstream of this.#idle.splice(0)) upstream.destroy()
  }
}
