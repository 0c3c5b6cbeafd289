import { expect, it } from "vitest"
import { GuessLimiter, guessWindowMs, networkOf } from "./guess-limiter.ts"

function afterGuesses(limiter: GuessLimiter, client: string, guesses: readonly string[]): boolean {
  for (const guess of guesses) limiter.count(client, guess, 0)
  return limiter.allows(client, 0)
}

it("refuses a client for a minute after too many different guesses, and no other client", () => {
  const limiter = new GuessLimiter(3)
  expect(afterGuesses(limiter, "a", ["1", "1", "1", "2"])).toBe(true)
  expect(afterGuesses(limiter, "a", ["3"])).toBe(false)
  expect(limiter.allows("b", 0)).toBe(true)
  expect(limiter.allows("a", guessWindowMs - 1)).toBe(false)
  expect(limiter.allows("a", guessWindowMs)).toBe(true)
})

it("does not forgive wrong guesses after a right one", () => {
  const limiter = new GuessLimiter(2)
  afterGuesses(limiter, "a", ["wrong", "right"])
  limiter.refund("a", "right")
  expect(limiter.allows("a", 0)).toBe(true)
  expect(afterGuesses(limiter, "a", ["also wrong"])).toBe(false)
})

it("gives each of many clients one guess, forgets the oldest beyond its capacity, and admits a new one", () => {
  const limiter = new GuessLimiter(5)
  for (let client = 0; client <= 10_000; client++) limiter.count(String(client), "wrong", 0)
  expect(["0", "10000", "owner"].map((client) => limiter.allows(client, 0))).toEqual([true, false, true])
})

it("is off with a limit of 0", () => {
  expect(afterGuesses(new GuessLimiter(0), "a", ["1", "2"])).toBe(true)
})

it.each([
  ["192.0.2.7", "192.0.2.7"],
  ["::ffff:192.0.2.7", "192.0.2.7"],
  ["2001:DB8:0:01:a:b:c:d", "2001:db8:0:1"],
  ["2001:db8::1:0:0:0:9", "2001:db8:0:1"],
  ["::1", "0:0:0:0"],
])("counts %s as the client %s", (address, network) => {
  expect(networkOf(address)).toBe(network)
})
