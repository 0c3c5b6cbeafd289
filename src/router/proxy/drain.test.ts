import type { Socket } from "node:net"
import { describe, expect, it } from "vitest"
import { until } from "../../testing/wait.ts"
import {
  fetchFrom,
  inFrontOf,
  instance,
  named,
  pool,
  type RawClient,
  rawClient,
  rawInstance,
  routeTo,
  TestRouter,
} from "../router.fixture.ts"

const never = 3_600_000

/** Removes the weight of an instance with a slow response, an event stream and an upgrade in flight. */
async function leaving(limits: { readonly [name: string]: number }) {
  let finish = () => {}
  const old = await instance((request, response) => {
    if (request.url === "/events") {
      response.writeHead(200, { "content-type": "text/event-stream" })
      response.write("data: 1\n\n")
    } else if (request.url === "/slow") finish = () => response.end("at last")
    else response.end("old")
  })
  const sockets: Socket[] = []
  const chat = await rawInstance((socket) => {
    sockets.push(socket)
    socket.once("data", () => {
      socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n")
      socket.on("data", (chunk) => socket.write(chunk))
    })
  })
  const fresh = await named("fresh")
  const router = await TestRouter.open({
    drainTunnel: never,
    drainStream: never,
    drainRequest: never,
    ...limits,
  })
  const ofChat = { route: "papi/chat", listen: "127.0.0.1:0" }
  const before = [routeTo([pool("r1", 100, old)]), routeTo([pool("c1", 100, chat)], ofChat)]
  await router.route(...before)
  const [address, chatAddress] = [await router.address(), await router.address("papi/chat")]
  const slow = rawClient(address, "GET /slow HTTP/1.1\r\nHost: a\r\n\r\n")
  const events = rawClient(address, "GET /events HTTP/1.1\r\nHost: a\r\n\r\n")
  const tunnel = rawClient(
    chatAddress,
    "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n",
  )
  await until("the first event", () => events.text().includes("data: 1"))
  await until("the upgrade", () => tunnel.text().includes("101 "))
  await until("the slow request", () => old.seen.some(({ url }) => url === "/slow"))
  await router.route(
    routeTo([pool("r1", 0, old), pool("r2", 100, fresh)]),
    routeTo([pool("c1", 0, chat), pool("c2", 100, fresh)], ofChat),
  )
  const seen = old.seen.length
  for (let n = 0; n < 10; n++) expect((await fetchFrom(address)).body).toBe("fresh")
  expect(old.seen).toHaveLength(seen)
  return { router, slow, events, tunnel, finish: () => finish() }
}

/** Whether the tunnel still echoes. */
async function echoes(tunnel: RawClient): Promise<void> {
  tunnel.socket.write("ping!")
  await until("the echo", () => tunnel.text().endsWith("ping!"))
}

const isOver = async (client: RawClient) =>
  (await Promise.race([client.over, Promise.resolve("open")])) !== "open"

describe("on an instance that has lost its weight", () => {
  it("everything in flight continues, and no new request comes", async () => {
    const { router, slow, events, tunnel, finish } = await leaving({})
    await echoes(tunnel)
    expect(await isOver(events)).toBe(false)
    finish()
    await until("the slow answer", () => slow.text().includes("at last"))
    expect((await router.state()).instances["r1-0"]?.inFlight).toBe(1)
  })

  it("upgraded connections are closed when their time is over, and nothing else is", async () => {
    const { slow, events, tunnel, finish } = await leaving({ drainTunnel: 300 })
    await tunnel.over
    expect(await isOver(events)).toBe(false)
    finish()
    await until("the slow answer", () => slow.text().includes("at last"))
  })

  it("event streams are closed when their time is over, and nothing else is", async () => {
    const { slow, events, tunnel, finish } = await leaving({ drainStream: 300 })
    expect(await events.over).toBe("broken")
    await echoes(tunnel)
    finish()
    await until("the slow answer", () => slow.text().includes("at last"))
  })

  it("a slow request gets a response from the router when its time is over", async () => {
    const { slow, events, tunnel } = await leaving({ drainRequest: 300 })
    await until("the answer", () => slow.text().includes("x-immunity-router: drained"))
    expect(slow.text()).toMatch(/^HTTP\/1\.1 503 /)
    await echoes(tunnel)
    expect(await isOver(events)).toBe(false)
  })
})

describe("a router that is shutting down", () => {
  it("marks pending responses with Connection: close", async () => {
    let finish = () => {}
    const slow = await instance((_, response) => {
      finish = () => response.end("at last")
    })
    const { router, address } = await inFrontOf([slow])
    const client = rawClient(address, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
    await until("the request", () => slow.seen.length > 0)
    const ended = router.stop()
    finish()
    expect(await client.over).toBe("ended")
    expect(client.text()).toMatch(/\r\nConnection: close\r\n.*at last$/s)
    await ended
  })
})
