import { Value } from "typebox/value"
import { describe, expect, it } from "vitest"
import { composeService } from "../../config/compose/services.ts"
import { servicesPolicy } from "../../config/services.ts"
import { ServiceSpecFields } from "../../ports/service-schemas.ts"
import {
  active,
  newest,
  oneRegion,
  release,
  served,
  setKey,
  unlockAll,
} from "../../testing/core-scenarios.ts"
import { CoreWorld } from "../../testing/core-world.ts"
import type { ComposeContainer } from "../model/compose/model.ts"
import type { Policy, RegionPolicy } from "../model/policy.ts"
import { obstacleToReturn } from "../releases/return-rule.ts"
import { statusOf } from "../status/status.ts"
import { serviceEffects } from "./services.ts"

type Declared = Parameters<typeof servicesPolicy>[0]

function declaring(services: Declared, region: Partial<RegionPolicy> = {}): Policy {
  const policy = oneRegion({}, region)
  return { ...policy, run: { ...policy.run, ...servicesPolicy(services) } }
}

const postgres = { db: "postgresql:17" }
const search = { image: "example/search:1.2", port: 7700, volumes: ["/data"] }
const status = ({ state, now }: CoreWorld) => statusOf({ app: state, conditions: [], at: now })
const specs = (world: CoreWorld) => world.services?.list().map(({ spec }) => spec)
const serving = (world: CoreWorld) => world.stableRelease("prod")?.slice(0, 2)
function apply(world: CoreWorld, name = "db") {
  const { refused } = world.dispatch({ type: "apply-service", region: "prod", name, reason: "checked" })
  world.allTheWay()
  return refused
}
function failing(world: CoreWorld, problem: string | undefined) {
  if (world.services) world.services.problem = problem
  world.allTheWay()
}

describe("a commit", () => {
  it.for<[Declared, Declared, string]>([
    [postgres, { db: "postgresql:18" }, "from PostgreSQL 17.1 to PostgreSQL 18"],
    [{ db: "postgresql" }, { db: "postgresql:16" }, "to PostgreSQL 16"],
    [postgres, { db: { engine: "postgresql:17", image: "postgis/postgis:17-3.5" } }, "to postgis/postgis"],
    [{ db: search }, { db: { ...search, image: "example/search:2.0" } }, "to example/search:2.0"],
    [{ db: search }, { db: { ...search, volumes: [] } }, "changes the volumes"],
  ])("from %j to %j waits for an administrator", ([before, after, because]) => {
    const world = served(declaring(before))
    const untouched = specs(world)
    release(world, "b2", declaring(after))
    expect(status(world)).toMatchObject({
      name: "Held",
      sentence: expect.stringContaining(because),
      action: expect.stringContaining("immunity services apply papi db --region prod"),
    })
    setKey(world, "API_KEY", "rotated")
    world.allTheWay()
    expect(world.stableRelease("prod")).toMatch(/^a1.*\.c1$/)
    expect(specs(world)).toEqual(untouched)
    apply(world)
    expect(serving(world)).toBe("b2")
  })

  it("that removes a service is halted, and continues when an administrator applies that", () => {
    const world = served(declaring(postgres))
    release(world, "b2", declaring({}))
    expect(status(world)).toMatchObject({
      name: "Halted",
      sentence: expect.stringContaining("removes the service db"),
    })
    apply(world)
    expect(serving(world)).toBe("b2")
  })

  it("with a minor version is deployed, and the service is restarted only on request", () => {
    const world = served(declaring(postgres))
    const untouched = specs(world)
    release(world, "b2", declaring({ db: "postgresql:17.4" }))
    expect([serving(world), specs(world)]).toEqual(["b2", untouched])
    expect(status(world).action).toContain("a release never restarts a service")
    apply(world)
    expect(specs(world)).toMatchObject([{ definition: { version: "17.4" } }])
    expect(status(world).action).not.toContain("service")
  })

  it("that renames a service waits until both the new and the old one are confirmed", () => {
    const world = served(declaring(postgres))
    release(world, "b2", declaring({ main: "postgresql:17" }))
    expect(status(world).sentence).toContain("would begin with the empty service main")
    apply(world, "main")
    expect(status(world).sentence).toContain("removes the service db")
    apply(world)
    expect(serving(world)).toBe("b2")
  })

  it("that may replace SQLite waits, and then never serves beside the previous release", () => {
    const plain = declaring({})
    const world = served({ ...plain, run: { ...plain.run, data: ["data"] } })
    const next = declaring(postgres)
    release(world, "b2", { ...next, run: { ...next.run, data: ["data"] } })
    expect(status(world).sentence).toContain("DATABASE_URL would lead to the service db")
    apply(world)
    const rollout = newest(world, "prod")
    expect([serving(world), rollout.schedule.map(({ weight }) => weight)]).toEqual(["b2", [1]])
    for (const path of ["open-tabs", "after-rollout"] as const)
      expect(obstacleToReturn(world.state, path, rollout)?.kind).toBe("other-database")
  })

  it("cannot turn a service into another kind", () => {
    const world = served(declaring(postgres))
    release(world, "b2", declaring({ db: "mysql" }))
    expect(apply(world)?.message).toContain("another name")
    expect(serving(world)).toBe("a1")
  })

  it.for([
    [["local", "b"], "the region has 2"],
    [["b"], "is on local"],
  ] as const)("cannot move its region to %j", ([servers, because]) => {
    const world = served(declaring(postgres))
    release(world, "b2", declaring(postgres, { servers }))
    expect(status(world).sentence).toContain(because)
  })

  it("corrects a service that has never started", () => {
    const world = new CoreWorld()
    world.push("a1", declaring({ db: "postgresql:71" }))
    failing(world, "no such image")
    expect([world.instances("prod"), status(world).name]).toEqual([[], "Held"])
    world.push("b2", declaring(postgres))
    world.settle()
    failing(world, undefined)
    expect([serving(world), specs(world)]).toMatchObject(["b2", [{ definition: { version: "17" } }]])
  })

  it("starts no service before its approval", () => {
    const world = new CoreWorld()
    world.push("a1", declaring(postgres, { gate: { expires: 3_600_000, notAuthor: false } }))
    world.settle()
    expect([active(world, "prod")?.phase.name, specs(world)]).toEqual(["queued", []])
  })
})

describe("a rollback", () => {
  const rollBack = (world: CoreWorld) => {
    expect(world.dispatch({ type: "rollback-app", reason: "test" }).refused).toBeUndefined()
    world.allTheWay()
  }

  it("past the commit that added a service leaves it running", () => {
    const world = served(declaring({}))
    release(world, "b2", declaring(postgres))
    const untouched = specs(world)
    rollBack(world)
    unlockAll(world)
    release(world, "c3", declaring({}))
    expect([serving(world), specs(world)]).toEqual(["c3", untouched])
  })

  it("past an upgrade keeps the new version, and waits for no service", () => {
    const world = served(declaring(postgres))
    release(world, "b2", declaring({ db: "postgresql:18" }))
    apply(world)
    const untouched = specs(world)
    failing(world, "its disk is full")
    rollBack(world)
    expect([serving(world), specs(world)]).toEqual(["a1", untouched])
    failing(world, undefined)
    expect(status(world).action).not.toContain("services apply")
    apply(world)
    expect(specs(world)).toMatchObject([{ definition: { version: "18" } }])
  })

  it("past a removal starts the service with its data again", () => {
    const world = served(declaring(postgres))
    release(world, "b2", declaring({}))
    apply(world)
    expect(specs(world)).toMatchObject([{ state: "running" }])
    world.dispatch({ type: "release-pools", region: "prod", reason: "test" })
    world.settle()
    expect(specs(world)).toMatchObject([{ state: "stopped" }])
    rollBack(world)
    expect([serving(world), specs(world)]).toMatchObject(["a1", [{ state: "running", hasData: true }]])
  })
})

it("an external address replaces a service, and removing it waits for an administrator", () => {
  const world = new CoreWorld()
  setKey(world, "DATABASE_URL", "postgres://elsewhere/shop")
  release(world, "a1", declaring(postgres))
  const before = world.stableRelease("prod")
  const starts = world
    .wants()
    .flatMap((effect) => (effect.kind === "start-instance" ? [effect.instance.run.services] : []))
  expect([specs(world), starts]).toEqual([[], [undefined, undefined]])
  world.dispatch({
    type: "configure",
    changes: [{ key: "DATABASE_URL", region: undefined, value: undefined }],
    reason: "test",
  })
  world.allTheWay()
  expect(status(world).action).toContain("immunity services import papi db FILE --region prod")
  expect(world.stableRelease("prod")).toBe(before)
  apply(world)
  expect(world.stableRelease("prod")).not.toBe(before)
})

it("a service that is down is an outage, and a new commit waits for it without a lock", () => {
  const world = served(declaring(postgres))
  failing(world, "its disk is full")
  release(world, "b2", declaring(postgres))
  expect(status(world)).toMatchObject({
    name: "Service down",
    tone: "bad",
    action: expect.stringContaining("immunity logs papi.prod.db"),
  })
  expect([serving(world), world.state.locks]).toEqual(["a1", []])
  failing(world, undefined)
  expect(serving(world)).toBe("b2")
})

it.for<[string, Declared]>([
  ["both releases use", postgres],
  ["the canary adds", {}],
])("a service that %s can be restarted during a rollout only once it has failed", ([, before]) => {
  const world = served(declaring(before))
  world.push("b2", declaring(postgres))
  world.settle()
  const restart = () => world.dispatch({ type: "apply-service", region: "prod", name: "db", reason: "hangs" })
  expect(restart().refused?.message).toContain("in progress")
  if (world.services) world.services.problem = "it does not respond"
  world.turns(2)
  expect([active(world, "prod")?.phase.name, restart().refused]).toEqual(["shifting", undefined])
  expect(world.state.services).toMatchObject([{ isRetired: false, appliedAt: world.now }])
})

it("a platform without services points to a managed database, whose address lets the release continue", () => {
  const world = new CoreWorld()
  world.services = undefined
  release(world, "a1", declaring(postgres))
  expect(status(world).sentence).toContain("use a managed database")
  setKey(world, "DATABASE_URL", "postgres://managed/shop")
  world.allTheWay()
  expect(status(world).name).toBe("Healthy")
})

it.for([
  [undefined, [{ state: "stopped" }]],
  [{ of: "shop", until: Number.MAX_SAFE_INTEGER }, []],
] as const)("a removal deletes the data of a preview only: %j", ([preview, left]) => {
  const world = new CoreWorld()
  world.dispatch({ type: "add-app", source: { url: "papi", branch: "main", preview } })
  release(world, "a1", declaring(postgres))
  expect(specs(world)).toMatchObject([{ state: "running" }])
  world.dispatch({ type: "remove-app", reason: "test" })
  world.settle()
  expect(specs(world)).toMatchObject(left)
})

it("a spec has only the fields that an agent accepts", () => {
  expect(specs(served(declaring(postgres)))?.map((spec) => Value.Check(ServiceSpecFields, spec))).toEqual([
    true,
  ])
})

describe("a service of a Compose file", () => {
  function composing(more: Partial<ComposeContainer> = {}): Policy {
    const lists = {
      defaults: [],
      envFiles: [{ path: ".env" }],
      environment: [],
      mounts: [],
      aliases: [],
      dependsOn: [],
    }
    const service = composeService(
      { name: "db", role: "service", image: "postgres:17", options: {}, ...lists, ...more },
      { ports: [], baseImage: undefined, files: [], read: () => undefined },
    )
    if ("problem" in service) throw new Error(service.problem)
    const policy = oneRegion()
    return { ...policy, run: { ...policy.run, services: [service] } }
  }

  it("is not restarted by other settings or values, which reach its agent from the release", () => {
    const world = served(composing())
    release(
      world,
      "b2",
      composing({ mounts: [{ kind: "commit", path: "init", target: "/docker-entrypoint-initdb.d" }] }),
    )
    setKey(world, "API_KEY", "other")
    world.allTheWay()
    expect(world.stableRelease("prod")).toMatch(/^b2.*\.c1$/)
    expect(status(world).name).toBe("Healthy")
    expect(serviceEffects(world.state)).toMatchObject([
      { service: { appliedAt: 0, inputs: { configuration: { values: { API_KEY: { plain: "other" } } } } } },
    ])
    expect(JSON.stringify(world.state.services)).not.toContain("other")
  })

  it("holds a change of the configuration with which the application could not sign in, until it is applied", () => {
    const world = served(composing())
    if (world.services) world.services.conflict = { because: "it has another password", advice: "Apply it." }
    setKey(world, "POSTGRES_PASSWORD", "rotated")
    world.allTheWay()
    expect(status(world)).toMatchObject({
      name: "Held",
      sentence: expect.stringContaining("another password"),
    })
    if (world.services) world.services.conflict = undefined
    expect(apply(world)).toBeUndefined()
    expect(world.stableRelease("prod")).toMatch(/\.c1$/)
  })

  it.for<[string, Policy, string]>([
    ["a declared database", declaring(postgres), "from immunity.yaml to the Compose file"],
    ["no database", oneRegion(), "the host name db would lead to the service db"],
  ])("waits for the data of a release with %s", ([, before, because]) => {
    const world = served(before)
    release(world, "b2", composing())
    expect(status(world)).toMatchObject({
      name: "Held",
      sentence: expect.stringContaining(because),
      action: expect.stringContaining("immunity services import"),
    })
  })
})
