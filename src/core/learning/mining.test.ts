import { expect, it } from "vitest"
import { type Episode, mine, type Pair } from "./mining.ts"

let seed = 1
const random = (): number => {
  seed = (seed * 48_271) % 2_147_483_647
  return seed / 2_147_483_647
}
const noisy = (level: number, factor = 1): Pair => ({
  canary: Array.from({ length: 10 }, () => level * factor * (0.8 + 0.4 * random())),
  control: Array.from({ length: 10 }, () => level * (0.8 + 0.4 * random())),
})

/** 200 series of noise; in bad rollouts queue triples and orders fall by half. */
const episode = (bad: boolean): Episode => ({
  bad,
  series: Object.fromEntries([
    ...Array.from({ length: 200 }, (_, i) => [`noise_${i}`, noisy(10 ** (i % 5))] as const),
    ["queue", noisy(4, bad ? 3 : 1)],
    ["orders", noisy(100, bad ? 0.5 : 1)],
  ]),
})

it("past failures show which metrics to watch, among hundreds that show nothing", () => {
  const found = mine([
    ...Array.from({ length: 20 }, () => episode(false)),
    ...Array.from({ length: 4 }, () => episode(true)),
  ])
  expect(found.slice(0, 2).map(({ series, worse }) => [series, worse])).toEqual([
    ["queue", "up"],
    ["orders", "down"],
  ])
  expect(found[0]).toMatchObject({ found: 4, of: 4, falseAlarms: { wrong: 0, of: 20 } })
  expect(found[1]?.evidence).toBeGreaterThan(3)
  expect(found[2]?.evidence).toBeLessThan(0)
})

it("without good rollouts to compare with, nothing is proposed", () => {
  expect(mine([episode(true), episode(true)])).toEqual([])
})
