import { describe, expect, it } from "vitest"
import { reachablePools } from "../../core/rollout/reachable-pools.ts"
import { statusOf } from "../../core/status/status.ts"
import { active, served } from "../../testing/core-scenarios.ts"
import { type CoreWorld, papiPolicy, verdict } from "../../testing/core-world.ts"
import { experimentsOf, minute, serviceWith, statusText } from "./scenarios.fixture.ts"
import { type WatchedService, watchedPolicy } from "./watched-service.fixture.ts"

const gated = watchedPolicy({}, { gate: { expires: 24 * 60 * minute, notAuthor: false } })
const migrating = watchedPolicy({
  releaseCommand: { command: "migrate", timeout: minute },
  rollback: { irreversible: [], scope: "production" },
})

const setSecret = (world: CoreWorld, sealed: string | undefined) =>
  world.dispatch({
    type: "configure",
    changes: [{ key: "API_KEY", region: undefined, value: sealed === undefined ? undefined : { sealed } }],
    reason: "test",
  })

/** A service with a secret, after the release that `change` causes has succeeded. */
function releasedBy(change: (world: CoreWorld) => void) {
  const service = serviceWith()
  setSecret(service.world, "old")
  service.run(30 * minute)
  change(service.world)
  service.world.settle()
  service.world.approveAll()
  service.run(30 * minute)
  expect(service.region.active).toBeUndefined()
  return service
}

function failLate(service: WatchedService) {
  const commit = service.world.stableRelease("prod")?.slice(0, 2)
  service.behaviour = (own) => (own === commit ? { errors: 0.5 } : {})
  service.run(10 * minute)
}

const keptForTabs = ({ world, region }: WatchedService) => reachablePools(world.state, region, minute).kept

const overtakeHotfix = (commits: number) => (world: CoreWorld) => {
  const commit = world.push("b2", gated)
  world.dispatch({ type: "deploy", commit, hotfix: true, reason: "a security hole" })
  world.settle()
  for (let i = 0; i < commits; i++) world.push(`c3${i}f`, gated)
}

/** A rotation goes ahead of a commit, unless an operator chooses the commit while both wait at the gate. */
function rotateWithCommit(world: CoreWorld) {
  const regions = gated.regions.flatMap((prod) => [
    { ...prod, name: "sandbox", production: false, gate: undefined, watch: 0 },
    prod,
  ])
  world.push("a2", { ...gated, regions })
  world.allTheWay()
  const commit = world.push("b2", { ...gated, regions })
  setSecret(world, "new")
  for (let step = 0; step < 30; step++) {
    world.settle()
    world.evaluate([verdict("ok", true)])
  }
  world.dispatch({ type: "deploy", commit, hotfix: false, reason: "it needs the new key" })
}

describe.each<[string, (world: CoreWorld) => void, string]>([
  ["a rotated secret", (world) => setSecret(world, "new"), "has the replaced value of API_KEY"],
  ["a removed secret", (world) => setSecret(world, undefined), "has the replaced value of API_KEY"],
  ["a secret that arrived with a commit", rotateWithCommit, "keep the new secrets"],
  ["a hotfix that a later commit overtook", overtakeHotfix(1), "releases before b200000 were closed"],
  ["a hotfix behind sixty later commits", overtakeHotfix(60), "releases before b200000 were closed"],
  [
    "an irreversible commit that a later one overtook",
    (world) => {
      world.push("b2", gated, ["db/migrate/1.sql"])
      world.push("c3", gated)
    },
    "its changes are irreversible",
  ],
])("after %s", (_, change, evidence) => {
  it("a late fault is reported with the obstacle and the command, and open tabs stay off the older release", () => {
    const service = releasedBy(change)
    const { stable } = service.region
    expect(keptForTabs(service)).toEqual([])
    failLate(service)
    expect([experimentsOf(service), service.region.stable]).toEqual([[], stable])
    expect(statusText(service)).toContain(evidence)
    expect(statusText(service)).toContain("run: immunity rollback papi")
  })

  it("the older release does not take over during an outage", () => {
    const service = releasedBy(change)
    const { stable = 0 } = service.region
    service.behaviour = () => ({ errors: 1 })
    service.run(5 * minute, () => {
      for (const { id, pool } of service.world.instances("prod")) if (pool === stable) service.world.fail(id)
      service.world.observe()
      expect(service.region.weights).toEqual({ [stable]: 100 })
      return false
    })
  })
})

describe("after a release command", () => {
  it("no experiment uses the older release, but its open tabs keep working", () => {
    const service = releasedBy((world) => world.push("b2", migrating))
    expect(keptForTabs(service)).toHaveLength(1)
    failLate(service)
    expect(experimentsOf(service)).toEqual([])
    expect(statusText(service)).toContain("may not fit the data after the release command of b200000")
  })

  it("a late fault is rolled back if the migration is declared to be compatible", () => {
    const migrations = { paths: ["db/**"], contract: [], window: undefined, shared: [] }
    const service = releasedBy((world) => world.push("b2", { ...migrating, migrations }, ["db/1.sql"]))
    failLate(service)
    expect(service.weightOf("a1")).toBe(100)
  })
})

it("rolls back to a release that has the hotfix", () => {
  const service = releasedBy(overtakeHotfix(1))
  service.world.push("d4", watchedPolicy())
  service.run(30 * minute)
  failLate(service)
  expect(service.weightOf("c3")).toBe(100)
})

it("ends a comparison when an operator closes the older releases", () => {
  const service = releasedBy((world) => world.push("b2", watchedPolicy()))
  service.behaviour = () => ({ errors: 0.5 })
  service.run(10 * minute, () => service.weightOf("a1") > 0)
  service.world.dispatch({ type: "close-pools", reason: "a security hole" })
  service.world.settle()
  expect(service.weightOf("a1")).toBe(0)
})

it.each([false, true])(
  "stops no instance once a withdrawn release is named a hotfix (paused: %s)",
  (isPaused) => {
    const service = serviceWith()
    const { world } = service
    world.push("b2", watchedPolicy())
    service.run(10 * minute, () => service.weightOf("b2") > 0)
    service.behaviour = () => ({ errors: 0.2 })
    service.run(10 * minute, () => experimentsOf(service).length > 0)
    if (isPaused) world.dispatch({ type: "pause", reason: "test" })
    world.dispatch({ type: "close-pools", reason: "a security hole" })
    service.run(3 * minute)
    expect([experimentsOf(service), service.weightOf("b2") > 0]).toEqual([["withdrawal"], !isPaused])
  },
)

it("keeps a rotation in the regions where it succeeded when a later region rolls it back", () => {
  const world = served(papiPolicy())
  setSecret(world, "old")
  world.allTheWay()
  setSecret(world, "new")
  for (let i = 0; i < 20 && active(world, "prod4")?.phase.name !== "shifting"; i++) {
    world.evaluate([verdict("ok", true)])
    world.approveAll()
    world.settle()
  }
  world.evaluate([verdict("worse", true)])
  world.settle()
  expect(["prod3", "prod4"].map((name) => world.stableRelease(name)?.slice(-2))).toEqual(["c2", "c1"])
  expect(world.state.configuration.common).toEqual({ API_KEY: { sealed: "new" } })
  expect(active(world, "sandbox1")).toBeUndefined()
  expect(statusOf({ app: world.state, conditions: [], at: world.now }).action).toMatch(
    /^a100000.c2 is still receiving traffic in prod3\. .* replaced value of API_KEY/,
  )
})

it("stops a release's rollout in the next region when it is rolled back in an earlier one", () => {
  const world = served(papiPolicy())
  const commit = world.push("b2", papiPolicy())
  for (let i = 0; i < 20 && active(world, "prod4")?.phase.name !== "baking"; i++) {
    world.evaluate([verdict("ok", true)])
    world.approveAll()
    world.settle()
  }
  expect(active(world, "prod4")).toMatchObject({ release: commit, hadTraffic: true })
  const rollout = world.state.regions.find(({ name }) => name === "prod3")?.stable ?? 0
  expect(world.dispatch({ type: "rollback", rollout, reason: "a late fault" }).refused).toBeUndefined()
  world.settle()
  expect(world.instances("prod4").map(({ release }) => release)).not.toContain(commit)
})
