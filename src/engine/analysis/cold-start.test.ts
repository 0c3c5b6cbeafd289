import { describe, expect, it } from "vitest"
import { chanceFrom, latencies, logNormal } from "../../core/judge/fixtures.ts"
import { withInstanceShares } from "../../core/judge/instance-share.ts"
import { httpMetrics } from "../../core/model/http-metrics.ts"
import type { Verdict } from "../../core/model/verdict.ts"
import type { Interval } from "../../ports/evidence.ts"
import { Comparison, isReported, startsIn } from "./comparison.ts"

/** The median latency of an instance, by its age in seconds and the requests that it has served. */
type Curve = (age: number, served: number) => number
type Rollout = { rate?: number; warmup?: number; previous?: Curve; seed?: number; allowsColdStart?: false }

const metrics = httpMetrics.filter(({ kind }) => kind === "latency-quantile")
const warm: Curve = () => 20
const compiling: Curve = (_, served) => 20 + 180 * Math.max(0, 1 - served / 200)

/** A step in which one new instance gets a quarter of the requests. */
function intervalsOf(curve: Curve, { rate = 20, warmup = 10, seed = 1 }: Rollout): Interval[] {
  const chance = chanceFrom(seed)
  const observed = (id: string, values: number[]) =>
    withInstanceShares(latencies(values), [{ id, seen: latencies(values) }])
  let served = 0
  return Array.from({ length: rate < 10 ? 700 : 330 }, (_, second) => {
    const [canary, baseline]: [number[], number[]] = [[], []]
    for (let i = 0; i < rate; i++)
      if (chance() < 0.25) canary.push(logNormal(chance, curve(second, served++), 0.2))
      else baseline.push(logNormal(chance, 20, 0.2))
    const [from, to] = [1_000 * second, 1_000 * (second + 1)]
    const sides = { canary: observed("new", canary), control: observed("old", baseline) }
    const measurements = metrics.map(({ name }) => ({ metric: name, from, to, ...sides }))
    return { stage: "shifting", step: 0, from, to, judged: second >= warmup, measurements }
  })
}

/** The verdicts of each second, until one is `worse`. */
function judge(curve: Curve, rollout: Rollout = {}) {
  const { previous, rate } = rollout
  const comparison = new Comparison({
    metrics,
    minSamples: 100,
    compared: true,
    answersWithin: 0,
    allowsColdStart: rollout.allowsColdStart === false ? undefined : true,
    previousStarts: startsIn(previous ? intervalsOf(previous, { rate: rate ?? 20, seed: 99 }) : []),
  })
  const seconds: (readonly Verdict[])[] = []
  for (const interval of intervalsOf(curve, rollout)) {
    comparison.observe(interval)
    const verdicts = comparison.verdictsAfter(interval)
    seconds.push(isReported(interval, verdicts) ? verdicts : [])
    const worse = verdicts.find(({ kind }) => kind === "worse")
    if (worse) return { seconds, stoppedAt: seconds.length, because: worse.because }
  }
  return { seconds }
}

describe("a canary that starts cold", () => {
  it.each<[string, Curve, Rollout]>([
    ["warms up as the previous release did", compiling, { previous: compiling }],
    ["does so with little traffic", compiling, { previous: compiling, rate: 2 }],
    ["warms up, and the previous start was not recorded", compiling, {}],
    ["does so with little traffic and no record", compiling, { rate: 2 }],
    ["is mildly slower for its first minute", (age) => (age < 60 ? 80 : 20), { previous: warm }],
    [
      "is far slower for the configured warm-up",
      (age) => (age < 55 ? 2_000 : 20),
      { previous: warm, warmup: 60 },
    ],
    [
      "takes as many minutes as the previous release",
      (age) => (age < 240 ? 300 : 20),
      { previous: (age) => (age < 240 ? 300 : 20) },
    ],
  ])("passes when it %s", (_, curve, rollout) => {
    const { seconds, because } = judge(curve, rollout)
    expect(because).toBeUndefined()
    expect(seconds.at(-1)?.filter(({ pending, logEvidence }) => pending || logEvidence > 0)).toEqual([])
  })

  it.each<[string, Curve, Rollout, number]>([
    ["is far slower than the previous start", () => 170, { previous: warm }, 25],
    ["stays mildly slower", () => 80, { previous: warm }, 135],
    ["never gets as fast as the previous release", () => 200, { previous: compiling }, 135],
    ["stays slow, and the previous start was not recorded", () => 200, {}, 135],
    ["takes seconds, and the previous start was not recorded", () => 3_000, {}, 25],
    ["becomes slower later", (age) => (age < 200 ? 20 : 80), { previous: warm }, 230],
  ])("is stopped when it %s", (_, curve, rollout, withinSeconds) => {
    expect(judge(curve, rollout).stoppedAt).toBeLessThan(withinSeconds)
  })

  it.each([
    ["is stopped early if the previous release started fast", warm, "worse"],
    ["is awaited if that is unknown", undefined, "unsure"],
  ])("with one endpoint that takes seconds %s", (_, previous, kind) => {
    const comparison = new Comparison({
      metrics,
      signals: { enabled: ["endpoints"], accept: [] },
      minSamples: 100,
      compared: true,
      answersWithin: 0,
      allowsColdStart: true,
      previousStarts: startsIn(previous ? intervalsOf(previous, {}) : []),
    })
    const counts = (bits: number) => ({ "GET /report": { "status:200": 1, prompt: 1, [`ms:${bits}`]: 1 } })
    const signal = { kind: "endpoints", weight: 0.5, canary: counts(12), baseline: counts(4) } as const
    for (const interval of intervalsOf(() => 80, {}).slice(0, 60)) {
      const { from, to, judged, measurements } = interval
      const more = judged ? [{ metric: "signal:endpoints", from, to, signal }] : []
      comparison.observe({ ...interval, measurements: [...measurements, ...more] })
    }
    expect(comparison.verdicts().at(-1)).toMatchObject({ metric: "endpoints", kind })
  })

  it("keeps the window open, and says why, until a slowdown is decided", () => {
    const { seconds, because } = judge(() => 80, { previous: warm })
    expect(seconds.slice(15, -1).every((verdicts) => verdicts.some(({ pending }) => pending))).toBe(true)
    expect(seconds[30]?.[0]?.because).toMatch(/^slower while new instances warm up \(p50 \d+/)
    expect(because).toContain("the warm-up of new instances does not explain it")
  })

  it("is stopped at once without the allowance, by a verdict that names the warm-up", () => {
    const { stoppedAt, because } = judge(compiling, { allowsColdStart: false })
    expect(stoppedAt).toBeLessThanOrEqual(10)
    expect(because).toContain("(during the warm-up)")
  })
})

describe("a single endpoint that starts cold", () => {
  /** The verdict on it every five seconds. `bits`: its response time as a power of two, in milliseconds. */
  function verdictsOn(bits: (second: number) => number) {
    const signals = { enabled: ["endpoints"], accept: [] } as const
    const comparison = new Comparison({
      metrics: [],
      signals,
      minSamples: 0,
      compared: true,
      answersWithin: 0,
      allowsColdStart: true,
    })
    const counts = (n: number, ms: number) => ({
      "GET /report": { "status:200": n, prompt: n, [`ms:${ms}`]: n },
    })
    return Array.from({ length: 60 }, (_, i) => {
      const [from, to] = [5_000 * i, 5_000 * (i + 1)]
      const signal = {
        kind: "endpoints",
        weight: 0.25,
        canary: counts(3, bits(5 * i)),
        baseline: counts(9, 4),
      } as const
      comparison.observe({
        stage: "shifting",
        step: 0,
        from,
        to,
        judged: true,
        measurements: [{ metric: "signal:endpoints", from, to, signal }],
      })
      return comparison.verdicts()[0]
    })
  }
  const secondsUntilWorse = (verdicts: (Verdict | undefined)[]) =>
    5 * verdicts.findIndex((one) => one?.kind === "worse")

  it("passes if it is slow for its first minute only", () => {
    const verdicts = verdictsOn((second) => (second < 60 ? 9 : 4))
    expect(verdicts.map((one) => one?.kind)).not.toContain("worse")
    expect([verdicts[12]?.pending, verdicts.at(-1)?.kind]).toEqual([true, "ok"])
  })

  it("is stopped if it stays slow, and at once if it takes seconds", () => {
    expect(secondsUntilWorse(verdictsOn(() => 9))).toBeGreaterThanOrEqual(120)
    expect(secondsUntilWorse(verdictsOn(() => 9))).toBeLessThan(160)
    expect(secondsUntilWorse(verdictsOn(() => 12))).toBe(25)
  })
})
