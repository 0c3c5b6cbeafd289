import { randomUUID } from "node:crypto"
import { text } from "node:stream/consumers"
import { describe, expect, it } from "vitest"
import type { PoolTable, RouteTable } from "../../protocol/route-table.ts"
import { fetchFrom, instance, pool, routeTo, TestRouter } from "../router.fixture.ts"

/** Holds cookie sessions, bearer tokens and Engine.IO sessions in memory, and names itself in `x-instance`. */
function application(name: string) {
  const known = new Set<string>()
  const create = () => [...known.add(randomUUID())].at(-1)
  return instance(async (request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://shop")
    const sid = searchParams.get("sid")
    const send = (status: number, headers: Record<string, string>, body = "") =>
      response.writeHead(status, { "x-instance": name, ...headers }).end(body)
    if (pathname === "/socket.io/" && sid === null) return send(200, {}, `0{"sid":"${create()}"}`)
    if (sid !== null) return known.has(sid) ? send(200, {}, await text(request)) : send(400, {})
    if (pathname === "/token") return send(200, {}, create())
    if (pathname === "/flows") return send(known.has(request.headers.authorization ?? "") ? 200 : 401, {})
    if (pathname === "/public") return send(200, JSON.parse(searchParams.get("headers") ?? "{}"))
    const [, session = ""] = /app=([\w-]+)/.exec(request.headers.cookie ?? "") ?? []
    const isNew = !known.has(session) || pathname === "/sign-in"
    return send(200, { "content-type": "text/html", ...(isNew && { "set-cookie": `app=${create()}` }) })
  })
}

const browser = { "user-agent": "Mozilla/5.0", "sec-fetch-site": "same-origin" }
const navigation = { ...browser, "sec-fetch-dest": "document" }
const script = { ...browser, "sec-fetch-dest": "empty" }

/** A client with a cookie jar, which records each change of its instance. */
class Client {
  readonly cookies = new Map<string, string>()
  readonly instances: string[] = []

  async send(address: string, path = "/", headers: Record<string, string> = {}, method = "GET") {
    const cookie = [...this.cookies].map((pair) => pair.join("=")).join("; ")
    const response = await fetchFrom(address, { method, path, headers: { ...headers, cookie } })
    for (const line of response.headers["set-cookie"] ?? []) {
      const [name = "", value = ""] = line.split(";", 1)[0]?.split("=") ?? []
      this.cookies.set(name, value)
    }
    const name = String(response.headers["x-instance"])
    if (name !== this.instances.at(-1)) this.instances.push(name)
    return response
  }
}

async function openShop() {
  const router = await TestRouter.open()
  const start = (name: string) => Promise.all([0, 1, 2].map((at) => application(`${name}-${at}`)))
  const [r1, r2] = [await start("r1"), await start("r2")]
  const tableOf = (pools: readonly PoolTable[], more: Partial<RouteTable> = {}) =>
    routeTo(pools, {
      stable: "r1",
      sessions: true,
      skew: pools.flatMap(({ pool, weight }) => (weight > 0 ? [{ pool, key: pool }] : [])),
      ...more,
    })
  const route = (pools: readonly PoolTable[], more: Partial<RouteTable> = {}) =>
    router.route(tableOf(pools, more))
  const baseline = (weight: number) => pool("r1", weight, ...r1.slice(0, 2))
  const shift = (weight: number, size: number) =>
    route([baseline(100 - weight), pool("r2", weight, ...r2.slice(0, size))], { salt: "2" })
  await route([baseline(100)])
  return { router, r1, r2, tableOf, route, baseline, shift, address: await router.address() }
}

const clients = (count: number): Client[] => Array.from({ length: count }, () => new Client())
const poolOf = (client: Client): string | undefined => client.instances.at(-1)?.slice(0, 2)
const shareOnCanary = (all: readonly Client[]): number =>
  all.filter((client) => poolOf(client) === "r2").length / all.length

describe("cookie sessions", () => {
  it("stay on their instance through a new session ID, scaling up and a restart of the router", async () => {
    const { router, route, r1, address } = await openShop()
    const all = clients(30)
    const visit = (path: string) => Promise.all(all.map((client) => client.send(address, path)))
    await visit("/")
    await visit("/sign-in")
    await route([pool("r1", 100, ...r1)])
    await visit("/")
    await router.stop()
    await router.start()
    await visit("/")
    expect(new Set(all.map(({ instances }) => instances.join()))).toEqual(new Set(["r1-0", "r1-1"]))
  })

  it("move only off an instance that is replaced, and do not return to it", async () => {
    const { route, baseline, r1, address } = await openShop()
    const all = clients(30)
    const visit = () => Promise.all(all.map((client) => client.send(address)))
    await visit()
    const whole = pool("r1", 100, ...r1)
    await route([{ ...whole, instances: whole.instances.slice(1) }])
    await visit()
    await route([whole])
    await visit()
    await route([baseline(100)])
    for (const { instances } of all) expect(instances.join()).toMatch(/^(r1-1|r1-0,r1-[12])$/)
  })

  it.each([
    ["API clients", [{}, {}]],
    ["browsers", [script, navigation, script]],
  ])("of %s follow the weights and move once in a rollout", async (_, requests) => {
    const { route, baseline, shift, r2, address } = await openShop()
    const all = clients(60)
    const visit = async () => {
      for (const headers of requests) await Promise.all(all.map((one) => one.send(address, "/", headers)))
    }
    await visit()
    await shift(25, 1)
    await visit()
    expect(shareOnCanary(all)).toBeGreaterThan(0.15)
    expect(shareOnCanary(all)).toBeLessThan(0.35)
    await shift(10, 1)
    await visit()
    const held = baseline(33)
    const instances = held.instances.map((one, at) =>
      at > 0 ? { ...one, sessionsOnly: true as const } : one,
    )
    await route([{ ...held, instances }, pool("r2", 67, ...r2)], { salt: "2" })
    await visit()
    expect(shareOnCanary(all)).toBeGreaterThan(0.57)
    expect(shareOnCanary(all)).toBeLessThan(0.77)
    const skew = [{ pool: "r2" }, { pool: "r1", key: "r1", until: Date.now() + 600_000 }]
    await route([baseline(0), pool("r2", 100, ...r2)], { salt: "2", stable: "r2", skew })
    await visit()
    for (const { instances } of all) expect(instances.join()).toMatch(/^r1-\d,r2-\d$/)
  })

  it("leave a release that is rolled back", async () => {
    const { shift, address } = await openShop()
    const client = new Client()
    await shift(100, 2)
    await client.send(address, "/", navigation)
    await shift(0, 2)
    await client.send(address, "/", script)
    expect(client.instances.join()).toMatch(/^r2-\d,r1-\d$/)
  })

  it("that begin during a rollout stay in the pool of their first request", async () => {
    const { shift, address } = await openShop()
    await shift(50, 2)
    const all = clients(40)
    for (const _ of [1, 2, 3]) await Promise.all(all.map((client) => client.send(address)))
    expect(all.filter(({ instances }) => instances.length > 1)).toEqual([])
    expect(shareOnCanary(all)).toBeCloseTo(0.5, 0.5)
  })

  it("count as one assignment each", async () => {
    const { router, shift, address } = await openShop()
    const client = new Client()
    await client.send(address)
    await shift(50, 1)
    for (const _ of [1, 2, 3, 4]) await client.send(address)
    const counters = await router.counted(poolOf(client) ?? "", client.instances.at(-1) ?? "")
    expect(counters.repeated?.pinned).toBe(3)
  })
})

describe("clients without a session", () => {
  it("are split per request from one address, even if they keep cookies and write", async () => {
    const { shift, r2, address } = await openShop()
    await shift(25, 1)
    const client = new Client()
    for (let sent = 0; sent < 40; sent++) await client.send(address, "/public", {}, "POST")
    expect(client.cookies.size).toBe(0)
    expect(Math.abs((r2[0]?.seen.length ?? 0) - 10)).toBeLessThanOrEqual(2)
  })

  it("avoid an instance that only keeps its sessions", async () => {
    const { route, baseline, r1, address } = await openShop()
    const held = baseline(100)
    await route([
      {
        ...held,
        instances: held.instances.map((one, at) => ({ ...one, sessionsOnly: at > 0 || undefined })),
      },
    ])
    await Promise.all(clients(20).map((client) => client.send(address)))
    expect(r1.map(({ seen }) => seen.length)).toEqual([20, 0, 0])
  })
})

it("keeps a browser on the instance that issued its bearer token, also after its address changes", async () => {
  const { address } = await openShop()
  const client = new Client()
  const { body: authorization } = await client.send(address, "/token", script, "POST")
  for (let at = 0; at < 20; at++) {
    const headers = { ...script, authorization, "x-forwarded-for": `10.0.0.${at}` }
    expect((await client.send(address, "/flows", headers)).status).toBe(200)
  }
})

it("sends the parallel first requests of a browser to one instance", async () => {
  const { address } = await openShop()
  const all = clients(20)
  for (const [at, client] of all.entries()) {
    const headers = { ...script, "x-forwarded-for": `10.0.0.${at}` }
    await Promise.all([1, 2, 3, 4].map(() => client.send(address, "/", headers)))
  }
  expect(new Set(all.map(({ instances }) => instances.join()))).toEqual(new Set(["r1-0", "r1-1"]))
})

it.each([
  { "cache-control": "public, max-age=60" },
  { "cache-control": "max-age=60", "set-cookie": "locale=de" },
  { "cache-control": "private", "cdn-cache-control": "max-age=60" },
  { "content-type": "text/html" },
  { "content-type": "application/json" },
])("leaves a response with %j unchanged, also for a client whose instance is gone", async (headers) => {
  const { route, r2, address } = await openShop()
  const returning = new Client()
  await returning.send(address)
  await route([pool("r2", 100, ...r2)], { stable: "r2" })
  const path = `/public?headers=${encodeURIComponent(JSON.stringify(headers))}`
  const direct = await fetchFrom(r2[0]?.address ?? "", { path })
  for (const client of [new Client(), returning]) {
    const response = await client.send(address, path, navigation)
    for (const name of ["cache-control", "cdn-cache-control", "set-cookie"])
      expect(response.headers[name]).toEqual(direct.headers[name])
  }
})

describe("Engine.IO sessions without cookies", () => {
  const path = "/socket.io/?EIO=4&transport=polling"
  const connect = async (address: string) => {
    const { body, headers } = await fetchFrom(address, { path })
    return { sid: JSON.parse(body.slice(1)).sid as string, name: String(headers["x-instance"]) }
  }
  const emit = (address: string, sid: string, body = "42[]") =>
    fetchFrom(address, { method: "POST", path: `${path}&sid=${sid}`, body })

  it("are spread by weight, stay through a traffic step, and end with a rollback", async () => {
    const { shift, r1, r2, address } = await openShop()
    await shift(25, 1)
    const sessions = await Promise.all(Array.from({ length: 20 }, () => connect(address)))
    expect(Math.abs(sessions.filter(({ name }) => name === "r2-0").length - 5)).toBeLessThanOrEqual(2)
    await shift(67, 2)
    for (const { sid } of sessions) expect((await emit(address, sid)).status).toBe(200)
    expect([...r1, ...r2].flatMap(({ seen }) => seen)).toHaveLength(40)
    await shift(0, 2)
    for (const { sid, name } of sessions)
      expect((await emit(address, sid)).status).toBe(name === "r2-0" ? 400 : 200)
  })

  it("are found by another router, which sends the whole body and counts no miss", async () => {
    const { shift, tableOf, baseline, r2, address } = await openShop()
    await shift(50, 3)
    const replica = await TestRouter.open()
    await replica.route(tableOf([baseline(50), pool("r2", 50, ...r2)]))
    const body = "x".repeat(300_000)
    for (let at = 0; at < 10; at++) {
      const { sid } = await connect(address)
      const response = await emit(await replica.address(), sid, body)
      expect([response.status, response.body.length]).toEqual([200, body.length])
    }
    const pools = Object.values((await replica.stats()).routes["papi/prod"]?.pools ?? {})
    expect(pools.flatMap(Object.values).reduce((sum, { requests }) => sum + requests, 0)).toBe(10)
    expect((await emit(await replica.address(), "unknown")).status).toBe(400)
  })
})
