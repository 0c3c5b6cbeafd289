import { describe, expect, it } from "vitest"
import type { Stats } from "../../protocol/router.ts"
import { until } from "../../testing/wait.ts"
import {
  fetchFrom,
  inFrontOf,
  instance,
  pool,
  rawClient,
  routeTo,
  type TestRouter,
} from "../router.fixture.ts"
import { openSite } from "../skew/site.fixture.ts"
import { SplitCounters } from "./split-counters.ts"

const application = () =>
  instance(({ url = "" }, response) => {
    if (url.endsWith("hang")) return
    if (url.endsWith("break")) return void response.write("[", () => response.destroy())
    if (url.endsWith("astray")) return void response.writeHead(302, { location: "/missing" }).end()
    if (url.endsWith("loop")) return void response.writeHead(302, { location: url }).end()
    response
      .writeHead(url.startsWith("/missing") ? 404 : 200, { "content-type": "application/json" })
      .end("x".repeat(100))
  })

/** Counts by endpoint, of both pools together. */
async function countsOf(router: TestRouter) {
  const { routes } = (await router.stats()) as unknown as Stats
  const sum: Record<string, Record<string, number>> = {}
  for (const endpoints of Object.values(routes["papi/prod"]?.endpoints ?? {}))
    for (const [name, counts] of Object.entries(endpoints))
      for (const [feature, n] of Object.entries(counts))
        sum[name] = { ...sum[name], [feature]: (sum[name]?.[feature] ?? 0) + n }
  return sum
}

describe("counting by endpoint", () => {
  it("records outcomes while traffic is split", async () => {
    const backend = await application()
    const { router, address } = await inFrontOf([backend], { patience: 1_000 })
    for (let i = 0; i < 30; i++)
      for (const path of ["/items/1", "/missing"]) await fetchFrom(address, { path })
    expect(await countsOf(router)).toEqual({})

    await router.route(routeTo([pool("r1", 50, backend), pool("r2", 50, await application())]))
    for (const path of ["/items/2?token=a", "/items/3", "/items/4?loop", "/items/5?break", "/missing"])
      await fetchFrom(address, { path }).catch(() => undefined)
    rawClient(address, "GET /items/6?hang HTTP/1.1\r\nHost: a\r\n\r\n")
    await until("the hanging request", async () => (await countsOf(router))["GET /items/:id"]?.hanging)
    expect(await countsOf(router)).toEqual({
      "GET /items/:id": expect.objectContaining({
        "status:200": 2,
        "bytes:7": 2,
        "type:JSON": 2,
        loop: 1,
        failed: 1,
      }),
    })
  })

  it("attributes a 404 to the endpoint that redirected there", async () => {
    const { router, address } = await inFrontOf([await application()])
    await fetchFrom(address)
    await router.route(routeTo([pool("r2", 50, await application()), pool("r3", 50, await application())]))
    for (let i = 0; i < 20; i++)
      for (const path of ["/?astray", "/missing"]) await fetchFrom(address, { path })
    const counts = (await countsOf(router))["GET /"]
    expect(counts?.["target:missing"]).toBeGreaterThan(0)
    expect(counts).not.toHaveProperty("target:found")
  })

  it.each([
    [404, "target:missing"],
    [200, "target:found"],
  ])("follows a canary's redirects on the canary, which returns %i", async (status, feature) => {
    const baseline = await instance(({ url }, response) => response.writeHead(url === "/" ? 200 : 404).end())
    const canary = await instance(({ url }, response) =>
      response.writeHead(url === "/" ? 302 : status, { location: "/new" }).end(),
    )
    const { router, address } = await inFrontOf([baseline])
    for (let i = 0; i < 5; i++) await fetchFrom(address)
    await router.route(routeTo([pool("r1", 75, baseline), pool("r2", 25, canary)]))
    for (let redirects = 0; redirects < 10; ) {
      if ((await fetchFrom(address)).status !== 302) continue
      redirects += 1
      await fetchFrom(address, { path: "/new" })
    }
    expect((await countsOf(router))["GET /"]).toMatchObject({ [feature]: 9, "target:missing-elsewhere": 1 })
  })

  it("adds up the counts of several workers", async () => {
    const { router, address } = await inFrontOf([await application()], {}, { workers: 2 })
    await router.route(routeTo([pool("r2", 50, await application()), pool("r3", 50, await application())]))
    await Promise.all(
      Array.from({ length: 4 }, async () => {
        for (let i = 0; i < 25; i++) await fetchFrom(address)
      }),
    )
    // The first requests of each worker teach it the template.
    expect((await countsOf(router))["GET /"]?.["status:200"]).toBeGreaterThanOrEqual(92)
  })

  it("counts an asset that the canary lost once per browser", async () => {
    const { address, router, shift } = await openSite()
    await fetchFrom(address, { path: "/logo.png" })
    await shift(99)
    const cookie = await until("a page of the canary", async () => {
      const { headers } = await fetchFrom(address, {
        headers: { accept: "text/html", "sec-fetch-mode": "navigate", "sec-fetch-dest": "document" },
      })
      return headers["x-immunity-pool"] === "r2" && String(headers["set-cookie"]).split(";")[0]
    })
    for (let i = 0; i < 5; i++)
      expect((await fetchFrom(address, { path: "/logo.png", headers: { cookie } })).status).toBe(404)
    expect((await countsOf(router))["GET /*.png"]).toEqual({ "status:404": 1, prompt: 1 })
  })
})

it.each([
  ["no error at a long poll", "/poll?hang", 0],
  ["an error at an endpoint that always responded promptly", "/items/1?hang", 1],
])("a client that gives up waiting is %s", async (_, path, timeout) => {
  const backend = await application()
  const { router, address } = await inFrontOf([backend], { patience: 700 })
  for (let i = 0; i < 60; i++) await fetchFrom(address, { path: "/items/1" })
  const client = rawClient(address, `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`)
  await new Promise((resolve) => setTimeout(resolve, 1_500))
  client.socket.resetAndDestroy()
  await until("its end", async () => (await router.counted("r1", "r1-0")).inFlight === 0)
  expect(await router.counted("r1", "r1-0")).toMatchObject({ aborted: 1 - timeout, errors: { timeout } })
})

it.each<[number, Record<string, number>, string]>([
  [200, {}, "target:found"],
  [404, {}, "target:missing-elsewhere"],
  [404, { "target:missing": 1 }, "target:missing"],
  [404, { "target:missing": 1, "target:found": 1 }, "target:missing-elsewhere"],
])("a redirect that gets %i from the other release, after %j, counts as %s", (status, before, feature) => {
  const split = new SplitCounters([], 1)
  const from = { ...before }
  split.addRedirect("r2", "/new", from)
  split.countRedirectTarget("r1", "/new", status)
  expect(from).toEqual({ ...before, [feature]: (before[feature] ?? 0) + 1 })
})
