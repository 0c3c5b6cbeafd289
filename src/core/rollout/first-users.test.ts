import { describe, expect, it } from "vitest"
import { active, oneRegion, served, unlockAll } from "../../testing/core-scenarios.ts"
import { CoreWorld, papiPolicy, verdict } from "../../testing/core-world.ts"
import type { Policy } from "../model/policy.ts"
import { poolName, routeName } from "../state/input.ts"
import { statusOf } from "../status/status.ts"

const worse = verdict("worse", true)

describe("early-access users", () => {
  it("are pinned to the new pool only while it has a weight", () => {
    const [first] = papiPolicy().regions
    if (!first) throw new Error("the pipeline has no region")
    const region = {
      ...first,
      name: "prod",
      tests: [],
      size: 4,
      strategy: "one-at-a-time" as const,
      sticky: { by: "cookie", name: "user" } as const,
      first: ["anna"],
      holdRequests: 200,
      compare: {
        to: "previous",
        for: 60_000,
        warmup: 0,
        minSamples: 1,
        extensions: 1,
        noDataTimeout: 600_000,
      },
    }
    const policy = papiPolicy({ tests: [], regions: [region] })
    const world = new CoreWorld()
    const route = () =>
      world
        .wants()
        .flatMap((effect) => (effect.kind === "set-routes" ? effect.routes : []))
        .find((one) => one.route === routeName("papi", "prod"))
    world.push("a1", policy)
    world.settle()
    expect(route()).toMatchObject({ first: { keys: ["anna"], pool: undefined }, holdRequests: 200 })
    world.push("b2", policy)
    const seen = new Set<string>()
    const observeShare = () => {
      const share = route()?.pools.find(({ pool }) => pool === poolName(2))?.weight ?? 0
      expect(route()?.first?.pool).toBe(share > 0 && share < 100 ? poolName(2) : undefined)
      seen.add(share > 0 ? "shared" : "alone")
    }
    for (let i = 0; i < 15; i++) {
      world.turn()
      observeShare()
    }
    world.evaluate([worse])
    for (let i = 0; i < 15; i++) {
      world.turn()
      observeShare()
    }
    expect(seen).toEqual(new Set(["alone", "shared"]))
    expect(route()?.first?.pool).toBeUndefined()
  })
})

describe("a row that restricts a release", () => {
  const decisions: Policy["decisions"] = {
    fallback: "hold",
    rules: [
      { id: "stop", when: { critical: "worse" }, then: "halt" },
      { id: "staff", when: { any: "worse" }, then: "restrict" },
      { id: "pass", when: { all: "ok" }, then: "advance" },
    ],
  }

  function judged(critical: boolean, more: Partial<Policy> = {}) {
    const policy = oneRegion(
      { decisions, ...more },
      { sticky: { by: "cookie", name: "user" }, first: ["anna"] },
    )
    const world = served(policy)
    world.push("b2", policy)
    world.settle()
    world.evaluate([verdict("worse", critical)])
    world.settle()
    return world
  }

  const routing = (world: CoreWorld) => [world.region("prod")?.weights, world.routes()[0]?.first?.pool]

  it("leaves it to the first users, until an operator resumes it", () => {
    const world = judged(false)
    expect(routing(world)).toEqual([{ 1: 100 }, "r2"])
    const { action } = statusOf({ app: world.state, conditions: [], at: world.now })
    expect(action).toContain("from the users in sticky.first")
    expect(action).not.toContain("Traffic is safe")
    unlockAll(world)
    world.dispatch({ type: "resume", rollout: 2, reason: "they like it" })
    world.settle()
    expect(routing(world)).toEqual([{ 1: 75, 2: 25 }, "r2"])
  })

  it("gives way to a row that halts, and to an operator's halt", () => {
    expect(routing(judged(true))).toEqual([{ 1: 100 }, undefined])
    const world = judged(false)
    world.dispatch({ type: "halt", rollout: 2, reason: "not even them" })
    expect(routing(world)).toEqual([{ 1: 100 }, undefined])
  })

  it("waits for a gatekeeper like any halt", () => {
    const world = judged(false, {
      autonomy: { advance: "auto", halt: "manual", rollback: "auto", regions: {} },
    })
    expect(active(world, "prod")?.phase).toMatchObject({ hold: { proposal: "halt", weight: "frozen" } })
    world.dispatch({ type: "approve", rollout: 2, reason: "yes", bound: {} })
    world.settle()
    expect(routing(world)).toEqual([{ 1: 100 }, "r2"])
  })
})
