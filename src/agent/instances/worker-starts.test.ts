import { expect, it } from "vitest"
import { WorkerStarts } from "./worker-starts.ts"

/** Reads a worker once a second, which uses half a core for `busyFor` seconds. */
function secondsWorking(busyFor: number, atSecond: number): number {
  const starts = new WorkerStarts()
  let working = 0
  for (let second = 0; second <= atSecond; second++) {
    const worker = { id: "worker", startedAt: 0, cpuSeconds: Math.min(second, busyFor) / 2 }
    working = starts.workingFor(worker, second * 1_000) ?? Number.NaN
  }
  return working / 1_000
}

it("a worker has finished starting when it first becomes idle", () => {
  expect(secondsWorking(72, 70)).toBe(0)
  expect(secondsWorking(72, 100)).toBe(28)
})

it("a worker that is always busy has finished starting after two minutes", () => {
  expect(secondsWorking(1_000, 150)).toBe(30)
})
