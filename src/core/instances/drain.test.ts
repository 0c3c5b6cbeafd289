import { expect, it } from "vitest"
import { oneRegion, served } from "../../testing/core-scenarios.ts"
import type { CoreWorld } from "../../testing/core-world.ts"
import type { Effect } from "../state/effects.ts"

const withWorker = (drain: number) =>
  oneRegion({ processes: [{ name: "jobs", start: "./work", size: 1, drain }] })

/** Every effect that the world wants from now on. */
function effectsOf(world: CoreWorld): readonly Effect[] {
  const effects: Effect[] = []
  const wants = world.wants.bind(world)
  world.wants = () => {
    effects.push(...wants())
    return wants()
  }
  return effects
}

it.each([
  ["raises", 20_000, 600_000],
  ["lowers", 600_000, 20_000],
])("gives a running worker the longer drain when a commit %s it", (_, before, after) => {
  const world = served(withWorker(before))
  const worker = world.instances("prod").find(({ process }) => process === "jobs")?.id
  const effects = effectsOf(world)
  world.push("b2", withWorker(after))
  world.allTheWay()
  expect(effects.find((one) => one.kind === "stop-instance" && one.instance === worker)).toMatchObject({
    grace: 600_000,
  })
})

it("lets the request that blocks a retired instance use its whole timeout", () => {
  const world = served(oneRegion({ timeouts: { response: 300_000 } }))
  const blocked = world.instances("prod")[0]?.id ?? ""
  const effects = effectsOf(world)
  world.fail(blocked, true)
  world.turn()
  world.dispatch({ type: "scale", sizes: { web: 1 }, reason: "test" })
  world.settle()
  expect(effects.find(({ kind }) => kind === "release-instance")).toMatchObject({
    instance: blocked,
    drain: 300_000,
  })
})
