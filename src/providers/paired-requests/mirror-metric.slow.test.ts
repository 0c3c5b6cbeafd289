import type { IncomingMessage } from "node:http"
import { afterEach, describe, expect, it } from "vitest"
import type { MirroredRequest } from "../../core/responses/copied.ts"
import { errorText } from "../../lib/error-text.ts"
import { serveForTest } from "../../testing/http-server.ts"
import { metricOf } from "../../testing/metric.ts"
import { responsesMetrics } from "./mirror-metric.ts"

const requests: IncomingMessage[] = []

const instance = (body: () => unknown): Promise<string> =>
  serveForTest((request, response) => {
    requests.push(request)
    response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(body()))
  })

const source = responsesMetrics()

const observe = (
  candidate: string,
  stable: readonly string[],
  copied: readonly MirroredRequest[] = [],
  query: readonly string[] = ["/items/1"],
  app = "papi",
) =>
  source.observe(
    {
      app,
      metric: metricOf("answers", "answers", { source: { type: "answers", ask: query, accept: [] } }),
      cohort: { route: "papi/prod", pool: "r2", mirrored: true, instances: ["papi-r2-1"] },
      addresses: { "papi-r2-1": candidate },
      against: Object.fromEntries(stable.map((address, i) => [`papi-r1-${i + 1}`, address])),
      copied,
      from: 0,
      to: 1_000,
    },
    AbortSignal.timeout(30_000),
  )

const copy = (target: string, headers: Readonly<Record<string, string>> = {}, method = "GET") => ({
  at: 1,
  method,
  target,
  headers: { host: "papi.example", ...headers },
})

afterEach(() => {
  requests.length = 0
})

describe("response comparison", () => {
  it("detects missing fields and changed content, and ignores volatile values", async () => {
    const good = () => ({ price: 42, tax: 8, at: Math.random() })
    const bad = () => ({ price: -1, at: Math.random() })
    const seen = await observe(await instance(bad), [await instance(good), await instance(good)])
    if (seen?.kind !== "answers") throw new Error("no comparison")
    // On a busy machine, a round ends before all requests were sent.
    const raw = seen.compared
    expect(raw).toBeGreaterThan(0)
    expect(raw).toBeLessThanOrEqual(20)
    expect(seen.paths.toSorted((a, b) => a.path.localeCompare(b.path))).toMatchObject([
      { endpoint: "GET /items/:id", path: "body.price", structural: false, raw, noise: 0 },
      { endpoint: "GET /items/:id", path: "body.tax", structural: true, raw, noise: 0 },
    ])
    expect(seen.paths.find(({ structural }) => structural)?.confirmed).toBeGreaterThan(0)
    expect(requests.every(({ method }) => method === "GET")).toBe(true)
    expect(Object.keys(requests[0]?.headers ?? {}).sort()).toEqual([
      "accept",
      "connection",
      "host",
      "user-agent",
      "x-mirror",
    ])
  })

  it("replays identical requests without credentials to all three instances", async () => {
    const real = [copy("/a?x=1", { accept: "text/plain" }), copy("/b", {}, "HEAD"), copy("/c")]
    const good = () => ({ price: 42 })
    const seen = await observe(
      await instance(() => ({ price: 43 })),
      [await instance(good), await instance(good)],
      real,
      [],
    )
    expect(seen).toMatchObject({ compared: 3 })
    if (seen?.kind !== "answers") throw new Error("no comparison")
    expect(seen.paths.map(({ endpoint, path, raw }) => [endpoint, path, raw])).toEqual([
      ["GET /a", "body.price", 1],
      ["GET /c", "body.price", 1],
    ])
    expect(requests.map(({ method, url }) => `${method} ${url}`).toSorted()).toEqual(
      ["GET /a?x=1", "GET /c", "HEAD /b"].flatMap((one) => [one, one, one]),
    )
    expect(
      requests.every(({ headers }) => headers.host === "papi.example" && headers["x-mirror"] === "1"),
    ).toBe(true)
    const first = requests.filter(({ url }) => url === "/a?x=1")
    expect(first.map(({ headers }) => headers.accept)).toEqual(Array(3).fill("text/plain"))
  })

  it("starts with one request, runs at most four concurrently, and reports in order", async () => {
    let [underWay, max] = [0, 0]
    const candidate = await serveForTest((request, response) => {
      requests.push(request)
      max = Math.max(max, ++underWay)
      setTimeout(() => {
        underWay--
        response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify({ price: 1 }))
      }, 20)
    })
    const good = () => ({ price: 42 })
    const names = Array.from({ length: 20 }, (_, n) => `/${"abcdefghijklmnopqrst"[n]}`)
    const stable = [await instance(good), await instance(good)]
    const seen = await observe(
      candidate,
      stable,
      names.map((name) => copy(name)),
      [],
    )
    if (seen?.kind !== "answers") throw new Error("no comparison")
    expect(max).toBeLessThanOrEqual(4)
    expect(seen.paths.map(({ endpoint }) => endpoint)).toEqual(
      names.slice(0, seen.compared).map((name) => `GET ${name}`),
    )
  })

  it("compares nothing without requests", async () => {
    const seen = await observe(await instance(() => 1), [await instance(() => 1)], [], [])
    expect(seen).toEqual({ kind: "answers", compared: 0, paths: [] })
  })

  it("limits the requests per round and tracks at most 100 endpoints", async () => {
    const other = await instance(() => ({ price: Math.random() }))
    const same = await instance(() => ({ price: 1 }))
    const names = new Set<string>()
    for (let round = 0; round < 60 && !names.has("GET (others)"); round++) {
      const many = Array.from({ length: 30 }, (_, n) =>
        copy(`/page-${String.fromCharCode(97 + (round % 26), 97 + (n % 26))}`),
      )
      const seen = await observe(other, [same, same], many, [])
      if (seen?.kind !== "answers") throw new Error("no comparison")
      expect(seen.compared).toBeLessThanOrEqual(20)
      for (const { endpoint } of seen.paths) names.add(endpoint)
    }
    expect(names.size).toBeLessThanOrEqual(101)
    expect(names).toContain("GET (others)")
  })

  it("backs off from overloaded stable instances", async () => {
    const slow = await serveForTest(() => undefined)
    const candidate = await instance(() => ({}))
    const why = async () => {
      try {
        await observe(candidate, [slow, slow], [], ["/"], "busy")
        return "it was compared"
      } catch (error) {
        return errorText(error)
      }
    }
    const rounds = [await why(), await why(), await why()]
    expect(rounds[0]).toMatch(/no request received a response from both the /)
    expect(rounds[2]).toMatch(/response comparison resumes in \d+s/)
    expect(requests).toHaveLength(3)
  })

  it("counts a stall as one slow response and limits concurrency per instance to four", async () => {
    let [underWay, max, stalledUntil] = [0, 0, 0]
    const stable = await serveForTest((_, response) => {
      max = Math.max(max, ++underWay)
      if (underWay === 4 && stalledUntil === 0) stalledUntil = performance.now() + 800
      setTimeout(
        () => {
          underWay--
          response.writeHead(200, { "content-type": "application/json" }).end("{}")
        },
        Math.max(10, stalledUntil - performance.now()),
      )
    })
    const candidate = await instance(() => ({}))
    const many = Array.from({ length: 20 }, (_, n) => copy(`/${n}`))
    for (let round = 0; round < 2; round++)
      expect(await observe(candidate, [stable], many, [], "stalled")).toMatchObject({ kind: "answers" })
    expect(max).toBeLessThanOrEqual(4)
  })

  it("loses only one round when its helper process is killed", async () => {
    const [a, b] = [await instance(() => ({})), await instance(() => ({}))]
    await observe(a, [b], [], ["/"])
    const first = source.pid()
    if (first === undefined) throw new Error("no process")
    expect(first).not.toBe(process.pid)
    const lost = observe(a, [b], [], ["/"])
    process.kill(first, "SIGKILL")
    await expect(lost).rejects.toThrow(/exited \(SIGKILL\)/)
    expect(await observe(a, [b], [], ["/"])).toMatchObject({ kind: "answers", paths: [] })
    expect(source.pid()).not.toBe(first)
  })

  it("sends each request twice if there is only one stable instance", async () => {
    const same = () => ({ price: 42 })
    const seen = await observe(await instance(same), [await instance(same)])
    if (seen?.kind !== "answers") throw new Error("no comparison")
    expect(seen.paths).toEqual([])
    expect(requests).toHaveLength(3 * seen.compared)
  })

  it("reports unresponsive instances, and has no data without instances", async () => {
    const gone = "127.0.0.1:1"
    await expect(observe(gone, [await instance(() => ({}))])).rejects.toThrow(
      /no request received a response from both the /,
    )
    expect(await observe(gone, [])).toBeUndefined()
  })
})
