import { describe, expect, it } from "vitest"
import { allToStable } from "../control/table.ts"
import { fetchFrom, pool, rawClient, routeTo, until } from "../router.fixture.ts"
import { openSite } from "./site.fixture.ts"

const navigation = { accept: "text/html", "upgrade-insecure-requests": "1" }

async function openTab(address: string, previous = "", more = {}) {
  const page = await fetchFrom(address, { headers: { ...navigation, cookie: previous, ...more } })
  const cookie = page.headers["set-cookie"]?.[0]?.split(";")[0] ?? previous
  const get = (path: string) => fetchFrom(address, { path, headers: { cookie } })
  return {
    page,
    cookie,
    get,
    pool: page.headers["x-immunity-pool"],
    api: async () => (await get("/api")).body,
  }
}

describe("the release cookie", () => {
  it("keeps browsers on one release across workers, while API clients are split per request", async () => {
    const { address, shift } = await openSite({}, { workers: 2 })
    await shift(50)
    const [browsers, clients] = [new Set(), new Set()]
    for (let n = 0; n < 30; n++) {
      const tab = await openTab(address)
      expect([await tab.api(), (await openTab(address, tab.cookie)).pool]).toEqual([tab.pool, tab.pool])
      const response = await fetchFrom(address, { path: "/api" })
      expect(response.headers["set-cookie"]).toBeUndefined()
      browsers.add(tab.pool)
      clients.add(response.body)
    }
    expect([browsers.size, clients.size]).toEqual([2, 2])
  })

  it("keeps a tab from before the rollout on its release until it navigates or the time is over", async () => {
    const { address, router, promote } = await openSite()
    const tab = await openTab(address)
    await promote()
    await router.kill()
    await router.start()
    expect(await tab.api()).toBe("r1")
    for (const more of [
      { "sec-fetch-dest": "iframe", "sec-fetch-mode": "navigate" },
      { "sec-purpose": "prefetch" },
    ])
      expect(await openTab(address, tab.cookie, more)).toMatchObject({ pool: "r1", cookie: tab.cookie })
    expect(await (await openTab(address, tab.cookie)).api()).toBe("r2")
    await promote(Date.now() - 1)
    expect(await tab.api()).toBe("r2")
    expect((await tab.get("/logo.png")).status).toBe(404)
  })

  it("does not reach a release that was rolled back, and neither does a fallback", async () => {
    const { address, shift, r2 } = await openSite()
    await shift(100)
    const tab = await openTab(address)
    await shift(0)
    expect([await tab.api(), (await tab.get("/lazy-r2Ab3xYz.js")).status]).toEqual(["r1", 404])
    expect(r2.seen).toHaveLength(1)
  })

  it("does not reach a canary after the dead-man switch", () => {
    const pools = [pool("r1", 50, { address: "127.0.0.1:1" }), pool("r2", 50)]
    const table = routeTo(pools, { stable: "r1", skew: [{ pool: "r2" }, { pool: "r1" }] })
    expect(allToStable(table).skew).toEqual([{ pool: "r1" }])
  })

  it("has an id only for one rollout, and a name for each route", async () => {
    const { address, router, shift, promote } = await openSite()
    await shift(100)
    const { cookie } = await openTab(address)
    await shift(100, { salt: "next" })
    expect((await openTab(address, cookie)).cookie).not.toContain(cookie.slice(-36))
    await promote()
    expect((await openTab(address, cookie)).cookie).toBe((await openTab(address)).cookie)
    await shift(100, { route: "papi/staging" })
    expect((await openTab(await router.address("papi/staging"))).cookie).not.toContain(cookie.split("=")[0])
  })

  it("stays out of shared caches, and no 304 confirms the page of another release", async () => {
    const { address, promote } = await openSite()
    const tab = await openTab(address)
    expect(tab.page.headers["cache-control"]).toBe("private, max-age=0")
    const reload = async () => (await openTab(address, tab.cookie, { "if-none-match": '"same"' })).page
    expect(await reload()).toMatchObject({
      status: 304,
      headers: { "cache-control": "public, max-age=0, s-maxage=60" },
    })
    await promote()
    expect((await reload()).body).toContain("main-r2")
  })

  it("gives a pinned request the full drain time when its pool is released", async () => {
    const { address, router, promote, r1, r2 } = await openSite()
    const { cookie } = await openTab(address)
    await promote()
    rawClient(
      address,
      `POST / HTTP/1.1\r\nHost: a\r\nCookie: ${cookie}\r\nNext-Action: r1\r\nContent-Length: 1\r\n\r\n`,
    )
    await until("the request", () => r1.seen.length === 2)
    await new Promise((resolve) => setTimeout(resolve, 1_300))
    await router.route(routeTo([pool("r2", 100, r2)]))
    expect((await router.release("r1-0", 1_000)).body).toMatchObject({ released: false })
    await expect
      .poll(async () => (await router.release("r1-0", 100)).body, { timeout: 20_000 })
      .toEqual({ released: true })
  })
})

describe("a missing asset", () => {
  it.each(["/lazy-r1Ab3xYz.js", "/spa/lazy-r1Ab3xYz.js"])("%s comes from the other release", async (path) => {
    const { address, shift } = await openSite()
    await shift(100)
    expect((await fetchFrom(address, { path })).body).toBe('document.title += "r1"')
  })

  it("gets its own release's 404, counted once, if the other lacks it or is down", async () => {
    const { address, router, shift, r1 } = await openSite()
    await shift(100)
    expect(await fetchFrom(address, { path: "/none.js" })).toMatchObject({ status: 404, body: "r2" })
    await r1.close()
    expect(await fetchFrom(address, { path: "/logo.png" })).toMatchObject({ status: 404, body: "r2" })
    expect(await router.counted("r2", "r2-0")).toMatchObject({ requests: 2, inFlight: 0 })
    expect(await router.counted("r1", "r1-0")).toMatchObject({ requests: 0, inFlight: 0 })
  })

  it("counts against the canary only for its own clients and names without a fingerprint", async () => {
    const { address, router, shift } = await openSite()
    await shift(100)
    const tab = await openTab(address)
    await tab.get("/lazy-r1Ab3xYz.js")
    await fetchFrom(address, { path: "/logo.png" })
    expect((await router.counted("r2", "r2-0")).status["4xx"]).toBe(0)
    expect((await tab.get("/logo.png")).status).toBe(200)
    expect((await router.counted("r2", "r2-0")).status["4xx"]).toBe(1)
  })
})

describe("a server action", () => {
  it.each<Record<string, string>>([{}, { "transfer-encoding": "chunked" }])(
    "is replayed on the release that knows it: %o",
    async (more) => {
      const { address, promote } = await openSite()
      await promote()
      const body = "0123456789".repeat(30_000)
      const response = await fetchFrom(address, {
        method: "POST",
        body,
        headers: { "next-action": "r1", ...more },
      })
      expect(response.body === `r1:${body}`).toBe(true)
    },
  )

  it("is replayed while its body is still arriving", async () => {
    const { address, promote, r1 } = await openSite()
    await promote()
    const client = rawClient(
      address,
      "POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nNext-Action: r1\r\nContent-Length: 4\r\n\r\nab",
    )
    await until("the replay", () => r1.seen.length === 1)
    client.socket.write("cd")
    await client.over
    expect(client.text()).toContain("r1:abcd")
  })

  it.each([
    ["r2", "/gone", 404, 0],
    ["r1", "/crash", 502, 1],
  ])("is not sent again after %s may have run it", async (action, path, status, replays) => {
    const { address, promote, r1, r2 } = await openSite()
    await promote()
    const response = await fetchFrom(address, {
      method: "POST",
      path,
      body: "x",
      headers: { "next-action": action },
    })
    expect([response.status, r2.seen.length, r1.seen.length]).toEqual([status, 1, replays])
  })
})

it("a CDN may cache a public page between rollouts, but not during one", async () => {
  const { address, shift } = await openSite()
  const headers = {
    accept: "text/html",
    "sec-fetch-mode": "navigate",
    "sec-fetch-dest": "document",
    via: "1.1 cdn",
  }
  expect((await fetchFrom(address, { headers })).headers["cache-control"]).toContain("s-maxage")
  await shift(25)
  expect((await fetchFrom(address, { headers })).headers["cache-control"]).toContain("private")
})
