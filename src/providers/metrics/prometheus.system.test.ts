import { type ChildProcess, spawn, spawnSync } from "node:child_process"
import { mkdtempSync, writeFileSync } from "node:fs"
import { createServer, type Server } from "node:http"
import type { AddressInfo } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import type { MetricQuery } from "../../ports/metrics.ts"
import { metricOf } from "../../testing/metric.ts"
import { removeFolder } from "../../tools/demo/leftovers.ts"
import { prometheusMetrics } from "./prometheus.ts"

const installed = spawnSync("prometheus", ["--version"]).status === 0
if (!installed)
  console.warn("SKIPPED: prometheus is not installed (apt-get install prometheus); no real one was asked.")

const listening = async (server: Server): Promise<number> => {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
  return (server.address() as AddressInfo).port
}

describe.skipIf(!installed)("a real Prometheus", () => {
  const folder = mkdtempSync(join(tmpdir(), "immunity-prometheus-"))
  const samples = [
    'memory{instance="papi-7-1"} 100',
    'memory{instance="papi-7-2"} 200',
    'memory{instance="papi-70-1"} 999',
    'not_a_number{instance="papi-7-1"} NaN',
  ]
  const begun = Date.now()
  /** Ten requests a second, one of them bad; each takes 40 ms. */
  const counters = () => {
    const count = Math.floor((Date.now() - begun) / 100)
    return ["papi-7-1", "papi-7-2"].flatMap((id) => [
      `requests_total{instance="${id}",code="200"} ${count - Math.floor(count / 10)}`,
      `requests_total{instance="${id}",code="500"} ${Math.floor(count / 10)}`,
      `took_seconds_bucket{instance="${id}",le="0.025"} 0`,
      `took_seconds_bucket{instance="${id}",le="0.05"} ${count}`,
      `took_seconds_bucket{instance="${id}",le="+Inf"} ${count}`,
    ])
  }
  const exporter = createServer((request, response) => {
    if (request.url === "/native") {
      response.writeHead(200, { "content-type": protobuf }).end(nativeHistogram((Date.now() - begun) / 100))
      return
    }
    const lines = [...samples, ...counters()]
    response.writeHead(200, { "content-type": "text/plain" }).end(`${lines.join("\n")}\n`)
  })
  let prometheus: ChildProcess | undefined
  let url = ""

  beforeAll(async () => {
    const target = await listening(exporter)
    const free = createServer()
    const port = await listening(free)
    await new Promise((resolve) => free.close(resolve))
    url = `http://127.0.0.1:${port}`
    const config = join(folder, "prometheus.yml")
    writeFileSync(
      config,
      `global: { scrape_interval: 1s }
scrape_configs:
  - job_name: papi
    honor_labels: true
    static_configs: [{ targets: ["127.0.0.1:${target}"] }]
  - job_name: native
    metrics_path: /native
    static_configs: [{ targets: ["127.0.0.1:${target}"], labels: { instance: papi-7-1 } }]
`,
    )
    const args = [
      `--config.file=${config}`,
      `--storage.tsdb.path=${join(folder, "data")}`,
      "--enable-feature=native-histograms",
    ]
    prometheus = spawn("prometheus", [...args, `--web.listen-address=127.0.0.1:${port}`], { stdio: "ignore" })
  })
  afterAll(async () => {
    exporter.close()
    exporter.closeAllConnections()
    if (prometheus) {
      const ended = new Promise((resolve) => prometheus?.once("exit", resolve))
      prometheus.kill("SIGKILL")
      await ended
    }
    removeFolder(folder)
  })

  const observe = (
    query: string,
    instances: readonly string[],
    more: { kind?: MetricQuery["metric"]["kind"]; bad?: string; interval?: number } = {},
  ) => {
    const to = Date.now()
    const question: MetricQuery = {
      app: "papi",
      addresses: {},
      metric: metricOf("memory", more.kind ?? "gauge", {
        source: { type: "prometheus", url, query, bad: more.bad },
      }),
      cohort: { route: "papi/prod", pool: "r7", mirrored: false, instances },
      from: to - (more.interval ?? 5_000),
      to,
    }
    return prometheusMetrics().observe(question, new AbortController().signal)
  }
  const sorted = async (requests: ReturnType<typeof observe>): Promise<readonly number[] | undefined> => {
    const seen = await requests
    return seen?.kind === "gauge" ? seen.values.toSorted((a, b) => a - b) : undefined
  }

  it("is queried for exactly the instances of a cohort", async () => {
    const query = `memory{instance="\${instance}"}`
    await expect
      .poll(() => sorted(observe(query, ["papi-7-1", "papi-7-2"])).catch(() => undefined), {
        timeout: 30_000,
        interval: 250,
      })
      .toEqual([100, 200])
    expect(await sorted(observe(query, ["papi-7-1"]))).toEqual([100])
    await expect(observe(query, ["papi-8-1"])).rejects.toThrow(
      'memory{instance=~"papi-8-1"}: the query matches no series',
    )
    expect(
      await sorted(
        observe(`count_over_time(memory{instance="\${instance}"}[\${window}]) > bool 0`, ["papi-7-1"]),
      ),
    ).toEqual([1])
  })

  it("counts requests, events and buckets, and distinguishes zero errors from a missing series", async () => {
    const both = ["papi-7-1", "papi-7-2"]
    const increase = (series: string) => `sum(increase(${series}[\${window}]))`
    const mine = `instance="\${instance}"`
    const all = increase(`requests_total{${mine}}`)
    const counted = async (kind: MetricQuery["metric"]["kind"], query: string, bad?: string) =>
      observe(query, both, { kind, interval: 6_000, ...(bad === undefined ? {} : { bad }) })
    // Once Prometheus has seen the whole interval, it reports 120 requests, with a tolerance of one scrape at
    // each end.
    await expect
      .poll(async () => (await counted("events", all).catch(() => undefined)) as { events?: number }, {
        timeout: 30_000,
        interval: 500,
      })
      .toMatchObject({
        kind: "events",
        exposure: 12,
        events: expect.toSatisfy((n: number) => n > 80 && n < 160),
      })
    const bad = await counted("error-proportion", all, increase(`requests_total{${mine},code=~"5.."}`))
    if (bad?.kind !== "proportion") throw new Error(`${JSON.stringify(bad)} is no proportion`)
    expect(bad.bad / bad.total).toBeGreaterThan(0.05)
    expect(bad.bad / bad.total).toBeLessThan(0.2)
    const unborn = increase(`requests_total{${mine},code="418"}`)
    await expect(counted("error-proportion", all, unborn)).rejects.toThrow(/code="418".*matches no series/)
    expect(await counted("error-proportion", all, `${unborn} or vector(0)`)).toMatchObject({ bad: 0 })
    const took = `sum by (le) (increase(took_seconds_bucket{${mine}}[\${window}]))`
    const latency = await counted("latency-quantile", took)
    if (latency?.kind !== "histogram") throw new Error(`${JSON.stringify(latency)} is no histogram`)
    expect(latency.buckets.reduce((sum, [, count]) => sum + count, 0)).toBeGreaterThan(80)
    for (const [bucket] of latency.buckets) {
      expect(2 ** (bucket / 32)).toBeGreaterThan(24)
      expect(2 ** ((bucket + 1) / 32)).toBeLessThan(51.5)
    }
    await expect(counted("latency-quantile", all)).rejects.toThrow(/with sum by \(le\)/)
  })

  it("shows the latencies of a native histogram", async () => {
    const query = `sum by (instance) (increase(native_seconds{instance="\${instance}"}[\${window}]))`
    const latency = () => observe(query, ["papi-7-1"], { kind: "latency-quantile", interval: 6_000 })
    const counted = async () => {
      const seen = await latency().catch(() => undefined)
      return seen?.kind === "histogram" ? seen.buckets.reduce((sum, [, count]) => sum + count, 0) : 0
    }
    await expect.poll(counted, { timeout: 30_000, interval: 500 }).toBeGreaterThan(40)
    const seen = await latency()
    if (seen?.kind !== "histogram") throw new Error(`${JSON.stringify(seen)} is no histogram`)
    expect(seen.instances).toMatchObject([{ id: "papi-7-1" }])
    const [[bucket, count] = [0, 0], ...others] = seen.buckets
    expect(others).toEqual([])
    expect(count).toBeLessThan(80)
    // All requests took between 459 and 500 ms.
    expect(2 ** ((bucket + 1) / 32)).toBeGreaterThan(490)
    expect(2 ** ((bucket + 1) / 32)).toBeLessThan(512)
  })

  it("has no data where there is not a number, and reports what is wrong with a query", async () => {
    await expect(observe(`not_a_number{instance="\${instance}"}`, ["papi-7-1"])).rejects.toThrow(
      /its value is "NaN", which is not a number/,
    )
    await expect(observe("sum(", ["papi-7-1"])).rejects.toThrow(/it returned HTTP 400: .*parse error/)
  })

  it("has no data soon after its target died, long before its own five minutes", async () => {
    exporter.close()
    exporter.closeAllConnections()
    await expect
      .poll(() => observe(`memory{instance="\${instance}"}`, ["papi-7-1"]).catch(String), {
        timeout: 30_000,
        interval: 250,
      })
      .toMatch(/the query matches no series/)
  })
})

const protobuf =
  "application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited"

/**
 * `native_seconds` in the clients' format: so many values in the bucket up to 0.5s, with eight buckets for
 * each doubling.
 */
function nativeHistogram(values: number): Buffer {
  const count = Math.floor(values)
  const histogram = [
    field(1, count),
    fixed(2, count / 2),
    field(5, zigzag(3)),
    fixed(6, 2 ** -100),
    field(7, 0),
    message(12, [field(1, zigzag(-8)), field(2, 1)]),
    message(13, [varint(zigzag(count))]),
  ]
  const family = Buffer.concat([
    message(1, [Buffer.from("native_seconds")]),
    field(3, 4),
    message(4, [message(7, histogram)]),
  ])
  return Buffer.concat([varint(family.length), family])
}

function varint(value: number): Buffer {
  const bytes: number[] = []
  for (let rest = value; ; rest = Math.floor(rest / 128)) {
    if (rest < 128) return Buffer.from([...bytes, rest])
    bytes.push((rest % 128) + 128)
  }
}

const zigzag = (value: number): number => (value < 0 ? -2 * value - 1 : 2 * value)
const field = (number: number, value: number): Buffer => Buffer.concat([varint(number * 8), varint(value)])
const message = (number: number, parts: readonly Buffer[]): Buffer => {
  const body = Buffer.concat(parts)
  return Buffer.concat([varint(number * 8 + 2), varint(body.length), body])
}
const fixed = (number: number, value: number): Buffer => {
  const body = Buffer.alloc(8)
  body.writeDoubleLE(value)
  return Buffer.concat([varint(number * 8 + 1), body])
}
