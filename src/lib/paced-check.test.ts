import { expect, it } from "vitest"
import { PacedCheck } from "./paced-check.ts"

/** Asks every two seconds for an hour, and returns the times at which the check ran. */
async function runsOf(costMs: number, fails = false, sharers = 1) {
  let now = 0
  const paced = new PacedCheck(0, () => now)
  const runs: number[] = []
  async function check() {
    runs.push(now)
    now += costMs
    if (fails) throw new Error("timed out")
    return runs.length
  }
  for (; now < 3_600_000; now += 2_000)
    expect(await paced.latest(check, sharers).catch(() => 0)).toBe(fails ? 0 : runs.length)
  return runs
}

it.for([
  [1_000, false],
  [15_000, true],
] as const)("a check of %i ms takes little of the time (fails: %s)", async ([costMs, fails]) => {
  expect((await runsOf(costMs, fails)).length * costMs).toBeLessThan(0.04 * 3_600_000)
})

it("a cheap check runs every time", async () => {
  expect(await runsOf(10)).toHaveLength(Math.ceil(3_600_000 / 2_010))
})

it("twenty checks share the time of one, and none waits for more than five minutes because of that", async () => {
  expect(20 * (await runsOf(100, false, 20)).length * 100).toBeLessThan(0.02 * 3_600_000)
  const [before = 0, last = 0] = (await runsOf(1_000, false, 20)).slice(-2)
  expect(last - before).toBeLessThan(305_000)
})

it("a slow check is repeated soon at first", async () => {
  expect((await runsOf(3_000)).slice(0, 3)).toEqual([0, 7_000, 20_000])
})
