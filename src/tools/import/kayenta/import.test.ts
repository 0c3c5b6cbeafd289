import { describe, expect, it } from "vitest"
import { stringify } from "yaml"
import { readPolicy } from "../../../config/read-policy.ts"
import { importKayenta } from "./import.ts"

const prometheus = { type: "prometheus", metricName: "cpu" }
const metric = (
  name: string,
  query: object,
  canary: object = {},
  groups: readonly string[] = ["system"],
) => ({
  name,
  query,
  groups,
  analysisConfigurations: { canary },
  scopeName: "default",
})
const config = {
  name: "checkout",
  description: "golden signals",
  applications: ["checkout"],
  judge: { name: "NetflixACAJudge-v1.0", judgeConfigurations: {} },
  metrics: [
    metric(
      "Errors (5xx)",
      {
        type: "prometheus",
        customInlineTemplate: `PromQL:sum(rate(http_requests_total{code=~"5..",pod="\${scope}"}[5m]))`,
      },
      {
        direction: "increase",
        nanStrategy: "replace",
        critical: true,
        mustHaveData: true,
        effectSize: { allowedIncrease: 1.25, criticalIncrease: 3 },
      },
      ["errors"],
    ),
    metric(
      "CPU",
      {
        type: "prometheus",
        metricName: "cpu_seconds",
        labelBindings: ['mode="user"'],
        customFilterTemplate: "by-pod",
      },
      { direction: "either", outliers: { strategy: "remove", outlierFactor: 2 } },
    ),
    metric(
      "sign-ups",
      { ...prometheus, metricName: "signups" },
      { direction: "decrease", effectSize: { allowedDecrease: 0.8 } },
    ),
    metric("apdex", { type: "newrelic", select: "SELECT apdex(duration)" }, {}, ["users"]),
    metric("global", { type: "prometheus", customInlineTemplate: "sum(rate(x[5m]))" }),
    metric("elsewhere", { type: "prometheus", customInlineTemplate: `x{a="\${scope}",zone="\${location}"}` }),
    metric("no template", { ...prometheus, customFilterTemplate: "gone" }),
  ],
  templates: { "by-pod": `pod='\${scope}'` },
  classifier: {
    groupWeights: { errors: 50, system: 20, users: 30 },
    scoreThresholds: { pass: 90, marginal: 60 },
  },
}
const imported = (changed: object = {}, url?: string) =>
  importKayenta(JSON.stringify({ ...config, ...changed }), url)
const linesOf = (kind: string) =>
  imported()
    .report.filter((line) => line.kind === kind)
    .map(({ what, how }) => `${what}: ${how}`)

const file = (yaml: object) =>
  `version: 1\napp: papi\nstart: node server.js\nregions: [{ name: production, listen: 8102, gate: button }]\n${stringify(yaml)}`

describe("a canary config of Kayenta", () => {
  it("becomes a valid immunity.yaml in dry-run, with its queries, thresholds and judge", () => {
    const read = readPolicy(file(imported({}, "http://prom:9090").yaml), { file: "immunity.yaml" })
    if ("problems" in read) throw new Error(JSON.stringify(read.problems))
    const { metrics, judge, autonomy } = read.policy
    expect(autonomy).toMatchObject({ advance: "dry-run", halt: "dry-run", rollback: "dry-run" })
    expect(
      metrics.map(({ name, worse, critical, tolerateRatio }) => [name, worse, critical, tolerateRatio]),
    ).toEqual([
      ["errors_5xx", "up", true, 0.25],
      ["cpu", "up", false, 0],
      ["sign_ups", "down", false, 0.25],
    ])
    expect(metrics.map(({ source }) => source)).toEqual([
      {
        type: "prometheus",
        url: "http://prom:9090",
        query: `sum(rate(http_requests_total{code=~"5..",pod="\${instance}"}[5m]))`,
      },
      {
        type: "prometheus",
        url: "http://prom:9090",
        query: `avg(cpu_seconds{mode="user",pod='\${instance}'})`,
      },
      { type: "prometheus", url: "http://prom:9090", query: `avg(signups{instance="\${instance}"})` },
    ])
    expect(judge).toEqual({
      type: "kayenta",
      pass: 90,
      marginal: 60,
      groups: { errors: 71.43 },
      metrics: {
        errors_5xx: {
          groups: ["errors"],
          direction: "increase",
          nan: "replace",
          mustHaveData: true,
          allowedIncrease: 1.25,
          allowedDecrease: 1,
          criticalIncrease: 3,
        },
        cpu: { groups: ["system"], direction: "either", outliers: 2, allowedIncrease: 1, allowedDecrease: 1 },
        sign_ups: { groups: ["system"], direction: "decrease", allowedIncrease: 1, allowedDecrease: 0.8 },
      },
    })
  })

  it("is reported line by line: what was mapped, changed, dropped", () => {
    expect(linesOf("mapped")).toEqual([
      "Errors (5xx): metrics.list.errors_5xx, with its thresholds in judge.metrics.errors_5xx",
      "CPU: metrics.list.cpu, with its thresholds in judge.metrics.cpu",
      "sign-ups: metrics.list.sign_ups, with its thresholds in judge.metrics.sign_ups",
      "judge: NetflixACAJudge-v1.0 is judge: kayenta",
      "scoreThresholds: pass at 90, marginal from 60",
    ])
    expect(linesOf("dropped")).toEqual([
      "apdex: newrelic queries cannot be imported; push this metric, or query it with a json source",
      `global: its query has no \${scope}, so it cannot distinguish the canary from the baseline`,
      `elsewhere: \${location} is not supported; replace it with its value and import again`,
      'no template: its template "gone" is not in the file',
      "group users: none of its metrics could be imported, so its weight of 30 is dropped",
    ])
    expect(linesOf("changed").join("\n")).toMatch(
      /Errors.*label pod must carry IMMUNITY_INSTANCE[\s\S]*sign-ups: it had no scope of its own[\s\S]*address: [\s\S]*groupWeights: the weights add up to 70[\s\S]*dry-run/,
    )
  })

  it("treats a template prefixed with PromQL: as a full query, and any other as labels", () => {
    const queryOf = (query: object, templates: object = {}) => {
      const one = { ...config.metrics[0], query: { type: "prometheus", metricName: "cpu", ...query } }
      const { list } = imported({ metrics: [one], templates }).yaml.metrics
      return Object.values(list).map((found) => (found as { query?: string }).query)
    }
    const whole = `PromQL:sum(rate(x{pod="\${scope}"}[5m]))`
    const queries = [`sum(rate(x{pod="\${instance}"}[5m]))`]
    expect(queryOf({ customInlineTemplate: whole })).toEqual(queries)
    expect(queryOf({ customInlineTemplate: whole.replace("$", "$\\") })).toEqual(queries)
    expect(queryOf({ customFilterTemplate: "errors" }, { errors: whole })).toEqual(queries)
    expect(queryOf({ customInlineTemplate: `pod="\${scope}",mode="user"` })).toEqual([
      `avg(cpu{pod="\${instance}",mode="user"})`,
    ])
  })

  it("is read inside a request as well, behind a byte order mark, and with nulls for what is absent", () => {
    const bare = {
      metrics: [{ ...config.metrics[0], groups: null }],
      templates: null,
      classifier: null,
      judge: null,
    }
    const found = importKayenta(`\uFEFF${JSON.stringify({ canaryConfig: bare })}`, undefined)
    expect(found.yaml.judge).toMatchObject({
      pass: 95,
      marginal: 75,
      metrics: { errors_5xx: { groups: ["all"] } },
    })
    expect("problems" in readPolicy(file(found.yaml), { file: "immunity.yaml" })).toBe(false)
  })

  it("keeps two metrics of one name apart", () => {
    const twice = [config.metrics[0], { ...config.metrics[0], name: "errors 5XX" }]
    expect(Object.keys(imported({ metrics: twice }).yaml.metrics.list)).toEqual([
      "errors_5xx",
      "errors_5xx_2",
    ])
  })

  it("is refused with a reason when it is none, or nothing of it can be used", () => {
    expect(() => importKayenta("{", undefined)).toThrow(/not JSON/)
    expect(() => importKayenta("[]", undefined)).toThrow(/not a Kayenta canary config/)
    expect(() => imported({ metrics: [{ name: "x" }] })).toThrow(/metrics\.0/)
    expect(() => imported({ metrics: [config.metrics[3]] })).toThrow(/none of its 1 metrics[\s\S]*apdex: /)
  })
})
