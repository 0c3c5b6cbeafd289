import { connect, type Socket } from "node:net"
import { describe, expect, it, onTestFinished } from "vitest"
import { until } from "../../testing/wait.ts"
import { fetchFrom, inFrontOf, named, rawClient, rawInstance } from "../router.fixture.ts"

async function routerWith(limits: { readonly [name: string]: number }) {
  return inFrontOf([await named("one")], limits)
}

const head = "GET / HTTP/1.1\r\nHost: a\r\n"

describe("clients", () => {
  it("over the total limit are rejected immediately until a slot is free", async () => {
    const { address } = await routerWith({ mostClients: 2 })
    const inside = [rawClient(address, head), rawClient(address, head)]
    const outside = rawClient(address)
    expect(await outside.over).toBeDefined()
    expect(outside.text()).toMatch(/^HTTP\/1\.1 503 .*\r\nx-immunity-router: too-many-clients/s)
    inside[0]?.socket.destroy()
    await until("a free place", async () => (await fetchFrom(address).catch(() => undefined))?.status === 200)
  })

  it("of one address have a limit of their own; others are served meanwhile", async () => {
    const { address } = await routerWith({ mostClientsPerAddress: 3 })
    const slow = Array.from({ length: 3 }, () => rawClient(address, head))
    const fourth = rawClient(address)
    await fourth.over
    expect(fourth.text()).toContain("x-immunity-router: too-many-clients")
    const [host = "", port] = address.split(":")
    const other = connect({ host, port: Number(port), localAddress: "127.0.0.2" })
    onTestFinished(() => void other.destroy())
    let text = ""
    other.on("data", (chunk) => {
      text += String(chunk)
    })
    other.write(`${head}\r\n`)
    await until("an answer", () => text.includes("200 OK"))
    slow[0]?.socket.destroy()
    await until("a free place", async () => (await fetchFrom(address).catch(() => undefined))?.status === 200)
  })

  it("that disconnect silently are detected and their requests cancelled", async () => {
    let isEnded = false
    const held = await rawInstance((socket) => {
      socket.on("data", () => undefined)
      socket.on("end", () => {
        isEnded = true
      })
    })
    const { router, address } = await inFrontOf([held], { answer: 600_000 })
    const client = rawClient(address, `${head}\r\n`)
    await until("the request", async () => (await router.counted("r1", "r1-0")).inFlight === 1)
    client.socket.destroy()
    await until("its end", () => isEnded)
    expect(await router.counted("r1", "r1-0")).toMatchObject({ aborted: 1, inFlight: 0, requests: 0 })
  })

  it("that half-close are probed and still receive their response", async () => {
    let connection: Socket | undefined
    const slow = await rawInstance((socket) => {
      socket.on("data", () => {
        connection = socket
      })
    })
    const { address } = await inFrontOf([slow])
    const client = rawClient(address, `${head}\r\n`)
    client.socket.end()
    await until("both questions", () => client.text().split("100 Continue").length === 3)
    connection?.write("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
    expect(await client.over).toBe("ended")
    expect(client.text()).toMatch(/^(HTTP\/1\.1 100 Continue\r\n\r\n){2}HTTP\/1\.1 200 OK\r\n.*\r\n\r\nok$/s)
  })
})
