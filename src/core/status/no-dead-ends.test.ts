import { describe, expect, it } from "vitest"
import { active, atGate, atProd3, newest, served } from "../../testing/core-scenarios.ts"
import { CoreWorld, papiPolicy, verdict } from "../../testing/core-world.ts"
import type { RegionPolicy } from "../model/policy.ts"
import { leftOver } from "../operations/remove.ts"
import { standstills } from "./operator-actions.ts"

const whole = papiPolicy()
/** One region with users, and no gate. */
const production: RegionPolicy = { ...(whole.regions[2] as RegionPolicy), gate: undefined }
const simple = papiPolicy({ regions: [production] })

/** A first release that has all the users of its region, and is watched. */
function firstRelease(): CoreWorld {
  const world = new CoreWorld()
  world.push("a1", simple)
  world.settle()
  expect(newest(world, "prod3").phase.name).toBe("baking")
  return world
}

const set = (key: string, text: string) =>
  ({
    type: "configure",
    changes: [{ key, region: undefined, value: { plain: text } }],
    reason: "needed",
  }) as const

describe("a first release", () => {
  it("that fails can be rolled back manually, and a fix follows", () => {
    const world = firstRelease()
    const { number } = newest(world, "prod3")
    expect(
      world.dispatch({ type: "rollback", rollout: number, reason: "half of it fails" }).refused,
    ).toBeUndefined()
    world.settle()
    expect(world.state.rollouts[number]?.phase.name).toBe("rolled-back")
    expect(world.state.regions[0]?.weights).toEqual({})
    world.dispatch({ type: "unlock", lock: 1, reason: "fixed", preventive: undefined })
    world.push("b2", simple)
    world.settle()
    expect(newest(world, "prod3").phase.name).toBe("baking")
  })

  it("that is halted and reviewed keeps its traffic until the fix is live", () => {
    const world = firstRelease()
    const { number } = newest(world, "prod3")
    world.dispatch({ type: "halt", rollout: number, reason: "half of it fails" })
    const fix = world.push("b2", simple)
    world.settle()
    expect(active(world, "prod3")?.number).toBe(number)
    world.dispatch({ type: "unlock", lock: 1, reason: "a fix is there", preventive: undefined })
    world.settle()
    expect(active(world, "prod3")?.release).toBe(fix)
    expect(world.state.regions[0]?.stable).toBe(number)
    expect(world.events.some(({ event }) => event.type === "rollout-succeeded" && event.stopgap)).toBe(true)
  })

  it("that lacked a value is retried once it is set", () => {
    const world = new CoreWorld("papi", { failingTests: new Set(["a1".padEnd(40, "0")]) })
    const commit = world.push("a1", simple)
    world.settle()
    expect(newest(world, "prod3").phase.name).toBe("failed")
    expect(world.dispatch(set("DATABASE_URL", "postgres://db")).refused).toBeUndefined()
    world.settle()
    expect(newest(world, "prod3")).toMatchObject({ release: `${commit}.c1`, phase: { name: "baking" } })
  })
})

it("an unhealthy release reports its probe result and its crash", () => {
  const commit = "a1".padEnd(40, "0")
  const world = new CoreWorld("papi", { neverHealthy: new Set([commit]) })
  world.push("a1", simple)
  for (let i = 0; i < 10; i++) world.turn(60_000)
  expect(newest(world, "prod3").phase).toMatchObject({
    because: expect.stringMatching(/instances became healthy before the deadline: \/healthz answers 404$/),
  })
  const other = new CoreWorld("papi", { neverHealthy: new Set([commit]) })
  other.push("a1", simple)
  for (let i = 0; i < 8; i++) {
    for (const { id } of Object.values(other.state.regions[0]?.instances ?? {})) other.crash(id)
    other.turn()
  }
  expect(newest(other, "prod3").phase).toMatchObject({
    because: "its instances crashed 3 times before they were healthy: ended with exit code 1",
  })
})

it("a rollout that never receives traffic yields to a newer release", () => {
  const world = served(simple)
  const stuck = world.push("b2", simple)
  // The port is in use, so no router ever confirms the weight.
  for (let i = 0; i < 100; i++) {
    world.now += 10_000
    const { instances = {}, weights = {} } = world.state.regions[0] ?? {}
    for (const effect of world.wants()) {
      if (effect.kind !== "run-job") continue
      const outcome =
        effect.job.kind === "build"
          ? ({ kind: "built", digest: "sha256:2", bytes: 1 } as const)
          : ({ kind: "passed" } as const)
      world.dispatch({ type: "job-ended", job: effect.job.id, outcome }, "immunity")
    }
    const routes = { "papi/prod3": Object.fromEntries(Object.entries(weights).map(([r, w]) => [`r${r}`, w])) }
    const ready = Object.values(instances).map(({ id }) => ({
      instance: id,
      state: "ready",
      address: "127.0.0.1:1",
      exit: undefined,
      differences: [],
    }))
    world.dispatch(
      { type: "observed", servers: [{ server: "local", instances: ready as never, routes, released: [] }] },
      "immunity",
    )
  }
  expect(active(world, "prod3")).toMatchObject({ release: stuck, phase: { name: "shifting" } })
  world.push("c3", simple)
  world.settle()
  expect(Object.values(world.state.rollouts).find(({ release }) => release === stuck)?.phase).toMatchObject({
    name: "cancelled",
    because: "superseded by a newer release",
  })
})

it("a halted rollout yields to a newer release once unlocked", () => {
  const { world, rollout } = atProd3()
  const { number } = rollout()
  world.dispatch({ type: "halt", rollout: number, reason: "it looks odd" })
  const fix = world.push("c3", papiPolicy())
  for (let i = 0; i < 4; i++) {
    world.settle()
    world.evaluate([verdict("ok", true)])
  }
  expect(active(world, "prod3")?.number).toBe(number)
  world.dispatch({ type: "unlock", lock: 1, reason: "seen", preventive: undefined })
  world.allTheWay()
  expect(world.state.rollouts[number]?.phase.name).toBe("cancelled")
  expect(world.state.rollouts[world.state.regions[2]?.stable ?? 0]?.release).toBe(fix)
})

describe("a quarantined release", () => {
  it("does not return through a change of the configuration", () => {
    const { world, commit, rollout } = atProd3()
    world.dispatch(set("LOG", "debug"))
    world.evaluate([verdict("worse", true)])
    world.settle()
    expect(rollout().phase.name).toBe("rolled-back")
    world.dispatch({ type: "unlock", lock: 1, reason: "seen", preventive: undefined })
    world.allTheWay()
    const inProduction = world.state.rollouts[world.state.regions[2]?.stable ?? 0]?.release
    expect(inProduction).not.toContain(commit)
  })

  it("is replaced in a sandbox by the last good release after review", () => {
    const { world, commit } = atProd3()
    const serves = () => world.state.rollouts[world.state.regions[0]?.stable ?? 0]?.release
    const good = world.state.rollouts[world.state.regions[2]?.stable ?? 0]?.release
    world.evaluate([verdict("worse", true)])
    world.settle()
    expect(serves()).toBe(commit)
    world.dispatch({ type: "unlock", lock: 1, reason: "seen", preventive: undefined })
    world.settle()
    expect(serves()).toBe(good)
  })

  it("is retried with the current configuration", () => {
    const { world, commit, rollout } = atProd3()
    const { number } = rollout()
    world.evaluate([verdict("worse", true)])
    world.settle()
    world.dispatch({ type: "unlock", lock: 1, reason: "it lacked a value", preventive: undefined })
    world.dispatch(set("PARTNER", "https://partner"))
    world.settle()
    expect(
      world.dispatch({ type: "retry", rollout: number, reason: "it has its value now" }).refused,
    ).toBeUndefined()
    expect(newest(world, "prod3").release).toBe(`${commit}.c1`)
  })
})

it("a region deleted from immunity.yaml runs until an operator removes it", () => {
  const world = served()
  const remove = { type: "remove-region", region: "prod4", reason: "unused" } as const
  expect(world.dispatch(remove).refused?.message).toMatch(/prod4/)
  world.push("b2", papiPolicy({ regions: papiPolicy().regions.filter(({ name }) => name !== "prod4") }))
  world.allTheWay()
  expect(leftOver(world.state).map(({ name }) => name)).toEqual(["prod4"])
  expect(world.dispatch(remove).refused).toBeUndefined()
  world.settle()
  expect(world.state.regions.map(({ name }) => name)).toEqual(["sandbox1", "sandbox2", "prod3"])
})

it("a gate that excludes the author rejects anonymous approval", () => {
  const gated = papiPolicy({ regions: [{ ...production, gate: { expires: 86_400_000, notAuthor: true } }] })
  const world = new CoreWorld()
  world.push("a1", gated)
  world.settle()
  const approve = {
    type: "approve",
    rollout: newest(world, "prod3").number,
    reason: "fine",
    bound: {},
  } as const
  expect(world.dispatch(approve, "operator").refused?.message).toMatch(
    /identify yourself: set IMMUNITY_ACTOR/,
  )
  expect(world.dispatch(approve, "Ana").refused?.message).toMatch(/ask another approver/)
  expect(world.dispatch(approve, "Mira").refused).toBeUndefined()
})

it("every state that needs an operator suggests a valid command", () => {
  const paused = served()
  paused.dispatch({ type: "pause", reason: "the database moves" })
  const locked = atProd3().world
  locked.evaluate([verdict("worse", true)])
  const awaitingApproval = atGate().world
  const halted = firstRelease()
  halted.dispatch({ type: "halt", rollout: 1, reason: "odd" })
  for (const world of [paused, locked, awaitingApproval, halted]) {
    const found = standstills(world.state, world.now)
    expect(found.length).toBeGreaterThan(0)
    for (const { what, commands } of found) expect(commands, what).not.toHaveLength(0)
  }
})
