import { syncBuiltinESMExports } from "node:module"
import timers from "node:timers/promises"
import { Timeline } from "../../../sim/timeline.ts"

/** A Wednesday morning. Every run starts at this time. */
const epoch = Date.UTC(2026, 2, 4, 10)

const resolved = Promise.resolve()
let timeline = new Timeline()
let skippedMs = 0

/** Milliseconds since the start of the run. */
export const elapsed = (): number => timeline.now

export function after(ms: number, act: () => void): void {
  timeline.in(ms, () => {
    act()
    return true
  })
}

/** Moves the wall clock and the monotonic clock forward at once. Timers keep their remaining time. */
export function skipTime(ms: number): void {
  skippedMs += ms
}

/** Runs `act` before any time passes, which is cheaper than an event of the timeline. */
export const soon = (act: () => void): void => void resolved.then(act)

/** Replaces the clocks and timers of this process. They advance only during `inVirtualTime`. */
export function installVirtualTime(): void {
  Date.now = () => epoch + skippedMs + Math.floor(timeline.now)
  performance.now = () => skippedMs + timeline.now
  const clear = (timer?: Timer): void => timer?.clear()
  Object.assign(globalThis, {
    setTimeout: (act: () => void, ms = 0) => new Timer(act, Math.max(1, ms)),
    setInterval: (act: () => void, ms = 0) => new Timer(act, Math.max(1, ms), true),
    setImmediate: soon,
    clearTimeout: clear,
    clearInterval: clear,
  })
  Object.assign(timers, {
    setTimeout: sleep,
    setImmediate: () => new Promise<void>((wake) => after(0, wake)),
  })
  AbortSignal.timeout = (ms) => {
    const limit = new AbortController()
    after(ms, () => limit.abort(new DOMException("The operation timed out", "TimeoutError")))
    return limit.signal
  }
  syncBuiltinESMExports()
}

/** Runs `act` from time zero. Timers that remain at its end never fire. It must not wait for real input or output. */
export async function inVirtualTime<T>(maxMs: number, act: () => Promise<T>): Promise<T> {
  // The timeline drains promise callbacks exactly only if it starts within one.
  await Promise.resolve()
  timeline = new Timeline()
  skippedMs = 0
  let isOver = false
  const result = new Promise<void>((start) => after(0, start)).then(act).finally(() => {
    isOver = true
  })
  result.catch(() => undefined)
  const nothing = (): void => undefined
  await timeline.run(maxMs, nothing, () => isOver)
  if (!isOver) throw new Error(`the run did not end within ${maxMs / 60_000} virtual minutes`)
  return result
}

function sleep<T>(
  ms = 0,
  value?: T,
  { signal }: { readonly signal?: AbortSignal } = {},
): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted()
    signal?.addEventListener("abort", () => reject(signal.reason), { once: true })
    after(Math.max(1, ms), () => resolve(value))
  })
}

class Timer {
  readonly #ms: number
  readonly #repeats: boolean
  #act: (() => void) | undefined
  #dueAt = 0
  #isScheduled = false

  constructor(act: () => void, ms: number, repeats = false) {
    this.#act = act
    this.#ms = ms
    this.#repeats = repeats
    this.refresh()
  }

  refresh(): this {
    this.#dueAt = timeline.now + this.#ms
    if (!this.#isScheduled) this.#schedule()
    return this
  }

  clear(): void {
    this.#act = undefined
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }

  #schedule(): void {
    this.#isScheduled = true
    timeline.at(this.#dueAt, () => this.#fire())
  }

  #fire(): boolean {
    this.#isScheduled = false
    if (!this.#act) return false
    if (timeline.now < this.#dueAt) {
      this.#schedule()
      return false
    }
    if (this.#repeats) this.refresh()
    this.#act()
    return true
  }
}
