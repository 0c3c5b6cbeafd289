import { createHash } from "node:crypto"
import { describe, expect, it } from "vitest"
import { until } from "../../testing/wait.ts"
import { allToStable } from "../control/table.ts"
import { fetchFrom, pool, rawClient, routeTo, type TestResponse } from "../router.fixture.ts"
import { openSite } from "./site.fixture.ts"

const navigation = { accept: "text/html", "upgrade-insecure-requests": "1", connection: "keep-alive" }
const fromOwnPage = { "sec-fetch-site": "same-origin", referer: "http://shop.example/cart" }
const throughCache = { connection: "close" }
const cookieOf = ({ headers }: TestResponse) => headers["set-cookie"]?.at(-1)?.split(";")[0]

async function openTab(address: string, previous = "", more = {}) {
  const page = await fetchFrom(address, { headers: { ...navigation, cookie: previous, ...more } })
  const cookie = cookieOf(page) ?? previous
  const get = (path: string, headers = {}) => fetchFrom(address, { path, headers: { cookie, ...headers } })
  return {
    page,
    cookie,
    get,
    pool: page.headers["x-immunity-pool"],
    api: async () => (await get("/api")).body,
  }
}

/** A tab that loaded its page from this pool while the traffic was split. */
const tabOn = (address: string, name: string, more = {}) =>
  until(`a page of ${name}`, async () => {
    const tab = await openTab(address, "", more)
    return tab.pool === name && tab
  })

async function siteWithOldTab(more = {}) {
  const site = await openSite()
  await openTab(site.address, "", more)
  await site.shift(50)
  return { ...site, tab: await tabOn(site.address, "r1", more) }
}

describe("while only one release is reachable", () => {
  it("responses are the same as without the protection, whatever cookie the browser has", async () => {
    const { address, shift, promote, tab } = await siteWithOldTab()
    const visit = async () => {
      const responses = [
        (await openTab(address)).page,
        (await openTab(address, tab.cookie)).page,
        await tab.get("/app.js"),
      ]
      return responses.map(({ headers }) => ({ ...headers, date: undefined }))
    }
    await promote(Date.now() - 1)
    const protectedSite = await visit()
    await shift(100, { stable: "r2", skew: undefined as never })
    expect(protectedSite).toEqual(await visit())
  })

  it("pages get the cookie only if the route asks for it", async () => {
    const { address, shift, promote } = await openSite()
    await shift(0, { pinsAtRest: true })
    const tab = await openTab(address, "", throughCache)
    expect(tab.page.headers["cache-control"]).toBe("private, max-age=0")
    await promote(undefined, { pinsAtRest: true })
    expect(await tab.api()).toBe("r1")
  })
})

describe("a shared cache", () => {
  it("stores nothing but fingerprinted files while the traffic is split", async () => {
    const { tab, address } = await siteWithOldTab()
    expect(tab.page.headers["cache-control"]).toBe("private, max-age=0")
    expect((await openTab(address, tab.cookie)).page.headers).not.toHaveProperty("cdn-cache-control")
    expect((await tab.get("/app.js")).headers["cache-control"]).toBe("private, max-age=60")
    expect((await tab.get("/lazy-r3Ab3xYz.js")).headers["cache-control"]).toBe("private")
    expect((await tab.get("/main-r1Ab3xYz.js")).headers["cache-control"]).toBe("public, max-age=600")
  })

  it("stores the new release's responses after the rollout, but not those for an old tab", async () => {
    const { tab, address, promote } = await siteWithOldTab()
    await promote()
    expect(await tab.get("/app.js")).toMatchObject({
      body: "r1",
      headers: { "cache-control": "private, max-age=60" },
    })
    const visitor = await openTab(address)
    expect([visitor.cookie, visitor.page.headers["cdn-cache-control"]]).toEqual(["", "max-age=600"])
    expect(await visitor.get("/app.js")).toMatchObject({
      body: "r2",
      headers: { "cache-control": "max-age=60" },
    })
  })

  it("cannot leave a new page with the old release, even after a restart of the router", async () => {
    const { tab, promote, router } = await siteWithOldTab(throughCache)
    expect(await tab.api()).toBe("r1")
    await promote()
    await router.kill()
    await router.start()
    expect([await tab.api(), (await tab.get("/lazy-r1Ab3xYz.js")).status]).toEqual(["r2", 200])
  })
})

describe("a release without traffic", () => {
  const sha = (text: string) => createHash("sha256").update(text).digest("hex").slice(0, 8)
  const guessable = `immunity-${sha("papi/prod")}=${sha("r1")}`

  it("is out of reach for a cookie that was made up", async () => {
    const { address, promote } = await openSite()
    await promote()
    expect((await fetchFrom(address, { path: "/api", headers: { cookie: guessable } })).body).toBe("r2")
  })

  it("keeps the tabs whose cookie was issued before pools had keys", async () => {
    const { address, promote } = await openSite()
    await promote(undefined, {
      skew: [
        { pool: "r2", key: "new" },
        { pool: "r1", until: Date.now() + 600_000 },
      ],
    })
    expect((await fetchFrom(address, { path: "/api", headers: { cookie: guessable } })).body).toBe("r1")
    expect(await (await openTab(address, guessable)).api()).toBe("r2")
  })

  it.each([
    ["/logo.png", {}],
    ["/private/passport-17.jpg", {}],
    ["/private/users/17", { "sec-fetch-dest": "script" }],
    ["/private/users/17/x-Ab3xYz12.js", {}],
    ["/private/../_next/static/a.js", {}],
  ])("does not serve %s to a client that never used it", async (path, headers) => {
    const { address, promote } = await openSite()
    await promote()
    expect(await fetchFrom(address, { path, headers })).toMatchObject({ status: 404, body: "r2" })
  })

  it("does not run a removed endpoint for a request that claims to be a server action", async () => {
    const { address, promote, r1 } = await openSite()
    await promote()
    const request = { method: "POST", path: "/private", body: "x", headers: { "next-action": "r1" } }
    expect(await fetchFrom(address, request)).toMatchObject({ status: 404, body: "r2" })
    expect(r1.seen.map(({ method }) => method)).toEqual(["GET"])
  })
})

describe("a tab from before the rollout", () => {
  it("stays on the stable release, and after the rollout too", async () => {
    const { address, shift, promote } = await openSite()
    const tab = await openTab(address)
    await shift(99)
    const response = await tab.get("/api", fromOwnPage)
    expect(response.body).toBe("r1")
    await promote()
    expect((await tab.get("/api", { cookie: cookieOf(response) })).body).toBe("r1")
  })

  it("finishes a sign-in that returns by cross-site POST on the stable release", async () => {
    const { address, shift } = await openSite()
    await openTab(address)
    await shift(99)
    const headers = { ...navigation, origin: "http://id.example" }
    expect((await fetchFrom(address, { method: "POST", path: "/api", headers })).body).toBe("r1")
  })

  it("is split like any client if its page is served elsewhere, so that the canary gets traffic", async () => {
    const { address, shift } = await openSite()
    await fetchFrom(address, { path: "/spa/docs", headers: navigation })
    await shift(50)
    const pools = new Set()
    for (let n = 0; n < 10; n++)
      pools.add((await fetchFrom(address, { path: "/api", headers: fromOwnPage })).body)
    expect(pools.size).toBe(2)
  })
})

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

  it("keeps a tab on the previous release until it navigates or the time is over", async () => {
    const { address, router, promote, tab } = await siteWithOldTab()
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
    await shift(99)
    const tab = await tabOn(address, "r2")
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
    const { address, router, shift, tab } = await siteWithOldTab()
    await shift(50, { salt: "next" })
    expect((await openTab(address, tab.cookie)).cookie).not.toContain(tab.cookie.slice(-36))
    await shift(50, { route: "papi/staging" })
    const other = await openTab(await router.address("papi/staging"))
    expect(other.cookie.split("=")[0]).not.toMatch(new RegExp(`^(${tab.cookie.split("=")[0]})?$`))
  })

  it("moves with the update of a service worker, so that its precache comes from the same release", async () => {
    const { promote, tab } = await siteWithOldTab()
    await promote()
    const update = await tab.get("/sw.js", { "service-worker": "script", "sec-fetch-dest": "serviceworker" })
    expect([update.body, (await tab.get("/app.js", { cookie: cookieOf(update) })).body]).toEqual(["r2", "r2"])
  })

  it.each([
    [{ "sec-fetch-site": "none" }, "; Path=/; HttpOnly; SameSite=None; Secure"],
    [{}, "; Path=/; HttpOnly"],
    [{ host: "www.shop.example:8080" }, "; Domain=shop.example; Path=/; HttpOnly"],
    [{ host: "shop.co.uk" }, "; Path=/; HttpOnly"],
  ])("is sent with cross-site requests and to sibling hosts: %o", async (more, attributes) => {
    const { address, shift } = await openSite()
    await shift(50, { hosts: ["www.shop.example", "api.shop.example", "shop.co.uk", "other.co.uk"] })
    const { page, cookie } = await openTab(address, "", more)
    expect(page.headers["set-cookie"]).toEqual([`${cookie}${attributes}`])
  })

  it("lets no 304 confirm the page of another release", async () => {
    const { address, promote } = await openSite()
    const reload = async () => (await openTab(address, "", { "if-none-match": '"same"' })).page
    expect((await reload()).status).toBe(304)
    await promote()
    expect((await reload()).body).toContain("main-r2")
  })

  it("gives a pinned request the full drain time when its pool is released", async () => {
    const { address, router, promote, r1, r2, tab } = await siteWithOldTab()
    const { cookie } = tab
    const before = r1.seen.length
    await promote()
    rawClient(
      address,
      `POST / HTTP/1.1\r\nHost: a\r\nCookie: ${cookie}\r\nNext-Action: r1\r\nContent-Length: 1\r\n\r\n`,
    )
    await until("the request", () => r1.seen.length > before)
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
    expect(await fetchFrom(address, { path: "/none-Ab3xYz12.js" })).toMatchObject({ status: 404, body: "r2" })
    await r1.close()
    expect(await fetchFrom(address, { path: "/lazy-r1Ab3xYz.js" })).toMatchObject({ status: 404, body: "r2" })
    expect(await router.counted("r2", "r2-0")).toMatchObject({ requests: 2, inFlight: 0 })
    expect(await router.counted("r1", "r1-0")).toMatchObject({ requests: 0, inFlight: 0 })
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
    await until("the replay", () => r1.seen.length === 2)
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
    expect([
      response.status,
      r2.seen.length,
      r1.seen.filter(({ method }) => method === "POST").length,
    ]).toEqual([status, 1, replays])
  })
})
