import { describe, expect, it } from "vitest"
import { active, newest, served } from "../../testing/core-scenarios.ts"
import type { CoreWorld } from "../../testing/core-world.ts"
import { papiPolicy, regionOf, verdict } from "../../testing/core-world.ts"
import type { Capacity } from "../model/capacity.ts"
import { crashCount } from "../state/crashes.ts"

const MB = 1024 ** 2

const capacityOf = (local: Capacity, more: Partial<NonNullable<CoreWorld["limits"]["capacity"]>> = {}) => ({
  capacity: { servers: { local }, memoryOf: {}, refused: {}, ...more },
})
const instances = (free: number) => capacityOf({ instances: { total: 9, free } })
const recorded = (world: CoreWorld, type: string) => world.events.filter(({ event }) => event.type === type)
const poolOf = (world: CoreWorld, number: number) =>
  world.state.regions
    .flatMap((region) => Object.values(region.instances))
    .filter(({ pool }) => pool === number)

/** Refuses the requested instances, as a full server does. */
function refuse(world: CoreWorld): void {
  const starting = world.state.regions
    .flatMap((region) => Object.values(region.instances))
    .filter(({ state, retired }) => state === "starting" && !retired)
  world.faults = { nothingStarts: true }
  world.limits = capacityOf(
    {},
    { refused: Object.fromEntries(starting.map(({ id }) => [id, "the server is full"])) },
  )
}

describe("capacity for a new pool", () => {
  it("a rollout without capacity starts nothing, reports it once, and does not fail", () => {
    const world = served()
    world.limits = instances(0)
    world.push("b2", papiPolicy())
    world.turns(400)
    const waiting = active(world, "sandbox1")
    expect(waiting?.phase).toMatchObject({ name: "queued", lacks: { of: "instances" } })
    expect(poolOf(world, waiting?.number ?? 0)).toEqual([])
    expect(recorded(world, "capacity-lacking").map(({ because }) => because)).toEqual([
      "not enough capacity: the servers have capacity for 0 more instances (limit 9), but the rollout needs 1 new instance",
    ])
    world.limits = instances(1)
    world.settle()
    expect(newest(world, "sandbox1").phase.name).toBe("succeeded")
    expect([world.state.locks, world.state.quarantine]).toEqual([[], {}])
  })

  it("the whole pool must fit, not only its first instance", () => {
    const world = served()
    world.push("b2", papiPolicy())
    for (let i = 0; i < 40 && active(world, "prod4") === undefined; i++) {
      world.limits = instances(1)
      world.settle()
      world.approveAll()
      world.evaluate([verdict("ok", true)])
    }
    expect(active(world, "prod4")?.phase).toMatchObject({
      name: "queued",
      lacks: { because: expect.stringContaining("2 new instances") },
    })
  })

  it("a new instance's size is estimated from current usage, not from its limit", () => {
    const policy = papiPolicy()
    const world = served({ ...policy, run: { ...policy.run, memory: 64 * MB } })
    const serving = world.state.regions[0]?.stable ?? 0
    const memoryOf = Object.fromEntries(poolOf(world, serving).map(({ id }) => [id, 300 * MB]))
    const local = { memory: { total: 1_000 * MB, free: 200 * MB } }
    world.limits = capacityOf(local, { memoryOf })
    world.push("b2", { ...policy, run: { ...policy.run, memory: 64 * MB } })
    world.turns(3)
    expect(active(world, "sandbox1")?.phase).toMatchObject({
      lacks: {
        of: "memory",
        because:
          "the servers have 200 MB of memory free, but the rollout needs 1 new instance of 300 MB (based on current usage)",
      },
    })
    world.limits = capacityOf(local)
    world.turns(2)
    expect(active(world, "sandbox1")?.phase.name).not.toBe("queued")
  })

  it("a server with unknown capacity is not treated as full", () => {
    const world = served()
    world.limits = { capacity: { servers: {}, memoryOf: {}, refused: {} } }
    world.push("b2", papiPolicy())
    world.settle()
    expect(newest(world, "sandbox1").phase.name).toBe("succeeded")
  })

  it("a partly rejected pool waits past all deadlines until there is capacity", () => {
    const world = served()
    world.push("b2", papiPolicy())
    world.turn(10)
    refuse(world)
    for (let i = 0; i < 30; i++) {
      world.turn(60_000)
      refuse(world)
    }
    const held = active(world, "sandbox1")
    expect(held?.phase).toMatchObject({
      name: "holding",
      hold: { why: "no-capacity", because: "not enough capacity: the server is full", weight: "frozen" },
    })
    expect([crashCount(held), recorded(world, "instance-crashed")]).toEqual([0, []])
    world.faults = {}
    world.limits = instances(5)
    world.settle()
    expect(newest(world, "sandbox1").phase.name).toBe("succeeded")
    expect([world.state.locks, world.state.quarantine]).toEqual([[], {}])
  })

  it("a replacement rejected for lack of capacity does not count as a crash", () => {
    const world = served()
    const stable = world.state.regions[2]?.stable ?? 0
    const [first] = poolOf(world, stable)
    world.crash(first?.id ?? "")
    world.faults = { nothingStarts: true }
    world.turns(2)
    const crashes = crashCount(world.state.rollouts[stable])
    for (let i = 0; i < 20; i++) {
      refuse(world)
      world.turn(60_000)
    }
    expect(crashCount(world.state.rollouts[stable])).toBe(crashes)
    world.faults = {}
    world.limits = instances(5)
    world.settle()
    expect(poolOf(world, stable).filter(({ state }) => state === "ready").length).toBe(1)
  })
})

describe("kept pools on a server with little memory", () => {
  const policy = papiPolicy({
    regions: [regionOf("sandbox", { size: 1 }), regionOf("prod", { size: 2, production: true })],
  })
  const keptIn = (world: CoreWorld) =>
    world.state.regions.filter(({ kept }) => kept.length > 0).map(({ name }) => name)

  function withKeptPools() {
    const world = served(policy)
    world.push("b2", policy)
    world.allTheWay()
    return world
  }

  /** Each instance uses 100 MB of `total`, and a job waits while it lacks what it needs. */
  function turns(world: CoreWorld, total: number, job?: { needed: number; isRequired: boolean }): void {
    const observe = world.observe.bind(world)
    world.observe = () => {
      const running = world.runningOn("local")
      const free = (total - 100 * running.length) * MB
      const memoryOf = Object.fromEntries(running.map(({ instance }) => [instance, 100 * MB]))
      const memoryWaits =
        job && free < job.needed * MB
          ? [{ ...job, needed: job.needed * MB, free, server: "local", job: "j" }]
          : []
      world.limits = capacityOf({ memory: { total: total * MB, free } }, { memoryOf, memoryWaits })
      observe()
    }
    world.observe()
    world.turns(30)
  }

  it.each([
    [{ needed: 150, isRequired: true }, ["prod"]],
    [{ needed: 250, isRequired: false }, []],
    [{ needed: 800, isRequired: true }, []],
    [{ needed: 800, isRequired: false }, ["sandbox", "prod"]],
  ])("give way to a job with %j as far as that helps, and leave %j", (job, left) => {
    const world = withKeptPools()
    turns(world, 650, job)
    expect(keptIn(world)).toEqual(left)
  })

  it("give way to the rollout of another region", () => {
    const world = served(policy)
    const release = world.push("b2", policy)
    turns(world, 550)
    expect([world.stableRelease("prod"), keptIn(world)]).toEqual([release, ["prod"]])
  })
})
