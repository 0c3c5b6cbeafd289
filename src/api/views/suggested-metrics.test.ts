import { expect, it } from "vitest"
import { endpointMetric } from "../../config/endpoint-metrics.ts"
import { readPolicy } from "../../config/read-policy.ts"
import { isEndpointMetric } from "../../core/model/endpoint-metrics.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { EndpointCounts } from "../../core/model/signals.ts"
import { visit } from "../../core/model/visits.ts"
import { intervalOf, judged, visitsTo } from "../dashboard/visits.fixture.ts"
import { suggestedMetrics } from "./suggested-metrics.ts"

function suggest(counts: EndpointCounts, metrics: readonly MetricPolicy[] = []) {
  const intervals = [intervalOf(counts, counts)]
  const { app, rollout } = judged(intervals, { metrics })
  return suggestedMetrics(app, rollout, intervals)
}

it("suggests conversions before busier writes", () => {
  const counts = visitsTo({ "POST /likes": 150, "POST /votes": 99, "POST /cart": 90, "POST /checkout": 20 })
  expect(suggest(counts).map(({ line }) => line)).toEqual([
    "checkout: { endpoint: POST /checkout, critical: true, tolerate: 20% }",
    "cart: { endpoint: POST /cart, critical: false, tolerate: 20% }",
    "likes: { endpoint: POST /likes, critical: false, tolerate: 20% }",
  ])
})

it("leaves out what a metric names, what is no achievement, and what cannot be named", () => {
  const endpoints = [
    "POST /orders/:id",
    "GET /cart",
    "POST /logout",
    "POST /analytics",
    "PROPFIND /files",
    "POST /a/7",
    "POST /a b",
    "POST /sync",
  ]
  const counts = visitsTo({ ...Object.fromEntries(endpoints.map((name) => [name, 50])), "POST /rare": 2 })
  const polled = { "POST /sync": { ...counts["POST /sync"], [visit.polled]: 45 } }
  const unnamed = { "*": { ...counts["*"], [visit.write]: 50, [visit.succeeded]: 50 } }
  expect(suggest({ ...counts, ...polled, ...unnamed }, [endpointMetric("orders", "POST /orders/*")])).toEqual(
    [],
  )
})

it.each([
  [["POST /graphql#PlaceOrder", "PUT /:locale/orders/:id", "POST /api/v2.0/orders"]],
  [["POST /", "POST /null", "POST /trpc/cart.addItem"]],
  [["POST /content", "POST /crashes", "POST /answers"]],
])("writes lines for %j that immunity.yaml accepts together", (endpoints) => {
  const counts = visitsTo(Object.fromEntries(endpoints.map((name) => [name, 50])))
  const lines = suggest(counts).map(({ line }) => `    ${line}\n`)
  const start = "version: 1\napp: shop\nstart: x\nregions: [{ name: p, listen: 8000 }]\n"
  const [before, after] = [start, `${start}metrics:\n  list:\n${lines.join("")}`].map((text) => {
    const read = readPolicy(text, { file: "immunity.yaml" })
    if ("problems" in read) throw new Error(read.problems[0]?.message)
    return read.policy
  })
  const added = after?.metrics.filter(isEndpointMetric) ?? []
  expect(added.map(({ source }) => source.endpoint).sort()).toEqual(endpoints.toSorted())
  expect(after?.metrics.slice(0, -added.length)).toEqual(before?.metrics)
  expect(after?.signals).toEqual(before?.signals)
})
