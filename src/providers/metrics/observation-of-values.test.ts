import { expect, it } from "vitest"
import { checkedProportion } from "./observation-of-values.ts"

it.each([
  [-7, -7, "a count cannot be negative"],
  [100, -50, "a count cannot be negative"],
  [100, 120, "`bad` (120) exceeds `query` (100)"],
])("rejects %i requests with %i failures", (total, bad, reason) => {
  expect(() => checkedProportion(total, bad)).toThrow(reason)
})

it.each([
  [100, -3, { total: 100, bad: 0 }],
  [100, 103, { total: 100, bad: 100 }],
  [-1, 0, { total: 0, bad: 0 }],
])("accepts the estimate of %i requests with %i failures", (total, bad, counts) => {
  expect(checkedProportion(total, bad)).toEqual({ kind: "proportion", ...counts })
})
