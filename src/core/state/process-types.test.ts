import { describe, expect, it } from "vitest"
import { newest, oneRegion, release, running, served, unlockAll } from "../../testing/core-scenarios.ts"
import type { CoreWorld } from "../../testing/core-world.ts"
import { verdict } from "../../testing/core-world.ts"

const reason = "test"
const procfile = oneRegion({
  processes: [
    { name: "worker", start: "work", size: 1 },
    { name: "clock", start: "tick", size: 1, recreate: true },
  ],
})
const workers = (world: CoreWorld) => running(world).filter((one) => !one.startsWith("web"))
const routed = (world: CoreWorld) => world.routes()[0]?.pools.flatMap(({ instances }) => instances)
const crashAll = (world: CoreWorld, type?: string) => {
  for (const { id, process } of world.instances("prod")) if (process === type) world.crash(id)
}

describe("background processes", () => {
  it("follow the release's traffic forward and back, and a singleton never runs twice", () => {
    const world = served(procfile)
    const run = () => {
      for (let i = 0; i < 15; i++) {
        world.turn()
        expect(workers(world).filter((one) => one.startsWith("clock")).length).toBeLessThan(2)
      }
    }
    world.push("b2", procfile)
    run()
    expect(workers(world)).toEqual(["clock b2", "worker b2"])
    world.allTheWay()
    expect(routed(world)).toHaveLength(2)
    expect(workers(world)).toEqual(["clock b2", "worker b2"])
    world.dispatch({ type: "rollback-app", reason })
    run()
    expect(running(world)).toEqual(["clock a1", "web a1", "web a1", "worker a1"])
  })

  it.each([
    ["have run for a minute since they finished starting", 60_000, 0],
    ["have had three minutes, if they never finish", 0, 180_000],
  ])("keep the rollout open until they %s", (_, workingFor, later) => {
    const world = served(procfile)
    world.limits = { workingFor: () => 0 }
    world.push("b2", procfile)
    for (let i = 0; i < 5; i++) {
      world.settle()
      world.evaluate([verdict("ok", true)])
    }
    expect(newest(world, "prod").phase.name).toBe("baking")
    // Checks happen twice a second, and must not fill the journal during the wait.
    expect([600_500, 601_000].flatMap((observed) => world.evaluate([verdict("ok", true)], observed))).toEqual(
      [],
    )
    world.limits = { workingFor: () => workingFor }
    world.turn(later)
    world.evaluate([verdict("ok", true)])
    expect(newest(world, "prod").phase.name).toBe("succeeded")
  })

  it("roll back the whole release when they keep crashing", () => {
    const world = served(procfile)
    world.push("b2", procfile)
    world.settle()
    for (let i = 0; i < 100 && newest(world, "prod").phase.name !== "aborting"; i++) {
      crashAll(world, "worker")
      world.turn()
    }
    world.settle()
    expect(newest(world, "prod").phase).toMatchObject({
      name: "rolled-back",
      because: expect.stringContaining("process worker crashed 8 times in a row"),
    })
    expect(workers(world)).toEqual(["clock a1", "worker a1"])
  })
})

describe("strategy: recreate", () => {
  const policy = oneRegion({}, { strategy: "recreate", size: 1 })

  it.each([
    ["succeeded", "b2"],
    ["failed", "a1"],
    ["queued", "a1"],
  ])("never runs two releases, and with the newest rollout %s serves %s", (end, commit) => {
    const world = served(policy)
    const next = world.push("b2", policy)
    if (end === "failed") world.faults = { failingTests: new Set([next]) }
    for (let i = 0; i < 20; i++) {
      world.turn()
      if (i === 1 && end === "queued") world.dispatch({ type: "lock", region: undefined, reason })
      expect(running(world).length).toBeLessThan(2)
      expect(world.routes()[0]?.waitForPool).toBeGreaterThan(0)
    }
    world.allTheWay()
    expect(newest(world, "prod").phase.name).toBe(end)
    expect(running(world)).toEqual([`web ${commit}`])
  })

  it("does not hold all requests for the drain time because of an open stream", () => {
    const draining = { ...policy, run: { ...policy.run, drain: 20_000 } }
    const world = served(draining)
    world.push("b2", draining)
    world.turn()
    expect(world.routes()[0]?.drainStreams).toBe(1_000)
  })
})

describe("scale", () => {
  it("applies under a lock without a rollout, and lasts until a commit changes the size", () => {
    const world = served(procfile)
    world.dispatch({ type: "lock", region: undefined, reason })
    world.dispatch({ type: "scale", sizes: { web: 5, worker: 0 }, reason })
    world.settle()
    expect([routed(world)?.length, workers(world), world.state.nextRollout]).toEqual([5, ["clock a1"], 2])
    unlockAll(world)
    release(world, "b2", procfile)
    expect(routed(world)).toHaveLength(5)
    release(world, "c3", oneRegion({ processes: procfile.processes }, { size: 3 }))
    expect([routed(world)?.length, workers(world)]).toEqual([3, ["clock c3"]])
    world.dispatch({ type: "rollback-app", to: "a100", reason })
    world.settle()
    expect(routed(world)).toHaveLength(3)
    world.dispatch({ type: "scale", sizes: { web: 1 }, reason })
    expect(routed(world)).toHaveLength(1)
  })

  it("moves no traffic between releases while more instances start", () => {
    const world = served(oneRegion())
    world.push("b2", oneRegion())
    world.settle()
    world.dispatch({ type: "scale", sizes: { web: 20 }, reason })
    expect(world.routes()[0]?.pools.map(({ weight }) => weight)).toEqual([75, 25])
  })

  it.each<Record<string, number>>([{ web: 0 }, { web: 1.5 }, { web: 3, constructor: 1 }])(
    "rejects %j as a whole",
    (sizes) => {
      expect(served(procfile).dispatch({ type: "scale", sizes, reason })).toMatchObject({
        events: [],
        refused: { code: expect.any(String) },
      })
    },
  )
})

it("backs off from a crash loop, and restarts immediately again after a stable minute", () => {
  const world = served(oneRegion({}, { size: 1 }))
  const starts = () => world.events.filter(({ event }) => event.type === "instance-requested").length
  for (let i = 0; i < 400; i++) {
    crashAll(world)
    world.turn(100)
  }
  expect(starts()).toBe(7)
  world.turns(120)
  const before = starts()
  crashAll(world)
  world.turn(100)
  expect(starts()).toBe(before + 1)
})
