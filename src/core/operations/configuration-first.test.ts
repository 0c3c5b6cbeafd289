import { describe, expect, it } from "vitest"
import { explorePolicy } from "../../config/explore.ts"
import { releaseCommandPolicy } from "../../config/release-command.ts"
import { commitStatusesIn } from "../../engine/commit-statuses.ts"
import { active, unlockAll } from "../../testing/core-scenarios.ts"
import { CoreWorld, comparedWith, papiPolicy, regionOf, verdict } from "../../testing/core-world.ts"
import { migrationFinding } from "../migration/effects-on-data.ts"
import type { Policy } from "../model/policy.ts"
import { isDataJob } from "../state/effects.ts"
import type { Command, JobOutcome } from "../state/input.ts"
import { servedIn } from "../state/places.ts"
import { statusOf } from "../status/status.ts"

const reason = "test"
const wipe = migrationFinding("data", "orders", "would delete 2 of 2 rows of orders")
const unsaved = { rule: "unsaved", entry: "explore unsaved /new", because: "the title is not saved" } as const
const gate = { expires: 3_600_000, notAuthor: true }
const [sandbox, prod] = [regionOf("sandbox", {}), regionOf("prod", { production: true })]
const prod2 = regionOf("prod2", { production: true })
const idOf = (commit: string): string => commit.padEnd(40, "0")
const explore = explorePolicy({ explore: true })

/** The result of a commit's check, by `b2 prod` for its trial there, or `b2 explore`. Other checks pass. */
type Checks = Record<string, "halts" | "hangs">

/** A world that serves a1 with the key `old`. */
function serving(more: Partial<Policy>, checks: Checks = {}) {
  const policy = papiPolicy({ ...releaseCommandPolicy({ run: "migrate", copy: true }), ...more })
  const world = new CoreWorld()
  const outcomes = (): readonly (readonly [string, JobOutcome])[] =>
    world.wants().flatMap((effect): (readonly [string, JobOutcome])[] => {
      const job = effect.kind === "run-job" ? effect.job : undefined
      if (!job || !(job.kind === "explore" || isDataJob(job))) return []
      const [release, place] =
        job.kind === "explore" ? [job.release, "explore"] : [job.instance.release, job.instance.region]
      const check = checks[`${release.slice(0, 2)} ${place}`]
      if (check === "hangs") return []
      if (job.kind === "explore") {
        const steps = { differences: 0, comparedSteps: 9, skippedSteps: 0, signIn: "succeeded" } as const
        return [[job.id, { kind: "explored", findings: check ? [unsaved] : [], ...steps }]]
      }
      if (job.kind !== "migration-trial") return [[job.id, { kind: "snapshots", snapshots: [], taken: "1" }]]
      const lists = { findings: check ? [wipe] : [], changes: [], gaps: [], untouched: [] }
      return [[job.id, { kind: "tried", compatibility: check ? "unknown" : "unchanged", ...lists }]]
    })
  const settle = (): void => {
    for (world.settle(); outcomes().length > 0; world.settle())
      for (const [job, outcome] of outcomes()) world.dispatch({ type: "job-ended", job, outcome }, "immunity")
  }
  const act = (command: Command, by?: string) => {
    const { refused } = world.dispatch(command, by)
    settle()
    return refused
  }
  const numberIn = (region: string): number => active(world, region)?.number ?? 0
  const story = {
    ...{ world, policy, act, settle, numberIn },
    push(commit: string, changed?: readonly string[], own: Policy = policy): void {
      world.push(commit, own, changed)
      settle()
    },
    rotate: (sealed: string, by?: string) =>
      act({ type: "configure", changes: [{ key: "KEY", region: undefined, value: { sealed } }], reason }, by),
    approve: (region: string, by = "Noor") =>
      act({ type: "approve", rollout: numberIn(region), reason, bound: {} }, by),
    accept: (region: string, entry: string) =>
      act({ type: "accept-answers", rollout: numberIn(region), paths: [entry], reason }),
    /** The commit and the key of each region. */
    live: (): readonly string[] =>
      world.state.regions.map((region) => {
        const release = servedIn(world.state, region)
        return `${release?.id.slice(0, 2)} ${Object.values(release?.configuration.common.KEY ?? {})}`
      }),
    status: () => statusOf({ app: world.state, conditions: [], at: world.now }),
  }
  story.rotate("old")
  story.push("a1")
  story.approve("prod")
  return story
}

describe("a rotation behind a halted migration", () => {
  it("reaches the serving commit without a command or a copy, and the halt returns", () => {
    const { world, push, rotate, live, status, accept } = serving({ regions: [prod] }, { "b2 prod": "halts" })
    push("b2")
    const [before, since] = [world.state, world.events.length]
    rotate("new")
    expect([live(), status().name]).toEqual([["a1 new"], "Halted"])
    const events = world.events.slice(since)
    expect(
      events.map(({ event }) => event).filter(({ type }) => /^(release-c|migration-trial-s)/.test(type)),
    ).toMatchObject([
      { type: "release-command-skipped", rollout: 3 },
      { type: "migration-trial-started", rollout: 4 },
    ])
    const ofCommit = commitStatusesIn(before, events).filter((one) => one.status.commit.startsWith("b2"))
    expect(ofCommit.map((one) => one.status.state)).not.toContain("success")
    accept("prod", wipe.entry)
    expect(live()).toEqual(["b2 new"])
  })

  it.each([
    ["sandbox", ["a1", "a1", "a1"]],
    ["prod", ["b2", "a1", "a1"]],
    ["prod2", ["b2", "b2", "a1"]],
  ])("in %s takes no region to another commit, however often it is repeated", (region, commits) => {
    const { push, rotate, live, accept } = serving(
      { regions: [sandbox, prod, prod2] },
      { [`b2 ${region}`]: "halts" },
    )
    push("b2")
    for (const key of ["new", "newer"]) {
      rotate(key)
      expect(live()).toEqual(commits.map((commit) => `${commit} ${key}`))
    }
    accept(region, wipe.entry)
    expect(live()).toEqual(["b2 newer", "b2 newer", "b2 newer"])
  })

  it("passes two halted commits", () => {
    const checks: Checks = { "b2 prod": "halts", "c3 sandbox": "halts" }
    const { push, rotate, live, accept } = serving({ regions: [sandbox, prod] }, checks)
    push("b2")
    push("c3")
    rotate("new")
    expect(live()).toEqual(["b2 new", "a1 new"])
    accept("prod", wipe.entry)
    expect(live()).toEqual(["b2 new", "b2 new"])
  })

  it("does not bring back a commit that was stopped in production", () => {
    const checks: Checks = { "b2 prod": "halts", "c3 sandbox": "halts" }
    const { world, push, rotate, live, act, numberIn } = serving({ regions: [sandbox, prod] }, checks)
    push("b2")
    act({ type: "halt", rollout: numberIn("prod"), reason })
    push("c3")
    for (let i = 0; i < 12; i++) rotate(`new${i}`)
    expect([live(), active(world, "prod")]).toEqual([["b2 new11", "a1 new11"], undefined])
  })

  it("replaces a quarantined commit in the sandbox", () => {
    const { world, push, rotate, live, act, approve, numberIn } = serving(
      { regions: [sandbox, { ...prod, gate, bake: 60_000 }] },
      { "c3 sandbox": "halts" },
    )
    world.allTheWay()
    push("b2")
    push("c3")
    approve("prod")
    act({ type: "rollback", rollout: numberIn("prod"), reason })
    unlockAll(world)
    rotate("new")
    approve("prod")
    world.evaluate([verdict("ok", true)])
    expect(live()).toEqual(["a1 new", "a1 new"])
  })

  it("works after a force push has removed the serving commit", () => {
    const { world, push, rotate, live } = serving({ regions: [sandbox, prod] }, { "b2 sandbox": "halts" })
    world.dispatch({ type: "branch-rewritten", head: idOf("b2"), gone: [idOf("a1")], back: [] }, "immunity")
    push("b2")
    rotate("new")
    expect(live()).toEqual(["a1 new", "a1 new"])
  })

  it("skips a region that only the halted commit has", () => {
    const { policy, push, rotate, live } = serving({ regions: [prod] }, { "b2 sandbox": "halts" })
    push("b2", undefined, { ...policy, regions: [sandbox, prod] })
    rotate("new")
    expect(live()[1]).toBe("a1 new")
  })

  it("is reverted if it fails, and the commit keeps waiting", () => {
    const { world, push, rotate, live, accept } = serving({ regions: [prod] }, { "b2 prod": "halts" })
    push("b2")
    world.faults = { failingTests: new Set([`${idOf("a1")}.c2`]) }
    rotate("wrong")
    accept("prod", wipe.entry)
    expect(live()).toEqual(["b2 old"])
  })

  it("waits for a lock, and names the commit that follows", () => {
    const { world, push, rotate, live, act, settle, status } = serving(
      { regions: [prod] },
      { "b2 prod": "halts" },
    )
    push("b2")
    act({ type: "lock", region: undefined, reason })
    rotate("new")
    expect([live(), JSON.stringify(status())]).toEqual([
      ["a1 old"],
      expect.stringContaining("b200000.c2 follows in prod"),
    ])
    unlockAll(world)
    settle()
    expect(live()).toEqual(["a1 new"])
  })

  it("is not displaced by that commit while it is halted itself", () => {
    const { world, push, rotate, settle } = serving(
      { regions: [{ ...prod, strategy: "one-at-a-time", size: 2, compare: comparedWith("previous") }] },
      { "b2 prod": "halts" },
    )
    push("b2")
    rotate("new")
    world.dispatch({ type: "halt", rollout: 3, reason })
    unlockAll(world)
    settle()
    expect(active(world, "prod")?.number).toBe(3)
    rotate("newer")
    expect(active(world, "prod")?.release).toMatch(/^a1.*c3$/)
  })
})

it.each<[string, Checks]>([
  ["is halted by its exploration", { "b2 explore": "halts" }],
  ["is being explored", { "b2 explore": "hangs" }],
  ["has a long trial in the sandbox", { "b2 sandbox": "hangs" }],
  ["has a long trial in production", { "b2 prod": "hangs" }],
])("a rotation passes a commit that %s", (_, checks) => {
  const { world, push, rotate, live } = serving({ regions: [sandbox, prod], explore }, checks)
  push("b2")
  rotate("new")
  expect(live()).toEqual([expect.stringContaining("new"), "a1 new"])
  expect((active(world, "sandbox") ?? active(world, "prod"))?.release).toMatch(/^b2.*c2$/)
})

it("a rotation does not wait for the trial of the first commit that asks for one", () => {
  const more = { regions: [sandbox, prod], ...releaseCommandPolicy("migrate") }
  const { policy, push, rotate, live } = serving(more, { "b2 sandbox": "hangs" })
  push("b2", undefined, { ...policy, ...releaseCommandPolicy({ run: "migrate", copy: true }) })
  rotate("new")
  expect(live()).toEqual(["a1 new", "a1 new"])
})

it("a rotation passes a contract step that waits, and does not end that wait", () => {
  const migrations = { paths: ["db/*"], contract: ["db/drop"], shared: [] }
  const { push, rotate, live, act } = serving({ regions: [prod], migrations })
  push("b2")
  push("c3", ["db/drop"])
  rotate("new")
  expect(live()).toEqual(["b2 new"])
  act({ type: "release-pools", region: "prod", reason })
  expect(live()).toEqual(["c3 new"])
})

it("a rotation waits five minutes for the trial of a hotfix", () => {
  const { world, push, rotate, live, act, settle } = serving({ regions: [prod] }, { "b2 prod": "hangs" })
  push("b2")
  act({ type: "deploy", commit: "b2", hotfix: true, reason })
  rotate("new")
  expect(live()).toEqual(["a1 old"])
  world.now += 300_000
  settle()
  expect(live()).toEqual(["a1 new"])
})

describe("at a gate", () => {
  it("a rotation and a commit are approved separately, and not by the editors", () => {
    const { push, rotate, live, approve } = serving({ regions: [sandbox, { ...prod, gate }] })
    push("b2")
    rotate("new", "Mira")
    rotate("newer", "Omar")
    expect([approve("prod", "Mira")?.code, approve("prod", "Omar")?.code]).toEqual([
      "not-allowed",
      "not-allowed",
    ])
    approve("prod")
    expect(live()).toEqual(["b2 newer", "a1 newer"])
    approve("prod")
    expect(live()).toEqual(["b2 newer", "b2 newer"])
  })

  it("a later commit does not take a waiting rotation with it", () => {
    const { push, rotate, live, approve } = serving({ regions: [{ ...prod, gate }] }, { "b2 prod": "halts" })
    rotate("new")
    push("b2")
    approve("prod")
    expect(live()).toEqual(["a1 new"])
  })

  it("a rotation needs the approval that the waiting commit has introduced", () => {
    const { policy, push, rotate, live } = serving({ regions: [prod] })
    push("b2", undefined, { ...policy, regions: [{ ...prod, gate }] })
    rotate("new")
    expect(live()).toEqual(["a1 old"])
  })

  it("a hotfix goes first, unless it is halted", () => {
    const { world, push, rotate, live, act, approve } = serving(
      { regions: [{ ...prod, gate }] },
      { "b2 prod": "halts" },
    )
    rotate("new")
    push("b2")
    act({ type: "deploy", commit: "b2", hotfix: true, reason })
    expect(active(world, "prod")?.release).toMatch(/^b2/)
    approve("prod")
    approve("prod")
    expect(live()).toEqual(["a1 new"])
  })
})
