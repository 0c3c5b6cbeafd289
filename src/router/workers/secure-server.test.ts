import { once } from "node:events"
import { rename, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { connect, type TLSSocket } from "node:tls"
import { describe, expect, it, onTestFinished } from "vitest"
import { dashboardApp } from "../../lib/dashboard-route.ts"
import { testFolder } from "../../testing/folders.ts"
import { until } from "../../testing/wait.ts"
import { first, second } from "../certificates.fixture.ts"
import { canned, inFrontOf, instance, pool, rawClient, routeTo, TestRouter } from "../router.fixture.ts"
import { secureFetch } from "../tls/secure-fetch.fixture.ts"

async function place(file: string, content: string): Promise<void> {
  await writeFile(`${file}.new`, content)
  await rename(`${file}.new`, file)
}

async function secureRouter(workers = 0) {
  const dir = testFolder()
  const tls = { cert: join(dir, "cert.pem"), key: join(dir, "key.pem") }
  await place(tls.cert, first.cert)
  await place(tls.key, first.key)
  const echo = await instance((request, response) =>
    response.end(`${request.headers["x-forwarded-proto"]} ${request.url}`),
  )
  return { ...(await inFrontOf([echo], {}, { tls, workers })), tls, echo }
}

type Client = {
  readonly socket: TLSSocket
  readonly name: string
  readonly send: (path: string) => Promise<string>
}

async function secureClient(address: string): Promise<Client> {
  const [host = "", port] = address.split(":")
  const socket = connect({
    host,
    port: Number(port),
    rejectUnauthorized: false,
    ALPNProtocols: ["http/1.1"],
  })
  onTestFinished(() => void socket.destroy())
  let text = ""
  socket.setEncoding("latin1").on("data", (chunk: string) => {
    text += chunk
  })
  socket.on("error", () => undefined)
  await once(socket, "secureConnect")
  const { CN } = socket.getPeerCertificate().subject
  const send = async (path: string) => {
    text = ""
    socket.write(`GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`)
    return until(`the answer to ${path}`, () => (text.endsWith(path) ? text : undefined))
  }
  return { socket, name: String(CN), send }
}

const nameAt = async (address: string): Promise<string> => {
  const client = await secureClient(address)
  client.socket.destroy()
  return client.name
}

describe("clients over TLS", () => {
  it("are served, and the instance receives the original protocol", async () => {
    const { address } = await secureRouter()
    const client = await secureClient(address)
    expect(client.socket.alpnProtocol).toBe("http/1.1")
    expect(await client.send("/a")).toContain("https /a")
    expect(await client.send("/b")).toContain("https /b")
  })

  it("do not reach an application under the dashboard's domain, whose cookie they send to every port", async () => {
    const { router, address, echo } = await secureRouter()
    const route = routeTo([pool("dashboard", 100, await instance((_, response) => response.end()))])
    const routes = [{ ...route, route: `${dashboardApp}/domain`, hosts: ["ops.test"] }]
    await router.control("PUT", "/table", { app: dashboardApp, epoch: 1, generation: 1, routes })
    expect((await secureFetch(address, "ops.test")).status).toBe(503)
    expect(echo.seen).toEqual([])
    expect((await secureFetch(address, "shop.test")).status).toBe(200)
  })

  it("clients without TLS are disconnected without affecting others", async () => {
    const { address } = await secureRouter()
    const plain = rawClient(address, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
    await plain.over
    expect(plain.text()).not.toContain("HTTP/1.1 200")
    expect(await (await secureClient(address)).send("/a")).toContain("https /a")
  })

  for (const workers of [0, 2])
    it(`do not affect internal routes, which can switch to plain HTTP (${workers} workers)`, async () => {
      const { router, echo, address } = await secureRouter(workers)
      const outside = routeTo([pool("r1", 100, echo)])
      const inside = routeTo([pool("r1", 100, echo)], { route: "papi/preview" })
      const plainly = async () => {
        const client = rawClient(await router.address("papi/preview"), "GET /in HTTP/1.1\r\nHost: a\r\n\r\n")
        let isOver = false
        void client.over.then(() => {
          isOver = true
        })
        return until("an answer or the end", () =>
          isOver || client.text().endsWith("/in") ? client.text() : undefined,
        )
      }
      await router.route(outside, inside)
      expect(await plainly()).not.toContain("HTTP/1.1 200")
      await router.route(outside, { ...inside, plain: true })
      expect(await plainly()).toContain("http /in")
      expect(await (await secureClient(address)).send("/a")).toContain("https /a")
      await router.kill()
      await router.start()
      expect(await plainly()).toContain("http /in")
      expect(await (await secureClient(address)).send("/a")).toContain("https /a")
    })

  for (const workers of [0, 2])
    it(`get a new certificate when its file is replaced, and open connections stay (${workers} workers)`, async () => {
      const { address, tls } = await secureRouter(workers)
      const before = await secureClient(address)
      expect(before.name).toBe("first.test")
      // Replaces one of the two files first: the pair does not match for a moment, and the old one stays in
      // use.
      await place(tls.cert, second.cert)
      await new Promise((resolve) => setTimeout(resolve, 1_200))
      expect(await nameAt(address)).toBe("first.test")
      await place(tls.key, second.key)
      await until("the new one", async () => (await nameAt(address)) === "second.test")
      expect(await before.send("/still")).toContain("https /still")
    })

  it("require a certificate, or the table is rejected with a reason", async () => {
    const router = await TestRouter.open({}, { tls: { cert: "/nowhere/cert.pem", key: "/nowhere/key.pem" } })
    await expect(router.route(routeTo([]))).rejects.toThrow("/nowhere/cert.pem")
  })
})

it("closes a TLS connection whose response breaks off, and keeps serving", async () => {
  const { router, address, echo } = await secureRouter()
  await router.route(
    routeTo([pool("r2", 100, await canned("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nhalf", true))]),
  )
  const { socket } = await secureClient(address)
  socket.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n")
  await until("the close", () => socket.closed)
  await router.route(routeTo([pool("r1", 100, echo)]))
  expect((await secureFetch(address, "first.test")).status).toBe(200)
})
