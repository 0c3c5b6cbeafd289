import { expect, test } from "vitest"
import { allowance, type Spent, spend, spentAt } from "./false-alarms.ts"

const day = 24 * 3_600_000
const usual = 0.005

/** The budget after `days` with so many comparisons a day. */
function after(days: number, perDay: number, budget: number): Spent | undefined {
  let spent: Spent | undefined
  for (let i = 0; i < days * perDay; i++) {
    const at = (i * day) / perDay
    spent = spend(spent, allowance(usual, budget, spentAt(spent, at)) ?? usual, at)
  }
  return spent
}

test("a server with few releases judges each of them as usual", () => {
  const spent = after(60, 10, 5)
  expect(allowance(usual, 5, spentAt(spent, 60 * day))).toBeUndefined()
})

test.each([100, 1000])("%i comparisons a day keep the budget of all applications", (perDay) => {
  const spent = spentAt(after(60, perDay, 5), 60 * day)
  expect(spent).toBeGreaterThan(3)
  expect(spent).toBeLessThan(5)
})

test("an exhausted budget still allows regressions to be detected", () => {
  expect(allowance(usual, 1, 4)).toBeGreaterThan(0)
})

test("expenses of long ago count no more", () => {
  expect(spentAt({ expected: 4, at: 0 }, 300 * day)).toBeLessThan(0.001)
})
