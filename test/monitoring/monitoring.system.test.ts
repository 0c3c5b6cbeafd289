import { type ChildProcess, spawn, spawnSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { createServer, type Server } from "node:http"
import type { AddressInfo } from "node:net"
import { join, resolve } from "node:path"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { parse } from "yaml"
import { type OwnMetric, ownMetrics } from "../../src/telemetry/metric-list.ts"
import { atProd3 } from "../../src/testing/core-scenarios.ts"
import { verdict } from "../../src/testing/core-world.ts"
import { sharedFolder } from "../../src/testing/folders.ts"
import { sleep, until } from "../../src/testing/wait.ts"
import { measured } from "./measured.ts"

type Rule = { readonly alert: string; readonly expr: string; readonly labels: { readonly severity: string } }
type Panel = {
  readonly title: string
  readonly targets?: readonly { readonly expr: string }[]
}

const installed = spawnSync("promtool", ["--version"]).status === 0
if (!installed) console.warn("SKIPPED: prometheus is not installed (apt-get install prometheus)")

const alerts = resolve("deploy/monitoring/alerts.yaml")
const { groups } = parse(readFileSync(alerts, "utf8")) as {
  readonly groups: readonly { readonly rules: readonly Rule[] }[]
}
const rules = groups.flatMap((group) => group.rules)
const dashboard = JSON.parse(readFileSync("deploy/monitoring/dashboard.json", "utf8")) as {
  readonly panels: readonly Panel[]
}
const queries = dashboard.panels.flatMap(({ title, targets = [] }) =>
  targets.map(({ expr }) => ({
    title,
    query: expr.replaceAll("$app", ".*").replaceAll("$__rate_interval", "10s"),
  })),
)

/** One application whose new release was rolled back, and one whose rollout holds in production. */
async function worlds() {
  const rolledBack = atProd3()
  rolledBack.world.evaluate([verdict("worse", true, { controlAlsoBad: false })])
  rolledBack.world.settle()
  const noData = atProd3()
  noData.world.evaluate([verdict("nodata", true)], 600_000, true)
  return measured([
    rolledBack.world,
    { ...noData.world, events: [], state: { ...noData.world.state, app: "shop" } } as never,
  ])
}

describe.skipIf(!installed)("monitoring", () => {
  const _folder = sharedFolder()

  it("the metrics follow the conventions of Prometheus, and each has a value", async () => {
    const text = await (await worlds())()
    const linted = spawnSync("promtool", ["check", "metrics"], { input: text, encoding: "utf8" })
    expect(linted.stderr + linted.stdout).toBe("")
    const names = Object.keys(ownMetrics)
    expect(names.filter((name) => !new RegExp(`^${name}(_count)?[{ ]`, "m").test(text))).toEqual([])
    for (const [name, { labels = [] }] of Object.entries<OwnMetric>(ownMetrics)) {
      const [, found = ""] = new RegExp(`^${name}\\{(.*)\\}`, "m").exec(text) ?? []
      expect([name, ...[...found.matchAll(/(\w+)="/g)].map(([, label]) => label)]).toEqual([name, ...labels])
    }
  })
})

describe.skipIf(!installed)("the alert rules", () => {
  const folder = sharedFolder()

  const calm: Readonly<Record<string, string>> = {
    'immunity_build_info{version="1"}': "1x80",
    'immunity_regions_down{app="papi"}': "0x80",
    'immunity_regions_with_errors{app="papi"}': "0x80",
    'immunity_waiting_for_person{app="papi"}': "0x80",
    'immunity_problems{app="papi"}': "0x80",
    'immunity_rollbacks_total{app="papi"}': "0x80",
    'immunity_router_up{server="a"}': "1x80",
    'immunity_agent_up{server="a"}': "1x80",
    'immunity_server_disk_free_bytes{server="a"}': "5000000000x80",
    'immunity_certificate_not_before_timestamp_seconds{host="a.example",server="a"}': "-5000000x80",
    'immunity_certificate_not_after_timestamp_seconds{host="a.example",server="a"}': "2000000x80",
    immunity_kill_switch: "0x80",
    immunity_store_up: "1x80",
    immunity_store_full: "0x80",
    immunity_notices_given_up: "0x80",
    immunity_false_alarms_expected: "1x80",
    immunity_false_alarms_budget: "5x80",
    'immunity_store_append_seconds_bucket{le="0.1"}': "0+10x80",
    'immunity_store_append_seconds_bucket{le="5"}': "0+10x80",
    'immunity_store_append_seconds_bucket{le="+Inf"}': "0+10x80",
  }
  /** The one reading that differs from a calm day, and the labels of the alert. */
  const causes: Readonly<Record<string, readonly [series: string, values: string, labels?: string]>> = {
    ImmunityRegionDown: ['immunity_regions_down{app="papi"}', "1x80", 'app="papi"'],
    ImmunityUsersMeetErrors: ['immunity_regions_with_errors{app="papi"}', "1x80", 'app="papi"'],
    ImmunityRouterDown: ['immunity_router_up{server="a"}', "0x80", 'server="a"'],
    ImmunityWaitsForPerson: ['immunity_waiting_for_person{app="papi"}', "1x80", 'app="papi"'],
    ImmunityBlocked: ['immunity_problems{app="papi"}', "2x80", 'app="papi"'],
    ImmunityManyRollbacks: ['immunity_rollbacks_total{app="papi"}', "0x40 1 2 3x40"],
    ImmunityFalseAlarmBudgetSpent: ["immunity_false_alarms_expected", "4.8x80"],
    ImmunityKillSwitchSet: ["immunity_kill_switch", "1x80"],
    ImmunityCertificateEnds: [
      'immunity_certificate_not_after_timestamp_seconds{host="a.example",server="a"}',
      "1000000x80",
      'host="a.example",server="a"',
    ],
    ImmunityStoreFull: ["immunity_store_full", "1x80"],
    ImmunityServerDiskFull: ['immunity_server_disk_free_bytes{server="a"}', "500000000x80", 'server="a"'],
    ImmunityAbsent: ['immunity_build_info{version="1"}', "_x80"],
    ImmunityStoreDown: ["immunity_store_up", "0x80"],
    ImmunityStoreSlow: ['immunity_store_append_seconds_bucket{le="0.1"}', "0+9x80"],
    ImmunityAgentDown: ['immunity_agent_up{server="a"}', "0x80", 'server="a"'],
    ImmunityRolloutBlind: ['immunity_holding_rollouts{app="papi",reason="blind"}', "1x80", 'app="papi"'],
    ImmunityNoticesGivenUp: ["immunity_notices_given_up", "0x50 1x40"],
  }

  const testOf = (series: Readonly<Record<string, string>>, firing: readonly string[]) => ({
    interval: "1m",
    input_series: Object.entries(series).map(([name, values]) => ({ series: name, values })),
    promql_expr_test: [
      {
        expr: 'ALERTS{alertstate="firing"}',
        eval_time: "75m",
        exp_samples: firing.map((labels) => ({ labels, value: 1 })),
      },
    ],
  })

  it("each fires for its cause alone, and none on a calm day", () => {
    expect(rules.map(({ alert }) => alert).toSorted()).toEqual(Object.keys(causes).toSorted())
    const firing = ({ alert, labels }: Rule): string => {
      const own = causes[alert]?.[2]
      return `ALERTS{alertname="${alert}",alertstate="firing",severity="${labels.severity}"${own ? `,${own}` : ""}}`
    }
    const tests = rules.map((rule) => {
      const [series = "", values = ""] = causes[rule.alert] ?? []
      return testOf({ ...calm, [series]: values }, [firing(rule)])
    })
    const file = join(folder, "tests.json")
    writeFileSync(
      file,
      JSON.stringify({
        rule_files: [alerts],
        evaluation_interval: "5m",
        tests: [testOf(calm, []), ...tests],
      }),
    )
    const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", file], { encoding: "utf8" })
    expect([status, `${stdout}${stderr}`]).toEqual([0, expect.stringContaining("SUCCESS")])
  })
})

const listening = async (server: Server): Promise<number> => {
  await new Promise<void>((done) => server.listen(0, "127.0.0.1", done))
  return (server.address() as AddressInfo).port
}

describe.skipIf(!installed)("a real Prometheus that scrapes the product", () => {
  const folder = sharedFolder()
  let exporter: Server
  let prometheus: ChildProcess
  let url: string

  beforeAll(async () => {
    const text = await worlds()
    exporter = createServer(async (_, response) => response.end(await text()))
    const free = createServer()
    const port = await listening(free)
    await new Promise((done) => free.close(done))
    url = `http://127.0.0.1:${port}`
    const config = join(folder, "prometheus.yml")
    const targets = [`127.0.0.1:${await listening(exporter)}`]
    writeFileSync(
      config,
      JSON.stringify({
        global: { scrape_interval: "500ms", scrape_timeout: "500ms", evaluation_interval: "500ms" },
        rule_files: [alerts],
        scrape_configs: [{ job_name: "immunity", static_configs: [{ targets }] }],
      }),
    )
    prometheus = spawn(
      "prometheus",
      [
        `--config.file=${config}`,
        `--storage.tsdb.path=${join(folder, "data")}`,
        `--web.listen-address=127.0.0.1:${port}`,
      ],
      { stdio: "ignore" },
    )
  })
  afterAll(async () => {
    exporter.close()
    exporter.closeAllConnections()
    const ended = new Promise((done) => prometheus.once("exit", done))
    prometheus.kill()
    await ended
  })

  const countSeries = async (query: string): Promise<number> => {
    const response = await fetch(`${url}/api/v1/query?${new URLSearchParams({ query })}`)
    const { status, data, error } = (await response.json()) as {
      readonly status: string
      readonly error?: string
      readonly data?: { readonly result: readonly unknown[] }
    }
    if (status !== "success") throw new Error(`${query}: ${error}`)
    return data?.result.length ?? 0
  }

  it("returns data for each query of the dashboard", async () => {
    await until("two readings", async () =>
      (await countSeries("count_over_time(immunity_build_info[10s]) > 2")) > 0 ? true : undefined,
    )
    await sleep(500)
    const silent: string[] = []
    for (const { title, query } of queries)
      if ((await countSeries(query)) === 0) silent.push(`${title}: ${query}`)
    expect(queries.length).toBeGreaterThan(15)
    expect(silent).toEqual([])
  })
})
