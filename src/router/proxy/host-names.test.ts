import { describe, expect, it } from "vitest"
import { until } from "../../testing/wait.ts"
import {
  fetchFrom,
  instance,
  named,
  nobody,
  pool,
  rawClient,
  routeTo,
  TestRouter,
} from "../router.fixture.ts"
import { domainOf, sharedDomains } from "../skew/cookie-scope.ts"
import { hostName } from "./host-names.ts"

it("reads the name of a Host header", () => {
  for (const host of ["shop.test", "Shop.TEST", "shop.test:8080", "shop.test.", "SHOP.test.:80"])
    expect(hostName(host)).toBe("shop.test")
  expect(hostName("[::1]:80")).toBe("[::1]")
})

it("shares the router's cookies below a wildcard, unless that is a public suffix", () => {
  const domainFor = (host: string, ...hosts: string[]) => domainOf(sharedDomains(hosts), host)
  expect(domainFor("anna.shop.example:80", "*.shop.example")).toBe("shop.example")
  expect(domainFor("shop.example", "shop.example", "*.eu.shop.example")).toBe("shop.example")
  expect(domainFor("anna.github.io", "*.github.io")).toBeUndefined()
  expect(domainFor("anna.localhost", "*.localhost", "localhost")).toBeUndefined()
})

describe("routes with host names", () => {
  it("match one label for a wildcard, and prefer an exact name", async () => {
    const http = await nobody()
    const router = await TestRouter.open({}, { shared: { http, https: undefined } })
    await router.route(
      routeTo([pool("s1", 100, await named("shop"))], { hosts: ["*.shop.test"] }),
      routeTo([pool("b1", 100, await named("blog"))], { route: "papi/blog", hosts: ["blog.shop.test"] }),
    )
    const hosts = ["Anna.shop.test:80", "blog.shop.test", "shop.test", "a.b.shop.test", ".shop.test"]
    const responses = await Promise.all(hosts.map((host) => fetchFrom(http, { headers: { host } })))
    expect(responses.map(({ status, body }) => (status === 200 ? body : status))).toEqual([
      "shop",
      "blog",
      404,
      404,
      404,
    ])
  })

  for (const workers of [0, 2])
    it(`share an address, and the host chooses (${workers} workers)`, async () => {
      const [shop, blog] = [await named("shop"), await named("blog")]
      const http = await nobody()
      const router = await TestRouter.open({}, { workers, shared: { http, https: undefined } })
      const toShop = routeTo([pool("s1", 100, shop)], { hosts: ["shop.test", "www.shop.test"] })
      const toBlog = routeTo([pool("b1", 100, blog)], { route: "papi/blog", hosts: ["blog.test"] })
      await router.route(toShop, toBlog)
      expect(await router.address("http")).toBe(http)
      const send = async (host: string) => {
        const { status, body } = await fetchFrom(http, { headers: { host } })
        return status === 200 ? body : status
      }
      expect(await send("shop.test")).toBe("shop")
      expect(await send("WWW.shop.test:80")).toBe("shop")
      expect(await send("blog.test")).toBe("blog")
      expect(await send("other.test")).toBe(404)
      // Its own address stays open for tests on the server, whatever the host.
      expect((await fetchFrom(await router.address("papi/blog"))).body).toBe("blog")
      expect((await router.stats()).routes["papi/prod"]?.pools.s1?.["s1-0"]?.requests).toBe(2)

      await router.route(toShop)
      expect(await send("blog.test")).toBe(404)
      await router.kill()
      await router.start()
      expect(await send("shop.test")).toBe("shop")
      await router.route(routeTo([pool("s1", 100, shop)]))
      await expect(send("shop.test")).rejects.toThrow("ECONNREFUSED")
    })

  it("are chosen again for each request of a connection", async () => {
    const [shop, blog] = [await named("shop"), await named("blog")]
    const http = await nobody()
    const router = await TestRouter.open({}, { shared: { http, https: undefined } })
    await router.route(
      routeTo([pool("s1", 100, shop)], { hosts: ["shop.test"] }),
      routeTo([pool("b1", 100, blog)], { route: "papi/blog", hosts: ["blog.test"] }),
    )
    const get = (host: string) => `GET / HTTP/1.1\r\nHost: ${host}\r\n\r\n`
    const client = rawClient(http, get("shop.test") + get("blog.test") + get("other.test"))
    await client.over
    expect(client.text()).toMatch(/shop.*blog.*404/s)
  })

  it("keep all others served while the shared address is taken, and open it once it is free", async () => {
    const other = await instance((_, response) => response.end("another program"))
    const shop = await named("shop")
    const router = await TestRouter.open({}, { shared: { http: other.address, https: undefined } })
    await router.route(routeTo([pool("s1", 100, shop)], { hosts: ["shop.test"] }))
    expect((await fetchFrom(await router.address())).body).toBe("shop")
    expect((await router.state()).degraded).toMatch(
      `http for host names cannot listen at ${other.address}: listen EADDRINUSE`,
    )
    await other.close()
    const opened = await until("the address", async () => (await router.state()).listeners.http)
    expect((await fetchFrom(opened, { headers: { host: "shop.test" } })).body).toBe("shop")
    expect((await router.state()).degraded).toBeUndefined()
  })

  it("take over a dedicated route's address and return it later", async () => {
    const shop = await named("shop")
    const http = await nobody()
    const router = await TestRouter.open({}, { shared: { http, https: undefined } })
    const [before, after] = [{ listen: http }, { hosts: ["shop.test"] }]
    for (const how of [before, after, before]) {
      await router.route(routeTo([pool("s1", 100, shop)], how))
      expect((await fetchFrom(http, { headers: { host: "shop.test" } })).body).toBe("shop")
      expect((await router.state()).degraded).toBeUndefined()
    }
    await router.route(routeTo([pool("s1", 100, shop)], after))
    const taking = routeTo([pool("s2", 100, shop)], { route: "papi/blog", listen: http })
    await expect(router.route(routeTo([pool("s1", 100, shop)], after), taking)).rejects.toThrow("EADDRINUSE")
  })

  it("belong to one application", async () => {
    const router = await TestRouter.open({}, { shared: { http: await nobody(), https: undefined } })
    await router.route(routeTo([], { hosts: ["shop.test"] }))
    const routes = [routeTo([], { route: "blog/prod", hosts: ["shop.test"] })]
    const command = { app: "blog", epoch: 1, generation: 1, routes }
    const refused = await router.control("PUT", "/table", command)
    expect(refused).toMatchObject({
      status: 409,
      body: { error: { message: expect.stringContaining("papi/prod") } },
    })
  })
})
