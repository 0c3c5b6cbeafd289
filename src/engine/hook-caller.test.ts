import { setImmediate } from "node:timers/promises"
import { describe, expect, it } from "vitest"
import type { Effect } from "../core/state/effects.ts"
import type { JobOutcome } from "../core/state/input.ts"
import { HookCaller } from "./hook-caller.ts"

const effect = (id: string): Effect => ({
  kind: "call-hook",
  to: "board",
  timeout: 20_000,
  question: { id, app: "papi", hook: "board", stage: "before-build", commit: "c1", subject: "", author: "" },
})
const clock = { now: () => 0, mono: () => 0, sleep: () => new Promise<void>(() => {}) }

describe("hook calls", () => {
  it("do not overlap, and are retried if the result cannot be stored", async () => {
    const calls: string[] = []
    const stored: [string, JobOutcome][] = []
    const responses = [
      Promise.withResolvers<string | undefined>(),
      Promise.withResolvers<string | undefined>(),
    ]
    const call = async (_to: string, { id }: { readonly id: string }) => {
      calls.push(id)
      return responses[calls.length - 1]?.promise
    }
    let isStoreDown = true
    const caller = new HookCaller({ clock, hooks: { call: call } }, async (job, outcome) => {
      if (isStoreDown) throw new Error("the store does not answer")
      stored.push([job, outcome])
    })
    const until = new AbortController().signal
    caller.call([effect("h1")], until)
    caller.call([effect("h1")], until)
    expect(calls).toEqual(["h1"])
    responses[0]?.resolve("not today")
    await setImmediate()
    isStoreDown = false
    caller.call([effect("h1")], until)
    responses[1]?.reject(new Error("the webhook board cannot be reached"))
    await setImmediate()
    expect(calls).toEqual(["h1", "h1"])
    expect(stored).toEqual([["h1", { kind: "failed", because: "the webhook board cannot be reached" }]])
  })

  it("store no result after the lease is lost", async () => {
    const stored: string[] = []
    const term = new AbortController()
    const caller = new HookCaller({ clock, hooks: { call: async () => undefined } }, async (job) =>
      stored.push(job),
    )
    caller.call([effect("h1")], term.signal)
    term.abort()
    await setImmediate()
    expect(stored).toEqual([])
  })
})
