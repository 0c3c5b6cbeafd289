import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { beforeEach, describe, expect, it } from "vitest"
import { testFolder } from "../../testing/folders.ts"
import { emptyRoutingState, withTable } from "./haproxy/routing-state.ts"
import { loadRoutingState, saveRoutingState } from "./state-file.ts"

const routing = (generation: number) =>
  withTable(
    emptyRoutingState,
    { app: "papi", epoch: 1, generation },
    [
      {
        route: "papi/prod",
        listen: "127.0.0.1:8103",
        salt: "papi",
        sticky: { by: "none" },
        pools: [{ pool: "r1", weight: 100, instances: [{ id: "a", address: "127.0.0.1:1" }] }],
        stable: "r1",
        mirror: undefined,
      },
    ],
    new Map(),
  )

describe("the memory of the HAProxy driver", () => {
  let dir: string
  beforeEach(() => {
    dir = testFolder()
  })

  const generationIn = () => loadRoutingState(dir, emptyRoutingState).routing.apps.papi?.generation

  it("is empty in a new folder, and otherwise the last saved state", async () => {
    expect(loadRoutingState(dir, emptyRoutingState)).toEqual({
      routing: emptyRoutingState,
      degraded: undefined,
    })
    await saveRoutingState(dir, routing(1))
    await saveRoutingState(dir, routing(2))
    expect(loadRoutingState(dir, emptyRoutingState)).toEqual({ routing: routing(2), degraded: undefined })
  })

  it("falls back to the previous state and reports it after each of 1,000 torn writes", async () => {
    await saveRoutingState(dir, routing(1))
    await saveRoutingState(dir, routing(2))
    const whole = readFileSync(join(dir, "book.json"))
    let random = 42
    for (let round = 0; round < 1_000; round++) {
      random = (Math.imul(random, 1_664_525) + 1_013_904_223) >>> 0
      const torn = Buffer.from(whole.subarray(0, random % whole.length))
      if (torn.length > 0 && round % 2 === 0) torn.writeUInt8(random & 0xff, random % torn.length)
      writeFileSync(join(dir, "book.json"), torn)
      const { routing: found, degraded } = loadRoutingState(dir, emptyRoutingState)
      expect(found).toEqual(routing(1))
      expect(degraded).toBe("book.json is damaged (checksum mismatch); serving from book.prev.json")
    }
  })

  it("does not lose the good one when it saves over a torn one", async () => {
    await saveRoutingState(dir, routing(1))
    await saveRoutingState(dir, routing(2))
    writeFileSync(join(dir, "book.json"), "torn")
    await saveRoutingState(dir, routing(3))
    expect(generationIn()).toBe(3)
    writeFileSync(join(dir, "book.json"), "torn")
    expect(generationIn()).toBe(1)
  })
})
