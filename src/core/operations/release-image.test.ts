import { expect, it } from "vitest"
import { CoreWorld, papiPolicy } from "../../testing/core-world.ts"

const image = `registry.example.com/team/papi@sha256:${"a".repeat(64)}`
const reason = "CI built it"
const policy = papiPolicy()
const byCi = { ...policy, build: { ...policy.build, by: "ci" as const } }

const builds = (world: CoreWorld) =>
  world.wants().flatMap((effect) => (effect.kind === "run-job" ? [effect.job] : []))
const stateOf = (world: CoreWorld, commit: string) =>
  world.state.commits.find(({ id }) => id === commit)?.state.name

it("a commit that CI builds waits until its image is named, and is released with that image", () => {
  const world = new CoreWorld()
  const commit = world.push("a", byCi)
  world.settle()
  expect([stateOf(world, commit), builds(world)]).toEqual(["waiting", []])
  expect(world.dispatch({ type: "deploy", commit, reason: "now" }).refused?.message).toContain(
    "immunity release",
  )
  expect(
    world.dispatch({ type: "release-image", commit: commit.slice(0, 7), image, reason }).refused,
  ).toBeUndefined()
  world.dispatch({ type: "tick" }, "immunity")
  expect(builds(world)).toMatchObject([{ kind: "build", commit, image }])
  world.allTheWay()
  const stable = world.state.regions.map((region) => world.state.rollouts[region.stable ?? 0]?.release)
  expect(new Set(stable)).toEqual(new Set([commit]))
})

it("the image of an older commit does not wait for that of a newer one", () => {
  const world = new CoreWorld()
  const older = world.push("a", byCi)
  const newer = world.push("b", byCi)
  world.dispatch({ type: "release-image", commit: older, image, reason })
  world.settle()
  expect([stateOf(world, older), stateOf(world, newer)]).toEqual(["built", "waiting"])
})

it("a commit keeps its first artifact, and an unknown one has none", () => {
  const world = new CoreWorld()
  const commit = world.push("a", policy)
  world.settle()
  expect(world.dispatch({ type: "release-image", commit, image, reason }).refused?.message).toContain(
    "already has an artifact",
  )
  const unknown = world.dispatch({ type: "release-image", commit: "ffff", image, reason })
  expect(unknown.refused?.message).toContain("push the commit before you release its image")
})
