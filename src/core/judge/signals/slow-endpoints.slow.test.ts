import * as fc from "fast-check"
import { describe, expect, it } from "vitest"
import { httpMetrics } from "../../model/http-metrics.ts"
import type { Counts } from "../../model/signals.ts"
import { chanceFrom } from "../fixtures.ts"
import { judgeSignals, noSignals, observeSignal } from "./signals.ts"

type Latency = (chance: () => number) => number

const logNormal =
  (medianMs: number, sigma: number): Latency =>
  (chance) =>
    medianMs * Math.exp(sigma * Math.sqrt(-2 * Math.log(1 - chance())) * Math.cos(2 * Math.PI * chance()))

const twoPeaks =
  (fastMs: number, slowMs: number, slowShare: number, sigma: number): Latency =>
  (chance) =>
    logNormal(chance() < slowShare ? slowMs : fastMs, sigma)(chance)

const times =
  (factor: number, latency: Latency): Latency =>
  (chance) =>
    factor * latency(chance)

const settings = { metrics: httpMetrics, signals: { enabled: ["endpoints" as const], accept: [] } }

/** The judgement after each canary request, beside three on the baseline. */
function judgements(canary: Latency, baseline: Latency, requests: number, seed: number) {
  const chance = chanceFrom(seed)
  const side = (latency: Latency, n: number): Record<string, Counts> => {
    const counts: Record<string, number> = { "status:200": n }
    for (let i = 0; i < n; i++) {
      const feature = `ms:${32 - Math.clz32(latency(chance))}`
      counts[feature] = (counts[feature] ?? 0) + 1
    }
    return { "GET /api/feed": counts }
  }
  let state = noSignals
  return Array.from({ length: requests }, () => {
    const data = {
      kind: "endpoints",
      weight: 0.25,
      canary: side(canary, 1),
      baseline: side(baseline, 3),
    } as const
    state = observeSignal(state, data, settings)
    return judgeSignals(state, settings)
  })
}

const mayEndEarly = ({ hints, verdicts }: ReturnType<typeof judgeSignals>) =>
  hints.length === 0 && verdicts.every(({ kind }) => kind === "ok")

const between = (min: number, max: number) => fc.double({ min, max, noNaN: true })
const seeds = fc.integer({ min: 1, max: 2 ** 30 })
const distributions = {
  wide: fc.tuple(between(64, 2_000), between(0.05, 2)).map((args) => logNormal(...args)),
  "two-peaked": fc
    .tuple(between(1, 100), between(150, 3_000), between(0.25, 0.9), between(0.05, 0.8))
    .map((args) => twoPeaks(...args)),
}

describe.each(Object.entries(distributions))("an endpoint with %s latency", (_, distribution) => {
  it("never lets a window end early once 30 of its requests were three times as slow", async () => {
    const property = fc.property(distribution, seeds, (usual, seed) => {
      expect(judgements(times(3, usual), usual, 36, seed).slice(29).filter(mayEndEarly)).toEqual([])
    })
    await fc.assert(property, { seed: 1, numRuns: 150 })
  })

  it("is never proven slower if it is unchanged, and lets the window end after enough requests", async () => {
    const property = fc.property(distribution, seeds, (usual, seed) => {
      const all = judgements(usual, usual, 300, seed)
      expect(all.flatMap(({ verdicts }) => verdicts).filter(({ kind }) => kind === "worse")).toEqual([])
      expect(all.slice(30).some(mayEndEarly)).toBe(true)
    })
    await fc.assert(property, { seed: 1, numRuns: 10 })
  })
})

it.each([1, 2, 3, 4, 5])(
  "halts an endpoint that became five times slower and far more variable (seed %d)",
  (seed) => {
    const all = judgements(logNormal(1_131, 1.3), logNormal(234, 0.6), 140, seed)
    expect(all.slice(19).filter(mayEndEarly)).toEqual([])
    expect(all.at(-1)?.verdicts).toMatchObject([
      { kind: "worse", critical: false, paths: [{ variant: "slower" }] },
    ])
  },
)

it("does not wait for an endpoint that is fast, however much it varies", () => {
  expect(judgements(logNormal(5, 1.2), logNormal(5, 1.2), 30, 1).slice(19).every(mayEndEarly)).toBe(true)
})
