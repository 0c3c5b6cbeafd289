import { describe, expect, it } from "vitest"
import { addTraffic, mismatchOf, noSplit, type Split } from "./traffic-split.ts"

const repeat = (past: Split, times: number, canary: number, baseline: number, share = 0.25): Split =>
  Array.from({ length: times }).reduce<Split>(
    (split) => addTraffic(split, { share, sticky: false }, canary, baseline),
    past,
  )

it("a release without a serving instance is measured anew from its first request on", () => {
  const starved = repeat(noSplit, 20, 0, 75)
  expect(mismatchOf(starved)?.starved).toBe(true)
  const lost = repeat(starved, 20, 0, 100, 0)
  const notYetBack = repeat(lost, 20, 0, 75)
  expect(mismatchOf(notYetBack)).toBeUndefined()
  const back = repeat(notYetBack, 20, 25, 75)
  expect(mismatchOf(back)).toBeUndefined()
  expect(back.all).toBe(2_000)
  expect(mismatchOf(repeat(back, 20, 5, 95))?.starved).toBe(true)
})

describe("an outage of one side that no probe reported", () => {
  it.each([
    ["canary", 0, 48],
    ["baseline", 48, 0],
  ])("is a mismatch only until the %s receives requests again", (_, canary, baseline) => {
    const during = repeat(repeat(noSplit, 12, 12, 36), 120, canary, baseline)
    expect(mismatchOf(during)).toBeDefined()
    expect(mismatchOf(repeat(during, 1, 12, 36))).toBeUndefined()
  })

  it("does not clear a mismatch that was found before it", () => {
    const during = repeat(repeat(noSplit, 40, 2, 46), 120, 0, 48)
    expect(mismatchOf(repeat(during, 1, 12, 36))?.starved).toBe(true)
  })

  it("stays a mismatch when it happens for the fourth time", () => {
    const dropOut = (split: Split) => repeat(repeat(split, 120, 0, 48), 1, 12, 36)
    const third = dropOut(dropOut(dropOut(noSplit)))
    expect(mismatchOf(third)).toBeUndefined()
    expect(mismatchOf(dropOut(third))?.starved).toBe(true)
  })
})
