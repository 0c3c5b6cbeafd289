import { setImmediate as tick } from "node:timers/promises"
import { expect, it } from "vitest"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { MeasureSpec } from "../../core/state/effects.ts"
import { emptyApplication } from "../../core/state/empty-application.ts"
import type { Fact } from "../../core/state/input.ts"
import { allInstances, type RouterCounters } from "../../ports/counters.ts"
import type { Interval } from "../../ports/evidence.ts"
import { metricOf } from "../../testing/metric.ts"
import { type Dependencies, defaultPace } from "../dependencies.ts"
import { AnalysisRun } from "./analysis-run.ts"

const minute = 60_000
const delay = 3 * minute
const start = 1_000 * minute + 10_000
const errors = metricOf("error_rate", "error-proportion", {
  source: { type: "router", every: minute, delay },
  tolerateDelta: 0.005,
})

/** A router that reports whole minutes three minutes late, and a control plane that reads it every second. */
class LateRouter {
  now = start
  errorRate = 0
  problem: string | undefined
  metrics: readonly MetricPolicy[] = [errors]
  step = { step: 0, judgeFrom: start }
  readonly stored: Interval[] = []
  #run: AnalysisRun | undefined

  restart(): void {
    this.#run = undefined
  }

  /** The last result after this many seconds. */
  async after(seconds: number): Promise<Extract<Fact, { type: "evaluated" }> | undefined> {
    const cohort = (pool: string) => ({ route: "shop/live", pool, mirrored: false, instances: [pool] })
    const spec: MeasureSpec = {
      rollout: 2,
      earlier: [],
      region: "live",
      stage: "shifting",
      minSamples: 100,
      window: 3 * minute,
      canary: cohort("r2"),
      control: cohort("r1"),
      metrics: this.metrics,
      ...this.step,
    }
    const evidence = {
      intervals: async (_app: string, rollout: number) => (rollout === 2 ? this.stored : []),
      put: async () => ({ hash: "" }),
      addInterval: async (_by: unknown, _rollout: number, interval: Interval) => this.stored.push(interval),
    }
    const metrics = { push: { observe: async () => ({ kind: "events", events: 5, exposure: 5 }) } }
    const parts = { clock: { now: () => this.now }, pace: defaultPace, metrics, evidence }
    this.#run ??= await AnalysisRun.open({ app: "shop", epoch: 1 }, spec, parts as unknown as Dependencies)
    let fact: Fact | "fenced" | undefined
    for (let i = 0; i < seconds; i++, this.now += 1_000) {
      fact = await this.#run.evaluate(
        emptyApplication("shop"),
        spec,
        this.#counters(),
        new AbortController().signal,
      )
      await tick()
    }
    return typeof fact === "object" && fact.type === "evaluated" ? fact : undefined
  }

  #counters(): RouterCounters {
    const minutes = Math.floor((this.now - delay) / minute)
    const side = (rate: number) => ({
      [allInstances]: { requests: minutes * 6_000, bad: minutes * 6_000 * rate, latency: [] },
    })
    const delayed = { until: minutes * minute, problem: this.problem }
    const route = { pools: { r1: side(0), r2: side(this.errorRate) }, mirror: undefined, delayed }
    return { boot: "one", at: this.now, routes: { "shop/live": route } }
  }
}

it("counts a step as observed only as far as its own minutes have arrived, also after a restart", async () => {
  const router = new LateRouter()
  expect(await router.after(285)).toMatchObject({
    observed: 0,
    verdicts: [{ kind: "unsure", pending: true }],
  })
  expect(await router.after(10)).toMatchObject({ observed: minute })
  router.restart()
  expect(await router.after(120)).toMatchObject({ observed: 3 * minute, verdicts: [{ kind: "ok" }] })
  router.step = { step: 1, judgeFrom: router.now }
  expect(await router.after(240)).toMatchObject({ observed: 0, verdicts: [{ pending: true }] })
})

it("flags a regression from the third whole minute", async () => {
  const router = new LateRouter()
  router.errorRate = 0.05
  expect(await router.after(400)).toMatchObject({ verdicts: [{ kind: "unsure" }] })
  expect(await router.after(15)).toMatchObject({ verdicts: [{ kind: "worse" }] })
})

it("has no data while the counters are overdue, and uses them when they arrive", async () => {
  const router = new LateRouter()
  await router.after(300)
  router.problem = "CloudWatch could not be queried"
  expect(await router.after(60)).toMatchObject({
    observed: minute,
    sourceBroken: true,
    verdicts: [{ kind: "nodata", because: expect.stringContaining(router.problem) }],
  })
  router.problem = undefined
  expect(await router.after(5)).toMatchObject({ observed: 2 * minute, sourceBroken: false })
})

it("relates the events of a prompt source to the requests of the same seconds", async () => {
  const router = new LateRouter()
  router.metrics = [errors, metricOf("orders", "events", { source: { type: "push" } })]
  await router.after(360)
  const orders = router.stored.flatMap(({ measurements }) =>
    measurements.filter(({ metric }) => metric === "orders"),
  )
  expect(orders.length).toBeGreaterThan(30)
  for (const one of orders)
    expect(one).toMatchObject({ canary: { requests: 500 }, control: { requests: 500 } })
})
