import { expect, it } from "vitest"
import type { RouteSpec } from "../../../core/state/effects.ts"
import { serviceOf } from "../../../lib/kubernetes-names.ts"
import { backendWeights, covers, objectsFor, pathOf, routeProblem } from "./objects.ts"
import { growingServices, type HttpRoute, obstacleOf, readyPods } from "./status.ts"

const gateway = { namespace: "traefik", name: "web" }
const route: RouteSpec = {
  route: "shop/production",
  router: "gateway",
  listen: "127.0.0.1:0",
  hosts: ["shop.example.com"],
  salt: "",
  sticky: { by: "none" },
  stable: "r1",
  mirror: undefined,
  pools: [
    { pool: "r1", weight: 99.5, instances: [{ id: "shop-production-r1-1", address: "10.0.0.1:8080" }] },
    { pool: "r2", weight: 0.5, instances: [] },
  ],
}

it("a route is a Service for each pool, and an HTTPRoute with their shares", () => {
  const objects = objectsFor([route], gateway, "key")
  expect(objects.map(pathOf)).toEqual([
    "services/shop-production-r1",
    "services/shop-production-r2",
    "apis/gateway.networking.k8s.io/v1 httproutes/shop-production",
  ])
  expect(objects[2]?.spec).toMatchObject({
    parentRefs: [{ kind: "Gateway", ...gateway }],
    hostnames: ["shop.example.com"],
    rules: [
      {
        backendRefs: [
          { name: "shop-production-r1", port: 80, weight: 995 },
          { name: "shop-production-r2", port: 80, weight: 5 },
        ],
      },
    ],
  })
  expect(objectsFor([{ ...route, pools: [] }], gateway, "key")).toEqual([])
})

it("keeps every share from 0.1% to 99.9% within 0.1% of itself, with whole weights up to 999", () => {
  for (let hundredths = 10; hundredths <= 9_990; hundredths++) {
    const percents = [100 - hundredths / 100, hundredths / 100] as const
    const [stable = 0, canary = 0, idle] = backendWeights([...percents, 0])
    expect([stable, canary].every((weight) => Number.isInteger(weight) && weight <= 999) && idle === 0).toBe(
      true,
    )
    expect(Math.abs(canary / stable / (percents[1] / percents[0]) - 1)).toBeLessThan(0.0011)
  }
})

it("writes whole percentages as they are, and never rounds a share to zero", () => {
  expect(backendWeights([100, 0])).toEqual([100, 0])
  expect(backendWeights([99.99, 0.01])).toEqual([999, 1])
})

it("finds the Services that get more traffic, whatever the scale of the weights", () => {
  const weighted = (r1: number, r2: number) => ({
    spec: {
      rules: [{ backendRefs: Object.entries({ r1, r2 }).map(([name, weight]) => ({ name, weight })) }],
    },
  })
  expect([...growingServices(weighted(95_000, 5_000), weighted(75, 25))]).toEqual(["r2"])
  expect([...growingServices(weighted(99, 1), weighted(995, 5))]).toEqual(["r1"])
  expect([...growingServices(weighted(99_500, 500), weighted(995, 5))]).toEqual([])
  expect([...growingServices(undefined, weighted(100, 0))]).toEqual(["r1"])
})

it("truncates a long Service name and keeps it unique", () => {
  const long = `${"a".repeat(40)}/${"b".repeat(40)}`
  const names = ["r1", "r2"].map((pool) => serviceOf(long, pool))
  expect(names.map((name) => name.length)).toEqual([63, 63])
  expect(names[0]).not.toBe(names[1])
})

it("rejects a route with features that a gateway lacks", () => {
  expect(routeProblem(route)).toBeUndefined()
  const refused: readonly Partial<RouteSpec>[] = [
    { hosts: undefined },
    { hosts: Array.from({ length: 17 }, (_, at) => `${at}.example.com`) },
    { sticky: { by: "cookie", name: "user" } },
    { mirror: { to: "shop/staging/preview", sample: 1, timeout: 1_000 } },
  ]
  for (const more of refused) expect(routeProblem({ ...route, ...more })).toMatch(/gateway/)
})

it("defaults that the server adds are no change, and a changed weight is one", () => {
  const wanted = { rules: [{ backendRefs: [{ name: "r1", weight: 100 }] }] }
  const found = { rules: [{ matches: [{}], backendRefs: [{ name: "r1", weight: 100, kind: "Service" }] }] }
  expect(covers(found, wanted)).toBe(true)
  expect(covers({ rules: [{ backendRefs: [{ name: "r1", weight: 90 }] }] }, wanted)).toBe(false)
  expect(covers({ rules: [...found.rules, {}] }, wanted)).toBe(false)
  expect(covers(undefined, wanted)).toBe(false)
})

it("an HTTPRoute counts once its Gateway has accepted this very generation", () => {
  const condition = (status: string, observedGeneration: number, type = "Accepted"): HttpRoute => ({
    metadata: { name: "shop-production", namespace: "shop", generation: 2 },
    spec: {},
    status: {
      parents: [
        { parentRef: { name: "other" }, conditions: [{ type: "Accepted", status: "True" }] },
        {
          parentRef: gateway,
          conditions: [{ type, status, observedGeneration, message: "no such listener" }],
        },
      ],
    },
  })
  expect(obstacleOf(condition("True", 2), gateway)).toBeUndefined()
  expect(obstacleOf(condition("True", 1), gateway)).toContain("has not reported a status")
  expect(obstacleOf(condition("False", 2), gateway)).toContain("traefik/web rejected")
  expect(obstacleOf(condition("False", 2, "ResolvedRefs"), gateway)).toContain("no such listener")
})

it("pods that are ready are those to which a Service leads", () => {
  const endpoints = [
    { targetRef: { name: "a" }, conditions: { ready: true } },
    { targetRef: { name: "b" }, conditions: { ready: false } },
    { targetRef: { name: "c" } },
  ]
  expect([...readyPods([{ endpoints }, { endpoints: null }])]).toEqual(["a", "c"])
})
