import { describe, expect, it } from "vitest"
import { binomial, chanceFrom } from "../../core/judge/fixtures.ts"
import { observe, startJudge, verdicts } from "../../core/judge/judge.ts"
import type { Measurement } from "../../core/model/measurement.ts"
import { metricOf } from "../../testing/metric.ts"
import { defaultPace } from "../dependencies.ts"
import { byTraffic, followsTraffic, type Requests, Traffic } from "./by-traffic.ts"

const signups = metricOf("signups", "events", {
  source: { type: "scrape", path: "/metrics", query: "signups_total" },
  worse: "down",
  critical: true,
  tolerateRatio: 0.2,
})

const requestsOf = (all: number): Requests => ({ all, by: new Map([["seen", all / 2]]) })

/**
 * Ten minutes of 200 requests a second, a tenth of them to one of two instances, with these sign-up rates.
 */
function judged(canary: number, baseline: number, seed = 1) {
  const chance = chanceFrom(seed)
  const traffic = new Traffic()
  let judge = startJudge([signups])
  for (let i = 0; i < 120; i++) {
    const [from, to] = [i * 5_000, (i + 1) * 5_000]
    for (let at = from + 1_000; at <= to; at += 1_000)
      traffic.read(at, { canary: requestsOf(20), control: requestsOf(180) })
    const seen: Measurement = {
      metric: signups.name,
      from,
      to,
      canary: { kind: "events", events: binomial(chance, 100, canary), exposure: 5 },
      control: { kind: "events", events: binomial(chance, 900, baseline), exposure: 5 },
    }
    judge = observe(judge, byTraffic(seen, traffic))
  }
  return verdicts(judge)[0]
}

describe("events by users", () => {
  it("is as frequent as they are, so that a canary with few of them is no worse", () => {
    const kinds = Array.from({ length: 20 }, (_, seed) => judged(0.1, 0.1, seed + 1)?.kind)
    expect(kinds.filter((kind) => kind === "worse")).toEqual([])
  })

  it("is missed when it falls by half, in requests of both sides", () => {
    const verdict = judged(0.05, 0.1)
    expect(verdict?.kind).toBe("worse")
    expect(verdict?.because).toMatch(/events in [\d,]+ requests, baseline [\d,]+ events in [\d,]+ requests/)
  })
})

describe("an interval of events", () => {
  const seen = (canary: number, baseline: number): Measurement => ({
    metric: "signups",
    from: 0,
    to: 5_000,
    canary: { kind: "events", events: canary, exposure: 5 },
    control: { kind: "events", events: baseline, exposure: 5 },
  })
  const read = (canary: number, baseline: number): Traffic => {
    const traffic = new Traffic()
    traffic.read(2_000, { canary: requestsOf(canary), control: requestsOf(baseline) })
    return traffic
  }

  it("says nothing of a side without requests", () => {
    expect(byTraffic(seen(0, 9), read(0, 100)).canary).toMatchObject({ exposure: 0 })
  })

  it("is normalized by the requests of measured instances only", () => {
    const whole = seen(10, 10)
    const half = { ...whole, canary: { kind: "events" as const, events: 10, exposure: 5, of: ["seen"] } }
    expect(byTraffic(half, read(200, 100)).canary).toMatchObject({ exposure: 5, requests: 100 })
  })

  it("keeps its instance time where events come without any request", () => {
    expect(byTraffic(seen(3, 4), read(0, 0))).toEqual(seen(3, 4))
  })

  it("is not judged while the router cannot be read", () => {
    expect(byTraffic(seen(3, 4), new Traffic())).toMatchObject({
      canary: undefined,
      blind: "the router reported no requests",
    })
  })

  it("is counted by time where the policy says so, and always for crashes", () => {
    expect(followsTraffic(signups)).toBe(true)
    expect(followsTraffic({ ...signups, per: "time" })).toBe(false)
    expect(followsTraffic({ ...signups, source: { type: "agent" } })).toBe(false)
  })
})

it("knows the requests of an interval whose values come five minutes late", () => {
  const traffic = new Traffic()
  const of = (all: number) => ({ all, by: new Map<string, number>() })
  const now = 600_000
  for (let at = defaultPace.measure; at <= now; at += defaultPace.measure)
    traffic.read(at, { canary: of(1), control: of(3) })
  const seen = { kind: "events", events: 8, exposure: 60 } as const
  const interval = { from: now - 360_000, to: now - 300_000 }
  expect(byTraffic({ metric: "orders", ...interval, canary: seen, control: seen }, traffic)).toMatchObject({
    canary: { events: 8, exposure: 30, requests: 120 },
    control: { events: 8, exposure: 90, requests: 360 },
  })
})
