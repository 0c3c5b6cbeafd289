import { describe, expect, it } from "vitest"
import type { MetricPolicy } from "../../model/policy.ts"
import type { EndpointCounts } from "../../model/signals.ts"
import { fewerLogE } from "./reach.ts"
import { alphasOf, judgeSignals, noSignals, observeSignal } from "./signals.ts"

/** By endpoint, of 100 visitors: how many reach it, and which features all of these have. */
type Site = Record<string, readonly [visitors: number, features: string]>

const shop: Site = {
  "*": [100, "began"],
  "GET /products/:id": [50, "page succeeded"],
  "GET /api/stock": [50, "read succeeded"],
  "POST /checkout": [12, "write succeeded"],
}

const countsOf = (site: Site, times: number): EndpointCounts =>
  Object.fromEntries(
    Object.entries(site).map(([endpoint, [visitors, features]]) => [
      endpoint,
      Object.fromEntries(features.split(" ").map((feature) => [`visit:${feature}`, visitors * times])),
    ]),
  )

type Options = { baseline?: Site; intervals?: number; accept?: string[]; metrics?: MetricPolicy[] }

function verdictsOf(
  canary: Site,
  { baseline = {}, intervals = 20, accept = [], metrics = [] }: Options = {},
) {
  const settings = { metrics, signals: { enabled: [], inspected: ["visitors" as const], accept } }
  const data = {
    kind: "endpoints" as const,
    weight: 0.25,
    canary: countsOf({ ...shop, ...baseline, ...canary }, 1),
    baseline: countsOf({ ...shop, ...baseline }, 3),
  }
  let state = noSignals
  for (let i = 0; i < intervals; i++) state = observeSignal(state, data, settings)
  return judgeSignals(state, settings).verdicts
}
const judged = (canary: Site, options?: Options) => verdictsOf(canary, options)[0]

const gone = [0, "write"] as const
const deadButton: Site = { "POST /checkout": gone }
const signIn: Site = {
  "POST /login": [15, "write succeeded"],
  "GET /account": [15, "page succeeded signed-in"],
  "GET /api/me": [15, "read succeeded signed-in"],
}

describe("the visitors signal", () => {
  it("reports a write that nobody reaches, as a finding that may be intended", () => {
    expect(judged(deadButton, { intervals: 2 })).toMatchObject({
      kind: "worse",
      critical: false,
      because: "0 of 200 canary visitors reached POST /checkout (baseline 72 of 600)",
    })
    expect(judged(deadButton, { intervals: 1 })?.kind).toBe("unsure")
  })

  it.each(["POST /checkout visitors", "POST /checkout status"])("passes once %s is accepted", (entry) => {
    expect(judged(deadButton, { accept: [entry] })?.kind).toBe("ok")
  })

  it("does not take a fluctuation of another write for a replacement", () => {
    const baseline: Site = { "POST /cart": [15, "write succeeded"] }
    const canary: Site = { ...deadButton, "POST /cart": [26, "write succeeded"] }
    expect(judged(canary, { baseline, intervals: 1 })?.kind).toBe("unsure")
  })

  it("passes a renamed write that no visitor of one browser happened to reach", () => {
    const baseline: Site = {
      "*": [100, "began began:Firefox"],
      "POST /checkout": [12, "write write:Firefox succeeded"],
    }
    const canary: Site = { ...deadButton, "POST /orders": [12, "write succeeded"] }
    expect(judged(canary, { baseline })?.kind).toBe("ok")
  })

  it("has no verdict without visitors", () => {
    expect(judged({ "*": [0, "began"] })).toBeUndefined()
  })

  it.each<[string, Site, Site, string]>([
    [
      "a dead button beside an error reporter",
      { ...deadButton, "POST /api/errors": [12, "write succeeded"] },
      {},
      "POST /checkout",
    ],
    [
      "a call that was renamed in the front end only",
      { ...deadButton, "*": [100, "began"], "POST /orders": [12, "write"] },
      {},
      "POST /checkout",
    ],
    [
      "a dead step with its sequel",
      { ...deadButton, "POST /cart": gone },
      { "POST /cart": [30, "write succeeded continued"] },
      "POST /cart",
    ],
    [
      "lost pages behind the sign-in",
      { "GET /account": gone, "GET /api/me": gone },
      signIn,
      "after signing in",
    ],
    [
      "a sign-in that returns to its form",
      { "POST /login": [15, "write succeeded again"] },
      { "POST /login": [15, "write succeeded"] },
      "sent back to the form",
    ],
    [
      "a front end that does not start",
      { ...deadButton, "GET /products/:id": gone, "GET /api/stock": gone },
      deadButton,
      "0 of 2,000",
    ],
    [
      "a request loop",
      { "*": [100, "began looped"], "GET /api/stock": [50, "read succeeded looped"] },
      {},
      "GET /api/stock in a loop",
    ],
    ["eight times the requests", { "*": [100, "began length:3 length:6"] }, {}, "at least 64 requests"],
  ])("stops %s", (_, canary, baseline, words) => {
    expect(judged(canary, { baseline })).toMatchObject({
      kind: "worse",
      because: expect.stringContaining(words),
    })
  })

  it("stops a write that one browser no longer sends", () => {
    const side = (times: number, safari: number) => ({
      "*": { "visit:began": 100 * times, "visit:began:Safari": 30 * times },
      "POST /checkout": { "visit:write": (7 + safari) * times, "visit:write:Safari": safari * times },
    })
    const settings = { metrics: [], signals: { enabled: [], inspected: ["visitors" as const], accept: [] } }
    const data = { kind: "endpoints" as const, weight: 0.25, canary: side(10, 0), baseline: side(30, 3) }
    expect(judgeSignals(observeSignal(noSignals, data, settings), settings).verdicts[0]).toMatchObject({
      kind: "worse",
      because: "0 of 300 canary visitors with Safari reached POST /checkout (baseline 90 of 900)",
    })
  })

  it.each<[string, Site, Site]>([
    ["a renamed write", { ...deadButton, "POST /api/orders": [12, "write succeeded"] }, {}],
    [
      "an experiment with another write",
      { "POST /checkout": [5, "write succeeded"], "POST /express": [7, "write succeeded"] },
      {},
    ],
    ["a decline by a third", { "POST /checkout": [8, "write succeeded"] }, {}],
    [
      "a form with one step less",
      { "POST /address": gone },
      { "POST /address": [14, "write succeeded continued"] },
    ],
    [
      "a call on loading that is gone",
      { "POST /api/init": gone },
      { "POST /api/init": [90, "write succeeded at-once"] },
    ],
    [
      "a poll that is gone",
      { "POST /api/presence": gone },
      { "POST /api/presence": [40, "write succeeded polled"] },
    ],
    ["analytics that moved away", { "POST /collect": gone }, { "POST /collect": [90, "write succeeded"] }],
    ["data that the server now renders", { "GET /api/stock": gone }, {}],
    [
      "client-side navigation",
      { "GET /products/:id": gone, "GET /api/products/:id": [50, "read succeeded"] },
      {},
    ],
    ["private data that the server now renders", { "GET /api/me": gone }, signIn],
    ["a sign-in in two steps", { "POST /login": [15, "write succeeded again"] }, signIn],
    ["a write that is repeated without any loss", { "POST /checkout": [12, "write succeeded again"] }, {}],
  ])("passes %s", (_, canary, baseline) => {
    expect(judged(canary, { baseline, intervals: 100 })?.kind).toBe("ok")
  })

  it("does not blame the canary for visitors that it never received", () => {
    const half = Object.entries(shop).map(([name, [visitors, features]]) => [name, [visitors / 4, features]])
    expect(judged(Object.fromEntries(half), { intervals: 100 })?.kind).toBe("ok")
  })

  it.each([0.05, 1 / 3, 3])(
    "has evidence whose expected value is 1 at the tolerated ratio, at odds of %d",
    (odds) => {
      const p = (0.8 * odds) / (1 + 0.8 * odds)
      let [mean, ways] = [0, 1]
      for (let canary = 0; canary <= 30; canary++) {
        const e = Math.exp(fewerLogE([{ canary, baseline: 30 - canary, odds }], 0.8))
        mean += ways * p ** canary * (1 - p) ** (30 - canary) * e
        ways *= (30 - canary) / (canary + 1)
      }
      expect(mean).toBeCloseTo(1, 6)
    },
  )
})

describe("a metric that names an endpoint", () => {
  const orders = (keys: Partial<MetricPolicy> = {}, endpoint = "POST /checkout"): MetricPolicy[] => [
    {
      name: "orders",
      source: { type: "visitors", endpoint },
      kind: "events",
      worse: "down",
      critical: true,
      tolerateRatio: 0.2,
      tolerateDelta: 0,
      ...keys,
    },
  ]
  const buyers = (visitors: number): Site => ({ "POST /checkout": [visitors, "write succeeded"] })

  it.each<[string, number, Partial<MetricPolicy>, string]>([
    ["as many buyers", 12, {}, "ok"],
    ["a decline within the tolerance", 11, {}, "ok"],
    ["a decline that the default signal tolerates", 8, {}, "worse"],
    ["a decline within a tolerance in points", 8, { tolerateDelta: 0.05 }, "ok"],
    ["a rise where that is worse", 18, { worse: "up" }, "worse"],
    ["a decline where a rise is worse", 8, { worse: "up" }, "ok"],
  ])("judges %s", (_, visitors, keys, kind) => {
    expect(judged(buyers(visitors), { metrics: orders(keys), intervals: 200 })).toMatchObject({
      kind,
      critical: true,
    })
  })

  it("matches with or without a trailing slash", () => {
    const metrics = orders({}, "POST /checkout/")
    expect(judged(buyers(0), { metrics, intervals: 200 })).toMatchObject({ metric: "orders", kind: "worse" })
  })

  it("counts only successes, and cannot be accepted away", () => {
    const failing: Site = { "POST /checkout": [12, "write"] }
    expect(judged(failing, { metrics: orders(), accept: ["visitors"] })).toMatchObject({
      kind: "worse",
      because:
        "0 of 2,000 canary visitors reached POST /checkout successfully (baseline 720 of 6,000); the minimum is 10%",
    })
  })

  it("is the only verdict on its loss, so that a halt does not become a rollback", () => {
    const verdicts = verdictsOf(deadButton, { metrics: orders({ critical: false }) })
    expect(verdicts.map(({ metric, kind }) => [metric, kind])).toEqual([["orders", "worse"]])
  })

  it("is never ok for an endpoint that nobody reaches", () => {
    expect(judged({}, { metrics: orders({}, "POST /chekout") })).toMatchObject({
      kind: "unsure",
      because: expect.stringContaining("spelling"),
    })
  })

  it("takes its part of the false-alarm budget from the other metrics", () => {
    expect(alphasOf({ metrics: orders() }).ofMetrics).toBeLessThan(alphasOf({ metrics: [] }).ofMetrics)
  })
})
