import { describe, expect, it } from "vitest"
import { defaultTable } from "../../core/decision/default-table.ts"
import { chanceFrom } from "../../core/judge/fixtures.ts"
import type { Verdict } from "../../core/model/verdict.ts"
import { verdict } from "../../testing/core-world.ts"
import { minute, outcomeOf, promoted, rolloutOf, serviceWith, statusText } from "./scenarios.fixture.ts"
import { WatchedService, watchedPolicy } from "./watched-service.fixture.ts"

const haltsOnly = {
  decisions: {
    ...defaultTable,
    rules: defaultTable.rules.map((rule) => ({
      ...rule,
      then: rule.then === "rollback" ? "halt" : rule.then,
    })),
  },
}

function withSecondRelease(policy = watchedPolicy(haltsOnly)) {
  const service = serviceWith(watchedPolicy(), () => ({ files: 20 }))
  service.world.push("b2", policy)
  return service
}

function leakFiles(service: ReturnType<typeof serviceWith>) {
  const since = service.world.now
  service.behaviour = (commit) => ({
    files: 20 + (commit === "b2" ? (service.world.now - since) / 1_000 : 0),
  })
}

describe("with a decision table that only halts", () => {
  it("a release that harms both sides is halted", () => {
    const service = withSecondRelease()
    service.behaviour = () => (service.weightOf("b2") > 0 ? { errors: 0.1 } : {})
    service.run(20 * minute)
    expect(rolloutOf(service).phase).toMatchObject({ name: "holding", hold: { why: "halted" } })
    expect(service.weightOf("b2")).toBe(0)
  })

  it("a leak during the bake is halted", () => {
    const service = withSecondRelease(watchedPolicy(haltsOnly, { bake: 60 * minute }))
    leakFiles(service)
    service.run(30 * minute)
    expect(rolloutOf(service).phase).toMatchObject({ name: "holding", hold: { why: "halted" } })
  })

  it.each(["leak", "errors"])("a late fault is reported and not rolled back: %s", (fault) => {
    const service = withSecondRelease()
    service.run(15 * minute)
    if (fault === "leak") leakFiles(service)
    else service.behaviour = (commit) => (commit === "b2" ? { errors: 0.5 } : {})
    service.run(45 * minute)
    expect(outcomeOf(service)).toEqual(promoted)
    expect(statusText(service)).toContain("because the decision table does not roll back for `history`")
  })
})

describe("a late comparison about errors", () => {
  const atEndpoint = (path: string, variant: string): Verdict =>
    verdict("worse", false, {
      metric: "endpoints",
      paths: [
        {
          endpoint: "GET /a",
          path,
          variant,
          state: "proven",
          structural: path === "errors",
          raw: 9,
          noise: 0,
          confirmed: 0,
        },
      ],
    })

  it.each([
    ["a slower release", verdict("worse", true, { metric: "latency_p95" }), "comparison"],
    ["a smaller body", atEndpoint("body", "smaller"), "comparison"],
    ["a failing endpoint", atEndpoint("errors", "5xx"), "restart"],
    ["a higher error rate", verdict("worse", true, { metric: "error_rate" }), "restart"],
  ])("that finds %s", (_, found, step) => {
    const service = withSecondRelease(watchedPolicy())
    service.run(15 * minute)
    service.behaviour = () => ({ errors: 0.3 })
    service.run(10 * minute, () => rolloutOf(service).suspicion?.step === "comparison")
    const fact = {
      rollout: rolloutOf(service).number,
      verdicts: [found],
      sourceBroken: false,
      observed: 20_000,
      evidence: "e",
    }
    service.world.dispatch({ type: "evaluated", stage: "watching", ...fact }, "immunity")
    expect(rolloutOf(service).suspicion?.step).toBe(step)
  })

  it("that stays undecided is not called external", () => {
    const service = withSecondRelease(watchedPolicy())
    service.run(15 * minute)
    service.behaviour = () => ({ errors: 0.3 })
    service.run(10 * minute, () => rolloutOf(service).suspicion?.step === "comparison")
    const errors = verdict("unsure", true, {
      canary: { value: 0.05, samples: 120 },
      control: { value: 0, samples: 40 },
    })
    const fact = { verdicts: [errors], sourceBroken: false, observed: 4 * minute, evidence: "e" }
    service.world.dispatch(
      { type: "evaluated", stage: "watching", rollout: rolloutOf(service).number, ...fact },
      "immunity",
    )
    service.world.turn(5 * minute)
    expect(rolloutOf(service).suspicion).toMatchObject({ step: "reported", cause: "unknown" })
  })
})

it("history says that it lacks a reference, or else that it was checked", () => {
  const evaluationWith = (requestsPerSecondBefore: number) => {
    const service = new WatchedService(chanceFrom(1))
    service.requestsPerSecond = requestsPerSecondBefore
    service.world.push("a1", watchedPolicy())
    service.world.settle()
    service.run(30 * minute)
    service.requestsPerSecond = 20
    service.world.push("b2", watchedPolicy())
    service.run(3 * minute)
    return rolloutOf(service).lastEvaluation
  }
  expect(evaluationWith(0)?.gaps).toContainEqual(
    expect.objectContaining({ signal: "history", coverage: "too-little-data" }),
  )
  expect(evaluationWith(0)?.verdicts.map(({ metric }) => metric)).not.toContain("history")
  expect(evaluationWith(20)?.verdicts).toContainEqual(
    expect.objectContaining({ metric: "history", kind: "ok" }),
  )
})
