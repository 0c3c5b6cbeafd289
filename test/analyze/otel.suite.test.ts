// Analyzes services that report through OpenTelemetry's SDKs, with the default intervals and length.

import assert from "node:assert/strict"
import { execFile } from "node:child_process"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { afterAll, beforeAll, describe, it } from "vitest"
import { exit } from "../../src/lib/exit.ts"
import { sleep, slowMinute, until } from "../../src/testing/wait.ts"
import { progress } from "../support/steps.ts"
import { isInstalled, openFleet, type Release } from "./otel/fleet.ts"
import type { Ran } from "./site.ts"

const exponential = {
  OTEL_EXPORTER_OTLP_METRICS_DEFAULT_HISTOGRAM_AGGREGATION: "base2_exponential_bucket_histogram",
}
const services: readonly Omit<Release, "fault">[] = [
  { service: "node-pushed", language: "node", exporter: "otlp" },
  { service: "node-scraped", language: "node", exporter: "prometheus" },
  { service: "python-scraped", language: "python", exporter: "prometheus" },
  { service: "python-native", language: "python", exporter: "otlp", env: exponential },
  { service: "node-victoria", language: "node", exporter: "otlp", server: "victoria" },
  // Last, so that its slow canary has not reported when the live analysis begins, even on a busy machine.
  { service: "python-pushed", language: "python", exporter: "otlp" },
]
const canaries = [
  ["good", exit.ok, /^Passed/m],
  ["errors", exit.badEnd, /^Failed: (error_rate|endpoints)/m],
  ["slow-tail", exit.badEnd, /^Failed: latency/m],
] as const
const releases: readonly Release[] = [
  ...services.flatMap((one) =>
    ["base", ...canaries.map(([fault]) => fault)].map((fault) => ({ ...one, fault })),
  ),
  { service: "node-pushed", language: "node", exporter: "otlp", fault: "fewer-orders" },
  ...["base", "good"].map(
    (fault): Release => ({
      service: "nameless",
      language: "python",
      exporter: "otlp",
      fault,
      env: { OTEL_RESOURCE_ATTRIBUTES: `service.version=nameless-${fault}` },
    }),
  ),
]
/** Ten starts, spread over the minute between two samples. */
const offsets = Array.from({ length: 10 }, (_, i) => 6_000 * i)

describe.skipIf(!isInstalled)("analysis of OpenTelemetry's metrics", () => {
  let fleet: Awaited<ReturnType<typeof openFleet>>
  let from = 0
  let live: Promise<Ran>

  const analyze = (...args: readonly string[]): Promise<Ran> =>
    new Promise((done) =>
      execFile("bin/immunity", ["analyze", "--prometheus", fleet.url, ...args], (error, stdout, stderr) =>
        done({ code: error ? Number(error.code ?? -1) : 0, stdout, stderr }),
      ),
    )
  const versions = (service: string, fault: string) => [
    "--canary",
    `${service}-${fault}`,
    "--baseline",
    `${service}-base`,
  ]
  const past = (offset = 0) => ["--from", new Date(from + offset).toISOString()]
  function expect({ code, stdout, stderr }: Ran, expected: number, text: RegExp): void {
    assert.equal(code, expected, stderr + stdout)
    assert.match(stderr + stdout, text)
  }

  beforeAll(async () => {
    fleet = await openFleet(releases)
    // The baselines started first, so they report before the last canary does.
    const query = new URLSearchParams({ query: 'target_info{service_version="python-pushed-base"}' })
    await until(
      "the baseline's first report",
      async () =>
        (await (await fetch(`${fleet.url}/api/v1/query?${query}`)).text()).includes("python-pushed-base") ||
        undefined,
      2 * slowMinute,
    )
    live = analyze(...versions("python-pushed", "slow-tail"))
    await sleep(70_000)
    from = Date.now()
    await sleep(Math.max(...offsets) + 310_000)
    await live
  })
  afterAll(() => fleet.close())

  it("waits for a canary that has not reported yet", async () => {
    const ran = await live
    progress(ran.stderr + ran.stdout)
    expect(ran, exit.badEnd, /Waiting up to \d+s for samples.*Failed: latency/s)
  })

  for (const { service, server } of services)
    for (const [fault, code, text] of canaries)
      it(`gives ${code} for ${service} with the canary "${fault}", whenever the analysis starts`, async () => {
        const runs = await Promise.all(
          offsets.map((offset) =>
            analyze(
              ...versions(service, fault),
              ...past(offset),
              ...(server ? ["--prometheus", fleet.victoriaUrl] : []),
            ),
          ),
        )
        progress(`${runs[0]?.stderr.split("\n")[0]}\n${runs[0]?.stdout}`)
        for (const ran of runs) expect(ran, code, text)
      })

  it("lists the versions that can be compared", async () => {
    const listing = /service_version=VERSION: python-scraped-base, python-scraped-errors, python-scraped-good/
    expect(await analyze(), exit.usage, listing)
    expect(await analyze(...versions("python-scraped", "typo"), ...past()), exit.noData, listing)
  })

  it("joins a resource attribute that a selector names", async () => {
    const selectors = ["good", "base"].map((fault) => `job=node-pushed,service.version=node-pushed-${fault}`)
    const ran = await analyze(`--canary=${selectors[0]}`, `--baseline=${selectors[1]}`, ...past())
    expect(ran, exit.ok, /Comparing target_info/)
  })

  it("names the remedy if versions overwrite each other's series", async () => {
    expect(await analyze(...versions("nameless", "good"), ...past()), exit.noData, /service\.instance\.id/)
  })

  it("compares a team's own metric", async () => {
    const file = join(fleet.dir, "metrics.yaml")
    const query = `sum(increase(orders_total{instance="\${instance}"}[\${window}]))`
    const list = { orders: { source: "prom", kind: "events", worse: "down", query } }
    writeFileSync(
      file,
      JSON.stringify({ metrics: { sources: { prom: { type: "prometheus", url: fleet.url } }, list } }),
    )
    const compare = (fault: string) => analyze(...versions("node-pushed", fault), "--file", file, ...past())
    expect(await compare("good"), exit.ok, /orders +(ok|inconclusive)/)
    expect(await compare("fewer-orders"), exit.badEnd, /^Failed: orders/m)
  })
})
