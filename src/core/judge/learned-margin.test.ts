import { describe, expect, it } from "vitest"
import type { ConfiguredWeight, InstanceShare, Observation } from "../model/measurement.ts"
import { binomial, type Chance, chanceFrom, errors, latencies, latency, logNormal, only } from "./fixtures.ts"
import { shareOf } from "./instance-share.ts"
import { type JudgeState, observe, observeBaselineBefore, startJudge } from "./judge.ts"

type Seen = Extract<Observation, { kind: "proportion" }>

/** A side whose instances each serve 200 requests per interval, with these error rates. */
function side(chance: Chance, first: number, rates: readonly number[]): Seen {
  const instances = rates.map((rate, i): InstanceShare => {
    const seen = { kind: "proportion" as const, total: 200, bad: binomial(chance, 200, rate) }
    return { id: `i${first + i}`, n: seen.total, sum: seen.bad, squares: 0 }
  })
  const sum = (of: (one: InstanceShare) => number) => instances.reduce((all, one) => all + of(one), 0)
  return { kind: "proportion", total: sum(({ n }) => n), bad: sum((one) => one.sum), instances }
}

const interval = (i: number, canary: Observation, baseline: Observation, configured?: ConfiguredWeight) => ({
  metric: errors.name,
  from: i * 10_000,
  to: (i + 1) * 10_000,
  canary,
  control: baseline,
  ...(configured ? { told: configured } : {}),
})

const strict = { ...errors, tolerateRatio: 0.1, tolerateDelta: 0 }

function observed(
  intervals: number,
  canary: readonly number[],
  baseline: readonly number[],
  seed = 1,
): JudgeState {
  const chance = chanceFrom(seed)
  let state = startJudge([strict])
  for (let i = 0; i < intervals; i++)
    state = observe(state, interval(i, side(chance, 100, canary), side(chance, 0, baseline)))
  return state
}

const alike = [0.03, 0.03, 0.03, 0.03, 0.03, 0.03, 0.03, 0.03]
const unlike = [0.02, 0.025, 0.028, 0.03, 0.03, 0.032, 0.036, 0.042]

describe("the margin learned from baseline instances", () => {
  it("stays as written while its instances are alike", () => {
    const verdict = only(observed(120, [0.03, 0.03], alike))
    expect(verdict.because).not.toMatch(/instances differ/)
    expect(verdict.limit).toBeLessThan(0.004)
    expect(only(observed(120, [0.045, 0.045], alike)).kind).toBe("worse")
  })

  it("matches their spread, and is reported", () => {
    const odd = only(observed(120, [0.039, 0.039], unlike))
    expect(odd.kind).not.toBe("worse")
    expect(odd.limit).toBeGreaterThan(0.008)
    const bad = only(observed(120, [0.09, 0.09], unlike))
    expect(bad.kind).toBe("worse")
    expect(bad.because).toMatch(/is tolerated, because the 8 baseline instances differ by \d+(\.\d)?%/)
  })

  it("is no wider for one broken instance of the baseline", () => {
    const verdict = only(observed(120, [0.05, 0.05], [0.2, ...alike]))
    expect(verdict.advisory).toBeUndefined()
    expect(verdict.limit ?? 1).toBeLessThan(0.015)
  })

  it("ignores shared changes and instances that started later", () => {
    const chance = chanceFrom(3)
    let state = startJudge([strict])
    for (let i = 0; i < 120; i++) {
      const rate = i < 60 ? 0.01 : 0.06
      const baseline = [rate, rate, rate, ...(i < 60 ? [] : [rate, rate])]
      state = observe(state, interval(i, side(chance, 100, [rate]), side(chance, 0, baseline)))
    }
    expect(only(state).because).not.toMatch(/instances differ/)
  })

  it("uses a prior with one instance per side: 1.5 times may be noise, 4 times is not", () => {
    const half = only(observed(120, [0.045], [0.03]))
    expect(half.kind).not.toBe("worse")
    const many = only(observed(60, [0.12], [0.03]))
    expect(many.kind).toBe("worse")
    expect(many.because).toMatch(
      /tolerated, because normal variation cannot be estimated from one baseline instance/,
    )
    // More than a doubling is flagged, even with little data.
    expect(many.limit).toBeLessThan(0.045)
  })

  it("is not mentioned if it has no effect, as with an error-free baseline", () => {
    const worse = only(observed(60, [0.12], [0]))
    expect(worse.kind).toBe("worse")
    expect(worse.because).not.toMatch(/cannot be estimated/)
  })

  it("for one instance widens only the regression threshold, not the ok threshold", () => {
    expect(only(observed(120, [0.01], [0.01])).kind).toBe("ok")
    const doubled = only(observed(30, [0.06], [0.03]))
    expect(doubled.kind).not.toBe("ok")
  })

  it("is unchanged if the source has no per-instance data", () => {
    const chance = chanceFrom(1)
    let state = startJudge([strict])
    const together = (rate: number): Observation => ({
      kind: "proportion",
      total: 400,
      bad: binomial(chance, 400, rate),
    })
    for (let i = 0; i < 120; i++) state = observe(state, interval(i, together(0.06), together(0.03)))
    expect(only(state)).toMatchObject({ kind: "worse" })
    expect(only(state).because).not.toMatch(/instance/)
  })

  it("uses its instances' data from their time as canary", () => {
    const chance = chanceFrom(5)
    let state = startJudge([strict])
    for (let i = 0; i < 120; i++)
      state = observeBaselineBefore(state, {
        ...interval(i, side(chance, 0, unlike), side(chance, 0, unlike)),
      })
    state = observe(state, interval(200, side(chance, 100, [0.03]), side(chance, 0, unlike)))
    expect(only(state).limit).toBeGreaterThan(0.008)
  })

  it("of latencies comes from how much slower instances are than others", () => {
    const chance = chanceFrom(7)
    const slow = (first: number, factors: readonly number[]): Observation => {
      const seen = factors.map((f) =>
        latencies(Array.from({ length: 40 }, () => f * logNormal(chance, 100, 0.5))),
      )
      const all = latencies(
        factors.flatMap((f) => Array.from({ length: 40 }, () => f * logNormal(chance, 100, 0.5))),
      )
      const instances = seen.flatMap((one, i) => shareOf(`i${first + i}`, one) ?? [])
      return all.kind === "histogram" ? { ...all, instances } : all
    }
    const run = (canary: readonly number[], baseline: readonly number[]) => {
      let state = startJudge([latency])
      for (let i = 0; i < 40; i++)
        state = observe(state, { ...interval(i, slow(100, canary), slow(0, baseline)), metric: latency.name })
      return only(state)
    }
    const apart = [0.75, 0.85, 0.95, 1, 1.05, 1.2, 1.35]
    expect(run([1.35, 1.35], apart).kind).not.toBe("worse")
    expect(run([1.35, 1.35], [1, 1, 1, 1, 1, 1, 1]).kind).toBe("worse")
  })
})

describe("a metric of which an assumption does not hold", () => {
  it("is advisory where instances differ so much that a doubling could be chance: it neither convicts nor passes", () => {
    const verdict = only(observed(120, [0.09], [0.01, 0.09]))
    expect(verdict.kind).toBe("unsure")
    expect(verdict.advisory).toMatch(/the 2 baseline instances differ from each other/)
    expect(verdict.because).toMatch(/advisory only: /)
    expect(verdict.logEvidence).toBeLessThanOrEqual(0)
  })

  it("still holds the canary against its absolute target", () => {
    const chance = chanceFrom(2)
    let state = startJudge([{ ...strict, max: 0.1 }])
    for (let i = 0; i < 60; i++)
      state = observe(state, interval(i, side(chance, 100, [0.4]), side(chance, 0, [0.01, 0.07])))
    expect(only(state)).toMatchObject({ kind: "worse" })
  })
})

describe("dropped mirrored requests", () => {
  /** 95 mirrored requests an interval on each side, besides the dropped ones. */
  const mirrored = (dropped: number, rate = 0.01, intervals = 60) => {
    const chance = chanceFrom(6)
    let state = startJudge([errors])
    for (let i = 0; i < intervals; i++) {
      const seen = (p: number): Observation => ({
        kind: "proportion",
        total: 95,
        bad: binomial(chance, 95, p),
      })
      const copies = { made: 95, dropped }
      state = observe(state, { ...interval(i, seen(rate), seen(0.01)), copies })
    }
    return only(state)
  }

  it("make no difference when they are few", () => {
    expect(mirrored(0)).toMatchObject({ kind: "ok" })
    expect(mirrored(4)).toMatchObject({ kind: "ok" })
    expect(mirrored(4).advisory).toBeUndefined()
  })

  it("keep a good comparison from passing, and the reason names their share", () => {
    const verdict = mirrored(5 + 15)
    expect(verdict.kind).toBe("nodata")
    expect(verdict.because).toMatch(/advisory only: 17(\.\d)?% of mirrored requests were dropped/)
    expect(verdict.advisory).toMatch(/% of mirrored requests were dropped/)
  })

  it("do not excuse a canary that is worse on the remaining requests", () => {
    expect(mirrored(40, 0.2).kind).toBe("worse")
  })
})

describe("requests that deviate from the configured weights", () => {
  /** 1,000 requests an interval, of which this share reaches the canary. */
  const split = (share: number, rate: number, configured: ConfiguredWeight, intervals = 30) => {
    const chance = chanceFrom(4)
    let state = startJudge([errors])
    for (let i = 0; i < intervals; i++) {
      const n = binomial(chance, 1_000, share)
      const seen = (total: number, p: number): Observation => ({
        kind: "proportion",
        total,
        bad: binomial(chance, total, p),
      })
      state = observe(state, interval(i, seen(n, rate), seen(1_000 - n, 0.01), configured))
    }
    return only(state)
  }
  const tenth = { share: 0.1, sticky: false }

  it("have no effect if the deviation is random", () => {
    expect(split(0.1, 0.01, tenth).advisory).toBeUndefined()
    expect(split(0.1, 0.01, tenth, 200)).toMatchObject({ kind: "ok" })
  })

  it("are never passed, and the reason names both shares", () => {
    const verdict = split(0.2, 0.01, tenth)
    expect(verdict.kind).toBe("nodata")
    expect(verdict.because).toMatch(/the canary received (19|20)(\.\d)?% of requests, but its weight is 10%/)
    expect(split(0.04, 0.01, tenth).kind).toBe("nodata")
  })

  it("excuse an overloaded canary, but not a starved one", () => {
    expect(split(0.3, 0.3, tenth).kind).toBe("nodata")
    expect(split(0.04, 0.3, tenth)).toMatchObject({
      kind: "worse",
      advisory: expect.stringContaining("10%"),
    })
  })

  it("may deviate more with sticky sessions", () => {
    expect(split(0.16, 0.01, { share: 0.1, sticky: true }).advisory).toBeUndefined()
    expect(split(0.5, 0.01, { share: 0.1, sticky: true }).kind).toBe("nodata")
  })

  it("are so judged by mistake in less than one of a thousand rollouts", () => {
    let mistakes = 0
    for (let seed = 1; seed <= 300; seed++) {
      const chance = chanceFrom(seed)
      let state = startJudge([errors])
      for (let i = 0; i < 60; i++) {
        const n = binomial(chance, 100, 0.05)
        const none = (total: number): Observation => ({ kind: "proportion", total, bad: 0 })
        state = observe(state, interval(i, none(n), none(100 - n), { share: 0.05, sticky: false }))
      }
      if (only(state).advisory) mistakes++
    }
    expect(mistakes).toBe(0)
  })
})
