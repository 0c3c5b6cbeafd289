import { describe, expect, it } from "vitest"
import { active, oneRegion, release, served } from "../../testing/core-scenarios.ts"
import { type CoreWorld, verdict } from "../../testing/core-world.ts"
import type { RegionPolicy } from "../model/policy.ts"
import type { Symptom } from "../model/symptom.ts"
import { crashCount } from "../state/crashes.ts"
import { statusOf } from "../status/status.ts"
import type { Condition } from "./condition.ts"
import { serverFaultsAmong } from "./server-fault.ts"

const minute = 60_000
const fullDisk: Condition = {
  kind: "disk-exhausted",
  server: "local",
  message: "the disk of server local is full",
}
const overload: Condition = {
  kind: "server-overloaded",
  server: "local",
  message: "server local is overloaded",
}
const failing: Condition = { kind: "requests-failing", region: "prod", message: "158 of 247 failed" }

const policyWith = (region: Partial<RegionPolicy> = {}) =>
  oneRegion(
    { signals: { enabled: [], history: true, accept: [] }, keepFor: 60 * minute },
    { watch: 720 * minute, ...region },
  )

function promoted(): CoreWorld {
  const world = served(policyWith())
  release(world, "b2", policyWith())
  return world
}

const instancesOf = (world: CoreWorld, pool: number) =>
  world.instances("prod").filter((one) => one.pool === pool && !one.retired)

function reportErrors(world: CoreWorld): void {
  const symptom: Symptom = {
    kind: "errors",
    limit: 0.1,
    rate: 0.6,
    window: minute,
    since: world.now,
    because: "60% of its requests fail",
  }
  const since = world.state.rollouts[2]?.suspicion?.since
  world.dispatch({ type: "assessed", rollout: 2, since, assessment: { symptom, trend: "worse" } })
}

function statusWith(world: CoreWorld, ...conditions: readonly Condition[]): string {
  const { name, sentence, action } = statusOf({ app: world.state, conditions, at: world.now })
  return `${name}: ${sentence} ${action}`
}

describe("on a full disk", () => {
  it("the status names the disk first, and advises no rollback", () => {
    const world = promoted()
    world.limits = { serverFaults: serverFaultsAmong([fullDisk]) }
    reportErrors(world)
    const status = statusWith(world, failing, fullDisk)
    expect(status).toMatch(/^Disk full: The disk of server local is full/)
    expect(status).not.toMatch(/immunity rollback|unaffected/)
  })

  it("errors start an experiment only once there is space again", () => {
    const world = promoted()
    world.limits = { serverFaults: serverFaultsAmong([fullDisk]) }
    reportErrors(world)
    expect(world.state.rollouts[2]?.suspicion).toMatchObject({ step: "reported", cause: "unknown" })
    world.limits = {}
    reportErrors(world)
    expect(world.state.rollouts[2]?.suspicion?.step).toBe("comparison")
  })

  it("a crash loop does not count against the release", () => {
    const world = promoted()
    world.limits = { serverFaults: serverFaultsAmong([fullDisk]) }
    for (let turn = 0; turn < 60; turn++) {
      for (const { id } of instancesOf(world, 2)) world.crash(id)
      world.turn(5_000)
    }
    expect([crashCount(world.state.rollouts[2]), world.state.locks]).toEqual([0, []])
  })

  it("a rollout that serves alone is suspended, and analyzed again afterwards", () => {
    const policy = policyWith({ strategy: "recreate", size: 1 })
    const world = served(policy)
    world.push("b2", policy)
    world.settle()
    world.limits = { serverFaults: serverFaultsAmong([fullDisk]) }
    world.turn()
    world.evaluate([verdict("worse", true)])
    expect(active(world, "prod")?.phase).toMatchObject({ hold: { because: fullDisk.message } })
    world.limits = {}
    world.allTheWay()
    expect(world.state.rollouts[2]?.phase.name).toBe("succeeded")
  })
})

it("a release that starts too slowly on an overloaded server gets another deadline", () => {
  const world = served(policyWith())
  world.faults = { neverHealthy: new Set([world.push("b2", policyWith())]) }
  world.settle()
  world.limits = { serverFaults: serverFaultsAmong([overload]) }
  world.turn(6 * minute)
  expect(active(world, "prod")?.phase.name).toBe("provisioning")
  world.limits = {}
  world.turn(6 * minute)
  expect(world.state.quarantine).not.toEqual({})
})

it("a rollout that loses its only instance is held until another one serves", () => {
  const policy = policyWith({ strategy: "recreate", size: 1 })
  const world = served(policy)
  world.push("b2", policy)
  world.settle()
  for (const { id } of instancesOf(world, 2)) world.lose(id)
  world.observe()
  expect(active(world, "prod")?.phase.name).toBe("holding")
  world.settle()
  expect(active(world, "prod")?.phase.name).toBe("baking")
})

it("the loss of an instance explains failed requests for two minutes", () => {
  const world = promoted()
  for (const { id } of instancesOf(world, 2)) world.lose(id)
  world.observe()
  world.settle()
  expect(statusWith(world, failing)).toMatch(
    /does not count against the release, because an instance has just been lost/,
  )
  expect(statusWith(world, failing)).not.toContain("immunity rollback")
  world.turn(2 * minute)
  expect(statusWith(world, failing)).toContain("immunity rollback")
})
