import { describe, expect, it } from "vitest"
import type { Observation } from "../../core/model/measurement.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import { accountOf } from "../../core/status/account.ts"
import { active, newest, served } from "../../testing/core-scenarios.ts"
import { type CoreWorld, papiPolicy, verdict } from "../../testing/core-world.ts"
import { metricOf } from "../../testing/metric.ts"
import { type Basis, Comparison } from "./comparison.ts"

const errors = metricOf("error_rate", "error-proportion", { critical: true, tolerateDelta: 0.05 })
const own = (kind: MetricPolicy["kind"], more: Partial<MetricPolicy> = {}): MetricPolicy =>
  metricOf("own", kind, {
    source: { type: "scrape", path: "/metrics", query: "own" },
    critical: true,
    tolerateRatio: 0.2,
    ...more,
  })
const signups = own("events", { worse: "down" })

const events = (count: number): Observation => ({ kind: "events", events: count, exposure: 5 })
const share = (bad: number, total: number): Observation => ({ kind: "proportion", total, bad })
const level = (value: number): Observation => ({ kind: "gauge", values: [value] })

type Sides = { readonly canary?: Observation; readonly control?: Observation }

/** A release whose requests are being mirrored in sandbox2. */
function mirrored(metric: MetricPolicy): CoreWorld {
  const policy = papiPolicy({ metrics: [errors, metric] })
  const world = served(policy)
  world.push("b2", policy)
  world.settle()
  expect(active(world, "sandbox2")?.phase.name).toBe("mirroring")
  return world
}

/** Passes the real judge's verdicts on a whole window of the present stage to the core. */
function judge(world: CoreWorld, sides: Sides, more: Partial<Basis> = {}): void {
  const [spec] = world.measures()
  if (!spec) throw new Error("nothing is measured")
  const { rollout, stage, step } = spec
  const comparison = new Comparison({ ...spec, compared: true, answersWithin: 5_000, ...more })
  for (let from = 0; from < 1_200_000; from += 5_000) {
    const span = { from, to: from + 5_000 }
    const measurements = [
      { metric: errors.name, ...span, canary: share(0, 50), control: share(0, 50) },
      { metric: "own", ...span, ...sides },
    ]
    comparison.observe({ stage, step, judged: true, measurements, ...span })
  }
  const result = {
    verdicts: comparison.verdicts(),
    gaps: comparison.gaps(),
    sourceBroken: comparison.sourceBroken(),
  }
  world.dispatch(
    { type: "evaluated", rollout, stage, observed: 300_000, evidence: "e", ...result },
    "immunity",
  )
  world.settle()
}

describe("an application's own metric on mirrored requests", () => {
  it.each<[string, MetricPolicy, Sides]>([
    ["sign-ups, which need a POST", signups, { canary: events(0), control: events(5) }],
    ["searches, of which only some are copied", signups, { canary: events(1), control: events(10) }],
    ["a minimum of events", own("events", { min: 30 }), { canary: events(0), control: events(5) }],
    ["a level that must not fall", own("gauge", { worse: "down" }), { canary: level(0), control: level(9) }],
    ["failures of payments", own("events"), { canary: events(0), control: events(1) }],
    ["errors among no checkouts", own("error-proportion"), { canary: share(0, 0), control: share(1, 50) }],
    ["a series that only a write creates", own("error-proportion"), { control: share(1, 50) }],
  ])("is reported as not checked for %s", (_, metric, sides) => {
    const world = mirrored(metric)
    judge(world, sides)
    const rollout = newest(world, "sandbox2")
    expect(rollout.phase.name).toBe("succeeded")
    expect(world.state.locks).toEqual([])
    const { checked, unchecked } = accountOf(world.state, rollout)
    expect(checked.map(({ signal }) => signal)).toEqual(["error_rate"])
    expect(unchecked).toEqual([{ names: ["own"], because: expect.stringContaining("mirrored requests") }])
  })

  it.each<[string, MetricPolicy, Sides]>([
    ["more failure events", own("events"), { canary: events(10), control: events(1) }],
    ["a higher share of errors", own("error-proportion"), { canary: share(20, 50), control: share(1, 50) }],
    [
      "a lower share of successes",
      own("error-proportion", { worse: "down" }),
      { canary: share(10, 50), control: share(45, 50) },
    ],
    ["a level above its maximum", own("gauge", { max: 10 }), { canary: level(50), control: level(5) }],
  ])("still stops a release with %s", (_, metric, sides) => {
    const world = mirrored(metric)
    judge(world, sides)
    expect(newest(world, "sandbox2").lastEvaluation).toMatchObject({
      decision: { action: "rollback", because: expect.stringMatching(/^own: /) },
    })
  })

  it("names a minimum as not checked where the rest of the metric is", () => {
    const world = mirrored(own("events", { min: 30 }))
    judge(world, { canary: events(1), control: events(5) })
    const { checked, unchecked } = accountOf(world.state, newest(world, "sandbox2"))
    expect(checked.map(({ signal }) => signal)).toEqual(["error_rate", "own"])
    expect(unchecked).toMatchObject([{ names: ["min of own"] }])
  })

  it("still holds the rollout if its source reports neither side", () => {
    const world = mirrored(own("error-proportion"))
    judge(world, {})
    expect(newest(world, "sandbox2").phase).toMatchObject({ hold: { why: "no-data" } })
  })

  it("is judged in production", () => {
    const world = mirrored(signups)
    world.evaluate([verdict("ok", true)])
    world.settle()
    world.approveAll()
    world.settle()
    judge(world, { canary: events(0), control: events(5) })
    expect(newest(world, "prod3").phase.name).toBe("rolled-back")
  })

  it("has its old verdict in evidence of the second edition", () => {
    const world = mirrored(signups)
    judge(world, { canary: events(0), control: events(5) }, { edition: 2 })
    expect(newest(world, "sandbox2").lastEvaluation?.verdicts[1]).toMatchObject({ kind: "worse" })
  })
})
