import { expect, it } from "vitest"
import { atGate, atProd3, served } from "../../testing/core-scenarios.ts"
import { verdict } from "../../testing/core-world.ts"
import { pipelineView } from "./pipeline.ts"

const stageOf = (state: Parameters<typeof pipelineView>[0], region: string) =>
  pipelineView(state).find((stage) => stage.region === region)

it("lists the regions in order with their live releases", () => {
  const { state } = served()
  const stages = pipelineView(state)
  expect(stages.map(({ region }) => region)).toEqual(state.regions.map(({ name }) => name))
  for (const stage of stages) {
    expect(stage).toMatchObject({ tone: "ok", word: "healthy", ready: stage.size })
    expect(stage.rollout).toBeUndefined()
  }
})

it("shows the live release and the one waiting for approval", () => {
  const { world, commit } = atGate()
  const stage = stageOf(world.state, "prod3")
  expect(stage).toMatchObject({ word: "healthy", waitsFor: "an operator's approval" })
  expect(stage?.rollout).toMatchObject({ word: "needs a decision", tone: "wait", weight: 0 })
  expect(commit.startsWith(stage?.rollout?.commit ?? "none")).toBe(true)
  expect(stage?.serving?.commit).not.toBe(stage?.rollout?.commit)
})

it("shows a canary's weight, and a rollback's lock in its region", () => {
  const { world } = atProd3()
  expect(stageOf(world.state, "prod3")?.rollout).toMatchObject({ word: "deploying", weight: 25 })
  world.evaluate([verdict("worse", true)])
  world.settle()
  expect(stageOf(world.state, "prod3")).toMatchObject({
    word: "healthy",
    waitsFor: "an operator to release the lock",
    rollout: { word: "rolled back", tone: "bad", weight: 0 },
  })
  expect(stageOf(world.state, "prod4")?.waitsFor).toBeUndefined()
})

it("never calls a region without enough ready instances healthy", () => {
  const { state } = served()
  const regions = state.regions.map((region) => ({ ...region, instances: {} }))
  for (const stage of pipelineView({ ...state, regions }))
    expect(stage).toMatchObject({ tone: "bad", word: "down", ready: 0 })
})
