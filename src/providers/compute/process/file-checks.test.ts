import { expect, it, onTestFinished, vi } from "vitest"
import { until } from "../../../testing/wait.ts"
import { systemClock } from "../../clock/system.ts"
import { FileChecks } from "./file-checks.ts"

const changed = [{ path: "server.js", what: "changed" }] as const

it("responds immediately during a large check and reports the result when it is ready", async () => {
  const checks = new FileChecks(systemClock)
  const found = Promise.withResolvers<typeof changed>()
  const inspect = () => checks.differences("large", async () => ({ differences: () => found.promise }))
  expect(await inspect()).toEqual([])
  found.resolve(changed)
  await until("the finding", async () => ((await inspect()).length > 0 ? true : undefined))
})

/** Checks of three instances that take `ms` each on a fake clock, requested every 50 ms for `forMs`. */
async function checkRepeatedly(ms: number, forMs: number) {
  vi.useFakeTimers({ now: 0 })
  onTestFinished(() => void vi.useRealTimers())
  const sleep = (delay: number) => new Promise<void>((resolve) => setTimeout(resolve, delay))
  const checks = new FileChecks({ now: () => Date.now(), mono: () => Date.now(), sleep })
  const [starts, waits]: [number[], number[]] = [[], []]
  const differences = async () => {
    starts.push(Date.now())
    await sleep(ms)
    return []
  }
  for (let now = 0; now < forMs; now += 50) {
    for (const id of ["a", "b", "c"])
      void checks.differences(id, async () => ({ differences })).then(() => waits.push(Date.now() - now))
    await vi.advanceTimersByTimeAsync(50)
  }
  return { starts, waits }
}

it("checks one instance at a time, at a 50% duty cycle at first and then 2%", async () => {
  expect((await checkRepeatedly(20, 3_500)).starts).toEqual([0, 40, 80, 1_000, 2_000, 3_000])
})

it("cancels the check of a removed instance and continues with the next", async () => {
  const checks = new FileChecks(systemClock)
  const endless = (signal: AbortSignal) =>
    new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(new Error("ended"))))
  await checks.differences("gone", async () => ({ differences: endless }))
  checks.forget("gone")
  const inspect = () => checks.differences("next", async () => ({ differences: async () => changed }))
  await until("the next one", async () => ((await inspect()).length > 0 ? true : undefined))
})

it("waits for the very first check only, if checks are slow", async () => {
  const { waits } = await checkRepeatedly(60, 10_000)
  expect(waits).toHaveLength(600)
  expect(waits.filter((ms) => ms > 0)).toEqual([60])
})
