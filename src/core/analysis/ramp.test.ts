import * as fc from "fast-check"
import { describe, expect, it } from "vitest"
import { CoreWorld, papiPolicy, verdict } from "../../testing/core-world.ts"
import type { Policy } from "../model/policy.ts"
import type { Verdict, VerdictKind } from "../model/verdict.ts"
import { allowedShare, ladder } from "./ramp.ts"

const harm = 5

function rampPolicy(): Policy {
  const policy = papiPolicy()
  const production = policy.regions[2]
  if (!production) throw new Error("papi has four regions")
  const region = {
    ...production,
    gate: undefined,
    strategy: "canary" as const,
    weights: ladder,
    ramp: { harm },
    size: 2,
  }
  return { ...policy, regions: [region] }
}

/** A world in which one release serves and a second one has reached the first weight. */
function climbing(): CoreWorld {
  const world = new CoreWorld()
  world.push("a1", rampPolicy())
  world.allTheWay()
  world.push("b2", rampPolicy())
  world.settle()
  return world
}

const seen = (kind: VerdictKind, upTo: number, perMinute = 1_000): readonly Verdict[] => [
  verdict(kind, true, { harm: { upTo, perMinute } }),
]
const weightOf = (world: CoreWorld): number | undefined => world.state.regions[0]?.weights[2]

describe("an adaptive ramp", () => {
  it("starts at 1%, and advances when the worst case fits the budget, even if inconclusive", () => {
    const world = climbing()
    expect(weightOf(world)).toBe(1)
    world.evaluate(seen("unsure", 1), 1_000)
    world.settle()
    expect(weightOf(world)).toBe(1)
    world.evaluate(seen("unsure", 0.2), 2_000)
    world.settle()
    expect(weightOf(world)).toBe(2)
    world.evaluate(seen("unsure", 0.1), 3_000)
    world.settle()
    expect(weightOf(world)).toBe(5)
  })

  it.each([1_000, 600_000])("does not advance after %ims while logs are missing", (observed) => {
    const world = climbing()
    const fact = { rollout: 2, stage: "shifting", sourceBroken: false, observed, evidence: "e" } as const
    world.dispatch(
      { type: "evaluated", ...fact, verdicts: seen("ok", 0.001), isIncomplete: true },
      "immunity",
    )
    world.settle()
    expect(weightOf(world)).toBe(1)
  })

  it("respects its budget even if every metric is ok, and eventually requires a decision", () => {
    const world = climbing()
    world.evaluate(seen("ok", 0.5))
    world.evaluate(seen("ok", 0.5))
    world.evaluate(seen("ok", 0.5))
    world.settle()
    expect(weightOf(world)).toBe(1)
    const { phase } = world.state.rollouts[2] ?? {}
    expect(phase?.name === "holding" && phase.hold.because).toContain(
      "the budget of 5 extra failures per minute allows 1% of traffic so far, not 2%",
    )
  })

  it("pauses without data and rolls back on a regression, regardless of the budget", () => {
    const noData = climbing()
    noData.evaluate([...seen("unsure", 0.0001), verdict("nodata", false)])
    noData.settle()
    expect(weightOf(noData)).toBe(1)
    const bad = climbing()
    bad.evaluate(seen("worse", 0.0001))
    bad.settle()
    expect(bad.state.rollouts[2]?.phase.name).toBe("rolled-back")
  })

  it("reaches everything only at the end of the window, with an ok or when all of the traffic fits the budget", () => {
    const world = climbing()
    for (let i = 0; i < 5; i++) {
      world.evaluate(seen("unsure", 0.001), 1_000)
      world.settle()
    }
    expect(weightOf(world)).toBe(50)
    world.evaluate(seen("ok", 0.0001), 1_000)
    world.settle()
    expect(weightOf(world), "the window is not over").toBe(50)
    world.evaluate(seen("unsure", 0.0075))
    world.settle()
    expect(weightOf(world), "8 failures per minute fail").toBe(50)
    world.evaluate(seen("unsure", 0.0035), 1_200_000)
    world.settle()
    expect(weightOf(world)).toBe(100)
  })

  it("is bound by the metric that allows least, and by nothing that is not measured", () => {
    expect(allowedShare({ harm }, [])).toBe(0)
    expect(allowedShare({ harm }, [verdict("ok", true)])).toBe(0)
    expect(allowedShare({ harm }, [...seen("ok", 0.001), ...seen("ok", 0.05)])).toBeCloseTo(0.1, 12)
    expect(allowedShare({ harm }, seen("ok", 0.0001, 10))).toBe(0.5)
  })

  it("never starts a step whose weight exceeds h/(R·U), whatever the judge says in whatever order", async () => {
    const evaluation = fc.record({
      kind: fc.constantFrom<VerdictKind>("ok", "unsure", "ok", "unsure", "nodata"),
      upTo: fc.constantFrom(1, 0.5, 0.2, 0.1, 0.05, 0.02, 0.01, 0.005, 0.001),
      perMinute: fc.integer({ min: 1, max: 20_000 }),
      observed: fc.integer({ min: 0, max: 400_000 }),
    })
    let climbed = 0
    await fc.assert(
      fc.property(fc.array(evaluation, { minLength: 1, maxLength: 12 }), (evaluations) => {
        const world = climbing()
        for (const { kind, upTo, perMinute, observed } of evaluations) {
          const before = world.events.length
          world.evaluate(seen(kind, upTo, perMinute), observed)
          world.settle()
          for (const { event } of world.events.slice(before)) {
            if (event.type !== "step-started") continue
            climbed++
            if (event.weight === 1) expect(kind).toBe("ok")
            else expect(event.weight).toBeLessThanOrEqual(Math.min(0.5, harm / (perMinute * upTo)))
          }
        }
      }),
      { numRuns: 60, seed: 11 },
    )
    expect(climbed, "some stories climb").toBeGreaterThan(20)
  })
})
