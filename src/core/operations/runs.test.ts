import { expect, it } from "vitest"
import { oneRegion, release, served } from "../../testing/core-scenarios.ts"
import { CoreWorld } from "../../testing/core-world.ts"
import { runEffects } from "./runs.ts"

const run = {
  type: "run",
  runId: "1",
  command: "sh",
  timeout: 60_000,
  session: { stdin: true },
  reason: "test",
} as const

it("runs once on the serving release, during a canary, a lock and maintenance", () => {
  const world = served(oneRegion())
  release(world, "b2", oneRegion())
  world.dispatch({ type: "lock", region: undefined, reason: "incident" })
  world.dispatch({ type: "start-maintenance", reason: "incident" })
  world.dispatch(run)
  expect(runEffects(world.state)).toMatchObject([
    { job: { instance: { release: world.stableRelease("prod") } } },
  ])
  world.dispatch({ type: "job-ended", job: "papi-run-1", outcome: { kind: "passed" }, exitCode: 0 })
  expect(world.dispatch(run).refused?.message).toContain("already been used")
  expect(runEffects(world.state)).toEqual([])
})

it("uses a first release that is baking, but not one that needs approval", () => {
  const world = new CoreWorld()
  world.push("a1", oneRegion({}, { gate: { expires: 86_400_000, notAuthor: false } }))
  world.settle()
  expect(world.dispatch(run).refused?.message).toContain("no release")
  world.approveAll()
  world.settle()
  expect(world.region("prod")?.stable).toBeUndefined()
  expect(world.dispatch(run).refused).toBeUndefined()
})

it("refuses invalid input, too many commands, and any under the kill switch", () => {
  const world = served(oneRegion())
  expect(world.dispatch({ ...run, command: " " }).refused?.code).toBe("bad-request")
  expect(world.dispatch({ ...run, region: "mars" }).refused?.message).toContain("use one of prod")
  for (let count = 0; count < 10; count++) world.dispatch({ ...run, runId: `a${count}` })
  expect(world.dispatch(run).refused?.code).toBe("no-room")
  world.limits = { killed: "set" }
  expect(world.dispatch(run).refused?.message).toContain("kill switch")
})

it("abandons a command whose server stays unreachable past its timeout", () => {
  const world = served(oneRegion())
  world.dispatch(run)
  for (const remaining of [1, 0]) {
    world.now += 300_000
    world.dispatch({ type: "observed", servers: [] })
    expect(runEffects(world.state)).toHaveLength(remaining)
  }
})
