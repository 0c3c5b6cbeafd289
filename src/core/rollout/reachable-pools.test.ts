import { expect, it } from "vitest"
import { CoreWorld, papiPolicy, verdict } from "../../testing/core-world.ts"
import type { Policy, RegionPolicy } from "../model/policy.ts"

const lifetime = 3_600_000

function policyWith(more: Partial<Policy> = {}, region: Partial<RegionPolicy> = {}): Policy {
  const [first] = papiPolicy().regions
  if (!first) throw new Error("the pipeline has no region")
  const compare = {
    to: "previous",
    for: 60_000,
    warmup: 0,
    minSamples: 1,
    extensions: 1,
    noDataTimeout: 600_000,
  }
  const prod = {
    ...first,
    name: "prod",
    tests: [],
    size: 4,
    strategy: "one-at-a-time" as const,
    bake: 60_000,
    compare,
  }
  return papiPolicy({ tests: [], skewProtection: lifetime, regions: [{ ...prod, ...region }], ...more })
}

function secondRelease(policy = policyWith()) {
  const world = new CoreWorld()
  world.push("a1", policyWith())
  world.allTheWay()
  world.push("b2", policy, ["db/drop.sql"])
  const route = () =>
    world
      .wants()
      .flatMap((effect) => (effect.kind === "set-routes" ? effect.routes : []))
      .find((one) => one.route === "papi/prod")
  return { world, route }
}

it("makes a canary reachable only once it has traffic", () => {
  const { world, route } = secondRelease()
  const seen = new Set<string>()
  for (let turn = 0; turn < 15; turn++) {
    world.turn()
    const canary = route()?.pools[1]
    if (canary) seen.add(`${canary.weight}%: ${route()?.skew?.current}`)
  }
  expect([...seen]).toEqual(["0%: r1", "25%: r2,r1"])
})

it.each(["halt", "rollback"] as const)("makes a canary unreachable immediately on %s", (type) => {
  const { world, route } = secondRelease()
  world.settle()
  world.dispatch({ type, rollout: 2, reason: "broken" })
  expect(route()?.skew).toEqual({ current: ["r1"], kept: [] })
})

it("keeps the previous release reachable during the bake and after it, until its pool is released", () => {
  const { world, route } = secondRelease()
  for (let step = 0; step < 10 && route()?.pools[0]?.weight !== 0; step++) {
    world.evaluate([verdict("ok", true)])
    world.settle()
  }
  expect(route()).toMatchObject({ pools: [{ weight: 0 }, { weight: 100 }], skew: { current: ["r2", "r1"] } })
  world.allTheWay()
  const until = (world.state.rollouts[2]?.endedAt ?? 0) + lifetime
  expect(route()?.skew).toMatchObject({
    current: ["r2"],
    kept: [{ pool: "r1", until, instances: { length: 4 } }],
  })
  world.dispatch({ type: "release-pools", region: "prod", reason: "cost" })
  expect(route()?.skew?.kept).toEqual([])
})

it.each([
  ["holdRequests", policyWith({}, { holdRequests: 200 })],
  ["an irreversible release", policyWith({ rollback: { ...papiPolicy().rollback, irreversible: ["db/*"] } })],
  ["a contract migration", policyWith({ migrations: { paths: ["db/*"], contract: ["db/*"], shared: [] } })],
])("does not keep the previous release reachable with %s", (_, policy) => {
  const { world, route } = secondRelease(policy)
  world.allTheWay()
  expect(world.region("prod")?.kept).toEqual([1])
  expect(route()?.skew).toEqual({ current: ["r2"], kept: [] })
})

it("applies sticky and skewProtection to the rollout that changes them, until it is rolled back", () => {
  const { world, route } = secondRelease(
    policyWith({ skewProtection: undefined }, { sticky: { by: "address" }, first: ["10.0.0.7"] }),
  )
  world.settle()
  expect(route()).toMatchObject({ sticky: { by: "address" }, first: { pool: "r2" } })
  expect(route()).not.toHaveProperty("skew")
  world.dispatch({ type: "rollback", rollout: 2, reason: "broken" })
  expect(route()).toMatchObject({ sticky: { by: "none" }, skew: { current: ["r1"] } })
})

it("closes previous releases on request, and keeps them running for a rollback", () => {
  const { world, route } = secondRelease()
  world.allTheWay()
  world.dispatch({ type: "close-pools", reason: "security fix" })
  expect([route()?.skew?.kept, world.region("prod")?.kept]).toEqual([[], [1]])
  world.push("c3", policyWith())
  world.allTheWay()
  expect(route()?.skew?.kept).toMatchObject([{ pool: "r2" }])
})

it.each([
  { type: "close-pools", reason: "security fix" },
  { type: "deploy", commit: "b2", hotfix: true, reason: "security fix" },
] as const)("after $type, the previous release is reachable only while it has traffic", (command) => {
  const { world, route } = secondRelease()
  world.settle()
  world.dispatch(command)
  expect(route()?.skew?.current).toEqual(["r2", "r1"])
  world.allTheWay()
  expect([route()?.skew, world.region("prod")?.kept]).toEqual([{ current: ["r2"], kept: [] }, [1]])
})

it("gives a pool one key for its lifetime, unless its policy predates keys", () => {
  const { world, route } = secondRelease(policyWith({ skewCookie: "rollouts" }))
  world.settle()
  const keys = route()?.skew?.keys
  expect(Object.keys(keys ?? {})).toEqual(["r2"])
  world.allTheWay()
  expect(route()?.skew?.keys).toEqual(keys)
})
