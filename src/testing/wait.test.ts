import { describe, expect, it } from "vitest"
import { becomesTrue, until } from "./wait.ts"

const refuse = (): never => {
  throw new Error("connection refused")
}

describe("until", () => {
  it("repeats a check that finds nothing or throws, and accepts 0 as a value", async () => {
    const checks = [() => undefined, () => false, refuse, () => 0]
    expect(await until("a value", () => checks.shift()?.())).toBe(0)
  })

  it("reports the last error after its timeout", async () => {
    await expect(until("the server", refuse, 10)).rejects.toThrow("for the server; now: connection refused")
  })

  it("does not repeat a failed assertion", async () => {
    const statuses = [500, 200]
    const check = () => {
      expect(statuses.shift()).toBe(200)
      return true
    }
    await expect(until("a response", check)).rejects.toThrow("expected 500 to be 200")
  })
})

it("becomesTrue returns false after its timeout", async () => {
  expect([await becomesTrue(() => true), await becomesTrue(() => false, 10)]).toEqual([true, false])
})
