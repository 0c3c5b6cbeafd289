import { expect, it, vi } from "vitest"
import { ManualClock } from "../testing/manual-clock.ts"
import { LoadGovernor, nextSlowdown } from "./load-governor.ts"

async function governorAt(busyShare: number) {
  const clock = new ManualClock()
  const governor = new LoadGovernor(clock, () => busyShare)
  for (let second = 0; second < 10 && governor.slowdown < 10; second++) await clock.advance(1_000)
  return { clock, governor }
}

it("slows down at most tenfold, and recovers within fifteen samples", () => {
  expect(Array<number>(100).fill(1).reduce(nextSlowdown, 1)).toBe(10)
  expect(Array<number>(15).fill(0.1).reduce(nextSlowdown, 10)).toBe(1)
})

it.each([
  [0.1, 1_000],
  [1, 10_000],
])("at a utilization of %d, a second of background sleep takes %d ms", async (busyShare, expected) => {
  const { clock, governor } = await governorAt(busyShare)
  const woke = vi.fn()
  void governor.backgroundClock.sleep(1_000).then(woke)
  await clock.advance(expected - 1)
  expect(woke).not.toHaveBeenCalled()
  await clock.advance(1)
  expect(woke).toHaveBeenCalled()
})

it("delays no query without overload", async () => {
  const { governor } = await governorAt(0.1)
  void governor.prioritize(new Promise(() => undefined))
  await expect(governor.admitQuery()).resolves.toBeUndefined()
})

it.each(["ends", "hangs"])(
  "lets a routing change that %s overtake a query under overload",
  async (outcome) => {
    const { clock, governor } = await governorAt(1)
    const [admitted, change] = [vi.fn(), Promise.withResolvers<void>()]
    void governor.admitQuery().then(admitted)
    void governor.prioritize(change.promise)
    await clock.advance(500)
    expect(admitted).not.toHaveBeenCalled()
    if (outcome === "ends") change.resolve()
    await clock.advance(outcome === "ends" ? 0 : 1_000)
    expect(admitted).toHaveBeenCalled()
  },
)
