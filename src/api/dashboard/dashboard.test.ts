import { expect, it } from "vitest"
import type { Policy } from "../../core/model/policy.ts"
import { atProd3 } from "../../testing/core-scenarios.ts"
import { papiPolicy, verdict } from "../../testing/core-world.ts"
import { metricOf } from "../../testing/metric.ts"
import { progressOf } from "./progress.ts"
import { signalTable } from "./signals.ts"
import { trafficView } from "./traffic.ts"

it("shows missing evidence as progress", () => {
  const { world, rollout } = atProd3()
  world.evaluate([verdict("unsure", true)])
  expect(signalTable(rollout(), []).rows).toMatchObject([{ tone: "busy", status: "Collecting" }])
})

it.each([
  ["none", "requests"],
  ["cookie", "independent requests"],
] as const)("says what each row's samples count, with sticky: %s", (by, unit) => {
  const metrics = [
    metricOf("error_rate", "error-proportion"),
    metricOf("queue", "gauge"),
    metricOf("orders", "events"),
  ]
  const regions = papiPolicy().regions.map((region) => ({ ...region, sticky: { ...region.sticky, by } }))
  const { world, rollout } = atProd3(papiPolicy({ metrics, regions } as Partial<Policy>))
  world.evaluate(
    metrics.map(({ name }) => verdict("unsure", true, { metric: name })),
    1_000,
  )
  expect(signalTable(rollout(), []).rows.map(({ sampleUnit }) => sampleUnit)).toEqual([
    unit,
    "readings",
    "events",
  ])
})

it("marks the step at which a rollout failed", () => {
  const { world, rollout } = atProd3()
  const steps = () =>
    progressOf(world.state, rollout(), world.events)
      .steps.map(({ state }) => state)
      .join(" ")
  expect(steps()).toMatch(/^done done current( pending)+$/)
  world.evaluate([verdict("ok", true), verdict("worse", true)])
  world.settle()
  expect(signalTable(rollout(), []).rows.map(({ status }) => status)).toEqual(["Regression", "OK"])
  expect(steps()).toMatch(/^done done stopped( skipped)+$/)
})

it("reduces a day of traffic to a few hundred points, and leaves a gap where nothing was recorded", () => {
  const day = Array.from({ length: 1_440 }, (_, i) => ({
    region: "prod3",
    at: i * 60_000,
    duration: 60_000,
    requests: 600,
    failed: 6,
    p95Ms: 40,
  }))
  const { charts } = trafficView(atProd3().world.state, day.toSpliced(600, 60))
  expect(charts[0]?.times.length).toBeLessThan(300)
  expect(charts.map(({ lines }) => [...new Set(lines[0]?.values)])).toEqual([
    [10, null],
    [0.01, null],
    [40, null],
  ])
})

it("points to a failing endpoint that the judge has not flagged, however many busier ones there are", () => {
  const healthy = Object.fromEntries(
    Array.from({ length: 40 }, (_, i) => [`GET /${i}`, { "status:200": 99 }]),
  )
  const canary = { ...healthy, "POST /pay": { "status:200": 6, "status:500": 4 } }
  const signal = {
    kind: "endpoints",
    weight: 50,
    canary,
    baseline: { ...healthy, "POST /pay": { "status:200": 10 } },
  } as const
  const measurements = [{ metric: "endpoints", from: 0, to: 1, signal }]
  const table = signalTable(
    atProd3(papiPolicy({ signals: { enabled: ["endpoints"], accept: [] } })).rollout(),
    [{ stage: "shifting", step: 0, from: 0, to: 1, judged: true, measurements }],
  )
  expect(table.rows[0]).toMatchObject({ name: "POST /pay", status: "Suspected", canary: { value: 0.4 } })
  expect(table.omittedEndpoints).toBe(16)
})
