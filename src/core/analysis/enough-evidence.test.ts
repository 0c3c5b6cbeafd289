import { describe, expect, it } from "vitest"
import { readPolicy } from "../../config/read-policy.ts"
import { CoreWorld, verdict } from "../../testing/core-world.ts"
import type { Verdict } from "../model/verdict.ts"
import type { AnalysisFact } from "../state/input.ts"
import { underway } from "../state/rollout.ts"
import { describeRollout } from "../status/rollout-state.ts"

type Setup = { region?: string; more?: string; pins?: string }

/** The second release of a shop, at its first weight. */
function rollingOut({ region = "size: 2", more = "", pins }: Setup = {}) {
  const text = `version: 1\napp: papi\nstart: serve\nregions: [{ name: prod, listen: 8101, ${region} }]\n${more}`
  const read = readPolicy(text, { file: "immunity.yaml", ...(pins && { pins }) })
  if ("problems" in read) throw new Error(read.problems[0]?.message)
  const world = new CoreWorld()
  world.push("a", read.policy)
  world.allTheWay()
  world.push("b", read.policy)
  world.settle()
  return world
}

type Load = {
  perSecond: number
  more?: (second: number) => Partial<AnalysisFact>
  verdicts?: (second: number) => Verdict[]
}

const rolloutOf = (world: CoreWorld) => world.state.rollouts[2] ?? expect.unreachable()
const phaseOf = (world: CoreWorld) => underway(rolloutOf(world).phase)
const sentenceOf = (world: CoreWorld) => describeRollout(world.state, rolloutOf(world), [])

/** Reports clean traffic second by second, after a warm-up of 10s. Returns the seconds until the window ended. */
function watch(world: CoreWorld, { perSecond, more, verdicts }: Load, limit = 700): number {
  const [start, [spec]] = [phaseOf(world), world.measures()]
  const weight =
    rolloutOf(world).schedule[spec?.step ?? 0]?.weight ?? rolloutOf(world).schedule.at(-1)?.weight ?? 1
  for (let second = 11; second <= limit; second++) {
    const [all, canary] = [Math.floor(perSecond * second), Math.floor(perSecond * second * weight)]
    const harm = { upTo: Math.min(1, 4 / Math.max(1, canary)), perMinute: 60 * perSecond }
    world.now += 1_000
    world.dispatch(
      {
        type: "evaluated",
        rollout: 2,
        stage: spec?.stage ?? "shifting",
        verdicts: [
          verdict("unsure", true, { canary: { value: 0, samples: canary }, harm }),
          ...(verdicts?.(second) ?? []),
        ],
        sourceBroken: false,
        observed: (second - 10) * 1_000,
        evidence: `e${second}`,
        traffic: { canary, baseline: weight < 1 ? all - canary : undefined, duration: second * 1_000 },
        ...more?.(second),
      },
      "immunity",
    )
    if (phaseOf(world)?.since === start?.since) continue
    world.settle()
    return second
  }
  return limit
}

const onBaseline = (perSecond: number) => (second: number) => ({
  traffic: { canary: 0, baseline: perSecond * second, duration: second * 1_000 },
})

describe("a window of default length", () => {
  it.each([
    [0, 24, 11],
    [0.4, 55, 25],
    [1.5, 55, 25],
    [6, 55, 25],
    [20, 192, 25],
    [200, 80, 25],
    [2_000, 55, 25],
  ])("ends at %d requests per second after %ds, and the bake after %ds", (perSecond, step, bake) => {
    const world = rollingOut()
    expect(watch(world, { perSecond })).toBe(step)
    expect(watch(world, { perSecond })).toBe(bake)
    expect(rolloutOf(world).phase.name).toBe("succeeded")
  })

  it("says what was and was not checked", () => {
    const [idle, busy] = [rollingOut(), rollingOut()]
    for (let i = 0; i < 2; i++) {
      watch(idle, { perSecond: 0 })
      watch(busy, { perSecond: 20 })
    }
    expect(sentenceOf(idle)).toMatch(/succeeded in prod after .*s; no user traffic\.$/)
    expect(sentenceOf(busy)).toMatch(/succeeded in prod after .* on 1,293 user requests\.$/)
    expect(
      idle.events.find(({ event }) => event.type === "rollout-succeeded" && event.rollout === 2)?.because,
    ).toMatch(/^promoted after .*; no user traffic$/)
  })

  it("estimates its end, and gives the estimate up for a doubt", () => {
    const [calm, doubted] = [rollingOut(), rollingOut()]
    watch(calm, { perSecond: 20 }, 50)
    watch(
      doubted,
      {
        perSecond: 20,
        more: (second) => ({ hints: second > 30 ? [{ signal: "endpoints", because: "a hint" }] : [] }),
      },
      50,
    )
    expect(sentenceOf(calm)).toMatch(/analysis \d+s of about 3m 5s, at most 5m/)
    const idle = rollingOut()
    watch(idle, { perSecond: 0 }, 12)
    expect(sentenceOf(idle)).toMatch(/of about 15s, at most 5m/)
    expect(sentenceOf(doubted)).toMatch(/analysis \d+s\/5m/)
  })

  it("lets later steps build on the evidence of earlier ones", () => {
    const world = rollingOut({ region: "size: 4" })
    const first = watch(world, { perSecond: 20 })
    const before = { canary: 5 * first, baseline: 15 * first, duration: first * 1_000 }
    const second = watch(world, {
      perSecond: 20,
      more: (at) => ({
        traffic: {
          canary: before.canary + 10 * at,
          baseline: before.baseline + 10 * at,
          duration: before.duration + at * 1_000,
        },
      }),
    })
    expect([first, second]).toEqual([96, 30])
  })

  it("is not shortened by one busy client on the canary", () => {
    const more = (second: number) => ({
      traffic: { canary: 15 * second, baseline: 5 * second, duration: second * 1_000 },
    })
    expect(watch(rollingOut(), { perSecond: 20, more })).toBe(192)
  })

  it("does not end early while open tabs keep heavy traffic on the baseline", () => {
    expect(watch(rollingOut(), { perSecond: 20, more: onBaseline(20) }, 309)).toBe(309)
  })

  it.each<[string, Partial<Load>]>([
    ["a signal has a hint", { more: () => ({ hints: [{ signal: "endpoints", because: "a hint" }] }) }],
    ["the status reports failing requests", { more: () => ({ regionErrors: "10% of 600 requests failed" }) }],
    ["the router's counters were never read", { more: () => ({ traffic: undefined }) }],
    [
      "a comparison is unreliable",
      { verdicts: () => [verdict("unsure", false, { advisory: "the split is wrong" })] },
    ],
  ])("runs in full if %s, and the bake then needs evidence of its own", (_, load) => {
    const world = rollingOut()
    expect(watch(world, { perSecond: 20, ...load })).toBe(310)
    expect(watch(world, { perSecond: 20 })).toBe(144)
  })

  it("does not end while a metric leans towards worse, or the region looks worse than before", () => {
    const leaning = { perSecond: 20, verdicts: () => [verdict("unsure", false, { logEvidence: 1 })] }
    expect(watch(rollingOut(), leaning)).toBe(700)
    expect(watch(rollingOut(), { perSecond: 20, more: () => ({ assessment: { hint: "5% failed" } }) })).toBe(
      700,
    )
  })

  it("ends early during an incident that only the baseline has", () => {
    const errors = (second: number) => ({
      canary: { value: 0, samples: 5 * second },
      control: { value: 0.1, samples: 15 * second },
    })
    const more = (second: number) => ({
      regionErrors: "8% failed",
      verdicts: [verdict("ok", true, errors(second))],
    })
    expect(watch(rollingOut(), { perSecond: 20, more })).toBe(192)
  })

  it("claims only that the requests were enough to meet a fault, not that any fault would have shown", () => {
    const world = rollingOut()
    watch(world, { perSecond: 20 })
    expect(rolloutOf(world).lastEvaluation?.decision.because).toContain(
      "no sign of a regression in 960 requests, enough to include any kind that users send at 5 requests per minute",
    )
  })

  it("runs in full after rollbacks in several applications", () => {
    const world = rollingOut()
    world.limits = { slower: "2 applications were rolled back" }
    expect(watch(world, { perSecond: 0 })).toBe(610)
  })

  it("does not end for lack of users while logs are missing", () => {
    expect(watch(rollingOut(), { perSecond: 0, more: (second) => ({ isIncomplete: second < 100 }) })).toBe(
      100,
    )
  })

  it("gives workers a minute, also without traffic", () => {
    expect(watch(rollingOut({ more: "processes: { jobs: work }" }), { perSecond: 0 })).toBe(70)
  })

  it("waits for a team's own metric, and for the delay of its source", () => {
    const metrics = (delay: string) =>
      `metrics: { sources: { g: { type: graphite, url: "http://127.0.0.1:1", delay: ${delay}, every: 10s } }, list: { queue: { source: g, kind: gauge, query: "q.\${instance}" } } }`
    const queue = (from: number) => (second: number) => [
      verdict(second < from ? "unsure" : "ok", false, { metric: "queue" }),
    ]
    expect(watch(rollingOut({ more: metrics("0s") }), { perSecond: 0, verdicts: queue(150) })).toBe(150)
    expect(watch(rollingOut({ more: metrics("2m") }), { perSecond: 0, verdicts: queue(0) })).toBe(150)
  })

  it("is recorded once while a pause holds the rollout", () => {
    const paused = rollingOut()
    paused.dispatch({ type: "pause", reason: "an incident" })
    watch(paused, { perSecond: 0 }, 50)
    expect(rolloutOf(paused).phase.name).toBe("holding")
    expect(rolloutOf(paused).evaluations).toBeLessThan(5)
  })
})

describe("a window with thin traffic", () => {
  const withVerdict = (metric: string, more: Partial<Verdict>): Partial<Load> => ({
    verdicts: () => [verdict("unsure", false, { metric, ...more })],
  })
  const withHint = (signal: string): Partial<Load> => ({
    more: () => ({ hints: [{ signal, because: "a hint" }] }),
  })
  const failed = (requests: number) =>
    withVerdict("error_rate", { logEvidence: 1, canary: { value: requests / 20, samples: 20 } })

  it.each<[string, Partial<Load>, number]>([
    ["open tabs keep all traffic on the baseline", { more: onBaseline(1.5) }, 100],
    ["the baseline's instances differ", withVerdict("latency_p50", { advisory: "they differ" }), 55],
    ["the latency leans towards worse", withVerdict("latency_p95", { logEvidence: 1 }), 55],
    ["new instances are still cold", withVerdict("latency_p50", { pending: true }), 55],
    ["the latency is probably worse", withVerdict("latency_p95", { logEvidence: 4 }), 90],
    ["an endpoint is still cold", withVerdict("endpoints", { pending: true, logEvidence: 1 }), 90],
    ["an endpoint has a hint", withHint("endpoints"), 90],
    ["one request has failed", failed(1), 90],
  ])("ends although %s", (_, load, seconds) => {
    expect(watch(rollingOut(), { perSecond: 1.5, ...load })).toBe(seconds)
  })

  it.each<[string, Partial<Load>]>([
    ["two requests have failed", failed(2)],
    ["an endpoint is suspected", withVerdict("endpoints", { logEvidence: 1 })],
    ["memory keeps growing", withVerdict("memory_growth", { pending: true })],
    ["CPU usage is high", withHint("cpu_usage")],
    ["an instance has crashed", withHint("crashes")],
    ["the region looks worse than before", { more: () => ({ assessment: { hint: "5% failed" } }) }],
    ["logs are missing", { more: () => ({ isIncomplete: true }) }],
  ])("stays open while %s", (_, load) => {
    expect(watch(rollingOut(), { perSecond: 1.5, ...load }, 300)).toBe(300)
  })

  it("ends as soon as a suspicion has passed, also after an extension", () => {
    const verdicts = (second: number) => (second < 320 ? (failed(2).verdicts?.(second) ?? []) : [])
    expect(watch(rollingOut(), { perSecond: 1.5, verdicts })).toBe(320)
  })

  it.each<[string, Setup]>([
    ["verification by use is off", { more: "signals: { usage: false }" }],
    ["the region has no watch", { region: "size: 2, watch: 0s" }],
    ["the file has a harm budget", { region: "size: 2, compare: { undecided: { harm: 5/min } }" }],
  ])("waits for the harm budget if %s", (_, setup) => {
    expect(watch(rollingOut(setup), { perSecond: 2 })).toBe(192)
  })

  it("says that the release was not shown to be healthy", () => {
    const world = rollingOut()
    watch(world, { perSecond: 1.5 })
    expect(rolloutOf(world).lastEvaluation?.decision.because).toMatch(
      /^82 requests in 55s are too few for a longer window to decide more, so verification by use continues the checks; inconclusive/,
    )
  })
})

describe("a window that the user wrote", () => {
  it.each<[string, Setup, number, number]>([
    ["compare.for", { region: "size: 2, compare: { for: 4m }" }, 250, 24],
    ["compare.minSamples", { region: "size: 2, compare: { minSamples: 500 }" }, 310, 24],
    ["bake", { region: "size: 2, bake: 2m" }, 24, 130],
    ["watch: 0s", { region: "size: 2, watch: 0s" }, 24, 310],
    ["a pinned strategy", { pins: "regions: { prod: { strategy: one-at-a-time } }" }, 310, 310],
    ["undecided: approve", { region: "size: 2, compare: { undecided: approve }" }, 700, 700],
  ])("keeps its meaning: %s", (_, setup, step, bake) => {
    const world = rollingOut(setup)
    expect([watch(world, { perSecond: 0 }), watch(world, { perSecond: 0 })]).toEqual([step, bake])
  })

  it("is not implied by a pinned gate", () => {
    const world = rollingOut({ pins: "regions: { prod: { gate: button } }" })
    world.approveAll()
    world.settle()
    expect(watch(world, { perSecond: 0 })).toBe(24)
  })
})
