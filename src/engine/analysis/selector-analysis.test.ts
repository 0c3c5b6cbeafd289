import * as fc from "fast-check"
import { describe, expect, it } from "vitest"
import { conclude } from "../../core/external/conclude.ts"
import { type Chance, chanceFrom, logNormal } from "../../core/judge/fixtures.ts"
import { bucketOf } from "../../core/judge/histogram.ts"
import type { AnalysisSpec } from "../../core/state/external.ts"
import { NoData } from "../../ports/metrics.ts"
import type { RequestMetrics, Requests } from "../../ports/request-metrics.ts"
import { analysisSettings } from "../../testing/analysis-settings.ts"
import { SelectorAnalysis } from "./selector-analysis.ts"

const spec: AnalysisSpec = { ...analysisSettings, canary: "2.0", baseline: "1.0", from: 0 }
const istio = [0.5, 1, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000]
const traefik = [100, 300, 1_200, 5_000]

type Latency = (chance: Chance) => number
type Side = { latency: Latency; perSecond: number; bounds: number[]; phase?: number; until?: number }

function requestsOf({ latency, bounds }: Side, total: number, chance: Chance): Requests {
  const edges = bounds.map(bucketOf)
  const counts = new Map<number, number>()
  for (let i = 0; i < total; i++) {
    const ms = latency(chance)
    const bucket = edges[bounds.findIndex((bound) => ms <= bound)] ?? (edges.at(-1) ?? 0) + 32
    counts.set(bucket, (counts.get(bucket) ?? 0) + 1)
  }
  const buckets = [...counts].sort(([a], [b]) => a - b)
  return { total, failed: 0, endpoints: {}, latency: { kind: "histogram", buckets, edges } }
}

/** Analyzes two sides that report every `spacing` ms. Without endpoints, only the latency metrics can fail. */
async function analyze(canary: Side, baseline: Side, { seed = 1, spacing = 15_000 } = {}) {
  const chance = chanceFrom(seed)
  const read = (side: Side, from: number, to: number) => {
    const samplesUntil = (at: number) =>
      Math.floor((Math.min(at, side.until ?? at) - (side.phase ?? 0)) / spacing)
    const samples = samplesUntil(to) - samplesUntil(from)
    if (samples === 0) throw new NoData("no new samples")
    return [requestsOf(side, (samples * spacing * side.perSecond) / 1_000, chance)]
  }
  const source: RequestMetrics = {
    list: async () => "",
    find: async () => ({
      spacing,
      description: "two sides",
      read: async (from, to) => ({ canary: read(canary, from, to), baseline: read(baseline, from, to) }),
      observe: async () => ({ canary: undefined, baseline: undefined }),
    }),
  }
  const analysis = new SelectorAnalysis(spec)
  for (;;) {
    analysis.add(await analysis.read(source, AbortSignal.timeout(1_000)))
    const progress = analysis.progress()
    const conclusion = conclude(spec, progress)
    if (conclusion) return { ...conclusion, ...progress }
  }
}

const between = (low: number, high: number) => (chance: Chance) => low + (high - low) * chance()
const withTail = (usual: Latency, share: number, ms: number) => (chance: Chance) =>
  chance() < share ? ms : usual(chance)
const sides = (canary: Latency, baseline: Latency, bounds: number[], perSecond = 10): [Side, Side] => [
  { latency: canary, bounds, perSecond },
  { latency: baseline, bounds, perSecond: 3 * perSecond },
]

describe("wide buckets", () => {
  const quick = between(20, 80)

  it.each([istio, traefik])("fail a slow tail beside a baseline without any (%#)", async (...bounds) => {
    const { outcome, verdicts } = await analyze(...sides(withTail(quick, 0.1, 3_000), quick, bounds))
    expect(outcome).toBe("fail")
    expect(verdicts.find(({ metric }) => metric === "latency_p95")?.because).toMatch(
      /^p95 (2,500|1,200) to 5,000ms over [\d,]+ requests, baseline (50|up) to 100ms over/,
    )
  })

  it("do not pass a move into the bucket that contains the tolerated value", async () => {
    const { outcome, because } = await analyze(...sides(between(240, 250), between(60, 95), istio))
    expect([outcome, because]).toEqual(["inconclusive", expect.stringContaining("add a bucket near")])
  })

  it("compare different layouts on their common edges", async () => {
    const [canary, baseline] = sides(quick, quick, istio)
    const bounds = [5, 10, 25, 50, 75, 100, 250, 500, 750, 1_000]
    expect((await analyze({ ...canary, bounds }, baseline)).outcome).toBe("pass")
    expect((await analyze({ ...canary, bounds, latency: () => 700 }, baseline)).outcome).toBe("fail")
    expect((await analyze({ ...canary, bounds: traefik }, baseline)).outcome).toBe("no-data")
  })

  const layouts = fc
    .tuple(
      fc.integer({ min: 1, max: 100 }),
      fc.array(fc.integer({ min: 12, max: 60 }), { minLength: 2, maxLength: 12 }),
    )
    .map(([first, factors]) =>
      [10, ...factors].map((_, i) => factors.slice(0, i).reduce((ms, factor) => (ms * factor) / 10, first)),
    )
  const services = fc.record({
    bounds: layouts,
    median: fc.integer({ min: 2, max: 300 }),
    spread: fc.constantFrom(0.01, 0.1, 0.3, 0.6, 1),
    seed: fc.nat(),
  })
  const regressions = fc
    .record({
      service: services,
      share: fc.constantFrom(0.08, 0.1, 0.3, 0.6, 1),
      factor: fc.constantFrom(1.01, 2, 30),
    })
    .map(({ service: { bounds, median, spread, seed }, share, factor }) => {
      const usual = (chance: Chance) => logNormal(chance, median, spread)
      // At least 97% of the baseline's requests end within this bound.
      const p95 = bounds.find((bound) => bound >= median * Math.exp(1.9 * spread)) ?? Number.POSITIVE_INFINITY
      const slow = factor * (bounds.find((bound) => bound >= 1.03 * (1.25 * p95 + 20)) ?? Number.NaN)
      return { bounds, seed, slow, usual, regressed: withTail(usual, share, slow) }
    })
    .filter(({ slow }) => slow > 0)

  it("never pass a p95 whose whole bucket is beyond the tolerance, and fail it given enough requests", async () => {
    await fc.assert(
      fc.property(regressions, async ({ bounds, seed, usual, regressed }) => {
        expect((await analyze(...sides(regressed, usual, bounds, 3), { seed })).outcome).not.toBe("pass")
        expect((await analyze(...sides(regressed, usual, bounds, 40), { seed })).outcome).toBe("fail")
      }),
      { seed: 1, numRuns: 60 },
    )
  })

  it("pass nearly every equal canary, and fail none", async () => {
    const outcomes: string[] = []
    for (const { bounds, median, spread, seed } of await fc.sample(services, { seed: 2, numRuns: 100 })) {
      // One request in a hundred is slow, so the p99 jumps between distant buckets by chance.
      const usual = withTail((chance) => logNormal(chance, median, spread), 0.01, 40 * median)
      outcomes.push((await analyze(...sides(usual, usual, bounds), { seed })).outcome)
    }
    expect(outcomes.filter((outcome) => outcome !== "pass").length).toBeLessThanOrEqual(2)
    expect(outcomes).not.toContain("fail")
  })
})

describe("samples that are rarer than intervals", () => {
  const usual = between(20, 80)
  const phases = [1, 14, 29, 31, 45, 59].flatMap((a) => [0, 20, 40].map((b) => [a * 1_000, b * 1_000]))

  it.each(phases)(
    "give a verdict if the sides report at %d and %dms of each minute",
    async (first, second) => {
      const outcomeOf = async (latency: Latency) => {
        const [canary, baseline] = sides(latency, usual, istio)
        return (
          await analyze({ ...canary, phase: first }, { ...baseline, phase: second }, { spacing: 60_000 })
        ).outcome
      }
      expect([await outcomeOf(usual), await outcomeOf(withTail(usual, 0.1, 3_000))]).toEqual(["pass", "fail"])
    },
  )

  it("give no data once a canary has stopped reporting", async () => {
    const [canary, baseline] = sides(usual, usual, istio)
    const { outcome, because } = await analyze({ ...canary, until: 120_000 }, baseline, { spacing: 60_000 })
    expect([outcome, because]).toEqual(["no-data", expect.stringContaining("no new samples")])
  })

  it("name the length that an analysis needs", async () => {
    const { outcome, because } = await analyze(...sides(usual, usual, istio), { spacing: 120_000 })
    expect([outcome, because]).toEqual(["no-data", expect.stringContaining("use --for 600s or more")])
  })
})
