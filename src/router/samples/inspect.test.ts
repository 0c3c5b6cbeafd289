import { brotliCompressSync, deflateSync, gzipSync, zstdCompressSync } from "node:zlib"
import { describe, expect, it } from "vitest"
import { judgeSignals, noSignals, observeSignal } from "../../core/judge/signals/signals.ts"
import { examined, examinedAccess } from "../../core/responses/traits.ts"
import { asHeader } from "../http/headers.ts"
import { AnonymousAccess } from "./anonymous-access.ts"
import { inspect } from "./inspect.ts"
import { maxBodyBytes, type Sample } from "./sample.ts"
import { fullCapacity, TraitTable } from "./trait-table.ts"

type Headers = Record<string, string>
type Exchange = {
  json?: unknown
  html?: string
  body?: Buffer
  headers?: Headers
  status?: number
  sent?: Headers
  target?: string
  isGraphql?: boolean
  isTrpcBatch?: boolean
}

const headersOf = (headers: Headers) =>
  Object.entries(headers).map(([name, value]) => asHeader(name, name, value))

function sampleOf({
  json,
  html,
  body,
  headers,
  status = 200,
  sent = {},
  target = "/a",
  isGraphql = false,
  isTrpcBatch = false,
}: Exchange): Sample {
  const type = html === undefined ? "application/json" : "text/html"
  return {
    request: {
      method: "GET",
      target,
      host: "shop.example",
      headers: headersOf(sent),
    },
    response: { status, headers: headersOf({ "content-type": type, ...headers }) },
    body:
      body ?? Buffer.from(html === undefined ? JSON.stringify(json ?? {}) : `<title>A</title>${html}<p>B`),
    signals: { content: true, protection: true },
    isGraphql,
    isTrpcBatch,
  }
}

type Release = Exchange | ((i: number) => Exchange)

/** Passes responses through the router's table and the judge, three of the baseline for each of the canary. */
function compare(baseline: Release, canary: Release, accept: string[] = []) {
  const reported: Record<string, number>[] = [{}, {}]
  const table = new TraitTable(reported, fullCapacity())
  const access = new AnonymousAccess()
  const settings = {
    metrics: [],
    signals: { enabled: [], inspected: ["content", "protection"] as const, accept },
  }
  let state = noSignals
  for (let i = 0; i < 60; i++) {
    const before = structuredClone(reported)
    for (const [n, pool] of [0, 0, 1, 0].entries()) {
      const release = pool === 0 ? baseline : canary
      const sample = sampleOf(typeof release === "function" ? release(pool === 0 ? 3 * i + n : i) : release)
      const { content, protection } = inspect(sample)
      for (const traits of [
        ...content,
        protection,
        access.observe(sample.request, sample.response, pool === 0),
      ])
        if (traits) table.add(traits, pool, 0)
    }
    const side = (pool: number) => ({
      "*": { [examined.content]: 1, [examined.protection]: 1, [examinedAccess]: 1 },
      "GET /a": Object.fromEntries(
        Object.entries(reported[pool] ?? {}).flatMap(([name, n]) =>
          n === before[pool]?.[name] ? [] : [[name, n - (before[pool]?.[name] ?? 0)]],
        ),
      ),
    })
    state = observeSignal(
      state,
      { kind: "endpoints", weight: 0.25, canary: side(1), baseline: side(0) },
      settings,
    )
  }
  const verdicts = judgeSignals(state, settings).verdicts
  return {
    reported,
    findings: verdicts.flatMap(({ kind, because, paths }) =>
      kind === "ok" ? [] : [{ kind, because, path: paths?.[0]?.path }],
    ),
  }
}

const product = { name: "a", price: 5, tags: ["a"], ok: true }
const shared = { "cache-control": "public, max-age=60" }
const other = { origin: "https://partner.example" }
const cors = { "access-control-allow-origin": other.origin }
const streamed = (type: string, ...lines: readonly unknown[]): Exchange => ({
  headers: { "content-type": type },
  body: Buffer.from(
    lines.map((line) => `${typeof line === "string" ? line : JSON.stringify(line)}\n`).join(""),
  ),
})
const ndjson = (last: unknown) => streamed("application/x-ndjson", ...Array(50).fill(product), last)
const events = (...lines: readonly string[]) => streamed("text/event-stream", ...lines)
const trpc = (lines: readonly unknown[], wrap = (line: unknown) => line): Exchange => ({
  ...streamed("application/json", ...[{ 0: [[0], [null, 0, 0]] }, ...lines].map(wrap)),
  isTrpcBatch: true,
})
const trpcData = (data: unknown, ...parts: readonly unknown[]) => [
  [0, 0, [[{ result: 0 }], ["result", 0, 1]]],
  [1, 0, [[{ data: 0 }], ["data", 0, 2]]],
  [2, 0, [[data], ...parts]],
]
const trpcError = [[0, 0, [[{ error: { code: -32603 } }]]]]
const superjson = (json: unknown) => ({ json })
const rendered = "<!--$--><b>Chair</b><!--/$-->"
const givenUp = (attributes = "") => `<!--$!--><template${attributes}></template>Loading<!--/$-->`
const givenUpLater = (digest = "") =>
  `<!--$?--><template id="B:0"></template>Loading<!--/$--><script>$RX=function(b){};$RX("B:0"${digest})</script>`
const credentials = { ...cors, "access-control-allow-credentials": "true" }

describe("sampled responses", () => {
  it.each<[Release, Release, string, string]>([
    [
      { json: product },
      { json: { ...product, price: undefined } },
      "body.price",
      "60 of 60 responses lacked body.price (baseline 0 of 180)",
    ],
    [{ json: [product] }, { json: [{ ...product, price: null }] }, "body[].price", "had null at"],
    [
      { json: product },
      { json: { ...product, price: "5" } },
      "body.price",
      "had a string at body.price instead of a number",
    ],
    [{ json: product }, { json: { ...product, price: 0 } }, "body.price", "had zero at"],
    [{ json: product }, { json: { ...product, tags: [] } }, "body.tags", "had an empty list at"],
    [
      { json: product },
      { json: { ...product, name: "undefined undefined" } },
      "body.name",
      "a text such as NaN",
    ],
    [{ json: product }, { json: { ok: false } }, "body.ok", "set to false"],
    [
      { json: { data: product } },
      (i) => ({ json: i % 2 ? { data: product } : { errors: [{}] } }),
      "body.errors",
      "reported an error",
    ],
    [{ json: product }, { body: Buffer.from('Warning: deprecated {"a":1}') }, "body", "were not valid JSON"],
    [{ html: "<b>$5</b>" }, { html: "<b>$NaN</b>" }, "html", "showed a value such as NaN"],
    [trpc(trpcData(product)), trpc(trpcError), "body.error", "60 of 60 responses reported an error"],
    [trpc(trpcData(product), superjson), trpc(trpcError, superjson), "body.error", "reported an error"],
    [
      trpc(trpcData(product)),
      trpc(trpcData({ ...product, price: null })),
      "body.result.data.price",
      "had null",
    ],
    [
      trpc([...trpcData(0, [null, 1, 3]), [3, 1, [[1]]], [3, 0, [[]]]]),
      trpc([...trpcData(0, [null, 1, 3]), [3, 1, [[1]]], [3, 2, { code: -32603 }]]),
      "body.error",
      "reported an error",
    ],
    [ndjson({ done: true }), ndjson({ done: true, error: "timeout" }), "body[].error", "reported an error"],
    [ndjson(product), ndjson("Traceback"), "body", "were not valid JSON"],
    [
      events("data: 1"),
      events("data: 1", "", "event: serialized-error\r"),
      "body[].error",
      "reported an error",
    ],
    [events(": ping"), events('data: {"errors":[{}]}'), "body[].errors", "reported an error"],
    [
      { html: rendered + rendered },
      { html: rendered + givenUp(' data-dgst="4711"') },
      "html",
      "boundary that failed",
    ],
    [
      { html: rendered + rendered },
      { html: rendered + givenUpLater(',"4711"') },
      "html",
      "boundary that failed",
    ],
    [{ html: "" }, { html: givenUpLater() }, "html", "boundary that failed"],
    [{ html: rendered }, { html: givenUp() }, "html", "none of their React Suspense boundaries"],
    [
      (i) => ({ status: 401, sent: { cookie: `lang=en; sid=${i}` } }),
      (i) => ({ sent: { cookie: `sid=${i}; _ga=1; lang=de` } }),
      "access",
      "59 of 59 anonymous requests succeeded (baseline 0 of 177)",
    ],
    [
      (i) => (i % 2 ? { status: 403, sent: { cookie: "csrf=a" } } : { sent: { cookie: "csrf=a; user=b" } }),
      (i) => ({ sent: { cookie: i % 2 ? "csrf=a" : "csrf=a; user=b" } }),
      "access",
      "anonymous requests succeeded (baseline 0 of",
    ],
    ...["/cartoons", "/recorders", "/research"].map((target): [Release, Release, string, string] => [
      { target, html: "" },
      { target, html: "", headers: { "x-robots-tag": "noindex" } },
      "robots",
      "not to index",
    ]),
    [{ status: 401 }, {}, "access", "60 of 60 anonymous requests succeeded (baseline 0 of 180)"],
    [
      { status: 302, headers: { location: "/login?next=/a" } },
      { sent: { cookie: "_ga=1; immunity-a=b" } },
      "access",
      "anonymous",
    ],
    [
      { headers: { "cache-control": "private" } },
      { headers: shared },
      "header cache-control",
      "may be stored by shared caches",
    ],
    [
      { headers: shared },
      { headers: { "cache-control": "no-store" } },
      "header cache-control",
      "no longer be served",
    ],
    [{ headers: { ...shared, vary: "Cookie" } }, { headers: shared }, "header vary", "lacked Cookie in vary"],
    [
      { html: "", headers: { "content-security-policy": "default-src 'self'" } },
      { html: "" },
      "header content-security-policy",
      "lacked the header",
    ],
    [
      { headers: { "strict-transport-security": "max-age=60" } },
      { headers: { "strict-transport-security": "max-age=0" } },
      "header strict-transport-security",
      "lacked",
    ],
    [
      { headers: { "set-cookie": "sid=1; HttpOnly" } },
      { headers: { "set-cookie": "sid=1" } },
      "header set-cookie",
      "lacked HttpOnly in set-cookie sid",
    ],
    [
      { sent: other, headers: cors },
      { sent: other },
      "header access-control-allow-origin",
      "no longer allowed it",
    ],
    [
      { sent: other },
      { sent: other, headers: credentials },
      "header access-control-allow-origin",
      "newly allowed",
    ],
    [{ html: "" }, { html: '<meta name="robots" content="NOINDEX">' }, "robots", "not to index"],
    [
      {
        target: "/robots.txt",
        body: Buffer.from("User-agent: a\nDisallow: /\n\nUser-agent: *\nAllow: /"),
        headers: { "content-type": "text/plain" },
      },
      {
        target: "/robots.txt",
        body: Buffer.from("User-agent: *\r\nDisallow: /\r\n"),
        headers: { "content-type": "text/plain" },
      },
      "robots",
      "not to index",
    ],
    [
      { html: '<link rel="canonical" href="https://www.shop.example/a">' },
      { html: '<link rel="canonical" href="http://localhost:3000/a">' },
      "canonical",
      "local or staging",
    ],
    [
      { target: "/a/b", html: '<link rel="canonical" href="/a/b">' },
      { target: "/a/b", html: '<link rel="canonical" href="/">' },
      "canonical",
      "to the home page",
    ],
  ])("%#: a change is reported until it is accepted", (baseline, canary, path, words) => {
    expect(compare(baseline, canary).findings).toEqual([
      { kind: "worse", path, because: expect.stringContaining(words) },
    ])
    expect(compare(baseline, canary, [`GET /a ${path}`]).findings).toEqual([])
  })

  it.each<[string, Release, Release]>([
    ["new fields", { json: product }, { json: { ...product, badge: null, verified: false, paid: false } }],
    [
      "a lost optional field",
      (i) => ({ json: { ...product, discount: i % 4 ? 1 : undefined } }),
      { json: product },
    ],
    [
      "a field that only some items of each list had",
      { json: [product, { ...product, discount: 1 }] },
      { json: [product, product] },
    ],
    ["omitted nulls", { json: { ...product, note: null } }, { json: product }],
    ["a new kind of item in a list", { json: [product] }, { json: [{ advert: "a" }, product] }],
    [
      "a GraphQL query that selects less",
      { json: { data: product }, isGraphql: true },
      { json: { data: { name: "a" } }, isGraphql: true },
    ],
    ["a fix", { json: { ok: false, reason: "a" } }, { json: product }],
    [
      "errors that both releases share",
      (i) => ({ json: { errors: i % 3 ? [] : [1] } }),
      (i) => ({ json: { errors: i % 3 ? [] : [1] } }),
    ],
    ["a sign that the baseline has too", { html: "<b>NaN</b>" }, { html: "<i>NaN</i>" }],
    [
      "a batch that is now streamed",
      { json: [{ result: { data: product } }], isTrpcBatch: true },
      trpc(trpcData(product)),
    ],
    [
      "the same with superjson",
      { json: [{ result: { data: { json: product } } }], isTrpcBatch: true },
      trpc(trpcData(product), superjson),
    ],
    ["a result that is still to come", trpc(trpcData(product)), trpc(trpcData(product).slice(0, 2))],
    ["a line that refers to itself", { status: 404 }, trpc([[0, 0, [[[0]], [0, 0, 0], ["length", 0, 0]]]])],
    [
      "a stream that is cut within a line",
      ndjson(product),
      { ...ndjson(product), body: Buffer.from(`${JSON.stringify(product)}\n{"na`) },
    ],
    ["other events", events('data: {"a":1}'), events("event: errors-cleared", 'data: {"error":null}')],
    [
      "a bailout of Next.js",
      { html: rendered },
      { html: givenUp(' data-dgst="BAILOUT_TO_CLIENT_SIDE_RENDERING"') },
    ],
    [
      "a streamed redirect of Next.js",
      { html: rendered },
      { html: givenUpLater(',"NEXT_REDIRECT;replace;/a;307;"') },
    ],
    ["a bailout of React", { html: rendered }, { html: givenUp(' data-dgst=""') + givenUpLater(',""') }],
    ["a first lazy component", { html: "" }, { html: givenUp() }],
    ["another lazy component", { html: rendered }, { html: rendered + givenUp() }],
    [
      "signed-in and anonymous visitors with the same cookies",
      (i) => ({ status: i > 4 && i % 2 ? 200 : 401, sent: { cookie: "sid=a" } }),
      { sent: { cookie: "sid=b" } },
    ],
    [
      "signed-in visitors whose browsers have the page",
      (i) => ({ status: i % 2 ? 304 : 401, sent: { cookie: "sid=a" } }),
      { sent: { cookie: "sid=b" } },
    ],
    [
      "a renamed session cookie",
      { status: 401, sent: { cookie: "sid=a" } },
      { sent: { cookie: "session=a" } },
    ],
    ...["/shopping-cart", "/en/orders/7", "/thank-you.html"].map((target): [string, Release, Release] => [
      `noindex on ${target}`,
      { target, html: "" },
      { target, html: "", headers: { "x-robots-tag": "noindex" } },
    ]),
    ["a new endpoint", { status: 404 }, {}],
    ["a repaired sign-in", { status: 401, sent: { authorization: "a" } }, { sent: { authorization: "a" } }],
    ["caching of a public response", {}, { headers: shared }],
    ["a newly open API", { sent: other }, { sent: other, headers: { "access-control-allow-origin": "*" } }],
    [
      "a new cookie for scripts",
      { headers: { "set-cookie": "sid=1; HttpOnly" } },
      { headers: { "set-cookie": "variant=b" } },
    ],
    [
      "frame-ancestors for X-Frame-Options",
      { html: "", headers: { "x-frame-options": "DENY" } },
      { html: "", headers: { "content-security-policy": "frame-ancestors 'none'" } },
    ],
    [
      "noindex on search results",
      { target: "/search", html: "" },
      { target: "/search", html: "", headers: { "x-robots-tag": "noindex" } },
    ],
  ])("pass %s, and nothing about them leaves the router", (_, baseline, canary) => {
    expect(compare(baseline, canary)).toEqual({ findings: [], reported: [{}, {}] })
  })

  it.each([
    ["gzip", gzipSync],
    ["deflate", deflateSync],
    ["br", brotliCompressSync],
    ["zstd", zstdCompressSync],
  ])("are read through %s, up to the limit", (encoding, compress) => {
    const contentOf = (text: string) =>
      inspect(sampleOf({ body: compress(text), headers: { "content-encoding": encoding } })).content
    expect(contentOf('{"a":1}')[0]?.traits).toContainEqual(expect.objectContaining({ name: "body.a" }))
    expect(contentOf(`${" ".repeat(maxBodyBytes)}1`)).toEqual([])
  })

  it.each(["gzip", "constructor", "gzip, br"])("are skipped if they cannot be decoded as %s", (encoding) => {
    expect(inspect(sampleOf({ json: product, headers: { "content-encoding": encoding } })).content).toEqual(
      [],
    )
  })
})
