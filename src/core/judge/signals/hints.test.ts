import { expect, it } from "vitest"
import { httpMetrics } from "../../model/http-metrics.ts"
import { signalsFrom } from "../../model/signal-table.ts"
import type { Counts, SignalData } from "../../model/signals.ts"
import { judgeSignals, noSignals, observeSignal } from "./signals.ts"

function after(intervals: readonly SignalData[], accept: readonly string[] = []) {
  const settings = {
    metrics: httpMetrics,
    signals: {
      enabled: signalsFrom("requests", "logs", "resources"),
      inspected: signalsFrom("inspection"),
      accept,
    },
  }
  const state = intervals.reduce((past, data) => observeSignal(past, data, settings), noSignals)
  expect(judgeSignals(state, settings).verdicts.filter(({ kind }) => kind !== "ok")).toEqual([])
  return judgeSignals(state, settings).hints.map(({ because }) => because)
}

const checkout = (canary: Counts, baseline: Counts): SignalData => ({
  kind: "endpoints",
  weight: 0.25,
  canary: { "POST /checkout": canary, "*": { "visit:began": 100 } },
  baseline: { "POST /checkout": baseline, "*": { "visit:began": 300 } },
})

it("has a hint about an endpoint whose only request failed, unless that was accepted or others succeed", () => {
  const failed = checkout({ "status:422": 1 }, { "status:200": 4 })
  expect(after([failed])).toEqual(["POST /checkout: 1 of 1 requests returned 422 (baseline 0 of 4)"])
  expect(after([failed], ["POST /checkout status"])).toEqual([])
  expect(after([failed, checkout({ "status:200": 5 }, { "status:200": 15 })])).toEqual([])
})

it("has a hint about a write that no visitor of the canary has reached", () => {
  expect(after([checkout({}, { "visit:write": 10 })])).toEqual([
    "0 of 100 canary visitors reached POST /checkout (baseline 10 of 300)",
  ])
  expect(after([checkout({ "visit:write": 2 }, { "visit:write": 10 })])).toEqual([])
})

it("has a hint about a field that was missing three times", () => {
  expect(after([checkout({ "trait:field:body.id=absent": 3 }, { "trait:field:body.id=number": 9 })])).toEqual(
    ["POST /checkout: 3 of 3 responses lacked body.id (baseline 0 of 9)"],
  )
})

it("has a hint about one error in a body until many responses have none, unless the baseline has such errors too", () => {
  const bodies = (errors: number, others: number) => ({
    "trait:error:body.error=present": errors,
    "trait:error:body.error=absent": others,
  })
  expect(after([checkout(bodies(1, 4), bodies(0, 12))])).toEqual([
    "POST /checkout: 1 of 5 responses reported an error in body.error (baseline 0 of 12)",
  ])
  expect(after([checkout(bodies(1, 24), bodies(0, 70))])).toEqual([])
  expect(after([checkout(bodies(1, 4), bodies(1, 11))])).toEqual([])
})

it("has a hint about a new error in the log from its second interval", () => {
  const side = { instances: 1, requests: 10, repeatedFailures: 0 }
  const logged: SignalData = {
    kind: "logs",
    canary: { ...side, errors: { oops: 2 } },
    baseline: { ...side, errors: {} },
  }
  expect([after([logged]), after([logged, logged])]).toEqual([
    [],
    [expect.stringContaining('"oops" was logged 4 times')],
  ])
})

it("has a hint about high CPU usage for as long as it lasts", () => {
  const usage = (seconds: number, busyUntil: number): SignalData[] =>
    Array.from({ length: seconds / 5 }, (_, i) => {
      const sample = (instance: string, cpuSeconds: number) => [
        { instance, age: i * 5_000, requests: 10 * i, cpuSeconds },
      ]
      return {
        kind: "resources",
        canary: sample("new", 0.2 * Math.min(5 * i, busyUntil)),
        baseline: sample("old", 0.05 * i),
      }
    })
  expect([after(usage(60, 60)), after(usage(60, 20))]).toEqual([
    [expect.stringContaining("used 20% of a core")],
    [],
  ])
})
