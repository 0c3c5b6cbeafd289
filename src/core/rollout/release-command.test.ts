import { expect, it } from "vitest"
import { newest, oneRegion, release, running, served, unlockAll } from "../../testing/core-scenarios.ts"
import { type CoreWorld, verdict } from "../../testing/core-world.ts"

const reason = "test"
const releaseCommand = { command: "migrate", timeout: 3_600_000 }
const policy = oneRegion({ releaseCommand })
const tasks = (world: CoreWorld) =>
  world
    .wants()
    .flatMap((effect) => (effect.kind === "run-job" && effect.job.kind === "task" ? [effect.job.id] : []))
const job = "papi-release-r2-0"

function migrating(changed?: string[]) {
  const world = served(policy)
  world.faults = { slowTasks: true }
  world.push("b2", policy, changed)
  world.settle()
  return world
}

it("runs before any instance, may outlast their deadline, and is not repeated by a retry", () => {
  const world = migrating()
  world.turn(1_000_000)
  expect([tasks(world), running(world)]).toEqual([[job], ["web a1", "web a1"]])
  world.give({ type: "job-ended", job, outcome: { kind: "passed" } })
  world.settle()
  world.look([verdict("worse", true)])
  world.settle()
  unlockAll(world)
  world.give({ type: "retry", rollout: 2, reason })
  world.allTheWay()
  expect(world.stableRelease("prod")).toMatch(/^b2/)
})

it.each([
  ["app.js", 0],
  ["db/migrate/irreversible", 1],
])("stops the rollout of %s when it fails, with %i locks", (path, locks) => {
  const world = migrating([path])
  world.give({ type: "job-ended", job, outcome: { kind: "failed", because: "exit code 1" } })
  world.settle()
  expect(newest(world, "prod").phase).toMatchObject({
    name: "failed",
    because: expect.stringContaining(`immunity logs ${job}`),
  })
  expect(world.state.locks).toHaveLength(locks)
})

it("waits for the command of a rollout that was cancelled", () => {
  const world = migrating()
  world.give({ type: "rollback", rollout: 2, reason })
  world.push("c3", policy)
  world.turns(100)
  expect(tasks(world)).toEqual([])
  world.give({ type: "job-ended", job, outcome: { kind: "passed" } })
  expect(tasks(world)).toEqual(["papi-release-r3-0"])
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
  world.give({ type: "release-pools", region: "prod", reason })
  world.settle()
  expect(tasks(world)).toHaveLength(1)
  expect(world.give({ type: "rollback-app", to: "a100", reason }).refused?.code).toBe("not-allowed")
})
