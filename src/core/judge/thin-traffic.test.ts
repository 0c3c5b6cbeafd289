import { describe, expect, it } from "vitest"
import type { Observation } from "../model/measurement.ts"
import { binomial, chanceFrom, errors, latencies, latency, only, requests, second } from "./fixtures.ts"
import { observe, observeWarmUp, startJudge } from "./judge.ts"

/** A service with one request a second, a quarter of them on a canary with this failure rate. */
function trickle(seed: number, failing: number, seconds: number) {
  const chance = chanceFrom(seed)
  let state = startJudge([errors])
  let sent = 0
  for (let i = 0; i < seconds; i++) {
    const canary = chance() < 0.25 ? 1 : 0
    sent += canary
    const seen = requests(canary, binomial(chance, canary, failing))
    state = observe(state, second(i, errors, seen, requests(1 - canary, 0)))
    if (only(state).kind === "worse") return { verdict: only(state), sent, found: true }
  }
  return { verdict: only(state), sent, found: false }
}

const seeds = Array.from({ length: 30 }, (_, i) => i + 1)

describe("a request a second", () => {
  it("is enough to find every fifth request failing within a hundred of the canary's", () => {
    const found = seeds.map((seed) => trickle(seed, 0.2, 1_200))
    expect(found.every(({ found: was }) => was)).toBe(true)
    expect(found.filter(({ sent }) => sent > 100)).toEqual([])
  })

  it("does not flag a canary that equals the baseline", () => {
    expect(seeds.filter((seed) => trickle(seed, 0, 1_200).found)).toEqual([])
  })
})

describe("an interval without requests on one side", () => {
  const apart = (canary: Observation, baseline: Observation, none: Observation, metric = errors) => [
    second(0, metric, none, baseline),
    second(1, metric, canary, none),
  ]

  it("is added to the next, as if the two had been measured as one", () => {
    const [first, next] = apart(requests(4, 2), requests(9, 0), requests(0, 0))
    if (!first || !next) throw new Error("two intervals are needed")
    const split = observe(observe(startJudge([errors]), first), next)
    const whole = observe(startJudge([errors]), { ...next, from: 0, control: requests(9, 0) })
    expect(only(split)).toEqual(only(whole))
    expect(only(split).logEvidence).toBeGreaterThan(0)
  })

  it("is so for latencies too", () => {
    const [slow, quick] = [latencies(Array(40).fill(400)), latencies(Array(40).fill(100))]
    const known = observe(startJudge([latency]), {
      ...second(0, latency, quick, latencies(Array(200).fill(100))),
    })
    const [first, next] = apart(slow, quick, latencies([]), latency).map((one) => ({
      ...one,
      from: one.from + 1_000,
      to: one.to + 1_000,
    }))
    if (!first || !next) throw new Error("two intervals are needed")
    expect(only(observe(observe(known, first), next)).logEvidence).toBeGreaterThan(only(known).logEvidence)
  })

  it("includes buffered intervals in the reported counts", () => {
    const waiting = observe(startJudge([errors]), second(0, errors, requests(14, 0), requests(0, 0)))
    expect(only(waiting)).toMatchObject({ canary: { samples: 14 }, logEvidence: 0 })
  })

  it("does not wait where the other side had so many that it was plainly out", () => {
    const unhealthy = {
      ...second(0, errors, requests(400, 200), requests(0, 0)),
      told: { share: 0.5, sticky: false },
    }
    const back = {
      ...second(1, errors, requests(40, 0), requests(40, 0)),
      told: { share: 0.5, sticky: false },
    }
    expect(only(observe(observe(startJudge([errors]), unhealthy), back)).logEvidence).toBeLessThanOrEqual(0)
  })

  it("does not wait for one of another share of the traffic", () => {
    const before = {
      ...second(0, errors, requests(9, 9), requests(0, 0)),
      told: { share: 0.5, sticky: false },
    }
    const after = {
      ...second(1, errors, requests(0, 0), requests(9, 0)),
      told: { share: 0.1, sticky: false },
    }
    expect(only(observe(observe(startJudge([errors]), before), after)).logEvidence).toBe(0)
  })

  it("of the warm-up is not judged with what comes after it", () => {
    const warm = observeWarmUp(startJudge([errors]), second(0, errors, requests(9, 9), requests(0, 0)))
    const judged = observe(warm, second(1, errors, requests(0, 0), requests(9, 0)))
    expect(only(judged).logEvidence).toBe(0)
  })
})
