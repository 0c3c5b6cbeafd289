import { setImmediate } from "node:timers/promises"
import type { Duration } from "../core/model/time.ts"
import type { Clock } from "../ports/clock.ts"

/** A clock that moves only when a test advances it. */
export class ManualClock implements Clock {
  readonly #sleepers = new Map<() => void, Duration>()
  #time = 0

  readonly now = (): number => this.#time
  readonly mono = this.now

  readonly sleep = (forMs: Duration, signal?: AbortSignal): Promise<void> =>
    new Promise((resolve) => {
      if (signal?.aborted) return resolve()
      signal?.addEventListener("abort", () => resolve())
      this.#sleepers.set(resolve, this.#time + forMs)
    })

  /** Pending promise callbacks run before and after the time passes. */
  async advance(byMs: Duration = 0): Promise<void> {
    await setImmediate()
    this.#time += byMs
    for (const [wake, at] of this.#sleepers) if (at <= this.#time && this.#sleepers.delete(wake)) wake()
    await setImmediate()
  }
}
