import { text } from "node:stream/consumers"
import { describe, expect, it, onTestFinished, vi } from "vitest"
import type { MetricPolicy } from "../../core/model/policy.ts"
import { serveForTest } from "../../testing/http-server.ts"
import { metricOf } from "../../testing/metric.ts"
import { prometheusMetrics } from "./prometheus.ts"

type Reply = { readonly status: number; readonly body: object }

async function system(respond: (path: string, form: URLSearchParams) => Reply): Promise<string> {
  const address = await serveForTest(async (request, response) => {
    const { status, body } = respond(request.url ?? "", new URLSearchParams(await text(request)))
    response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body))
  })
  return `http://${address}`
}

const success = (resultType: string, result: readonly object[], more: object = {}): Reply => ({
  status: 200,
  body: { status: "success", data: { resultType, result }, ...more },
})

function query(url: string, kind: MetricPolicy["kind"], intervalMs: number) {
  const to = Date.now()
  const metric = metricOf("its", kind, {
    source: { type: "prometheus", url, query: `x{instance="\${instance}"}` },
  })
  const cohort = { route: "papi/prod", pool: "r7", mirrored: false, instances: ["papi-7-1"] }
  const question = { app: "papi", addresses: {}, metric, cohort, from: to - intervalMs, to }
  return prometheusMetrics().observe(question, new AbortController().signal)
}

/**
 * Imitates VictoriaMetrics with a gauge that shows its own time. Without `latency_offset` and `nocache`, the
 * newest 30 s of a range are blank or repeated, and current values are 30 s old.
 */
const victoria = () =>
  system((path, form) => {
    // The query arrives a moment after its interval has ended.
    const seconds = Date.now() / 1_000 + 0.01
    const offset = form.get("latency_offset") === "1ms" ? 0.001 : 30
    if (path === "/api/v1/query") {
      const at = Number(form.get("time"))
      const moved = form.get("nocache") !== "1" && seconds - at < offset ? seconds - offset : at
      return success("vector", [{ metric: {}, value: [at, String(moved)] }])
    }
    const [start, end, step] = ["start", "end", "step"].map((name) => Number(form.get(name)))
    const values: [number, string][] = []
    for (let at = start ?? 0; at <= (end ?? 0); at += step ?? 15) {
      const last = values.at(-1)?.[1]
      if (at <= seconds - offset) values.push([at, String(at)])
      else if (last !== undefined) values.push([at, last])
    }
    return success("matrix", values.length > 0 ? [{ metric: {}, values }] : [])
  })

describe("VictoriaMetrics", () => {
  it("returns complete, current values without a 30s lag", async () => {
    vi.useFakeTimers({ toFake: ["Date"] })
    onTestFinished(() => void vi.useRealTimers())
    const url = await victoria()
    for (const [interval, values] of [
      [5_000, 1],
      [30_000, 2],
      [60_000, 4],
    ] as const) {
      const seen = await query(url, "gauge", interval)
      if (seen?.kind !== "gauge") throw new Error(`${JSON.stringify(seen)} is no level`)
      expect(new Set(seen.values).size, `over ${interval} ms`).toBe(values)
      expect(Date.now() / 1_000 - Math.max(...seen.values)).toBeLessThan(2)
    }
    expect(await query(url, "events", 5_000)).toMatchObject({ kind: "events" })
  })

  it("disables partial responses and reports no data instead", async () => {
    const url = await system((_, form) =>
      form.get("deny_partial_response") === "1"
        ? { status: 503, body: { status: "error", error: "cannot fetch data from all the vmstorage nodes" } }
        : success("vector", [{ metric: {}, value: [Date.now() / 1_000, "1"] }], { isPartial: true }),
    )
    await expect(query(url, "events", 5_000)).rejects.toThrow(
      /it returned HTTP 503: cannot fetch data from all/,
    )
  })
})

describe("Thanos", () => {
  it("disables partial responses and reports no data instead", async () => {
    const url = await system((_, form) =>
      form.get("partial_response") === "false"
        ? { status: 503, body: { status: "error", error: "store-1 is unavailable" } }
        : success("vector", [{ metric: {}, value: [Date.now() / 1_000, "1"] }], { warnings: ["store-1"] }),
    )
    await expect(query(url, "events", 5_000)).rejects.toThrow(/it returned HTTP 503: store-1 is unavailable/)
  })
})

describe("a native histogram", () => {
  const native = (buckets: readonly (readonly [number, string, string, string])[], count = "10") =>
    system(() =>
      success("vector", [{ metric: {}, histogram: [Date.now() / 1_000, { count, sum: "5", buckets }] }]),
    )

  it("is read bucket by bucket, with the same bounds whichever of them are in use", async () => {
    const eighth = (i: number) => String(2 ** (i / 8))
    const one = await query(
      await native([
        [0, eighth(-9), eighth(-8), "7"],
        [0, eighth(-1), eighth(0), "3"],
      ]),
      "latency-quantile",
      5_000,
    )
    const other = await query(await native([[0, eighth(-20), eighth(-19), "10"]]), "latency-quantile", 5_000)
    if (one?.kind !== "histogram" || other?.kind !== "histogram") throw new Error("no histogram")
    // At most 500 ms, and at most 1s.
    expect(one.buckets.map(([bucket, n]) => [Math.round(2 ** ((bucket + 1) / 32) / 10), n])).toEqual([
      [50, 7],
      [100, 3],
    ])
    expect(other.edges).toEqual(one.edges)
  })

  it("reports how many it counted", async () => {
    expect(await query(await native([], "12"), "events", 5_000)).toMatchObject({ events: 12 })
  })

  it("is rejected as a gauge or with custom buckets", async () => {
    await expect(query(await native([]), "gauge", 5_000)).rejects.toThrow(
      /gauge; wrap the query in histogram_avg/,
    )
    const custom = await native([[0, "0.1", "0.25", "10"]])
    await expect(query(custom, "latency-quantile", 5_000)).rejects.toThrow(/has custom buckets/)
  })
})
