import { expect, it } from "vitest"
import { ManualClock } from "../testing/manual-clock.ts"
import { withHedging } from "./with-hedging.ts"

/** A hedged query whose attempts end on command. */
function pendingQuery(attempts: number) {
  const clock = new ManualClock()
  const sent: (PromiseWithResolvers<string> & { limit: AbortSignal })[] = []
  const result = withHedging(clock, { attempts, every: 5_000 }, (limit) => {
    const attempt = { ...Promise.withResolvers<string>(), limit }
    sent.push(attempt)
    return attempt.promise
  }).catch(String)
  async function wait(seconds: number) {
    for (let second = 0; second < seconds; second++) await clock.advance(1_000)
  }
  return { sent, result, wait }
}

it("sends a query once if it gets a response or an error in time", async () => {
  const [responding, refusing] = [pendingQuery(6), pendingQuery(6)]
  responding.sent[0]?.resolve("report")
  refusing.sent[0]?.reject(new Error("connection refused"))
  await Promise.all([responding.wait(30), refusing.wait(30)])
  expect([await responding.result, await refusing.result]).toEqual(["report", "Error: connection refused"])
  expect([responding.sent.length, refusing.sent.length]).toEqual([1, 1])
})

it("replaces a lost query after one interval, and then withdraws it", async () => {
  const { sent, result, wait } = pendingQuery(6)
  await wait(5)
  sent[1]?.resolve("second")
  expect(await result).toBe("second")
  expect(sent[0]?.limit.aborted).toBe(true)
})

it("accepts the late response of a slow peer", async () => {
  const { sent, result, wait } = pendingQuery(6)
  await wait(29)
  sent[0]?.resolve("first")
  expect(await result).toBe("first")
})

it.each([1, 6])("times out after %i attempts without a response", async (attempts) => {
  const { sent, result, wait } = pendingQuery(attempts)
  await wait(60)
  expect(await result).toBe(`Error: timed out after ${attempts * 5}s`)
  expect(sent.map(({ limit }) => limit.aborted)).toEqual(Array(attempts).fill(true))
})
