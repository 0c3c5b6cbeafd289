import { text } from "node:stream/consumers"
import { gzipSync } from "node:zlib"
import { describe, expect, it } from "vitest"
import type { RouteTable } from "../../protocol/route-table.ts"
import type { Stats } from "../../protocol/router.ts"
import { until } from "../../testing/wait.ts"
import { fetchFrom, instance, pool, routeTo, TestRouter } from "../router.fixture.ts"
import { operationsInBody } from "./operations.ts"

/** The canary r2 has lost `price`, and has moved /old to /new. */
const release = (name: string) =>
  instance(async (request, response) => {
    const { url = "" } = request
    await text(request)
    if (url === "/account") return void response.writeHead(401).end()
    if (url === "/old" && name === "r2") return void response.writeHead(301, { location: "/new" }).end()
    if (url === "/gone" && name === "r2") return void response.writeHead(301, { location: "/" }).end()
    if (url === "/new" && name === "r1") return void response.writeHead(404).end()
    if (url.endsWith(".js") && name === "r2") return void response.writeHead(404).end()
    if (url.endsWith(".js"))
      return void response.writeHead(200, { "content-type": "text/javascript" }).end("run()")
    if (request.headers.accept === "text/html")
      return void response.writeHead(200, { "content-type": "text/html" }).end("<p>Shop")
    const item = { customer: "Ana", price: name === "r1" ? 5 : undefined }
    const body = url.startsWith("/trpc/") ? [{ result: 1 }, item] : item
    response
      .writeHead(200, { "content-type": "application/json", "content-encoding": "gzip" })
      .end(gzipSync(JSON.stringify(body)))
  })

async function openShop(more: Partial<RouteTable> = {}) {
  const router = await TestRouter.open()
  const [r1, r2] = [await release("r1"), await release("r2")]
  const shift = (weight: number, canary = "r2") =>
    router.route(
      routeTo([pool("r1", 100 - weight, r1), pool(canary, weight, r2)], {
        stable: "r1",
        skew: [{ pool: canary }, { pool: "r1" }],
        inspect: ["visitors", "content", "protection"],
        ...more,
      }),
    )
  await shift(50)
  const address = await router.address()
  const stats = async () => ((await router.stats()) as unknown as Stats).routes["papi/prod"]?.endpoints ?? {}
  const total = async (endpoint: string, feature: string) =>
    Object.values(await stats()).reduce((sum, counts) => sum + (counts[endpoint]?.[feature] ?? 0), 0)
  function browser() {
    let cookie = ""
    const send = async (method: string, path: string, headers: object, body?: string) => {
      const response = await fetchFrom(address, { method, path, body, headers: { cookie, ...headers } })
      cookie = response.headers["set-cookie"]?.[0]?.split(";")[0] ?? cookie
      return response
    }
    const inner = { referer: `http://${address}/`, "sec-fetch-site": "same-origin" }
    const page = { accept: "text/html", "sec-fetch-dest": "document" }
    return {
      arrive: (path = "/") => send("GET", path, page),
      follow: (path: string) => send("GET", path, { ...page, ...inner }),
      loadScript: (from: string) =>
        send("GET", "/assets/app-BxK3q9ab.js", {
          "sec-fetch-dest": "script",
          referer: `http://${address}${from}`,
        }),
      post: (path: string, body = "") => send("POST", path, inner, body),
    }
  }
  for (let i = 0; i < 4; i++)
    for (const path of ["/", "/checkout", "/login", "/graphql", "/item", "/old", "/gone"])
      await fetchFrom(address, { path })
  return { address, shift, stats, total, browser }
}

describe("build output that only the previous release has", () => {
  const missesAfter = async (from: string) => {
    const { browser, stats } = await openShop()
    for (let i = 0; i < 30; i++) {
      const visitor = browser()
      await visitor.arrive("/item?id=1")
      expect((await visitor.loadScript(from)).status).toBe(200)
    }
    const { r2 = {} } = await stats()
    return { misses: r2["GET /assets/*.js"]?.["missing-file"] ?? 0, pages: r2["*"]?.["visit:began"] }
  }

  it("counts against the release whose own page uses it", async () => {
    const { misses, pages } = await missesAfter("/item?id=1")
    expect(misses).toBeGreaterThan(0)
    // The first requests only teach the router the endpoint's name.
    expect(pages).toBeLessThanOrEqual(misses + 3)
  })

  it("does not count for another tab's page", async () => {
    expect((await missesAfter("/checkout")).misses).toBe(0)
  })
})

describe("visits", () => {
  it("count each visitor once for each endpoint", async () => {
    const { browser, total } = await openShop()
    for (let i = 0; i < 10; i++) {
      const visitor = browser()
      await visitor.arrive()
      for (let times = 0; times < i % 3; times++) await visitor.post("/checkout")
    }
    expect(await total("*", "visit:began")).toBe(10)
    expect(await total("GET /", "visit:landed")).toBe(10)
    expect(await total("POST /checkout", "visit:write")).toBe(6)
    expect(await total("POST /checkout", "visit:again")).toBe(3)
  })

  it("do not count if they began before the rollout or at another weight", async () => {
    const { browser, shift, total } = await openShop()
    const [earlier, atOtherWeight] = [browser(), browser()]
    await earlier.follow("/")
    await earlier.post("/checkout")
    await atOtherWeight.arrive()
    await shift(60)
    await atOtherWeight.follow("/")
    await atOtherWeight.post("/checkout")
    expect([await total("*", "visit:began"), await total("POST /checkout", "visit:write")]).toEqual([1, 0])
  })

  it("do not begin while the canary's traffic ramps up", async () => {
    const { browser, shift, total } = await openShop({ slowStart: 600_000 })
    await shift(50, "r3")
    await browser().arrive()
    expect(await total("GET /", "status:200")).toBe(1)
    expect(await total("*", "visit:began")).toBe(0)
  })

  it("show a sign-in that leads back to its form", async () => {
    const { browser, total } = await openShop()
    for (const next of ["/login", "/"]) {
      const visitor = browser()
      await visitor.arrive("/login")
      await visitor.post("/login")
      await visitor.follow(next)
    }
    expect([await total("POST /login", "visit:write"), await total("POST /login", "visit:again")]).toEqual([
      2, 1,
    ])
  })

  it("stay on the release that redirected them, and a moved page is no failure", async () => {
    const { browser, total } = await openShop()
    for (let i = 0; i < 30; i++) {
      await browser().arrive("/")
      const visitor = browser()
      if ((await visitor.arrive("/old")).status === 301)
        expect((await visitor.arrive("/new")).status).toBe(200)
      await browser().arrive("/gone")
    }
    expect(await total("GET /old", "moved")).toBeGreaterThan(0)
    expect(await total("GET /gone", "status:301")).toBeGreaterThan(await total("GET /gone", "moved"))
  })
})

describe("samples", () => {
  const graphql = { method: "POST", path: "/graphql", body: '{"query":"query Item { price }"}' }

  it.each([
    ["GET /item", { path: "/item" }],
    ["GET /trpc/item.byId", { path: "/trpc/ping,item.byId?batch=1" }],
  ])("report a lost field of %s, and no other name or value", async (endpoint, request) => {
    const { address, stats } = await openShop()
    await until("the lost field", async () => {
      await fetchFrom(address, request)
      return (await stats()).r2?.[endpoint]?.["trait:field:body.price=absent"]
    })
    expect((await stats()).r1?.[endpoint]?.["trait:field:body.price=number"]).toBeGreaterThanOrEqual(6)
    expect(JSON.stringify(await stats())).not.toMatch(/customer|Ana/)
  })

  it("belong to the operation of a GraphQL request", async () => {
    const { address, total } = await openShop()
    for (let i = 0; i < 10; i++) await fetchFrom(address, graphql)
    expect([
      await total("POST /graphql", "status:200"),
      await total("POST /graphql#Item", "status:200"),
    ]).toEqual([2, 8])
  })

  it("of refused anonymous requests have a total of their own", async () => {
    const { address, total } = await openShop()
    for (let i = 0; i < 3; i++)
      await fetchFrom(address, { path: "/account", headers: { authorization: "a" } })
    const before = await total("*", "examined:access")
    for (const headers of [{}, {}, { authorization: "a" }, { cookie: "sid=a" }] as Record<string, string>[])
      for (const path of ["/item", "/account"]) await fetchFrom(address, { method: "HEAD", path, headers })
    expect(await total("*", "examined:access")).toBe(before + 2)
  })

  it("are not taken, nor visits followed, unless the table asks for it", async () => {
    const { browser, stats } = await openShop({ inspect: [] })
    await browser().arrive()
    expect(JSON.stringify(await stats())).not.toMatch(/visit|examined/)
  })
})

it.each([
  [{ query: "mutation Pay($id: ID) { pay }" }, "Pay", true],
  [{ operationName: "Cart", query: "mutation Pay { a } query Cart { b }" }, "Cart", false],
  [{ query: " { products { id } }" }, "products", false],
  [{ query: "fragment F on A { a } mutation { addItem { ...F } }" }, "addItem", true],
  [{ operationName: "GetCart", extensions: {} }, "GetCart", false],
  [{ operationName: "Pay", query: "mutation Pay { a }" }, "Pay", true],
  [{ operationName: "Save", variables: { query: "a" }, extensions: { persistedQuery: {} } }, "Save", true],
  [{ params: { method: "card" }, jsonrpc: "2.0", method: "orders/place" }, "orders.place", true],
  [[{ jsonrpc: "2.0", method: "stock.get" }], "stock.get", false],
])("the operation of %j is %s", (body, name, isWrite) => {
  expect(operationsInBody(JSON.stringify(body))).toMatchObject([{ name, isWrite }])
})

it.each([
  '{"query":"red shoes"}',
  '{"query":{"match":{}}}',
  '{"operationName":"<b> a"}',
  '{"query":',
  '["query",null]',
])("%s has no operation", (body) => {
  expect(operationsInBody(body)).toEqual([])
})
