import { expect, test } from "vitest"
import { FalseAlarmBudget } from "./false-alarm-budget.ts"

test("all applications share one budget of false alarms", () => {
  const budget = new FalseAlarmBudget(1)
  expect(budget.alpha(0)).toBeUndefined()
  budget.observe({ app: "a", falseAlarms: { expected: 0.3, at: 0 } })
  budget.observe({ app: "b", falseAlarms: { expected: 0.6, at: 0 } })
  budget.observe({ app: "b", falseAlarms: { expected: 0.68, at: 0 } })
  expect(budget.spent(0)).toBeCloseTo(0.98)
  expect(budget.alpha(0)).toBeCloseTo(0.002)
})

test("an application that is updated again is not counted twice", () => {
  const budget = new FalseAlarmBudget(1)
  const app = { app: "a", falseAlarms: { expected: 0.3, at: 10 } }
  budget.observe(app)
  budget.observe({ ...app, falseAlarms: { ...app.falseAlarms } })
  expect(budget.spent(10)).toBeCloseTo(0.3)
})
