import { describe, expect, it } from "vitest"
import type { MetricPolicy } from "../../core/model/policy.ts"
import { AppNames } from "../../engine/app-names.ts"
import type { ReadPolicy } from "../../engine/dependencies.ts"
import { type MetricsSource, NoData } from "../../ports/metrics.ts"
import { atProd3 } from "../../testing/core-scenarios.ts"
import { papiPolicy } from "../../testing/core-world.ts"
import { pushToken } from "../access.ts"
import type { MetricsCheckView } from "../contract/views.ts"
import type { ApiParts } from "../parts.ts"
import { createApi } from "../server.ts"

const queried = (name: string, kind: MetricPolicy["kind"]): MetricPolicy => ({
  name,
  kind,
  source: { type: "scrape", path: "/metrics", query: name },
  worse: "up",
  critical: false,
  tolerateRatio: 0.2,
  tolerateDelta: 0,
  ...(kind === "latency-quantile" ? { quantile: 0.95 } : {}),
})
const committed = papiPolicy({
  metrics: [queried("memory", "gauge"), queried("checkouts", "error-proportion"), queried("gone", "gauge")],
})
const { world, commit } = atProd3(committed)
const token = "t".repeat(32)

const scrape: MetricsSource = {
  async observe({ metric }) {
    switch (metric.name) {
      case "memory":
        return { kind: "gauge", values: [140, 144] }
      case "checkouts":
        return { kind: "proportion", total: 1_204, bad: 25 }
      case "signups":
        return { kind: "events", events: 3, exposure: 5 }
      default:
        throw new NoData("the page has no metric gone")
    }
  },
}
const readPolicy: ReadPolicy = (text) =>
  text === "signups"
    ? { policy: { ...committed, metrics: [queried("signups", "events")] } }
    : { problems: ["line 1"] }

async function post(body: object, given = token, follows = false) {
  const parts = {
    token,
    readPolicy,
    metricsSources: () => ({ scrape }),
    policies: { get: async () => undefined },
    agents: new Map(),
    engine: { names: new AppNames(() => true), state: () => world.state, follows: () => follows },
    clock: { now: () => 1_000_000, sleep: async () => undefined },
  }
  const api = await createApi(parts as unknown as ApiParts)
  const response = await api.inject({
    method: "POST",
    url: "/v1/apps/papi/metrics/check",
    headers: { authorization: `Bearer ${given}` },
    payload: body,
  })
  await api.close()
  return { status: response.statusCode, said: response.json() }
}

describe("POST /v1/apps/:app/metrics/check", () => {
  it("reports each metric's value, or its error and fix", async () => {
    const { status, said } = await post({})
    const { metrics, ...rest } = said as MetricsCheckView
    expect([status, rest]).toEqual([200, { app: "papi", commit: commit.slice(0, 7), ok: false }])
    const found = metrics.filter(({ region }) => region === "prod3")
    expect(found.map(({ metric, state, value }) => [metric, state, value])).toEqual([
      ["memory", "read", "142 MB"],
      ["checkouts", "read", "2.1% of 1,204 in 5s"],
      ["gone", "unreadable", undefined],
    ])
    expect(found[0]?.number).toBe(142)
    expect(found[2]).toMatchObject({
      because: "the page has no metric gone",
      remedy: expect.stringContaining("correct the query"),
    })
  })

  it("checks an immunity.yaml that is not committed, and refuses one that is not valid", async () => {
    const { said } = await post({ yaml: "signups" })
    expect(said).toMatchObject({ ok: true })
    expect(said).not.toHaveProperty("commit")
    expect(new Set(said.metrics.map(({ metric }: { metric: string }) => metric))).toEqual(
      new Set(["signups"]),
    )
    expect(await post({ yaml: "nonsense" })).toMatchObject({
      status: 400,
      said: { code: "bad-request", detail: "line 1" },
    })
  })

  it("queries no source without the token, or if another control plane holds the lease", async () => {
    expect(await post({}, pushToken(token))).toMatchObject({ status: 401 })
    expect(await post({}, token, true)).toMatchObject({ status: 503, said: { code: "not-leader" } })
  })
})
