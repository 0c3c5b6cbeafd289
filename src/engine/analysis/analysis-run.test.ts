import { describe, expect, it } from "vitest"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { Application } from "../../core/state/application.ts"
import type { MeasureSpec } from "../../core/state/effects.ts"
import type { Fact } from "../../core/state/input.ts"
import type { Agent, Observed } from "../../ports/agent.ts"
import type { Counters, RouterCounters } from "../../ports/counters.ts"
import type { Evidence, Interval } from "../../ports/evidence.ts"
import type { MetricsSource } from "../../ports/metrics.ts"
import { atProd3 } from "../../testing/core-scenarios.ts"
import { CoreWorld } from "../../testing/core-world.ts"
import { metricOf } from "../../testing/metric.ts"
import { serverWith } from "../../testing/observed.ts"
import { defaultPace } from "../dependencies.ts"
import { AnalysisRun } from "./analysis-run.ts"

const errors = metricOf("error_rate", "error-proportion", {
  critical: true,
  tolerateRatio: 0.1,
  tolerateDelta: 0.002,
})
const slow: MetricPolicy = { ...errors, name: "latency_p95", kind: "latency-quantile", quantile: 0.95 }
const levels: MetricPolicy = {
  ...errors,
  name: "queue",
  kind: "gauge",
  source: { type: "prometheus", url: "http://127.0.0.1:9090", query: "queue" },
}

const cohort = (pool: string) => ({ route: "papi/prod3", pool, mirrored: false, instances: [`${pool}-1`] })

const spec = (rollout: number, earlier: readonly number[] = []): MeasureSpec => ({
  rollout,
  earlier,
  region: "prod3",
  stage: "shifting",
  step: 0,
  canary: cohort("r2"),
  control: cohort("r1"),
  metrics: [errors, slow, levels],
  minSamples: 100,
  judgeFrom: 3_000,
})

/** Simulates router counters and monitoring responses, second by second. */
class Second {
  at = 0
  #canary: Counters = { requests: 0, bad: 0, latency: [] }
  #baseline: Counters = { requests: 0, bad: 0, latency: [] }
  /** Mirrored requests dropped per second. */
  dropping = 0
  #dropped = 0
  /** How many store responses to drop after the request has taken effect. */
  lost = 0
  /** The monitoring system's response. */
  outside: MetricsSource["observe"] = async ({ cohort: { pool } }) => ({
    kind: "gauge",
    values: [Math.sin(this.at) + (pool === "r2" ? 10.1 : 10), Number.NaN],
  })
  /** The epoch of the present holder. */
  epoch = 1
  /** The canary's isolated failures per second. */
  isolated = 0
  servers = new Map<string, Observed>([["local", serverWith("local", ["r1-1", "r2-1"])]])
  log: Agent["log"] = async () => ({ text: "", next: 0, ended: false })
  readonly #stored = new Map<number, string[]>()
  #state: Application = new CoreWorld().state

  readonly evidence: Evidence = {
    addInterval: async ({ epoch }, rollout, interval) => {
      if (epoch < this.epoch) return "fenced"
      const rows = this.#stored.get(rollout) ?? []
      const row = JSON.stringify(interval)
      if (!rows.includes(row)) this.#stored.set(rollout, [...rows, row])
      if (this.lost-- > 0) throw new Error("the store does not answer")
      return "kept"
    },
    intervals: async (_app, rollout) =>
      (this.#stored.get(rollout) ?? []).map((row): Interval => JSON.parse(row)),
    put: async (_by, bundle) => ({ hash: JSON.stringify(bundle) }),
    get: async () => undefined,
  }

  /** Weights that the router of prod3 acknowledged, in percent. `lost`: the pool without a ready instance. */
  weigh(weights: Readonly<Record<number, number>>, lost?: number): void {
    const regions = atProd3().world.state.regions.map((region) => {
      const [some] = Object.values(region.instances)
      const one = (pool: number) => some && { ...some, pool, state: pool === lost ? "unready" : "ready" }
      const instances = Object.fromEntries(Object.keys(weights).map((pool) => [pool, one(Number(pool))]))
      return { ...region, weights, instances } as typeof region
    })
    this.#state = { ...this.#state, regions }
  }

  open(measure: MeasureSpec): Promise<AnalysisRun> {
    return AnalysisRun.open({ app: "papi", epoch: this.epoch }, measure, {
      evidence: this.evidence,
      metrics: {
        prometheus: { observe: (question, signal) => this.outside(question, signal) },
      },
      clock: { now: () => this.at, mono: () => this.at, sleep: async () => undefined },
      pace: defaultPace,
      agents: new Map([["local", { log: (...request) => this.log(...request) } as Agent]]),
    })
  }

  /** Passes a second in which this many of 40 requests fail on the canary and on the baseline. */
  async evaluate(
    watch: AnalysisRun,
    measure: MeasureSpec,
    failed: number,
    beside = 0,
  ): Promise<Fact | undefined> {
    this.at += 1_000
    const grown = (past: Counters, bad: number, bucket: number): Counters => ({
      requests: past.requests + 40,
      bad: past.bad + bad,
      latency: [[bucket, past.requests + 40]],
    })
    this.#dropped += this.dropping
    const isolated = (this.#canary.isolated ?? 0) + this.isolated
    this.#canary = { ...grown(this.#canary, failed, 210), isolated }
    this.#baseline = grown(this.#baseline, beside, 200)
    const counters: RouterCounters = {
      boot: "b",
      at: this.at,
      routes: {
        "papi/prod3": {
          pools: { r2: { "r2-1": this.#canary }, r1: { "r1-1": this.#baseline } },
          mirror: {
            to: "papi/preview",
            sent: this.#canary.requests,
            dropped: this.#dropped,
            primary: this.#baseline,
            candidate: this.#canary,
          },
        },
      },
    }
    const evaluated = await watch.evaluate(
      this.#state,
      measure,
      counters,
      AbortSignal.timeout(30_000),
      this.servers,
    )
    if (evaluated === "fenced") throw new Error("fenced")
    return evaluated
  }
}

const verdictsOf = (fact: Fact | undefined) => (fact?.type === "evaluated" ? fact.verdicts : [])

describe("an external source with a pending first query", () => {
  it("pauses the rollout only once its response is overdue", async () => {
    const world = new Second()
    world.outside = () => new Promise(() => undefined)
    const watch = await world.open(spec(2))
    const kinds: string[] = []
    for (let i = 0; i < 22; i++) {
      const found = verdictsOf(await world.evaluate(watch, spec(2), 0)).find(
        ({ metric }) => metric === levels.name,
      )
      if (found) kinds.push(`${found.kind}: ${found.because}`)
    }
    expect(new Set(kinds.slice(0, 10))).toEqual(
      new Set(["unsure: waiting for the first response from the source"]),
    )
    expect(kinds.at(-1)).toBe("nodata: no measurements yet")
  })

  it("pauses as soon as it reports missing data", async () => {
    const world = new Second()
    world.outside = () => Promise.reject(new Error("it answers 503"))
    const watch = await world.open(spec(2))
    // Two 5s queries overlap the warm-up; the third covers only evaluated time.
    for (let i = 0; i < 13; i++) await world.evaluate(watch, spec(2), 0)
    const found = verdictsOf(await world.evaluate(watch, spec(2), 0))
    expect(found.at(-1)).toMatchObject({ kind: "nodata", because: expect.stringContaining("it answers 503") })
  })
})

describe("a comparison that starts afresh", () => {
  it("ignores this rollout's earlier measurements", async () => {
    const world = new Second()
    const before = await world.open(spec(2))
    for (let i = 0; i < 10; i++) await world.evaluate(before, spec(2), 20)
    expect(before.verdicts()[0]?.kind).toBe("worse")
    const afresh = { ...spec(2), since: world.at, judgeFrom: world.at }
    expect(before.judges(afresh)).toBe(false)
    const watch = await world.open(afresh)
    expect(watch.verdicts()[0]).toMatchObject({ logEvidence: 0 })
    for (let i = 0; i < 10; i++) await world.evaluate(watch, afresh, 0)
    expect(watch.verdicts()[0]).toMatchObject({ kind: "unsure", canary: { value: 0 } })
  })
})

describe("a comparison in the router's counters", () => {
  it("records per-instance data, and the configured weight while it is constant", async () => {
    const world = new Second()
    const watch = await world.open(spec(2))
    for (let i = 0; i < 4; i++) await world.evaluate(watch, spec(2), 0)
    const stored = await world.evidence.intervals("papi", 2)
    const first = stored[0]?.measurements.find(({ metric }) => metric === errors.name)
    expect(first?.control).toMatchObject({ instances: [{ id: "r1-1", n: 40, sum: 0 }] })
    expect(first?.told).toBeUndefined()
    world.weigh({ 1: 90, 2: 10 })
    for (let i = 0; i < 12; i++) await world.evaluate(watch, spec(2), 0)
    const weights = (await world.evidence.intervals("papi", 2)).map(
      ({ measurements }) => measurements[0]?.told,
    )
    expect(weights[3]).toBeUndefined()
    expect(weights[4]).toEqual({ share: 0.1, sticky: false })
    expect(watch.verdicts()[0]).toMatchObject({
      kind: "nodata",
      advisory: expect.stringMatching(/received 50% of requests, but its weight is 10%/),
    })
  })
})

describe("a pool without a ready instance", () => {
  it("does not end the comparison, although its traffic failed over before detection", async () => {
    const world = new Second()
    const watch = await world.open(spec(2))
    world.weigh({ 1: 90, 2: 10 })
    for (let i = 0; i < 12; i++) await world.evaluate(watch, spec(2), 0)
    expect(watch.verdicts()[0]).toHaveProperty("advisory")
    world.weigh({ 1: 90, 2: 10 }, 2)
    for (let i = 0; i < 2; i++) await world.evaluate(watch, spec(2), 0)
    world.weigh({ 1: 50, 2: 50 })
    for (let i = 0; i < 4; i++) await world.evaluate(watch, spec(2), 0)
    expect(watch.verdicts()[0]).toMatchObject({ kind: "ok" })
    expect(watch.verdicts()[0]).not.toHaveProperty("advisory")
  })
})

describe("a comparison on mirrored requests", () => {
  it("knows how many of them were dropped, and does not pass without them", async () => {
    const world = new Second()
    const copied = (pool: string) => ({ ...cohort(pool), mirrored: true })
    const measure: MeasureSpec = {
      ...spec(2),
      stage: "mirroring",
      canary: copied("r2"),
      control: copied("r1"),
      metrics: [errors],
    }
    const watch = await world.open(measure)
    for (let i = 0; i < 60; i++) await world.evaluate(watch, measure, 0)
    expect(watch.verdicts()[0]?.kind).toBe("ok")
    world.dropping = 30
    for (let i = 0; i < 60; i++) await world.evaluate(watch, measure, 0)
    const stored = await world.evidence.intervals("papi", 2)
    expect(stored.at(-1)?.measurements[0]?.copies).toEqual({ made: 40, dropped: 30 })
    expect(watch.verdicts()[0]).toMatchObject({
      kind: "nodata",
      advisory: expect.stringMatching(/% of mirrored requests were dropped/),
    })
    const again = await world.open(measure)
    expect(again.verdicts()).toEqual(watch.verdicts())
  })
})

describe("the control plane is killed in the middle of a comparison", () => {
  it("and recomputes bit-identical verdicts from stored measurements", async () => {
    const measure = spec(2)
    const world = new Second()
    const living = await world.open(measure)
    for (let i = 0; i < 40; i++) await world.evaluate(living, measure, i % 4 === 0 ? 1 : 0)
    const before = JSON.stringify(living.verdicts())
    expect(before).toContain("logEvidence")
    const reborn = await world.open(measure)
    expect(JSON.stringify(reborn.verdicts())).toBe(before)
  })

  it("and a ramp to the same bound on extra failures", async () => {
    const measure = { ...spec(2), harm: true }
    const world = new Second()
    const living = await world.open(measure)
    for (let i = 0; i < 39; i++) await world.evaluate(living, measure, 0)
    const harm = verdictsOf(await world.evaluate(living, measure, 0)).find((one) => one.harm)?.harm
    expect(harm?.perMinute).toBeCloseTo(4_800, 6)
    expect(harm?.upTo).toBeLessThan(0.05)
    expect(JSON.stringify((await world.open(measure)).verdicts())).toBe(JSON.stringify(living.verdicts()))
  })

  it("and recomputes Kayenta's verdicts if the policy selects it", async () => {
    const judge = { type: "kayenta", pass: 95, marginal: 75, groups: {}, metrics: {} } as const
    const measure = { ...spec(2), metrics: [errors, slow], judge }
    const world = new Second()
    const living = await world.open(measure)
    for (let i = 0; i < 260; i++) await world.evaluate(living, measure, i % 3)
    const before = JSON.stringify(living.verdicts())
    expect(before).toContain("Kayenta result High")
    expect(JSON.stringify((await world.open(measure)).verdicts())).toBe(before)
  })
})

describe("a watch whose application is another's by now", () => {
  it("leaves no measurement behind, and says so", async () => {
    const world = new Second()
    const late = await world.open(spec(2))
    for (let i = 0; i < 5; i++) await world.evaluate(late, spec(2), 0)
    const before = await world.evidence.intervals("papi", 2)
    world.epoch = 2
    for (let i = 0; i < 3; i++) await expect(world.evaluate(late, spec(2), 40)).rejects.toThrow("fenced")
    expect(await world.evidence.intervals("papi", 2)).toEqual(before)
    expect(verdictsOf(await world.evaluate(await world.open(spec(2)), spec(2), 0))).toEqual([])
  })
})

describe("a warm-up", () => {
  const evaluated = async (failed: number) => {
    const measure = { ...spec(2), metrics: [errors], judgeFrom: 60_000 }
    const world = new Second()
    const watch = await world.open(measure)
    const facts: (Fact | undefined)[] = []
    for (let i = 0; i < 20; i++) facts.push(await world.evaluate(watch, measure, failed))
    return facts.flatMap(verdictsOf)
  }

  it("reports nothing for a healthy start or a normal cold start", async () => {
    expect(await evaluated(0)).toEqual([])
    expect(await evaluated(1)).toEqual([])
  })

  it("flags a release that is far worse than any cold start", async () => {
    expect((await evaluated(20))[0]).toMatchObject({ metric: "error_rate", kind: "worse" })
  })
})

describe("a control plane that stood still while it watched", () => {
  it("does not double-count an interval that it evaluated twice", async () => {
    const measure = { ...spec(2), judgeFrom: 0 }
    const world = new Second()
    const watch = await world.open(measure)
    const observed: number[] = []
    for (const stoodStill of [0, 0, 60_000, 0]) {
      world.at += stoodStill
      const fact = await world.evaluate(watch, measure, 0)
      if (fact?.type === "evaluated") observed.push(fact.observed)
    }
    expect(observed).toEqual([1_000, 2_000, 3_000])
  })
})

describe("a lost response from the store", () => {
  it("leaves judge and store with the same measurements", async () => {
    const measure = spec(2)
    const world = new Second()
    const living = await world.open(measure)
    for (let i = 0; i < 12; i++) {
      world.lost = i === 5 ? 1 : 0
      const evaluation = world.evaluate(living, measure, 1)
      await (i === 5 ? expect(evaluation).rejects.toThrow("does not answer") : evaluation)
    }
    const reborn = await world.open(measure)
    expect(JSON.stringify(reborn.verdicts())).toBe(JSON.stringify(living.verdicts()))
  })
})

describe("a retry of the same release", () => {
  const attempt = async (earlier: readonly number[]) => {
    const world = new Second()
    const first = spec(2)
    const watch = await world.open(first)
    for (let i = 0; i < 7; i++) await world.evaluate(watch, first, 2)
    world.at += 60_000
    const second = { ...spec(3, earlier), judgeFrom: world.at }
    const again = await world.open(second)
    await world.evaluate(again, second, 0)
    return verdictsOf(await world.evaluate(again, second, 0))
  }

  it("continues with the evidence of its earlier attempt", async () => {
    const [fresh] = await attempt([])
    const [retried] = await attempt([2])
    expect(fresh?.logEvidence).toBeLessThan(0.5)
    expect(retried?.logEvidence).toBeGreaterThan(1)
    expect(retried?.canary?.samples).toBe(200)
  })
})

describe("the baking time of the baseline's instances", () => {
  const seen = (from: number, bad: readonly number[]): Interval => {
    const instances = bad.map((sum, i) => ({ id: `r1-${i}`, n: 200, sum, squares: 0 }))
    const canary = { kind: "proportion", total: 1_000, bad: 30, instances } as const
    const measurement = { metric: errors.name, from, to: from + 1_000, canary, control: undefined }
    const at = { from, to: from + 1_000 }
    return { stage: "baking", step: 1, ...at, judged: true, measurements: [measurement] }
  }
  const alike = Array.from({ length: 60 }, (_, i) => seen(i * 1_000, [6, 6, 6, 6, 6]))
  const unlike = (from: number) =>
    Array.from({ length: 60 }, (_, i) => seen(from + i * 1_000, [10, 30, 50, 70, 90]))

  const limitAfter = async (baked: readonly Interval[]) => {
    const world = new Second()
    for (const interval of baked) await world.evidence.addInterval({ app: "papi", epoch: 1 }, 1, interval)
    world.at = 200_000
    const watch = await world.open(spec(2))
    for (let i = 0; i < 3; i++) await world.evaluate(watch, spec(2), 4, 4)
    return watch.verdicts()[0]?.limit
  }

  it("ignores overlapping intervals from a control plane that lost its lease", async () => {
    const expected = await limitAfter(alike)
    expect(await limitAfter([...alike, ...unlike(60_000)])).not.toBe(expected)
    expect(await limitAfter([...alike, ...unlike(-500)])).toBe(expected)
  })
})

describe("an agent that reports requests but is too slow for the other signals", () => {
  const measure: MeasureSpec = {
    ...spec(2),
    metrics: [errors],
    signals: { enabled: ["log_errors", "memory_growth"], accept: [] },
  }

  async function observedAfter(seconds: number, world: Second, run: AnalysisRun): Promise<number> {
    let fact: Fact | undefined
    for (let second = 0; second < seconds; second++) {
      fact = await world.evaluate(run, measure, 0)
      await new Promise((resolve) => setImmediate(resolve))
    }
    return fact?.type === "evaluated" ? fact.observed : Number.NaN
  }

  it.each<[string, Partial<Second>]>([
    ["logs time out", { log: () => Promise.reject(new Error("timed out after 5s")) }],
    ["the server's report is missing", { servers: new Map() }],
  ])("stops the window while %s, and says why", async (_, fault) => {
    const world = new Second()
    const { log, servers } = world
    const run = await world.open(measure)
    expect(await observedAfter(8, world, run)).toBe(5_000)
    Object.assign(world, fault)
    expect(await observedAfter(60, world, run)).toBe(6_000)
    expect(run.problem).toContain("cannot be read")
    Object.assign(world, { log, servers })
    expect(await observedAfter(5, world, run)).toBe(10_000)
    expect(run.problem).toBeUndefined()
    expect(await observedAfter(2, world, await world.open(measure))).toBe(11_000)
  })

  it("stops the window while a log is overdue", async () => {
    const world = new Second()
    world.log = () => new Promise(() => undefined)
    const run = await world.open(measure)
    expect(await observedAfter(60, world, run)).toBe(0)
    expect(await world.evaluate(run, measure, 0)).toMatchObject({ isIncomplete: true })
  })
})

it.each([
  [1, "ok"],
  [0, "worse"],
])("judges a new exception each second, beside %i isolated failures, as %s", async (isolated, expected) => {
  const measure: MeasureSpec = {
    ...spec(2),
    metrics: [errors],
    signals: { enabled: ["log_errors"], accept: [] },
  }
  const world = new Second()
  const line = "TypeError: page is not a number\n"
  world.isolated = isolated
  world.log = async (of, from, limit) => {
    const all = "instance" in of && of.instance === "r2-1" ? line.repeat(world.at / 1_000) : ""
    const text = all.slice(from, from + limit)
    return { text, next: Math.min(from, all.length) + text.length, ended: false }
  }
  const run = await world.open(measure)
  for (let second = 0; second < 120; second++) {
    await world.evaluate(run, measure, 0)
    await new Promise((resolve) => setImmediate(resolve))
  }
  expect(run.verdicts().find(({ metric }) => metric === "log_errors")?.kind).toBe(expected)
})
