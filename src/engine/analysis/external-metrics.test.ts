import { expect, it } from "vitest"
import type { MeasureSpec } from "../../core/state/effects.ts"
import { type MetricQuery, type MetricsSource, NoData } from "../../ports/metrics.ts"
import { CoreWorld } from "../../testing/core-world.ts"
import { metricOf } from "../../testing/metric.ts"
import { defaultPace } from "../dependencies.ts"
import { ExternalMetrics } from "./external-metrics.ts"

const queue = metricOf("queue", "gauge", {
  source: { type: "json", url: "http://x", query: "queue", every: 10_000 },
})
const cohort = (pool: string) => ({ route: "papi/prod", pool, mirrored: false, instances: [`${pool}-1`] })
const spec: MeasureSpec = {
  rollout: 2,
  earlier: [],
  region: "prod",
  stage: "shifting",
  step: 0,
  canary: cohort("r2"),
  control: cohort("r1"),
  metrics: [queue],
  minSamples: 0,
  judgeFrom: 0,
}
const outside = (observe: MetricsSource["observe"], metric = queue) => {
  const out = new ExternalMetrics("papi", {
    metrics: { [metric.source.type]: { observe } },
    pace: defaultPace,
  })
  const send = (now: number) =>
    out.query(metric, new CoreWorld().state, spec, now, new AbortController().signal)
  const settled = () => new Promise((resolve) => setImmediate(resolve))
  return { send, take: () => out.take(), settled }
}

it("queries contiguous intervals, at most at the metric's frequency", async () => {
  const requests: MetricQuery[] = []
  const { send, take, settled } = outside(async (question) => {
    requests.push(question)
    return { kind: "gauge", values: [1] }
  })
  for (let now = 100_000; now <= 125_000; now += 700) {
    send(now)
    await settled()
  }
  const canary = requests.filter(({ cohort: { pool } }) => pool === "r2")
  expect(canary.map(({ from, to }) => [from, to])).toEqual([
    [90_000, 100_000],
    [100_000, 110_500],
    [110_500, 121_000],
  ])
  expect(take()).toHaveLength(3)
  expect(take()).toEqual([])
})

it("queries a delayed source once per interval, when its data is complete", async () => {
  const url = "https://api.datadoghq.eu"
  const source = {
    type: "system",
    system: "datadog",
    url,
    query: "queue",
    every: 10_000,
    delay: 30_000,
  } as const
  const { send, take, settled } = outside(async () => ({ kind: "gauge", values: [1] }), { ...queue, source })
  for (const now of [100_000, 110_000, 120_000]) {
    send(now)
    await settled()
  }
  expect(take().map(({ from, to }) => [from, to])).toEqual([
    [60_000, 70_000],
    [70_000, 80_000],
    [80_000, 90_000],
  ])
})

it("neither waits for a hung source nor queries it concurrently", async () => {
  let respond = (): void => undefined
  let requestCount = 0
  const { send, take, settled } = outside(async () => {
    requestCount++
    await new Promise<void>((resolve) => {
      const before = respond
      respond = () => {
        before()
        resolve()
      }
    })
    return { kind: "gauge", values: [1] }
  })
  send(100_000)
  send(120_000)
  await settled()
  expect(take()).toEqual([])
  expect(requestCount).toBe(2)
  respond()
  await settled()
  expect(take()).toMatchObject([{ metric: "queue", from: 90_000, to: 100_000, canary: { values: [1] } }])
})

it("keeps one side's data if the other has none", async () => {
  const { send, take, settled } = outside(async ({ cohort: { pool } }) => {
    if (pool === "r2") throw new Error("it answered 500")
    return { kind: "gauge", values: [4] }
  })
  send(100_000)
  await settled()
  expect(take()).toEqual([
    {
      metric: "queue",
      from: 90_000,
      to: 100_000,
      canary: undefined,
      control: { kind: "gauge", values: [4] },
      blind: "it answered 500",
    },
  ])
})

it("explains missing canary data, and tolerates missing baseline data", async () => {
  const noDataWithout = async (dark: string) => {
    const { send, take, settled } = outside(async ({ cohort: { pool } }) => {
      if (pool === dark) throw new NoData("the page has no metric queue")
      return { kind: "gauge", values: [4] }
    })
    send(100_000)
    await settled()
    return take()[0]?.blind
  }
  expect(await noDataWithout("r2")).toBe("the page has no metric queue")
  expect(await noDataWithout("r1")).toBeUndefined()
})

it("compares no latencies that the two sides count in different buckets", async () => {
  const { send, take, settled } = outside(async ({ cohort: { pool } }) => ({
    kind: "histogram",
    buckets: [[10, 5]],
    edges: pool === "r2" ? [10, 40] : [10, 20, 40],
  }))
  send(100_000)
  await settled()
  expect(take()).toEqual([
    {
      metric: "queue",
      from: 90_000,
      to: 100_000,
      blind: "canary and baseline use different histogram buckets for queue",
    },
  ])
})
