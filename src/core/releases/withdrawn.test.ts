import { expect, it } from "vitest"
import { active, atGate, atProd3, served } from "../../testing/core-scenarios.ts"
import { CoreWorld, papiPolicy } from "../../testing/core-world.ts"

const rewritten = (world: CoreWorld, head: string, gone: readonly string[], back: readonly string[] = []) =>
  world.dispatch({ type: "branch-rewritten", head, gone, back }, "immunity")

const releaseAt = (world: CoreWorld, region: string) => {
  const stable = world.state.regions.find(({ name }) => name === region)?.stable
  return stable === undefined ? undefined : world.state.rollouts[stable]?.release
}

it("a withdrawn commit is reported once, and its approval request is closed", () => {
  const { world, commit } = atGate()
  const [first = ""] = Object.keys(world.state.releases)
  expect(active(world, "prod3")).toMatchObject({ release: commit, phase: { name: "queued" } })
  const { events } = rewritten(world, first, [commit])
  expect(events.filter(({ type }) => type === "commits-withdrawn")).toHaveLength(1)
  expect(active(world, "prod3")).toBeUndefined()
  expect(rewritten(world, first, [commit]).events).toEqual([])
  world.allTheWay()
  expect(releaseAt(world, "prod3")).toBe(first)
  // Outside production, a release from the branch replaces the withdrawn one.
  expect(releaseAt(world, "sandbox1")).toBe(first)
})

it("a withdrawn canary returns its traffic without failing", () => {
  const { world, commit, rollout } = atProd3()
  rewritten(world, "f".repeat(40), [commit])
  world.settle()
  expect(rollout().phase).toMatchObject({ name: "cancelled", because: "its commit was removed from " })
  expect(world.state.locks).toEqual([])
  expect(world.state.quarantine).toEqual({})
})

it("a commit restored to the branch continues, and one that it superseded is built", () => {
  const world = new CoreWorld()
  world.dispatch({ type: "add-app", source: { url: "/srv/papi.git", branch: "main" } })
  world.dispatch({ type: "pause", reason: "three at once" })
  const [older, newer] = [world.push("a", papiPolicy()), world.push("b", papiPolicy())]
  world.dispatch({ type: "resume", rollout: undefined, reason: "go on" })
  world.settle()
  expect(world.state.releases[older]).toBeUndefined()
  rewritten(world, older, [newer])
  world.settle()
  expect(world.state.releases[older]).toBeDefined()
  rewritten(world, newer, [], [newer])
  expect(world.state.commits.filter(({ withdrawn }) => withdrawn)).toEqual([])
  expect(world.dispatch({ type: "deploy", commit: newer, reason: "" }).refused).toBeUndefined()
})

it("a withdrawn commit cannot be deployed", () => {
  const world = served()
  const commit = world.push("b2", papiPolicy())
  rewritten(world, "f".repeat(40), [commit])
  expect(world.dispatch({ type: "deploy", commit, reason: "all the same" }).refused?.message).toMatch(
    /b200000 is no longer on .*; push it again first/,
  )
})
