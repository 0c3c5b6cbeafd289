import { describe, expect, it } from "vitest"
import { active, atProd3, newest, served } from "../testing/core-scenarios.ts"
import { CoreWorld, papiPolicy, verdict } from "../testing/core-world.ts"

const ok = verdict("ok", true)
const worse = verdict("worse", true)

/** A first release at 100% of prod3, with no rollback target. */
function firstInProd3(): CoreWorld {
  const world = new CoreWorld()
  world.push("a1", papiPolicy())
  for (let i = 0; i < 20 && active(world, "prod3")?.phase.name !== "baking"; i++) {
    world.settle()
    world.approveAll()
    if (active(world, "prod3")?.phase.name !== "baking") world.evaluate([ok])
  }
  return world
}

describe("a bad release without a rollback target", () => {
  it("can be accepted, so that a fix can follow", () => {
    const world = firstInProd3()
    world.evaluate([worse])
    const held = newest(world, "prod3")
    expect(held.phase).toMatchObject({ name: "holding", hold: { why: "halted", proposal: "advance" } })
    world.dispatch({ type: "unlock", lock: 1, reason: "the fix is on its way", preventive: undefined })
    expect(
      world.dispatch({ type: "approve", rollout: held.number, reason: "nothing better is there", bound: {} })
        .refused,
    ).toBeUndefined()
    expect(newest(world, "prod3").phase.name).toBe("succeeded")
    const fix = world.push("b2", papiPolicy())
    world.allTheWay()
    const prod3 = world.region("prod3")
    expect(world.state.rollouts[prod3?.stable ?? 0]?.release).toBe(fix)
  })

  it("is not locked again by the next evaluation after an unlock", () => {
    const world = firstInProd3()
    world.evaluate([worse])
    world.dispatch({ type: "unlock", lock: 1, reason: "I am on it", preventive: undefined })
    world.evaluate([worse])
    expect(world.state.locks).toEqual([])
  })
})

describe("a bake", () => {
  it("does not end while a failing probe gives the traffic back to the old pool", () => {
    const { world, rollout } = atProd3()
    for (let i = 0; i < 5 && rollout().phase.name !== "baking"; i++) {
      world.evaluate([ok])
      world.settle()
    }
    expect(rollout().phase.name).toBe("baking")
    const { number } = rollout()
    const mine = world.state.regions
      .flatMap((region) => Object.values(region.instances))
      .filter(({ pool }) => pool === number)
    for (const { id } of mine) world.fail(id)
    world.turns(2)
    world.evaluate([ok])
    expect(world.state.rollouts[number]?.phase.name).toBe("baking")
    for (const { id } of mine) world.recover(id)
    world.turns(3)
    world.evaluate([ok])
    expect(world.state.rollouts[number]?.phase.name).toBe("succeeded")
  })
})

describe("an instance", () => {
  it("that was lost before it became healthy is replaced at its deadline", () => {
    const { world, rollout } = atProd3()
    const prod3 = () => world.instances("prod3")
    const { number } = rollout()
    const first = prod3().find(({ pool }) => pool === number)?.id ?? ""
    world.faults = { neverHealthy: new Set([rollout().release]) }
    world.crash(first)
    world.turns(3)
    const lost = prod3().find(({ pool }) => pool === number)?.id ?? ""
    expect(lost).not.toBe(first)
    world.faults = {}
    world.turns(2)
    expect(prod3().find(({ id }) => id === lost)?.state).toBe("starting")
    world.turn(300_000)
    world.turns(3)
    const fresh = prod3().find(({ pool }) => pool === number)
    expect(fresh).toMatchObject({ state: "ready" })
    expect(fresh?.id).not.toBe(lost)
  })
})

describe("a test", () => {
  it("waits while no instance can respond", () => {
    const world = new CoreWorld()
    world.push("a1", papiPolicy())
    const testing = () =>
      world.wants().some((effect) => effect.kind === "run-job" && effect.job.kind === "test")
    for (let i = 0; i < 20 && !testing(); i++) world.turn()
    expect(testing()).toBe(true)
    const [id = ""] = world.state.regions.flatMap((region) => Object.keys(region.instances))
    world.fail(id)
    world.observe()
    expect(testing()).toBe(false)
    world.recover(id)
    world.observe()
    expect(testing()).toBe(true)
  })
})

describe("under the kill switch", () => {
  it("starts no waiting rollout until the switch is lifted", () => {
    const world = new CoreWorld()
    world.limits = { killed: "the kill switch is set" }
    world.push("a1", papiPolicy())
    world.settle()
    expect(world.state.commits[0]?.state.name).toBe("waiting")
    world.limits = {}
    world.turn()
    world.limits = { killed: "the kill switch is set" }
    world.settle()
    expect(newest(world, "sandbox1").phase.name).toBe("queued")
    world.limits = {}
    world.turn()
    expect(newest(world, "sandbox1").phase.name).toBe("provisioning")
  })
})

describe("a lock", () => {
  it("seed 26356: blocks a region with nothing to mirror without a decision loop", () => {
    const world = new CoreWorld()
    world.push("a1", papiPolicy())
    for (let i = 0; i < 20 && newestIn(world, "sandbox2")?.phase.name !== "verifying"; i++) world.turn()
    expect(newestIn(world, "sandbox2")?.phase.name).toBe("verifying")
    world.dispatch({ type: "lock", region: undefined, reason: "wait" })
    world.turns(5)
    expect(newestIn(world, "sandbox2")?.phase.name).toBe("verifying")
    world.dispatch({
      type: "unlock",
      lock: world.state.locks[0]?.id ?? 0,
      reason: "go",
      preventive: undefined,
    })
    world.settle()
    expect(newestIn(world, "sandbox2")?.phase.name).toBe("succeeded")
  })
})

describe("a rollback", () => {
  it("is not complete while no server responds, because an unconfirmed table may be active", () => {
    const world = served()
    world.push("b2", papiPolicy())
    for (let i = 0; i < 200 && active(world, "prod3")?.phase.name !== "shifting"; i++) {
      world.turn()
      world.approveAll()
      world.evaluate([ok])
    }
    const { number } = newest(world, "prod3")
    const phase = () => world.state.rollouts[number]?.phase.name
    expect(phase()).toBe("shifting")
    // The higher weight is sent, but the response is lost.
    world.dispatch({ type: "rollback", rollout: number, reason: "wrong prices" })
    world.now += 1_100
    world.dispatch({ type: "observed", servers: [], standings: [], letGo: [] }, "immunity")
    expect(phase()).toBe("aborting")
    world.settle()
    expect(phase()).toBe("rolled-back")
  })
})

const newestIn = (world: CoreWorld, region: string) =>
  Object.values(world.state.rollouts).findLast((rollout) => rollout.region === region)
