import { expect, it } from "vitest"
import type { EndpointCounts } from "../../model/signals.ts"
import { acceptEntry, pathProblem } from "../../responses/accepted.ts"
import { judgeSignals, noSignals, observeSignal } from "./signals.ts"

/** The entries of the findings that stop a release. */
function openEntries(canary: EndpointCounts, baseline: EndpointCounts, accept: readonly string[] = []) {
  const settings = {
    metrics: [],
    signals: {
      enabled: ["endpoints" as const],
      inspected: ["content" as const, "protection" as const],
      accept,
    },
  }
  let state = noSignals
  for (let i = 0; i < 10; i++)
    state = observeSignal(state, { kind: "endpoints", weight: 0.5, canary, baseline }, settings)
  const entries = judgeSignals(state, settings)
    .verdicts.flatMap(({ paths = [] }) => paths.filter((path) => path.state !== "accepted"))
    .map(acceptEntry)
  expect(entries.flatMap((entry) => pathProblem(entry) ?? [])).toEqual([])
  return entries.sort()
}

const served = (...features: readonly string[]) =>
  Object.fromEntries(["status:200", ...features].map((one) => [one, 20]))
const cached = (state: string) => served(`trait:header:cache-control=${state}`)

it("accepting three pages that became uncacheable does not accept a private one that became public", () => {
  const pages = (state: string) => ({
    "GET /a": cached(state),
    "GET /b": cached(state),
    "GET /c": cached(state),
  })
  const canary = { ...pages("private"), "GET /account": cached("shared") }
  const baseline = { ...pages("shared"), "GET /account": cached("private") }
  const intended = ["a", "b", "c"].map((page) => `GET /${page} header cache-control=uncached`)
  const leak = "GET /account header cache-control=shared"
  expect(openEntries(canary, baseline)).toEqual([...intended, leak].sort())
  expect(openEntries(canary, baseline, intended)).toEqual([leak])
  expect(openEntries(canary, baseline, ["header cache-control=uncached"])).toEqual([leak])
})

it("accepting a smaller body accepts neither an empty one nor a lost field, unlike the entry without a variant", () => {
  const baseline = { "GET /a": served("bytes:14", "trait:field:body.price=number") }
  const canary = { "GET /a": { ...served("bytes:5", "trait:field:body.price=absent"), "bytes:0": 20 } }
  const others = ["GET /a body.price=missing", "GET /a body=empty"]
  expect(openEntries(canary, baseline)).toEqual([...others, "GET /a body=smaller"])
  expect(openEntries(canary, baseline, ["GET /a body=smaller"])).toEqual(others)
  expect(openEntries(canary, baseline, ["GET /a body"])).toEqual([])
})

it.each([
  ["GET /a latency=slower", served("prompt", "ms:12"), served("hanging")],
  ["GET /a status=410", { "status:410": 20 }, { "status:401": 20 }],
  ["GET /a html=template", served("trait:html:template=present"), served("trait:html:trace=present")],
  [
    "GET /a header set-cookie=theme HttpOnly",
    served("trait:header:set-cookie theme HttpOnly=none"),
    served("trait:header:set-cookie session HttpOnly=none"),
  ],
])("%s accepts only what was shown", (entry, shown, other) => {
  const traits = [
    "html:template=absent",
    "html:trace=absent",
    "header:set-cookie theme HttpOnly=set",
    "header:set-cookie session HttpOnly=set",
  ]
  const baseline = { "GET /a": served("prompt", "ms:4", ...traits.map((trait) => `trait:${trait}`)) }
  expect(openEntries({ "GET /a": shown }, baseline)).toEqual([entry])
  expect(openEntries({ "GET /a": shown }, baseline, [entry])).toEqual([])
  expect(openEntries({ "GET /a": other }, baseline, [entry])).toHaveLength(1)
})
