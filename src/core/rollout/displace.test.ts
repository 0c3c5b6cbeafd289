import { describe, expect, it } from "vitest"
import {
  active,
  newest,
  oneRegion,
  release,
  running,
  served,
  unlockAll,
  weights,
} from "../../testing/core-scenarios.ts"
import { type CoreWorld, regionOf, verdict } from "../../testing/core-world.ts"
import type { Policy } from "../model/policy.ts"
import { statusOf } from "../status/status.ts"

const policy = oneRegion(
  {
    rollback: { irreversible: ["db/drop/**"], scope: "production" },
    processes: [{ name: "worker", start: "node worker.js", size: 1 }],
  },
  { size: 4, holdback: true },
)

const status = (world: CoreWorld) => statusOf({ app: world.state, conditions: [], at: world.now })

/** An irreversible release b2 is halted as rollout 2, after so many good steps. */
function halted(steps = 0, file = policy) {
  const world = served(file)
  world.push("b2", file, ["db/drop/2.sql"])
  world.settle()
  for (let i = 0; i < steps; i++) {
    world.evaluate([verdict("ok", true)])
    world.settle()
  }
  world.evaluate([verdict("worse", true)])
  world.settle()
  expect(active(world, "prod")?.phase).toMatchObject({ hold: { why: "halted", weight: "frozen" } })
  return world
}

/** The same, with a fix whose instances never become healthy. */
function displaced() {
  const world = halted()
  world.faults = { neverHealthy: new Set([world.push("c3", policy)]) }
  unlockAll(world)
  world.settle()
  expect(active(world, "prod")?.phase.name).toBe("provisioning")
  return world
}

const sharesOf = (world: CoreWorld, pool: number, from = 0) =>
  world.events
    .slice(from)
    .flatMap(({ event }) => (event.type === "weights-observed" ? (event.weights[pool] ?? 0) : []))

describe("a halted release that cannot be rolled back", () => {
  it("has a status that names the irreversible change", () => {
    expect(status(halted()).sentence).toContain(
      "It is not rolled back, because b200000 changes db/drop/2.sql",
    )
  })

  it.each([
    [0, 25],
    [1, 50],
    [3, 80],
  ])("hands its users straight to a fix after %i steps", (steps, share) => {
    const world = halted(steps)
    const [from, salt] = [world.events.length, world.routes()[0]?.salt]
    expect(weights(world, "prod")?.[2]).toBe(share)
    const fix = world.push("c3", policy)
    unlockAll(world)
    world.settle()
    expect(weights(world, "prod")).toEqual({ 1: 100 - share, 3: share })
    expect(world.routes()[0]?.salt).toBe(salt)
    world.allTheWay()
    expect(world.stableRelease("prod")).toBe(fix)
    expect(Math.max(...sharesOf(world, 2, from))).toBe(0)
    expect(Math.max(...sharesOf(world, 1, from))).toBe(100 - share)
    expect(running(world).filter((one) => one.endsWith("b2"))).toEqual([])
  })

  it("is replaced by a hotfix too, which needs no approval of the bad release", () => {
    const world = halted()
    const fix = world.push("c3", policy)
    world.settle()
    unlockAll(world)
    expect(
      world.dispatch({ type: "deploy", commit: fix, reason: "fix", hotfix: true }).refused,
    ).toBeUndefined()
    world.allTheWay()
    expect(world.stableRelease("prod")).toBe(fix)
    expect(Math.max(...sharesOf(world, 2))).toBe(25)
  })

  it("keeps its share, its size and its workers while the fix starts", () => {
    const world = displaced()
    expect(weights(world, "prod")).toEqual({ 1: 75, 2: 25 })
    expect(running(world).filter((one) => !one.startsWith("web a1"))).toEqual([
      "web b2",
      "web c3",
      "worker b2",
    ])
    expect(status(world).action).toContain(
      "b200000 keeps 25% of the traffic in prod until c300000 takes it over",
    )
  })

  it("is halted again when the fix fails before it has traffic, until the next one", () => {
    const world = displaced()
    world.now += 300_000
    world.settle()
    expect(newest(world, "prod").phase.name).toBe("failed")
    expect(active(world, "prod")).toMatchObject({ number: 2, phase: { hold: { why: "halted" } } })
    expect(weights(world, "prod")).toEqual({ 1: 75, 2: 25 })
    world.dispatch({ type: "lock", region: undefined, reason: "investigating" })
    expect(status(world).action).not.toContain("Traffic is safe")
    unlockAll(world)
    const fix = world.push("d4", policy)
    world.allTheWay()
    expect(world.stableRelease("prod")).toBe(fix)
    expect(Math.max(...sharesOf(world, 2))).toBe(25)
  })

  it.each([{ type: "rollback", rollout: 2 }, { type: "rollback-app" }] as const)(
    "still returns its users on an operator's $type",
    (command) => {
      const world = displaced()
      expect(world.dispatch({ ...command, reason: "the old one works" }).refused).toBeUndefined()
      world.settle()
      expect(weights(world, "prod")).toEqual({ 1: 100 })
      expect(running(world).filter((one) => one.endsWith("b2"))).toEqual([])
      expect(world.state.locks).toHaveLength(1)
    },
  )
})

describe("a lock with the scope production", () => {
  const file: Policy = {
    ...policy,
    regions: [regionOf("sandbox", {}), ...policy.regions],
    lock: { on: ["halt", "rollback"], scope: "production", preventiveAction: false },
  }

  it("lets a fix pass the sandbox, and holds it before production", () => {
    const world = halted(0, file)
    expect(status(world).action).toContain("A fix that you push is tested in sandbox now")
    const fix = world.push("c3", file)
    world.settle()
    expect(world.stableRelease("sandbox")).toBe(fix)
    expect(active(world, "prod")?.release).not.toBe(fix)
    expect(status(world)).toMatchObject({
      name: "Locked",
      action: expect.stringContaining("c300000 has passed sandbox, and continues once the lock is released"),
    })
    unlockAll(world)
    world.allTheWay()
    expect(world.stableRelease("prod")).toBe(fix)
  })

  it("does not call the target of a rollback a fix that waits for the lock", () => {
    const world = served(file)
    release(world, "b2", file)
    release(world, "c3", file)
    world.dispatch({ type: "rollback-app", to: "a100000", reason: "both are bad" })
    world.allTheWay()
    expect(world.stableRelease("sandbox")).toBe(world.stableRelease("prod"))
    expect(status(world).action).toContain("A fix that you push is tested in sandbox now")
  })
})
