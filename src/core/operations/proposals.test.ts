import { describe, expect, it } from "vitest"
import { newest, oneRegion, served, weights } from "../../testing/core-scenarios.ts"
import { type CoreWorld, verdict } from "../../testing/core-world.ts"
import type { AutonomyPolicy, Policy } from "../model/policy.ts"
import type { Symptom } from "../model/symptom.ts"
import type { Verdict } from "../model/verdict.ts"
import { proposalOf } from "../state/proposal.ts"
import { type Presences, reviewAlerts } from "../status/alerts.ts"
import { statusOf } from "../status/status.ts"

const gatekeeper: AutonomyPolicy = { advance: "auto", halt: "manual", rollback: "manual", regions: {} }
const minute = 60_000
const ok = verdict("ok", true)
const slow = verdict("worse", false)

/** The share of failed requests, give or take two points, beside a baseline without failures. */
const failing = (share: number, kind: Verdict["kind"] = "worse"): Verdict =>
  verdict(kind, true, {
    canary: { value: share, samples: 500 },
    control: { value: 0, samples: 500 },
    difference: { estimate: share, low: share - 0.02, high: share + 0.02 },
    logEvidence: 5,
  })

function canary(more: Partial<Policy> = {}) {
  const world = served(oneRegion())
  const commit = world.push("b2", oneRegion({ autonomy: gatekeeper, ...more }))
  world.settle()
  world.approveAll()
  world.settle()
  const rollout = () => newest(world, "prod")
  const about = { rollout: rollout().number, reason: "reviewed" }
  const decline = () => expect(world.dispatch({ type: "resume", ...about }).refused).toBeUndefined()
  return { world, commit, rollout, about, decline, proposed: () => proposalOf(rollout())?.action }
}

function judge(world: CoreWorld, verdicts: readonly Verdict[], times = 1): void {
  for (let i = 0; i < times; i++) {
    world.settle()
    world.evaluate(verdicts)
  }
  world.settle()
}

describe("a declined proposal lets the rollout finish on the same evidence", () => {
  it.each([
    ["rollback", failing(0.1)],
    ["halt", slow],
  ])("a %s of the decision table", (action, finding) => {
    const { world, rollout, decline, proposed } = canary()
    judge(world, [finding])
    expect(proposed()).toBe(action)
    decline()
    judge(world, [finding], 3)
    expect(rollout().phase.name).toBe("succeeded")
    expect(world.state.locks).toEqual([])
    expect(rollout().lastEvaluation?.verdicts).toEqual([finding])
  })

  it("a finding that the next window has only begun to suspect", () => {
    const { world, rollout, decline } = canary()
    judge(world, [failing(0.1)])
    decline()
    judge(world, [failing(0.1, "unsure")], 3)
    expect(rollout().phase.name).toBe("succeeded")
  })

  it("a row of the table that needs no worse metric", () => {
    const rules = [{ id: "strict", when: { any: "unsure" }, then: "halt" }] as const
    const { world, rollout, decline, proposed } = canary({ decisions: { rules, fallback: "advance" } })
    judge(world, [verdict("unsure", false)])
    expect(proposed()).toBe("halt")
    decline()
    judge(world, [verdict("unsure", false)], 3)
    expect(rollout().phase.name).toBe("succeeded")
  })

  it("a failed test of a later step", () => {
    const { world, commit, rollout, decline, proposed } = canary()
    world.faults = { failingTests: new Set([commit]) }
    judge(world, [ok])
    expect(proposed()).toBe("rollback")
    decline()
    judge(world, [ok], 3)
    expect(rollout().phase.name).toBe("succeeded")
  })

  it("a missed deadline, which starts again", () => {
    const { world, commit, rollout, decline, proposed } = canary()
    world.faults = { neverHealthy: new Set([commit]) }
    judge(world, [ok])
    world.turn(6 * minute)
    expect(proposed()).toBe("rollback")
    decline()
    world.turn(minute)
    expect(rollout().phase.name).toBe("provisioning")
    for (const { id } of world.instances("prod")) world.recover(id)
    judge(world, [ok], 3)
    expect(rollout().phase.name).toBe("succeeded")
  })

  it("a rollback that waits for the rollback budget", () => {
    const { world, rollout, decline, proposed } = canary({ autonomy: oneRegion().autonomy })
    world.limits = { noAutomaticRollback: "3 rollbacks in 10m" }
    judge(world, [failing(0.1)])
    expect([proposed(), weights(world, "prod")?.[rollout().number] ?? 0]).toEqual(["rollback", 0])
    decline()
    world.limits = {}
    judge(world, [failing(0.1)], 3)
    expect(rollout().phase.name).toBe("succeeded")
  })

  it("a crashing worker", () => {
    const processes = [{ name: "worker", start: "node worker.js", size: 1 }]
    const { world, rollout, decline, proposed } = canary({ processes })
    const crash = () => {
      for (const { id, process, pool } of world.instances("prod"))
        if (process === "worker" && pool === rollout().number) world.crash(id)
      world.turn(10_000)
      world.settle()
    }
    judge(world, [ok])
    for (let i = 0; i < 20 && !proposed(); i++) crash()
    expect(proposed()).toBe("rollback")
    decline()
    crash()
    judge(world, [ok], 2)
    expect(rollout().phase.name).toBe("succeeded")
  })

  it("a leak", () => {
    const signals = { enabled: [], history: true, accept: [] } as const
    const { world, rollout, decline, proposed } = canary({ signals })
    const symptom: Symptom = {
      kind: "leak",
      process: "web",
      resource: "memory",
      because: "it grows",
      since: 0,
    }
    const assess = () =>
      world.dispatch(
        { type: "assessed", rollout: rollout().number, since: undefined, assessment: { symptom } },
        "immunity",
      )
    assess()
    expect(proposed()).toBe("rollback")
    decline()
    world.settle()
    assess()
    expect(rollout().phase.name).toBe("shifting")
  })
})

describe("after a declined proposal", () => {
  const path = (endpoint: string) =>
    ({ endpoint, path: "errors", structural: true, raw: 9, noise: 0, confirmed: 0, state: "proven" }) as const
  const at = (...endpoints: string[]) =>
    verdict("worse", true, { metric: "endpoints", paths: endpoints.map(path) })

  it.each([
    ["slightly more failures", failing(0.1), [failing(0.2)], undefined],
    ["more than twice the failures", failing(0.1), [failing(0.3)], "rollback"],
    ["all requests failing, after half of them", failing(0.6), [failing(1)], "rollback"],
    ["another metric", failing(0.1), [failing(0.1), slow], "halt"],
    ["the same endpoint", at("GET /a"), [at("GET /a")], undefined],
    ["another endpoint", at("GET /a"), [at("GET /a", "GET /b")], "rollback"],
  ])("%s", (_, first, later, action) => {
    const { world, decline, proposed } = canary()
    judge(world, [first])
    decline()
    judge(world, later)
    expect(proposed()).toBe(action)
  })
})

it("a proposed rollback stays when the metrics stop reporting, and can be declined under a lock", () => {
  const { world, rollout, decline, proposed } = canary()
  judge(world, [failing(0.1)])
  world.dispatch({ type: "lock", region: undefined, reason: "an audit" })
  for (const later of [verdict("nodata", true), ok, slow]) {
    judge(world, [later])
    expect(proposed()).toBe("rollback")
  }
  const before = weights(world, "prod")
  decline()
  judge(world, [ok], 2)
  expect(rollout().phase).toMatchObject({ hold: { why: "locked" } })
  expect(weights(world, "prod")).toEqual(before)
})

it("a response to a proposal that has been replaced is refused", () => {
  const { world, about, proposed } = canary({ autonomy: { ...gatekeeper, advance: "manual" } })
  judge(world, [ok])
  expect(proposed()).toBe("advance")
  judge(world, [failing(0.5)])
  const approval = { type: "approve", ...about, bound: {}, proposal: "advance" } as const
  expect(world.dispatch(approval).refused).toMatchObject({ code: "stale" })
  expect(world.dispatch({ type: "resume", ...about, proposal: "halt" }).refused?.code).toBe("stale")
  expect(proposed()).toBe("rollback")
})

describe("the status names the proposal and both answers", () => {
  const errors = {
    kind: "requests-failing",
    region: "prod",
    message: "25% of requests fail",
    since: 0,
  } as const

  it.each([
    ["without another state", []],
    ["while requests fail", [errors]],
    ["below the kill switch", [{ kind: "kill-switch", message: "set", since: 0 }]],
  ] as const)("%s", (_, conditions) => {
    const { world } = canary()
    judge(world, [failing(0.5)])
    const { sentence, action } = statusOf({ app: world.state, conditions, at: world.now })
    expect(`${sentence} ${action}`).toContain("is held in prod with a proposed rollback: error_rate")
    expect(action.split("To apply the proposed rollback, run: immunity approve papi#2")).toHaveLength(2)
    expect(action).toContain("To decline it and continue the rollout, run: immunity resume papi#2")
  })
})

describe("a proposal is announced again", () => {
  /** The minutes, of the next four hours, in which an alert is sent. */
  function alertsIn(world: CoreWorld): readonly number[] {
    const minutes: number[] = []
    let known: Presences = new Map()
    for (let i = 1; i <= 240; i++) {
      world.now += minute
      const { presences, changes } = reviewAlerts({ app: world.state, conditions: [], at: world.now }, known)
      known = presences
      const { events } = world.dispatch({ type: "status-changed", changes }, "immunity")
      if (events.some((event) => event.type === "alert-raised" && !event.isSilent)) minutes.push(i)
    }
    return minutes
  }

  it("at growing intervals while the release has users", () => {
    const { world } = canary()
    judge(world, [failing(0.5)])
    expect(alertsIn(world)).toEqual([5, 16, 38, 82, 142, 202])
    expect(world.events.at(-1)?.because).toContain("To apply the proposed rollback")
  })

  it("but not if it is an advance, or if the release has lost its traffic", () => {
    const advancing = canary({ autonomy: { ...gatekeeper, advance: "manual" } }).world
    judge(advancing, [ok])
    const { world: withdrawn } = canary({ autonomy: oneRegion().autonomy })
    withdrawn.limits = { noAutomaticRollback: "3 rollbacks in 10m" }
    judge(withdrawn, [failing(0.5)])
    expect([alertsIn(advancing), alertsIn(withdrawn)]).toEqual([[], []])
  })
})
