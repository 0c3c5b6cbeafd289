import { describe, expect, it } from "vitest"
import { explorePolicy } from "../../config/explore.ts"
import {
  active,
  atGate,
  newest,
  oneRegion,
  release,
  served,
  setKey,
  unlockAll,
} from "../../testing/core-scenarios.ts"
import { CoreWorld, papiPolicy, verdict } from "../../testing/core-world.ts"
import type { Refusal } from "../evolve/draft.ts"
import { type Digest, shortCommit } from "../model/ids.ts"
import { pinnedArtifacts } from "../releases/artifact-retention.ts"
import type { Command, JobOutcome } from "../state/input.ts"
import { type Status, statusOf } from "../status/status.ts"

const policy = oneRegion()
const digest = (digit: string): Digest => `sha256:${digit.repeat(64)}`
const patched: JobOutcome = { kind: "built", digest: digest("f"), bytes: 1, fresh: true }

const request = (
  world: CoreWorld,
  more: Partial<Extract<Command, { type: "deploy" }>> = {},
): Refusal | undefined =>
  world.dispatch({ type: "deploy", commit: undefined, reason: "patch", rebuild: true, ...more }).refused

const endBuild = (world: CoreWorld, outcome: JobOutcome): void =>
  void world.dispatch({ type: "job-ended", job: world.state.rebuild?.job ?? "", outcome }, "immunity")

function rebuilt(world: CoreWorld, outcome: JobOutcome = patched): CoreWorld {
  expect(request(world)).toBeUndefined()
  endBuild(world, outcome)
  world.settle()
  return world
}

const serving = (world: CoreWorld, region = "prod"): string => shortCommit(world.stableRelease(region) ?? "")
const artifactOf = (world: CoreWorld): Digest | undefined =>
  world.state.releases[world.stableRelease("prod") ?? ""]?.digest
const status = (world: CoreWorld): Status => statusOf({ app: world.state, conditions: [], at: world.now })

describe("a rebuild", () => {
  it("asks for a fresh build, and is compared with the earlier one, which stays the rollback target", () => {
    const world = served(policy)
    const first = artifactOf(world)
    expect(request(world)).toBeUndefined()
    expect(world.wants()).toContainEqual({
      kind: "run-job",
      job: expect.objectContaining({ kind: "build", fresh: true }),
    })
    expect(status(world).sentence).toContain("is being rebuilt")
    endBuild(world, patched)
    world.settle()
    expect(world.measures()).toMatchObject([{ canary: { pool: "r2" }, control: { pool: "r1" } }])
    world.allTheWay()
    expect([serving(world), artifactOf(world), status(world).name]).toEqual([
      "a100000.b2",
      digest("f"),
      "Healthy",
    ])
    expect(pinnedArtifacts(world.state)).toEqual([first, digest("f")])

    world.dispatch({ type: "release-pools", region: "prod", reason: "done" })
    expect(world.dispatch({ type: "rollback-app", reason: "the new base is slow" }).refused).toBeUndefined()
    world.allTheWay()
    expect([serving(world), artifactOf(world)]).toEqual(["a100000", first])
  })

  it("goes through every region and gate, and is explored", () => {
    const world = rebuilt(served())
    expect(serving(world, "sandbox1")).toBe("a100000.b2")
    world.evaluate([verdict("ok", true)])
    world.settle()
    expect(active(world, "prod3")?.phase).toMatchObject({ name: "queued", gate: {} })
    world.allTheWay()
    expect(serving(world, "prod4")).toBe("a100000.b2")

    const explored = rebuilt(served(oneRegion({ explore: explorePolicy({ explore: {} }) })))
    expect(explored.wants()).toContainEqual({
      kind: "run-job",
      job: expect.objectContaining({ kind: "explore" }),
    })
  })

  it("is rolled back when it is worse, also for an irreversible commit, and quarantines only itself", () => {
    const world = served(policy)
    release(world, "b2", policy, ["db/migrate/1.sql"])
    rebuilt(world).evaluate([verdict("worse", true)])
    world.settle()
    expect(Object.keys(world.state.quarantine).map(shortCommit)).toEqual(["b200000.b2"])
    unlockAll(world)
    expect(status(world).sentence).toContain("the rebuild b200000.b2 is quarantined")

    expect(world.dispatch({ type: "deploy", commit: undefined, reason: "restart" }).refused).toBeUndefined()
    world.allTheWay()
    setKey(world, "LEVEL", "debug")
    world.allTheWay()
    expect(serving(world)).toBe("b200000.c1")
    rebuilt(world, { ...patched, digest: digest("e") }).allTheWay()
    expect([serving(world), status(world).name]).toEqual(["b200000.b3", "Healthy"])
  })

  it("does not return with a configuration change that was made during its failed rollout", () => {
    const world = rebuilt(served(policy))
    setKey(world, "LEVEL", "debug")
    world.evaluate([verdict("worse", true)])
    world.settle()
    unlockAll(world)
    world.allTheWay()
    expect(serving(world)).toBe("a100000.c1")
  })

  it("keeps its artifact through a configuration change, and can be named in a rollback", () => {
    const world = rebuilt(served(policy))
    world.allTheWay()
    setKey(world, "LEVEL", "debug")
    world.allTheWay()
    expect([serving(world), artifactOf(world)]).toEqual(["a100000.b2.c1", digest("f")])
    release(world, "b2", policy)
    for (const to of ["a100000.b2.c1", "a100000.b2", "a100000"]) {
      expect(world.dispatch({ type: "rollback-app", to, reason: "back" }).refused).toBeUndefined()
      world.allTheWay()
      expect(serving(world)).toBe(to)
    }
  })

  it("is left by a rollback that keeps the configuration", () => {
    const world = rebuilt(served(policy))
    world.allTheWay()
    setKey(world, "TOKEN", "rotated")
    world.allTheWay()
    world.dispatch({ type: "rollback-app", to: "a100000", keepConfig: true, reason: "back" })
    world.allTheWay()
    expect(serving(world)).toBe("a100000.c1")
  })

  it("rolls out nothing if its result is identical, unless it runs on another Node", () => {
    const world = served(policy)
    const same = { ...patched, digest: artifactOf(world) ?? digest("0") }
    rebuilt(world, same)
    expect([world.state.rebuild?.state, world.state.nextRollout, status(world).name]).toEqual([
      "identical",
      2,
      "Healthy",
    ])
    rebuilt(world, { ...same, node: "24.1.1" }).allTheWay()
    expect(serving(world)).toBe("a100000.b3")
  })

  it.each<[string, JobOutcome]>([
    ["the registry is down", { kind: "failed", because: "the registry is down" }],
    ["too old to pull base images", { kind: "built", digest: digest("f"), bytes: 1 }],
  ])("leaves the live release as it is, and reports: %s", (because, outcome) => {
    const world = rebuilt(served(policy), outcome)
    expect([serving(world), world.state.commits[0]?.state.name]).toEqual(["a100000", "built"])
    expect(status(world)).toMatchObject({ name: "Build failed", sentence: expect.stringContaining(because) })
    rebuilt(world).allTheWay()
    expect([serving(world), status(world).name]).toEqual(["a100000.b3", "Healthy"])
  })

  it("takes the live commit, and not a newer one that is quarantined", () => {
    const world = served(policy)
    world.faults = { failingTests: new Set([world.push("b2", policy)]) }
    world.settle()
    rebuilt(world).allTheWay()
    expect(serving(world)).toBe("a100000.b2")
    expect(status(world).sentence).toContain('the newest commit b200000 "change b2" is quarantined')
  })

  it("is followed by a commit that is pushed meanwhile, and gives way to a hotfix", () => {
    const world = served(policy)
    request(world)
    world.push("b2", policy)
    endBuild(world, patched)
    world.allTheWay()
    expect(serving(world)).toBe("b200000")

    request(world)
    const commit = world.push("c3", policy)
    expect(world.dispatch({ type: "deploy", commit, hotfix: true, reason: "urgent" }).refused).toBeUndefined()
    world.allTheWay()
    expect([serving(world), world.state.commits[1]?.state.name]).toEqual(["c300000", "built"])
  })

  it("is discarded if its commit is rolled back meanwhile", () => {
    const world = served(policy)
    release(world, "b2", policy)
    request(world)
    world.dispatch({ type: "rollback-app", reason: "wrong prices" })
    endBuild(world, patched)
    unlockAll(world)
    world.allTheWay()
    expect(serving(world)).toBe("a100000")
    expect(world.state.rebuild).toMatchObject({
      state: "failed",
      because: expect.stringContaining("discarded"),
    })
  })
})

describe("a rebuild is refused", () => {
  it("while a newer commit is on its way, with a command that ends the wait", () => {
    const { world } = atGate()
    const { number } = newest(world, "prod3")
    expect(request(world)?.message).toContain(`immunity rollback papi#${number}`)
    world.dispatch({ type: "rollback", rollout: number, reason: "the patch goes first" })
    rebuilt(world).allTheWay()
    expect(serving(world, "prod4")).toBe("a100000.b2")
  })

  it("without a live release, under a lock and during another build", () => {
    expect(request(new CoreWorld())?.message).toContain("no live release")
    const world = rebuilt(served(policy))
    world.evaluate([verdict("worse", true)])
    world.settle()
    expect(request(world)?.code).toBe("locked")
    unlockAll(world)
    expect(request(world)).toBeUndefined()
    expect(request(world)?.message).toContain("is being built")
  })

  it.each([
    [{ commit: "b200" }, "commit is b200, but --rebuild builds the live commit a100000"],
    [{ hotfix: true }, "cannot be combined with --hotfix"],
    [{ skipChecks: true }, "cannot be combined with --skip-checks"],
  ])("with %o", (options, message) => {
    expect(request(served(policy), options)?.message).toContain(message)
  })

  it.each([undefined, "ci"] as const)("for an image from CI, with build.by %s", (by) => {
    const world = served(policy)
    world.dispatch({ type: "pause", reason: "CI is first" })
    const commit = world.push("b2", oneRegion({ build: { ...papiPolicy().build, ...(by && { by }) } }))
    world.dispatch({
      type: "release-image",
      commit,
      image: `registry.example.com/shop@${digest("c")}`,
      reason: "CI",
    })
    world.dispatch({ type: "resume", rollout: undefined, reason: "go" })
    world.allTheWay()
    expect(request(world)?.message).toContain("b200000 cannot be rebuilt, because CI built its image")
  })
})
