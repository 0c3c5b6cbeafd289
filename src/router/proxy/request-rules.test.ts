import { connect } from "node:net"
import { text } from "node:stream/consumers"
import { describe, expect, it } from "vitest"
import { passwordHash, unattainableHash } from "../../lib/route-password.ts"
import type { RouteTable } from "../../protocol/route-table.ts"
import { fetchFrom, instance, named, nobody, pool, routeTo, TestRouter } from "../router.fixture.ts"

const echo = (name: string) =>
  instance(({ url, headers }, response) =>
    response
      .setHeader("cache-control", "public, max-age=60")
      .end([name, url, headers["x-forwarded-prefix"], headers.authorization].filter(Boolean).join(" ")),
  )

let generation = 0
const setRoute = (
  router: TestRouter,
  app: string,
  server: { address: string },
  options: Partial<RouteTable> = {},
) => {
  generation += 1
  const routes = [{ ...routeTo([pool(`${app}-1`, 100, server)], options), route: `${app}/prod` }]
  return router.control("PUT", "/table", { app, epoch: 1, generation, routes })
}

async function sharedRouter() {
  const http = await nobody()
  const router = await TestRouter.open({}, { shared: { http, https: undefined } })
  const get = (host: string, path = "/", headers = {}) =>
    fetchFrom(http, { path, headers: { host, ...headers } })
  return { router, get }
}

describe("paths", () => {
  const paths: RouteTable["paths"] = [
    { prefix: "/api", to: "api/prod", from: "shop" },
    { prefix: "/api/files", to: "api/prod", from: "shop", strip: true },
  ]

  it("reach the other application by whole segments, and count as its requests", async () => {
    const { router, get } = await sharedRouter()
    await setRoute(router, "shop", await echo("shop"), { hosts: ["shop.test"], paths })
    await setRoute(router, "api", await echo("api"), { sharedWith: ["shop"] })
    const cases = {
      "/": "shop /",
      "/apiary": "shop /apiary",
      "/api": "api /api",
      "/api?next=/../x": "api /api?next=/../x",
      "/api/a..b": "api /api/a..b",
      "/api/files/a?b": "api /a?b /api/files",
      "/api/files?b": "api /?b /api/files",
      "/api/../admin": "shop /api/../admin",
      "/api/%2E%2e/admin": "shop /api/%2E%2e/admin",
      "/api/..;/admin": "shop /api/..;/admin",
    }
    for (const [path, body] of Object.entries(cases)) expect((await get("shop.test", path)).body).toBe(body)
    expect((await get("shop.test", "/api/files", { "x-forwarded-prefix": "/x" })).body).toBe(
      "api / /api/files",
    )
    expect((await router.counted("api-1", "api-1-0", "api/prod")).requests).toBe(6)
    expect((await fetchFrom(await router.address("shop/prod"), { path: "/api" })).body).toBe("api /api")
    expect((await router.state()).apps.shop?.unserved).toBeUndefined()
  })

  it("stay with their owner, and are reported, until the other application runs and is shared", async () => {
    const { router, get } = await sharedRouter()
    const reasons = async () => (await router.state()).apps.shop?.unserved?.map(({ because }) => because)
    await setRoute(router, "shop", await echo("shop"), { hosts: ["shop.test"], paths })
    expect([(await get("shop.test", "/api/files")).body, await reasons()]).toEqual([
      "shop /api/files",
      ["no-route", "no-route"],
    ])
    await setRoute(router, "api", await echo("api"), { sharedWith: ["blog"] })
    expect([(await get("shop.test", "/api")).body, await reasons()]).toEqual([
      "shop /api",
      ["not-shared", "not-shared"],
    ])
  })

  it("keep the password of either application", async () => {
    const { router, get } = await sharedRouter()
    const [shop, api] = [await echo("shop"), await echo("api")]
    await setRoute(router, "shop", shop, { hosts: ["shop.test"], paths })
    await setRoute(router, "api", api, { sharedWith: ["shop"], passwordHash: passwordHash("api/prod", "a") })
    expect([(await get("shop.test")).status, (await get("shop.test", "/api")).status]).toEqual([200, 401])
    await setRoute(router, "shop", shop, {
      hosts: ["shop.test"],
      paths,
      passwordHash: passwordHash("shop/prod", "s"),
    })
    await setRoute(router, "api", api, { sharedWith: ["shop"] })
    expect((await get("shop.test", "/api")).status).toBe(401)
    expect((await get("shop.test", "/api", { authorization: `Basic ${btoa(":s")}` })).body).toBe("api /api")
  })

  it("need the passwords of both applications, one after the other", async () => {
    const { router, get } = await sharedRouter()
    const [shop, api] = [await echo("shop"), await echo("api")]
    const protectApi = (password: string) =>
      setRoute(router, "api", api, { sharedWith: ["shop"], passwordHash: passwordHash("api/prod", password) })
    const send = (password: string, cookie = "") =>
      get("shop.test", "/api", { authorization: `Basic ${btoa(`:${password}`)}`, cookie })
    await setRoute(router, "shop", shop, {
      hosts: ["shop.test"],
      paths,
      passwordHash: passwordHash("shop/prod", "s"),
    })
    await protectApi("a")
    const first = await send("s")
    expect([first.status, (await send("a")).status, api.seen]).toEqual([401, 401, []])
    const cookie = first.headers["set-cookie"]?.map((line) => line.split(";", 1)[0]).join("; ")
    expect((await send("s", cookie)).status).toBe(401)
    expect((await send("a", cookie)).body).toBe("api /api")
    await protectApi("s")
    expect((await send("s")).body).toBe("api /api")
  })

  it("keep the router's prefix header, whatever the client sends", async () => {
    const { router, get } = await sharedRouter()
    const api = await instance(({ headers }, response) =>
      response.end(
        Object.keys(headers)
          .filter((name) => name.endsWith("prefix"))
          .join(),
      ),
    )
    await setRoute(router, "shop", await echo("shop"), { hosts: ["shop.test"], paths })
    await setRoute(router, "api", api, { sharedWith: ["shop"] })
    const headers = { connection: "x-forwarded-prefix", X_Forwarded_Prefix: "/other" }
    expect((await get("shop.test", "/api/files", headers)).body).toBe("x-forwarded-prefix")
  })
})

describe("headers that replace the path", () => {
  const names = [
    "script_name",
    "script-name",
    "path_info",
    "x-script-name",
    "x.original_url",
    "x-rewrite-url",
  ]
  const sent = Object.fromEntries([...names, "api_key"].map((name) => [name.toUpperCase(), "/api"]))
  const paths: RouteTable["paths"] = [{ prefix: "/api", to: "api/prod", from: "shop" }]

  async function site(options: Partial<RouteTable> = {}) {
    const { router, get } = await sharedRouter()
    const lister = await instance(({ headers }, response) =>
      response.end(
        Object.keys(headers)
          .filter((name) => headers[name] === "/api")
          .join(),
      ),
    )
    await setRoute(router, "shop", lister, { hosts: ["shop.test"], paths, ...options })
    await setRoute(router, "api", lister, { sharedWith: ["shop"] })
    return async (path: string, more = {}) => (await get("shop.test", path, { ...sent, ...more })).body
  }

  it("are removed, unlike other headers with underscores", async () => {
    const received = await site()
    const upgrade = { connection: "upgrade", upgrade: "websocket" }
    for (const body of [await received("/"), await received("/api/x"), await received("/api/x", upgrade)])
      expect(body).toBe("api_key")
  })

  it("pass from a trusted proxy, except to an application of which only a prefix is published", async () => {
    const received = await site({ trustedProxies: ["127.0.0.1"] })
    expect([await received("/"), await received("/api/x")]).toEqual([[...names, "api_key"].join(), "api_key"])
  })
})

describe("redirects", () => {
  const options = {
    hosts: ["shop.test", "a.old.test", "www.shop.test", "*.old.test"],
    redirects: ["www.shop.test", "*.old.test"],
  }

  it("lead to the first host with the request's scheme, port, path and query", async () => {
    const { router, get } = await sharedRouter()
    await setRoute(router, "shop", await named("shop"), options)
    const { status, headers } = await get("WWW.shop.test:8080", "/a?b=1")
    expect([status, headers.location]).toEqual([308, "http://shop.test:8080/a?b=1"])
    expect((await get("b.old.test", "/", { "x-forwarded-proto": "https" })).headers.location).toBe(
      "https://shop.test/",
    )
    expect([(await get("shop.test")).body, (await get("a.old.test")).body]).toEqual(["shop", "shop"])
  })

  it("are reported when the application redirects back", async () => {
    const { router, get } = await sharedRouter()
    const shop = await instance(({ url }, response) =>
      response.writeHead(301, { location: `https://www.shop.test${url === "/own" ? "/other" : url}` }).end(),
    )
    await setRoute(router, "shop", shop, options)
    await get("shop.test", "/own")
    await get("shop.test", "/a")
    expect((await router.stats()).routes["shop/prod"]?.interventions).toMatchObject([
      { cause: "redirect-conflict", count: 1 },
    ])
  })
})

describe("a password", () => {
  const basic = (password: string) => ({
    authorization: `Basic ${Buffer.from(`me:${password}`).toString("base64")}`,
  })

  it("is asked for, never reaches the application, and leaves it the Authorization header", async () => {
    const { router, get } = await sharedRouter()
    const shop = await echo("shop")
    const protect = (hash: string) =>
      setRoute(router, "shop", shop, { hosts: ["shop.test"], passwordHash: hash })
    await protect(passwordHash("shop/prod", "grün:7"))
    expect(await get("shop.test")).toMatchObject({
      status: 401,
      headers: { "www-authenticate": expect.stringMatching(/^Basic /) },
    })
    expect((await get("shop.test", "/", basic("grün"))).status).toBe(401)
    expect((await fetchFrom(await router.address("shop/prod"))).status).toBe(401)
    expect((await get("shop.test", "/.immunity/health")).status).toBe(200)
    expect(shop.seen).toEqual([])

    const { body, headers } = await get("shop.test", "/", basic("grün:7"))
    expect([body, headers["cache-control"]]).toEqual(["shop /", "private, max-age=60"])
    const cookie = headers["set-cookie"]?.[0]?.split(";", 1)[0] ?? ""
    expect((await get("shop.test", "/", { cookie, authorization: "Bearer t" })).body).toBe("shop / Bearer t")

    await protect(passwordHash("shop/prod", "rotated"))
    expect((await get("shop.test", "/", { cookie })).status).toBe(401)
    await protect(unattainableHash)
    expect((await get("shop.test", "/", basic(""))).status).toBe(401)
  })

  async function protectedShop(options: Partial<RouteTable> = {}) {
    const { router, get } = await sharedRouter()
    const protection = { hosts: ["shop.test"], passwordHash: passwordHash("shop/prod", "right") }
    await setRoute(router, "shop", await echo("shop"), { ...protection, ...options })
    const send = (headers: object) => get("shop.test", "/", headers)
    const cookie = (await send(basic("right"))).headers["set-cookie"]?.[0]?.split(";", 1)[0] ?? ""
    return { send, cookie }
  }

  it("is not checked after ten wrong ones, whatever address the client claims, but its cookie is", async () => {
    const { send, cookie } = await protectedShop()
    for (let n = 0; n < 10; n++)
      expect((await send({ ...basic(`wrong ${n}`), "x-forwarded-for": `192.0.2.${n}` })).status).toBe(401)
    const { status, headers } = await send(basic("right"))
    expect([status, headers["retry-after"], headers["set-cookie"]]).toEqual([429, "60", undefined])
    expect((await send({ cookie })).status).toBe(200)
  })

  it("cannot be guessed through its cookie", async () => {
    const { send, cookie } = await protectedShop()
    for (let n = 0; n < 10; n++) await send({ cookie: `${cookie}${n}` })
    expect((await send({ cookie })).status).toBe(401)
    expect((await send(basic("right"))).status).toBe(200)
  })

  it("is limited per client of a trusted proxy", async () => {
    const { send } = await protectedShop({ trustedProxies: ["127.0.0.0/8"] })
    const from = (address: string, password: string) =>
      send({ ...basic(password), "x-forwarded-for": address })
    for (let n = 0; n < 10; n++) await from("192.0.2.1", `wrong ${n}`)
    expect((await from("192.0.2.1", "right")).status).toBe(429)
    expect((await from("192.0.2.2", "right")).status).toBe(200)
  })

  it("does not count an outdated password twice, or the application's own passwords", async () => {
    const { send, cookie } = await protectedShop()
    for (let n = 0; n < 12; n++) {
      await send(basic("outdated"))
      expect((await send({ ...basic(`own ${n}`), cookie })).status).toBe(200)
    }
    expect((await send(basic("right"))).status).toBe(200)
  })

  it("applies to a request that was waiting for the release that brings it", async () => {
    const { router, get } = await sharedRouter()
    const shop = await echo("shop")
    await setRoute(router, "shop", shop, {
      hosts: ["shop.test"],
      pools: [],
      stable: undefined,
      waitForPool: 60_000,
    })
    const socket = connect(Number((await router.address("shop/prod")).split(":")[1]), "127.0.0.1")
    await new Promise((sent) => socket.write("GET / HTTP/1.0\r\n\r\n", sent))
    // The router has read the first request once it has responded to a later one.
    await get("shop.test", "/.immunity/health")
    await setRoute(router, "shop", shop, {
      hosts: ["shop.test"],
      passwordHash: passwordHash("shop/prod", "s"),
    })
    expect(await text(socket)).toMatch(/^HTTP\/1.1 401 /)
    expect(shop.seen).toEqual([])
  })
})

describe("the former addresses of a route", () => {
  it("give way to another application, whichever comes first", async () => {
    const { router, get } = await sharedRouter()
    const [shop, blog, formerListen] = [await named("shop"), await named("blog"), await nobody()]
    const rolledBack = () =>
      setRoute(router, "shop", shop, {
        hosts: ["new.test", "old.test"],
        formerHosts: ["old.test"],
        formerListen,
      })
    const served = async () => [(await get("old.test")).body, (await fetchFrom(formerListen)).body]
    await rolledBack()
    expect(await served()).toEqual(["shop", "shop"])
    expect((await setRoute(router, "blog", blog, { hosts: ["old.test"], listen: formerListen })).status).toBe(
      200,
    )
    expect((await rolledBack()).status).toBe(200)
    expect(await served()).toEqual(["blog", "blog"])
    expect((await setRoute(router, "blog", blog, { hosts: ["new.test"] })).status).toBe(409)
  })

  it("do not fail a rollback if another program has the port", async () => {
    const { router } = await sharedRouter()
    const formerListen = (await named("other program")).address
    expect((await setRoute(router, "shop", await named("shop"), { formerListen })).status).toBe(200)
    expect((await router.state()).degraded).toBeUndefined()
  })
})
