import { describe, expect, it, onTestFinished, vi } from "vitest"
import { unnamedEndpoint } from "../../core/responses/use.ts"
import { fetchFrom, instance, named, pool, routeTo, TestRouter } from "../router.fixture.ts"
import { clientIdsOf } from "./client-ids.ts"
import { Sittings } from "./sittings.ts"
import { maxUses, UsageLog } from "./usage-log.ts"

const browser = (address: string, version = 130) => ({
  "user-agent": `Mozilla/5.0 Chrome/${version}.0`,
  "x-forwarded-for": address,
  "sec-fetch-site": "same-origin",
  "sec-fetch-dest": "document",
})

const idsOf = (headers: Record<string, string>, key?: string) => {
  const fields = Object.entries(headers).map(([lower, value]) => ({ lower, name: lower, value }))
  return clientIdsOf({ method: "GET", target: "/", host: "app", headers: fields }, "127.0.0.1", key)
}

/** An application that responds as the query says. Its three paths have templates already. */
async function openApp(usage = ["content", "protection"]) {
  const app = await instance((request, response) => {
    const query = new URL(request.url ?? "", "http://app").searchParams
    const headers = { "content-type": query.get("type") ?? "text/html", location: query.get("to") ?? "/" }
    response.writeHead(Number(query.get("status") ?? 200), headers).end(query.get("body") ?? "<p>Notes</p>")
  })
  const router = await TestRouter.open()
  const table = routeTo([pool("r1", 100, app)])
  await router.route(table)
  const address = await router.address()
  for (const path of ["/notes", "/login", "/app.js"].flatMap((one) => [one, one, one]))
    await fetchFrom(address, { path })
  await router.route({ ...table, usage })
  const uses = async () => (await router.stats()).routes["papi/prod"]?.uses ?? []
  const send = (step: string, headers = {}) =>
    fetchFrom(address, { method: step.split(" ")[0], path: step.split(" ")[1], headers })
  return { uses, send }
}

describe("the uses of a route", () => {
  it("name the endpoint, the outcome and the traits, but no value", async () => {
    const { uses, send } = await openApp()
    const body = encodeURIComponent('{"title":"Dentist"}')
    await send(`GET /notes?type=application/json&body=${body}`, {
      ...browser("10.1.2.3"),
      cookie: "sid=hunter2",
    })
    await send("GET /app.js")
    await vi.waitFor(async () => expect(await uses()).toHaveLength(1), 10_000)
    const [use] = await uses()
    expect(use).toMatchObject({ endpoint: "GET /notes", pool: "r1", isBrowser: true })
    expect(use?.states).toEqual(expect.arrayContaining(["status:200", "type:JSON"]))
    expect(use?.traits?.traits).toContainEqual(
      expect.objectContaining({ name: "body.title", state: "string" }),
    )
    expect(JSON.stringify(use)).not.toMatch(/Dentist|hunter2|10\.1\.2\.3|Chrome/)
  })

  it("include the successes from which the name of an endpoint was learned", async () => {
    const { uses, send } = await openApp([])
    for (const _ of [1, 2, 3, 4]) await send("POST /hooks/pay")
    expect(await uses()).toEqual([])
    await send("POST /hooks/pay")
    expect((await uses()).map(({ endpoint }) => endpoint)).toEqual(Array(5).fill("POST /hooks/pay"))
  })

  it("include a failure at a path that has never worked, without the path", async () => {
    const { uses, send } = await openApp([])
    await send("GET /backup?status=404")
    await send("GET /reports?status=500")
    expect((await uses()).map(({ endpoint }) => endpoint)).toEqual([unnamedEndpoint])
  })

  it("mark the refusals that an expired session would explain", async () => {
    const { uses, send } = await openApp([])
    await send("GET /notes?status=302&to=/login", browser("10.0.0.1"))
    await send("POST /notes?status=403", browser("10.0.0.1"))
    await send("GET /login", browser("10.0.0.2"))
    await send("POST /notes?status=403", browser("10.0.0.2"))
    expect((await uses()).map(({ isExplained }) => isExplained)).toEqual([true, true, undefined, undefined])
  })

  it.each([
    [
      "a page that asks to sign in again",
      { isMissing: false, asksToSignIn: true },
      ["target:found", "sign-in"],
    ],
    ["a missing page", { isMissing: true, asksToSignIn: false }, ["target:missing"]],
  ])("include that a form has led to %s", (_, page, added) => {
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers())
    const [log, ids] = [new UsageLog(), idsOf(browser("10.0.0.1"))]
    log.add(
      { endpoint: "POST /login", pool: "r1", ...ids, states: ["status:303"] },
      { isSignIn: true, target: 7 },
    )
    expect(log.toJSON()).toBeUndefined()
    log.loadedPage(idsOf(browser("10.0.0.1"), "its new cookie"), "r1", { target: 7, ...page })
    vi.advanceTimersByTime(2_000)
    expect(log.toJSON()?.map(({ states }) => states)).toEqual([["status:303", ...added]])
  })

  it("stay few on a busy route, and still include a rare endpoint", () => {
    const log = new UsageLog()
    let admitted = 0
    for (let at = 0; at < 30_000; at += 20)
      admitted += Number(log.admit(`GET /${(at / 20) % 10}`, "r1", at, at) !== "no")
    expect(admitted).toBeLessThanOrEqual(maxUses)
    expect(log.admit("POST /checkout", "r1", 1, 30_000)).toBe("outcome")
  })
})

it("does not hold the form of an older release's page against a release", () => {
  const [sittings, ids] = [new Sittings(), idsOf(browser("10.0.0.1"))]
  sittings.served(ids, "r1", { isPage: true, isWrite: false, target: 1 }, 0)
  sittings.served(ids, "r2", { isPage: false, isWrite: false, target: 1 }, 1_000)
  expect(sittings.explainsRefusal(ids, "r2", true, 2_000)).toBe(true)
  sittings.served(ids, "r2", { isPage: true, isWrite: false, target: 1 }, 3_000)
  expect(sittings.explainsRefusal(ids, "r2", true, 4_000)).toBe(false)
})

it("recognizes a browser after an update, colleagues by their cookies, and a webhook from any address", () => {
  const office = browser("10.0.0.1")
  expect(idsOf(browser("10.0.0.1", 131))).toEqual(idsOf(office))
  expect(idsOf(office, "one").client).not.toBe(idsOf(office, "other").client)
  const sender = (address: string) => idsOf({ "user-agent": "Payments/1.0", "x-forwarded-for": address })
  expect(sender("10.0.0.1")).toEqual(sender("10.9.9.9"))
})

describe("a diversion", () => {
  const people = Array.from({ length: 20 }, (_, n) => browser(`10.0.0.${n}`))

  async function divert(more: object) {
    const [older, newer] = [await named("older"), await named("newer")]
    const router = await TestRouter.open()
    const diverted = {
      divertedPool: "r1",
      divertedClients: [String(idsOf(browser("10.0.0.0")).client)],
      ...more,
    }
    await router.route(routeTo([pool("r1", 0, older), pool("r2", 100, newer)], { stable: "r2", ...diverted }))
    const address = await router.address()
    const bodies = []
    for (const headers of people) bodies.push((await fetchFrom(address, { method: "POST", headers })).body)
    return { bodies, received: older.seen.length + newer.seen.length }
  }

  it("moves only the named clients, and sends each write once", async () => {
    expect(await divert({})).toEqual({ bodies: ["older", ...Array(19).fill("newer")], received: 20 })
  })

  it("can take half of the others too", async () => {
    const { bodies } = await divert({ divertsHalf: true })
    expect(bodies.filter((body) => body === "older").length).toBeCloseTo(10, -1)
  })
})
