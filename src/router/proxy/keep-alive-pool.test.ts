import { randomBytes } from "node:crypto"
import { expect, it, onTestFinished } from "vitest"
import { until } from "../../testing/wait.ts"
import { canned, fetchFrom, inFrontOf, instance, rawClient } from "../router.fixture.ts"
import type { Receiver } from "./instance-side.ts"
import { KeepAlivePool } from "./keep-alive-pool.ts"

it.each([
  { hint: "", survived: 0, idle: 1, reused: false },
  { hint: "", survived: 2_000, idle: 400, reused: true },
  { hint: "", survived: 2_000, idle: 600, reused: false },
  { hint: "Keep-Alive: timeout=1\r\n", survived: 2_000, idle: 400, reused: false },
])(
  "reuses a connection for a POST only well within the known timeout: %j",
  async ({ hint, survived, idle, reused }) => {
    const { address } = await canned(`HTTP/1.1 204 No Content\r\n${hint}\r\n`)
    const pool = new KeepAlivePool({ host: "127.0.0.1", port: Number(address.split(":")[1]) }, 8)
    const first = pool.acquire("any", 0)
    await new Promise((ended) => {
      const receiver: Partial<Receiver> = {
        connected: () => first.socket.write("\r\n\r\n"),
        head() {},
        flush() {},
        ended,
      }
      first.use(receiver as Receiver, "GET")
    })
    first.recycle(0)
    pool.prune(survived, 4_000)
    pool.prune(survived, 4_000)
    pool.acquire("any", survived).recycle(survived)
    const next = pool.acquire("recent", survived + idle)
    onTestFinished(() => next.destroy())
    expect(next === first).toBe(reused)
  },
)

it("never repeats a POST whose reused connection breaks", async () => {
  const used = new WeakSet()
  const backend = await instance(({ socket }, response) => {
    if (used.has(socket)) socket.destroy()
    else response.end()
    used.add(socket)
  })
  const { address } = await inFrontOf([backend])
  let sent = 0
  await until(
    "a reused connection",
    async () => (await fetchFrom(address, { method: "POST", body: String(++sent) })).status === 502,
  )
  expect(backend.seen).toHaveLength(sent)
})

it("keeps a large response intact for a slow client while others share the read buffer", async () => {
  const [mine, other] = [randomBytes(8_000_000), randomBytes(2_000_000)]
  const { address } = await inFrontOf([
    await instance(({ url }, response) => response.end(url === "/mine" ? mine : other)),
  ])
  const slow = rawClient(address, "GET /mine HTTP/1.0\r\n\r\n")
  slow.socket.pause()
  for (let n = 0; n < 5; n++) expect((await fetchFrom(address)).body === other.toString("latin1")).toBe(true)
  slow.socket.resume()
  await slow.over
  expect(slow.text().endsWith(mine.toString("latin1"))).toBe(true)
})
