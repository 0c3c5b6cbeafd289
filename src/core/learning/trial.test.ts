import { describe, expect, it } from "vitest"
import { atProd3, newest } from "../../testing/core-scenarios.ts"
import { CoreWorld, papiPolicy, verdict } from "../../testing/core-world.ts"
import { metricRecords } from "./ledger.ts"
import { emptyHistory, learn, type Trial } from "./trial.ts"

const worse = verdict("worse", true)

/** A release that was automatically rolled back in production. */
function takenBack() {
  const { world } = atProd3()
  world.evaluate([worse])
  world.settle()
  const { number } = newest(world, "prod3")
  const trial = (): Trial | undefined =>
    world.events.reduce(learn, emptyHistory).trials.find(({ rollout }) => rollout === number)
  return { world, number, trial }
}

describe("the quality of each metric is tracked", () => {
  it.each([
    ["bad", true, 1],
    ["false-alarm", false, 0],
  ] as const)("the finding %s at unlock records whether the alarm was correct", (finding, bad, right) => {
    const { world, trial } = takenBack()
    expect(trial()).toMatchObject({ outcome: "taken-back", decided: { action: "rollback" } })
    expect(trial()?.truth).toBeUndefined()
    world.dispatch({ type: "unlock", lock: 1, reason: "I looked", preventive: undefined, finding })
    expect(trial()?.truth).toMatchObject({ bad, by: "person" })
    const [record] = metricRecords(world.events.reduce(learn, emptyHistory))
    expect(record).toMatchObject({ metric: worse.metric, accused: 1, precision: { right, of: 1 } })
  })

  it("another cause teaches nothing about the metric", () => {
    const { world, trial } = takenBack()
    world.dispatch({
      type: "unlock",
      lock: 1,
      reason: "the database",
      preventive: undefined,
      finding: "other",
    })
    expect(trial()?.truth?.bad).toBeUndefined()
    const [record] = metricRecords(world.events.reduce(learn, emptyHistory))
    expect(record?.precision.of).toBe(0)
  })

  it("a reported incident marks a release as bad even if every metric passed", () => {
    const { world, number, trial } = takenBack()
    const [first] = world.events.reduce(learn, emptyHistory).trials
    expect(first?.truth).toMatchObject({ bad: false, by: "outcome" })
    world.dispatch({ type: "report-incident", rollout: first?.rollout ?? 0, reason: "orders were lost" })
    const { trials } = world.events.reduce(learn, emptyHistory)
    expect(trials[0]?.truth).toMatchObject({ bad: true, by: "person" })
    expect(trial()?.rollout).toBe(number)
    expect(world.dispatch({ type: "report-incident", rollout: 99, reason: "x" }).refused?.code).toBe(
      "unknown",
    )
  })

  it("a revert of its commit makes a release bad", () => {
    const { world, number, trial } = takenBack()
    const subject = trial()?.subject ?? ""
    const found = world.events.find(({ event }) => event.type === "commit-found")
    if (found?.event.type !== "commit-found") throw new Error("no commit")
    const revert = {
      ...found,
      event: { ...found.event, commit: "f".repeat(40), subject: `Revert "${subject}"` },
    }
    const history = [...world.events, revert].reduce(learn, emptyHistory)
    expect(history.trials.find(({ rollout }) => rollout === number)?.truth).toMatchObject({
      bad: true,
      by: "revert",
    })
  })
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
