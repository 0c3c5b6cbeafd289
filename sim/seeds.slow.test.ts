import { describe, expect, it } from "vitest"
import { simulate } from "./simulate.ts"
import { moveSituations, situations } from "./situations.ts"

const seeds = 240
const historySeeds = 10

describe("the simulation", () => {
  it(`breaks no promise in ${seeds} seeds full of faults`, async () => {
    const found = await simulate("--seeds", String(seeds), "--from", "1")
    expect(found).toMatchObject({ seeds, violations: 0 })
    expect(found.faults).toBeGreaterThan(10 * seeds)
  })

  it(`breaks no promise in ${historySeeds} seeds with shared harm, late faults and outages`, async () => {
    const found = await simulate("--history", "--seeds", String(historySeeds))
    expect(found).toMatchObject({ seeds: historySeeds, violations: 0 })
  })

  it("reaches every situation, and violates no invariant, in 50 seeds that rename regions and folders", async () => {
    const { reached = {}, violations } = await simulate("--moves", "--seeds", "50")
    expect(violations).toBe(0)
    expect(moveSituations.filter((situation) => !reached[situation])).toEqual([])
  })

  it("violates no invariant in 40 seeds whose instances are groups of containers", async () => {
    expect(await simulate("--compose", "--seeds", "40")).toMatchObject({ seeds: 40, violations: 0 })
  })

  it("violates no invariant in 10 seeds with the file that init writes", async () => {
    expect(await simulate("--defaults", "--seeds", "10")).toMatchObject({ seeds: 10, violations: 0 })
  })

  it("reaches every situation, and violates no invariant, in 50 seeds with the file that init writes", async () => {
    const { reached = {}, violations } = await simulate("--defaults", "--seeds", "50")
    expect(violations).toBe(0)
    expect(situations.filter((situation) => !reached[situation])).toEqual([])
  })
})
