import { expect, it } from "vitest"
import type { Observation } from "../../core/model/measurement.ts"
import type { MetricPolicy, MetricSourcePolicy } from "../../core/model/policy.ts"
import type { Agent } from "../../ports/agent.ts"
import { type MetricQuery, NoData } from "../../ports/metrics.ts"
import { atProd3 } from "../../testing/core-scenarios.ts"
import { papiPolicy } from "../../testing/core-world.ts"
import { metricOf } from "../../testing/metric.ts"
import { checkMetrics } from "./metrics-check.ts"

const metric = (
  kind: MetricPolicy["kind"],
  source: MetricSourcePolicy = { type: "scrape", path: "/metrics", query: "its" },
): MetricPolicy => metricOf("its", kind, { source })

const { world, commit } = atProd3(papiPolicy({}))
const { state } = world

/** A metric's readings by region, and the queries sent for it. */
async function check(
  policy: MetricPolicy,
  observe: (question: MetricQuery) => Observation | undefined,
  agent: Partial<Agent> = {},
) {
  let now = 1_000_000
  const questions: MetricQuery[] = []
  const source = {
    observe: async (question: MetricQuery) => {
      questions.push(question)
      return observe(question)
    },
  }
  const parts = {
    sources: { scrape: source, push: source, prometheus: source },
    agents: new Map([["local", agent as Agent]]),
    clock: {
      now: () => now,
      sleep: async (forMs: number) => {
        now += forMs
      },
    },
  }
  const readings = await checkMetrics(parts, state, { metrics: [policy] })
  return { questions, found: Object.fromEntries(readings.map(({ region, found }) => [region, found])) }
}

it("queries each region's newest instances once, and skips empty regions", async () => {
  const { questions, found } = await check(metric("gauge"), () => ({ kind: "gauge", values: [4] }))
  expect(found.prod3).toEqual({ kind: "read", seen: { kind: "gauge", values: [4] } })
  const empty = state.regions.filter(({ instances }) => Object.keys(instances).length === 0)
  for (const { name } of empty) expect(found[name]).toMatchObject({ kind: "not-asked" })
  const requests = questions.flatMap(({ cohort }) => cohort.instances)
  expect(questions).toHaveLength(state.regions.length - empty.length)
  const releases = requests.map(
    (id) =>
      state.regions.flatMap(({ instances }) => Object.values(instances)).find((one) => one.id === id)
        ?.release,
  )
  expect(releases).toContain(commit)
})

it("reads counters twice, in intervals that follow one another", async () => {
  const events = { kind: "events", events: 3, exposure: 1 } as const
  const { questions, found } = await check(metric("events"), ({ from }) =>
    from < 1_000_000 ? undefined : events,
  )
  expect(found.prod3).toEqual({ kind: "read", seen: events, over: 1_000, note: undefined })
  const inProd3 = questions.filter(({ cohort }) => cohort.route === "papi/prod3")
  expect(inProd3.map(({ from, to }) => [from, to])).toEqual([
    [995_000, 1_000_000],
    [1_000_000, 1_001_000],
  ])
})

it("says why a source cannot be read and what to do, whether it fails or has nothing", async () => {
  const fails = (error: Error) =>
    check(metric("gauge"), () => {
      throw error
    })
  const remedy = expect.stringMatching(/^check http:\/\/[\d.:]+\/metrics, then correct the query/)
  expect((await fails(new Error("it answered 500"))).found.prod3).toEqual({
    kind: "unreadable",
    because: "it answered 500",
    remedy,
    absent: false,
  })
  expect((await fails(new NoData("no such metric"))).found.prod3).toMatchObject({ absent: true, remedy })
  const silent = await check(metric("events"), () => undefined)
  expect(silent.found.prod3).toMatchObject({
    kind: "unreadable",
    because: expect.stringMatching(/needs two samples/),
  })
})

it("does not fail a release for a metric that only a later one defines", async () => {
  const older = state.regions.find(({ name, instances }) => {
    const releases = Object.values(instances).map(({ release }) => release)
    return name !== "prod3" && releases.length > 0 && !releases.includes(commit)
  })
  if (!older) throw new Error("the story has no region with an older release alone")
  const { found } = await check(metric("gauge"), ({ cohort }) => {
    if (cohort.route === `papi/${older.name}`) throw new NoData("no such metric")
    return { kind: "gauge", values: [4] }
  })
  expect(found[older.name]).toMatchObject({
    kind: "not-asked",
    because: /does not define this metric; .* has it in/,
  })
})

it("distinguishes zero failures from a selector that matches nothing", async () => {
  const bad = `sum(increase(failed_total{code="5xx"}[\${window}])) or vector(0)`
  const source = { type: "prometheus", url: "http://x", query: "all", bad } as const
  const { found } = await check(metric("error-proportion", source), ({ metric: request }) => {
    if (request.kind === "error-proportion") return { kind: "proportion", total: 9, bad: 0 }
    expect(request.source).toMatchObject({ query: bad.replace(" or vector(0)", "") })
    throw new NoData("the query finds no series")
  })
  expect(found.prod3).toMatchObject({ seen: { total: 9, bad: 0 }, note: "the query finds no series" })
})

it("does not consume pushed measurements", async () => {
  const { questions } = await check(metric("gauge", { type: "push" }), () => ({ kind: "gauge", values: [4] }))
  const pools = state.regions.flatMap(({ instances }) =>
    Object.values(instances).map(({ pool }) => `r${pool}`),
  )
  for (const { cohort } of questions) expect(pools).not.toContain(cohort.pool)
})

it("reads the router's counters, and reports an unreachable router", async () => {
  const errors = metric("error-proportion", { type: "router" })
  const pool = Math.max(
    ...Object.values(state.regions.find(({ name }) => name === "prod3")?.instances ?? {}).map(
      (one) => one.pool,
    ),
  )
  const counters = { requests: 50, bad: 2, latency: [] }
  const routes = { "papi/prod3": { pools: { [`r${pool}`]: { a: counters } }, mirror: undefined } }
  const well = await check(errors, () => undefined, { counters: async () => ({ boot: "b", at: 0, routes }) })
  expect(well.found.prod3).toMatchObject({ kind: "read", seen: { kind: "proportion", total: 50, bad: 2 } })
  const ill = await check(errors, () => undefined, {
    counters: async () => {
      throw new Error("connect ENOENT")
    },
  })
  expect(ill.found.prod3).toMatchObject({
    kind: "unreadable",
    because: expect.stringMatching(/router's .*connect ENOENT/),
  })
})
