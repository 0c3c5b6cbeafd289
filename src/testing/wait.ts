import { setTimeout as sleep } from "node:timers/promises"
import { errorText } from "../lib/error-text.ts"

/** Only for tests in which elapsed time is itself the subject. Everything else waits with `until`. */
export { sleep }

/** The time in ms to allow for a minute of work on an overloaded machine. Only a failing test waits that long. */
export const slowMinute = 180_000

/** A tenth of the time waited so far. Most checks ask a server, and take CPU time from the work that they wait for. */
const intervalAfter = (waitedMs: number): number => Math.min(Math.max(waitedMs / 10, 5), 250)

/**
 * Polls until `check` returns neither undefined nor false, and returns that value. A failed assertion ends the wait;
 * other errors are retried, and the last one is reported after `timeoutMs`, with the text of `describeState`.
 */
export async function until<T>(
  what: string,
  check: () => T | Promise<T>,
  timeoutMs = slowMinute,
  describeState: () => Promise<string> = async () => "",
): Promise<Exclude<T, undefined | false>> {
  const startedAt = performance.now()
  let lastError = ""
  for (;;) {
    try {
      const found = await check()
      if (found !== undefined && found !== false) return found as Exclude<T, undefined | false>
    } catch (error) {
      if (error instanceof Error && error.name === "AssertionError") throw error
      lastError = errorText(error)
    }
    const waitedMs = performance.now() - startedAt
    if (waitedMs > timeoutMs) {
      const state = [await describeState(), lastError].filter(Boolean).join("; last error: ")
      throw new Error(`waited ${timeoutMs / 1_000} s for ${what}; now: ${state}`)
    }
    await sleep(intervalAfter(waitedMs))
  }
}

/** Like `until`, but returns false after `timeoutMs`, for callers that report what is left themselves. */
export const becomesTrue = (
  check: () => boolean | Promise<boolean>,
  timeoutMs = slowMinute,
): Promise<boolean> => until("a condition", check, timeoutMs).catch(() => false)
