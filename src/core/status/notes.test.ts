import { expect, it } from "vitest"
import { atGate, oneRegion, release, served, setKey, unlockAll } from "../../testing/core-scenarios.ts"
import { type CoreWorld, verdict } from "../../testing/core-world.ts"
import { metricOf } from "../../testing/metric.ts"
import type { Condition } from "../conditions/condition.ts"
import { noActionNeeded, statusOf } from "./status.ts"

function status(world: CoreWorld, ...conditions: Condition[]) {
  const { sentence, action } = statusOf({ app: world.state, conditions, at: world.now })
  expect(action).not.toContain(noActionNeeded)
  return `${sentence} ${action}`
}

const failing = (region: string, message: string): Condition => ({
  kind: "requests-failing",
  region,
  message,
})

it("names a release that waits for approval while production fails", () => {
  expect(status(atGate().world, failing("prod3", "7 failed"))).toMatch(
    /If it is the fix, run: immunity approve papi#/,
  )
})

it("leads with production when a sandbox fails too", () => {
  expect(status(served(), failing("sandbox1", "9 failed"), failing("prod3", "7 failed"))).toMatch(
    /prod3.*7 failed/,
  )
})

it("reports a rollback that waits for the budget, also while requests fail", () => {
  const world = served(oneRegion())
  world.push("b2", oneRegion())
  world.settle()
  world.limits = { noAutomaticRollback: "3 automatic rollbacks in ten minutes" }
  world.evaluate([verdict("worse", true)])
  world.settle()
  const text = status(world, failing("prod", "34% failed"))
  expect(text).toContain("rollback of b200000 in prod (papi#2) is pending")
  expect(text).not.toContain("would not help")
})

it("names a running release command, and suspects it if the errors began with it", () => {
  const policy = oneRegion({ releaseCommand: { command: "migrate", timeout: 600_000 } })
  const world = served(policy)
  world.faults = { slowTasks: true }
  world.push("b2", policy)
  world.settle()
  const running = /release command of b200000 has been running in prod.*immunity rollback papi#2/
  const errors = failing("prod", "89% failed")
  expect(status(world, errors)).toMatch(running)
  const suspected = status(world, errors, { kind: "release-command-suspected", region: "prod", message: "" })
  expect(suspected).toMatch(running)
  expect(suspected).toContain("may be the cause")
  expect(suspected).not.toContain("previous release")
  world.dispatch({ type: "halt", rollout: 2, reason: "test" })
  expect(status(world)).toMatch(running)
  world.dispatch({ type: "rollback", rollout: 2, reason: "test" })
  expect(
    status(world, { kind: "stop-failed", target: "papi-release-r2-0", message: "unknown endpoint" }),
  ).toContain("could not be stopped yet")
})

it("names a failing baseline, and does not suggest rolling back the fix", () => {
  const world = served(oneRegion({ metrics: [metricOf("error_rate", "error-proportion")] }))
  setKey(world, "PASSWORD", "new")
  world.settle()
  world.evaluate(
    [verdict("unsure", true, { canary: { value: 0, samples: 3 }, control: { value: 1, samples: 9 } })],
    1_000,
  )
  const text = status(world, failing("prod", "75% failed"))
  expect(text).toContain("previous release a100000, not from a100000.c1")
  expect(text).not.toContain("immunity rollback")
})

it("names a setting that was reverted, and the command that applies it again", () => {
  const world = served(oneRegion())
  setKey(world, "POOL_SIZE", "0")
  world.settle()
  world.evaluate([verdict("worse", true)])
  unlockAll(world)
  world.settle()
  expect(status(world)).toMatch(/POOL_SIZE was reverted.*immunity config restore papi 1/)
})

it("shows a failed after-success hook", () => {
  const policy = oneRegion({
    hooks: [{ name: "purge", stage: "after-success", timeout: 1_000, webhook: "cdn" }],
  })
  const world = served(policy)
  world.faults = { hooks: new Map([["purge", "status 500"]]) }
  release(world, "b2", policy)
  world.turns(200)
  expect(status(world)).toMatch(/hook purge failed in prod.*status 500/)
})

it.each([undefined, "worker"])("shows the exit code and the log of a crash loop (process: %s)", (type) => {
  const world = served(oneRegion({ processes: [{ name: "worker", start: "work", size: 1 }] }))
  for (let i = 0; i < 20; i++) {
    for (const { id, process } of world.instances("prod")) if (process === type) world.crash(id)
    world.turn()
  }
  expect(status(world)).toMatch(/times in a row in prod: ended with exit code 1.*immunity logs papi-prod-r1-/)
})

it("says that the newest commit was displaced by an older one", () => {
  const world = served(oneRegion())
  release(world, "b2", oneRegion())
  world.dispatch({ type: "deploy", commit: "a100", reason: "test" })
  world.allTheWay()
  expect(status(world)).toContain("b200000 is not being deployed")
})
