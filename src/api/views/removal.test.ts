import { expect, it } from "vitest"
import type { Condition } from "../../core/conditions/condition.ts"
import { atProd3, served } from "../../testing/core-scenarios.ts"
import type { CoreWorld } from "../../testing/core-world.ts"
import { papiPolicy } from "../../testing/core-world.ts"
import { appSummary, appView } from "./app-view.ts"
import { rolloutView } from "./rollout-view.ts"

const remove = (world: CoreWorld) => world.dispatch({ type: "remove-app", reason: "nobody uses it" })
const todo = (world: CoreWorld, ...conditions: Condition[]) => appSummary(world.state, conditions, 0).todo

it("reports traffic as stopped only after the routers release every instance", () => {
  const world = served()
  remove(world)
  expect(todo(world)).toMatch(/A router may still be sending traffic to \d of them\./)
  expect(
    todo(world, { kind: "server-unreachable", server: "s1", isUsed: true, message: "no response" }),
  ).toContain("is waiting for s1; fix the problems")
  expect(
    todo(world, { kind: "kill-switch", message: "the kill switch is set: all changes are suspended" }),
  ).toContain(
    "waiting because the kill switch is set: all changes are suspended. To continue, run: immunity kill-switch lift",
  )
  world.turn()
  expect(world.state.removed?.clearedAt).toBeUndefined()
  expect(todo(world)).toBe("No action is needed. It no longer receives traffic.")
})

it("a removal names the build that is given up with it", () => {
  const world = served()
  world.push("b1", papiPolicy())
  expect(appView(world.state, 1, [], 0).removal.consequences).toContain("the build of b100000 is cancelled")
})

it("an application is not offered for removal while the kill switch is set, and says what to do", () => {
  const world = served()
  const refused = (...conditions: Condition[]) => appView(world.state, 1, conditions, 0).removal.refused
  const killed = "the kill switch is set: all changes are suspended"
  expect(refused({ kind: "kill-switch", message: killed })).toBe(
    `cannot remove papi because ${killed}; lift it first (immunity kill-switch lift --reason WHY)`,
  )
  expect(
    refused({ kind: "server-unreachable", server: "s1", isUsed: true, message: "no response" }),
  ).toBeUndefined()
})

it("nothing can be done about a rollout whose application is removed", () => {
  const { world, rollout } = atProd3()
  const view = () => rolloutView(world.state, rollout(), [], [], [], world.now)
  world.dispatch({ type: "halt", rollout: rollout().number, reason: "stop" })
  expect(view().actions).toContain("rollback")
  remove(world)
  expect(view()).toMatchObject({ actions: [], consequences: {} })
})
