import { expect, it } from "vitest"
import { CachedScan } from "./cached-scan.ts"

it.each([
  [10, 60],
  [2_000, 6],
])("repeats a scan of %ims %i times per minute", (duration, expected) => {
  let [now, scans] = [0, 0]
  const cache = new CachedScan({ mono: () => now }, () => 1_000)
  for (; now < 60_000; now += 10)
    cache.get(() => {
      now += duration
      scans++
    })
  expect(scans).toBe(expected)
})
