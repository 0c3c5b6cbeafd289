import { describe, expect, it } from "vitest"
import { oneRegion, served } from "../../testing/core-scenarios.ts"
import { type CoreWorld, verdict } from "../../testing/core-world.ts"
import { crashCount } from "../state/crashes.ts"

const policy = oneRegion()
const phaseOf = ({ state }: CoreWorld) => state.rollouts[2]?.phase

const crash = (world: CoreWorld, id: string) => world.crash(id)
const fail = (world: CoreWorld, id: string) => world.fail(id)

/** Lets the instances of these pools fail for a time, during which the judge finds nothing wrong. */
function outage(world: CoreWorld, harm: typeof crash, pools: readonly number[], seconds: number) {
  world.faults = { neverHealthy: new Set(pools.map((pool) => world.state.rollouts[pool]?.release ?? "")) }
  for (let second = 0; second < seconds; second++) {
    for (const { id, pool, state } of world.instances("prod"))
      if (pools.includes(pool) && (harm === crash || state === "ready")) harm(world, id)
    world.turn()
    if (second > 30 && pools.length === 2) world.evaluate([verdict("ok", true)])
  }
  world.faults = {}
}

describe.each([
  ["exit", crash],
  ["stay unhealthy", fail],
])("a rollout whose two sides %s for ten minutes", (_, harm) => {
  function held() {
    const world = served(policy)
    world.push("b2", policy)
    world.settle()
    outage(world, harm, [1, 2], 600)
    return world
  }

  it("neither advances nor fails, and is analyzed again afterwards", () => {
    const world = held()
    expect(phaseOf(world)).toMatchObject({ hold: { why: "outage" }, during: { name: "shifting", step: 0 } })
    world.turns(170)
    expect(phaseOf(world)).toMatchObject({ name: "shifting", step: 0, window: { observed: 0 } })
    expect([crashCount(world.state.rollouts[2]), world.state.locks]).toEqual([0, []])
  })

  it("is rolled back if only the previous release recovers", () => {
    const world = held()
    outage(world, harm, [2], 360)
    expect(phaseOf(world)?.name).toBe("rolled-back")
  })

  it("continues if only the new release recovers", () => {
    const world = held()
    outage(world, harm, [1], 360)
    expect(phaseOf(world)?.name).toBe("shifting")
  })

  it("makes way for a newer release", () => {
    const world = held()
    const fix = world.push("c3", policy)
    world.turns(10)
    expect(world.instances("prod")).toContainEqual(expect.objectContaining({ release: fix, state: "ready" }))
  })
})

it.each([
  ["held if the previous release has just crashed too", [1, 2], "holding"],
  ["rolled back if it crashes alone", [2], "aborting"],
])("a release without measurements that has crashed twice is %s", (_, pools, phase) => {
  const world = served(policy)
  world.push("b2", policy)
  world.settle()
  outage(world, crash, [2], 2)
  outage(world, crash, pools, 1)
  world.evaluate([verdict("nodata", true)])
  expect(crashCount(world.state.rollouts[2])).toBeGreaterThanOrEqual(2)
  expect(phaseOf(world)?.name).toBe(phase)
})
