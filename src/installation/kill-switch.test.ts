import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { afterEach, beforeEach, describe, expect, it } from "vitest"
import type { Killed } from "../ports/kill-switch.ts"
import { systemClock } from "../providers/clock/system.ts"
import { testFolder } from "../testing/folders.ts"
import { watchKillSwitch } from "./kill-switch.ts"

const log = { info: () => undefined, warn: () => undefined, error: () => undefined }
/** A clock on which a second takes no time. */
const clock = {
  ...systemClock,
  sleep: (_forMs: number, signal?: AbortSignal) => systemClock.sleep(1, signal),
}

let row: Killed | undefined
let dead = false
const shared = {
  read: async () => {
    if (dead) throw new Error("the store does not answer")
    return row
  },
  set: async (by: string, reason: string) => {
    row ??= { by, at: 0, reason }
  },
  lift: async () => {
    row = undefined
  },
}

let folder: string
let ending: AbortController
const watched: { readonly finished: Promise<void> }[] = []
const plane = async (name: string) => {
  const one = await watchKillSwitch(shared, join(folder, name), clock, log, ending.signal)
  watched.push(one)
  return one
}

beforeEach(() => {
  folder = testFolder()
  ending = new AbortController()
  row = undefined
  dead = false
})
afterEach(async () => {
  ending.abort()
  await Promise.all(watched.splice(0).map(({ finished }) => finished))
})

const soon = (what: () => void) => expect.poll(what, { timeout: 30_000 })

describe("the kill switch", () => {
  it("applies to all control planes, including new ones, until it is lifted", async () => {
    const [one, two] = [await plane("one"), await plane("two")]
    expect([one.because(), two.because()]).toEqual([[], []])
    await one.set("Mira", "something is odd")
    const messages = ["set by Mira at 1970-01-01 00:00:00 UTC: something is odd"]
    expect(one.because()).toEqual(messages)
    await soon(() => two.because()).toEqual(messages)
    expect((await plane("three")).because()).toEqual(messages)
    await two.lift("Ben", "it was nothing")
    expect(two.because()).toEqual([])
    await soon(() => one.because()).toEqual([])
  })

  it("stays as it was while the store does not respond", async () => {
    const one = await plane("one")
    await one.set("Mira", "odd")
    dead = true
    await new Promise((resolve) => setTimeout(resolve, 50))
    expect(one.because()).toHaveLength(1)
  })

  it("can also be a local file that works when everything else is down", async () => {
    const [one, two] = [await plane("one"), await plane("two")]
    writeFileSync(join(folder, "one"), "")
    expect(one.because()).toEqual([expect.stringContaining("remove it")])
    expect(two.because()).toEqual([])
  })
})
