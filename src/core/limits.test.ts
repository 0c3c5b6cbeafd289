import { describe, expect, it } from "vitest"
import { active, atProd3, oneRegion, served, weights } from "../testing/core-scenarios.ts"
import { CoreWorld, papiPolicy, verdict } from "../testing/core-world.ts"

const worse = verdict("worse", true)
const full = { nothingNew: "the disk of the store has 3 MiB left" }
const spent = { noAutomaticRollback: "3 automatic rollbacks in ten minutes over all applications" }

describe("on a full disk", () => {
  it("no commit is built until there is space, even on request", () => {
    const world = new CoreWorld()
    world.limits = full
    const commit = world.push("a1", papiPolicy())
    world.settle()
    expect(world.state.commits[0]?.state.name).toBe("waiting")
    const { refused } = world.dispatch({ type: "deploy", commit, reason: "now" })
    expect(refused).toEqual({ code: "no-room", message: full.nothingNew })
    world.limits = {}
    world.allTheWay()
    expect(world.state.regions.every((region) => region.stable !== undefined)).toBe(true)
  })

  it("a regression is still rolled back automatically", () => {
    const { world, rollout } = atProd3()
    world.limits = full
    world.evaluate([worse])
    expect(rollout().phase.name).toBe("aborting")
  })
})

describe("when the budget of automatic rollbacks is spent", () => {
  it("traffic returns to the old release without lock or quarantine, pending a decision", () => {
    const { world, rollout, commit } = atProd3()
    world.limits = spent
    world.evaluate([worse])
    world.settle()
    const { phase } = rollout()
    expect(phase).toMatchObject({ name: "holding", hold: { why: "proposal", proposal: "rollback" } })
    expect(phase.name === "holding" && phase.hold.because).toContain(spent.noAutomaticRollback)
    expect(weights(world, "prod3")?.[rollout().number] ?? 0).toBe(0)
    expect(world.state.locks).toEqual([])
    expect(world.state.quarantine[commit]).toBeUndefined()
  })

  it("a release that fails during its bake loses its traffic, and a late evaluation does not return it", () => {
    const world = served(oneRegion())
    world.push("b2", oneRegion())
    world.settle()
    world.evaluate([verdict("ok", true)])
    world.settle()
    expect(active(world, "prod")?.phase.name).toBe("baking")
    world.limits = spent
    world.evaluate([worse])
    world.settle()
    expect(weights(world, "prod")).toEqual({ 1: 100 })
    const late = { rollout: 2, stage: "baking", observed: 1, evidence: "late" } as const
    world.dispatch({ type: "evaluated", ...late, verdicts: [], sourceBroken: true })
    world.settle()
    expect(weights(world, "prod")).toEqual({ 1: 100 })
  })

  it("an inconclusive release that leans towards worse loses its traffic", () => {
    const { world, rollout } = atProd3()
    world.limits = spent
    for (const observed of [300_000, 600_000])
      world.evaluate([verdict("unsure", true, { logEvidence: 3.1 })], observed)
    expect(rollout().phase).toMatchObject({ name: "holding", hold: { why: "unsure", weight: "zero" } })
  })

  it("a release that also serves another production region is rolled back in both", () => {
    const { world } = atProd3()
    for (let i = 0; i < 10 && active(world, "prod4")?.phase.name !== "shifting"; i++) {
      world.evaluate([verdict("ok", true)])
      world.settle()
    }
    world.limits = spent
    world.evaluate([worse])
    world.settle()
    for (const region of ["prod3", "prod4"]) expect(world.stableRelease(region)).toMatch(/^a1/)
  })

  it("an operator can still roll back immediately", () => {
    const { world, rollout } = atProd3()
    world.limits = spent
    world.evaluate([worse])
    expect(
      world.dispatch({ type: "rollback", rollout: rollout().number, reason: "it is bad" }).refused,
    ).toBeUndefined()
    expect(rollout().phase.name).toBe("aborting")
    expect(world.state.automaticRollbacks).toEqual([])
  })

  it("the rollback proceeds automatically when the budget allows", () => {
    const { world, rollout } = atProd3()
    world.limits = spent
    world.evaluate([worse])
    world.settle()
    world.limits = {}
    world.turn()
    expect(["aborting", "rolling-back", "rolled-back"]).toContain(rollout().phase.name)
    expect(world.state.locks).toHaveLength(1)
  })
})

it("a rollout keeps the probability of a false alarm that the server's budget left it", () => {
  const world = new CoreWorld()
  world.push("a1", papiPolicy())
  world.allTheWay()
  world.limits = { alpha: 0.001 }
  world.push("b2", papiPolicy())
  world.settle()
  world.limits = {}
  expect(world.measures()[0]?.alpha).toBe(0.001)
})

describe("an irreversible release", () => {
  const policy = papiPolicy({ rollback: { irreversible: ["db/migrate/**"], scope: "production" } })

  it("stays where it is when a later step fails: halted, locked, fix forward", () => {
    const { world, rollout } = atProd3(policy, ["db/migrate/1.sql"])
    const { number } = rollout()
    for (let crash = 0; crash < 4; crash++) world.evaluate([worse])
    expect(rollout().phase).toMatchObject({ name: "holding", hold: { why: "halted", weight: "frozen" } })
    expect(world.state.locks.map((lock) => lock.rollout)).toEqual([number])
    expect(world.state.automaticRollbacks).toEqual([])
  })

  it("can be rolled back manually", () => {
    const { world, rollout } = atProd3(policy, ["db/migrate/1.sql"])
    world.dispatch({
      type: "rollback",
      rollout: rollout().number,
      reason: "the migration was undone by hand",
    })
    expect(rollout().phase.name).toBe("aborting")
  })

  it("stays live in one region when it fails in the next", () => {
    const { world } = atProd3(policy, ["db/migrate/1.sql"])
    for (let i = 0; i < 40 && active(world, "prod4")?.phase.name !== "shifting"; i++) {
      world.evaluate([verdict("ok", true)])
      world.settle()
      world.approveAll()
    }
    const prod3 = world.region("prod3")
    const there = world.state.rollouts[prod3?.stable ?? 0]
    world.evaluate([worse])
    expect(there?.release).toBe(active(world, "prod4")?.release)
    expect(world.state.rollouts[there?.number ?? 0]?.phase.name).toBe("succeeded")
  })
})
