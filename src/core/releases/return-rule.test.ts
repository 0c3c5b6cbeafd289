import { describe, expect, it } from "vitest"
import { releaseCommandPolicy } from "../../config/release-command.ts"
import { CoreWorld, comparedWith, papiPolicy, regionOf, verdict } from "../../testing/core-world.ts"
import type { Compatibility } from "../model/migration-trial.ts"
import type { Policy } from "../model/policy.ts"
import { isDataJob } from "../state/effects.ts"
import type { JobOutcome } from "../state/input.ts"
import { statusOf } from "../status/status.ts"

const canary = {
  production: true,
  size: 4,
  strategy: "one-at-a-time",
  compare: comparedWith("previous"),
} as const
const tried = (compatibility: Compatibility): JobOutcome => ({
  ...{ kind: "tried", compatibility },
  ...{ findings: [], changes: [], gaps: [], untouched: [] },
})

/** b2 has replaced a1 in the region `first`, and is a canary in `second`. Each of its trials has this outcome. */
function migrated(outcome: JobOutcome, more: Partial<Policy> = {}) {
  const policy = papiPolicy({
    ...releaseCommandPolicy({ run: "migrate", copy: true }),
    regions: [regionOf("first", { production: true }), regionOf("second", canary)],
    rollback: { irreversible: [], scope: "production" },
    skewProtection: 3_600_000,
    ...more,
  })
  const world = new CoreWorld()
  const settle = (trial: JobOutcome): void => {
    world.settle()
    const [job] = world
      .wants()
      .flatMap((one) => (one.kind === "run-job" && isDataJob(one.job) ? one.job : []))
    if (!job) return
    const result = job.kind === "migration-trial" ? trial : ({ kind: "snapshots", snapshots: [] } as const)
    world.dispatch({ type: "job-ended", job: job.id, outcome: result }, "immunity")
    settle(trial)
  }
  world.push("a1", policy)
  settle(tried("unchanged"))
  world.allTheWay()
  world.push("b2", policy)
  settle(outcome)
  return {
    world,
    tabsIn: (region: string) => world.routes().find(({ route }) => route === `papi/${region}`)?.skew,
    live: () => ["first", "second"].map((region) => world.stableRelease(region)?.slice(0, 2)),
    failCanary() {
      world.evaluate([verdict("worse", true)])
      world.settle()
    },
  }
}

describe.each([
  ["unknown", tried("unknown")],
  ["incompatible", tried("incompatible")],
  ["missing", { kind: "failed", because: "the disk is full" } as const],
])("after a trial whose result is %s", (_, outcome) => {
  it("open tabs reach the previous release only while it has a share of the traffic", () => {
    const { tabsIn } = migrated(outcome)
    expect(tabsIn("first")).toMatchObject({ current: ["r3"], kept: [] })
    expect(tabsIn("second")).toMatchObject({ current: ["r4", "r2"] })
  })

  it("a failed canary is rolled back, and an operator decides for a region that has completed the rollout", () => {
    const { failCanary, live, world } = migrated(outcome)
    failCanary()
    expect(live()).toEqual(["b2", "a1"])
    expect(statusOf({ app: world.state, conditions: [], at: world.now }).action).toContain(
      "A rollback needs your decision, because a100000 may not fit the data",
    )
    world.dispatch({ type: "rollback", rollout: 3, reason: "the data was checked" })
    world.settle()
    expect(live()).toEqual(["a1", "a1"])
  })
})

it.each([
  ["a compatible migration", tried("compatible"), {}],
  ["a command with nothing to migrate", tried("unchanged"), {}],
  ["a declared migration", tried("unknown"), { migrations: { paths: ["db/*"], contract: [], shared: [] } }],
  ["a command that is not tried on a copy", tried("unknown"), releaseCommandPolicy("migrate")],
])("keeps open tabs, and rolls all regions back, after %s", (_, outcome, more) => {
  const { tabsIn, failCanary, live } = migrated(outcome, more)
  expect(tabsIn("first")?.kept).toMatchObject([{ pool: "r1" }])
  failCanary()
  expect(live()).toEqual(["a1", "a1"])
})
