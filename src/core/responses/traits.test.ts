import fc from "fast-check"
import { describe, expect, it } from "vitest"
import { isAccepted, isBlanket, pathProblem } from "./accepted.ts"
import { readPage } from "./html-page.ts"
import { htmlTraits } from "./html-traits.ts"
import { jsonTraits } from "./json-traits.ts"

const signsIn = (html: string) => htmlTraits(readPage(html)).traits.map(({ name }) => name)
const page = (body: string) =>
  `<html><head><title>Shop</title></head><body><h1>Shop</h1>${body}</body></html>`

describe("signs of failed rendering", () => {
  it.each([
    ['<span class="price">$NaN</span>', "value"],
    ["<p>Hello, undefined!</p>", "value"],
    ["<h2>[object Object]</h2>", "value"],
    ['<img src="/images/undefined.png">', "url"],
    ["<p>{{ user.name }}</p>", "template"],
    ["<p>Total: <%= total %></p>", "template"],
    ["<span>translation missing: en.cart</span>", "translation"],
    ["<div>Something went wrong.</div>", "message"],
    ["<pre>TypeError: x is not a function\n    at render (/app/grid.js:14:22)</pre>", "trace"],
    ["<b>Fatal error</b>: Uncaught Error", "trace"],
    ["<p>Caf\u00c3\u00a9</p>", "encoding"],
  ])("finds %s", (body, sign) => {
    expect(signsIn(page(body))).toEqual([sign])
  })

  it("finds a page that breaks off, and a blank one", () => {
    expect(signsIn("<html><head></head><body><p>Items")).toEqual(["incomplete"])
    expect(signsIn("<html><head><title>Shop</title></head><body></body></html>")).toEqual(["blank"])
  })

  it.each([
    "<script>let a = undefined; b = '<p>NaN</p>'</script>",
    "<!-- <p>undefined</p> -->",
    "<p>A price of <code>undefined</code></p>",
    "<pre><code>TypeError: x is not a function</code></pre>",
    "<p>The behaviour of this function is undefined if the list is empty, so check its length first.</p>",
    "<div hidden><div>Oops</div><p>Something went wrong</p></div>",
    '<div class="alert d-none">An error occurred</div>',
    "<template><li>{{ name }}</li></template>",
    '<button @click="() => value = undefined">Clear</button>',
  ])("ignores %s", (body) => {
    expect(signsIn(page(body))).toEqual([])
  })

  it("ignores the shell of a single-page application, and omitted end tags", () => {
    expect(signsIn('<title>App</title><body><div id="root"></div><script src="/a.js"></script>')).toEqual([])
  })

  it("reads on after a hidden element", () => {
    expect(signsIn(page('<div hidden><div></div></div><input type="hidden"><p>NaN</p>'))).toEqual(["value"])
  })
})

const statesOf = (document: unknown, kind = "field") =>
  Object.fromEntries(
    jsonTraits(document).traits.flatMap((one) => (one.kind === kind ? [[one.name, one.state]] : [])),
  )

describe("the traits of JSON", () => {
  it("are the types at each path", () => {
    expect(statesOf({ items: [{ price: 0, tag: null }, { tag: "a" }], next: [] })).toEqual({
      body: "object",
      "body.items": "list",
      "body.items[]": "object",
      "body.items[].price": "zero|optional",
      "body.items[].tag": "null|string|optional",
      "body.next": "empty list",
    })
  })

  it("include errors and outcomes", () => {
    expect(statesOf({ data: null, errors: [{ message: "a" }] }, "error")).toEqual({
      "body.errors": "present",
    })
    expect(statesOf({ errors: [], error: null, stats: { errors: 3 } }, "error")).toEqual({})
    expect(statesOf({ success: false, status: "declined", isBeta: false }, "flag")).toEqual({
      "body.success": "false",
      "body.status": "failure",
    })
  })

  it("leave out the shape of a failure, so that a fix loses no fields", () => {
    expect(statesOf({ ok: false, reason: "closed" })).toEqual({})
  })

  it.each([
    { "ana@example.com": 1 },
    { 4711: 1, 4712: 2 },
    { users: { ana: 1 } },
    { scoreByName: { ana: 1 } },
    { ana: { age: 1 }, bob: { age: 2 }, eve: { age: 3 } },
    { total: 1, count: 2, "Ana Smith": 3 },
  ])("never name the keys of %j", (document) => {
    expect(JSON.stringify(jsonTraits(document))).not.toMatch(/ana|4711/i)
  })

  it("never contain a value", () => {
    const keys = fc.constantFrom("note", "status", "error", "ok", "items")
    const { value } = fc.letrec((tie) => ({
      value: fc.oneof(
        fc.constant("s3cret"),
        fc.array(tie("value"), { maxLength: 2 }),
        fc.dictionary(keys, tie("value"), { maxKeys: 2 }),
      ),
    }))
    fc.assert(fc.property(value, (document) => !JSON.stringify(jsonTraits(document)).includes("s3cret")))
  })

  it("are bounded, and a limit never makes a field look absent", () => {
    const wide = Object.fromEntries(Array.from({ length: 90 }, (_, i) => [`f${i}`, i]))
    const document = Object.fromEntries(
      Array.from({ length: 50 }, (_, i) => [`g${i}`, { [`own${i}`]: 1, ...wide }]),
    )
    const { traits, scopes } = jsonTraits(document)
    expect(traits.length).toBeLessThan(700)
    for (const scope of scopes.filter((one) => one.startsWith("fields body.")))
      expect(traits.filter((trait) => trait.scope === scope)).toHaveLength(91)
    expect(jsonTraits(JSON.parse(`${"[".repeat(50_000)}${"]".repeat(50_000)}`)).traits).toHaveLength(13)
  })
})

describe("accepting a finding", () => {
  it.each([
    ["POST /graphql status", "POST /graphql#Pay", true],
    ["POST /graphql#Pay status", "POST /graphql#Pay", true],
    ["POST /graphql#Pay status", "POST /graphql#Cart", false],
    ["GET /nl/old status", "GET /:locale/old", true],
    ["GET /blog/old status", "GET /:locale/old", false],
    ["GET /acme/old status", "GET /:tenant/old", true],
  ])("%s at %s: %s", (entry, endpoint, isCovered) => {
    expect(isAccepted([entry], endpoint, "status")).toBe(isCovered)
  })

  it.each(["visitors", "html", "access", "robots", "canonical"])(
    "%s needs an endpoint under a pin",
    (path) => {
      expect(pathProblem(`GET /a ${path}`)).toBeUndefined()
      expect([isBlanket(path), isBlanket(`POST /* ${path}`), isBlanket(`GET /a ${path}`)]).toEqual([
        true,
        true,
        false,
      ])
    },
  )
})
