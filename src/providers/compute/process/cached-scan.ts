import type { Clock } from "../../../ports/clock.ts"

/** The pause after a scan, as a multiple of its duration. */
const pauseFactor = 4

/** Caches a synchronous scan of the machine. A slow scan is repeated less often, so it cannot starve the agent. */
export class CachedScan<T> {
  readonly #clock: Pick<Clock, "mono">
  readonly #intervalMs: () => number
  #cached: { readonly expiresAt: number; readonly result: T } | undefined

  constructor(clock: Pick<Clock, "mono">, intervalMs: () => number) {
    this.#clock = clock
    this.#intervalMs = intervalMs
  }

  get(scan: () => T): T {
    const startedAt = this.#clock.mono()
    if (this.#cached && startedAt < this.#cached.expiresAt) return this.#cached.result
    const result = scan()
    const duration = this.#clock.mono() - startedAt
    this.#cached = {
      expiresAt: startedAt + Math.max(this.#intervalMs(), duration * (1 + pauseFactor)),
      result,
    }
    return result
  }

  clear(): void {
    this.#cached = undefined
  }
}
