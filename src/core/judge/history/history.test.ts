import { describe, expect, it } from "vitest"
import type { Watch } from "../../model/symptom.ts"
import { leakIn } from "../leaks/lasting-leak.ts"
import { assess } from "./assess.ts"
import { recordOf, thinned } from "./records.ts"
import { expectedAt, referenceOf } from "./reference.ts"

const [minute, day] = [60_000, 24 * 3_600_000]
const watch: Watch = {
  rollout: 2,
  previous: 1,
  region: "prod",
  startedAt: day,
  isRollingOut: false,
  accept: [],
}
const times = (count: number) => Array.from({ length: count }, (_, i) => i + 1)

const yesterday = (failed: (minutes: number) => number = () => 0) =>
  times(1_440).map((i) => ({
    region: "prod",
    at: i * minute,
    duration: minute,
    requests: 1_200,
    failed: failed(i),
    p95Ms: 20,
    p99Ms: 50,
  }))

/** The symptom after five minutes, which end this long after the release, with these failures per 200 requests. */
function symptomAfter(elapsed: number, failed: number, history = yesterday(), more: Partial<Watch> = {}) {
  const now = day + elapsed
  const periods = times(30).map((i) => {
    const all = { requests: 200, failed, latency: [] }
    const to = now - (30 - i) * 10_000
    return { from: to - 10_000, to, all, pools: { 2: all }, failedAt: { "POST /checkout": failed } }
  })
  const known = {
    reference: referenceOf(history, [], day),
    stored: history.filter(({ at }) => at > day),
    recent: { periods, workers: [] },
    records: { current: [], previous: [] },
  }
  return assess({ ...watch, ...more }, known, now).symptom
}

describe("the reference", () => {
  it("needs a minute of history, and ignores everything since the rollout started", () => {
    expect(referenceOf(yesterday(), [], 59_000)).toBeUndefined()
    expect(
      referenceOf(
        yesterday((i) => (i > 10 ? 1_200 : 0)),
        [],
        10 * minute,
      )?.usual.errors,
    ).toBe(0)
  })

  it("excuses a nightly job at its hour only", () => {
    const history = yesterday((i) => (i > 180 && i <= 200 ? 120 : 0))
    expect(symptomAfter(190 * minute, 20, history)).toBeUndefined()
    expect(symptomAfter(600 * minute, 20, history)).toMatchObject({ kind: "errors", rate: 0.1 })
  })

  it("expects yesterday's slow spell at any time after the rollout, but not during it", () => {
    const history = yesterday().map((point, i) => (i >= 180 && i < 200 ? { ...point, p95Ms: 900 } : point))
    const reference = referenceOf(history, [], day)
    const p95Of = (isRollingOut: boolean) =>
      reference && expectedAt(reference, day + 600 * minute, isRollingOut).p95Ms
    expect([p95Of(true), p95Of(false)]).toEqual([20, 900])
  })

  it.each([
    ["ten minutes before the release", 1_425, 1_430],
    ["for an hour of the day before", 600, 660],
  ])("is not raised by an outage %s", (_, from, to) => {
    const history = yesterday((i) => (i > from && i <= to ? 1_200 : 0))
    expect(symptomAfter(6 * minute, 10, history)).toMatchObject({ kind: "errors", limit: 0.02 })
  })

  it("does not excuse a late fault by the incident that the release has fixed", () => {
    const history = yesterday((i) => (i > 1_435 ? 600 : 0))
    expect(symptomAfter(120 * minute, 100, history)).toMatchObject({ kind: "errors" })
  })
})

it("dates harm from before a restart by the stored minutes", () => {
  const stored = times(20).map((i) => ({
    region: "prod",
    at: day + i * minute,
    duration: minute,
    requests: 1_200,
    failed: i > 2 ? 120 : 0,
    p95Ms: 20,
    p99Ms: 50,
  }))
  expect(symptomAfter(26 * minute, 20)?.since).toBe(day + 21 * minute)
  expect(symptomAfter(26 * minute, 20, [...yesterday(), ...stored])?.since).toBe(day + 2 * minute)
})

describe("an endpoint", () => {
  it("is found although its failures are few among all requests", () => {
    expect(symptomAfter(60 * minute, 2)?.because).toBe(
      "1% of 6,000 requests failed in 300s, mostly POST /checkout (before the release: 0%)",
    )
  })

  it("is ignored if its failures were accepted", () => {
    expect(symptomAfter(60 * minute, 20, yesterday(), { accept: ["POST /checkout errors"] })).toBeUndefined()
  })
})

describe("a leak", () => {
  const series = (pool: number, minutes: number, memory: (age: number) => number, life = minutes + 1) =>
    times(minutes).map((i) => ({
      pool,
      process: "web",
      at: i * minute,
      startedAt: (i - (i % life)) * minute,
      memory: memory(i % life),
    }))
  const leakOf = (current: ReturnType<typeof series>, previous = series(1, 60, () => 100)) =>
    leakIn({ current: thinned(current), previous: recordOf(previous, day) }, watch)

  it("is not hidden by restarts that keep each life below the limit", () => {
    expect(leakOf(series(2, 19, (age) => 100 + 4 * age))).toBeUndefined()
    expect(leakOf(series(2, 39, (age) => 100 + 4 * age, 20))?.because).toContain(
      "and had grown like that before",
    )
  })

  it("is found if it begins hours after the start", () => {
    expect(leakOf(series(2, 400, (age) => 100 + 5 * Math.max(0, age - 360)))).toMatchObject({
      resource: "memory",
    })
  })

  it("is not held against a release whose predecessor had it too", () => {
    const leaking = (age: number) => 100 + 4 * age
    expect(leakOf(series(2, 600, leaking), series(1, 30, leaking))).toBeUndefined()
  })

  it("is not seen in the sawtooth of a garbage collector", () => {
    for (const minutes of times(200))
      expect(leakOf(series(2, minutes, (age) => 100 + 80 * (age % 5)))).toBeUndefined()
  })
})
