import { createHash } from "node:crypto"
import { afterEach, beforeEach, describe, expect, it } from "vitest"
import { maintenancePage } from "../core/operations/maintenance-page.ts"
import type { RouteSpec } from "../core/state/effects.ts"
import { allInstances } from "../ports/counters.ts"
import type { Router } from "../ports/router.ts"
import { pool, routeTo, TestInstance, Users } from "./router-world.ts"
import { sleep, until } from "./wait.ts"

/** A router without any routes. */
export type RouterUnderTest = {
  readonly router: Router
  /**
   * Kills the processes that carry the traffic, as a crash would, and starts them from their stored state.
   */
  readonly crash: () => Promise<void>
  /** A new client of the same running router, as after a restart of the agent. */
  readonly reconnect: () => Promise<Router>
  readonly close: () => Promise<void>
  /** Absent: users connect to the address of a route. */
  readonly users?: Users
  /** Absent: instances listen on loopback. */
  readonly start?: (called: string) => Promise<TestInstance>
}

const signal = () => AbortSignal.timeout(120_000)
const applied = { kind: "applied" }

/**
 * The contract for all routers. `foreign`: an externally managed proxy, for which only the rules for tables,
 * weights and counters apply.
 */
export function routerContract(
  name: string,
  open: () => Promise<RouterUnderTest>,
  { foreign = false }: { readonly foreign?: boolean } = {},
): void {
  const ownProxy: (title: string, test: () => Promise<void>) => void = foreign ? () => undefined : it
  describe(`${name} keeps the promises of a router`, () => {
    let under: RouterUnderTest
    let router: Router
    let users: Users
    let instances: TestInstance[] = []
    let generation = 0

    beforeEach(async () => {
      under = await open()
      router = under.router
      users = under.users ?? new Users()
      generation = 0
    })
    afterEach(async () => {
      users.leave()
      await under.close()
      await Promise.all(instances.map((one) => one.stop()))
      instances = []
    })

    const instance = async (called: string, port?: number) => {
      const started = await (under.start?.(called) ?? TestInstance.start(called, port))
      instances.push(started)
      return started
    }
    const fence = () => ({ app: "papi", epoch: 1, generation: ++generation })
    const set = async (...routes: readonly RouteSpec[]) =>
      expect(await router.setRoutes(fence(), routes, signal())).toEqual(applied)
    const listener = async (route = "papi/prod") => {
      const found = (await router.state(signal())).listeners[route]
      if (found === undefined) throw new Error(`${route} has no listener`)
      return found
    }
    const counted = async (of: string, id: string, requests: number) =>
      until(`${requests} requests counted on ${id}`, async () => {
        const pool = (await router.counters(signal())).routes["papi/prod"]?.pools[of]
        const found = pool?.[id] ?? pool?.[allInstances]
        return found && found.requests >= requests ? found : undefined
      })

    it("applies tables, and reports its state and counters", async () => {
      const a = await instance("a")
      expect(await router.fence("papi", 1, signal())).toEqual(applied)
      const route = routeTo([pool("r1", 100, { a }), pool("r2", 0, {})])
      await set(route)
      const state = await router.state(signal())
      expect(state.apps.papi).toEqual({ epoch: 1, generation, routes: [route] })
      expect(state).toMatchObject({ released: [], degraded: undefined })
      if (!foreign) expect([state.inFlight, state.pid]).toEqual([{ a: 0 }, expect.any(Number)])
      for (const path of ["/", "/", "/bad"]) await users.get(await listener(), path)
      const { requests, bad, latency } = await counted("r1", "a", 3)
      expect([requests, bad, latency.reduce((sum, [, count]) => sum + count, 0)]).toEqual([3, 1, 3])
    })

    it("rejects stale writers, invalid tables and addresses in use", async () => {
      const a = await instance("a")
      const route = routeTo([pool("r1", 100, { a })])
      const send = (epoch: number, at: number, ...routes: readonly RouteSpec[]) =>
        router.setRoutes({ app: "papi", epoch, generation: at }, routes, signal())
      const refused = (code: string) => ({ kind: "refused", code })
      expect(await send(2, 5, route)).toEqual(applied)
      expect(await send(2, 5, route)).toEqual(applied)
      expect(await send(2, 4, route)).toMatchObject(refused("stale"))
      expect(await send(2, 5, { ...route, salt: "other" })).toMatchObject(refused("stale"))
      expect(await router.fence("papi", 1, signal())).toMatchObject(refused("stale"))
      expect(await router.fence("papi", 3, signal())).toEqual(applied)
      expect(await send(2, 9, route)).toMatchObject(refused("stale"))
      expect(await send(3, 1, { ...route, pools: [pool("r1", 50, { a })] })).toMatchObject(refused("invalid"))
      expect(await send(3, 2, route, route)).toMatchObject(refused("invalid"))
      const theirs = await router.setRoutes({ app: "other", epoch: 1, generation: 1 }, [route], signal())
      expect(theirs).toMatchObject(refused("invalid"))
      if (!foreign)
        expect(await send(3, 3, { ...route, listen: a.address })).toMatchObject(refused("address-in-use"))
      expect((await users.get(await listener())).body).toBe("a")
    })

    it("splits traffic by weight", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      await set(routeTo([pool("r1", 90, { a }), pool("r2", 10, { b })]))
      const address = await listener()
      const total = 1_000
      const bodies = await Promise.all(Array.from({ length: total }, () => users.get(address)))
      const share = bodies.filter(({ body }) => body === "b").length
      const allowed = router.can.evenShares ? 5 : 5 * Math.sqrt(total * 0.1 * 0.9)
      expect(Math.abs(share - total * 0.1)).toBeLessThanOrEqual(allowed)
      expect((await counted("r2", "b", share)).requests).toBe(share)
    })

    ownProxy(
      "keeps sticky assignments as the weight grows and across a crash, and reassigns with a new salt",
      async () => {
        const [a, b] = [await instance("a"), await instance("b")]
        const sticky = { by: "header", name: "X-User" } as const
        const share = (weight: number, salt = "papi#7") =>
          routeTo([pool("old", 100 - weight, { a }), pool("new", weight, { b })], { sticky, salt })
        const onNew = async () => {
          const address = await listener()
          const names = Array.from({ length: 200 }, (_, at) => `user-${at}`)
          const got = await Promise.all(names.map((user) => users.get(address, "/", { "x-user": user })))
          return new Set(names.filter((_, at) => got[at]?.body === "b"))
        }
        await set(share(20))
        const small = await onNew()
        expect(small.size).toBeGreaterThan(10)
        expect(small.size).toBeLessThan(80)
        await under.crash()
        expect(await onNew()).toEqual(small)
        await set(share(50))
        const grown = await onNew()
        expect(grown.size).toBeGreaterThan(small.size)
        expect([...small].filter((user) => !grown.has(user))).toEqual([])
        await set(share(50, "papi#8"))
        expect(await onNew()).not.toEqual(grown)
      },
    )

    ownProxy("assigns clients reproducibly by SHA-256 when configured", async () => {
      expect(router.can.selections).toContain("sha256")
      const [a, b] = [await instance("a"), await instance("b")]
      const pools = [pool("old", 70, { a }), pool("new", 30, { b })]
      await set(routeTo(pools, { sticky: { by: "header", name: "X-User" }, selection: "sha256" }))
      const address = await listener()
      const names = Array.from({ length: 60 }, (_, at) => `user-${at}`)
      const got = await Promise.all(names.map((user) => users.get(address, "/", { "x-user": user })))
      const point = (user: string) =>
        createHash("sha256").update(`papi#7\0${user}`).digest().readUInt32BE(0) / 2 ** 32
      expect(got.map(({ body }) => body)).toEqual(names.map((user) => (point(user) < 0.3 ? "b" : "a")))
    })

    ownProxy("routes listed users to a pool at any weight, and does not release its instances", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      const keys = Array.from({ length: 70 }, (_, at) => `"it's" #${at}`.replace(" ", "/"))
      const share = (weight: number, of?: string) =>
        routeTo([pool("old", 100 - weight, { a }), pool("new", weight, { b })], {
          sticky: { by: "header", name: "X-User" },
          first: { keys, pool: of },
        })
      const bodies = async (names: readonly string[]) => {
        const address = await listener()
        const got = await Promise.all(names.map((user) => users.get(address, "/", { "x-user": user })))
        return new Set(got.map(({ body }) => body))
      }
      const others = keys.map((key) => `${key}x`)
      await set(share(0, "new"))
      expect([await bodies(keys), await bodies(others)]).toEqual([new Set(["b"]), new Set(["a"])])
      expect(await router.release(fence(), "b", 60_000, signal())).toMatchObject({ kind: "busy" })
      await under.crash()
      await until("the list after a crash", async () => (await bodies(keys).catch(() => new Set())).has("b"))
      expect(await bodies(others)).toEqual(new Set(["a"]))
      await set(share(0))
      expect(await bodies(keys)).toEqual(new Set(["a"]))
      await set(share(0, "new"))
      expect(await bodies(keys)).toEqual(new Set(["b"]))
    })

    it("holds requests during a swap if supported, so that releases never overlap", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      const to = (old: number) =>
        routeTo([pool("old", old, { a }), pool("new", 100 - old, { b })], { holdRequests: 30_000 })
      await set(to(100))
      const slow = users.get(await listener(), "/slow").then(({ body }) => body)
      await until("the slow request", async () => a.waiting === 1)
      if (!router.can.holdsRequests) {
        // Without a hold, the releases overlap and no request waits.
        await set(to(0))
        expect((await users.get(await listener())).body).toBe("b")
        a.letGo()
        expect(await slow).toBe("a")
        return
      }
      let swapped = false
      const swap = set(to(0)).then(() => {
        swapped = true
      })
      // Our router reports a table as soon as it holds requests for it. Others show no sign of the hold.
      if (foreign) await sleep(1_000)
      else
        await until(
          "the hold",
          async () => (await router.state(signal())).apps.papi?.generation === generation,
        )
      const held = users.get(await listener())
      // A request that was not held would arrive in this time.
      await sleep(100)
      expect([swapped, b.requests.length]).toEqual([false, 0])
      a.letGo()
      await slow
      await swap
      expect((await held).body).toBe("b")
    })

    ownProxy("sets a sticky cookie for a new client and honours it", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      const sticky = { by: "cookie", name: "side" } as const
      await set(routeTo([pool("r1", 50, { a }), pool("r2", 50, { b })], { sticky }))
      const address = await listener()
      for (let user = 0; user < 20; user++) {
        const first = await users.get(address)
        const cookie = first.headers["set-cookie"]?.[0]?.split(";")[0] ?? ""
        expect(cookie).toMatch(/^side=[\w-]{20,}$/)
        const again = await users.get(address, "/", { cookie: `theme=dark; ${cookie}` })
        expect([again.body, again.headers["set-cookie"]]).toEqual([first.body, undefined])
      }
    })

    ownProxy("never sets the sticky cookie over the application's own, or on an asset", async () => {
      await set(
        routeTo([pool("r1", 100, { a: await instance("a") })], { sticky: { by: "cookie", name: "side" } }),
      )
      const address = await listener()
      const cookies = async (path: string, headers = {}) =>
        (await users.get(address, path, headers)).headers["set-cookie"]
      expect(await cookies("/headers?set-cookie=a=1&set-cookie=side=anna&set-cookie=b=2")).toEqual([
        "a=1",
        "side=anna",
        "b=2",
      ])
      expect(await cookies("/headers?set-cookie=inside=1")).toHaveLength(2)
      expect(await cookies("/", { "sec-fetch-site": "cross-site" })).toBeUndefined()
      for (const path of [
        "/app.js?v=1",
        "/headers?content-type=image/png",
        "/headers?cache-control=max-age=9,public",
      ])
        expect(await cookies(path), path).toBeUndefined()
      const page = await users.get(address, "/headers?content-type=text/html&cache-control=public")
      expect(page.headers).toMatchObject({ "cache-control": "private", "set-cookie": [expect.any(String)] })
    })

    it("swaps pools and instances under load without failures or stale routing", async () => {
      const problems: string[] = []
      let running = true
      let wanted = ""
      let requests = 0
      const first = await instance("1")
      await set(routeTo([pool("r1", 100, { "papi-1": first })]))
      const address = await listener()
      const client = async () => {
        while (running) {
          const settled = wanted
          const got = await users.get(address).catch((error: unknown) => ({ status: 0, body: String(error) }))
          requests += 1
          const stale = settled === wanted && settled !== "" && got.body !== settled
          if (got.status !== 200 || stale) problems.push(`${got.status} ${got.body}, not ${settled}`)
        }
      }
      const clients = Array.from({ length: 8 }, client)
      let old = first
      // A foreign gateway takes seconds for each change.
      for (let turn = 2; turn <= (foreign ? 3 : 6); turn++) {
        const next = await instance(String(turn))
        const both = (weight: number) =>
          routeTo(
            [
              pool(`r${old.name}`, 100 - weight, { [`papi-${old.name}`]: old }),
              pool(`r${next.name}`, weight, { [`papi-${next.name}`]: next }),
            ],
            { stable: `r${weight === 100 ? next.name : old.name}` },
          )
        for (const weight of [0, 100, 0, 100]) {
          wanted = ""
          await set(both(weight))
          wanted = weight === 100 ? next.name : old.name
          await new Promise((resolve) => setTimeout(resolve, 30))
        }
        await until(`papi-${old.name} to be released`, async () => {
          const response = await router.release(fence(), `papi-${old.name}`, 5_000, signal())
          return response.kind === "released"
        })
        await set(routeTo([pool(`r${next.name}`, 100, { [`papi-${next.name}`]: next })]))
        // A released instance may be stopped at once.
        await old.stop()
        old = next
      }
      running = false
      await Promise.all(clients)
      expect(problems).toEqual([])
      expect(requests).toBeGreaterThan(100)
    })

    ownProxy("releases an idle instance at weight 0, and rejects its ID permanently", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      const weights = (first: number) => routeTo([pool("r1", first, { a }), pool("r2", 100 - first, { b })])
      await set(weights(100))
      const address = await listener()
      const slow = users.get(address, "/slow")
      await until("the slow request to arrive", async () => a.waiting === 1)
      const release = (drain: number) => router.release(fence(), "a", drain, signal())
      expect(await release(60_000)).toEqual({ kind: "busy", weight: 100, inFlight: 1 })
      await set({ ...weights(0), stable: "r2" })
      expect(await release(60_000)).toEqual({ kind: "busy", weight: 0, inFlight: 1 })
      expect((await router.state(signal())).inFlight.a).toBe(1)
      expect((await users.get(address)).body).toBe("b")
      a.letGo()
      expect((await slow).body).toBe("a")
      await until("the release", async () => (await release(60_000)).kind === "released")
      expect(await release(60_000)).toEqual({ kind: "released" })
      expect((await router.state(signal())).released).toEqual(["a"])
      expect(await router.setRoutes(fence(), [weights(0)], signal())).toMatchObject({ code: "invalid" })
      const late = router.release({ app: "papi", epoch: 0, generation: 9 }, "b", 1_000, signal())
      await expect(late).rejects.toThrow(/refused/)
    })

    ownProxy("aborts requests still in flight after the drain timeout", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      await set(routeTo([pool("r1", 100, { a }), pool("r2", 0, { b })]))
      const slow = users.get(await listener(), "/slow").then(
        ({ status }) => status,
        () => 0,
      )
      await until("the slow request to arrive", async () => a.waiting === 1)
      await set(routeTo([pool("r1", 0, { a }), pool("r2", 100, { b })], { stable: "r2" }))
      await until("the release", async () => {
        const response = await router.release(fence(), "a", 300, signal())
        return response.kind === "released"
      })
      expect(await slow).not.toBe(200)
    })

    ownProxy("skips missing instances, and never fails over from the stable pool to another", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      const { address } = b
      const port = Number(address.split(":")[1])
      await b.stop()
      await set(routeTo([pool("r1", 0, { a }), pool("r2", 100, { b: { address } })]))
      const entry = await listener()
      for (let n = 0; n < 20; n++) expect((await users.get(entry)).body).toBe("a")
      const back = await instance("b again", port)
      await until("the instance to be used", async () => (await users.get(entry)).body === back.name)
      await a.stop()
      await set(routeTo([pool("r1", 100, { a: { address: "127.0.0.1:1" } }), pool("r2", 0, { b: back })]))
      const { status, headers } = await users.get(entry)
      expect(status).toBeGreaterThanOrEqual(502)
      expect(headers["x-immunity-router"]).toMatch(/^(connect|no-instance)$/)
    })

    ownProxy("reports instances that refuse connections", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      await set(routeTo([pool("r1", 100, { a, b })]))
      const address = await listener()
      expect((await users.get(address)).status).toBe(200)
      expect((await router.state(signal())).refusing).toEqual([])
      await b.stop()
      await until("b to be reported", async () => {
        expect((await users.get(address)).body).toBe("a")
        return (await router.state(signal())).refusing?.includes("b")
      })
      expect((await router.state(signal())).refusing).toEqual(["b"])
    })

    ownProxy("routes to both releases when the canary has a different health check", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      const health = { path: "/healthz", every: 100, timeout: 1_000, healthy: 2, unhealthy: 2 }
      b.isWell = false
      const canary = { ...pool("r2", 50, { b }), health: { path: "/up", timeout: 1_000 } }
      await set(routeTo([pool("r1", 50, { a }), canary], { health, stable: "r1" }))
      const address = await listener()
      for (const name of ["a", "b"])
        await until(`a response from ${name}`, async () => (await users.get(address)).body === name)
    })

    ownProxy("routes only to instances that pass the configured health check", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      const health = { path: "/healthz", every: 100, timeout: 1_000, healthy: 2, unhealthy: 2 }
      b.isWell = false
      await set(routeTo([pool("r1", 100, { a, b })], { health }))
      const address = await listener()
      const bodies = async () => {
        const got = await Promise.all(Array.from({ length: 20 }, () => users.get(address)))
        return [...new Set(got.map(({ status, body }) => `${status} ${body}`))].sort().join()
      }
      await until("the first pass of a", async () => (await bodies()) === "200 a")
      for (let n = 0; n < 5; n++) expect(await bodies()).toBe("200 a")
      b.isWell = true
      await until("users on both", async () => (await bodies()) === "200 a,200 b")
      const refusing = async () => (await router.state(signal())).refusing?.join()
      expect(await refusing()).toBe("")
      a.isWell = false
      await until("users on b alone", async () => (await bodies()) === "200 b")
      await until("a to be reported", async () => (await refusing()) === "a")
      a.isWell = true
      await until("users on both again", async () => (await bodies()) === "200 a,200 b")
      await until("no instance to be reported", async () => (await refusing()) === "")
    })

    ownProxy("counts a refused connection even if another instance served the request", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      await set(routeTo([pool("r1", 100, { a, b })]))
      const address = await listener()
      expect((await users.get(address)).status).toBe(200)
      await b.stop()
      for (let n = 0; n < 20; n++) expect((await users.get(address)).body).toBe("a")
      await until("the refusal to be counted", async () => {
        const found = (await router.counters(signal())).routes["papi/prod"]?.pools.r1
        return [found?.a, found?.b].reduce((sum, one) => sum + (one?.bad ?? 0), 0) > 0
      })
    })

    ownProxy("restores its routes and fencing state from disk after a crash", async () => {
      const a = await instance("a")
      await set(routeTo([pool("r1", 100, { a })]))
      const before = await router.state(signal())
      await under.crash()
      const address = before.listeners["papi/prod"] ?? ""
      expect((await users.get(address)).body).toBe("a")
      const after = await router.state(signal())
      expect([after.apps, after.listeners]).toEqual([before.apps, before.listeners])
      expect(after.pid).not.toBe(before.pid)
      expect(await router.fence("papi", 0, signal())).toMatchObject({ kind: "refused", code: "stale" })
    })

    it("keeps serving without its controller, and accepts the next one", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      await set(routeTo([pool("r1", 100, { a }), pool("r2", 0, { b })]))
      const address = await listener()
      await users.get(address)
      const before = await counted("r1", "a", 1)
      const state = await router.state(signal())
      const { boot } = await router.counters(signal())
      const next = await under.reconnect()
      expect(await next.state(signal())).toEqual(state)
      expect((await users.get(address)).body).toBe("a")
      const again = await until("counters", () => next.counters(signal()).catch(() => undefined))
      expect(again.boot === boot).toBe(router.can.keepsCounters)
      const kept = again.routes["papi/prod"]?.pools.r1
      if (router.can.keepsCounters)
        expect((kept?.a ?? kept?.[allInstances])?.requests).toBe(before.requests + 1)
      await next.setRoutes(fence(), [routeTo([pool("r1", 0, { a }), pool("r2", 100, { b })])], signal())
      expect((await users.get(address)).body).toBe("b")
    })

    ownProxy("adds routes while long responses are in flight", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      const prod = routeTo([pool("r1", 100, { a })])
      await set(prod)
      const slow = users.get(await listener(), "/slow")
      await until("the slow request to arrive", async () => a.waiting === 1)
      await set(prod, routeTo([pool("p1", 100, { b })], { route: "papi/preview" }))
      expect((await users.get(await listener("papi/preview"))).body).toBe("b")
      expect((await users.get(await listener())).body).toBe("a")
      expect((await router.state(signal())).inFlight).toEqual({ a: 1, b: 0 })
      a.letGo()
      expect((await slow).body).toBe("a")
      await set(prod)
      expect(Object.keys((await router.state(signal())).listeners)).toEqual(["papi/prod"])
    })

    ownProxy("applies the newest table to existing connections after routes are added", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      const prod = (first: number) =>
        routeTo([pool("r1", first, { a }), pool("r2", 100 - first, first === 100 ? {} : { b })])
      await set(prod(100))
      const address = await listener()
      const all = (path = "/") => Promise.all(Array.from({ length: 8 }, () => users.get(address, path)))
      await all()
      const slow = users.get(address, "/slow").then(
        ({ status }) => status,
        () => 0,
      )
      await until("the slow request to arrive", async () => a.waiting === 1)
      await set(prod(100), routeTo([pool("p1", 100, { c: a })], { route: "papi/preview" }))
      await set(prod(0))
      expect((await all()).map(({ status, body }) => `${status} ${body}`)).toEqual(Array(8).fill("200 b"))
      expect(b.requests.map(({ headers }) => headers["x-forwarded-for"])).toEqual(Array(8).fill("127.0.0.1"))
      await counted("r2", "b", 8)
      await until("the release", async () => {
        const response = await router.release(fence(), "a", 300, signal())
        return response.kind === "released"
      })
      expect(await slow).not.toBe(200)
    })

    ownProxy(
      "mirrors read requests with a marker and without credentials, and counts both sides",
      async () => {
        const [a, b] = [await instance("a"), await instance("b")]
        const prod = routeTo([pool("r1", 100, { a })], {
          mirror: { to: "papi/preview", sample: 1, timeout: 60_000, deny: ["*/logout*"], tell: true },
        })
        await set(prod, routeTo([pool("p1", 100, { b })], { route: "papi/preview" }))
        const address = await listener()
        const secret = {
          cookie: "session=1",
          authorization: "Basic eDp5",
          accept: "text/plain",
        }
        for (const path of ["/logout?x", "/a?x=%20%2F", "/bad", "/log%6Fut", "/c"])
          await users.get(address, path, secret)
        const mirror = await until("the copies", async () => {
          const found = (await router.counters(signal())).routes["papi/prod"]?.mirror
          return found && found.candidate.requests >= 3 ? found : undefined
        })
        expect(mirror).toMatchObject({
          to: "papi/preview",
          sent: 3,
          dropped: 0,
          primary: { requests: 3, bad: 1 },
          candidate: { requests: 3, bad: 1 },
        })
        expect(b.requests.map(({ url }) => url).sort()).toEqual(["/a?x=%20%2F", "/bad", "/c"])
        for (const { method, headers } of b.requests) {
          expect(method).toBe("GET")
          expect(headers).toMatchObject({ accept: "text/plain", "x-mirror": "1", host: address })
          expect(headers).not.toHaveProperty("cookie")
          expect(headers).not.toHaveProperty("authorization")
          expect(headers).not.toHaveProperty("x-immunity-copy")
        }
        expect(a.requests.map(({ headers }) => headers["x-mirror"])).toEqual(Array(5).fill(undefined))
        const [refusing] = mirror.recent ?? []
        expect(refusing).toMatchObject({
          method: "GET",
          target: "/a?x=%20%2F",
          headers: { accept: "text/plain" },
        })
        expect(Object.keys(refusing?.headers ?? {})).not.toContain("cookie")
      },
    )

    ownProxy("serves the maintenance page without calling an instance, until it is removed", async () => {
      const a = await instance("a")
      const page = maintenancePage(`<script>%[src]|; ${"😴".repeat(280)}`)
      await set(routeTo([pool("r1", 100, { a })]))
      await set(routeTo([pool("r1", 100, { a })], { maintenance: page }))
      const response = await users.get(await listener(), "/")
      expect(response).toMatchObject({
        status: 503,
        headers: { "retry-after": "60", "cache-control": "no-store" },
      })
      expect(response.headers["content-type"]).toContain("text/html")
      expect(response.body.trim()).toBe(page)
      expect(page).not.toContain("<script>")
      expect(a.requests).toEqual([])
      await set(routeTo([pool("r1", 100, { a })]))
      expect((await users.get(await listener(), "/")).status).toBe(200)
    })

    ownProxy("accepts forwarded headers only from trusted proxies", async () => {
      const a = await instance("a")
      const names = ["proto", "host", "for", "port"].map((part) => `x-forwarded-${part}`)
      const headers = {
        host: "inner",
        "x-forwarded-proto": "https",
        "x-forwarded-host": "outer",
        "x-forwarded-for": "192.0.2.7",
        "x-forwarded-port": "443",
      }
      for (const trustedProxies of [["fd00::/8", "127.0.0.0/8"], ["192.0.2.7"]]) {
        await set(routeTo([pool("r1", 100, { a })], { trustedProxies }))
        await users.get(await listener(), "/", headers)
      }
      expect((await users.get(await listener(), "/.immunity/health")).status).toBe(200)
      expect(a.requests.map((request) => names.map((one) => request.headers[one]))).toEqual([
        ["https", "outer", "192.0.2.7, 127.0.0.1", "443"],
        ["http", "inner", "127.0.0.1", undefined],
      ])
    })

    ownProxy("spreads clients behind trusted proxies, and keeps each on one instance", async () => {
      const [a, b, c] = [await instance("a"), await instance("b"), await instance("c")]
      await set(
        routeTo([pool("r1", 70, { a, b }), pool("r2", 30, { c })], {
          sticky: { by: "address" },
          affinity: true,
          trustedProxies: ["127.0.0.1", "10.0.0.0/8"],
        }),
      )
      const address = await listener()
      for (let n = 0; n < 120; n++)
        await users.get(address, "/", {
          client: String(n % 40),
          "x-forwarded-for": `203.0.113.${n}, 192.0.2.${n % 40}, 10.0.0.${n}`,
        })
      const clients = [a, b, c].map(
        ({ requests }) => new Set(requests.map(({ headers }) => headers.client)).size,
      )
      expect(Math.min(...clients)).toBeGreaterThan(0)
      expect(clients.reduce((sum, one) => sum + one)).toBe(40)
    })

    ownProxy("forwards the full proxy chain, and mirrors headers intact", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      const prod = routeTo([pool("r1", 100, { a })], {
        mirror: { to: "papi/preview", sample: 1, timeout: 60_000 },
      })
      await set(prod, routeTo([pool("p1", 100, { b })], { route: "papi/preview" }))
      const copied = {
        accept: ["text/html, image/webp;q=0.9", "*/*;q=0.8"],
        "accept-language": "de-AT, de;q=0.9, en;q=0.5",
        "user-agent": "Mozilla/5.0 (KHTML, like Gecko)",
      }
      const address = await listener()
      const way = { via: "1.1 edge", "x-forwarded-for": "203.0.113.7, 10.1.2.3" }
      const response = await users.get(address, "/", { ...copied, ...way })
      await users.get(address, "/", { "x-forwarded-for": ["203.0.113.7, 10.1.2.3", "10.4.5.6"] })
      expect(response.headers.via).toBe("1.1 immunity")
      expect(a.requests.map(({ headers }) => [headers.via, headers["x-forwarded-for"]])).toEqual([
        ["1.1 edge, 1.1 immunity", "203.0.113.7, 10.1.2.3, 127.0.0.1"],
        ["1.1 immunity", "203.0.113.7, 10.1.2.3, 10.4.5.6, 127.0.0.1"],
      ])
      // Mirrored requests use separate connections and may arrive in either order.
      await until("both mirrored requests", async () => b.requests.length === 2)
      expect(b.requests.map(({ headers }) => headers)).toContainEqual(
        expect.objectContaining({ ...copied, accept: copied.accept.join(", ") }),
      )
    })

    ownProxy("keeps serving while the mirror target hangs, and drops excess mirrored requests", async () => {
      const [a, b] = [await instance("a"), await instance("b")]
      const prod = routeTo([pool("r1", 100, { a })], {
        mirror: { to: "papi/preview", sample: 1, timeout: 3_000 },
      })
      await set(prod, routeTo([pool("p1", 100, { b })], { route: "papi/preview" }))
      b.hang()
      const address = await listener()
      const got = await Promise.all(Array.from({ length: 300 }, () => users.get(address)))
      expect(got.every(({ status, body }) => status === 200 && body === "a")).toBe(true)
      const mirror = await until("every mirrored request to finish", async () => {
        const found = (await router.counters(signal())).routes["papi/prod"]?.mirror
        return found && found.candidate.requests + found.dropped >= 300 ? found : undefined
      })
      expect(mirror.candidate.bad).toBe(mirror.candidate.requests)
      expect(mirror.dropped).toBeGreaterThan(0)
      expect(mirror.sent + mirror.dropped).toBe(300)
    })
  })
}
