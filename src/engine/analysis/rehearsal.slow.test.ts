import { once } from "node:events"
import { createServer, type IncomingMessage } from "node:http"
import type { AddressInfo } from "node:net"
import { gzipSync } from "node:zlib"
import { describe, expect, it, onTestFinished } from "vitest"
import { chanceFrom } from "../../core/judge/fixtures.ts"
import type { Probe, ProbedResponse } from "../../core/responses/probe.ts"
import type { RehearsalSpec } from "../../core/state/effects.ts"
import type { Clock } from "../../ports/clock.ts"
import type { Prober } from "../../ports/prober.ts"
import { probe } from "../../providers/paired-requests/probe.ts"
import { Rehearsal } from "./rehearsal.ts"

const spec: RehearsalSpec = {
  paths: [],
  deny: [],
  accept: [],
  signals: { content: true, protection: true },
  host: "shop.example",
  isSecure: true,
  warmup: 10_000,
}
const settings = { alpha: 0.001, errorRate: 0.005, latencyMs: 20 }

type Options = Partial<RehearsalSpec> & { popular?: readonly string[]; popularHost?: string }

/** Time passes only in pauses and in the latencies that the prober reports. */
async function rehearse(
  send: (request: Parameters<Prober["probe"]>[0], now: number) => Promise<Probe> | Probe,
  addresses: readonly [string, string],
  options: Options = {},
) {
  let now = 0
  const clock = {
    now: () => now,
    sleep: async (ms: number) => {
      now += Math.max(0, ms)
    },
  } as Clock
  const prober: Prober = {
    async probe(request) {
      const result = await send(request, now)
      now += result.kind === "response" ? result.ms : result.kind === "timeout" ? 5_000 : 0
      return result
    },
  }
  const popular = (options.popular ?? []).map((target) => ({
    target,
    headers: { host: options.popularHost ?? "shop.example", "x-forwarded-proto": "https" },
  }))
  const parts = {
    clock,
    prober,
    popular,
    addresses: () => ({ baseline: [addresses[0]], canary: [addresses[1]] }),
  }
  const own = { ...spec, ...options }
  const verdict = await new Rehearsal(
    own,
    { ...settings, accept: own.accept },
    parts,
    new AbortController().signal,
  ).run()
  return { ...verdict, seconds: now / 1_000 }
}

describe("over HTTP", () => {
  type Reply = { status: number; headers: Record<string, string>; body: string | Buffer }
  type Change = (reply: Reply, path: string) => unknown

  const front = (
    build: string,
  ) => `<!doctype html><html><head><title>Shop</title><script src="/assets/app-${build}.js"></script></head><body>
<a href="/about">About</a><a href="https://shop.example/items/1?a=1&amp;b=2">Item</a><a href="/docs">Docs</a><a href="/admin">Admin</a>
<a href="/logout">Out</a><a href="/empty-basket" data-method="delete">Empty</a><a href="/wishlist/3" rel="nofollow">Wish</a>
<a href="/trap" hidden>Trap</a><a href="/private/page">Private</a><a href="/once/page">Once</a><a href="https://elsewhere.example/far">Far</a>
<form action="/orders" method="post"><button>Buy</button></form></body></html>`
  const page = (text: string) =>
    `<!doctype html><html><head><title>Shop</title></head><body><p>${text}</p>${"<p>More</p>".repeat(300)}</body></html>`

  async function shop(build: string, change?: Change) {
    const seen: IncomingMessage[] = []
    const server = createServer((request, response) => {
      seen.push(request)
      const path = request.url?.split("?")[0] ?? ""
      const reply = (type: string, body: string, status = 200): Reply => ({
        status,
        body,
        headers: { "content-type": type, "x-frame-options": "DENY" },
      })
      const replies: Record<string, Reply> = {
        "/": reply("text/html", front(build)),
        "/about": reply("text/html", page("About us")),
        "/items/1": reply("text/html", page(`${Math.random()}`)),
        "/docs": { status: 302, headers: { location: "/about" }, body: "" },
        "/admin": reply("text/plain", "no", 403),
        "/api/item": reply("application/json", '{"name":"Chair","price":20}'),
        "/robots.txt": reply("text/plain", "User-agent: *\nDisallow: /private/\n"),
        [`/assets/app-${build}.js`]: reply("text/javascript", "run()"),
      }
      const own = replies[path] ?? reply("text/plain", "Not found", 404)
      change?.(own, path)
      if (request.headers.host !== "shop.example" && path !== "/robots.txt")
        Object.assign(own, { status: 301, headers: { location: `https://shop.example${path}` } })
      if (own.status === 0) response.destroy()
      else response.writeHead(own.status, own.headers).end(own.body)
    })
    await once(server.listen(0, "127.0.0.1"), "listening")
    onTestFinished(() => void server.close())
    return { seen, address: `127.0.0.1:${(server.address() as AddressInfo).port}` }
  }

  async function release(change?: Change, options: Options = {}) {
    const [baseline, canary] = [await shop("Aa11bb22"), await shop("Cc33dd44", change)]
    // A fixed latency keeps the machine's load out of the result, and shortens the rehearsal.
    const send = async (request: Parameters<typeof probe>[0]) => ({ ...(await probe(request)), ms: 200 })
    const verdict = await rehearse(send, [baseline.address, canary.address], {
      popular: ["/api/item"],
      deny: ["/once/*"],
      ...options,
    })
    return { verdict, seen: [...baseline.seen, ...canary.seen] }
  }

  const at =
    (wanted: string, change: Partial<Reply>): Change =>
    (reply, path) =>
      path === wanted && Object.assign(reply, change)

  it("sends only marked GET requests without credentials, to safe links and popular paths", async () => {
    const { verdict, seen } = await release((reply) =>
      Object.assign(reply.headers, { "set-cookie": "session=1" }),
    )
    expect(verdict.kind).toBe("ok")
    expect([...new Set(seen.map(({ method, url }) => `${method} ${url}`))].sort()).toEqual(
      [
        "/",
        "/about",
        "/admin",
        "/api/item",
        "/assets/app-Aa11bb22.js",
        "/assets/app-Cc33dd44.js",
        "/docs",
        "/items/1?a=1&b=2",
        "/robots.txt",
      ].map((path) => `GET ${path}`),
    )
    for (const { headers } of seen) {
      expect(headers).toMatchObject({
        "x-mirror": "1",
        host: "shop.example",
        "x-forwarded-proto": "https",
        "x-forwarded-for": "192.0.2.1",
      })
      expect([headers.cookie, headers.authorization]).toEqual([undefined, undefined])
    }
  })

  it.each<[string, Change, RegExp, boolean]>([
    ["an error", at("/items/1", { status: 500 }), /GET \/items\/:id: .* returned 500/, true],
    ["a broken connection", at("/api/item", { status: 0 }), /no complete response/, true],
    ["a lost front page", at("/", { status: 404 }), /GET \/: .* returned 404/, true],
    ["an empty page", at("/items/1", { body: "" }), /empty body/, true],
    ["a loop", at("/docs", { headers: { location: "/docs" } }), /same URL/, true],
    ["a redirect to nowhere", at("/docs", { headers: { location: "/gone" } }), /URL that returns 404/, true],
    [
      "a missing bundle",
      at("/assets/app-Cc33dd44.js", { status: 404 }),
      /GET \/assets\/\*\.js: .* 404/,
      false,
    ],
    ["a lost field", at("/api/item", { body: '{"name":"Chair"}' }), /lacked body.price/, false],
    [
      "a field of another type",
      at("/api/item", { body: '{"name":"Chair","price":"20"}' }),
      /a string at body.price/,
      false,
    ],
    [
      "another kind of content",
      at("/api/item", { headers: { "content-type": "text/html" } }),
      /requests returned HTML/,
      false,
    ],
    [
      "a much larger response",
      at("/api/item", { body: `{"name":"${"x".repeat(99_999)}","price":20}` }),
      /bytes instead of 27/,
      false,
    ],
    [
      "a page that must not be indexed",
      (reply) => Object.assign(reply.headers, { "x-robots-tag": "noindex" }),
      /not to index/,
      false,
    ],
    ["failed rendering", at("/items/1", { body: page("$NaN") }), /NaN/, false],
    ["an open back office", at("/admin", { status: 200 }), /anonymous requests succeeded/, false],
    [
      "a lost header",
      (reply) => delete reply.headers["x-frame-options"],
      /x-frame-options.*and 3 more/,
      false,
    ],
  ])("finds %s", async (_, change, because, critical) => {
    expect((await release(change)).verdict).toMatchObject({
      kind: "worse",
      critical,
      because: expect.stringMatching(because),
    })
  })

  it.each<[string, Change, Options?]>([
    ["new text", at("/about", { body: page("Our story") })],
    ["a new field", at("/api/item", { body: '{"name":"Stool","price":25,"tax":4}' })],
    ["a page that has moved", at("/items/1", { status: 301, headers: { location: "/about" } })],
    [
      "compression",
      (reply) =>
        Object.assign(reply, {
          body: gzipSync(reply.body),
          headers: { ...reply.headers, "content-encoding": "gzip" },
        }),
    ],
    [
      "a page that is removed with its link",
      (reply, path) => {
        reply.body = String(reply.body).replace(/<a href="https:..shop[^>]*>/, "<a>")
        if (path === "/items/1") reply.status = 404
      },
    ],
    ["an accepted change", at("/api/item", { status: 410 }), { accept: ["GET /api/item status"] }],
    [
      "a change that a signal which is off would find",
      at("/items/1", { body: page("$NaN") }),
      { signals: { content: false, protection: true } },
    ],
  ])("passes %s", async (_, change, options) => {
    expect((await release(change, options)).verdict.kind).toBe("ok")
  })

  it("requests nothing that deny, robots.txt or the page excludes, however popular it is", async () => {
    const excluded = ["/about?buy=1", "/about?a=1&buy=1", "/about?wish=1", "/private/page", "/jobs?pass=a"]
    const change: Change = (reply, path) => {
      if (path === "/robots.txt") reply.body += "\tDisallow : *?*wish=\r\n"
      if (path === "/docs") reply.headers.location = "/private/page"
      if (path === "/")
        reply.body = `<img src="/p.gif?u=7">${excluded.map((link) => `<a href="${link}">Link</a>`)}${reply.body}`
    }
    const { address, seen } = await shop("Aa11bb22", change)
    await rehearse(async (request) => ({ ...(await probe(request)), ms: 200 }), [address, address], {
      popular: [...excluded, "/wishlist/3"],
      deny: ["/*?buy=*"],
    })
    const targets = seen.map(({ url }) => url)
    expect(targets).toContain("/about")
    expect([...excluded, "/wishlist/3", "/p.gif?u=7"].filter((one) => targets.includes(one))).toEqual([])
  })

  it.each<Options>([
    { popular: ["/", "/about"], popularHost: "old.example" },
    { popular: [], host: "www.shop.example" },
  ])("finds an error although a host name only redirects: %j", async (options) => {
    expect((await release(at("/about", { status: 500 }), options)).verdict.kind).toBe("worse")
  })

  it("does not count requests that reached no page", async () => {
    const { verdict } = await release(undefined, { popular: [], host: "old.example" })
    expect(verdict).toMatchObject({ kind: "unsure", canary: { samples: 0 } })
    expect(verdict.because).toMatch(/^not rehearsed/)
  })

  it("stops at a rate limiter", async () => {
    let count = 0
    const { verdict } = await release(
      (reply) => ++count > 5 && Object.assign(reply, { status: 429, headers: { "retry-after": "60" } }),
    )
    expect([verdict.kind, count]).toEqual(["unsure", 6])
    expect(verdict.because).toMatch(/limits the rate/)
  })
})

describe("over time", () => {
  const links = ["/a", "/b", "/c", "/d"]
  const reply = (more: Partial<ProbedResponse> = {}): Probe => ({
    kind: "response",
    status: 200,
    ms: 10,
    type: "HTML",
    bytes: 5_000,
    traits: [],
    isLoop: false,
    isSignIn: false,
    isLimited: false,
    links,
    assets: [],
    disallowed: [],
    ...more,
  })
  const beside = (canary: (now: number, target: string) => Probe, baseline: () => Probe = reply) =>
    rehearse(
      ({ address, target }, now) => (address === "new" ? canary(now, target) : baseline()),
      ["old", "new"],
    )

  it("sends 150 requests at 20 per second to a healthy release", async () => {
    expect(await beside(() => reply())).toMatchObject({ kind: "ok", canary: { samples: 125 }, seconds: 7.5 })
  })

  it("leaves a slow previous release idle for two thirds of the time", async () => {
    let requests = 0
    const { seconds } = await beside(
      () => reply(),
      () => {
        requests++
        return reply({ ms: 500 })
      },
    )
    expect((requests * 0.5) / seconds).toBeCloseTo(1 / 3)
    expect(seconds).toBeLessThan(17)
  })

  it("warms a cold release up instead of stopping it", async () => {
    let served = 0
    expect((await beside(() => reply({ ms: ++served < 200 ? 250 : 10 }))).kind).toBe("ok")
    expect(served).toBeGreaterThanOrEqual(200)
    expect((await beside((now) => reply({ ms: now < 100_000 ? 400 : 10 }))).kind).toBe("ok")
    const compiled = new Set<string>()
    expect(
      (
        await beside((_, target) =>
          compiled.size < compiled.add(target).size ? reply({ ms: 4_000 }) : reply(),
        )
      ).kind,
    ).toBe("ok")
  })

  it("stops a release that stays slow, and one that hangs", async () => {
    const [mild, gross] = [
      await beside(() => reply({ ms: 160 })),
      await beside((_, target) => reply({ ms: target === "/b" ? 3_000 : 10 })),
    ]
    expect([mild.kind, gross.kind]).toEqual(["worse", "worse"])
    expect(mild.seconds).toBeGreaterThan(120)
    expect(gross.seconds).toBeLessThan(60)
    expect(await beside((_, target) => (target === "/b" ? { kind: "timeout" } : reply()))).toMatchObject({
      kind: "worse",
      critical: true,
    })
  })

  it("stops a slow release although the previous one is sometimes as slow", async () => {
    const chance = chanceFrom(1)
    expect(
      (
        await beside(
          () => reply({ ms: 160 }),
          () => reply({ ms: chance() < 0.2 ? 100 : 10 }),
        )
      ).kind,
    ).toBe("worse")
  })

  it("does not blame a release for one bad moment", async () => {
    expect((await beside((now) => reply({ status: now > 1_000 && now < 4_000 ? 503 : 200 }))).kind).toBe("ok")
  })

  it("ends without a verdict if the previous release fails, an instance is unreachable or the prober breaks", async () => {
    const results = [
      await beside(
        () => reply(),
        () => reply({ status: 500 }),
      ),
      await beside(() => ({ kind: "unreachable" })),
      await beside(() => expect.unreachable("exited")),
    ]
    expect(results.map(({ kind }) => kind)).toEqual(["unsure", "unsure", "unsure"])
    expect(results.map(({ because }) => because).join()).toMatch(
      /is failing.*not rehearsed: .*cannot connect.*exited/,
    )
  })

  const flaky = (chance: () => number, rate: number) => () => reply({ status: chance() < rate ? 500 : 200 })

  it("finds errors in one request of twenty", async () => {
    let found = 0
    for (let seed = 1; seed <= 40; seed++) {
      const chance = chanceFrom(seed)
      found += Number((await beside(flaky(chance, 0.05), flaky(chance, 0.001))).kind === "worse")
    }
    expect(found).toBeGreaterThanOrEqual(38)
  })

  it.each([0.01, 0.05, 0.3])("raises no false alarm while both releases fail a share of %d", async (rate) => {
    for (let seed = 1; seed <= 100; seed++) {
      const chance = chanceFrom(seed)
      expect((await beside(flaky(chance, rate), flaky(chance, rate))).kind, `seed ${seed}`).not.toBe("worse")
    }
  })
})
