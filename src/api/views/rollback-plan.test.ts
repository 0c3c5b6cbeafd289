import { expect, it } from "vitest"
import { oneRegion, release, served } from "../../testing/core-scenarios.ts"
import type { CoreWorld } from "../../testing/core-world.ts"
import { rollbackPlan } from "./rollback-plan.ts"

const reason = "test"

function setToken(world: CoreWorld, sealed: string): void {
  world.dispatch({
    type: "configure",
    changes: [{ key: "TOKEN", region: undefined, value: { sealed } }],
    reason,
  })
  world.allTheWay()
}

function afterRotation(): CoreWorld {
  const world = served(oneRegion())
  setToken(world, "old")
  release(world, "b2", oneRegion())
  setToken(world, "new")
  return world
}

it("names the secrets that stay, offers to undo the values alone, and gives the target that carries it out", () => {
  const world = afterRotation()
  const plan = rollbackPlan(world.state, { type: "rollback-app", reason }, world.now)
  expect(plan).toMatchObject({
    to: "a100000.c1",
    release: "a100000.c2",
    keys: [],
    consequences: expect.arrayContaining([
      "secrets that keep their new values: TOKEN",
      expect.stringContaining("to undo only that, run: immunity rollback papi --to b200000 "),
    ]),
  })
  expect(
    rollbackPlan(world.state, { type: "rollback-app", to: "a100000.c1", reason }, world.now),
  ).toMatchObject({
    release: "a100000.c2",
    consequences: expect.arrayContaining(["secrets that keep their new values: TOKEN"]),
  })
})

it("warns that undoing a rotation brings the old secret back", () => {
  const world = afterRotation()
  expect(rollbackPlan(world.state, { type: "rollback", rollout: 4, reason }, world.now)).toMatchObject({
    consequences: expect.arrayContaining([
      "CAREFUL: the replaced value of TOKEN serves again, and the code stays as it is",
    ]),
  })
})
