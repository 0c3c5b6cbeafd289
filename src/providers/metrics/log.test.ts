import { beforeEach, expect, it } from "vitest"
import type { Agent } from "../../ports/agent.ts"
import { type MetricsSource, NoData } from "../../ports/metrics.ts"
import { logMetrics } from "./log.ts"

const logs = new Map<string, string>()
let isAway = false
/** Responds as an agent does: from a byte on, with at most so many bytes. */
const log: Agent["log"] = async (of, from, limit) => {
  if (isAway) throw new Error("the agent does not answer")
  const text = "instance" in of ? logs.get(of.instance) : undefined
  if (text === undefined) return undefined
  const bytes = Buffer.from(text)
  const start = Math.min(from, bytes.length)
  const part = bytes.subarray(start, start + limit)
  return { text: part.toString("utf8"), next: start + part.length, ended: false }
}

let source: MetricsSource
let now = 0
beforeEach(() => {
  logs.clear()
  isAway = false
  now = 1_700_000_000_000
  source = logMetrics(
    new Map([
      ["other", { log: async () => undefined }],
      ["local", { log }],
    ]),
  )
})

const write = (instance: string, text: string) => logs.set(instance, (logs.get(instance) ?? "") + text)
const query = (instances: readonly string[], afterMs = 5_000, lastMs = afterMs) => {
  now += afterMs
  return source.observe(
    {
      app: "papi",
      metric: {
        name: "failed",
        source: { type: "log", query: "payment * failed" },
        kind: "events",
        worse: "up",
        critical: false,
        tolerateRatio: 0,
        tolerateDelta: 0,
      },
      cohort: { route: "papi/prod", pool: "r7", mirrored: false, instances },
      addresses: {},
      from: now - lastMs,
      to: now,
    },
    new AbortController().signal,
  )
}

it("counts each matching line once, from the second query on", async () => {
  write("a", "payment 1 failed\n")
  write("b", "")
  expect(await query(["a", "b"])).toBeUndefined()
  write("a", "payment 2 failed\nfine\npayment 3 fai")
  write("b", "payment 9 failed\n")
  expect(await query(["a", "b"])).toEqual({ kind: "events", events: 2, exposure: 10 })
  write("a", "led\n")
  expect(await query(["a", "b"])).toEqual({ kind: "events", events: 1, exposure: 10 })
  expect(await query(["a", "b"])).toEqual({ kind: "events", events: 0, exposure: 10 })
})

it("continues reading after a partial agent response", async () => {
  write("a", "")
  await query(["a"])
  write("a", `${"x".repeat(262_140)}\npayment 1 failed\n${"fine\n".repeat(100_000)}payment 2 failed\n`)
  expect(await query(["a"])).toMatchObject({ events: 2 })
})

it("skips lines written during a polling gap", async () => {
  write("a", "")
  await query(["a"])
  write("a", "payment 1 failed\n")
  expect(await query(["a"], 60_000, 5_000)).toBeUndefined()
  write("a", "payment 2 failed\n")
  expect(await query(["a"])).toMatchObject({ events: 1 })
})

it("does not treat an unreadable log as having no matches", async () => {
  await expect(query(["a"])).rejects.toThrow(NoData)
  write("a", "")
  await query(["a"])
  isAway = true
  await expect(query(["a"])).rejects.toThrow(
    "cannot read failed from the log of a: the agent does not answer",
  )
  isAway = false
  expect(await query(["a"])).toBeUndefined()
  write("a", "fine\n".repeat(1_000_000))
  await expect(query(["a"])).rejects.toThrow("grew faster than it can be read")
  expect(await query(["a"])).toBeUndefined()
  expect(await query(["a"])).toMatchObject({ events: 0 })
})
