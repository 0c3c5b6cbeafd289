import { expect, it } from "vitest"
import type { MetricPolicy } from "../../core/model/policy.ts"
import { serveForTest } from "../../testing/http-server.ts"
import { metricOf } from "../../testing/metric.ts"
import { scrapeMetrics } from "./scrape.ts"

/** An instance with this metrics page; counts its requests. */
async function instance(
  page: () => string,
): Promise<{ readonly address: string; readonly requests: () => number }> {
  let requestCount = 0
  const address = await serveForTest((_, response) => {
    requestCount++
    response.writeHead(200, { "content-type": "text/plain" }).end(page())
  })
  return { address, requests: () => requestCount }
}

const start = 1_700_000_000_000
const metric = (kind: MetricPolicy["kind"], query: string, bad?: string): MetricPolicy =>
  metricOf(`${kind} ${query}`, kind, {
    source: { type: "scrape", path: "/metrics", query, bad },
    tolerateRatio: 0.2,
  })
const observe = (
  source: ReturnType<typeof scrapeMetrics>,
  request: MetricPolicy,
  addresses: Record<string, string>,
  round: number,
) =>
  source.observe(
    {
      app: "papi",
      metric: request,
      cohort: { route: "papi/prod", pool: "r7", mirrored: false, instances: Object.keys(addresses) },
      addresses,
      from: start + (round - 1) * 5_000,
      to: start + round * 5_000,
    },
    new AbortController().signal,
  )

it("scrapes the separate metrics port if configured", async () => {
  const { address } = await instance(() => "queue 3\n")
  const [host, port] = address.split(":")
  const beside = metric("gauge", "queue")
  const request = { ...beside, source: { ...beside.source, beside: true } } as MetricPolicy
  const users = `${host}:${Number(port) - 1}`
  expect(await observe(scrapeMetrics(), request, { a: users }, 1)).toMatchObject({ kind: "gauge" })
})

it("scrapes once per poll for all metrics", async () => {
  const { address, requests } = await instance(() => "queue 3\nmemory 5\n")
  const source = scrapeMetrics()
  const seen = ["queue", "memory"].map((query) => observe(source, metric("gauge", query), { a: address }, 1))
  expect(await Promise.all(seen)).toMatchObject([
    { kind: "gauge", values: [3] },
    { kind: "gauge", values: [5] },
  ])
  expect(requests()).toBe(1)
  await observe(source, metric("gauge", "queue"), { a: address }, 2)
  expect(requests()).toBe(2)
})

it("ignores counter increases during a long polling gap", async () => {
  let total = 10
  const { address } = await instance(() => `signups_total ${total}\n`)
  const source = scrapeMetrics()
  const round = (n: number) => observe(source, metric("events", "signups_total"), { a: address }, n)
  expect(await round(1)).toBeUndefined()
  total = 1_000
  expect(await round(9)).toBeUndefined()
  total = 1_003
  expect(await round(10)).toEqual({ kind: "events", events: 3, exposure: 5 })
})

it("reports a missing label instead of zero errors", async () => {
  const { address } = await instance(() => 'requests_total{status="200"} 9\n')
  const pending = metric("error-proportion", "requests_total", 'requests_total{code=~"5.."}')
  await expect(observe(scrapeMetrics(), pending, { a: address }, 1)).rejects.toThrow(
    '/metrics of a returned no data for error-proportion requests_total: requests_total{code=~"5.."} selects nothing: no series of requests_total has a label code',
  )
})

it("reports when errors exceed the total", async () => {
  let n = 0
  const { address } = await instance(() => `requests_total ${n}\nerrors_total ${2 * n}\n`)
  const source = scrapeMetrics()
  const pending = metric("error-proportion", "requests_total", "errors_total")
  expect(await observe(source, pending, { a: address }, 1)).toBeUndefined()
  n = 5
  await expect(observe(source, pending, { a: address }, 2)).rejects.toThrow(
    /`bad` \(10\) exceeds `query` \(5\)/,
  )
})

it("reports no data with a reason if several processes share a port", async () => {
  const workers = [6_000, 6_038, 5_990]
  let requestCount = 0
  const { address } = await instance(() => {
    const worker = requestCount++ % workers.length
    workers[worker] = (workers[worker] ?? 0) + 1
    return `signups_total ${workers[worker]}\n`
  })
  const source = scrapeMetrics()
  for (let round = 1; round <= 6; round++)
    await expect(observe(source, metric("events", "signups_total"), { a: address }, round)).rejects.toThrow(
      /several processes share the port; expose counters aggregated across/,
    )
})

it("leaves out the one interval in which a counter began again", async () => {
  const totals = [50, 55, 2, 6]
  let total = 0
  const { address } = await instance(() => `signups_total ${total}\n`)
  const source = scrapeMetrics()
  const round = async (n: number) => {
    total = totals[n - 1] ?? 0
    return observe(source, metric("events", "signups_total"), { a: address }, n)
  }
  expect(await round(1)).toBeUndefined()
  expect(await round(2)).toMatchObject({ events: 5 })
  await expect(round(3)).rejects.toThrow(/were reset since the last scrape/)
  expect(await round(4)).toMatchObject({ events: 4 })
})

/** The observation between two polls, where `page(0)` was replaced by `page(1)`. */
async function seenBetween(page: (n: number) => string, request: MetricPolicy) {
  let n = 0
  const { address } = await instance(() => page(n))
  const source = scrapeMetrics()
  await observe(source, request, { a: address }, 1)
  n = 1
  return observe(source, request, { a: address }, 2)
}

it("finds a bound however the page writes it, and reports which bounds there are", async () => {
  const page = (n: number) =>
    `took_bucket{le="0.5"} ${4 * n}\ntook_bucket{le="1.0"} ${7 * n}\ntook_bucket{le="+Inf"} ${10 * n}\ntook_count ${10 * n}\n`
  for (const fast of ['took_bucket{le="1"}', 'took_bucket{le=~"1|2"}', 'took_bucket{le="1.0"}'])
    expect(await seenBetween(page, metric("error-proportion", "took_count", fast)), fast).toMatchObject({
      total: 10,
      bad: 7,
    })
  await expect(
    seenBetween(page, metric("error-proportion", "took_count", 'took_bucket{le="2"}')),
  ).rejects.toThrow(
    'took_bucket{le="2"} selects nothing: took_bucket has no series with that le value; found 0.5, 1.0, +Inf',
  )
  await expect(
    seenBetween(page, metric("error-proportion", "took_count", 'took_bucket{le=~"0.5|1"}')),
  ).rejects.toThrow(/has cumulative buckets that would be counted repeatedly; select one of le=0.5, 1.0/)
})

it("treats an absent error series as zero and an absent metric as no data", async () => {
  const page = (n: number) =>
    `# TYPE errors counter\nrequests_total{code="200"} ${5 * n}\nup_total{kind="a"} 3\n`
  const none = { total: 5, bad: 0 }
  const failed = (bad: string) => seenBetween(page, metric("error-proportion", "requests_total", bad))
  expect(await failed('requests_total{code="500"}')).toMatchObject(none)
  expect(await failed("errors_total")).toMatchObject(none)
  await expect(failed("failures_total")).rejects.toThrow(/the endpoint exposes no metric failures_total/)
  const panics = metric("events", 'up_total{kind="panic"}')
  expect(await seenBetween(page, panics)).toMatchObject({ events: 0 })
  // For this metric lower is worse, so an assumed zero would be evidence against the release.
  await expect(seenBetween(page, { ...panics, worse: "down" })).rejects.toThrow(
    'up_total{kind="panic"} selects nothing: no series has that kind value; found a',
  )
})

it("uses _count for overflow without a +Inf bucket, and otherwise has no data", async () => {
  const buckets = (n: number) => `took_seconds_bucket{path="/",le="0.128"} ${6 * n}\n`
  const pending = metric("latency-quantile", "took_seconds")
  const seen = await seenBetween((n) => `${buckets(n)}took_seconds_count{path="/"} ${10 * n}\n`, pending)
  expect(seen).toMatchObject({
    buckets: [
      [223, 6],
      [255, 4],
    ],
  })
  await expect(seenBetween(buckets, pending)).rejects.toThrow(/no le="\+Inf" and no took_seconds_count/)
})

it("reports that a native histogram has no bounds in text", async () => {
  const page = (n: number) =>
    `# TYPE took histogram\ntook_bucket{le="+Inf"} ${n}\ntook_count ${n}\ntook_sum ${n}\n`
  const pending = metric("latency-quantile", "took")
  await expect(seenBetween(page, pending)).rejects.toThrow(/has no buckets/)
  const ranges = () => 'took_bucket{vmrange="0...1.000e-09"} 5\ntook_count 5\n'
  await expect(seenBetween(ranges, pending)).rejects.toThrow(/took_bucket uses vmrange instead of le/)
})

it("parses quoted names and tolerates unrelated invalid lines", async () => {
  const { address } = await instance(() => '{"queue.length",shard="a"} 3\nodd one 1\nmemory 5\nx y\n')
  const source = scrapeMetrics()
  const read = (query: string) => observe(source, metric("gauge", query), { a: address }, 1)
  expect(await read('{"queue.length",shard="a"}')).toMatchObject({ values: [3] })
  expect(await read("memory")).toMatchObject({ values: [5] })
  await expect(read("x")).rejects.toThrow(/line 4 of the response is not a valid metric: "x y"/)
})
