import { describe, expect, it } from "vitest"
import { active, atProd3, served } from "../../testing/core-scenarios.ts"
import { papiPolicy, verdict } from "../../testing/core-world.ts"
import type { ComparePolicy, Policy } from "../model/policy.ts"
import type { Verdict } from "../model/verdict.ts"

function policyWith(compare: Partial<ComparePolicy>): Policy {
  const policy = papiPolicy()
  const regions = policy.regions.map((region) => ({
    ...region,
    compare: region.compare && { ...region.compare, ...compare },
  }))
  return { ...policy, regions }
}

/** The state of a release whose first window closed with these verdicts. */
function closedWith(verdicts: readonly Verdict[], compare: Partial<ComparePolicy> = {}) {
  const { world, rollout } = atProd3(policyWith(compare))
  const before = rollout().phase
  world.evaluate(verdicts, 300_000)
  const { phase, lastEvaluation: evaluation } = rollout()
  const step = (at: typeof phase) => ("step" in at ? at.step : -1)
  return { wentOn: step(phase) > step(before) || phase.name === "baking", phase, evaluation }
}

const seen = (upTo: number, perMinute: number, more: Partial<Verdict> = {}): readonly Verdict[] => [
  verdict("unsure", true, { harm: { upTo, perMinute }, canary: { value: 0, samples: 14 }, ...more }),
]

it("a sandbox keeps comparing responses while extensions remain", () => {
  const policy = papiPolicy()
  const source = { type: "answers", ask: [], accept: [] }
  const responses = { name: "answers", kind: "answers", source } as unknown as Policy["metrics"][number]
  const comparing = { ...policy, metrics: [...policy.metrics, responses] }
  const world = served(comparing)
  world.push("b2", comparing)
  world.settle()
  const few = verdict("unsure", true, { metric: "answers", because: "12 requests compared" })
  world.evaluate([verdict("ok", true), few], 300_000)
  expect(active(world, "sandbox2")?.phase).toMatchObject({ name: "mirroring", window: { extensions: 1 } })
  for (let evaluation = 2; evaluation < 10; evaluation++)
    world.evaluate([verdict("ok", true), few], evaluation * 300_000)
  expect(active(world, "sandbox2")?.phase.name ?? "over").not.toBe("mirroring")
})

describe("a window that closes undecided", () => {
  it("advances a low-traffic service, and reports the evidence", () => {
    const { wentOn, evaluation } = closedWith(seen(0.5, 4))
    expect(wentOn).toBe(true)
    expect(evaluation?.decision).toMatchObject({
      action: "advance",
      rule: "undecided",
      because:
        "14 requests, none failed; continuing risks at most 2 failures per minute; inconclusive: error_rate",
    })
  })

  it("lets a service without any traffic go on", () => {
    const { wentOn, evaluation } = closedWith([verdict("unsure", true)])
    expect(wentOn).toBe(true)
    expect(evaluation?.decision.because).toContain("no sign of a regression")
  })

  it("does not go on where much could still fail", () => {
    expect(closedWith(seen(0.5, 60)).phase).toMatchObject({ name: "shifting", window: { extensions: 1 } })
  })

  it("counts a busy browser once, unless the canary's requests fail", () => {
    const sticky = { assignedPerRequest: 0.01 }
    expect(closedWith(seen(0.5, 60, sticky)).wentOn).toBe(true)
    expect(closedWith(seen(0.5, 60, { ...sticky, canary: { value: 1, samples: 14 } })).wentOn).toBe(false)
  })

  it("does not count a shared address as one user", () => {
    const policy = papiPolicy()
    const regions = policy.regions.map((region) => ({ ...region, sticky: { by: "address" as const } }))
    const { world, rollout } = atProd3({ ...policy, regions })
    world.evaluate(seen(1, 600, { assignedPerRequest: 0.001 }), 300_000)
    expect(rollout().phase).toMatchObject({ name: "shifting", window: { extensions: 1 } })
  })

  it("does not go on while any metric leans towards worse", () => {
    const verdicts = [...seen(0.5, 4), verdict("unsure", false, { metric: "latency_p95", logEvidence: 3.1 })]
    expect(closedWith(verdicts).phase).toMatchObject({ name: "shifting", window: { extensions: 1 } })
  })

  it("extends while a metric may be worse, and advances if the last extension adds no evidence", () => {
    const verdicts = [...seen(0.5, 4), verdict("unsure", true, { metric: "latency_p95", logEvidence: 1 })]
    expect(closedWith(verdicts).phase).toMatchObject({ name: "shifting", window: { extensions: 1 } })
    expect(closedWith(verdicts, { extensions: 0 }).wentOn).toBe(true)
  })

  it("uses the configured budget", () => {
    expect(closedWith(seen(0.5, 60), { undecided: { harm: 30 } }).wentOn).toBe(true)
    expect(closedWith(seen(0.5, 4), { undecided: { harm: 1 } }).wentOn).toBe(false)
  })
})

describe("if the policy requires approval", () => {
  it("keeps the weight unless there are signs of a regression", () => {
    for (const [logEvidence, weight] of [
      [0, "frozen"],
      [3.1, "zero"],
    ] as const) {
      const { world, rollout } = atProd3(policyWith({ undecided: "approve" }))
      const verdicts = seen(0.5, 4, { logEvidence })
      for (let observed = 300_000; observed <= 3_000_000; observed += 300_000)
        world.evaluate(verdicts, observed)
      expect(rollout().phase).toMatchObject({ name: "holding", hold: { why: "unsure", weight } })
    }
  })
})

it.each([
  [1, "succeeded"],
  [4, "not-proven"],
])("a suspected endpoint extends the bake, and with evidence of %d it ends as %s", (logEvidence, end) => {
  const { world, rollout } = atProd3(policyWith({}))
  const { number } = rollout()
  const phase = () => world.state.rollouts[number]?.phase
  for (let step = 0; step < 10 && phase()?.name !== "baking"; step++) {
    world.evaluate([verdict("ok", true)])
    world.settle()
  }
  const verdicts = [
    verdict("ok", true),
    verdict("unsure", false, { metric: "endpoints", logEvidence, paths: [] }),
  ]
  world.evaluate(verdicts, 3_600_000)
  expect(phase()).toMatchObject({ name: "baking", window: { extensions: 1 } })
  for (let evaluation = 2; evaluation < 10 && phase()?.name === "baking"; evaluation++)
    world.evaluate(verdicts, evaluation * 3_600_000)
  world.settle()
  expect(phase()?.name).toBe(end)
})
