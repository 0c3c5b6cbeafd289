import type { Duration } from "../core/model/time.ts"
import type { Clock } from "../ports/clock.ts"

/**
 * Limits an act to `forMs` and to a signal. `AbortSignal.any` and `AbortSignal.timeout` would do the same,
 * but keep memory until the next major garbage collection.
 */
export async function withTimeout<T>(
  clock: Pick<Clock, "sleep">,
  forMs: Duration,
  signal: AbortSignal | undefined,
  act: (limit: AbortSignal) => Promise<T>,
): Promise<T> {
  const limit = new AbortController()
  const over = new AbortController()
  const end = (): void => limit.abort(signal?.reason)
  if (signal?.aborted) end()
  signal?.addEventListener("abort", end)
  void clock.sleep(forMs, over.signal).then(() => {
    if (!over.signal.aborted) limit.abort(new TimeoutError(`timed out after ${forMs / 1_000}s`))
  })
  try {
    return await act(limit.signal)
  } finally {
    over.abort(done)
    signal?.removeEventListener("abort", end)
  }
}

/** Waits for a promise, but no longer than `forMs`, and tells whether it has settled. */
export async function settlesWithin(
  clock: Pick<Clock, "sleep">,
  forMs: Duration,
  promise: Promise<unknown>,
): Promise<boolean> {
  const settled = new AbortController()
  const end = (): void => settled.abort(done)
  promise.then(end, end)
  await clock.sleep(forMs, settled.signal)
  return settled.signal.aborted
}

/** A constant reason, because an error with its stack for each call is costly. */
const done = "done"

/** The call exceeded its deadline. It may still take effect, and a retry may succeed. */
export class TimeoutError extends Error {}
