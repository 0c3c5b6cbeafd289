import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process"
import { writeFileSync } from "node:fs"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { join } from "node:path"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { sharedFolder } from "../../testing/folders.ts"
import { metricOf } from "../../testing/metric.ts"
import { until } from "../../testing/wait.ts"
import { presetCounters } from "./gateway-presets.ts"
import { prometheusMetrics } from "./prometheus.ts"

const installed = spawnSync("promtool", ["--version"]).status === 0
if (!installed)
  console.warn("SKIPPED: promtool is not installed (apt-get install prometheus); no past was read.")

const minute = 60_000
const from = Math.floor((Date.now() - 60 * minute) / minute) * minute

/** Ten minutes of two instances: 30 orders a minute each, and a queue of 4 and of 8. */
function past(): string {
  const times = Array.from({ length: 11 }, (_, i) => i)
  const lines = (name: string, level: (i: number, instance: number) => number) =>
    [1, 2].flatMap((instance) =>
      times.map((i) => {
        const labels = `instance="papi-7-${instance}:9090",type="card"`
        return `${name}{${labels}} ${level(i, instance)} ${(from + i * minute) / 1_000}`
      }),
    )
  // Ten successes a minute, and from the fifth minute on a new series with three failures a minute.
  const histogram = (name: string, series: readonly string[]) =>
    series.flatMap((labels) =>
      ["1", "+Inf"].flatMap((le) => {
        const line = (status: number, count: number, i: number) =>
          `${name}_bucket{${labels}="${status}",le="${le}"} ${count} ${(from + i * minute) / 1_000}`
        return [
          ...times.map((i) => line(200, 10 * i, i)),
          ...times.slice(5).map((i) => line(503, 3 * (i - 4), i)),
        ]
      }),
    )
  return [
    "# TYPE orders counter",
    ...lines("orders_total", (i) => 30 * i),
    "# TYPE queue gauge",
    ...lines("queue", (_, instance) => 4 * instance),
    ...histogram("istio_request_duration_milliseconds", [
      'reporter="source",destination_service_namespace="shop",destination_service_name="shop-production-r2",response_code',
      'reporter="destination",destination_service_namespace="shop",destination_service_name="shop-production-r2",response_code',
      'reporter="source",destination_service_namespace="other",destination_service_name="shop-production-r2",response_code',
    ]),
    ...histogram("http_server_request_duration_seconds", [
      'namespace="shop",immunity_pool="shop-production-r2",http_response_status_code',
      'namespace="other",immunity_pool="shop-production-r2",http_response_status_code',
    ]),
    "# EOF\n",
  ].join("\n")
}

describe.skipIf(!installed)("the past of a real Prometheus", () => {
  const folder = sharedFolder()
  let prometheus: ChildProcess | undefined
  let url = ""

  beforeAll(async () => {
    const free = createServer()
    await new Promise<void>((resolve) => free.listen(0, "127.0.0.1", resolve))
    const { port } = free.address() as AddressInfo
    await new Promise((resolve) => free.close(resolve))
    url = `http://127.0.0.1:${port}`
    writeFileSync(join(folder, "past.txt"), past())
    const data = join(folder, "data")
    execFileSync("promtool", ["tsdb", "create-blocks-from", "openmetrics", join(folder, "past.txt"), data])
    writeFileSync(join(folder, "prometheus.yml"), "scrape_configs: []\n")
    const args = [`--config.file=${folder}/prometheus.yml`, `--storage.tsdb.path=${data}`]
    prometheus = spawn("prometheus", [...args, `--web.listen-address=127.0.0.1:${port}`], { stdio: "ignore" })
    await until("Prometheus", async () => (await fetch(`${url}/-/ready`)).ok)
  })
  afterAll(() => {
    prometheus?.kill("SIGKILL")
  })

  it("yields a value a minute for each series, counters as growth, without the instance's label", async () => {
    const metric = metricOf("queue", "gauge", {
      tolerateRatio: 0.2,
      source: { type: "prometheus", url, query: `queue{instance=~"\${instance}:9090"}` },
    })
    const question = { metric, instances: ["papi-7-1", "papi-7-2"], from, to: from + 10 * minute }
    const signal = AbortSignal.timeout(10_000)
    expect(await prometheusMetrics().series?.(question, signal)).toEqual({
      'orders_total{type="card"}': new Array(10).fill(30),
      'queue{type="card"}': new Array(10).fill(6),
    })
    const others = { ...question, instances: ["papi-70-1"] }
    expect(await prometheusMetrics().series?.(others, signal)).toEqual({})
  })

  it.each(["istio", "otel"] as const)(
    "counts the requests of a pool behind a Gateway with the preset %s",
    async (preset) => {
      let now = from
      const read = presetCounters(url, "shop", undefined, () => now)
      const at = (minutes: number) => {
        now = from + minutes * minute + 15_000
        return read({ preset, delay: 15_000 }, AbortSignal.timeout(30_000))
      }
      const [first, second] = [await at(3.5), await at(6.5)]
      expect(second).toMatchObject({ boot: first.boot, delayed: { until: from + 6.5 * minute } })
      expect([...second.services]).toMatchObject([["shop-production-r2", { requests: 36, bad: 6 }]])
      const down = presetCounters("http://127.0.0.1:1", "shop", undefined)
      expect((await down({ preset, delay: 0 }, AbortSignal.timeout(30_000))).delayed?.problem).toContain(
        "cannot query Prometheus",
      )
    },
  )
})
