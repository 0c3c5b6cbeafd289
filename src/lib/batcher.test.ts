import { expect, it } from "vitest"
import { ManualClock } from "../testing/manual-clock.ts"
import { Batcher } from "./batcher.ts"

const { signal } = new AbortController()

/** A batcher whose first batch is pending. */
async function busy() {
  const clock = new ManualClock()
  const first = Promise.withResolvers<string>()
  const batches: string[] = []
  const run = async (keys: readonly string[]): Promise<string> =>
    batches.push(keys.join()) === 1 ? first.promise : keys.join()
  const batcher = new Batcher({ clock, run, maxWait: () => 1_000, maxSize: 2 })
  batcher.request("a", signal).catch(() => undefined)
  await clock.advance()
  return { clock, first, batches, batcher }
}

it("serves the requests that arrive during a batch from the next ones, even if it fails", async () => {
  const { clock, first, batcher } = await busy()
  const results: Promise<string>[] = []
  for (const key of ["a", "b", "c"]) {
    results.push(batcher.request(key, signal))
    await clock.advance(100)
  }
  first.reject(new Error("lost"))
  expect(await Promise.all(results)).toEqual(["a,b", "a,b", "c"])
})

it("does not wait long for a hung batch", async () => {
  const { clock, batcher } = await busy()
  const result = batcher.request("b", signal)
  await clock.advance(1_000)
  expect(await result).toBe("b")
})

it("does no work for a caller that has given up", async () => {
  const { clock, batches, batcher } = await busy()
  const caller = new AbortController()
  const result = batcher.request("b", caller.signal)
  caller.abort(new Error("gave up"))
  await expect(result).rejects.toThrow("gave up")
  await clock.advance(1_000)
  expect(batches).toEqual(["a"])
})
