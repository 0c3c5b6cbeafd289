import { describe, expect, it } from "vitest"
import { atProd3, newest, served, weights } from "../testing/core-scenarios.ts"
import { CoreWorld, papiPolicy, verdict } from "../testing/core-world.ts"
import { crashCount } from "./state/crashes.ts"

const ok = verdict("ok", true)
const worse = verdict("worse", true)

describe("a good commit", () => {
  it("is promoted through every region in order", () => {
    const { state } = served()
    expect(state.regions.map((region) => state.rollouts[region.stable ?? 0]?.phase.name)).toEqual(
      Array(4).fill("succeeded"),
    )
  })

  it("shares the route with the old one before it gets everything, and the old pool is kept", () => {
    const { world, rollout } = atProd3()
    expect(weights(world, "prod3")).toEqual({ [rollout().number]: 25, [rollout().from ?? 0]: 75 })
    world.allTheWay()
    const region = world.region("prod3")
    expect(region?.kept).toHaveLength(1)
    expect(Object.values(region?.instances ?? {}).filter((instance) => !instance.retired)).toHaveLength(2)
  })

  it("is overtaken by a newer one while it waits", () => {
    const world = new CoreWorld()
    world.push("a1", papiPolicy())
    const second = world.push("b2", papiPolicy())
    const third = world.push("c3", papiPolicy())
    const states = Object.fromEntries(world.state.commits.map((commit) => [commit.id, commit.state.name]))
    expect(states[second]).toBe("superseded")
    expect(states[third]).toBe("waiting")
  })
})

describe("a release that is worse", () => {
  it("is rolled back, quarantined and locked in one decision", () => {
    const { world, commit } = atProd3()
    const events = world.evaluate([worse]).map((event) => event.type)
    expect(events.slice(0, 4)).toEqual(["evaluated", "abort-started", "quarantined", "locked"])
    expect(world.state.quarantine[commit]).toBeDefined()
    world.settle()
    expect(newest(world, "prod3").phase.name).toBe("rolled-back")
    expect(weights(world, "prod3")).toEqual({ [newest(world, "prod3").from ?? 0]: 100 })
  })

  it("keeps its instances until the router acknowledged weight 0, and ends them only when they are released", () => {
    const { world, rollout } = atProd3()
    const pool = rollout().number
    world.evaluate([worse])
    const mine = () => world.instances("prod3").filter((i) => i.pool === pool)
    expect(mine().every((instance) => !instance.retired)).toBe(true)
    expect(world.wants().some((effect) => effect.kind === "stop-instance")).toBe(false)
    world.settle()
    expect(mine()).toEqual([])
  })

  it("is only halted, at weight 0, when the metric is not critical", () => {
    const { world, rollout } = atProd3()
    world.evaluate([ok, verdict("worse", false)])
    world.settle()
    expect(rollout().phase).toMatchObject({ name: "holding", hold: { why: "halted" } })
    expect(weights(world, "prod3")?.[rollout().number]).toBeUndefined()
    expect(world.state.locks).toHaveLength(1)
  })

  it("fails without a lock before it has traffic, and is retried only manually", () => {
    const world = served()
    const commit = "b2".padEnd(40, "0")
    world.faults = { failingTests: new Set([commit]) }
    world.push("b2", papiPolicy())
    world.settle()
    expect(newest(world, "sandbox1").phase.name).toBe("failed")
    expect(world.state.locks).toEqual([])
    world.settle()
    const failed = newest(world, "sandbox1")
    world.faults = {}
    expect(
      world.dispatch({ type: "retry", rollout: failed.number, reason: "the test was flaky" }).refused,
    ).toBeUndefined()
    expect(newest(world, "sandbox1")).toMatchObject({ attempt: 2 })
  })

  it("that never gets healthy is a named outcome at the deadline", () => {
    const world = served()
    world.faults = { neverHealthy: new Set(["b2".padEnd(40, "0")]) }
    world.push("b2", papiPolicy())
    world.settle()
    world.turn(400_000)
    world.settle()
    expect(newest(world, "sandbox1").phase).toMatchObject({
      name: "failed",
      because: "only 0 of 1 instances became healthy before the deadline: /healthz answers 404",
    })
  })
})

describe("missing measurements", () => {
  it("returns the traffic after a timeout, without failing the release", () => {
    const { world, rollout } = atProd3()
    world.evaluate([verdict("nodata", true)], 0, true)
    world.turn(700_000)
    world.settle()
    expect(rollout().phase).toMatchObject({ name: "holding", hold: { weight: "zero" } })
    expect(weights(world, "prod3")?.[rollout().number]).toBeUndefined()
    expect(world.state.locks).toEqual([])
    expect(world.state.quarantine).toEqual({})
  })
})

describe("operators", () => {
  it("need a reason to unlock; a lock blocks rollouts but never rollbacks", () => {
    const { world, rollout } = atProd3()
    world.dispatch({ type: "lock", region: undefined, reason: "an incident" })
    world.evaluate([ok])
    expect(rollout().phase).toMatchObject({ name: "holding", hold: { why: "locked" } })
    expect(
      world.dispatch({ type: "unlock", lock: 1, reason: " ", preventive: undefined }).refused?.code,
    ).toBe("reason-missing")
    expect(
      world.dispatch({ type: "rollback", rollout: rollout().number, reason: "to be sure" }).refused,
    ).toBeUndefined()
    world.settle()
    expect(newest(world, "prod3").phase.name).toBe("rolled-back")
    world.push("c3", papiPolicy())
    world.settle()
    expect(newest(world, "sandbox1").phase.name).toBe("queued")
  })

  it("take a succeeded release back to the kept pool", () => {
    const { world, rollout } = atProd3()
    const { number, from } = rollout()
    world.allTheWay()
    expect(
      world.dispatch({ type: "rollback", rollout: number, reason: "customers complain" }).refused,
    ).toBeUndefined()
    world.settle()
    expect(world.state.rollouts[number]?.phase.name).toBe("rolled-back")
    expect(world.region("prod3")?.stable).toBe(from)
  })

  it("must approve an action when autonomy is manual", () => {
    const { world, rollout } = atProd3(
      papiPolicy({ autonomy: { advance: "auto", halt: "auto", rollback: "manual", regions: {} } }),
    )
    world.evaluate([worse])
    expect(rollout().phase).toMatchObject({ name: "holding", hold: { proposal: "rollback" } })
    world.dispatch({ type: "approve", rollout: rollout().number, reason: "yes", bound: {} })
    world.settle()
    expect(newest(world, "prod3").phase.name).toBe("rolled-back")
  })

  it("can approve a rollback that a later evaluation has reconfirmed", () => {
    const { world, rollout } = atProd3(
      papiPolicy({ autonomy: { advance: "auto", halt: "auto", rollback: "manual", regions: {} } }),
    )
    world.evaluate([worse])
    const bound = { evidence: "an earlier look" }
    const given = world.dispatch({ type: "approve", rollout: rollout().number, reason: "yes", bound })
    expect(given.refused).toBeUndefined()
  })
})

describe("instances", () => {
  it("that crash are replaced by fresh ones and counted", () => {
    const { world, rollout } = atProd3()
    const victim = world.instances("prod3").find((i) => i.pool === rollout().number)
    world.crash(victim?.id ?? "")
    world.settle()
    expect(crashCount(rollout())).toBe(1)
    const ids = Object.keys(world.region("prod3")?.instances ?? {})
    expect(ids).not.toContain(victim?.id)
    expect(weights(world, "prod3")?.[rollout().number]).toBe(25)
  })

  it("that were modified are reported once and kept with drift: report", () => {
    const world = served({ ...papiPolicy(), drift: "report" })
    const prod3 = () => world.instances("prod3")
    const victim = prod3()[0]?.id ?? ""
    world.modify(victim)
    world.observe()
    world.settle()
    world.observe()
    expect(prod3()).toMatchObject([{ id: victim, reported: true, condemned: undefined, retired: undefined }])
    const recorded = world.events.map(({ event }) => event).filter(({ type }) => type === "instance-modified")
    expect(recorded).toMatchObject([{ instance: victim, stays: true }])
  })
})
