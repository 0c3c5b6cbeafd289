import { expect, it } from "vitest"
import { oneRegion, served } from "../../testing/core-scenarios.ts"
import { CoreWorld, papiPolicy } from "../../testing/core-world.ts"
import { MemoryPlatform } from "../../testing/memory-platform.ts"
import { crashCount } from "../state/crashes.ts"
import { statusOf } from "../status/status.ts"

const idsOf = (world: CoreWorld) => world.instances("prod").map(({ id }) => id)
const statesOf = (world: CoreWorld) => world.instances("prod").map(({ state }) => state)
const startsIn = (world: CoreWorld) =>
  world.events.filter(({ event }) => event.type === "instance-requested").length
const actionOf = ({ state, now }: CoreWorld) => statusOf({ app: state, conditions: [], at: now }).action

function failing(policy = oneRegion(), unresponsive?: true) {
  const world = served(policy)
  const ids = idsOf(world)
  for (const id of ids) world.fail(id, unresponsive)
  return { world, ids }
}

it("replaces all hung instances within a minute, and says what it is doing", () => {
  const { world, ids } = failing(oneRegion({}, { size: 4 }))
  world.turn()
  expect(actionOf(world)).toMatch(/^Unless an instance recovers, a replacement starts in 30s/)
  world.turn(30_000)
  expect(actionOf(world)).toMatch(/^A new instance is starting/)
  world.turns(20)
  expect(statesOf(world)).toEqual(["ready", "ready", "ready", "ready"])
  expect(idsOf(world).filter((id) => ids.includes(id))).toEqual([])
})

it.each([
  ["wait for it", false, 6],
  ["crash without it", true, 6],
])("keeps its instances through ten minutes without a database, if new ones %s", (_, crashes, starts) => {
  const { world, ids } = failing(oneRegion({}, { size: 4 }))
  world.faults = { neverHealthy: new Set([world.stableRelease("prod") ?? ""]) }
  for (let second = 0; second < 600; second += 2) {
    world.turn(2_000)
    for (const id of idsOf(world)) if (crashes && !ids.includes(id)) world.crash(id)
  }
  for (const id of ids) world.recover(id)
  world.settle()
  expect([idsOf(world), startsIn(world) - 4, crashCount(world.state.rollouts[1])]).toEqual([ids, starts, 0])
})

it("replaces instances that never reconnect within three minutes of the database's return, kept ones last", () => {
  const world = served(oneRegion())
  world.push("b2", oneRegion())
  world.allTheWay()
  const ids = idsOf(world)
  world.faults = { neverHealthy: new Set(world.instances("prod").map(({ release }) => release)) }
  for (const id of ids) world.fail(id)
  const poolsStarting = new Set<number>()
  for (let second = 0; second < 1_800; second += 5) {
    world.turn(5_000)
    for (const { pool, state } of world.instances("prod")) if (state === "starting") poolsStarting.add(pool)
  }
  expect([...poolsStarting]).toEqual([2])
  world.faults = {}
  world.turns(180)
  expect(statesOf(world)).toEqual(ids.map(() => "ready"))
})

it("gives a replacement more time if its original was slow to start", () => {
  const world = new CoreWorld()
  const release = world.push("a1", oneRegion({}, { size: 1, deadline: 600_000 }))
  world.faults = { neverHealthy: new Set([release]) }
  world.turns(100)
  world.recover(idsOf(world)[0] ?? "")
  world.allTheWay()
  world.fail(idsOf(world)[0] ?? "")
  world.turns(280)
  expect(startsIn(world)).toBe(2)
})

it("keeps an instance that recovers just after its replacement has become healthy", () => {
  const { world, ids } = failing(oneRegion({}, { size: 1 }))
  world.turn()
  world.turn(30_000)
  world.turn()
  expect(statesOf(world)).toEqual(["unready", "ready"])
  world.recover(ids[0] ?? "")
  world.settle()
  expect(idsOf(world)).toEqual(ids)
})

it("stops no instance when its server becomes unreachable during a replacement", () => {
  const { world } = failing()
  world.turn()
  world.turn(30_000)
  world.silent.set("local", 60_000)
  world.settle()
  expect(world.instances("prod").map(({ retired }) => retired)).toEqual([undefined, undefined, undefined])
})

it("backs off when every new instance hangs too", () => {
  const { world } = failing()
  for (let second = 0; second < 3_600; second += 5) {
    world.turn(5_000)
    for (const { id, requestedAt } of world.instances("prod"))
      if (world.now - requestedAt > 20_000) world.fail(id)
  }
  expect(startsIn(world)).toBeGreaterThan(10)
  expect(startsIn(world)).toBeLessThanOrEqual(20)
})

it("stops a singleton only if it does not respond, and never runs two", () => {
  const { world, ids } = failing(oneRegion({}, { size: 1, strategy: "recreate" }))
  world.turns(100)
  expect([idsOf(world), actionOf(world)]).toEqual([
    ids,
    expect.stringMatching(/^No new instance is starting/),
  ])
  world.fail(ids[0] ?? "", true)
  for (let i = 0; i < 10; i++) {
    world.turn()
    expect(world.runningOn("local").length).toBeLessThanOrEqual(1)
  }
  expect(statesOf(world)).toEqual(["ready"])
})

it("has a platform replace a hung member of its group", () => {
  const world = new CoreWorld()
  const platform = new MemoryPlatform()
  world.platform = platform
  world.push("a1", oneRegion())
  world.allTheWay()
  const [hung] = idsOf(world)
  const observe = platform.observe.bind(platform)
  platform.observe = () => {
    const seen = observe()
    return {
      ...seen,
      members: seen.members.map((one) => (one.instance === hung ? { ...one, state: "unready" } : one)),
    }
  }
  world.turns(45)
  expect(statesOf(world)).toEqual(["ready", "ready"])
})

it("replaces nothing during maintenance, or with replaceAfter: never", () => {
  const { run } = papiPolicy()
  const never = failing(
    oneRegion({ run: { ...run, health: { ...run.health, replaceAfter: "never" } } }),
    true,
  )
  const closed = failing(oneRegion(), true)
  closed.world.dispatch({ type: "start-maintenance", reason: "test" })
  for (const { world, ids } of [never, closed]) {
    world.turns(100)
    expect(idsOf(world)).toEqual(ids)
  }
})

it("keeps the original when its server returns before the replacement has proved itself", () => {
  const { world, ids } = failing(oneRegion({}, { size: 1 }))
  world.turn()
  world.turn(30_000)
  world.turn(0)
  world.silent.set("local", 60_000)
  world.turn(0)
  world.silent.clear()
  world.turn(0)
  expect(world.instances("prod").find(({ id }) => id === ids[0])).toMatchObject({ retired: undefined })
})

it.each(["one-at-a-time", "recreate"] as const)(
  "lets a request block an instance for as long as timeouts.response allows (%s)",
  (strategy) => {
    const { world, ids } = failing(
      oneRegion({ timeouts: { response: 300_000 } }, { size: 1, strategy }),
      true,
    )
    world.turns(80)
    expect(statesOf(world)).toEqual(strategy === "recreate" ? ["unready"] : ["unready", "ready"])
    world.recover(ids[0] ?? "")
    world.settle()
    expect([idsOf(world), crashCount(world.state.rollouts[1])]).toEqual([ids, 0])
    world.fail(ids[0] ?? "", true)
    world.turns(290)
    expect([statesOf(world), idsOf(world).includes(ids[0] ?? "")]).toEqual([["ready"], false])
  },
)
