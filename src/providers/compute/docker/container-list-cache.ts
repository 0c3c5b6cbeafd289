import type { Clock } from "../../../ports/clock.ts"
import type { Container, Containers } from "../../../ports/containers.ts"

/** How long a list of containers stays valid, in ms, since each request costs the engine time. */
const goodFor = 1_000
/** Maximum wait for a list, in ms: an engine that is starting a container responds only afterwards. */
const longest = 15_000

type CachedList = { readonly at: number; readonly changes: number; readonly containers: readonly Container[] }

/**
 * Caches the container list and coalesces concurrent calls. The agent's changes invalidate it immediately;
 * others appear when a process exits or the list expires.
 */
export class ContainerListCache {
  readonly #containers: Containers
  readonly #clock: Clock
  #changes = 0
  #cached: CachedList | undefined
  #pending: { readonly changes: number; readonly response: Promise<readonly Container[]> } | undefined

  constructor(containers: Containers, clock: Clock) {
    this.#containers = containers
    this.#clock = clock
  }

  /** A command invalidates all lists that were requested before it. */
  async change<T>(act: () => Promise<T>): Promise<T> {
    try {
      return await act()
    } finally {
      this.#changes++
    }
  }

  /** The last list, while it is valid; undefined otherwise. */
  get recent(): readonly Container[] | undefined {
    const output = this.#cached
    const isRecent =
      output !== undefined && output.changes === this.#changes && this.#clock.mono() - output.at < goodFor
    return isRecent ? output.containers : undefined
  }

  /** A current list. Without a response, the last list is used; rejects when there has never been one. */
  async list(signal: AbortSignal): Promise<readonly Container[]> {
    if (this.#pending?.changes !== this.#changes) this.#send()
    try {
      return await unless(signal, this.#pending?.response ?? [])
    } catch (error) {
      if (this.#cached === undefined) throw error
      return this.#cached.containers
    }
  }

  #send(): void {
    const [at, changes] = [this.#clock.mono(), this.#changes]
    const response = this.#containers.list(AbortSignal.timeout(longest)).then((containers) => {
      // A list that was requested before a command may lack its effect.
      if (this.#cached === undefined || this.#cached.changes <= changes)
        this.#cached = { at, changes, containers }
      return containers
    })
    const pending = { changes, response }
    this.#pending = pending
    const over = () => {
      if (this.#pending === pending) this.#pending = undefined
    }
    response.then(over, over)
  }
}

/** Rejects at the signal, while other callers go on waiting for the same response. */
async function unless<T>(signal: AbortSignal, response: T | Promise<T>): Promise<T> {
  signal.throwIfAborted()
  let stop = () => {}
  const ended = new Promise<never>((_, reject) => {
    stop = () => reject(signal.reason)
  })
  signal.addEventListener("abort", stop, { once: true })
  try {
    return await Promise.race([response, ended])
  } finally {
    signal.removeEventListener("abort", stop)
  }
}
