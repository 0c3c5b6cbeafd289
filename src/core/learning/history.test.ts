import { describe, expect, it } from "vitest"
import { atProd3, newest, oneRegion, release, served } from "../../testing/core-scenarios.ts"
import { CoreWorld, papiPolicy, verdict } from "../../testing/core-world.ts"
import { emptyHistory, learn, type PastRollout } from "./history.ts"
import { metricRecords } from "./ledger.ts"

const worse = verdict("worse", true)

/** A release that was automatically rolled back in production. */
function takenBack() {
  const { world } = atProd3()
  world.evaluate([worse])
  world.settle()
  const { number } = newest(world, "prod3")
  const pastRollout = (): PastRollout | undefined =>
    world.events.reduce(learn, emptyHistory).rollouts.find(({ rollout }) => rollout === number)
  return { world, number, pastRollout }
}

describe("the quality of each metric is tracked", () => {
  it.each([
    ["bad", true, 1],
    ["false-alarm", false, 0],
  ] as const)("the finding %s at unlock records whether the alarm was correct", (finding, bad, right) => {
    const { world, pastRollout } = takenBack()
    expect(pastRollout()).toMatchObject({ outcome: "taken-back", decided: { action: "rollback" } })
    expect(pastRollout()?.truth).toBeUndefined()
    world.dispatch({ type: "unlock", lock: 1, reason: "I looked", preventive: undefined, finding })
    expect(pastRollout()?.truth).toMatchObject({ bad, by: "person" })
    const [record] = metricRecords(world.events.reduce(learn, emptyHistory))
    expect(record).toMatchObject({ metric: worse.metric, accused: 1, precision: { right, of: 1 } })
  })

  it("another cause teaches nothing about the metric", () => {
    const { world, pastRollout } = takenBack()
    world.dispatch({
      type: "unlock",
      lock: 1,
      reason: "the database",
      preventive: undefined,
      finding: "other",
    })
    expect(pastRollout()?.truth?.bad).toBeUndefined()
    const [record] = metricRecords(world.events.reduce(learn, emptyHistory))
    expect(record?.precision.of).toBe(0)
  })

  it("a reported incident marks a release as bad even if every metric passed", () => {
    const { world, number, pastRollout } = takenBack()
    const [first] = world.events.reduce(learn, emptyHistory).rollouts
    expect(first?.truth).toMatchObject({ bad: false, by: "outcome" })
    world.dispatch({ type: "report-incident", rollout: first?.rollout ?? 0, reason: "orders were lost" })
    const { rollouts } = world.events.reduce(learn, emptyHistory)
    expect(rollouts[0]?.truth).toMatchObject({ bad: true, by: "person" })
    expect(pastRollout()?.rollout).toBe(number)
    expect(world.dispatch({ type: "report-incident", rollout: 99, reason: "x" }).refused?.code).toBe(
      "unknown",
    )
  })

  it("a revert of its commit makes a release bad", () => {
    const { world, number, pastRollout } = takenBack()
    const subject = pastRollout()?.subject ?? ""
    const found = world.events.find(({ event }) => event.type === "commit-found")
    if (found?.event.type !== "commit-found") throw new Error("no commit")
    const revert = {
      ...found,
      event: { ...found.event, commit: "f".repeat(40), subject: `Revert "${subject}"` },
    }
    const history = [...world.events, revert].reduce(learn, emptyHistory)
    expect(history.rollouts.find(({ rollout }) => rollout === number)?.truth).toMatchObject({
      bad: true,
      by: "revert",
    })
  })
})

it("does not attribute an operator's rollback to Immunity", () => {
  const world = served(oneRegion())
  release(world, "b2", oneRegion())
  world.dispatch({ type: "rollback-app", reason: "orders are lost" })
  world.settle()
  expect(world.events.reduce(learn, emptyHistory).rollouts[1]?.truth?.because).toBe(
    "rolled back by an operator: orders are lost",
  )
})

it("a flaky test is repeated and named from its history, and blocks nothing", () => {
  const commit = "a1".padEnd(40, "0")
  const world = new CoreWorld("papi", { flakyTests: new Set([commit]) })
  world.push("a1", papiPolicy())
  world.allTheWay()
  expect(world.state.regions.every(({ stable }) => stable !== undefined)).toBe(true)
  const [[name, history] = []] = Object.entries(world.events.reduce(learn, emptyHistory).tests)
  expect(name).toBe(papiPolicy().tests[0]?.name)
  expect(history).toMatchObject({ failed: 0, flaky: history?.runs })
})
