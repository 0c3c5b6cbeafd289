import { setImmediate as tick } from "node:timers/promises"
import { expect, it } from "vitest"
import type { Measurement } from "../../core/model/measurement.ts"
import type { MeasureSpec } from "../../core/state/effects.ts"
import { emptyApplication } from "../../core/state/empty-application.ts"
import type { Interval } from "../../ports/evidence.ts"
import { type MetricsSource, NoData } from "../../ports/metrics.ts"
import { metricOf } from "../../testing/metric.ts"
import { type Dependencies, defaultPace } from "../dependencies.ts"
import { AnalysisRun } from "./analysis-run.ts"

const minute = 60_000
const start = 1_000 * minute + 7_000

/** The measurements of ten minutes in steps of two, from a source that is three minutes late. */
async function measure(
  events: (pool: string, from: number) => number | Error,
  added: readonly string[] = [],
  system = "cloudwatch",
): Promise<readonly Measurement[]> {
  const source = { type: "system", system, url: "", query: "", every: minute, delay: 3 * minute } as const
  const cohort = (pool: string) => ({ route: "shop", pool, mirrored: false, instances: [pool] })
  const metrics = [metricOf("errors", "events", { source, worse: "up", per: "time" })]
  const spec = {
    stage: "shifting",
    earlier: [],
    canary: cohort("r2"),
    control: cohort("r1"),
    metrics,
    added,
  } as unknown as MeasureSpec
  const observe: MetricsSource["observe"] = async ({ cohort, from }) => {
    const result = events(cohort.pool, from)
    if (result instanceof Error) throw result
    return { kind: "events", events: result, exposure: 60 }
  }
  const stored: Measurement[] = []
  let now = start
  const evidence = {
    intervals: async () => [],
    put: async () => ({ hash: "" }),
    addInterval: async (_by: unknown, _rollout: number, { measurements }: Interval) =>
      stored.push(...measurements),
  }
  const parts = { clock: { now: () => now }, pace: defaultPace, metrics: { system: { observe } }, evidence }
  const run = await AnalysisRun.open({ app: "shop", epoch: 1 }, spec, parts as unknown as Dependencies)
  for (; now < start + 10 * minute; now += 10_000) {
    const step = Math.floor((now - start - 1) / (2 * minute))
    await run.evaluate(
      emptyApplication("shop"),
      { ...spec, step, judgeFrom: start + step * 2 * minute },
      { blind: "no router" },
      new AbortController().signal,
    )
    await tick()
  }
  return stored
}

const missing = new NoData("no series")

it.each(["cloudwatch", "newrelic"])(
  "queries %s in whole minutes and keeps results that arrive in a later step",
  async (system) => {
    expect((await measure(() => 1, [], system)).map(({ from, to }) => [from / minute, to / minute])).toEqual(
      [1_001, 1_002, 1_003, 1_004, 1_005].map((from) => [from, from + 1]),
    )
  },
)

it("counts an expired series of failures as zero on either side", async () => {
  const all = await measure((pool, from) => (pool === "r2" && from < start + minute ? 2_000 : missing))
  expect(all[0]).toMatchObject({ canary: { events: 2_000 }, control: { events: 0 } })
  expect(all.at(-1)).toMatchObject({ canary: { events: 0 }, blind: undefined })
})

it("assumes no zero for a query that never matched, a failed source or the baseline of a new metric", async () => {
  expect((await measure(() => missing))[0]).toMatchObject({ canary: undefined })
  expect((await measure((pool) => (pool === "r2" ? new Error("500") : 1)))[0]).toMatchObject({ blind: "500" })
  expect((await measure((pool) => (pool === "r2" ? 1 : missing), ["errors"]))[0]).toMatchObject({
    control: undefined,
  })
})
