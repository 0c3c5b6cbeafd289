import { expect, it } from "vitest"
import { active, oneRegion, served } from "../../testing/core-scenarios.ts"
import { CoreWorld, verdict } from "../../testing/core-world.ts"

const hotfix = (world: CoreWorld, commit: string) =>
  world.dispatch({ type: "deploy", commit, reason: "it is broken", hotfix: true }).refused

it("replaces a first release that is still baking, which serves until then", () => {
  const world = new CoreWorld()
  const broken = world.push("a1", oneRegion())
  world.settle()
  expect(active(world, "prod")?.phase.name).toBe("baking")
  const fix = world.push("b2", oneRegion())
  expect(hotfix(world, fix)).toBeUndefined()
  expect(world.state.rollouts[1]).toMatchObject({ release: broken, stopgap: true })
  expect(world.routes()[0]?.pools).toMatchObject([{ release: broken, weight: 100 }])
  world.allTheWay()
  expect(world.stableRelease("prod")).toBe(fix)
  expect(world.state.locks).toEqual([])
})

it("replaces an irreversible release that is baking, without rolling it back", () => {
  const policy = oneRegion({ rollback: { irreversible: ["db/**"], scope: "production" } })
  const world = served(policy)
  const migrated = world.push("b2", policy, ["db/1.sql"])
  world.settle()
  world.evaluate([verdict("ok", true)])
  world.settle()
  const fix = world.push("c3", policy)
  expect(hotfix(world, fix)).toBeUndefined()
  expect(world.stableRelease("prod")).toBe(migrated)
  world.allTheWay()
  expect(world.stableRelease("prod")).toBe(fix)
})

it("is built at once, instead of after an older commit, and first in the server's queue", () => {
  const world = served(oneRegion())
  world.push("b2", oneRegion())
  const fix = world.push("c3", oneRegion())
  hotfix(world, fix)
  expect(world.wants().filter(({ kind }) => kind === "run-job")).toMatchObject([
    { job: { commit: fix, hotfix: true } },
  ])
})
