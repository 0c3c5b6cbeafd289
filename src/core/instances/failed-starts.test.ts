import { expect, it } from "vitest"
import { oneRegion, served } from "../../testing/core-scenarios.ts"
import type { CoreWorld } from "../../testing/core-world.ts"

/** Two releases of four instances each, the first one kept, that exit without their database for this long. */
function withoutDatabase(seconds: number) {
  const policy = oneRegion({}, { size: 4 })
  const world = served(policy)
  world.push("b2", policy)
  world.allTheWay()
  world.turn(120_000)
  const since = world.events.length
  world.faults = { neverHealthy: new Set(world.instances("prod").map(({ release }) => release)) }
  for (let second = 0; second < seconds; second++) {
    for (const { id } of world.instances("prod")) world.crash(id)
    world.turn()
  }
  world.faults = {}
  for (const { id } of world.instances("prod")) world.crash(id)
  const startsOf = (pool: number) =>
    world.events
      .slice(since)
      .filter(({ event }) => event.type === "instance-requested" && event.pool === pool).length
  return { world, starts: { kept: startsOf(1), stable: startsOf(2) } }
}

const readyIn = (world: CoreWorld, number: number) =>
  world.instances("prod").filter(({ pool, state }) => pool === number && state === "ready").length

it("tries one instance at a time while a pool cannot start, and a kept pool rarely", () => {
  const { starts } = withoutDatabase(600)
  expect(starts.stable).toBeLessThanOrEqual(20)
  expect(starts.kept).toBeLessThanOrEqual(6)
})

it("restores all instances soon after one has started", () => {
  const { world } = withoutDatabase(400)
  world.turns(70)
  expect([readyIn(world, 1), readyIn(world, 2)]).toEqual([4, 4])
})

it("starts the kept pool at once for a rollback", () => {
  const { world } = withoutDatabase(100)
  world.dispatch({ type: "rollback-app", reason: "test" })
  world.turns(10)
  expect(readyIn(world, 1)).toBe(4)
})
