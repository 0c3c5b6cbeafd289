import { expect, it } from "vitest"
import { served } from "../../testing/core-scenarios.ts"
import { papiPolicy } from "../../testing/core-world.ts"
import { appView } from "./app-view.ts"

const day = 86_400_000

it("shows the recovery from a planned failure, and alerts if there is none", () => {
  const world = served(papiPolicy({ failures: { every: day } }))
  const view = () => appView(world.state, 1, [], 0)
  const prod4 = () => view().regions.find(({ name }) => name === "prod4")?.strength
  expect(prod4()).toMatchObject({ sentence: "no planned failure has run yet", failures: [] })
  expect(prod4()?.nextAt).toBeGreaterThan(world.now)
  world.now += 2 * day
  world.settle()
  expect(prod4()?.sentence).toMatch(
    /^full capacity was restored 1\.1s after the planned failure of papi-prod4-r4-\d$/,
  )
  expect(view().todo).toBe("No action is needed.")
  world.faults = { nothingStarts: true }
  world.now += 2 * day
  world.settle()
  expect(prod4()?.sentence).toContain("is in progress")
  world.now += 400_000
  world.settle()
  expect(view()).toMatchObject({
    tone: "bad",
    sentence: expect.stringContaining("prod4 has not recovered (1 of 2 instances ready)"),
    todo: expect.stringContaining("Recovery from a real failure may fail too"),
  })
})

it("shows a drill's duration, and alerts if it failed", () => {
  const world = served()
  const view = () => appView(world.state, 1, [], 0)
  const startDrill = () => world.dispatch({ type: "drill", region: "prod4", reason: "the audit" })
  startDrill()
  expect(view().drill).toMatchObject({
    state: "under-way",
    sentence: expect.stringMatching(
      /is starting in a temporary copy of prod4, without traffic: 0 of 2 instances are healthy/,
    ),
  })
  world.settle()
  expect(view().drill).toBeUndefined()
  expect(view().drills).toMatchObject([
    {
      number: 1,
      state: "passed",
      sentence: expect.stringMatching(
        /^prod4 was rebuilt from the images of a100000 in [\d.]+s and passed its tests after [\d.]+s$/,
      ),
    },
  ])
  world.faults = { failingTests: new Set([world.state.commits[0]?.id ?? ""]) }
  startDrill()
  world.settle()
  expect(view()).toMatchObject({
    tone: "bad",
    sentence: expect.stringContaining("prod4 could not be rebuilt from the images of a100000"),
  })
  world.faults = {}
  startDrill()
  world.settle()
  expect(view().todo).toBe("No action is needed.")
})
