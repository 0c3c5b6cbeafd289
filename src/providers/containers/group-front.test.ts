import { once } from "node:events"
import { createServer, request, type Server } from "node:http"
import https from "node:https"
import { type AddressInfo, connect } from "node:net"
import { text } from "node:stream/consumers"
import type { TLSSocket } from "node:tls"
import { describe, expect, it, onTestFinished } from "vitest"
import { selfSigned } from "../../agent/trust/certificate.ts"
import { routeFor, runFront } from "./group-front.ts"

async function portOf(server: Server): Promise<number> {
  if (!server.listening) await once(server, "listening")
  onTestFinished(() => void server.close().closeAllConnections())
  return (server.address() as AddressInfo).port
}

async function get(port: number, host: string, path: string, more = {}) {
  const [response] = await once(request({ port, path, headers: { host, ...more } }).end(), "response")
  return { status: response.statusCode, headers: response.headers, body: await text(response) }
}

const service = "127.0.0.1"

describe("the front of a group", () => {
  it("chooses the first route that matches, and no prefix for a path that climbs out of it", () => {
    const routes = [
      { service: "files", port: 1, hosts: ["files.*"] },
      { service: "api", port: 1, prefix: "/api" },
      { service: "web", port: 1 },
    ]
    const chosen = (host: string, path: string) => routeFor(routes, host, path)?.service
    expect([
      chosen("files.shop.test", "/api"),
      chosen("shop.test", "/api/x"),
      chosen("myfiles.test", "/"),
    ]).toEqual(["files", "api", "web"])
    expect(["/api/../admin", "/api/%2e%2e/admin"].map((path) => chosen("shop.test", path))).toEqual([
      "web",
      "web",
    ])
  })

  it("strips a prefix, keeps repeated headers, and adds its own", async () => {
    const port = await portOf(
      createServer(({ url, headers }, response) =>
        response
          .setHeader("set-cookie", ["a=1", "b=2"])
          .end(`${headers.host} ${url} ${headers["x-forwarded-prefix"]}`),
      ).listen(0),
    )
    const front = await portOf(runFront([{ service, port, prefix: "/api", strip: true }], 0, ["X-Own", "1"]))
    expect(await get(front, "shop.test", "/api?page=2")).toMatchObject({
      body: "shop.test /?page=2 /api",
      headers: { "set-cookie": ["a=1", "b=2"], "x-own": "1" },
    })
  })

  it("speaks TLS under a name for which the proxy has a site", async () => {
    const proxy = https.createServer(await selfSigned(), ({ socket, headers }, response) =>
      response.end(`${(socket as TLSSocket).servername} ${headers.host}`),
    )
    const route = {
      service,
      port: await portOf(proxy.listen(0)),
      tls: true,
      serverNames: ["shop.test", "www.shop.test"],
    } as const
    const front = await portOf(runFront([route], 0))
    expect((await get(front, "www.shop.test", "/")).body).toBe("www.shop.test www.shop.test")
    expect((await get(front, "127.0.0.1:4000", "/")).body).toBe("shop.test shop.test")
  })

  it("renames a visitor's own origin with the host, and keeps redirects on the visitor's host", async () => {
    const proxy = https.createServer(await selfSigned(), ({ url = "", headers }, response) =>
      response
        .writeHead(302, { location: `https:/${url}` })
        .end(`${headers.origin} ${headers.referer} ${headers["x-forwarded-host"]}`),
    )
    const port = await portOf(proxy.listen(0))
    const front = await portOf(runFront([{ service, port, tls: true, serverNames: ["shop.test"] }], 0))
    const from = (origin: string, path: string) =>
      get(front, "sandbox.test:81", path, { origin, referer: `${origin}/form` })

    expect(await from("http://sandbox.test:81", "/shop.test/done?a")).toMatchObject({
      body: "https://shop.test https://shop.test/form shop.test",
      headers: { location: "http://sandbox.test:81/done?a" },
    })
    expect(await from("http://sandbox.test:82", "/shop.test.example/")).toMatchObject({
      body: "http://sandbox.test:82 http://sandbox.test:82/form shop.test",
      headers: { location: "https://shop.test.example/" },
    })
  })

  it("passes an upgraded connection on in both directions", async () => {
    const echo = createServer().on("upgrade", (_, socket) => {
      socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n")
      socket.pipe(socket)
    })
    const client = connect(await portOf(runFront([{ service, port: await portOf(echo.listen(0)) }], 0)))
    client.write("GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: echo\r\n\r\n")
    expect(String(await once(client, "data"))).toMatch(/^HTTP\/1.1 101 /)
    client.write("ping")
    expect(String(await once(client, "data"))).toBe("ping")
    client.destroy()
  })

  it("responds with 502 if the container does not", async () => {
    const port = await portOf(createServer(({ socket }) => socket.destroy()).listen(0))
    expect((await get(await portOf(runFront([{ service, port }], 0)), "a", "/")).status).toBe(502)
  })
})
