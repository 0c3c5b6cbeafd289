import { describe, expect, it } from "vitest"
import { explorePolicy } from "../../config/explore.ts"
import { commitStatusesIn } from "../../engine/commit-statuses.ts"
import { notificationsFor } from "../../engine/notifications.ts"
import { CoreWorld, papiPolicy, regionOf } from "../../testing/core-world.ts"
import type { ExplorationSummary } from "../model/exploration.ts"
import type { GatePolicy, Policy } from "../model/policy.ts"
import type { JobOutcome } from "../state/input.ts"
import { statusOf } from "../status/status.ts"

const entry = "explore unsaved /notes/new"
const finding = { rule: "unsaved", entry, because: "on /notes/new, the title is not saved" } as const
const explored = (more: Partial<ExplorationSummary> = {}): JobOutcome => ({
  kind: "explored",
  findings: [],
  differences: 0,
  comparedSteps: 90,
  skippedSteps: 0,
  signIn: "succeeded",
  ...more,
})
const ifChanged: GatePolicy = { expires: 3_600_000, notAuthor: false, when: "changed" }

/** A world that serves one release, and has begun to explore a second. */
function exploring(gate?: GatePolicy, more: Partial<Policy> = {}) {
  const policy = papiPolicy({
    explore: explorePolicy({ explore: { env: { SECRET: "stand-in" } } }),
    releaseCommand: { command: "migrate", timeout: 60_000 },
    notify: [{ webhook: "https://a.example", on: ["gate", "halt", "success"] }],
    regions: [regionOf("sandbox", {}), regionOf("prod", { production: true, gate })],
    ...more,
  })
  const world = new CoreWorld()
  const active = (region: string) => world.state.rollouts[world.region(region)?.active ?? 0]
  world.dispatch({
    type: "configure",
    changes: [{ key: "SECRET", region: undefined, value: { sealed: "real" } }],
    reason: "set-up",
  })
  world.push("a1", policy)
  world.settle()
  const first = active("prod")
  if (first) world.dispatch({ type: "approve", rollout: first.number, reason: "fine", bound: {} })
  world.settle()
  const [state, since] = [world.state, world.events.length]
  const commit = world.push("b2", policy)
  world.settle()
  const jobs = () => world.wants().flatMap((effect) => (effect.kind === "run-job" ? [effect.job] : []))
  return {
    world,
    policy,
    commit,
    jobs,
    active,
    end(outcome: JobOutcome) {
      world.dispatch({ type: "job-ended", job: jobs()[0]?.id ?? "", outcome }, "immunity")
      world.settle()
    },
    live: () => world.state.rollouts[world.region("prod")?.stable ?? 0]?.release.slice(0, 2),
    status: () => statusOf({ app: world.state, conditions: [], at: world.now }),
    notices: () => notificationsFor(state, world.events.slice(since)).map(({ text }) => text),
    commitStatuses: () =>
      commitStatusesIn(state, world.events.slice(since)).map(({ status }) => status.description),
  }
}

it("explores a release once, beside production's, with stand-ins and before anything else runs", () => {
  const { jobs, status, end, live, notices, commitStatuses, world } = exploring()
  expect(jobs()).toMatchObject([
    {
      kind: "explore",
      baseline: { digest: expect.stringMatching(/^sha256:a1/), prepare: ["migrate"] },
      candidate: { digest: expect.stringMatching(/^sha256:b2/), run: { env: { SECRET: "stand-in" } } },
    },
  ])
  expect(JSON.stringify(jobs())).not.toContain("real")
  expect(status().name).toBe("Exploring")
  end(explored({ differences: 2 }))
  expect(live()).toBe("b2")
  expect(world.events.filter(({ event }) => event.type === "exploration-started")).toHaveLength(1)
  for (const text of [notices().at(-1), commitStatuses().at(-1)])
    expect(text).toContain("explored in 90 steps: no finding, 2 visible changes")
})

it("says why an exploration is waiting, and for how long at most", () => {
  const { world, jobs } = exploring()
  const conditions = [
    { kind: "job-queued", job: jobs()[0]?.id ?? "", message: "it is number 2 in the queue" } as const,
  ]
  const status = statusOf({ app: world.state, conditions, at: world.now + 300_000 })
  expect(status.sentence).toContain("is waiting to be explored: it is number 2 in the queue.")
  expect(status.action).toMatch(/waits at most 9m \d+s longer/)
})

describe("a finding", () => {
  it("is accepted once for all regions", () => {
    const { world, end, live, active } = exploring()
    end(explored({ findings: [finding] }))
    const rollout = active("sandbox")?.number ?? 0
    world.dispatch({ type: "accept-answers", rollout, paths: [entry], reason: "intended" })
    world.settle()
    expect(live()).toBe("b2")
  })

  it("about another user's data is left out of the command that accepts the others", () => {
    const { end, status } = exploring()
    end(
      explored({
        findings: [finding, { rule: "exposed", entry: "explore exposed /notes", because: "it leaks" }],
      }),
    )
    expect(status().action).toContain("'explore exposed /notes' may expose private data")
    expect(status().action).toContain(`'${entry}' --reason`)
  })

  it("still halts the commit after a change of the configuration", () => {
    const { world, end, status, live } = exploring()
    end(explored({ findings: [finding] }))
    world.dispatch({
      type: "configure",
      changes: [{ key: "SECRET", region: undefined, value: { sealed: "new" } }],
      reason: "rotated",
    })
    world.settle()
    expect([live(), status().name]).toEqual(["a1", "Halted"])
  })
})

describe("a release continues, marked as not explored,", () => {
  it("if its job fails", () => {
    const { end, live, notices } = exploring()
    end({ kind: "failed", because: "no browser was found on PATH" })
    expect([live(), notices().at(-1)]).toEqual([
      "b2",
      expect.stringContaining("not explored, because no browser"),
    ])
  })

  it("if no result arrives in time", () => {
    const { world, live, notices } = exploring()
    world.turn(16 * 60_000)
    world.settle()
    expect([live(), notices().at(-1)]).toEqual(["b2", expect.stringContaining("did not finish within 15m")])
  })

  it("as soon as it is named a hotfix", () => {
    const { world, commit, live, notices } = exploring()
    world.dispatch({ type: "deploy", commit, hotfix: true, reason: "outage" })
    world.settle()
    expect([live(), notices().at(-1)]).toEqual(["b2", expect.stringContaining("because it is a hotfix")])
  })
})

it("explores a release again whose rollout was cancelled meanwhile, and then retried", () => {
  const { world, jobs, active } = exploring()
  const [[first], rollout = 0] = [jobs(), active("sandbox")?.number]
  world.dispatch({ type: "halt", rollout, reason: "not now" })
  expect(jobs()).toEqual([])
  world.dispatch({ type: "retry", rollout, reason: "now" })
  expect(jobs().map(({ kind, id }) => [kind, id === first?.id])).toEqual([["explore", false]])
})

it("does not explore a rotated secret", () => {
  const { world, end } = exploring()
  end(explored())
  world.dispatch({
    type: "configure",
    changes: [{ key: "SECRET", region: undefined, value: { sealed: "new" } }],
    reason: "rotated",
  })
  world.settle()
  expect(world.state.rollouts[world.region("prod")?.stable ?? 0]?.release).toMatch(/^b2.*\.c2$/)
})

describe("a gate that asks only when something has changed", () => {
  it("lets an unchanged release through without a notification", () => {
    const { end, live, notices } = exploring(ifChanged)
    end(explored())
    expect([live(), notices().filter((text) => text.includes("approval"))]).toEqual(["b2", []])
  })

  it.each([
    ["3 visible changes", explored({ differences: 3 })],
    ["could not sign in", explored({ signIn: "failed" })],
    ["4 steps not compared", explored({ skippedSteps: 4 })],
    [
      "the time limit left out 3 pages and 1 form",
      explored({ cutShort: { by: "time", pages: 3, forms: 1 } }),
    ],
    ["explore.steps left out 2 pages", explored({ cutShort: { by: "steps", pages: 2, forms: 0 } })],
    ["not explored", { kind: "failed", because: "no browser" } as const],
  ])("asks once, and says: %s", (words, outcome) => {
    const { end, live, status, notices } = exploring(ifChanged)
    end(outcome)
    expect([live(), status().name, status().sentence]).toEqual([
      "a1",
      "Needs a decision",
      expect.stringContaining(words),
    ])
    expect(notices().filter((text) => text.includes("waiting for approval: "))).toEqual([
      expect.stringContaining(words),
    ])
  })

  it("differs from a plain gate, which always asks", () => {
    const { end, status } = exploring({ ...ifChanged, when: undefined })
    end(explored())
    expect(status().name).toBe("Needs a decision")
  })
})
