import { randomBytes } from "node:crypto"
import { Agent, request } from "node:http"
import { describe, expect, it, onTestFinished } from "vitest"
import { until } from "../../testing/wait.ts"
import {
  canned,
  fetchFrom,
  inFrontOf,
  instance,
  named,
  pool,
  rawClient,
  rawInstance,
  routeTo,
} from "../router.fixture.ts"

const get = (path = "/", more = "") => `GET ${path} HTTP/1.1\r\nHost: x\r\n${more}\r\n`

describe("a request through the router", () => {
  it("reaches an instance and its response comes back; both connections are kept", async () => {
    const one = await instance((request, response) => {
      response.setHeader("X-Seen", `${request.method} ${request.url} ${request.headers["x-forwarded-for"]}`)
      response.end("hello")
    })
    const { address } = await inFrontOf([one])
    const [host, port] = address.split(":")
    const agent = new Agent({ keepAlive: true, maxSockets: 1 })
    onTestFinished(() => agent.destroy())
    for (let n = 0; n < 20; n++) {
      const body = await new Promise<string>((resolve, reject) => {
        const outgoing = request({ host, port, path: `/${n}`, agent }, (response) => {
          expect(response.headers["x-seen"]).toBe(`GET /${n} 127.0.0.1`)
          expect(response.headers["x-immunity-pool"]).toBeUndefined()
          response.on("data", (chunk) => resolve(String(chunk)))
        })
        outgoing.on("error", reject).end()
      })
      expect(body).toBe("hello")
    }
    expect(one.opened()).toBe(1)
  })

  it("carries bodies of a known length and in chunks, both ways, unchanged", async () => {
    const one = await instance((request, response) => {
      if (request.url === "/length")
        response.setHeader("Content-Length", request.headers["content-length"] ?? "")
      request.pipe(response)
    })
    const { address } = await inFrontOf([one])
    const body = randomBytes(3_000_000)
    const expected = body.toString("latin1")
    const sized = await fetchFrom(address, {
      method: "POST",
      path: "/length",
      body,
      headers: { "content-length": String(body.length) },
    })
    expect(sized.headers["content-length"]).toBe(String(body.length))
    expect(sized.body === expected).toBe(true)
    const chunked = await fetchFrom(address, {
      method: "PUT",
      body,
      headers: { "transfer-encoding": "chunked" },
    })
    expect(chunked.headers["transfer-encoding"]).toBe("chunked")
    expect(chunked.body === expected).toBe(true)
  })

  it("passes the fields after a chunked response on", async () => {
    const one = await canned(
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;x=y\r\nhi\r\n0\r\nX-Sum: 7\r\n\r\n",
    )
    const { address } = await inFrontOf([one])
    const client = rawClient(address, get("/", "Connection: close\r\n"))
    await client.over
    expect(client.text()).toMatch(/\r\n\r\n2\r\nhi\r\n0\r\nX-Sum: 7\r\n\r\n$/)
  })

  it("receives its response after the client half-closes", async () => {
    const one = await instance((request, response) => {
      setTimeout(() => response.end(`<${request.url}>`), 50)
    })
    const { address } = await inFrontOf([one])
    const client = rawClient(address)
    client.socket.end(get("/a") + get("/b"))
    expect(await client.over).toBe("ended")
    expect(client.text().match(/<[^>]+>/g)).toEqual(["</a>", "</b>"])
  })

  it("gets early hints before the response", async () => {
    const one = await canned(
      "HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi",
    )
    const { address } = await inFrontOf([one])
    const client = rawClient(address, get("/", "Connection: close\r\n"))
    await client.over
    expect(client.text()).toMatch(/^HTTP\/1.1 103 Early Hints\r\nLink: <\/a>\r\n\r\nHTTP\/1.1 200 OK\r\n/)
  })
})

describe("a message that breaks", () => {
  it.each([
    ["29 of a known length", "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nhello"],
    ["30 in chunks", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n"],
    ["30 in the middle of a chunk", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nff\r\nhello"],
    ["31 with a broken chunk", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhelloXX"],
  ])("is never presented as complete: %s", async (_, response) => {
    const one = await canned(response, true)
    const { router, address } = await inFrontOf([one])
    await expect(fetchFrom(address)).rejects.toThrow()
    const client = rawClient(address, get())
    expect(await client.over).toBe("broken")
    expect(client.text()).not.toContain("\r\n0\r\n")
    const { requests, errors, status } = await router.counted("r1", "r1-0")
    expect({ requests, reset: errors.reset, ok: status["2xx"] }).toEqual({ requests: 2, reset: 2, ok: 2 })
  })

  it.each([
    ["HTTP/1.1 200 OK\r\nContent-Length: 5\r\nContent-Length: 6\r\n\r\nhello"],
    ["HTTP/1.1 200 OK\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\nhello"],
    ["HTTP/1.1 200 OK\r\nA: b\r\n c\r\n\r\n"],
    ["hello world, this is not HTTP\r\n\r\n"],
    ["HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\n\r\n"],
  ])("from an instance becomes a router error: %j", async (response) => {
    const one = await canned(response)
    const { address } = await inFrontOf([one])
    const reply = await fetchFrom(address)
    expect(reply.status).toBe(502)
    expect(reply.headers["x-immunity-router"]).toBe("bad-response")
    expect(reply.headers["x-immunity-pool"]).toBe("r1")
  })

  it.each([0, 1])(
    "is reported in the log once, and in the state, with the reason; %i workers",
    async (workers) => {
      const chunked = "Transfer-Encoding: chunked\r\n"
      const one = await canned(`HTTP/1.1 200 OK\r\n${chunked}${chunked}\r\n0\r\n\r\n`)
      const { router, address } = await inFrontOf([one], {}, { workers })
      for (let n = 0; n < 3; n++) expect((await fetchFrom(address)).status).toBe(502)
      const because = "duplicate Transfer-Encoding header"
      expect((await router.state()).instances["r1-0"]?.unreadable).toBe(because)
      // Workers write to the router's own output.
      if (workers === 0)
        expect(router.log.filter((line) => line.includes("invalid HTTP response"))).toEqual([
          `an instance sent an invalid HTTP response ${JSON.stringify({ route: "papi/prod", pool: "r1", instance: "r1-0", because })}`,
        ])
    },
  )

  it("from a client is rejected, and nothing of it reaches an instance", async () => {
    const one = await named("one")
    const { router, address } = await inFrontOf([one])
    const client = rawClient(
      address,
      `GET / HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n${get("/smuggled")}`,
    )
    expect(await client.over).toBe("ended")
    expect(client.text()).toMatch(/^HTTP\/1.1 400 Bad Request\r\n[\s\S]*x-immunity-router: bad-request/)
    expect(one.seen).toHaveLength(0)
    expect((await router.stats()).routes["papi/prod"]?.own).toEqual({ "bad-request": 1 })
  })

  it("of a client with a broken chunk ends the request, and is not the instance's fault", async () => {
    const one = await instance((request) => request.resume())
    const { router, address } = await inFrontOf([one])
    const client = rawClient(
      address,
      "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n",
    )
    await until("the request", () => one.seen[0])
    client.socket.write("zz\r\n")
    expect(await client.over).toBe("ended")
    expect(client.text()).toMatch(/^HTTP\/1.1 400/)
    expect(await router.counted("r1", "r1-0")).toMatchObject({ requests: 0, aborted: 1, inFlight: 0 })
  })
})

describe("time", () => {
  it("is short for a head that trickles", async () => {
    const { address } = await inFrontOf([await named("one")], { head: 300 })
    const client = rawClient(address, "GET / HT")
    expect(await client.over).toBe("ended")
    expect(client.text()).toMatch(/^HTTP\/1.1 408/)
  })

  it("for a response runs out: 504, counted as the instance's", async () => {
    const { router, address } = await inFrontOf([await instance(() => undefined)], {
      answer: 100,
    })
    const response = await fetchFrom(address)
    expect(response).toMatchObject({ status: 504, headers: { "x-immunity-router": "timeout" } })
    expect(await router.counted("r1", "r1-0")).toMatchObject({
      requests: 1,
      errors: { timeout: 1 },
      inFlight: 0,
    })
  })

  it("for a response uses the route's setting over the router's default", async () => {
    const slow = await instance((_, response) => setTimeout(() => response.end("late"), 600))
    const { router } = await inFrontOf([slow], { answer: 100 })
    await router.route({ ...routeTo([pool("r1", 100, slow)]), answerMs: 20_000, betweenMs: 20_000 })
    expect(await fetchFrom(await router.address())).toMatchObject({ status: 200, body: "late" })
  })

  it("for a client that never reads expires without counting against the instance", async () => {
    const one = await instance((_, response) => response.end(Buffer.alloc(64 * 1024 * 1024)))
    const { router, address } = await inFrontOf([one], { between: 300 })
    const client = rawClient(address, get())
    client.socket.pause()
    const counted = await until("the end of it", async () => {
      const now = await router.counted("r1", "r1-0")
      return now.requests === 1 && now.inFlight === 0 ? now : undefined
    })
    expect(counted).toMatchObject({ errors: { timeout: 0, reset: 0 } })
  })

  it("is not wasted on an idle connection", async () => {
    const { address } = await inFrontOf([await named("one")], { idle: 100 })
    expect(await rawClient(address).over).toBeDefined()
  })
})

describe("pressure", () => {
  it("of a slow instance reaches the client", async () => {
    const one = await rawInstance((socket) => socket.pause())
    const { address } = await inFrontOf([one])
    const client = rawClient(address, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 67108864\r\n\r\n")
    const chunk = Buffer.alloc(256 * 1024)
    let written = 0
    while (written < 64 * 1024 * 1024 && client.socket.writableLength < 8 * 1024 * 1024) {
      client.socket.write(chunk)
      written += chunk.length
      await new Promise((resolve) => setImmediate(resolve))
    }
    expect(client.socket.writableLength).toBeGreaterThanOrEqual(8 * 1024 * 1024)
  })
})

describe("a response before the end of the request", () => {
  it("reaches the client, and neither connection is used again", async () => {
    const one = await canned("HTTP/1.1 413 Too Much\r\nContent-Length: 4\r\n\r\nstop")
    const { address } = await inFrontOf([one])
    const client = rawClient(address, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\nabc")
    expect(await client.over).toBe("ended")
    expect(client.text()).toMatch(/^HTTP\/1.1 413 Too Much\r\n[\s\S]*Connection: close\r\n[\s\S]*stop$/)
  })
})

describe("a client that disconnects", () => {
  it("cancels its request without counting against the instance", async () => {
    let gone = false
    const one = await instance((request, response) => {
      response.write("a")
      const more = setInterval(() => response.write("a"), 10)
      request.on("close", () => {
        clearInterval(more)
        gone = true
      })
    })
    const { router, address } = await inFrontOf([one])
    const client = rawClient(address, get())
    await until("an answer", () => client.text().includes("a\r\n"))
    client.socket.destroy()
    await until("the instance to hear of it", () => gone)
    expect(await router.counted("r1", "r1-0")).toMatchObject({
      requests: 1,
      inFlight: 0,
      errors: { reset: 0, timeout: 0 },
    })
  })

  it("before its response is counted apart", async () => {
    const one = await instance(() => undefined)
    const { router, address } = await inFrontOf([one])
    const client = rawClient(address, get())
    await until("the request", () => one.seen[0])
    client.socket.resetAndDestroy()
    await until("its end", async () => (await router.counted("r1", "r1-0")).inFlight === 0)
    expect(await router.counted("r1", "r1-0")).toMatchObject({ requests: 0, aborted: 1 })
  })

  it("after it waited long without a response counts as one that the instance failed", async () => {
    const one = await instance(() => undefined)
    const { router, address } = await inFrontOf([one], { patience: 100 })
    const client = rawClient(address, get())
    await until("the request", () => one.seen[0])
    await new Promise((resolve) => setTimeout(resolve, 150))
    client.socket.resetAndDestroy()
    await until("its end", async () => (await router.counted("r1", "r1-0")).inFlight === 0)
    expect(await router.counted("r1", "r1-0")).toMatchObject({
      requests: 1,
      aborted: 0,
      errors: { timeout: 1 },
    })
  })
})
