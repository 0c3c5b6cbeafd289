import { readFileSync } from "node:fs"
import { join } from "node:path"
import { text } from "node:stream/consumers"
import { expect, it } from "vitest"
import type { StoredEvent } from "../ports/journal.ts"
import { systemClock } from "../providers/clock/system.ts"
import { atProd3 } from "../testing/core-scenarios.ts"
import { type CoreWorld, verdict } from "../testing/core-world.ts"
import { testFolder } from "../testing/folders.ts"
import { serveForTest } from "../testing/http-server.ts"
import { exportTraces } from "./export-traces.ts"
import { collectorIn } from "./otlp.ts"
import { endedBy, rolloutTrace } from "./rollout-trace.ts"

const stored = (world: CoreWorld): readonly StoredEvent[] =>
  world.events.map((recorded, at) => ({
    ...recorded,
    stream: "papi",
    version: at + 1,
    sequence: at + 1,
    hash: `h${at}`,
  }))

/** A second release that is worse in production. */
function rolledBack() {
  const { world, commit, rollout } = atProd3()
  world.evaluate([verdict("worse", true)])
  world.settle()
  const events = stored(world)
  const end = events.findLast((event) => endedBy(event) === rollout().number)
  if (!end) throw new Error("the rollout has not ended")
  return { events, end, commit }
}

it("a rollout is one trace from its commit to its end, with build, tests, steps and decisions", () => {
  const { events, end, commit } = rolledBack()
  const trace = rolloutTrace(events, end)
  const found = events.find(({ event }) => event.type === "commit-found" && event.commit === commit)
  expect(trace?.whole).toMatchObject({ name: "papi to prod3", from: found?.at, to: end.at })
  expect(trace?.whole.attributes).toMatchObject({
    "cicd.pipeline.result": "failure",
    "deployment.environment.name": "prod3",
    "vcs.ref.head.revision": commit,
  })
  const names = trace?.parts.map(({ name }) => name) ?? []
  expect(names).toEqual(expect.arrayContaining(["build", "test test", "wait", "roll back"]))
  const decisions = trace?.parts.flatMap((part) => part.events.filter(({ name }) => name === "decision"))
  expect(decisions?.at(-1)?.attributes).toMatchObject({ action: "rollback", verdicts: "error_rate worse" })
  for (const { from, to } of trace?.parts ?? []) {
    expect(from).toBeGreaterThanOrEqual(trace?.whole.from ?? Number.NaN)
    expect(to).toBeLessThanOrEqual(end.at)
    expect(from).toBeLessThanOrEqual(to)
  }
})

it("the standard variables turn it on, and nothing else does", () => {
  expect(collectorIn({}, "1")).toBeUndefined()
  const on = { OTEL_EXPORTER_OTLP_ENDPOINT: "http://localhost:4318/" }
  expect(collectorIn({ ...on, OTEL_SDK_DISABLED: "true" }, "1")).toBeUndefined()
  expect(collectorIn({ ...on, OTEL_TRACES_EXPORTER: "none" }, "1")).toBeUndefined()
  const more = { OTEL_EXPORTER_OTLP_HEADERS: "authorization=Bearer%20x, a=b", OTEL_SERVICE_NAME: "ci" }
  expect(collectorIn({ ...on, ...more }, "1")).toEqual({
    url: "http://localhost:4318/v1/traces",
    headers: { authorization: "Bearer x", a: "b" },
    timeout: 10_000,
    resource: { "service.name": "ci", "service.version": "1" },
  })
  expect(() => collectorIn({ OTEL_EXPORTER_OTLP_ENDPOINT: "localhost:4318" }, "1")).toThrow("http://")
})

it("a collector that was away gets each trace once, even after a restart", async () => {
  const { events } = rolledBack()
  const ends = events.filter((event) => endedBy(event) !== undefined)
  const got: string[] = []
  let refusals = 1
  const address = await serveForTest(async (request, response) => {
    const body = await text(request)
    if (refusals-- > 0) return response.writeHead(503).end()
    got.push(JSON.parse(body).resourceSpans[0].scopeSpans[0].spans[0].traceId)
    return response.end("{}")
  })
  const collector = collectorIn({ OTEL_EXPORTER_OTLP_ENDPOINT: `http://${address}` }, "1")
  if (!collector) throw new Error("it is off")
  const dir = testFolder()
  const file = join(dir, "traces-sent")
  let isNew = true
  const journal = {
    // Empty at the first start, so that everything after it is new.
    end: async () => (isNew ? 0 : events.length),
    feed: async (after: number) => (isNew ? [] : events.filter(({ sequence }) => sequence > after)),
    read: async () => events,
  }
  const log = { info: () => undefined, warn: () => undefined, error: () => undefined }
  const run = async (turns: number) => {
    const ending = new AbortController()
    const sleep = async () => {
      isNew = false
      if (--turns === 0) ending.abort()
    }
    const clock = { ...systemClock, sleep }
    await exportTraces({ collector, journal, follows: () => false, clock, log, file }, ending.signal)
  }
  await run(3)
  expect(new Set(got).size).toBe(ends.length)
  expect(got).toHaveLength(ends.length)
  expect(Number(readFileSync(file, "utf8"))).toBe(events.length)
  await run(2)
  expect(got).toHaveLength(ends.length)
})

it.each([400, 413, 500])("logs a trace that is rejected with %i and continues", async (status) => {
  const { events } = rolledBack()
  const address = await serveForTest((_, response) => response.writeHead(status).end())
  const collector = { url: `http://${address}`, headers: {}, timeout: 10_000, resource: {} }
  const journal = { end: async () => 0, feed: async () => events, read: async () => events }
  const warnings: string[] = []
  const log = { info() {}, error() {}, warn: (_: object, message: string) => void warnings.push(message) }
  const stop = new AbortController()
  const clock = { ...systemClock, sleep: async () => stop.abort() }
  const file = join(testFolder(), "traces-sent")
  await exportTraces({ collector, journal, follows: () => false, clock, log, file }, stop.signal)
  expect(warnings).toContain(`a trace was dropped: ${address} returned HTTP ${status}`)
  expect(Number(readFileSync(file, "utf8"))).toBe(events.length)
})
