import * as fc from "fast-check"
import { describe, expect, it } from "vitest"
import { signalsFrom } from "../../model/signal-table.ts"
import type { Counts, ResourceSample, SignalData } from "../../model/signals.ts"
import { outcomeRules } from "../../responses/outcome-rules.ts"
import { excessLogE } from "../unpaired.ts"
import { alphasOf, judgeSignals, noSignals, observeSignal } from "./signals.ts"

function judged(metric: string, intervals: number, data: (i: number) => SignalData, accept: string[] = []) {
  const settings = { metrics: [], signals: { enabled: signalsFrom("requests", "logs", "resources"), accept } }
  let state = noSignals
  for (let i = 0; i < intervals; i++) state = observeSignal(state, data(i), settings)
  return judgeSignals(state, settings).verdicts.find((verdict) => verdict.metric === metric)
}

const times = (n: number, features: string): Counts =>
  Object.fromEntries(features.split(" ").map((one) => [one.replace(/^(?=\d)/, "status:"), n]))
const page = "200 prompt ms:3 bytes:13 type:HTML target:found"

/** A rare endpoint beside a frequent, healthy one. */
const endpoint = (canary: string, baseline = page, scale = 1, weight = 0.25): SignalData => ({
  kind: "endpoints",
  weight,
  canary: { "GET /": times(20, page), "POST /checkout": times(scale, canary) },
  baseline: { "GET /": times(60, page), "POST /checkout": times(3 * scale, baseline) },
})

describe("the endpoints signal", () => {
  it("names the endpoint and the counts of both sides", () => {
    expect(judged("endpoints", 9, () => endpoint("500"))).toMatchObject({
      kind: "worse",
      critical: true,
      because: "POST /checkout: 9 of 9 requests returned 500 (baseline 0 of 27)",
    })
  })

  it.each([
    ["failed", "errors", true],
    ["target:missing", "errors", true],
    ["loop", "errors", true],
    ["hanging", "latency", true],
    ["200 bytes:0", "body", true],
    ["404", "status", false],
    ["302", "status", false],
    ["200 ms:12", "latency", false],
    ["200 bytes:5", "body", false],
    ["200 bytes:21", "body", false],
    ["200 type:JSON", "header content-type", false],
    ["abandoned", "disconnects", false],
  ])("flags %s until %s is accepted", (canary, path, critical) => {
    expect(judged("endpoints", 30, () => endpoint(canary))).toMatchObject({ kind: "worse", critical })
    expect(judged("endpoints", 30, () => endpoint(canary), [`POST /checkout ${path}`])?.kind).toBe("ok")
    expect(judged("endpoints", 30, () => endpoint(canary), [`POST /other ${path}`])?.kind).toBe("worse")
  })

  it.each([
    ["a fix", page, "500"],
    ["a new endpoint that needs a sign-in", "401", "404"],
    ["cached responses", "304", page],
    ["compression", "200 compressed:7", page],
    ["a shift into the next latency bucket", "200 ms:10", "200 ms:9"],
    ["long polls", "200 hanging abandoned", "200 hanging abandoned"],
  ])("passes %s", (_, canary, baseline) => {
    expect(judged("endpoints", 60, () => endpoint(canary, baseline))?.kind).toBe("ok")
  })

  it("waits for more requests while a failure is only suspected", () => {
    expect(judged("endpoints", 3, () => endpoint("500"))?.kind).toBe("unsure")
    expect(judged("endpoints", 1, () => endpoint("500", page, 1_000))?.kind).toBe("unsure")
  })

  it("treats 404 on most of the traffic as a clear failure", () => {
    expect(judged("endpoints", 3, () => endpoint("404", page, 50))?.critical).toBe(true)
  })

  it("treats 404 on the home page as a clear failure", () => {
    const side = (home: string) => ({ "GET /": times(5, home), "GET /api": times(50, page) })
    expect(
      judged("endpoints", 5, () => ({
        kind: "endpoints",
        weight: 0.5,
        canary: side("404"),
        baseline: side(page),
      }))?.critical,
    ).toBe(true)
  })

  it("still flags server errors where a status change is accepted", () => {
    expect(judged("endpoints", 9, () => endpoint("500"), ["status"])?.kind).toBe("worse")
  })

  it("does not flag a shared outage during a step with more weight", () => {
    const step = (weight: number, outcome: string): SignalData => ({
      kind: "endpoints",
      weight,
      canary: { "GET /": times(100 * weight, outcome) },
      baseline: { "GET /": times(100 - 100 * weight, outcome) },
    })
    expect(judged("endpoints", 40, (i) => (i < 30 ? step(0.05, "200") : step(0.5, "503")))?.kind).toBe("ok")
  })
})

describe("the false-alarm budget", () => {
  it("is shared by the metrics and all checks", () => {
    const shares = outcomeRules({ errorRate: 0, latencyMs: 0 }).map(({ share }) => share)
    expect(shares.reduce((a, b) => a + b)).toBeLessThanOrEqual(1)
    expect(alphasOf({ metrics: [] }).ofMetrics).toBe(0.005)
    expect(
      alphasOf({
        metrics: [],
        signals: { enabled: signalsFrom("requests", "logs", "resources"), accept: [] },
      }).ofMetrics,
    ).toBeLessThan(0.005)
  })

  it("rests on evidence whose expected value is at most 1 within the margin", async () => {
    const binomial = (n: number, k: number, p: number): number =>
      k === 0 ? (1 - p) ** n : (binomial(n, k - 1, p) * (n - k + 1) * p) / (k * (1 - p))
    const size = fc.integer({ min: 1, max: 25 })
    const property = fc.property(size, size, fc.integer({ min: 0, max: 90 }), (n1, n0, percent) => {
      let mean = 0
      for (let k1 = 0; k1 <= n1; k1++)
        for (let k0 = 0; k0 <= n0; k0++) {
          const logE = excessLogE([{ canary: { k: k1, n: n1 }, baseline: { k: k0, n: n0 } }], 0.05)
          mean += binomial(n1, k1, percent / 100 + 0.05) * binomial(n0, k0, percent / 100) * Math.exp(logE)
        }
      expect(mean).toBeLessThanOrEqual(1)
    })
    await fc.assert(property, { seed: 1, numRuns: 50 })
  })
})

describe("the log_errors signal", () => {
  const logs = (canary: Counts, baseline: Counts = {}, repeatedFailures = 0, requests = 25): SignalData => ({
    kind: "logs",
    canary: { errors: canary, instances: 1, requests, repeatedFailures },
    baseline: { errors: baseline, instances: 2, requests: 3 * requests, repeatedFailures: 0 },
  })
  const error = { "TypeError: total is not a function": 6 }

  it("halts on a frequent new error until it is accepted", () => {
    expect(judged("log_errors", 15, () => logs(error))).toMatchObject({ kind: "worse", critical: false })
    expect(judged("log_errors", 15, () => logs(error), ["log total is not"])?.kind).toBe("ok")
  })

  it.each<[string, (i: number) => SignalData]>([
    ["that the baseline logs too", () => logs(error, error)],
    ["that was reworded", () => logs(error, { "Error: no total": 18 })],
    ["in one burst", (i) => logs(i < 2 ? { "Error: reconnecting": 5_000 } : {})],
    ["that one sticky client causes", () => logs(error, {}, 6)],
    ["that is rare", () => logs(error, {}, 0, 5_000)],
  ])("passes an error %s", (_, data) => {
    expect(judged("log_errors", 60, data)?.kind).toBe("ok")
  })
})

describe("the resource signals", () => {
  type Curve = (seconds: number) => number
  const sample = (i: number, curve: Curve, rate = 5): ResourceSample => ({
    instance: "a",
    age: 5_000 * i,
    requests: 5 * i * rate,
    memoryBytes: curve(5 * i) * 1024 ** 2,
    cpuSeconds: curve(5 * i),
  })
  const kindOf = (metric: string, canary: Curve, baseline: Curve, previous?: Curve, canaryRate = 5) =>
    judged(metric, 60, (i) => ({
      kind: "resources",
      canary: [sample(i, canary, canaryRate)],
      baseline: [sample(i, baseline)],
      previous: previous && Array.from({ length: 120 }, (_, at) => sample(at, previous)),
    }))?.kind
  const growing: Curve = (s) => 60 + 0.4 * s

  it("compares memory growth with the previous release at the same age", () => {
    expect(
      kindOf(
        "memory_growth",
        growing,
        () => 500,
        () => 60,
      ),
    ).toBe("worse")
    expect(kindOf("memory_growth", growing, () => 60, growing)).toBe("ok")
  })

  it("lets a young process reach the baseline's size when there is no record at the same load", () => {
    expect(kindOf("memory_growth", growing, () => 500)).toBe("ok")
    expect(
      kindOf(
        "memory_growth",
        growing,
        () => 500,
        () => 60,
        500,
      ),
    ).toBe("ok")
    expect(kindOf("memory_growth", growing, () => 60)).toBe("worse")
  })

  it.each<[string, Curve]>([
    ["a single step", (s) => (s < 100 ? 60 : 400)],
    ["a cache that fills up", (s) => Math.min(60 + 3 * s, 250)],
    ["garbage collection cycles", (s) => 60 + 3 * (s % 50)],
  ])("does not take %s for a leak", (_, curve) => {
    expect(
      kindOf(
        "memory_growth",
        curve,
        () => 60,
        () => 60,
      ),
    ).toBe("ok")
  })

  describe("with a cold start allowed", () => {
    const verdictsOver = (seconds: number, curve: Curve) => {
      const settings = {
        metrics: [],
        signals: { enabled: signalsFrom("requests", "logs", "resources"), accept: [] },
        allowsColdStart: true,
      }
      let state = noSignals
      const seen = []
      for (let i = 0; i <= seconds / 5; i++) {
        const data = {
          kind: "resources",
          canary: [sample(i, curve)],
          baseline: [sample(i, () => 60)],
        } as const
        state = observeSignal(state, data, settings)
        seen.push(judgeSignals(state, settings).verdicts.find(({ metric }) => metric === "memory_growth"))
      }
      return seen
    }

    it("waits for a cache that fills for three minutes", () => {
      const seen = verdictsOver(600, (s) => 60 + Math.min(s, 180))
      expect(seen.map((verdict) => verdict?.kind)).not.toContain("worse")
      expect(seen[36]).toMatchObject({ kind: "unsure", pending: true })
      expect(seen[60]?.kind).toBe("ok")
    })

    it("keeps the window open for slow growth, and flags it if it continues", () => {
      const seen = verdictsOver(360, growing)
      expect(seen.slice(60, -1).every((verdict) => verdict?.pending)).toBe(true)
      expect(seen.at(-1)?.kind).toBe("worse")
    })

    it("flags fast growth after two minutes", () => {
      expect(verdictsOver(120, (s) => 60 + 5 * s).at(-1)?.kind).toBe("worse")
    })
  })

  it("flags sustained CPU usage that neither age nor load explains", () => {
    const [busy, idle]: [Curve, Curve] = [(s) => 0.3 * s, (s) => 0.02 * s]
    expect(kindOf("cpu_usage", busy, idle)).toBe("worse")
    expect(kindOf("cpu_usage", busy, idle, busy)).toBe("ok")
    expect(kindOf("cpu_usage", busy, idle, undefined, 75)).toBe("ok")
  })

  it("has no verdict where instances report nothing", () => {
    const silent = [{ instance: "a", age: 0, requests: 0 }]
    expect(
      judged("cpu_usage", 3, () => ({ kind: "resources", canary: silent, baseline: silent })),
    ).toBeUndefined()
  })
})
