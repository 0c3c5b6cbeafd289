import { backoffMs } from "../lib/backoff.ts"
import { errorText } from "../lib/error-text.ts"
import type { Clock } from "../ports/clock.ts"
import type { Dependencies } from "./dependencies.ts"

const restartBackoff = { firstMs: 1_000, maxMs: 60_000 }

/** Runs a background loop until it returns. If it throws, logs the error and restarts it with backoff. */
export async function keepRunning<T>(
  part: string,
  loop: () => Promise<T>,
  { clock, log }: { readonly clock: Pick<Clock, "sleep">; readonly log: Pick<Dependencies["log"], "error"> },
  signal: AbortSignal,
): Promise<T | undefined> {
  for (let failures = 1; !signal.aborted; failures++) {
    try {
      return await loop()
    } catch (error) {
      if (signal.aborted) break
      const delay = backoffMs(failures, restartBackoff)
      log.error({ part }, `background task failed and restarts in ${delay / 1_000}s: ${errorText(error)}`)
      await clock.sleep(delay, signal)
    }
  }
  return undefined
}
