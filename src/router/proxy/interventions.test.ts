import type { ServerResponse } from "node:http"
import { describe, expect, it } from "vitest"
import type { RouteTable } from "../../protocol/route-table.ts"
import { until } from "../../testing/wait.ts"
import { fetchFrom, instance, named, pool, rawClient, routeTo, TestRouter } from "../router.fixture.ts"
import { InterventionCounts } from "./intervention-counts.ts"
import { RedirectLoops } from "./redirect-loops.ts"

const countsOf = async (router: TestRouter) =>
  Object.fromEntries(
    (await router.stats()).routes["papi/prod"]?.interventions?.map(({ cause, count }) => [cause, count]) ??
      [],
  )

async function inFrontOfStreams(options: Partial<RouteTable>) {
  const open: ServerResponse[] = []
  const old = await instance((request, response) => {
    if (request.url === "/silent") return
    response.writeHead(200, { "content-type": "text/event-stream" }).write("data: first\n\n")
    open.push(response)
  })
  const router = await TestRouter.open()
  await router.route(routeTo([pool("r1", 100, old)], options))
  const address = await router.address()
  const stream = async (method: string) => {
    const client = rawClient(address, `${method} / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n`)
    await until("the first event", () => client.text().includes("data: first"))
    return client
  }
  const release = async () =>
    router.route(routeTo([pool("r1", 0, old), pool("r2", 100, await named("new"))], options))
  return { router, address, open, stream, release }
}

describe("after a release", () => {
  it("an event stream that responds to a POST finishes, while one that reconnects is closed", async () => {
    const { router, open, stream, release } = await inFrontOfStreams({ drainStreams: 50 })
    const [chat, feed] = [await stream("POST"), await stream("GET")]
    await release()
    await feed.over
    open[0]?.end("data: done\n\n")
    await until("the last event", () => chat.text().includes("data: done"))
    expect(await countsOf(router)).toEqual({})
  })

  it("only the responses that cannot be resumed count as cut when their instance stops", async () => {
    const { router, stream, release } = await inFrontOfStreams({})
    const clients = [await stream("POST"), await stream("GET")]
    await release()
    await router.release("r1-0", 0)
    await Promise.all(clients.map(({ over }) => over))
    expect(await countsOf(router)).toEqual({ drained: 1 })
  })
})

it("counts the requests that each timeout ends", async () => {
  const { router, address, stream } = await inFrontOfStreams({ answerMs: 1_000, betweenMs: 50 })
  await Promise.all([fetchFrom(address, { path: "/silent" }), stream("POST").then(({ over }) => over)])
  expect(await countsOf(router)).toEqual({ "response-timeout": 1, "idle-timeout": 1 })
})

it("counts the loop of an application that requires HTTPS behind a proxy that is not trusted", async () => {
  const strict = await instance((request, response) =>
    response.writeHead(301, { location: `https://shop.test${request.url}` }).end(),
  )
  const router = await TestRouter.open()
  await router.route(routeTo([pool("r1", 100, strict)]))
  const [address, headers] = [await router.address(), { host: "shop.test", "x-forwarded-proto": "https" }]
  await until("a loop", async () => {
    await fetchFrom(address, { path: "/cart?a=1", headers })
    return (await countsOf(router))["redirect-loop"]
  })
  expect(Object.keys(await countsOf(router))).toEqual(["redirect-loop"])
})

describe("redirects to HTTPS", () => {
  const origin = { address: "203.0.113.1", listener: ":80", requestId: "1" }
  const cdn = { "x-forwarded-for": "192.0.2.1" }
  function loopsAmong(
    headers: Record<string, string>,
    { everyMs = 100, target = (_: number): string => "/", host = "shop.test" } = {},
  ): number {
    const loops = new RedirectLoops()
    const fields = Object.entries(headers).map(([lower, value]) => ({ lower, value }))
    return Array.from({ length: 20 }, (_, i) =>
      loops.completesLoop(
        { host: "shop.test", target: target(i), headers: fields as never },
        origin,
        `https://${host}${target(i)}`,
        i * everyMs,
      ),
    ).filter(Boolean).length
  }

  it("are one loop when a visitor behind a proxy keeps following them", () => {
    expect(loopsAmong(cdn)).toBe(1)
    expect(loopsAmong({ "sec-fetch-mode": "navigate" })).toBe(1)
    expect(loopsAmong({ forwarded: 'for=192.0.2.1;proto="https"' })).toBe(1)
  })

  it("are no loop for a monitor, a scanner, a load test, a visitor on plain HTTP or another host", () => {
    expect(loopsAmong(cdn, { everyMs: 1_000 })).toBe(0)
    expect(loopsAmong(cdn, { target: (i) => `/${i}.php` })).toBe(0)
    expect(loopsAmong({})).toBe(0)
    expect(loopsAmong({ ...cdn, "x-forwarded-proto": "http" })).toBe(0)
    expect(loopsAmong(cdn, { host: "www.shop.test" })).toBe(0)
  })
})

it("forgets clients and counts once their cause has stayed away", () => {
  const counts = new InterventionCounts()
  for (const client of ["a", "b", "a", "c", "d"]) counts.add("overloaded", client, 0)
  const summary = (now: number) => counts.recent(now).map(({ count, clients }) => [count, clients?.length])
  expect(summary(0)).toEqual([[5, 3]])
  counts.add("overloaded", "a", 100_000)
  expect([summary(130_000), summary(230_000)]).toEqual([[[6, 1]], []])
  counts.add("overloaded", "a", 230_000)
  expect(summary(230_000)).toEqual([[1, 1]])
})
