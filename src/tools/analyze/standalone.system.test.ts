import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest"
import { sharedFolder } from "../../testing/folders.ts"
import { freePort } from "../../testing/http-server.ts"
import { until } from "../../testing/wait.ts"
import type { AnalyzeOptions } from "./options.ts"
import { reportResult } from "./report.ts"
import { analyze } from "./standalone.ts"

vi.mock("./report.ts", () => ({ note: () => {}, reportProgress: () => {}, reportResult: vi.fn() }))

const isInstalled = spawnSync("promtool", ["--version"]).status === 0
const start = Math.floor(Date.now() / 7_200_000) * 7_200 - 7_200

/** The samples of one series over 16 minutes. */
function counter(series: string, perSecond: number, { every = 15, phase = 0 } = {}): string[] {
  const seconds = Array.from({ length: 960 / every }, (_, i) => phase + i * every)
  return seconds.map((second) => `${series} ${Math.floor(second * perSecond)} ${start + second}`)
}

/** `rates`: the requests per second by their labels. Latencies are spread evenly up to 100ms. */
function histogram(name: string, common: string, rates: Record<string, number>, pace = {}): string[] {
  const unit = /_seconds$|request_duration$/.test(name) ? 1_000 : 1
  return Object.entries(rates).flatMap(([labels, rate]) =>
    [25, 50, 100, 250, 1_000, Number.POSITIVE_INFINITY].flatMap((ms) => {
      const le = String(ms / unit).replace("Infinity", "+Inf")
      return counter(`${name}_bucket{${common},${labels},le="${le}"}`, rate * Math.min(1, ms / 100), pace)
    }),
  )
}

const istio = (service: string, version: string, rates: Record<string, number>) =>
  histogram(
    "istio_request_duration_milliseconds",
    `reporter="destination",instance="${service}-${version}",destination_canonical_service="${service}",destination_version="${version}"`,
    rates,
  )
const nginx = (canary: string, rates: Record<string, number>) =>
  histogram("nginx_ingress_controller_request_duration_seconds", `instance="proxy",canary="${canary}"`, rates)
const traefik = (service: string, rates: Record<string, number>) =>
  histogram("traefik_service_request_duration_seconds", `service="${service}",protocol="grpc"`, rates)
const target = (instance: string, phase: number, histograms: Record<string, Record<string, number>>) => {
  const [labels, pace] = [`job="shop",instance="${instance}"`, { every: 60, phase }]
  return [
    ...counter(`target_info{${labels},service_version="${instance}"}`, 0, pace),
    ...counter(`orders_total{${labels}}`, instance === "unsold" ? 0.5 : 3, pace),
    ...Object.entries(histograms).flatMap(([name, rates]) => histogram(name, labels, rates, pace)),
  ]
}

const [ok, grpcOk] = [{ 'response_code="200"': 20 }, { 'response_code="200",grpc_response_status="0"': 20 }]
const stable = { http_server_request_duration_seconds: { 'http_response_status_code="200"': 10 } }
const past = [
  ...istio("shop", "v1", ok),
  ...istio("shop", "v2", ok),
  ...istio("shop", "timeouts", { ...ok, 'response_code="0"': 1 }),
  ...istio("cart", "v1", grpcOk),
  ...istio("cart", "v2", grpcOk),
  ...istio("cart", "internal", { ...grpcOk, 'response_code="200",grpc_response_status="13"': 1 }),
  ...nginx("", { 'status="2xx"': 20 }),
  ...nginx("good", { 'status="2xx"': 20 }),
  ...nginx("bad", { 'status="2xx"': 10, 'status="5xx"': 10 }),
  ...traefik("stable@file", { 'code="0"': 20 }),
  ...traefik("good@file", { 'code="0"': 20 }),
  ...traefik("bad@file", { 'code="0"': 20, 'code="14"': 1 }),
  ...target("1.0", 5, stable),
  ...target("2.0", 40, stable),
  ...target("unsold", 40, stable),
  ...target("no-unit", 40, { http_server_request_duration: { 'http_response_status_code="200"': 10 } }),
  ...target("older", 40, {
    http_server_duration_milliseconds: { 'http_status_code="200"': 5, 'http_status_code="500"': 5 },
  }),
  ...target("grpc", 40, {
    ...stable,
    rpc_server_call_duration_seconds: { 'rpc_method="Cart/Add",rpc_response_status_code="INTERNAL"': 1 },
  }),
]

describe.skipIf(!isInstalled)("an analysis of the past of a real Prometheus, with default settings", () => {
  const folder = sharedFolder()
  let prometheus: ChildProcess | undefined
  let url = ""

  beforeAll(async () => {
    url = `http://127.0.0.1:${await freePort()}`
    const [data, samples] = [join(folder, "data"), join(folder, "past.txt")]
    writeFileSync(samples, `${past.join("\n")}\n# EOF\n`)
    execFileSync("promtool", ["tsdb", "create-blocks-from", "openmetrics", samples, data])
    writeFileSync(join(folder, "prometheus.yml"), "scrape_configs: []\n")
    const args = [`--config.file=${folder}/prometheus.yml`, `--storage.tsdb.path=${data}`]
    prometheus = spawn("prometheus", [...args, `--web.listen-address=${new URL(url).host}`], {
      stdio: "ignore",
    })
    await until("Prometheus", async () => (await fetch(`${url}/-/ready`)).ok)
  })
  afterAll(() => prometheus?.kill("SIGKILL"))

  async function resultOf(options: Partial<AnalyzeOptions>): Promise<string> {
    await analyze({
      ...{
        interval: "30s",
        delay: "10s",
        warmup: "0s",
        tolerateErrors: "20%,0.5pp",
        tolerateLatency: "25%,20ms",
      },
      prometheus: url,
      from: new Date(1_000 * (start + 600)).toISOString(),
      ...options,
    })
    const { outcome, because } = vi.mocked(reportResult).mock.lastCall?.[1] ?? {}
    return `${outcome}: ${because}`
  }

  it.each([
    ["Istio's code 0", "timeouts", "v1", /^fail: error_rate: 4.8%/],
    ["gRPC in Istio", "internal", "v1", /^fail: error_rate: 4.8%/],
    ["labels", "destination_canonical_service=cart,destination_version=v2", 'instance="cart-v1"', /^pass/],
    ["status classes", "canary=good", 'canary="",instance=proxy', /^pass/],
    ["the class 5xx", "canary=bad", 'canary="",instance=proxy', /^fail: error_rate: 50%/],
    ["gRPC's code 0 in Traefik", "good@file", "stable@file", /^pass/],
    ["gRPC in Traefik", "bad@file", "stable@file", /^fail: error_rate: 4.8%/],
    ["pushes in different intervals", "2.0", "1.0", /^pass/],
    ["a name without a unit", "no-unit", "1.0", /^pass/],
    ["the older conventions", "older", "1.0", /^fail: error_rate: 50%/],
    ["gRPC beside HTTP", "grpc", "1.0", /^fail: error_rate: 9.1%/],
    ["a resource attribute", "service.version=2.0", "job=shop,service_version=1.0", /^pass/],
    [
      "a negative matcher",
      'job=shop,service_version!~"1.0|older|grpc|no-unit"',
      "service_version=1.0",
      /^pass/,
    ],
    [
      "versions of two services",
      "v2",
      "v1",
      /^no-data: 2 services .*--canary destination_canonical_service=cart,/s,
    ],
    [
      "versions of different services",
      "2.0",
      "v1",
      /^no-data: no service reports both 2.0 and v1.*VERSION: 1.0, 2.0/s,
    ],
    ["a quote in a value", 'version="\\"} or up{a=\\"b"', "canary=good", /^no-data: the canary selector/],
  ])("reads %s", async (_, canary, baseline, expected) => {
    expect(await resultOf({ canary, baseline })).toMatch(expected)
  })

  it("compares a team's own metric on the instances of each version", async () => {
    const file = join(folder, "metrics.yaml")
    const query = `sum(increase(orders_total{instance="\${instance}"}[\${window}]))`
    const list = { orders: { source: "prom", kind: "events", worse: "down", query } }
    writeFileSync(file, JSON.stringify({ metrics: { sources: { prom: { type: "prometheus", url } }, list } }))
    expect(await resultOf({ file, canary: "2.0", baseline: "1.0" })).toMatch(/^pass/)
    expect(await resultOf({ file, canary: "unsold", baseline: "1.0" })).toMatch(/^fail: orders/)
    expect(await resultOf({ file, canary: "canary=good", baseline: 'canary="",instance=proxy' })).toMatch(
      /^no-data: orders: .*does not tell the versions apart/,
    )
  })

  it("names the remedy if there is no request histogram", async () => {
    const from = new Date(1_000 * (start - 3_600)).toISOString()
    expect(await resultOf({ canary: "2.0", baseline: "1.0", from })).toMatch(
      /OTEL_SEMCONV_STABILITY_OPT_IN=http/,
    )
  })
})
