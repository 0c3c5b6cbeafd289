import { describe, expect, it } from "vitest"
import type { RepeatOrder } from "../../core/model/repeats.ts"
import { deadLink } from "../../core/responses/use.ts"
import { fetchFrom, instance, pool, routeTo, TestRouter } from "../router.fixture.ts"

const browser = {
  "user-agent": "Mozilla/5.0 Chrome/130.0",
  "sec-fetch-site": "same-origin",
  "sec-fetch-dest": "document",
  cookie: "sid=hunter2",
}

/** The live release r2 beside the kept r1. Each responds with the status in `statuses`, and both know three paths. */
async function openShop() {
  const statuses = { r1: 200, r2: 200 }
  const release = (name: keyof typeof statuses) =>
    instance(({ url }, response) => {
      response.writeHead(url === "/" ? 200 : statuses[name], { "content-type": "text/html" }).end(name)
    })
  const older = await release("r1")
  const newer = await release("r2")
  const router = await TestRouter.open()
  const table = routeTo([pool("r1", 0, older), pool("r2", 100, newer)], { stable: "r2" })
  await router.route(table)
  const address = await router.address()
  for (const path of ["/", "/orders", "/logout"].flatMap((one) => [one, one, one]))
    await fetchFrom(address, { path })
  await router.route({ ...table, usage: [] })
  const stats = async () => (await router.stats()).routes["papi/prod"]
  const send = async (path: string, headers: Record<string, string> = browser, method = "GET") => {
    const response = await fetchFrom(address, { path, headers, method })
    return { response, use: (await stats())?.uses?.at(-1) }
  }
  async function repeat(request = 0, more: Partial<RepeatOrder> = {}) {
    const order = { round: 1, request, type: "type:HTML", failing: "r2", working: "r1", deny: [], ...more }
    await router.route({ ...table, usage: [], repeat: order })
    await expect.poll(async () => (await stats())?.repeated?.round, { timeout: 10_000 }).toBe(1)
    return (await stats())?.repeated?.outcome
  }
  const repeatsOn = ({ seen }: typeof older) => seen.filter(({ headers }) => headers["x-mirror"] === "1")
  return { statuses, older, newer, router, address, stats, send, repeat, repeatsOn }
}

describe("a failed read", () => {
  it("fails for its user, and is then repeated in four pairs that enter no counter", async () => {
    const { statuses, older, newer, router, stats, send, repeat, repeatsOn } = await openShop()
    statuses.r2 = 500
    const { response, use } = await send("/orders", { ...browser, "if-none-match": '"a"' })
    expect([response.status, response.body, older.seen]).toEqual([500, "r2", []])
    const before = await stats()
    expect(await repeat(use?.keptAs)).toBe("expected")
    for (const side of [older, newer])
      expect(repeatsOn(side).map(({ headers }) => [headers.cookie, headers["if-none-match"]])).toEqual(
        Array(4).fill(["sid=hunter2", undefined]),
      )
    expect(await stats()).toEqual({ ...before, repeated: { round: 1, outcome: "expected" } })
    expect(JSON.stringify([await router.stats(), await router.state()])).not.toContain("hunter2")
  })

  it.each([
    ["recovered", { r1: 200, r2: 200 }],
    ["shared", { r1: 503, r2: 500 }],
    ["unusable", { r1: 302, r2: 500 }],
  ])("ends its round at the first exception: %s", async (outcome, later) => {
    const { statuses, older, newer, send, repeat, repeatsOn } = await openShop()
    statuses.r2 = 500
    const { use } = await send("/orders")
    Object.assign(statuses, later)
    expect(await repeat(use?.keptAs)).toBe(outcome)
    expect(repeatsOn(older).length + repeatsOn(newer).length).toBeLessThanOrEqual(2)
  })

  it("is not repeated at a path that the application denies", async () => {
    const { statuses, newer, send, repeat, repeatsOn } = await openShop()
    statuses.r2 = 500
    const { use } = await send("/orders")
    expect([await repeat(use?.keptAs, { deny: ["/ord*"] }), repeatsOn(newer)]).toEqual(["unusable", []])
  })

  it.each<[string, number, string, Record<string, string>, string?]>([
    ["names an action", 500, "/logout", browser],
    ["comes from another site", 500, "/orders", { ...browser, "sec-fetch-site": "cross-site" }],
    ["comes from a program", 500, "/orders", { "user-agent": "curl/8" }],
    ["opens a stream", 500, "/orders", { ...browser, accept: "text/event-stream" }],
    ["got a 503", 503, "/orders", browser],
    ["got a 404", 404, "/orders", browser],
    ["is a write", 500, "/orders", browser, "POST"],
  ])("is not kept if it %s", async (_, status, path, headers, method) => {
    const { statuses, send } = await openShop()
    statuses.r2 = status
    const { use } = await send(path, headers, method)
    expect(use?.states).toContain(`status:${status}`)
    expect(use?.keptAs).toBeUndefined()
  })
})

it.each([
  ["the page that the release has just served", "/", true],
  ["a page in another tab", "/old", false],
])("a missing page is a dead link only if it was opened from %s", async (_, from, isDead) => {
  const { statuses, address, send } = await openShop()
  statuses.r2 = 404
  await send("/")
  const { use } = await send("/orders", { ...browser, referer: `http://${address}${from}` })
  expect([use?.states.includes(deadLink), use?.isExplained]).toEqual([isDead, isDead ? undefined : true])
})
