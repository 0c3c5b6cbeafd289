import * as fc from "fast-check"
import { describe, expect, it } from "vitest"
import { isAccepted, isBlanket, pathProblem } from "./accepted.ts"
import { jsonTraits } from "./json-traits.ts"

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

  it("never contain a value", async () => {
    const keys = fc.constantFrom("note", "status", "error", "ok", "items")
    const { value } = fc.letrec((tie) => ({
      value: fc.oneof(
        fc.constant("s3cret"),
        fc.array(tie("value"), { maxLength: 2 }),
        fc.dictionary(keys, tie("value"), { maxKeys: 2 }),
      ),
    }))
    await fc.assert(
      fc.property(value, (document) => !JSON.stringify(jsonTraits(document)).includes("s3cret")),
    )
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
    expect(isAccepted([entry], { endpoint, path: "status" })).toBe(isCovered)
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
