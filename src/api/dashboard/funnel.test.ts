import { expect, it } from "vitest"
import { endpointMetric } from "../../config/endpoint-metrics.ts"
import { funnelView } from "./funnel.ts"
import { intervalOf, judged, visitsTo } from "./visits.fixture.ts"

const pages = { "GET /cart": 100, "GET /products/:id": 160 }
const healthy = visitsTo({ ...pages, "POST /checkout": 80 })
const dead = intervalOf(visitsTo(pages), healthy)

it("lists the steps from wide to narrow, and marks the lost one", () => {
  expect(funnelView(judged([dead]).rollout, [dead])).toMatchObject({
    visitors: { canary: 200, baseline: 200 },
    requestsPerVisitor: { canary: 1.3, baseline: 1.7 },
    steps: [
      { endpoint: "GET /products/:id", finding: undefined },
      { endpoint: "GET /cart", finding: undefined },
      {
        endpoint: "POST /checkout",
        reached: { canary: 0, baseline: 80 },
        share: { canary: 0, baseline: 0.4 },
        finding: { state: "lost", because: expect.stringContaining("0 of 200 canary visitors") },
      },
    ],
  })
})

it.each([
  ["suspected", 10, {}],
  ["accepted", 80, { accept: ["POST /checkout visitors"] }],
  ["lost", 80, { metrics: [endpointMetric("orders", "POST /checkout")] }],
])("marks a step as %s with %i baseline buyers and %j", (state, buyers, settings) => {
  const intervals = [intervalOf(visitsTo(pages), visitsTo({ ...pages, "POST /checkout": buyers }))]
  const funnel = funnelView(judged(intervals, settings).rollout, intervals)
  expect(funnel?.steps.at(-1)).toMatchObject({ endpoint: "POST /checkout", finding: { state } })
})

it("counts only the visits on which the newest check is based", () => {
  const bake = [1, 2, 3].map((from) => intervalOf(healthy, healthy, from, "baking"))
  const { rollout } = judged(bake.slice(0, 2))
  const all = [dead, ...bake]
  expect(funnelView(rollout, all)).toMatchObject({ isBake: true, visitors: { canary: 400 } })
  expect(funnelView({ ...rollout, comparedSince: 2 }, all)?.visitors.canary).toBe(200)
  expect(funnelView(rollout, [dead])).toBeUndefined()
})

it("keeps a rare write among many busier pages", () => {
  const many = Object.fromEntries([..."abcdefghijklmno"].map((name) => [`GET /${name}`, 150]))
  const counts = visitsTo({ ...many, "POST /checkout": 2 })
  const intervals = [intervalOf(counts, counts)]
  const funnel = funnelView(judged(intervals).rollout, intervals)
  expect(funnel?.steps.map(({ kind }) => kind)).toEqual([...Array(9).fill("public"), "write"])
  expect(funnel?.omittedSteps).toBe(6)
})
