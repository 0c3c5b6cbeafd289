import { readFileSync } from "node:fs"
import { createServer, type ServerResponse } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import type { MetricSourcePolicy } from "../../core/model/policy.ts"
import type { PushedValue } from "../../ports/inbox.ts"
import type { MetricsSource } from "../../ports/metrics.ts"
import {
  type Counted,
  faults,
  latencyBounds,
  latencyMs,
  type MetricsSourceUnderTest,
  metricsSourceContract,
  type Shown,
  type SourceFault,
} from "../../testing/metrics-contract.ts"
import { cloudwatchMetrics } from "./cloudwatch.ts"
import { datadogMetrics } from "./datadog.ts"
import { graphiteMetrics } from "./graphite.ts"
import { influxdbMetrics } from "./influxdb.ts"
import { jsonMetrics } from "./json.ts"
import { newrelicMetrics } from "./newrelic.ts"
import { prometheusMetrics } from "./prometheus.ts"
import { pushMetrics } from "./push.ts"
import { scrapeMetrics } from "./scrape.ts"

const limits = { timeoutMs: 2_500 }
const hour = 3_600_000
const all = ["papi-r7-1", "papi-r7-2", "papi-r70-1", "papi-r9-1"]
const [lower, upper] = latencyBounds

/** A column of the guide's table: the suite holds each source to what the guide promises. */
function promisedTo(column: string): MetricsSourceUnderTest["promised"] {
  const rows = readFileSync("docs/analysis/metrics.md", "utf8")
    .split("\n")
    .filter((line) => line.startsWith("|"))
    .map((line) => line.split("|").map((cell) => cell.trim()))
  const head = rows.find((row) => row[1] === "trouble")
  const place = head?.findIndex((cell) => cell.split(", ").includes(column)) ?? -1
  return Object.fromEntries(
    faults.map((fault) => {
      const cell = rows.find((row) => row[1] === fault)?.[place] ?? ""
      const found = /^(error|no data)/.exec(cell)?.[1]
      if (!found) throw new Error(`the guide does not say what ${column} does with ${fault}: "${cell}"`)
      return [fault, found]
    }),
  ) as MetricsSourceUnderTest["promised"]
}

type World = {
  at: number
  instances: Readonly<Record<string, Shown>>
  fault: SourceFault | undefined
}

/** An external system whose responses the suite controls. */
async function outside(
  type: string,
  respond: (world: World, path: string, body: string) => string | undefined,
): Promise<Pick<MetricsSourceUnderTest, "show" | "close"> & { readonly host: string }> {
  const world: World = { at: 0, instances: {}, fault: undefined }
  const server = createServer(async (request, response) => {
    const body = await text(request)
    switch (world.fault) {
      case "timeout":
        return
      case "500":
        response.writeHead(500, { "content-type": type }).end("oh no")
        return
      case "HTML":
        response.writeHead(200, { "content-type": "text/html" }).end("<html>please log in</html>")
        return
      case "40 MB":
        return flood(response, type)
    }
    const reply = respond(world, request.url ?? "", body)
    response.writeHead(reply === undefined ? 404 : 200, { "content-type": type }).end(reply)
  })
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  return {
    host: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    show(at, instances, fault) {
      Object.assign(world, { at, instances, fault })
    },
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve())
        server.closeAllConnections()
      }),
  }
}

function flood(response: ServerResponse, type: string): void {
  response.writeHead(200, { "content-type": type })
  const part = "# \n".repeat(20_000)
  let left = 40_000_000
  const more = (): void => {
    while (left > 0 && !response.destroyed) {
      left -= part.length
      if (!response.write(part)) break
    }
    if (left <= 0) response.end()
    else if (!response.destroyed) response.once("drain", more)
  }
  more()
}

const timeOf = ({ at, fault }: World): number =>
  fault === "stale" ? at - hour : fault === "future" ? at + hour : at

async function scrapeUnderTest(): Promise<MetricsSourceUnderTest> {
  const { host, ...rest } = await outside("text/plain; version=0.0.4", (world, path) => {
    const id = path.split("/")[1] ?? ""
    const shown = world.instances[id]?.total
    if (!shown) return undefined
    if (world.fault === "empty") return ""
    const time = world.fault === "stale" || world.fault === "future" ? ` ${timeOf(world)}` : ""
    const line = (name: string, value: number) =>
      `${world.fault === "wrong labels" ? name.replaceAll("papi", "mapi") : name} ${world.fault === "NaN" ? "NaN" : value}${time}`
    return [
      "# TYPE requests_total counter",
      line('requests_total{app="papi",code="200"}', shown.requests - shown.bad),
      ...(shown.bad > 0 ? [line('requests_total{app="papi",code="503"}', shown.bad)] : []),
      line('signups_total{app="papi"}', shown.signups),
      line('queue{app="papi"}', shown.queue),
      ...[0.01, 0.025, 0.05, 0.1, Number.POSITIVE_INFINITY].map((le) =>
        line(
          `took_seconds_bucket{app="papi",le="${Number.isFinite(le) ? le : "+Inf"}"}`,
          le * 1_000 >= latencyMs ? shown.responded : 0,
        ),
      ),
      "",
    ].join("\n")
  })
  const page = (query: string) => ({ type: "scrape" as const, path: "/metrics", query })
  // All instances share one port here, so an address ends in the instance's name.
  const addresses = Object.fromEntries(all.map((id) => [id, `${host}/${id}`]))
  return {
    ...rest,
    source: scrapeMetrics(limits),
    promised: promisedTo("scrape"),
    addresses,
    metrics: {
      gauge: page('queue{app="papi"}'),
      events: page('signups_total{app="papi"}'),
      "error-proportion": {
        ...page('requests_total{app="papi"}'),
        bad: 'requests_total{app="papi",code=~"5.."}',
      },
      "latency-quantile": page('took_seconds{app="papi"}'),
    },
  }
}

async function prometheusUnderTest(): Promise<MetricsSourceUnderTest> {
  const { host, ...rest } = await outside("application/json", (world, path, body) => {
    const query = new URLSearchParams(body).get("query") ?? ""
    const meant = new RegExp(`^(?:${/instance=~"([^"]*)"/.exec(query)?.[1]})$`)
    const shown = Object.entries(world.instances).filter(([id]) => meant.test(id))
    const series = (value: number, metric: object = {}) => ({
      metric,
      value: [timeOf(world) / 1_000, world.fault === "NaN" ? "NaN" : String(value)],
    })
    const each = (of: (shown: Shown) => number, metric: object = {}, some = shown) =>
      some.map(([id, one]) => series(of(one), { instance: `${id}:9090`, ...metric }))
    const sum = (of: (shown: Shown) => number) => shown.reduce((total, [, one]) => total + of(one), 0)
    const respond = () => {
      if (shown.length === 0 || world.fault === "empty" || world.fault === "wrong labels") return []
      if (query.startsWith("queue"))
        return shown.map(([id, { since }]) => series(since.queue, { instance: id }))
      if (query.includes("signups")) return [series(sum(({ since }) => since.signups))]
      // A series of bad requests appears with the first one; `or vector(0)` has no labels.
      const born = shown.filter(([, { since }]) => since.bad > 0)
      if (query.includes("code")) return [...each(({ since }) => since.bad, {}, born), series(0)]
      if (query.includes("requests")) return each(({ since }) => since.requests)
      return [lower / 1_000, upper / 1_000, Number.POSITIVE_INFINITY].flatMap((le) =>
        each(({ since }) => (le * 1_000 >= latencyMs ? since.responded : 0), {
          le: Number.isFinite(le) ? String(le) : "+Inf",
        }),
      )
    }
    if (path !== "/api/v1/query") return undefined
    return JSON.stringify({ status: "success", data: { resultType: "vector", result: respond() } })
  })
  const increase = (series: string) => `sum by (instance) (increase(${series}[\${window}]))`
  const sourceOf = (query: string) => ({ type: "prometheus" as const, url: `http://${host}`, query })
  const mine = `instance="\${instance}"`
  return {
    ...rest,
    source: prometheusMetrics(limits),
    promised: promisedTo("prometheus"),
    addresses: {},
    metrics: {
      gauge: sourceOf(`queue{${mine}}`),
      events: sourceOf(increase(`signups_total{${mine}}`)),
      "error-proportion": {
        ...sourceOf(increase(`requests_total{${mine}}`)),
        bad: `${increase(`requests_total{${mine},code=~"5.."}`)} or vector(0)`,
      },
      "latency-quantile": sourceOf(
        `sum by (le, instance) (increase(took_seconds_bucket{${mine}}[\${window}]))`,
      ),
    },
  }
}

async function jsonUnderTest(): Promise<MetricsSourceUnderTest> {
  const { host, ...rest } = await outside("application/json", (world, path) => {
    const id = new URL(path, "http://x").searchParams.get("host") ?? ""
    const since = world.instances[id]?.since
    if (!since || world.fault === "empty") return JSON.stringify({ data: [] })
    if (world.fault === "wrong labels") return JSON.stringify({ data: [{ host: "another" }] })
    const nan = world.fault === "NaN"
    const numbers = Object.fromEntries(Object.entries(since).map(([key, n]) => [key, nan ? "NaN" : n]))
    return JSON.stringify({ data: [{ ...numbers, at: timeOf(world) / 1_000 }] })
  })
  const sourceOf = (query: string) => ({
    type: "json" as const,
    url: `http://${host}/v1?host=\${instance}&over=\${window}`,
    query: `data.0.${query}`,
    time: "data.0.at",
  })
  return {
    ...rest,
    source: jsonMetrics(limits),
    promised: promisedTo("json"),
    addresses: {},
    metrics: {
      gauge: sourceOf("queue"),
      events: sourceOf("signups"),
      "error-proportion": { ...sourceOf("requests"), bad: "data.0.bad" },
    },
  }
}

/** A named metrics system; `sourceOf` holds the settings that its source needs. */
async function systemUnderTest(
  system: string,
  source: MetricsSource,
  sourceOf: (name: string) => { readonly query: string } & Partial<MetricSourcePolicy>,
  respond: (world: World, path: string, body: string) => string,
  type = "application/json",
): Promise<MetricsSourceUnderTest> {
  const { host, ...rest } = await outside(type, respond)
  const of = (name: string) =>
    ({ type: "system", system, url: `http://${host}`, ...sourceOf(name) }) as MetricSourcePolicy & object
  return {
    ...rest,
    source,
    promised: promisedTo(system),
    addresses: {},
    metrics: {
      gauge: of("queue"),
      events: of("signups"),
      "error-proportion": { ...of("requests"), bad: sourceOf("bad").query } as MetricSourcePolicy,
    },
  }
}

const graphiteUnderTest = () =>
  systemUnderTest(
    "graphite",
    graphiteMetrics(limits),
    (name) => ({ query: `papi.\${instance}.${name}` }),
    (world, path) => {
      const target = new URL(path, "http://x").searchParams.get("target") ?? ""
      const [, id = "", name = ""] = /^papi\.([^.]+)\.(\w+)$/.exec(target) ?? []
      const since = world.instances[id]?.since
      if (!since || world.fault === "empty" || world.fault === "wrong labels") return "[]"
      const end = timeOf(world) / 1_000
      const value = world.fault === "NaN" ? null : since[name as keyof typeof since]
      return JSON.stringify([
        {
          target,
          datapoints: [
            [null, end - 10],
            [value, end - 5],
          ],
        },
      ])
    },
  )

/** The instances that a query names, in any notation. */
const namedIn = (query: string, { instances }: World): readonly (readonly [string, Shown])[] =>
  Object.entries(instances).filter(([id]) => new RegExp(`(?<![\\w-])${id}(?![\\w-])`).test(query))

/**
 * Datadog's response as described at https://docs.datadoghq.com/api/latest/metrics/query-timeseries-points/:
 * points of [milliseconds, value], and in `tag_set` the tags that tell one series from another.
 */
const datadogUnderTest = () =>
  systemUnderTest(
    "datadog",
    datadogMetrics(() => "api application", limits),
    (name) => ({
      key: "datadog",
      query: `sum:papi.${name}{instance IN (\${instance})} by {instance}.as_count()`,
    }),
    (world, path) => {
      const sourceOf = new URL(path, "http://x").searchParams
      const query = sourceOf.get("query") ?? ""
      const name = /papi\.(\w+)/.exec(query)?.[1] as keyof Counted
      const shown = namedIn(query, world).filter(([, { since }]) => name !== "bad" || since.bad > 0)
      const nothing = world.fault === "empty" || world.fault === "wrong labels"
      return JSON.stringify({
        status: "ok",
        res_type: "time_series",
        from_date: Number(sourceOf.get("from")) * 1_000,
        to_date: Number(sourceOf.get("to")) * 1_000,
        query,
        series: (nothing ? [] : shown).map(([id, { since }]) => ({
          metric: `papi.${name}`,
          scope: `instance:${id}`,
          tag_set: [`instance:${id}`],
          interval: 1,
          pointlist: [
            [timeOf(world) - 2_000, null],
            [timeOf(world) - 1_000, world.fault === "NaN" ? null : since[name]],
            [timeOf(world), 1_000],
          ],
        })),
      })
    },
  )

/** Whether the system has values for the requested interval. */
const holds = (world: World, [from = 0, to = 0]: readonly number[]): boolean =>
  timeOf(world) - 1_000 >= from && timeOf(world) - 1_000 < to

/**
 * InfluxDB's response as described at https://docs.influxdata.com/influxdb/v2/api-guide/influxdb-1x/query/:
 * without data, a result has no series.
 */
const influxdbUnderTest = () =>
  systemUnderTest(
    "influxdb",
    influxdbMetrics(() => "", limits),
    (name) => ({
      database: "papi",
      query: `SELECT sum("${name}") FROM papi WHERE instance =~ /^(\${instance})$/ AND \${time} GROUP BY instance`,
    }),
    (world, path) => {
      const query = new URL(path, "http://x").searchParams.get("q") ?? ""
      const name = /sum\("(\w+)"\)/.exec(query)?.[1] as keyof Counted
      const interval = [...query.matchAll(/(\d+)ms/g)].map(([, ms]) => Number(ms))
      const shown = namedIn(query, world).filter(([, { since }]) => name !== "bad" || since.bad > 0)
      const nothing = world.fault === "empty" || world.fault === "wrong labels" || !holds(world, interval)
      const series = (nothing ? [] : shown).map(([id, { since }]) => ({
        name: "papi",
        tags: { instance: id },
        columns: ["time", "sum"],
        values: [[interval[0], world.fault === "NaN" ? null : since[name]]],
      }))
      return JSON.stringify({ results: [{ statement_id: 0, ...(series.length === 0 ? {} : { series }) }] })
    },
  )

/**
 * New Relic's response as described at
 * https://docs.newrelic.com/docs/apis/nerdgraph/examples/nerdgraph-nrql-tutorial: a row for each facet.
 */
const newrelicUnderTest = () =>
  systemUnderTest(
    "newrelic",
    newrelicMetrics(() => "NRAK-1", limits),
    (name) => ({
      account: 1,
      key: "newrelic",
      query: `SELECT sum(${name}) FROM Papi WHERE instance IN (\${instance}) FACET instance`,
    }),
    (world, _, body) => {
      const { nrql } = JSON.parse(body).variables
      const name = /sum\((\w+)\)/.exec(nrql)?.[1] as keyof Counted
      const interval = /SINCE (\d+) UNTIL (\d+) LIMIT \d+$/.exec(nrql)?.slice(1).map(Number) ?? []
      const shown = namedIn(nrql, world).filter(([, { since }]) => name !== "bad" || since.bad > 0)
      const nothing = world.fault === "empty" || world.fault === "wrong labels" || !holds(world, interval)
      const results = (nothing ? [] : shown).map(([id, { since }]) => ({
        facet: id,
        instance: id,
        [`sum.${name}`]: world.fault === "NaN" ? null : since[name],
      }))
      return JSON.stringify({ data: { actor: { account: { nrql: { results } } } } })
    },
  )

/**
 * CloudWatch's response, in which a metric that does not exist has no values:
 * https://docs.aws.amazon.com/AmazonCloudWatch/latest/APIReference/API_MetricDataResult.html
 */
const cloudwatchUnderTest = () =>
  systemUnderTest(
    "cloudwatch",
    cloudwatchMetrics(() => "AKID secret", limits),
    (name) => ({ key: "cloudwatch", query: `["Papi", "${name}", "instance", "\${instance}"]` }),
    (world, _, body) => {
      const { MetricDataQueries: queries } = JSON.parse(body)
      const nothing = world.fault === "empty" || world.fault === "wrong labels" || world.fault === "NaN"
      return JSON.stringify({
        MetricDataResults: queries.map(({ Id, MetricStat: { Metric } }: CloudWatchQuery) => {
          const since = world.instances[Metric.Dimensions[0]?.Value ?? ""]?.since
          const found = since && !nothing && (Metric.MetricName !== "bad" || since.bad > 0)
          return {
            Id,
            Label: Metric.MetricName,
            StatusCode: "Complete",
            Timestamps: found ? [timeOf(world) / 1_000 - 1] : [],
            Values: found ? [since[Metric.MetricName]] : [],
          }
        }),
        Messages: [],
      })
    },
    "application/x-amz-json-1.0",
  )

type CloudWatchQuery = {
  readonly Id: string
  readonly MetricStat: {
    readonly Metric: {
      readonly MetricName: keyof Counted
      readonly Dimensions: readonly { readonly Value: string }[]
    }
  }
}

/** Measurements are pushed, so no response can be wrong: the API rejects invalid ones. */
async function pushUnderTest(): Promise<MetricsSourceUnderTest> {
  const { source, inbox } = pushMetrics()
  const arrives = new Set<SourceFault | undefined>([undefined, "stale", "future", "wrong labels"])
  return {
    source,
    promised: promisedTo("push"),
    addresses: {},
    metrics: {
      gauge: { type: "push" },
      events: { type: "push" },
      "error-proportion": { type: "push" },
      "latency-quantile": { type: "push" },
    },
    show(at, instances, fault) {
      if (!arrives.has(fault)) return
      for (const [id, { since }] of Object.entries(instances)) {
        const push = (metric: string, pushed: PushedValue) => ({
          instance: fault === "wrong labels" ? "papi-r3-1" : id,
          metric,
          at: timeOf({ at, instances, fault }),
          pushed,
        })
        const latencies = new Array<number>(since.responded).fill(latencyMs)
        const pushed = [
          push("its_gauge", { kind: "gauge", value: since.queue }),
          push("its_events", { kind: "events", events: since.signups }),
          push("its_error_proportion", { kind: "proportion", total: since.requests, bad: since.bad }),
          push("its_latency_quantile", { kind: "latencies", latencies }),
        ]
        inbox.accept("papi", pushed, at)
      }
    },
    close: async () => undefined,
  }
}

metricsSourceContract("the scrape of the instances' pages", scrapeUnderTest)
metricsSourceContract("Prometheus", prometheusUnderTest)
metricsSourceContract("a JSON answer", jsonUnderTest)
metricsSourceContract("Graphite", graphiteUnderTest)
metricsSourceContract("Datadog", datadogUnderTest)
metricsSourceContract("InfluxDB", influxdbUnderTest)
metricsSourceContract("New Relic", newrelicUnderTest)
metricsSourceContract("CloudWatch", cloudwatchUnderTest)
metricsSourceContract("what instances push", pushUnderTest)
