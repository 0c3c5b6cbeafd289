import { expect, it } from "vitest"
import { newest, served } from "../testing/core-scenarios.ts"
import { papiPolicy } from "../testing/core-world.ts"
import { deliveriesIn } from "./deliveries.ts"
import { notificationsFor } from "./notifications.ts"

const commit = "b2".padEnd(40, "0")
const artifact = { release: commit, digest: `sha256:${commit.padEnd(64, "0")}` }
const region = "sandbox1"

it("a delivery has a step for its commit, its build, each rollout and the artifact that users get", () => {
  const world = served()
  const { state, events } = world
  const since = events.length
  world.push("b2", papiPolicy())
  world.allTheWay()
  const steps = deliveriesIn(state, events.slice(since)).map(({ delivery }) => delivery)
  const build = expect.stringContaining("build")
  const rollout = newest(world, region).number
  expect(steps.slice(0, 6)).toEqual([
    { kind: "merged", commit, repository: undefined },
    { kind: "build-started", build },
    { kind: "build-finished", build, artifact },
    { kind: "rollout-started", rollout, region },
    { kind: "rollout-finished", rollout, region, outcome: "success", because: expect.any(String) },
    { kind: "upgraded", region, artifact },
  ])
  expect(steps.filter(({ kind }) => kind === "upgraded")).toHaveLength(4)
})

it("a rollback names the restored artifact", () => {
  const world = served()
  world.push("b2", papiPolicy())
  world.allTheWay()
  const { state, events } = world
  const since = events.length
  const rollout = newest(world, "prod4").number
  world.dispatch({ type: "rollback", rollout, reason: "it is slow" })
  world.settle()
  const steps = deliveriesIn(state, events.slice(since)).map(({ delivery }) => delivery)
  const before = "a1".padEnd(40, "0")
  expect(steps).toContainEqual({
    kind: "rollout-finished",
    rollout,
    region: "prod4",
    outcome: "failure",
    because: expect.stringContaining("it is slow"),
  })
  expect(steps).toContainEqual({
    kind: "rolled-back",
    region: "prod4",
    artifact: { release: before, digest: `sha256:${before.padEnd(64, "0")}` },
  })
})

it("only a target for CDEvents gets the steps of a delivery, each under an id of its own", () => {
  const to = "https://a.example"
  const noticesWith = (channel: string | undefined) => {
    const world = served(papiPolicy({ notify: [{ webhook: to, channel, on: [] }] }))
    const { state, events } = world
    const since = events.length
    world.push("b2", papiPolicy())
    world.allTheWay()
    return notificationsFor(state, events.slice(since))
  }
  expect(noticesWith(undefined)).toEqual([])
  const notices = noticesWith("cdevents")
  expect(notices[0]).toMatchObject({ to, channel: "cdevents", data: { kind: "merged", commit } })
  expect(new Set(notices.map(({ id }) => id)).size).toBe(notices.length)
})
