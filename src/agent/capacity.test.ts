import { describe, expect, it } from "vitest"
import { limitedTo, machineCapacity } from "./capacity.ts"

describe("server capacity", () => {
  it("is the declared limit minus the running instances", () => {
    expect(limitedTo(5, 2, {}).instances).toEqual({ total: 5, free: 3 })
    expect(limitedTo(1, 2, {}).instances).toEqual({ total: 1, free: 0 })
  })

  it("is the lower of the declared limit and the driver's report", () => {
    const reported = { instances: { total: 100, free: 1 }, cpus: { total: 4, free: 2 } }
    expect(limitedTo(5, 0, reported)).toEqual(reported)
    expect(limitedTo(undefined, 0, reported)).toEqual(reported)
    expect(limitedTo(5, 1, { instances: { total: 100, free: 50 } }).instances).toEqual({
      total: 5,
      free: 4,
    })
  })

  it("never reports more free than total capacity", () => {
    const { memory } = machineCapacity(false)
    if (memory) expect(memory.free).toBeLessThanOrEqual(memory.total)
  })
})
