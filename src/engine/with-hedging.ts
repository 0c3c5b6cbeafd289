import type { Duration } from "../core/model/time.ts"
import { unlessAborted } from "../lib/batcher.ts"
import type { Clock } from "../ports/clock.ts"
import { settlesWithin, withTimeout } from "./with-timeout.ts"

/**
 * Repeats a query that has no response yet, and settles with the first attempt that does. Earlier attempts stay open,
 * so a slow peer can still respond, while a lost request costs only one interval. It times out after the last interval.
 */
export function withHedging<T>(
  clock: Pick<Clock, "sleep">,
  { attempts, every }: { readonly attempts: number; readonly every: Duration },
  query: (limit: AbortSignal) => Promise<T>,
): Promise<T> {
  const ended = new AbortController()
  return withTimeout(clock, attempts * every, ended.signal, async (limit) => {
    const open = [query(limit)]
    while (open.length < attempts && !(await settlesWithin(clock, every, Promise.race(open))))
      open.push(query(limit))
    try {
      return await unlessAborted(Promise.race(open), limit)
    } finally {
      if (open.length > 1) ended.abort("another attempt has ended")
    }
  })
}
