import { expect, it } from "vitest"
import type { MeasureSpec } from "../../core/state/effects.ts"
import { poolNumber } from "../../core/state/input.ts"
import type { Counters } from "../../ports/counters.ts"
import type { Evidence, Interval } from "../../ports/evidence.ts"
import { newest, oneRegion, served } from "../../testing/core-scenarios.ts"
import { comparedWith } from "../../testing/core-world.ts"
import { metricOf } from "../../testing/metric.ts"
import { defaultPace } from "../dependencies.ts"
import { AnalysisRun } from "./analysis-run.ts"

const window = 20_000
const policy = oneRegion(
  { metrics: [metricOf("error_rate", "error-proportion", { critical: true, tolerateDelta: 0.05 })] },
  { size: 4, compare: { ...comparedWith("previous"), for: window } },
)

/** Rolls out a release on four instances with the real analysis, one second at a time. */
class Scenario {
  readonly world = served(policy)
  /** The canary's failures per second. The region has 100 requests per second. */
  failures = 0
  readonly #intervals: Interval[] = []
  readonly #counters = new Map<string, Counters>()
  #run: AnalysisRun | undefined

  constructor() {
    this.world.push("b2", policy)
  }

  /** The tests of a new instance end only after 25 seconds. */
  async second(): Promise<void> {
    const { world } = this
    const { phase } = newest(world, "prod")
    if (phase.name === "verifying" && world.now < phase.since + 25_000) world.now += 1_000
    else world.turn(1_000)
    const [spec] = world.measures()
    if (spec?.stage === "shifting") await this.measure(spec)
  }

  async until(isDone: () => boolean): Promise<void> {
    for (let i = 0; i < 600 && !isDone(); i++) await this.second()
    expect(isDone(), JSON.stringify(newest(this.world, "prod").phase)).toBe(true)
  }

  async measure(spec: MeasureSpec): Promise<void> {
    const { world } = this
    const side = (pool: string, bad: number): Record<string, Record<string, Counters>> => {
      const past = this.#counters.get(pool) ?? { requests: 0, bad: 0, latency: [] }
      const requests = world.region("prod")?.weights[poolNumber(pool)] ?? 0
      const counters = { ...past, requests: past.requests + requests, bad: past.bad + bad }
      this.#counters.set(pool, counters)
      return { [pool]: { one: counters } }
    }
    const pools = { ...side(spec.canary.pool, this.failures), ...side(spec.control?.pool ?? "", 0) }
    const read = { boot: "b", at: world.now, routes: { [spec.canary.route]: { pools, mirror: undefined } } }
    this.#run ??= await this.#open(spec)
    const fact = await this.#run.evaluate(world.state, spec, read, AbortSignal.timeout(30_000))
    if (typeof fact === "object") world.dispatch(fact, "immunity")
  }

  restartControlPlane(): void {
    this.#run = undefined
  }

  /** For each step that has ended: the time from its traffic until the next instance was started. */
  stepDurations(): readonly number[] {
    const { number } = newest(this.world, "prod")
    const own = this.world.events.filter(({ event }) => "rollout" in event && event.rollout === number)
    const reached = own.filter(({ event }) => event.type === "step-reached")
    const next = own.filter(({ event }) => event.type === "provisioning-started").slice(1)
    return next.map(({ at }, step) => at - (reached[step]?.at ?? at))
  }

  #open(spec: MeasureSpec): Promise<AnalysisRun> {
    const evidence: Evidence = {
      addInterval: async (_by, _rollout, interval) => {
        this.#intervals.push(interval)
        return "kept"
      },
      intervals: async (_app, rollout) => (rollout === spec.rollout ? [...this.#intervals] : []),
      put: async () => ({ hash: `e${this.#intervals.length}` }),
      get: async () => undefined,
    }
    const clock = { now: () => this.world.now, mono: () => this.world.now, sleep: async () => undefined }
    return AnalysisRun.open({ app: "papi", epoch: 1 }, spec, {
      evidence,
      clock,
      metrics: {},
      pace: defaultPace,
    })
  }
}

const isAt = ({ world }: Scenario, name: string, step?: number): boolean => {
  const { phase } = newest(world, "prod")
  return phase.name === name && (step === undefined || ("step" in phase && phase.step === step))
}

const hasTraffic = ({ world }: Scenario, step: number): boolean => {
  const { phase } = newest(world, "prod")
  return phase.name === "shifting" && phase.step === step && phase.reachedAt !== undefined
}

it("measures each step for its window and no longer, although its tests take longer than that", async () => {
  const scenario = new Scenario()
  await scenario.until(() => isAt(scenario, "shifting", 0))
  await scenario.until(() => isAt(scenario, "baking"))
  expect(scenario.stepDurations()).toEqual([window, window, window])
})

it("does not count the time of a step's tests after a restart of the control plane", async () => {
  const scenario = new Scenario()
  await scenario.until(() => hasTraffic(scenario, 1))
  scenario.restartControlPlane()
  await scenario.until(() => isAt(scenario, "verifying", 2))
  // The first reading after the restart ends no interval.
  expect(scenario.stepDurations()).toEqual([window, window + 1_000])
})

it("still rolls back while the next instance is tested", async () => {
  const scenario = new Scenario()
  await scenario.until(() => isAt(scenario, "verifying", 1))
  scenario.failures = 20
  await scenario.until(() => !isAt(scenario, "verifying", 1))
  expect(newest(scenario.world, "prod").phase.name).toBe("aborting")
})

it("does not end a step on a late result of the step before it", async () => {
  const scenario = new Scenario()
  await scenario.until(() => hasTraffic(scenario, 0))
  const [earlier] = scenario.world.measures()
  await scenario.until(() => hasTraffic(scenario, 1))
  scenario.world.now += 1_000
  if (earlier) await scenario.measure(earlier)
  expect(newest(scenario.world, "prod").phase).toMatchObject({
    name: "shifting",
    step: 1,
    window: { observed: 0, extensions: 0 },
  })
})
