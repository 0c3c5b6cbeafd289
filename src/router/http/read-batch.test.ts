import { describe, expect, it, onTestFinished } from "vitest"
import { until } from "../../testing/wait.ts"
import type { Receiver } from "../proxy/instance-side.ts"
import { KeepAlivePool } from "../proxy/keep-alive-pool.ts"
import {
  canned,
  fetchFrom,
  inFrontOf,
  pool,
  rawClient,
  rawInstance,
  routeTo,
  TestRouter,
} from "../router.fixture.ts"

const ok = (body: string) => `HTTP/1.1 200 OK\r\nContent-Length: ${body.length}\r\n\r\n${body}`

describe("the reads of one round of the event loop", () => {
  it("preserves the order of responses and closes across hundreds of connections", async () => {
    const one = await rawInstance((socket) => {
      socket.once("data", () => {
        socket.write(ok("first half, "))
        socket.end()
      })
    })
    const { address } = await inFrontOf([one])
    for (let round = 0; round < 5; round++) {
      const responses = await Promise.all(Array.from({ length: 60 }, () => fetchFrom(address)))
      expect(new Set(responses.map(({ status, body }) => `${status} ${body}`))).toEqual(
        new Set(["200 first half, "]),
      )
    }
  })

  it("beyond the end of a response makes the connection unfit for another request", async () => {
    const one = await rawInstance(() => undefined)
    const [host = "", port] = one.address.split(":")
    const upstream = new KeepAlivePool({ host, port: Number(port) }, 1).acquire("none", 0)
    onTestFinished(() => upstream.destroy())
    const reusable = await new Promise<boolean>((resolve, reject) => {
      const receiver: Receiver = {
        connected: () => {
          upstream.brought(Buffer.from(ok("mine")))
          upstream.brought(Buffer.from(ok("poison")))
        },
        ended: () => resolve(upstream.isReusable),
        failed: (_, because) => reject(new Error(because)),
        interim: () => undefined,
        head: () => undefined,
        content: () => undefined,
        upgraded: () => undefined,
        drained: () => undefined,
        flush: () => undefined,
      }
      upstream.use(receiver, "GET")
    })
    expect(reusable).toBe(false)
  })

  it("goes into the tunnel when it comes together with the upgrade", async () => {
    const chat = await rawInstance((socket) => {
      socket.once("data", () => {
        socket.write(
          "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\nwelcome ",
        )
        socket.write("early ")
        socket.on("data", (chunk) => socket.write(chunk))
        socket.on("end", () => socket.end("bye"))
      })
    })
    const router = await TestRouter.open()
    await router.route(routeTo([pool("c1", 100, chat)]))
    const address = await router.address()
    const head = "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n"
    const clients = Array.from({ length: 30 }, () => {
      const client = rawClient(address, head)
      client.socket.write("ping ")
      return client
    })
    for (const client of clients) {
      await until("the echo", () => client.text().includes("ping"))
      client.socket.end()
      await until("the end", () => client.text().endsWith("bye"))
      expect(client.text().split("\r\n\r\n")[1]).toBe("welcome early ping bye")
    }
  })
})

describe("the writes at the end of a batch", () => {
  it.each([
    { next: "GET / HTTP/1.1\r\n\r\n", status: 400 },
    { next: "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nx\r\n", status: 400 },
    { next: "GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n", status: 200 },
  ])("keep a response ahead of what the pipelined request $next causes", async ({ next, status }) => {
    const { address } = await inFrontOf([await canned(ok("hello"))])
    const client = rawClient(address, `GET / HTTP/1.1\r\nHost: a\r\n\r\n${next}`)
    expect(await client.over).toBe("ended")
    expect(client.text()).toMatch(new RegExp(`^HTTP/1.1 200 .*?helloHTTP/1.1 ${status} `, "s"))
  })
})
