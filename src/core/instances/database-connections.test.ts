import { expect, it } from "vitest"
import { newest, oneRegion, release, served } from "../../testing/core-scenarios.ts"
import { type CoreWorld, papiPolicy } from "../../testing/core-world.ts"
import { crashCount } from "../state/crashes.ts"

const policy = oneRegion({ run: { ...papiPolicy().run, keep: 2 } })

/** Two kept pools, and a fourth release that is about to start. */
function withKeptPools(): CoreWorld {
  const world = served(policy)
  for (const id of ["b2", "c3"]) release(world, id, policy)
  world.push("d4", policy)
  return world
}

/** Lets the next instance of the fourth release exit before it is healthy. */
function crashNext(world: CoreWorld, lacksConnections: true | undefined): void {
  const starting = () =>
    world.instances("prod").find(({ pool, state, retired }) => pool === 4 && state === "starting" && !retired)
  for (let turns = 0; turns < 20 && !starting(); turns++) world.turn()
  const { id } = starting() ?? expect.unreachable()
  const exit = { code: 1, signal: undefined, because: "exit code 1" }
  const others = world.runningOn("local")
  const ended = {
    instance: id,
    state: "ended",
    address: undefined,
    exit,
    differences: [],
    lacksConnections,
  } as const
  world.dispatch(
    {
      type: "observed",
      servers: [{ server: "local", instances: [...others, ended], routes: undefined, released: [] }],
    },
    "immunity",
  )
}

it("stops the oldest kept pool, and starts again only when it is gone", () => {
  const world = withKeptPools()
  crashNext(world, true)
  expect(world.region("prod")?.kept).toEqual([2])
  world.now += 5_000
  world.dispatch({ type: "tick" }, "immunity")
  expect(world.instances("prod").filter(({ pool, retired }) => pool === 4 && !retired)).toEqual([])
  world.allTheWay()
  expect(newest(world, "prod")).toMatchObject({ number: 4, phase: { name: "succeeded" } })
  expect(crashCount(newest(world, "prod"))).toBe(0)
})

it("counts the crash once no kept pool is left", () => {
  const world = withKeptPools()
  for (const _ of [1, 2, 3]) crashNext(world, true)
  expect([world.region("prod")?.kept, crashCount(newest(world, "prod"))]).toEqual([[], 1])
})

it("keeps the pools after any other crash", () => {
  const world = withKeptPools()
  crashNext(world, undefined)
  expect([world.region("prod")?.kept, crashCount(newest(world, "prod"))]).toEqual([[2, 1], 1])
})
