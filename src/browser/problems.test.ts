import { expect, it } from "vitest"
import { type Problem, regressions } from "./runner/problems.ts"

const thrown = (message: string): Problem => ({ kind: "exception", message })
const asset = (path: string): Problem => ({ kind: "asset", message: `script ${path} returned 404` })
const blank: Problem = { kind: "blank", message: "the page is blank" }
const error = thrown("ReferenceError: Stripe is not defined")

it.each([
  [thrown("e.render is not a function"), thrown("$t.render is not a function")],
  [thrown("order 17 failed at 127.0.0.1:4001"), thrown("order 90210 failed at 127.0.0.1:52001")],
  [asset("/index-BxK_q-ab.js"), asset("/index-zzTopAbc.js")],
  [asset("/main.0a1b2c3d4e5f.js"), asset("/main.ffeeddccbbaa.js")],
  [asset("/_next/static/chunks/0x-a_b.js"), asset("/_next/static/chunks/kq~1.js")],
])("recognizes %o in the next build, but not a second one like it", (before, after) => {
  expect(regressions([[after]], [[before]])).toEqual([])
  expect(regressions([[before, after]], [[before]])).toContain(after)
})

it.each([
  [thrown("e.render is not a function"), thrown("e.checkout is not a function")],
  [thrown("Minified React error #418"), thrown("Minified React error #130")],
  [asset("/chat-BxK3q9ab.js"), asset("/index-BxK3q9ab.js")],
])("distinguishes %o from %o", (before, after) => {
  expect(regressions([[after]], [[before]])).toEqual([after])
})

it("ignores a problem that is intermittent in either release", () => {
  expect(regressions([[error], [error], []], [[]])).toEqual([])
  expect(regressions([[error], [error]], [[], [error]])).toEqual([])
})

it("fails only an unusable page when there is no working baseline", () => {
  expect(regressions([[error]], [])).toEqual([])
  expect(regressions([[error]], [[blank]])).toEqual([])
  expect(regressions([[error]], [[blank], []])).toEqual([error])
  expect(regressions([[error, blank]], [])).toEqual([error, blank])
})

it("excuses a missing global only if a third-party script is newly unavailable", () => {
  const script: Problem = { kind: "dependency", message: "third-party script did not load" }
  expect(regressions([[script, error]], [[]])).toEqual([])
  expect(regressions([[script, error]], [[script]])).toEqual([error])
})
