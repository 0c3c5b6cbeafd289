import { describe, expect, it } from "vitest"
import {
  newest,
  oneRegion,
  release,
  running,
  served,
  setKey,
  unlockAll,
} from "../../testing/core-scenarios.ts"
import { type CoreWorld, papiPolicy, verdict } from "../../testing/core-world.ts"
import type { Command } from "../state/input.ts"

const reason = "test"
const releaseCommand = { command: "migrate", timeout: 3_600_000 }
const policy = oneRegion({ releaseCommand })
const tasks = (world: CoreWorld) =>
  world
    .wants()
    .flatMap((effect) => (effect.kind === "run-job" && effect.job.kind === "task" ? [effect.job.id] : []))
const job = "papi-release-r2-0"

function migrating(changed?: string[], next = policy) {
  const world = served(policy)
  world.faults = { slowTasks: true }
  world.push("b2", next, changed)
  world.settle()
  return world
}

it("runs before any instance, may outlast their deadline, and is not repeated by a retry", () => {
  const world = migrating()
  world.turn(1_000_000)
  expect([tasks(world), running(world)]).toEqual([[job], ["web a1", "web a1"]])
  world.dispatch({ type: "job-ended", job, outcome: { kind: "passed" } })
  world.settle()
  world.evaluate([verdict("worse", true)])
  world.settle()
  unlockAll(world)
  world.dispatch({ type: "retry", rollout: 2, reason })
  world.allTheWay()
  expect(world.stableRelease("prod")).toMatch(/^b2/)
})

it.each([
  ["app.js", 0],
  ["db/migrate/irreversible", 1],
])("stops the rollout of %s when it fails, with %i locks", (path, locks) => {
  const world = migrating([path])
  world.dispatch({ type: "job-ended", job, outcome: { kind: "failed", because: "exit code 1" } })
  world.settle()
  expect(newest(world, "prod").phase).toMatchObject({
    name: "failed",
    because: expect.stringContaining(`immunity logs ${job}`),
  })
  expect(world.state.locks).toHaveLength(locks)
})

it("waits for the command of a rollout that was cancelled", () => {
  const world = migrating()
  world.push("c3", policy)
  world.dispatch({ type: "deploy", commit: "c3", hotfix: true, reason })
  world.turns(100)
  expect(tasks(world)).toEqual([])
  world.dispatch({ type: "job-ended", job, outcome: { kind: "passed" } })
  expect(tasks(world)).toEqual(["papi-release-r3-0"])
})

describe("an operator", () => {
  const isRunning = (world: CoreWorld): boolean => {
    world.settle()
    return world.state.releaseJob?.job === job
  }

  it.each<Command>([
    { type: "rollback", rollout: 2, reason },
    { type: "rollback-app", reason },
    { type: "rollback-app", to: "a100", reason },
  ])("stops it with %j but not with a halt, and a retry runs it again", (command) => {
    const world = migrating()
    world.dispatch({ type: "halt", rollout: 2, reason })
    expect(isRunning(world)).toBe(true)
    world.dispatch(command)
    expect(isRunning(world)).toBe(false)
    expect(world.state.rollouts[2]?.releaseCommand).toMatchObject({ passed: false, stoppedBy: "Mira" })
    unlockAll(world)
    world.dispatch({ type: "retry", rollout: 2, reason })
    expect(tasks(world)).toEqual(["papi-release-r3-0"])
  })

  it("stops it after a hotfix has cancelled its rollout", () => {
    const world = migrating()
    world.push("c3", policy)
    world.dispatch({ type: "deploy", commit: "c3", hotfix: true, reason })
    expect(isRunning(world)).toBe(true)
    expect(world.dispatch({ type: "rollback", rollout: 2, reason }).refused).toBeUndefined()
    world.settle()
    expect(tasks(world)).toEqual(["papi-release-r3-0"])
  })

  it("needs an override to stop one that is not interruptible", () => {
    const world = migrating(
      undefined,
      oneRegion({ releaseCommand: { ...releaseCommand, interruptible: false } }),
    )
    world.dispatch({ type: "rollback", rollout: 2, reason })
    expect(isRunning(world)).toBe(true)
    world.dispatch({ type: "override", region: undefined, duration: 60_000, reason })
    world.dispatch({ type: "rollback", rollout: 2, reason })
    expect(isRunning(world)).toBe(false)
  })
})

describe("for a configuration change", () => {
  it("is skipped in every region after a rollback past a newer commit, until the next commit", () => {
    const pipeline = papiPolicy({ releaseCommand })
    const world = served(pipeline)
    release(world, "b2", pipeline)
    world.dispatch({ type: "rollback-app", reason })
    world.settle()
    world.faults = { slowTasks: true }
    setKey(world, "API_KEY", "new")
    unlockAll(world)
    world.allTheWay()
    expect(world.stableRelease("prod4")).toMatch(/^a1.*c1$/)
    release(world, "c3", pipeline)
    expect(tasks(world)).toHaveLength(1)
  })

  it.each([
    ["stops the change", () => served(policy), /^a10+$/],
    ["does not stop the change after a newer commit's command failed halfway", migrating, /^a10+\.c1$/],
  ])("a failure %s", (_, start, expected) => {
    const world = start()
    const outcome = { kind: "failed", because: "exit code 1" } as const
    world.faults = { slowTasks: true }
    world.dispatch({ type: "job-ended", job, outcome })
    setKey(world, "API_KEY", "new")
    world.settle()
    world.dispatch({ type: "job-ended", job: tasks(world)[0] ?? "", outcome })
    world.allTheWay()
    expect(world.stableRelease("prod")).toMatch(expected)
  })
})

it("does not run a contract step while an older release can come back", () => {
  const contracting = oneRegion({
    releaseCommand,
    migrations: { paths: ["sql/*"], contract: ["sql/drop"], shared: [] },
  })
  const world = served(contracting)
  release(world, "b2", contracting)
  world.faults = { slowTasks: true }
  release(world, "c3", contracting, ["sql/drop"])
  expect(tasks(world)).toEqual([])
  world.dispatch({ type: "release-pools", region: "prod", reason })
  world.settle()
  expect(tasks(world)).toHaveLength(1)
  expect(world.dispatch({ type: "rollback-app", to: "a100", reason }).refused?.code).toBe("not-allowed")
})
