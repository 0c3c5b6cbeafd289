import { createHash, createHmac } from "node:crypto"
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from "node:http"
import { expect, it } from "vitest"
import type { MetricSourcePolicy } from "../../core/model/policy.ts"
import { serveForTest } from "../../testing/http-server.ts"
import { metricOf } from "../../testing/metric.ts"
import { cloudwatchMetrics } from "./cloudwatch.ts"
import { datadogMetrics } from "./datadog.ts"
import { graphiteMetrics } from "./graphite.ts"
import { influxdbMetrics } from "./influxdb.ts"
import { newrelicMetrics } from "./newrelic.ts"
import { prometheusMetrics } from "./prometheus.ts"

async function respondingWith(respond: (request: IncomingMessage, response: ServerResponse) => void) {
  const requests: IncomingMessage[] = []
  const address = await serveForTest((request, response) => {
    requests.push(request)
    respond(request, response)
  })
  return { requests, url: `http://${address}` }
}

const question = (url: string, more: object = {}) => {
  const source: MetricSourcePolicy = {
    type: "system",
    system: "datadog",
    url,
    key: "our-datadog",
    query: `sum:signups{instance IN (\${instance})} by {instance}.as_count()`,
    ...more,
  }
  return {
    app: "papi",
    metric: metricOf("signups", "events", { source, worse: "down", tolerateRatio: 0.1 }),
    cohort: { route: "papi/prod", pool: "r7", mirrored: false, instances: ["papi-r7-1", "papi-r7-2"] },
    addresses: {},
    from: 1_700_000_000_000,
    to: 1_700_000_060_000,
  }
}
const { signal } = new AbortController()

it("sends Datadog its keys and the interval in seconds", async () => {
  const { requests, url } = await respondingWith((_, response) =>
    response.writeHead(200, { "content-type": "application/json" }).end('{"series":[]}'),
  )
  const source = datadogMetrics((name, to) =>
    name === "our-datadog" && to === url ? "api\napplication" : "",
  )
  await expect(source.observe(question(url), signal)).rejects.toThrow("no values for papi-r7-1")
  const [first] = requests
  expect(first?.headers).toMatchObject({ "dd-api-key": "api", "dd-application-key": "application" })
  const requestUrl = new URL(first?.url ?? "", url)
  expect(requestUrl.pathname).toBe("/api/v1/query")
  expect(Object.fromEntries(requestUrl.searchParams)).toEqual({
    query: "sum:signups{instance IN (papi-r7-1,papi-r7-2)} by {instance}.as_count()",
    from: "1700000000",
    to: "1700000060",
  })
})

it("sends InfluxDB its token and database, and reports what is wrong with a query", async () => {
  const { requests, url } = await respondingWith((_, response) =>
    response
      .writeHead(200, { "content-type": "application/json" })
      .end('{"results":[{"statement_id":0,"error":"retention policy not found: x"}]}'),
  )
  const query = `SELECT sum(n) FROM signups WHERE instance =~ /^(\${instance})$/ AND \${time} GROUP BY instance`
  const pending = question(url, { system: "influxdb", database: "papi", query })
  await expect(influxdbMetrics(() => "t0ken").observe(pending, signal)).rejects.toThrow(
    "retention policy not found: x",
  )
  const [first] = requests
  expect(first?.headers.authorization).toBe("Token t0ken")
  const { pathname, searchParams } = new URL(first?.url ?? "", url)
  expect(pathname).toBe("/query")
  expect(Object.fromEntries(searchParams)).toEqual({
    db: "papi",
    q: "SELECT sum(n) FROM signups WHERE instance =~ /^(papi-r7-1|papi-r7-2)$/ AND time >= 1700000000000ms AND time < 1700000060000ms GROUP BY instance",
    epoch: "ms",
  })
})

it("sends New Relic its key, and reports what is wrong with a query", async () => {
  const { requests, url } = await respondingWith((_, response) =>
    response
      .writeHead(200, { "content-type": "application/json" })
      .end('{"data":{"actor":{"account":{"nrql":null}}},"errors":[{"message":"NRQL Syntax Error"}]}'),
  )
  const query = `SELECT count(*) FROM Order WHERE instance IN (\${instance}) FACET instance`
  const pending = question(url, { system: "newrelic", account: 12, query })
  await expect(newrelicMetrics(() => "NRAK-1").observe(pending, signal)).rejects.toThrow("NRQL Syntax Error")
  expect(requests[0]).toMatchObject({ method: "POST", url: "/graphql", headers: { "api-key": "NRAK-1" } })
})

it("signs CloudWatch requests and sends one query per instance", async () => {
  let body = ""
  const { requests, url } = await respondingWith((request, response) => {
    request.on("data", (part) => {
      body += part
    })
    request.on("end", () => response.writeHead(400).end('{"message":"Rate exceeded"}'))
  })
  const query = `["Papi", "Signups", "instance", "\${instance}"]`
  const pending = question(url, { system: "cloudwatch", query })
  await expect(cloudwatchMetrics(() => "AKID secret").observe(pending, signal)).rejects.toThrow(
    "Rate exceeded",
  )
  const headers = requests[0]?.headers
  expect(headers?.["x-amz-target"]).toBe("GraniteServiceVersion20100801.GetMetricData")
  expect(headers?.["content-type"]).toBe("application/x-amz-json-1.0")
  expect(headers?.authorization).toBe(signatureOf(headers ?? {}, body))
  const metric = (instance: string) => ({
    Metric: { Namespace: "Papi", MetricName: "Signups", Dimensions: [{ Name: "instance", Value: instance }] },
    Period: 60,
    Stat: "Sum",
  })
  expect(JSON.parse(body)).toEqual({
    StartTime: 1_700_000_000,
    EndTime: 1_700_000_060,
    MetricDataQueries: [
      { Id: "m0", MetricStat: metric("papi-r7-1") },
      { Id: "m1", MetricStat: metric("papi-r7-2") },
    ],
  })
})

/** The signature of a POST as a server checks it: https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_sigv-create-signed-request.html */
function signatureOf(headers: IncomingHttpHeaders, body: string): string {
  const names = /SignedHeaders=([^,]+)/.exec(headers.authorization ?? "")?.[1] ?? ""
  const sha = (text: string) => createHash("sha256").update(text).digest("hex")
  const hmac = (key: string | Buffer, text: string) => createHmac("sha256", key).update(text).digest()
  const lines = names.split(";").map((name) => `${name}:${headers[name]}\n`)
  const canonical = ["POST", "/", "", lines.join(""), names, sha(body)].join("\n")
  const time = String(headers["x-amz-date"])
  const scope = [time.slice(0, 8), "us-east-1", "monitoring", "aws4_request"]
  const key = scope.reduce<string | Buffer>(hmac, "AWS4secret")
  const text = ["AWS4-HMAC-SHA256", time, scope.join("/"), sha(canonical)].join("\n")
  return `AWS4-HMAC-SHA256 Credential=AKID/${scope.join("/")}, SignedHeaders=${names}, Signature=${hmac(key, text).toString("hex")}`
}

// https://docs.datadoghq.com/api/latest/rate-limits/ for the header; RFC 9110 for Retry-After.
it.each([
  ["x-ratelimit-reset", "40", /rate limited for 40s/],
  ["retry-after", "7", /rate limited for 7s/],
  ["retry-after", new Date(Date.now() + 3_600_000).toUTCString(), /rate limited for 3[56]\d\ds/],
  ["x-other", "1", /rate limited for 60s/],
])("sends nothing while rate limited: %s %s", async (header, value, message) => {
  const { requests, url } = await respondingWith((_, response) =>
    response.writeHead(429, { [header]: value }).end(),
  )
  const source = datadogMetrics(() => "api application")
  await expect(source.observe(question(url), signal)).rejects.toThrow(message)
  await expect(source.observe(question(url), signal)).rejects.toThrow(/rate limited for \d+s/)
  expect(requests).toHaveLength(1)
})

it("resumes queries after the rate limit expires", async () => {
  const { requests, url } = await respondingWith((_, response) =>
    response.writeHead(429, { "retry-after": "1" }).end(),
  )
  const source = datadogMetrics(() => "api application")
  await expect(source.observe(question(url), signal)).rejects.toThrow("for 1s")
  await new Promise((resolve) => setTimeout(resolve, 1_050))
  await expect(source.observe(question(url), signal)).rejects.toThrow("for 1s")
  expect(requests).toHaveLength(2)
})

it("reports how to store a key that is missing or refused", async () => {
  const { requests, url } = await respondingWith((_, response) => response.writeHead(403).end())
  const missing = datadogMetrics(() => {
    throw new Error(
      "the metrics key our-datadog is not stored on this server; run: immunity metrics key our-datadog",
    )
  })
  await expect(missing.observe(question(url), signal)).rejects.toThrow("immunity metrics key our-datadog")
  expect(requests).toHaveLength(0)
  const refused = datadogMetrics(() => "api application")
  await expect(refused.observe(question(url), signal)).rejects.toThrow(
    `the key our-datadog was rejected; store a valid one: immunity metrics key our-datadog ${url} <`,
  )
})

const responding = (body: object) =>
  respondingWith((_, response) =>
    response.setHeader("content-type", "application/json").end(JSON.stringify(body)),
  )

it.each([
  ["prometheus", prometheusMetrics, "user:password", `Basic ${btoa("user:password")}`],
  ["system", graphiteMetrics, "t0ken", "Bearer t0ken"],
])(
  "sends credentials and the tenant to Prometheus and Graphite: %s",
  async (type, source, key, authorization) => {
    const { requests, url } = await respondingWith((_, response) => response.writeHead(401).end())
    await expect(source({}, () => key).observe(question(url, { type, tenant: "a" }), signal)).rejects.toThrow(
      "401",
    )
    expect(requests[0]?.headers).toMatchObject({ authorization, "x-scope-orgid": "a" })
  },
)

it.each(["InternalError", "Forbidden", "PartialData"])(
  "rejects a CloudWatch result with status %s",
  async (StatusCode) => {
    const { url } = await responding({
      MetricDataResults: [{ Id: "m0", StatusCode, Timestamps: [], Values: [] }],
    })
    await expect(
      cloudwatchMetrics(() => "a b").observe(question(url, { query: '["A", "B", "c", "d"]' }), signal),
    ).rejects.toThrow(StatusCode)
  },
)

it("reads a New Relic percentile", async () => {
  const results = [{ facet: "papi-r7-1", "percentile.duration": { 95: 12 } }]
  const { url } = await responding({ data: { actor: { account: { nrql: { results } } } } })
  const query = question(url)
  expect(
    await newrelicMetrics(() => "key").observe(
      { ...query, metric: { ...query.metric, kind: "gauge" } },
      signal,
    ),
  ).toMatchObject({ values: [12] })
})
