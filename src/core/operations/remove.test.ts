import { describe, expect, it } from "vitest"
import { atProd3, served } from "../../testing/core-scenarios.ts"
import { CoreWorld, papiPolicy } from "../../testing/core-world.ts"

const remove = (world: CoreWorld) => world.dispatch({ type: "remove-app", reason: "nobody uses it" })
const add = (world: CoreWorld) =>
  world.dispatch({ type: "add-app", source: { url: "/srv/git/papi.git", branch: "main" } })
const instances = (world: CoreWorld) =>
  world.state.regions.flatMap((region) => Object.values(region.instances))
const types = (world: CoreWorld) => world.events.map(({ event }) => event.type)
const commands = (world: CoreWorld, kind: string) => world.wants().filter((effect) => effect.kind === kind)

describe("an application being removed", () => {
  it("closes its routes immediately, and drains its instances", () => {
    const world = served()
    const before = instances(world).length
    expect(remove(world).refused).toBeUndefined()
    expect(world.routes()).toEqual([])
    expect(commands(world, "start-instance")).toEqual([])
    expect(commands(world, "release-instance")).toHaveLength(before)
    expect(commands(world, "stop-instance")).toEqual([])
    world.settle()
    expect(instances(world)).toEqual([])
    expect(world.state.removed).toMatchObject({ by: "Mira", reason: "nobody uses it" })
    expect(types(world).at(-1)).toBe("app-cleared")
    expect(commands(world, "stop-instance")).toEqual([])
  })

  it("is protected during an active rollout, but cancels waiting and paused ones", () => {
    const { world, rollout } = atProd3()
    const { number } = rollout()
    expect(remove(world).refused).toMatchObject({
      code: "wrong-phase",
      message: `rollout ${number} is in progress in prod3 (shifting): wait for it to finish, or halt it (immunity halt papi#${number}), and then remove papi`,
    })
    world.dispatch({ type: "halt", rollout: number, reason: "stop" })
    expect(rollout().phase.name).toBe("holding")
    expect(remove(world).refused).toBeUndefined()
    expect(world.state.rollouts[number]?.phase).toMatchObject({ name: "cancelled", by: "Mira" })
    world.settle()
    expect(types(world).at(-1)).toBe("app-cleared")
  })

  it("is removed at any moment after a rollback, while regions return to the previous release", () => {
    for (let turns = 0; turns < 8; turns++) {
      const { world, rollout } = atProd3(papiPolicy({ lock: { ...papiPolicy().lock, scope: "region" } }))
      world.dispatch({ type: "rollback", rollout: rollout().number, reason: "it is slow" })
      world.turns(turns)
      expect(remove(world).refused).toBeUndefined()
      world.settle()
      expect([types(world).at(-1), world.runningOn("local")]).toEqual(["app-cleared", []])
    }
  })

  it("is not removed while the kill switch would keep everything running", () => {
    const world = served()
    world.limits = { killed: "the kill switch is set: all changes are suspended" }
    expect(remove(world).refused).toMatchObject({
      code: "wrong-phase",
      message: expect.stringMatching(
        /^cannot remove papi because the kill switch is set: .*; lift it first \(immunity kill-switch lift --reason WHY\)$/,
      ),
    })
    world.limits = {}
    expect(remove(world).refused).toBeUndefined()
  })

  it("rejects commands and commits, naming the actor and the next step", () => {
    const world = served()
    remove(world)
    expect(remove(world).refused).toMatchObject({
      code: "removed",
      message: expect.stringMatching(/is being removed by Mira \(nobody uses it\); \d+ of its instances/),
    })
    expect(add(world).refused).toMatchObject({
      code: "wrong-phase",
      message: expect.stringMatching(
        /still stopping; wait for the removal to finish: immunity app remove papi/,
      ),
    })
    world.settle()
    world.push("c3", papiPolicy())
    expect(world.state.commits).toEqual([])
    expect(world.dispatch({ type: "pause", reason: "lunch" }).refused).toEqual({
      code: "removed",
      message:
        "papi was removed by Mira: nobody uses it. Add it again with: immunity app add URL --name papi",
    })
  })

  it("can be added again without reusing numbers or names", () => {
    const world = served()
    world.dispatch({
      type: "configure",
      reason: "a colour",
      changes: [{ key: "COLOUR", region: undefined, value: { plain: "red" } }],
    })
    world.allTheWay()
    world.dispatch({ type: "drill", region: undefined, reason: "the audit" })
    world.settle()
    world.dispatch({ type: "lock", region: undefined, reason: "wait" })
    const used = new Set(
      world.events.flatMap(({ event }) => (event.type === "instance-requested" ? [event.instance] : [])),
    )
    const last = world.state.nextRollout
    remove(world)
    world.settle()
    expect(add(world).refused).toBeUndefined()
    expect(world.state).toMatchObject({ locks: [], commits: [], configuration: { common: {} } })
    expect(world.state.removed).toBeUndefined()
    world.push("a1", papiPolicy())
    world.allTheWay()
    expect(
      Object.keys(world.state.rollouts)
        .map(Number)
        .every((number) => number >= last),
    ).toBe(true)
    expect(instances(world).every(({ state }) => state === "ready")).toBe(true)
    world.dispatch({ type: "drill", region: undefined, reason: "the audit" })
    world.settle()
    const requested = world.events.flatMap(({ event }) =>
      event.type === "instance-requested" ? [event.instance] : [],
    )
    expect(new Set(requested).size).toBe(requested.length)
    expect(requested.length).toBeGreaterThan(used.size)
  })

  it("finishes even if one of its servers is unreachable", () => {
    const { regions } = papiPolicy()
    const twoServers = regions.map((region) => ({ ...region, servers: ["local", "s2"] }))
    const world = served(papiPolicy({ regions: twoServers }))
    const away = instances(world).filter(({ server }) => server === "s2")
    expect(away.length).toBeGreaterThan(0)
    world.silent.set("s2", 60_000)
    world.settle()
    remove(world)
    world.settle()
    expect(world.state.removed?.clearedAt).toBeDefined()
    expect(world.wants()).toEqual([{ kind: "set-routes", routes: [] }])
  })

  it("that was never built is gone at once", () => {
    const world = new CoreWorld()
    add(world)
    expect(remove(world).events.map(({ type }) => type)).toEqual(["app-removed", "app-cleared"])
  })
})
