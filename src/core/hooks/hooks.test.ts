import { describe, expect, it } from "vitest"
import { CoreWorld, papiPolicy } from "../../testing/core-world.ts"
import type { HookPolicy, HookStage } from "../model/policy.ts"
import { wanted } from "../wanted.ts"

const callHook = (name: string, stage: HookStage, more: Partial<HookPolicy> = {}): HookPolicy =>
  ({ name, stage, timeout: 20_000, webhook: "change-board", ...more }) as HookPolicy
const commands = (name: string, stage: HookStage): HookPolicy => ({
  name,
  stage,
  timeout: 60_000,
  command: `./${name}.sh`,
  regions: ["prod3"],
})

const worldWith = (hooks: readonly HookPolicy[], responses: ReadonlyMap<string, string>) => {
  const world = new CoreWorld("papi", { hooks: responses })
  world.push("c1", papiPolicy({ hooks }))
  return world
}
const replies = (world: CoreWorld) =>
  world.events.flatMap(({ event }) =>
    event.type === "hook-responded" ? [[event.hook, event.rollout ?? "build", event.passed]] : [],
  )
const stateOf = (world: CoreWorld) => world.state.commits[0]?.state.name

describe("a hook before the build", () => {
  it("blocks the build until it passes, and is retried every 30s", () => {
    const responses = new Map([["board", "freeze until Monday"]])
    const world = worldWith([callHook("board", "before-build")], responses)
    world.settle()
    expect([stateOf(world), replies(world)]).toEqual(["waiting", [["board", "build", false]]])
    const { wakeAt = 0 } = wanted(world.state, world.now)
    expect(wakeAt - world.now).toBeGreaterThan(20_000)
    world.turn(30_000)
    world.turn()
    expect(replies(world)).toHaveLength(2)
    responses.delete("board")
    world.turn(30_000)
    world.settle()
    expect(stateOf(world)).toBe("built")
  })

  it("is called again for a newer commit that supersedes the blocked one", () => {
    const responses = new Map([["board", "not this one"]])
    const hooks = [callHook("board", "before-build")]
    const world = worldWith(hooks, responses)
    world.settle()
    responses.delete("board")
    world.push("c2", papiPolicy({ hooks }))
    world.settle()
    expect(world.state.commits.map(({ state }) => state.name)).toEqual(["superseded", "built"])
  })

  it("is bypassed by an override", () => {
    const world = worldWith([callHook("board", "before-build")], new Map([["board", "no"]]))
    world.settle()
    world.dispatch({ type: "override", region: undefined, duration: 3_600_000, reason: "the board is down" })
    world.settle()
    expect(stateOf(world)).toBe("built")
  })
})

describe("a hook before traffic", () => {
  it("blocks traffic only in its regions, without failing the release", () => {
    const responses = new Map([["board", "freeze until Monday"]])
    const world = worldWith([callHook("board", "before-traffic", { regions: ["prod3"] })], responses)
    world.allTheWay()
    const at = () => world.state.regions.map(({ stable }) => stable !== undefined)
    expect(at()).toEqual([true, true, false, false])
    const held = Object.values(world.state.rollouts).at(-1)
    expect(held).toMatchObject({ region: "prod3", hadTraffic: false, phase: { name: "verifying" } })
    expect(world.state.locks).toEqual([])
    responses.delete("board")
    world.now += 30_000
    world.allTheWay()
    expect(at()).toEqual([true, true, true, true])
    expect(replies(world).filter(([, , passed]) => passed)).toEqual([["board", 3, true]])
  })

  it("runs a command in the artifact, which reaches the new instances", () => {
    const world = worldWith([commands("warm", "before-traffic")], new Map())
    const seen = new Set<string>()
    for (let i = 0; i < 60; i++) {
      for (const effect of world.wants())
        if (
          effect.kind === "run-job" &&
          effect.job.kind === "test" &&
          "command" in effect.job &&
          effect.job.command === "./warm.sh"
        )
          seen.add(`${effect.job.id} ${effect.job.route}`)
      world.turn()
      world.approveAll()
    }
    expect([...seen]).toEqual(["papi-hook-warm-r3-1 papi/prod3/preview"])
  })
})

describe("a hook after a rollout", () => {
  it("is called once per success, and after a rollback", () => {
    const hooks = [
      callHook("purge", "after-success", { regions: ["prod3", "prod4"] }),
      callHook("ticket", "after-rollback"),
    ]
    const world = worldWith(hooks, new Map())
    world.allTheWay()
    expect(replies(world)).toEqual([
      ["purge", 3, true],
      ["purge", 4, true],
    ])
    world.faults = { failingTests: new Set(["c2".padEnd(40, "0")]) }
    world.push("c2", papiPolicy({ hooks }))
    world.settle()
    expect(replies(world).slice(2)).toEqual([["ticket", 5, true]])
  })

  it("is attempted five times, and blocks nothing", () => {
    const hooks = [callHook("purge", "after-success", { regions: ["sandbox1"] })]
    const world = worldWith(hooks, new Map([["purge", "answered 500"]]))
    world.allTheWay()
    for (let i = 0; i < 20; i++) world.turn(30_000)
    expect(replies(world)).toEqual(Array.from({ length: 5 }, () => ["purge", 1, false]))
    expect(world.state.regions.every(({ stable }) => stable !== undefined)).toBe(true)
  })
})
