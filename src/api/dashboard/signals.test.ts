import { expect, it } from "vitest"
import { endpointMetric } from "../../config/endpoint-metrics.ts"
import { wholeRoute } from "../../core/model/visits.ts"
import { examined, type TraitId, traitFeature } from "../../core/responses/traits.ts"
import type { Interval } from "../../ports/evidence.ts"
import { signalTable } from "./signals.ts"
import { intervalOf, judged, visitsTo } from "./visits.fixture.ts"

const rowsOf = (intervals: readonly Interval[], settings?: Parameters<typeof judged>[1]) =>
  Object.fromEntries(
    signalTable(judged(intervals, settings).rollout, intervals).rows.map((row) => [row.name, row]),
  )

const healthy = visitsTo({ "GET /cart": 100, "POST /checkout": 80 })
const dead = visitsTo({ "GET /cart": 100 })

it("shows a lost step at its endpoint, and has no row for the route's totals", () => {
  const rows = rowsOf([intervalOf(dead, healthy)])
  expect(Object.keys(rows)).toEqual(["POST /checkout", "visitors", "GET /cart"])
  expect(rows.visitors).toMatchObject({
    detail: "requests per visitor",
    sampleUnit: "visitors",
    charts: [{ lines: [{ values: [0.5] }, { values: [0.9] }] }],
  })
  expect(rows["POST /checkout"]).toMatchObject({
    status: "Regression",
    detail: "share of visitors",
    canary: { value: 0, samples: 200 },
    control: { value: 0.4 },
  })
})

it("charts a business metric as the share of all visitors so far", () => {
  const intervals = [healthy, dead, dead, dead].map((canary, i) => intervalOf(canary, healthy, i))
  const rows = rowsOf(intervals, { metrics: [endpointMetric("orders", "POST /checkout")] })
  expect(rows.orders).toMatchObject({ unit: "%", sampleUnit: "visitors", canary: { value: 0.1 } })
  expect(rows.orders?.charts[0]?.lines[0]?.values).toEqual([0.4, 0.2, 0.1333, 0.1])
  expect(rows["POST /checkout"]?.status).toBe("Regression")
})

/** Three intervals in which a trait has another state on the canary at these endpoints, but not at `GET /fine`. */
function changed(
  trait: TraitId,
  from: string,
  to: string,
  endpoints: readonly string[],
): readonly Interval[] {
  const side = (state: string) => ({
    [wholeRoute]: { [examined.content]: 90, [examined.protection]: 90 },
    "GET /fine": { "status:200": 50 },
    ...Object.fromEntries(
      endpoints.map((endpoint) => [endpoint, { "status:200": 50, [traitFeature(trait, state)]: 20 }]),
    ),
  })
  return [0, 1, 2].map((at) => intervalOf(side(to), side(from), at))
}

it.each([
  ["content", { kind: "field", name: "body.price" }, "number", "absent"],
  ["protection", { kind: "access", name: "" }, "refused", "served"],
] as const)("shows a finding of %s at its endpoint", (signal, trait, from, to) => {
  const rows = rowsOf(changed(trait, from, to, ["GET /a"]))
  expect(rows[signal]).toMatchObject({
    detail: "findings",
    sampleUnit: "sampled responses",
    canary: { value: 1, samples: 270 },
  })
  expect(rows["GET /a"]).toMatchObject({ status: "Regression", canary: { value: 60 }, control: { value: 0 } })
  expect(rows["GET /a"]?.findingChart).toBeUndefined()
  expect(rows["GET /fine"]?.status).toBe("OK")
})

it("chooses the chart in which an endpoint's finding can be seen", () => {
  const side = (status: number) => ({ "GET /a": { [`status:${status}`]: 50, "ms:5": 50 } })
  const rows = rowsOf([0, 1, 2].map((at) => intervalOf(side(500), side(200), at)))
  expect(rows["GET /a"]).toMatchObject({ status: "Regression", findingChart: { title: "5xx rate" } })
})

it("calls no endpoint OK that has a widespread change", () => {
  const endpoints = ["GET /a", "GET /b", "GET /c"]
  const rows = rowsOf(changed({ kind: "header", name: "x-frame-options" }, "set", "none", endpoints))
  expect(rows.protection?.verdict).toMatchObject({ paths: endpoints.map((endpoint) => ({ endpoint })) })
  expect(endpoints.map((name) => rows[name]?.status)).toEqual(Array(3).fill("Regression"))
  expect(rows["GET /fine"]?.status).toBe("OK")
})

it("lists only endpoints with findings while their own signal is off", () => {
  const intervals = [intervalOf(dead, healthy)]
  const { rollout } = judged(intervals)
  const policy = { ...rollout.policy, signals: { enabled: [], accept: [] } }
  const { rows } = signalTable({ ...rollout, policy }, intervals)
  expect(rows.filter(({ verdict }) => !verdict).map(({ name }) => name)).toEqual(["POST /checkout"])
})
