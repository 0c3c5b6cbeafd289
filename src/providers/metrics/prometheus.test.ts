import type { RequestListener } from "node:http"
import { text } from "node:stream/consumers"
import { describe, expect, it } from "vitest"
import { type MetricQuery, NoData } from "../../ports/metrics.ts"
import { serveForTest } from "../../testing/http-server.ts"
import { metricOf } from "../../testing/metric.ts"
import { prometheusMetrics } from "./prometheus.ts"
import { fillIn, measuredBy } from "./promql-query.ts"

const to = 1_700_000_000_000
const from = to - 10_000
const signal = new AbortController().signal

const question = (
  url: string,
  more: { query?: string; instances?: readonly string[]; from?: number } = {},
): MetricQuery => ({
  app: "papi",
  addresses: {},
  metric: metricOf("memory", "gauge", {
    source: { type: "prometheus", url, query: more.query ?? "up" },
    tolerateRatio: 0.2,
  }),
  cohort: { route: "papi/prod", pool: "r7", mirrored: false, instances: more.instances ?? ["papi-prod-7-1"] },
  from: more.from ?? from,
  to,
})

/** A monitoring system with this behaviour. */
const stub = async (behave: RequestListener) => `http://${await serveForTest(behave)}`

const respondingWith = (body: unknown, status = 200, type = "application/json"): Promise<string> =>
  stub((_, response) => {
    response.writeHead(status, { "content-type": type })
    response.end(typeof body === "string" ? body : JSON.stringify(body))
  })

const matrix = (...series: (readonly (readonly [number, string])[])[]) => ({
  status: "success",
  data: { resultType: "matrix", result: series.map((values) => ({ metric: {}, values })) },
})
const now = to / 1_000

describe("a query to Prometheus", () => {
  const queryOf = (query: string, instances: readonly string[]) =>
    fillIn(query, question("http://x", { instances }))

  it("names the cohort's instances and the interval", () => {
    const query = `sum(rate(x{instance=~"\${instance}"}[\${window}]))`
    expect(queryOf(query, ["a-1", "b.2"])).toBe(`sum(rate(x{instance=~"(?:a-1|b[.]2)"}[10s]))`)
  })

  it("turns an instance equality matcher into a match on any instance", () => {
    expect(queryOf(`x{instance="\${instance}"} - x{instance != '\${instance}'}`, ["a", "b"])).toBe(
      `x{instance=~"(?:a|b)"} - x{instance !~ '(?:a|b)'}`,
    )
  })

  it("applies text around the placeholder to each instance", () => {
    expect(queryOf(`x{instance="\${instance}:9090"}`, ["a", "b"])).toBe(`x{instance=~"(?:a|b):9090"}`)
    expect(queryOf(`x{instance="\${instance}:9090"}`, ["a"])).toBe(`x{instance=~"a:9090"}`)
  })

  it("rejects an instance id that could change the query", () => {
    for (const id of ['a"} or vector(1) #', "a|b", "a\\", "", "a b", `\${window}`])
      expect(() => queryOf(`x{instance="\${instance}"}`, [id])).toThrow(
        /contains characters that are unsafe in a query/,
      )
  })

  it("returns the metric's unit unless the query computes another", () => {
    const memory = `process_resident_memory_bytes{instance="\${instance}"}`
    const times = `sum by (le, instance) (increase(took_ms_bucket{instance="\${instance}"}[\${window}]))`
    for (const query of [memory, `avg without (pod) (${memory})`, `max_over_time(${memory}[\${window}])`])
      expect(measuredBy(query), query).toBe("process_resident_memory_bytes")
    expect(measuredBy(times)).toBe("took_ms_bucket")
    for (const query of [
      `${memory} / 1024`,
      `${memory} / limit_bytes`,
      `count(${memory})`,
      `deriv(${memory}[1m])`,
    ])
      expect(measuredBy(query), query).toBe("")
  })

  it("finds a bound however it is stored", () => {
    const bound = (text: string) => queryOf(`x_bucket{le${text}}`, ["a"]).slice("x_bucket{le".length, -1)
    expect(bound('="1"')).toBe('=~"1|1[.]0"')
    expect(bound('="1.0"')).toBe('=~"1[.]0|1"')
    expect(bound(' != "2.50"')).toBe(' !~ "2[.]50|2[.]5"')
    expect(bound('=~"0.5|1"')).toBe('=~"0[.]5|1|1[.]0"')
    expect(bound("='1000000'")).toBe("=~'1000000|1000000[.]0|1e[+]06'")
    for (const text of ['="+Inf"', '=~".+"', '!~"1|x"', '=""']) expect(bound(text)).toBe(text)
  })

  it("queries the end of the interval, or every 15s of a long one, and nothing older", async () => {
    const forms: (readonly [string | undefined, URLSearchParams])[] = []
    const url = await stub(async (req, res) => {
      forms.push([req.url, new URLSearchParams(await text(req))])
      res.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(matrix([[now, "1"]])))
    })
    await prometheusMetrics().observe(question(`${url}/prom/`), signal)
    await prometheusMetrics().observe(question(`${url}/prom`, { from: to - 40_000 }), signal)
    const names = ["time", "start", "end", "step", "lookback_delta", "max_lookback"]
    expect(forms.map(([path, form]) => [path, ...names.map((name) => form.get(name))])).toEqual([
      ["/prom/api/v1/query", "1700000000", null, null, null, "60s", "60s"],
      ["/prom/api/v1/query_range", null, "1699999970", "1700000000", "15", "80s", "80s"],
    ])
  })
})

describe("a response from Prometheus", () => {
  const observed = async (body: unknown) =>
    prometheusMetrics().observe(question(await respondingWith(body)), signal)

  it("separates instances only if every series belongs to exactly one", async () => {
    const levels = (...labels: Record<string, string>[]) =>
      respondingWith({
        status: "success",
        data: {
          resultType: "matrix",
          result: labels.map((metric) => ({ metric, values: [[now, "2"]] })),
        },
      })
    const instancesIn = async (url: string) => {
      const queryOf = { instances: ["papi-prod-7-1", "papi-prod-7-10"] }
      const seen = await prometheusMetrics().observe(question(url, queryOf), signal)
      return seen?.kind === "gauge" ? seen.instances?.map(({ id }) => id) : undefined
    }
    const [one, ten] = [{ instance: "papi-prod-7-1:9090" }, { pod: "papi-prod-7-10" }]
    expect(await instancesIn(await levels(one, ten))).toEqual(["papi-prod-7-1", "papi-prod-7-10"])
    expect(await instancesIn(await levels(one, { job: "papi" }))).toBeUndefined()
    expect(await instancesIn(await levels({ ...one, ...ten }))).toBeUndefined()
    expect(await instancesIn(await levels({}))).toBeUndefined()
  })

  it("is reported in MB where its metric counts bytes, so that limits mean the same as for any other source", async () => {
    const queryOf = question(await respondingWith(matrix([[now, String(3 * 1024 ** 2)]])))
    const source = { ...queryOf.metric.source, query: `max(rss_bytes{instance="\${instance}"})` }
    const metric = { ...queryOf.metric, source } as MetricQuery["metric"]
    expect(await prometheusMetrics().observe({ ...queryOf, metric }, signal)).toMatchObject({ values: [3] })
  })

  it("becomes one value per series and step", async () => {
    expect(
      await observed(
        matrix(
          [
            [now - 5, "1"],
            [now, "2.5"],
          ],
          [[now, "-3e2"]],
        ),
      ),
    ).toEqual({
      kind: "gauge",
      values: [1, 2.5, -300],
    })
    const vector = {
      resultType: "vector",
      result: [{ metric: {}, value: [now, "7"] }],
    }
    expect(await observed({ status: "success", data: vector })).toEqual({ kind: "gauge", values: [7] })
    const scalar = { resultType: "scalar", result: [now, "8"] }
    expect(await observed({ status: "success", data: scalar })).toEqual({ kind: "gauge", values: [8] })
  })

  const nothing: Record<string, readonly [body: unknown, why: string]> = {
    "no series": [matrix(), "the query matches no series"],
    "a series without values": [matrix([]), "the query matches no series"],
    NaN: [matrix([[now, "NaN"]]), 'its value is "NaN", which is not a number'],
    infinities: [matrix([[now, "+Inf"]], [[now, "-Inf"]]), 'its value is "+Inf", which is not a number'],
    "a number too large to be one": [matrix([[now, "1e999"]]), 'its value is "1e999", which is not a number'],
    "an empty text": [matrix([[now, ""]]), 'its value is "", which is not a number'],
    "a stale sample": [matrix([[now - 21, "1"]]), "its values are from 2023-11-14T22:12:59.000Z, not from"],
    "a sample of the future": [matrix([[now + 11, "1"]]), "its values are from 2023-11-14T22:13:31.000Z"],
    "only a part, as VictoriaMetrics says": [
      { ...matrix([[now, "1"]]), isPartial: true },
      "the response is incomplete: part of its storage did not respond",
    ],
    "only a part, as Thanos says": [
      { ...matrix([[now, "1"]]), warnings: ["receive series from store-1: deadline exceeded"] },
      "the response is incomplete: receive series from store-1: deadline exceeded",
    ],
  }
  for (const [what, [body, why]] of Object.entries(nothing))
    it(`reports no data with a reason when it contains ${what}`, async () => {
      const queryOf = observed(body)
      await expect(queryOf).rejects.toThrow(`returned no data for memory: up: ${why}`)
      await expect(queryOf).rejects.toBeInstanceOf(NoData)
    })

  it("may begin with a byte order mark", async () => {
    expect(await observed(`\uFEFF${JSON.stringify(matrix([[now, "1"]]))}`)).toMatchObject({ values: [1] })
  })

  it("counts with a warning that is about the query alone", async () => {
    const warned = { ...matrix([[now, "1"]]), warnings: ["PromQL warning: metric might not be a counter"] }
    expect(await observed(warned)).toMatchObject({ values: [1] })
  })

  it("keeps valid samples among invalid ones", async () => {
    expect(await observed(matrix([[now, "NaN"]], [[now, "1e308"]]))).toEqual({
      kind: "gauge",
      values: [1e308],
    })
  })

  it("is no data for an empty cohort, without a query", async () => {
    const url = await stub(() => expect.unreachable("it was asked"))
    expect(await prometheusMetrics().observe(question(url, { instances: [] }), signal)).toBeUndefined()
  })

  const wrong: Record<string, readonly [body: unknown, said: RegExp]> = {
    "an empty body": ["", /is not JSON/],
    "half a body": ['{"status":"succ', /is not JSON/],
    "another object": [{}, /refused the query/],
    "a list": [[], /not in the Prometheus API format; check the source's url/],
    "no data": [{ status: "success" }, /has no data/],
    text: [{ status: "success", data: { resultType: "string", result: [now, "x"] } }, /returns a string/],
    "no list": [{ status: "success", data: { resultType: "matrix", result: {} } }, /no list of results/],
    "a series that is none": [
      { status: "success", data: { resultType: "matrix", result: [7] } },
      /malformed series/,
    ],
    "a bare number": [
      { status: "success", data: { resultType: "matrix", result: [{ values: [1] }] } },
      /malformed sample/,
    ],
    "an error": [{ status: "error", error: "parse error: unexpected" }, /refused the query: parse error/],
  }
  for (const [what, [body, message]] of Object.entries(wrong))
    it(`is rejected, and reports why, when it is ${what}`, async () => {
      await expect(observed(body)).rejects.toThrow(message)
      await expect(observed(body)).rejects.toThrow(
        /^Prometheus at 127\.0\.0\.1:\d+ returned no data for memory: /,
      )
    })
})

describe("a misbehaving Prometheus is reported as an error", () => {
  const query = (url: string, on = signal, timeoutMs = 30_000) =>
    prometheusMetrics({ timeoutMs, responseBytes: 100_000 }).observe(question(url), on)

  it("returns 500 or 503", async () => {
    await expect(query(await respondingWith("oh no", 500, "text/plain"))).rejects.toThrow(
      /it returned HTTP 500$/,
    )
    await expect(query(await respondingWith({ status: "error", error: "overloaded" }, 503))).rejects.toThrow(
      /503: overloaded/,
    )
  })

  it("returns 200 with a page", async () => {
    await expect(query(await respondingWith("<html>log in</html>", 200, "text/html"))).rejects.toThrow(
      /expected a JSON response.*text\/html/,
    )
  })

  it("sends it elsewhere", async () => {
    const there = await respondingWith(matrix([[now, "1"]]))
    const here = await stub((_, response) => response.writeHead(307, { location: there }).end())
    await expect(query(here)).rejects.toThrow(/it returned HTTP 307/)
  })

  it("returns an oversized response", async () => {
    await expect(query(await respondingWith(matrix([[now, "1".repeat(200_000)]])))).rejects.toThrow(
      /larger than 100,000 bytes/,
    )
    const endless = await stub((_, response) => {
      response.writeHead(200, { "content-type": "application/json" })
      const more = (): void => {
        while (!response.destroyed && response.write(" ".repeat(10_000)));
        if (!response.destroyed) response.once("drain", more)
      }
      more()
    })
    await expect(query(endless)).rejects.toThrow(/larger than 100,000 bytes/)
  })

  it("hangs or responds too slowly", async () => {
    await expect(query(await stub(() => {}), signal, 1_000)).rejects.toThrow(/timed out after 1s/)
    const dripping = await stub((_, response) => {
      response.writeHead(200, { "content-type": "application/json" })
      const timer = setInterval(() => response.write(" "), 50)
      response.once("close", () => clearInterval(timer))
    })
    await expect(query(dripping, signal, 1_000)).rejects.toThrow(/timed out after 1s/)
  })

  it("is unreachable or closes the connection", async () => {
    await expect(query("http://127.0.0.1:1")).rejects.toThrow(/ECONNREFUSED/)
    await expect(query(await stub((request) => request.socket.destroy()))).rejects.toThrow(
      /returned no data for memory: ./,
    )
  })

  it("is disconnected when the caller cancels", async () => {
    const abort = new AbortController()
    const queryOf = query(await stub(() => abort.abort()), abort.signal)
    await expect(queryOf).rejects.toThrow(/cancelled/)
  })

  it("has an invalid URL or one with credentials", async () => {
    await expect(query("ftp://example.com")).rejects.toThrow(/must start with http:\/\/ or https:\/\//)
    await expect(query("prometheus:9090")).rejects.toThrow(/must start with http:\/\/ or https:\/\//)
    await expect(query("http://eva:hunter2@example.com")).rejects.toThrow(/^(?!.*hunter2).*credentials/)
  })
})
