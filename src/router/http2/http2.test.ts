import { randomBytes } from "node:crypto"
import { once } from "node:events"
import { constants, type ServerHttp2Stream } from "node:http2"
import type { Socket } from "node:net"
import { text } from "node:stream/consumers"
import { setImmediate } from "node:timers/promises"
import { describe, expect, it } from "vitest"
import { checkHealth } from "../../lib/health-check.ts"
import { sleep, until } from "../../testing/wait.ts"
import {
  canned,
  fetchFrom,
  inFrontOf,
  instance,
  named,
  pool,
  routeTo,
  TestRouter,
} from "../router.fixture.ts"
import { http2Client, inFrontOfHttp2, send } from "./http2.fixture.ts"

const large = randomBytes(1_500_000).toString("hex")
const ignore = (): void => undefined

describe("an HTTP/2 client", () => {
  it("streams bodies through an HTTP/1.1 instance, with one Cookie header", async () => {
    const echo = await instance((request, response) => request.pipe(response))
    const client = http2Client((await inFrontOf([echo])).address)
    const responses = await Promise.all(
      [{}, { "content-length": large.length }].map((length) =>
        send(client, { ...length, cookie: ["a=1", "b=2"], ":authority": "shop.test" }, large),
      ),
    )
    expect(responses.map(({ body }) => body === large)).toEqual([true, true])
    expect(echo.seen[0]?.headersDistinct).toMatchObject({
      cookie: ["a=1; b=2"],
      host: ["shop.test"],
      via: ["2.0 immunity"],
    })
    for (const length of [{}, { "content-length": 0 }])
      expect((await send(client, length, "")).headers[":status"]).toBe(200)
    expect((await send(client, { ":method": "HEAD" })).headers[":status"]).toBe(200)
  })

  it("has its own headers forwarded when they differ from those of its previous request", async () => {
    const backend = await instance((_request, response) => response.end())
    const client = http2Client((await inFrontOf([backend])).address)
    await send(client, { "x-a": "1", cookie: "user=ann", ":authority": "a.test" })
    await send(client, { "x-b": "1", cookie: "user=bob", ":authority": "b.test" })
    await send(client, { "x-b": "2", ":authority": "b.test" })
    const seen = backend.seen.map(({ headers }) => [
      headers["x-a"],
      headers["x-b"],
      headers.cookie,
      headers.host,
    ])
    expect(seen).toEqual([
      ["1", undefined, "user=ann", "a.test"],
      [undefined, "1", "user=bob", "b.test"],
      [undefined, "2", undefined, "b.test"],
    ])
  })

  it("receives a large response to a GET, with its length and both Via headers", async () => {
    const head = `HTTP/1.1 200 OK\r\nVia: 1.1 cache\r\nContent-Length: ${large.length}\r\n\r\n`
    const { address } = await inFrontOf([await canned(head + large)])
    const { headers, body } = await send(http2Client(address))
    expect(headers).toMatchObject({ via: "1.1 cache, 1.1 immunity", "content-length": String(large.length) })
    expect(body === large).toBe(true)
  })

  it("receives repeated headers and trailers, but no connection headers", async () => {
    const head =
      "Set-Cookie: a=1\r\nSet-Cookie: b=2\r\nETag: x\r\nETag: x\r\nKeep-Alive: timeout=5\r\nTransfer-Encoding: chunked"
    const { address } = await inFrontOf([
      await canned(
        `HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 200 OK\r\n${head}\r\n\r\n2\r\nhi\r\n0\r\nSum: 1\r\n\r\n`,
      ),
    ])
    expect(await send(http2Client(address))).toMatchObject({
      headers: { "set-cookie": ["a=1", "b=2"], etag: "x" },
      body: "hi",
      trailers: { sum: "1" },
    })
  })

  it.each([
    "200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n",
    "999 Odd\r\nContent-Length: 2\r\n\r\nhi",
  ])("sees a reset for the response %j", async (response) => {
    const { address } = await inFrontOf([await canned(`HTTP/1.1 ${response}`, true)])
    await expect(send(http2Client(address))).rejects.toThrow("INTERNAL_ERROR")
  })

  it.each(["stream", "connection"])("does not complete an upload by closing its %s", async (what) => {
    const backend = await instance((request) => request.resume())
    const client = http2Client((await inFrontOf([backend])).address)
    const stream = client.request({ ":method": "POST" }).on("error", ignore)
    stream.write("half")
    const request = await until("the request", () => backend.seen[0])
    ;(what === "stream" ? stream : client).destroy()
    await until("its end", () => request.closed)
    expect(request.complete).toBe(false)
  })

  it("is held, kept sticky, mirrored and shown the maintenance page", async () => {
    const [a, b, copy] = [await named("a"), await named("b"), await named("copy")]
    const router = await TestRouter.open()
    await router.route(routeTo([], { waitForPool: 60_000 }))
    const client = http2Client(await router.address())
    const held = send(client, {}, "body")
    await send(client, { ":path": "/.immunity/health" })
    await router.route(
      routeTo([pool("r1", 50, a), pool("r2", 50, b)], {
        sticky: { by: "cookie", name: "user" },
        mirror: { to: "papi/copy", sample: 1, timeoutMs: 60_000 },
      }),
      routeTo([pool("r3", 100, copy)], { route: "papi/copy" }),
    )
    const { body, headers } = await held
    const cookie = ["other=1", headers["set-cookie"]?.[0]?.split(";")[0] ?? ""]
    for (let n = 0; n < 10; n++) expect((await send(client, { cookie })).body).toBe(body)
    await until("the mirrored requests", () => copy.seen.length === 10)
    await router.route(routeTo([], { maintenance: "back soon" }))
    expect(await send(client, {}, large)).toMatchObject({ headers: { ":status": 503 }, body: "back soon\n" })
  })

  it("finishes its request while the instance and then the router drain", async () => {
    let finish = ignore
    const slow = await instance((_, response) => {
      finish = () => void response.end("late")
    })
    const { router, address } = await inFrontOf([slow])
    const client = http2Client(address)
    const response = send(client)
    await until("the request", () => slow.seen[0])
    await router.route(routeTo([pool("r2", 100, await named("new"))]))
    expect((await send(client)).body).toBe("new")
    expect((await router.release("r1-0")).body).toMatchObject({ released: false, inFlight: 1 })
    client.once("goaway", finish)
    await router.stop()
    expect((await response).body).toBe("late")
  })

  it("is limited in streams, header size and resets, and its invalid requests are not forwarded", async () => {
    const backend = await instance(ignore)
    const { address } = await inFrontOf([backend], { maxStreams: 7, maxResets: 5, mostHead: 1_000 })
    const client = http2Client(address)
    for (const [headers, status] of [
      [{ ":method": "TRACE" }, 405],
      [{ ":path": "/#a" }, 400],
      [{ ":authority": "a", host: "b" }, 400],
    ] as const)
      expect((await send(client, headers, "")).headers[":status"]).toBe(status)
    expect(client.remoteSettings.maxConcurrentStreams).toBe(7)
    await expect(send(client, { big: "x".repeat(2_000) })).rejects.toThrow()
    expect(backend.seen).toEqual([])
    const streams = Array.from({ length: 7 }, () => client.request().on("error", ignore))
    await until("the requests", () => backend.seen.length === 7)
    for (const stream of streams) stream.close(constants.NGHTTP2_CANCEL)
    expect((await once(client, "goaway"))[0]).toBe(constants.NGHTTP2_ENHANCE_YOUR_CALM)
  })

  it("is disconnected when idle, which frees its place", async () => {
    const { address } = await inFrontOf([await named("a")], { idle: 300, mostClients: 1 })
    const client = http2Client(address)
    await send(client)
    await once(client, "close")
    await until("a free place", () =>
      fetchFrom(address).then(
        ({ body }) => body === "a",
        () => false,
      ),
    )
  })
})

describe("an HTTP/2 instance", () => {
  const echo = (stream: ServerHttp2Stream): void => {
    stream.respond()
    stream.pipe(stream)
  }

  it("serves clients of both protocols, beyond its stream limit", async () => {
    const { address, client } = await inFrontOfHttp2(echo, { maxConcurrentStreams: 2 })
    const responses = await Promise.all(Array.from({ length: 20 }, () => send(client, {}, "hi")))
    expect(responses.map(({ body }) => body)).toEqual(Array(20).fill("hi"))
    expect((await fetchFrom(address, { method: "POST", body: large })).body === large).toBe(true)
    expect((await send(client, {}, large)).body === large).toBe(true)
  })

  it("gets each request once while it keeps closing its connections", async () => {
    const seen: string[] = []
    const { client } = await inFrontOfHttp2(async (stream) => {
      if (stream.id === 41) stream.session?.close()
      seen.push(await text(stream))
      stream.respond({}, { endStream: true })
    })
    await Promise.all(
      Array.from({ length: 8 }, async (_, worker) => {
        for (let n = 0; n < 50; n++)
          expect((await send(client, {}, `${worker}.${n}`)).headers[":status"]).toBe(200)
      }),
    )
    expect([seen.length, new Set(seen).size]).toEqual([400, 400])
  })

  it("completes a long request on each connection that it closes", async () => {
    const { client } = await inFrontOfHttp2((stream) => {
      if (stream.id === 41) stream.session?.close()
      echo(stream)
    })
    const long = []
    for (let round = 0; round < 40; round++) {
      const stream = client.request({ ":method": "POST" })
      stream.write("before ")
      long.push({ stream, body: text(stream).catch(String) })
      // The GOAWAY overtakes some of these after the router has queued them.
      await Promise.all(
        Array.from({ length: 8 }, async (_, turns) => {
          for (let n = 0; n < turns; n++) await setImmediate()
          await send(client, {}, "short")
        }),
      )
    }
    const bodies = await Promise.all(long.map(({ stream, body }) => stream.end("after") && body))
    expect(bodies).toEqual(Array(40).fill("before after"))
  })

  it.each([
    [constants.NGHTTP2_REFUSED_STREAM, 200, 2],
    [constants.NGHTTP2_INTERNAL_ERROR, 502, 1],
  ])("that resets a POST with code %i causes status %i after %i attempts", async (code, status, attempts) => {
    let calls = 0
    const { address } = await inFrontOfHttp2((stream) => (++calls === 1 ? stream.close(code) : echo(stream)))
    expect([(await fetchFrom(address, { method: "POST", body: "x" })).status, calls]).toEqual([
      status,
      attempts,
    ])
  })

  it.each(["stream", "socket"])("does not complete a response by closing its %s", async (what) => {
    let socket: Socket | undefined
    const { address, server } = await inFrontOfHttp2((stream) => {
      stream.respond()
      stream.write("half", () =>
        setTimeout(() => (what === "stream" ? stream.destroy(new Error("crash")) : socket?.destroy()), 20),
      )
    })
    server.on("connection", (one) => {
      socket = one
    })
    await expect(fetchFrom(address)).rejects.toThrow()
  })

  it("has its gRPC calls split and counted by method and status", async () => {
    const { router, client } = await inFrontOfHttp2((stream, { want, early }) => {
      const status = { "grpc-status": want }
      stream.resume().respond(early ? status : {}, { endStream: Boolean(early), waitForTrailers: !early })
      if (!early) stream.on("wantTrailers", () => stream.sendTrailers(status)).end("message")
    })
    const call = (more: object) =>
      send(
        client,
        { ":path": "/shop.v1.Users/GetUserByEmailV2", "content-type": "application/grpc", ...more },
        "x",
      )
    for (let n = 0; n < 8; n++) {
      for (const want of ["0", "13"]) expect((await call({ want })).trailers["grpc-status"]).toBe(want)
      expect((await call({ want: "5", early: "1" })).headers["grpc-status"]).toBe("5")
    }
    const some = expect.any(Number)
    const counts = {
      "POST /shop.v1.Users/GetUserByEmailV2": {
        "status:200": some,
        "grpc:INTERNAL": some,
        "grpc:NOT_FOUND": some,
      },
    }
    expect((await router.stats()).routes["papi/prod"]).toMatchObject({
      endpoints: { r1: counts, r2: counts },
    })
    const [a, b] = [await router.counted("r1", "r1-0"), await router.counted("r2", "r2-0")]
    expect([a.requests + b.requests, a.errors["5xx"] + b.errors["5xx"]]).toEqual([24, 8])
  })

  it.each([
    ["before the response, at its deadline", "100m", false, 1],
    ["after the headers, at its deadline", "100000u", true, 1],
    ["long before its deadline", "1H", false, 0],
  ])("has a gRPC call that is cancelled %s counted", async (_, timeout, hasHeaders, errors) => {
    let [hasArrived, isClosed] = [false, false]
    const { router, client } = await inFrontOfHttp2((stream) => {
      hasArrived = true
      stream.resume().on("close", () => {
        isClosed = true
      })
      if (hasHeaders) stream.respond({})
    })
    const headers = { ":method": "POST", ":path": "/shop.v1.Users/Get", "content-type": "application/grpc" }
    const call = client.request({ ...headers, "grpc-timeout": timeout }).end("x")
    await (hasHeaders ? once(call, "response") : until("the call", () => hasArrived))
    await sleep(100)
    call.close(constants.NGHTTP2_CANCEL)
    await until("the cancellation", () => isClosed)
    const [a, b] = [await router.counted("r1", "r1-0"), await router.counted("r2", "r2-0")]
    expect([a.requests + b.requests, a.errors["5xx"] + b.errors["5xx"]]).toEqual([errors, errors])
  })

  it("is checked in its own protocol, and the wrong one names the setting", async () => {
    const { backend } = await inFrontOfHttp2(echo)
    const check = ({ address }: typeof backend, protocol?: "http2" | "grpc") =>
      checkHealth({ address, protocol, path: "/", userAgent: "test" }, AbortSignal.timeout(30_000))
    expect(await check(backend, "http2")).toBeUndefined()
    expect(await check(backend, "grpc")).toContain("no grpc-status")
    expect(await check(backend)).toContain("set run.protocol")
    expect(await check(await named("http1"), "http2")).toContain("check run.protocol")
  })
})
