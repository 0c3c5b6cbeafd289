import { describe, expect, it } from "vitest"
import { served } from "../../testing/core-scenarios.ts"
import { type CoreWorld, papiPolicy } from "../../testing/core-world.ts"
import type { DrillPolicy } from "../model/policy.ts"
import { crashCount } from "../state/crashes.ts"

const hour = 3_600_000
const day = 24 * hour
const drilling = (drill: DrillPolicy) => served(papiPolicy({ drill }))
const startDrill = (world: CoreWorld, region?: string) =>
  world.dispatch({ type: "drill", region, reason: "the yearly audit" }).refused
const placed = (world: CoreWorld) =>
  world.state.drill ? Object.values(world.state.drill.place.instances) : []
const results = (world: CoreWorld) => (world.state.drills ?? []).map(({ region, kind }) => [region, kind])
const later = (world: CoreWorld, forMs: number) => {
  world.now += forMs
  world.settle()
}
/** The present weights and instances of the users' routes. */
const users = (world: CoreWorld) =>
  world.state.regions.map(({ weights, instances }) => ({ weights, instances: Object.keys(instances) }))

describe("a drill", () => {
  it("builds and tests an isolated copy of a region, reports the duration, and cleans up", () => {
    const world = served()
    const before = users(world)
    expect(startDrill(world, "prod4")).toBeUndefined()
    expect(placed(world).map(({ id }) => id)).toEqual(["papi-prod4-d1-1", "papi-prod4-d1-2"])
    const started = world.wants().flatMap((e) => (e.kind === "start-instance" ? [e.instance] : []))
    const rebuilt = started.find(({ id }) => id === "papi-prod4-d1-1")
    expect(rebuilt).toMatchObject({ region: "prod4", run: { env: { IMMUNITY_DRILL: "1" } } })
    expect(started.filter(({ run }) => run.env.IMMUNITY_DRILL !== undefined)).toHaveLength(2)
    world.turn()
    const routes = world.routes()
    expect(routes.find(({ route }) => route === "papi/prod4/drill")).toMatchObject({
      listen: "127.0.0.1:0",
      pools: [{ weight: 100, instances: [{ id: "papi-prod4-d1-1" }, { id: "papi-prod4-d1-2" }] }],
    })
    for (const { route, pools } of routes.filter(({ route }) => route !== "papi/prod4/drill"))
      expect([route, pools.flatMap(({ instances }) => instances.map(({ id }) => id))]).not.toContain("-d1-")
    world.settle()
    expect(world.state.drill).toBeUndefined()
    expect(world.state.drills?.[0]).toMatchObject({
      number: 1,
      region: "prod4",
      kind: "passed",
      by: "Mira",
      rebuiltMs: expect.any(Number),
    })
    expect(
      world
        .runningOn("local")
        .map(({ instance }) => instance)
        .filter((id) => id.includes("-d1-")),
    ).toEqual([])
    expect(users(world)).toEqual(before)
    expect(Object.values(world.state.rollouts).map((rollout) => crashCount(rollout))).toEqual([0, 0, 0, 0])
  })

  it("fails when its tests fail, when its instances crash, or when they never get healthy", () => {
    const tests = served()
    const release = tests.state.commits[0]?.id ?? ""
    tests.faults = { failingTests: new Set([release]) }
    startDrill(tests)
    tests.settle()
    const crashes = served()
    startDrill(crashes)
    for (let i = 0; i < 6; i++) {
      for (const { id } of placed(crashes)) crashes.crash(id)
      crashes.observe()
      crashes.turn(0)
    }
    crashes.settle()
    const unhealthy = served()
    unhealthy.faults = { neverHealthy: new Set([release]) }
    startDrill(unhealthy)
    later(unhealthy, 10_000)
    expect(unhealthy.state.drill?.result).toBeUndefined()
    later(unhealthy, 300_000)
    for (const world of [tests, crashes, unhealthy]) {
      expect(results(world)).toEqual([["prod3", "failed"]])
      expect(world.state.drill).toBeUndefined()
      expect(world.state.locks).toEqual([])
    }
  })

  it("yields to a rollout immediately, without a result", () => {
    const [with_, without] = [served(), served()]
    startDrill(with_, "prod4")
    for (const world of [with_, without]) world.push("b2", papiPolicy())
    for (let i = 0; i < 3; i++) {
      with_.turn()
      without.turn()
    }
    expect(results(with_)).toEqual([["prod4", "gave-way"]])
    for (const world of [with_, without]) world.allTheWay()
    const climbed = (world: CoreWorld) =>
      world.events.flatMap(({ event, at }) => (event.type === "rollout-succeeded" ? [at] : []))
    expect(climbed(with_)).toEqual(climbed(without))
    expect(with_.state.drill).toBeUndefined()
  })

  it("yields its capacity before a rollout waits or releases standby pools, or a start is rejected", () => {
    const capacity = { servers: { local: { instances: { free: 0, total: 8 } } }, memoryOf: {}, refused: {} }
    const world = served()
    startDrill(world, "prod4")
    world.limits = { capacity }
    world.push("b2", papiPolicy())
    for (let i = 0; i < 4; i++) world.turn()
    expect(results(world)).toEqual([["prod4", "gave-way"]])
    expect(world.state.drill).toBeUndefined()

    const refused = served()
    startDrill(refused, "prod4")
    refused.limits = {
      capacity: { ...capacity, refused: { "papi-prod4-d1-1": "there is room for 8 instances" } },
    }
    refused.turn()
    expect(refused.state.drills?.[0]).toMatchObject({
      kind: "gave-way",
      because: expect.stringContaining("capacity"),
    })
  })

  it("also yields to a crash, a lock, a lost server and the kill switch", () => {
    const disturb: readonly ((world: CoreWorld) => unknown)[] = [
      (world) => world.crash(Object.keys(world.state.regions[3]?.instances ?? {})[0] ?? ""),
      (world) => world.dispatch({ type: "lock", region: undefined, reason: "look" }),
      (world) => world.drained.set("local", "repair"),
      (world) => Object.assign(world, { limits: { killed: "the kill switch is set" } }),
    ]
    for (const happens of disturb) {
      const world = served()
      startDrill(world, "prod4")
      happens(world)
      world.observe()
      expect(results(world)).toEqual([["prod4", "gave-way"]])
    }
  })

  it("is rejected with a reason during other work, or without a live release", () => {
    const world = served()
    expect(startDrill(world, "prod9")?.code).toBe("unknown")
    expect(startDrill(world)).toBeUndefined()
    expect(startDrill(world, "prod4")?.message).toBe("drill 1 is in progress in prod3; wait for it to finish")
    world.settle()
    world.dispatch({ type: "lock", region: undefined, reason: "look" })
    expect(startDrill(world)?.message).toBe("cannot start a drill now: locked by Mira: look")
  })

  it("does not report missing capacity while a surplus instance is stopping", () => {
    const world = served()
    for (const web of [8, 1]) {
      world.settle()
      world.dispatch({ type: "scale", region: "prod3", sizes: { web }, reason: "test" })
    }
    expect(startDrill(world)?.message).toBe(
      "cannot start a drill now: an instance in prod3 is starting, stopping or unhealthy",
    )
    world.settle()
    expect(startDrill(world)).toBeUndefined()
  })

  it("runs automatically once per interval in each production region, one at a time", () => {
    const world = drilling({ every: 7 * day })
    for (let i = 0; i < 6; i++) later(world, hour)
    expect(results(world)).toEqual([
      ["prod4", "passed"],
      ["prod3", "passed"],
    ])
    for (let i = 0; i < 6; i++) later(world, day)
    expect(results(world)).toHaveLength(2)
    for (let i = 0; i < 3; i++) later(world, day)
    expect(results(world)).toHaveLength(4)
  })

  it("is retried within an hour of yielding, during its allowed hours", () => {
    const days = [0, 1, 2, 3, 4, 5, 6]
    const world = drilling({ every: 7 * day, between: { from: 540, until: 600, days, zone: "UTC" } })
    for (let i = 0; i < 96; i++) later(world, hour / 2)
    const begun = world.events.flatMap(({ event, at }) =>
      event.type === "drill-started" ? [(at % day) / 60_000] : [],
    )
    expect(begun.length).toBe(2)
    expect(begun.every((minute) => minute >= 540 && minute < 600)).toBe(true)
  })
})
