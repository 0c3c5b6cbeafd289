import { expect, it } from "vitest"
import type { Stats } from "../../protocol/router.ts"
import { fetchFrom, inFrontOf, instance, pool, routeTo } from "../router.fixture.ts"

/** A site with some visitors. Each request names the status that it gets. */
async function site() {
  const backend = () =>
    instance(({ headers }, response) => void response.writeHead(Number(headers.status)).end())
  const first = await backend()
  const { router, address } = await inFrontOf([first])
  const send = (client: string, path: string, status: number, more = {}) =>
    fetchFrom(address, { path, headers: { "user-agent": client, status: `${status}`, ...more } })
  for (let i = 0; i < 4; i++) await send("visitor", "/search?page=1", 200, { referer: "/" })
  const stats = async () => ((await router.stats()) as unknown as Stats).routes["papi/prod"]
  const isolated = async () => Object.values((await stats())?.pools.r1 ?? {})[0]?.isolated ?? 0
  const split = async () => router.route(routeTo([pool("r1", 50, first), pool("r2", 50, await backend())]))
  return { send, stats, isolated, split }
}

type Send = Awaited<ReturnType<typeof site>>["send"]

it.each<[string, number, (send: Send, i: number) => Promise<unknown>]>([
  ["a script repeats a request that never worked", 8, (send) => send("script", "/search?page=NaN", 500)],
  ["a script fails where visitors succeed", 8, (send, i) => send("script", `/search?page=${i}`, 500)],
  ["a crawler guesses paths", 8, (send, i) => send("crawler", `/${"guess".padEnd(6 + i, "x")}`, 500)],
  [
    "a script mixes good requests with one that never worked",
    8,
    (send) => send("script", "/search?page=2", 200).then(() => send("script", "/search?page=NaN", 500)),
  ],
  ["a webhook that worked once begins to fail", 0, (send, i) => send("webhook", "/hook", i < 1 ? 200 : 500)],
  ["a client fails with new IDs", 0, (send, i) => send("client", `/orders/${i}`, i < 4 ? 200 : 500)],
  ["two clients fail at a new endpoint", 0, (send, i) => send(`client${i % 2}`, "/new", 500)],
  ["users behind one address fail", 0, (send, i) => send("app", "/new", 500, { cookie: `s=${i % 3}` })],
  [
    "a new visitor fails where others succeeded",
    0,
    (send) => send("new", "/search?page=1", 500, { referer: "/" }),
  ],
])("when %s, %i of ten requests are isolated failures", async (_, expected, request) => {
  const { send, isolated } = await site()
  for (let i = 0; i < 10; i++) await request(send, i)
  expect(await isolated()).toBe(expected)
})

it("compares releases as if isolated failures had been rejected", async () => {
  const { send, stats, split } = await site()
  for (let i = 0; i < 2; i++) await send("script", "/search?page=NaN", 500)
  await split()
  for (let i = 0; i < 20; i++) await send("script", "/search?page=NaN", 500)
  const { endpoints = {}, failedAt } = (await stats()) ?? {}
  const features = Object.values(endpoints).flatMap((one) => Object.keys(one["GET /search"] ?? {}))
  expect(new Set(features)).toEqual(new Set(["status:400", "prompt"]))
  expect(failedAt).toEqual({ "GET /search": 2 })
})
