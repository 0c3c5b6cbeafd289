import type { Duration } from "../core/model/time.ts"
import type { Clock } from "../ports/clock.ts"

export type BatcherParts<Key, Result> = {
  readonly clock: Pick<Clock, "sleep">
  readonly run: (keys: readonly Key[]) => Promise<Result>
  /** The longest wait for the previous batch, so that a hung one does not block the others. */
  readonly maxWait: () => Duration
  /** Awaited before each batch, which collects further requests meanwhile. Must not reject. */
  readonly admit?: () => Promise<void>
  readonly maxSize?: number
}

type Request<Key, Result> = { readonly key: Key; readonly resolve: (result: Promise<Result>) => void }

/** Combines the requests that arrive during one batch into the next, so that a slower peer gets fewer calls. */
export class Batcher<Key, Result> {
  readonly #parts: BatcherParts<Key, Result>
  readonly #waiting = new Set<Request<Key, Result>>()
  #isDraining = false

  constructor(parts: BatcherParts<Key, Result>) {
    this.#parts = parts
  }

  /** The result of a batch that begins after this call. The signal rejects the request and withdraws it. */
  request(key: Key, signal: AbortSignal): Promise<Result> {
    if (signal.aborted) return Promise.reject(signal.reason)
    const { promise, resolve } = Promise.withResolvers<Result>()
    const request = { key, resolve }
    this.#waiting.add(request)
    if (!this.#isDraining) void this.#drain()
    return unlessAborted(promise, signal).finally(() => this.#waiting.delete(request))
  }

  async #drain(): Promise<void> {
    const { clock, admit, maxWait } = this.#parts
    this.#isDraining = true
    while (this.#waiting.size > 0) {
      await admit?.()
      const ended = new AbortController()
      void Promise.allSettled(this.#start()).then(() => ended.abort("ended"))
      await clock.sleep(maxWait(), ended.signal)
    }
    this.#isDraining = false
  }

  #start(): readonly Promise<Result>[] {
    const { run, maxSize = Number.POSITIVE_INFINITY } = this.#parts
    const batches = Map.groupBy(this.#waiting, (_, index) => Math.floor(index / maxSize))
    this.#waiting.clear()
    return [...batches.values()].map((requests) => {
      const keys = [...new Set(requests.map(({ key }) => key))]
      const result = new Promise<Result>((resolve) => resolve(run(keys)))
      for (const { resolve } of requests) resolve(result)
      return result
    })
  }
}

export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const stop = (): void => reject(signal.reason)
    if (signal.aborted) stop()
    signal.addEventListener("abort", stop)
    promise.then(resolve, reject).finally(() => signal.removeEventListener("abort", stop))
  })
}
