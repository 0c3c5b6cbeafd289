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
    const asked: string[] = []
    const stored: [string, JobOutcome][] = []
    const answers = [Promise.withResolvers<string | undefined>(), Promise.withResolvers<string | undefined>()]
    const ask = async (_to: string, { id }: { readonly id: string }) => {
      asked.push(id)
      return answers[asked.length - 1]?.promise
    }
    let isStoreDown = true
    const caller = new HookCaller({ clock, hooks: { ask } }, async (job, outcome) => {
      if (isStoreDown) throw new Error("the store does not answer")
      stored.push([job, outcome])
    })
    const until = new AbortController().signal
    caller.ask([effect("h1")], until)
    caller.ask([effect("h1")], until)
    expect(asked).toEqual(["h1"])
    answers[0]?.resolve("not today")
    await setImmediate()
    isStoreDown = false
    caller.ask([effect("h1")], until)
    answers[1]?.reject(new Error("the webhook board cannot be reached"))
    await setImmediate()
    expect(asked).toEqual(["h1", "h1"])
    expect(stored).toEqual([["h1", { kind: "failed", because: "the webhook board cannot be reached" }]])
  })

  it("store no result after the lease is lost", async () => {
    const stored: string[] = []
    const term = new AbortController()
    const caller = new HookCaller({ clock, hooks: { ask: async () => undefined } }, async (job) =>
      stored.push(job),
    )
    caller.ask([effect("h1")], term.signal)
    term.abort()
    await setImmediate()
    expect(stored).toEqual([])
  })
})
