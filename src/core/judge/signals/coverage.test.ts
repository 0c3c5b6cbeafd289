import { expect, it } from "vitest"
import { signalNames } from "../../model/signal-table.ts"
import type { Counts, SignalData } from "../../model/signals.ts"
import { judgeSignals, noSignals, observeSignal } from "./signals.ts"

const settings = { metrics: [], signals: { enabled: signalNames, accept: [] } }

const judged = (data: readonly SignalData[]) =>
  judgeSignals(
    data.reduce((past, one) => observeSignal(past, one, settings), noSignals),
    settings,
  )

/** A healthy stage that is measured every five seconds. */
const stageOf = (seconds: number, totals: Counts = {}): SignalData[] =>
  Array.from({ length: seconds / 5 + 1 }, (_, i): SignalData[] => {
    const samples = [{ instance: "a", age: 5_000 * i, requests: i, memoryBytes: 1e8, cpuSeconds: 0 }]
    const logs = { errors: {}, instances: 1, requests: 5, repeatedFailures: 0 }
    const endpoints = {
      "*": { "visit:began": 5, "examined:content": 5, "examined:protection": 5, ...totals },
      "POST /cart": { "status:200": 5, "visit:write": 5 },
      ...(i < 3 && { "PUT /api/user": { "status:200": 1 }, "GET /wp-admin": { "status:404": 1 } }),
    }
    return [
      { kind: "resources", canary: samples, baseline: samples },
      { kind: "logs", canary: logs, baseline: logs },
      { kind: "endpoints", weight: 0.5, canary: endpoints, baseline: endpoints },
    ]
  }).flat()

it("calls nothing ok that was not measured", () => {
  const { verdicts, gaps } = judged([])
  expect(verdicts).toEqual([])
  expect(gaps).toMatchObject(signalNames.map((signal) => ({ signal, coverage: "unavailable" })))
})

it("calls nothing ok after a single measurement", () => {
  const { verdicts, gaps } = judged(stageOf(0))
  expect(verdicts).toEqual([])
  expect(gaps.filter(({ subject }) => !subject)).toMatchObject(
    signalNames.map((signal) => ({ signal, coverage: "too-little-data" })),
  )
})

it("lists the signals for which a stage was too short, and the parts that had too few requests", () => {
  expect(
    judged(stageOf(45)).gaps.map(({ signal, subject, because }) => `${subject ?? signal}: ${because}`),
  ).toEqual([
    "PUT /api/user: 3 requests compared",
    "log_errors: 0 error lines (baseline 0), in too short a time for a proof",
    "memory_growth: measured for less than 2m",
    "cpu_usage: measured for less than 2m",
    "access: 0 anonymous requests for something that needs a sign-in",
  ])
})

it("calls every signal ok once it could have failed", () => {
  const { verdicts, gaps } = judged(stageOf(120, { "examined:access": 1 }))
  expect(verdicts).toMatchObject(signalNames.map((metric) => ({ metric, kind: "ok" })))
  expect(gaps.map(({ subject }) => subject)).toEqual(["PUT /api/user"])
})
