import { expect, it } from "vitest"
import { withTimeout } from "./with-timeout.ts"

/** A clock whose sleeps end on command. */
function sleepers() {
  const wake: (() => void)[] = []
  const clock = {
    sleep: (_forMs: number, signal?: AbortSignal) =>
      new Promise<void>((resolve) => {
        wake.push(resolve)
        signal?.addEventListener("abort", () => resolve())
      }),
  }
  return { wake, clock }
}

const untilAborted = (limit: AbortSignal) =>
  new Promise<string>((resolve) => limit.addEventListener("abort", () => resolve(String(limit.reason))))

it("work that is done in time is not aborted, also not later", async () => {
  const { wake, clock } = sleepers()
  let seen: AbortSignal | undefined
  const response = await withTimeout(clock, 5_000, undefined, async (limit) => {
    seen = limit
    return "an answer"
  })
  for (const one of wake) one()
  await new Promise((resolve) => setImmediate(resolve))
  expect([response, seen?.aborted]).toEqual(["an answer", false])
})

it("work that takes too long is aborted, with a sentence", async () => {
  const { wake, clock } = sleepers()
  const pending = withTimeout(clock, 5_000, undefined, untilAborted)
  for (const one of wake) one()
  expect(await pending).toMatch(/^Error: timed out after [\d.]+s$/)
})

it("work that is no longer wanted is aborted, at once when it had not begun", async () => {
  const { clock } = sleepers()
  const caller = new AbortController()
  const pending = withTimeout(clock, 5_000, caller.signal, untilAborted)
  caller.abort("nobody asks")
  expect(await pending).toBe("nobody asks")
  const seen = await withTimeout(clock, 5_000, caller.signal, async (limit) => limit.aborted)
  expect(seen).toBe(true)
})
