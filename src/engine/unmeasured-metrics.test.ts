import { expect, it } from "vitest"
import type { Observation } from "../core/model/measurement.ts"
import type { MetricPolicy } from "../core/model/policy.ts"
import type { Verdict } from "../core/model/verdict.ts"
import { atProd3 } from "../testing/core-scenarios.ts"
import { papiPolicy, verdict } from "../testing/core-world.ts"
import { Comparison } from "./analysis/comparison.ts"

const failures: MetricPolicy = {
  name: "failures",
  source: { type: "prometheus", url: "http://prometheus.invalid", query: "failures", every: 60_000 },
  kind: "events",
  worse: "up",
  critical: true,
  tolerateRatio: 0.2,
  tolerateDelta: 0,
}
const errors: MetricPolicy = {
  ...failures,
  name: "error_rate",
  source: { type: "router" },
  kind: "error-proportion",
}
const policy = papiPolicy({ metrics: [errors, failures] })
const events = (count: number): Observation => ({ kind: "events", events: count, exposure: 60 })
const requests = { value: 0, samples: 500 }
const busy = verdict("ok", true, { canary: requests, control: requests })

/** The real judge's verdicts after one minute; without `sides` the source has not responded. */
function judged(sides?: { canary: Observation; control?: Observation }): readonly Verdict[] {
  const basis = { metrics: [failures], judge: undefined, harm: undefined, minSamples: 100 }
  const comparison = new Comparison({ ...basis, compared: true, answersWithin: 5_000 })
  const span = { from: 0, to: 60_000 }
  const measurements = sides ? [{ metric: failures.name, ...span, ...sides }] : []
  comparison.observe({ stage: "shifting", step: 0, judged: true, measurements, ...span })
  return comparison.verdictsAfter({ step: 0, ...span })
}

function afterWindow(verdicts: readonly Verdict[], previous = policy) {
  const scenario = atProd3(policy, undefined, previous)
  scenario.world.evaluate(verdicts, 300_000)
  return scenario
}

it("keeps the window open until a delayed source has responded", () => {
  const { world, rollout } = afterWindow([busy, ...judged()])
  expect(rollout().phase).toMatchObject({ name: "shifting", step: 0, window: { extensions: 0 } })
  world.evaluate([busy, ...judged({ canary: events(1), control: events(1) })], 301_000)
  expect(rollout().phase).toMatchObject({ name: "shifting", step: 1 })
})

it.each([0, 2_000])("holds a canary with %i events until the baseline is measured", (count) => {
  const { world, rollout } = afterWindow([busy, ...judged({ canary: events(count) })])
  expect(rollout().phase).toMatchObject({
    hold: { why: "no-data", because: expect.stringMatching(/failures.*baseline/) },
  })
  world.evaluate([busy, ...judged({ canary: events(1), control: events(1) })], 301_000)
  expect(rollout().phase).toMatchObject({ name: "shifting", step: 1 })
})

it("advances when the baseline has no data because it has no traffic", () => {
  const quiet = verdict("unsure", true, { canary: { value: 0, samples: 30 } })
  const { rollout } = afterWindow([quiet, ...judged({ canary: events(1) })])
  expect(rollout().phase).toMatchObject({ name: "shifting", step: 1 })
  expect(rollout().lastEvaluation?.decision.because).toContain("inconclusive: error_rate, failures")
})

it("advances when the previous release does not have the metric", () => {
  const { rollout } = afterWindow([busy, ...judged({ canary: events(1) })], papiPolicy())
  expect(rollout().phase).toMatchObject({ name: "shifting", step: 1 })
})

it("does not end the bake until every critical metric was measured", () => {
  const { world, rollout } = afterWindow([busy])
  world.settle()
  world.evaluate([busy, verdict("nodata", true, { metric: "failures" })])
  expect(rollout().phase).toMatchObject({ during: { name: "baking" }, hold: { why: "no-data" } })
  world.evaluate([busy, verdict("ok", true, { metric: "failures" })])
  expect(rollout().phase.name).toBe("succeeded")
})

it("lists the metrics that the bake could not evaluate", () => {
  const { world, rollout } = afterWindow([busy])
  world.settle()
  world.evaluate([
    verdict("ok", true, { metric: "crashes" }),
    verdict("unsure", true),
    verdict("nodata", false),
  ])
  expect(rollout().phase.name).toBe("succeeded")
  expect(rollout().lastEvaluation?.verdicts.map(({ metric }) => metric)).toEqual(["crashes", "error_rate"])
  expect(rollout().lastEvaluation?.decision.because).toBe(
    "no regression found; inconclusive: error_rate; no data: latency_p50; not evaluated: failures",
  )
})
