import { readdirSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { describe, expect, it } from "vitest"
import type { Clock } from "../ports/clock.ts"
import { StoreDamaged, StoreFailed } from "../store/errors.ts"
import type { StoreHealth } from "../store/store.ts"
import { testFolder } from "../testing/folders.ts"
import { startHousekeeping } from "./housekeeping.ts"

const restoreDiskReserve = async (): Promise<void> => {}
const MiB = 1024 * 1024
const well: StoreHealth = {
  readOnly: false,
  damage: undefined,
  schema: 1,
  diskFree: 10_000 * MiB,
  diskReserve: "kept",
  deadLetters: 0,
}

/** A clock whose sleeps end when the test calls `tick`. */
function handClock(): { readonly clock: Clock; readonly tick: () => Promise<void> } {
  const asleep: (() => void)[] = []
  let now = 20 * 86_400_000
  const clock: Clock = {
    now: () => now,
    mono: () => now,
    sleep: (_, signal) =>
      new Promise((resolve) => {
        if (signal?.aborted) return resolve()
        asleep.push(resolve)
        signal?.addEventListener("abort", () => resolve())
      }),
  }
  const settled = () => new Promise((resolve) => setImmediate(resolve))
  return {
    clock,
    async tick() {
      await settled()
      now += 5_000
      for (const wake of asleep.splice(0)) wake()
      await settled()
    },
  }
}

const audit = async () => {}
const log = { info: () => {}, warn: () => {}, error: () => {} }

it("rotates the control plane's log", async () => {
  const dir = testFolder()
  const file = join(dir, "serve.log")
  writeFileSync(file, "a line\n".repeat(1_000_000))
  const { clock, tick } = handClock()
  const until = new AbortController()
  const store = {
    restoreDiskReserve,
    health: async () => well,
    pruneIntervals: async () => 0,
    audit: async () => undefined,
  }
  const log = { info: () => undefined, warn: () => undefined, error: () => undefined }
  startHousekeeping(store, clock, log, until.signal, () => undefined, file)
  await tick()
  until.abort()
  expect(statSync(file).size).toBe(0)
  const kept = readdirSync(dir).filter((name) => name !== "serve.log")
  expect(kept.map((name) => statSync(join(dir, name)).size)).toEqual([5 * MiB])
})

describe("housekeeping", () => {
  it("reports low disk space and its recovery", async () => {
    const { clock, tick } = handClock()
    const ending = new AbortController()
    let health: StoreHealth = { ...well, diskFree: 3 * MiB }
    const restoreDiskReserve = async (): Promise<void> => {
      if (health.diskFree === well.diskFree) health = well
    }
    const store = { restoreDiskReserve, health: async () => health, pruneIntervals: async () => 0, audit }
    const house = startHousekeeping(store, clock, log, ending.signal, () => {})
    await tick()
    expect(house.diskProblem()).toContain("has only 3 MiB left, so new builds")
    health = { ...well, diskReserve: "spent" }
    await tick()
    expect(house.diskProblem()).toBeUndefined()
    ending.abort()
    await house.finished
  })

  it("forgets intervals older than two weeks", async () => {
    const { clock, tick } = handClock()
    const ending = new AbortController()
    const before: number[] = []
    const store = {
      restoreDiskReserve,
      health: async () => well,
      pruneIntervals: async (at: number) => before.push(at),
      audit,
    }
    const house = startHousekeeping(store, clock, log, ending.signal, () => {})
    await tick()
    await tick()
    expect(before).toEqual([6 * 86_400_000])
    ending.abort()
    await house.finished
  })

  it("exits when the database disk fails", async () => {
    const { clock } = handClock()
    const failure = new StoreFailed("immunity.db", "an input/output error")
    const store = {
      restoreDiskReserve,
      health: () => Promise.reject(failure),
      pruneIntervals: async () => 0,
      audit,
    }
    const gone: unknown[] = []
    await startHousekeeping(store, clock, log, new AbortController().signal, (error) => gone.push(error))
      .finished
    expect(gone).toEqual([failure])
  })

  it("exits when the incremental audit finds a modified event", async () => {
    const { clock, tick } = handClock()
    const damage = new StoreDamaged("immunity.db", { stream: "papi", version: 3, because: "it was changed" })
    let pages = 0
    const store = {
      restoreDiskReserve,
      health: async () => well,
      pruneIntervals: async () => 0,
      audit: async (pause: () => Promise<void>) => {
        for (; pages < 2; pages++) await pause()
        throw damage
      },
    }
    const gone: unknown[] = []
    const house = startHousekeeping(store, clock, log, new AbortController().signal, (error) =>
      gone.push(error),
    )
    await tick()
    expect([pages, gone]).toEqual([1, []])
    await tick()
    await house.finished
    expect([pages, gone]).toEqual([2, [damage]])
  })
})
