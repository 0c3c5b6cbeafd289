import { describe, expect, it } from "vitest"
import { releaseCommandPolicy } from "../../config/release-command.ts"
import { notificationsFor } from "../../engine/notifications.ts"
import { CoreWorld, papiPolicy, regionOf } from "../../testing/core-world.ts"
import { migrationFinding } from "../migration/effects-on-data.ts"
import type { Compatibility, MigrationFinding, Snapshot } from "../model/migration-trial.ts"
import type { Policy } from "../model/policy.ts"
import { obstacleToReturn } from "../releases/return-rule.ts"
import { isDataJob } from "../state/effects.ts"
import type { JobOutcome } from "../state/input.ts"
import type { KeptSnapshot } from "../state/migration-trial.ts"
import type { Rollout } from "../state/rollout.ts"
import { accountOf } from "../status/account.ts"
import { restoreConsequences } from "../status/snapshots.ts"
import { statusOf } from "../status/status.ts"

const emptied = migrationFinding("data", "orders.note", "would empty orders.note in 4,210 of 4,210 rows")
const dropped = migrationFinding("breaks", "orders.note", "drops orders.note")
const tried = (compatibility: Compatibility, ...findings: MigrationFinding[]): JobOutcome => ({
  ...{ kind: "tried", compatibility, findings },
  ...{ changes: [], gaps: [], untouched: [] },
})
const prod = regionOf("prod", { production: true })

/** A world that serves a1, and has begun the trial of b2. */
function trying(more: Partial<Policy> = {}, changed: readonly string[] = []) {
  const policy = papiPolicy({
    ...releaseCommandPolicy({ run: "migrate", copy: true }),
    notify: [{ webhook: "https://a.example", on: ["halt", "success"] }],
    regions: [prod],
    rollback: { irreversible: [], scope: "production" },
    ...more,
  })
  const world = new CoreWorld()
  const jobs = () =>
    world.wants().flatMap((one) => (one.kind === "run-job" && isDataJob(one.job) ? one.job : []))
  const act = (...[input, by]: Parameters<CoreWorld["dispatch"]>) => {
    const decision = world.dispatch(input, by)
    world.settle()
    return decision
  }
  const end = (outcome: JobOutcome) =>
    act({ type: "job-ended", job: jobs()[0]?.id ?? "", outcome }, "immunity")
  const push = (name: string, files: readonly string[] = []) => {
    world.push(name, policy, [...files])
    world.settle()
  }
  push("a1")
  while (jobs().length > 0) end(tried("unchanged"))
  const [state, since] = [world.state, world.events.length]
  push("b2", changed)
  const latest = () => world.state.rollouts[world.state.nextRollout - 1] as Rollout
  const snapshots: Snapshot[] = []
  /** Ends the running job with a new snapshot. */
  const save = (result: object = {}) => {
    const [job] = jobs()
    if (!job || job.kind === "migration-trial") throw new Error("no snapshot is wanted")
    const id = `20260101-00000${snapshots.length}`
    const databases = [{ engine: "sqlite", name: "data/app.db" }] as const
    snapshots.push({
      ...job.origin,
      id,
      region: job.instance.region,
      takenAt: world.now,
      expiresAt: world.now + job.keepFor,
      bytes: 1,
      databases,
    })
    end({ kind: "snapshots", snapshots: [...snapshots], taken: id, ...result })
    return id
  }
  return {
    ...{ world, jobs, act, end, push, save, latest },
    accept: (...paths: string[]) =>
      act({ type: "accept-answers", rollout: latest().number, paths, reason: "intended" }),
    live: () => world.stableRelease("prod")?.slice(0, 2),
    status: () => statusOf({ app: world.state, conditions: [], at: world.now }),
    notices: () => notificationsFor(state, world.events.slice(since)).map(({ text }) => text),
    obstacle: () => obstacleToReturn(world.state, "after-rollout", latest())?.kind,
  }
}

it("tries the command, takes a snapshot, and only then migrates", () => {
  const { jobs, status, end, save, latest, live } = trying()
  expect(jobs()).toMatchObject([{ kind: "migration-trial", reference: { run: { start: "migrate" } } }])
  expect(status().sentence).toContain("is trying its release command on a copy of the data in prod")
  end(tried("compatible"))
  expect([jobs()[0]?.kind, latest().releaseCommand]).toEqual(["snapshot", undefined])
  save()
  expect([live(), latest().releaseCommand?.passed]).toEqual(["b2", true])
})

it("takes no snapshot if there is nothing to migrate", () => {
  const { end, live, latest } = trying()
  end(tried("unchanged"))
  expect([live(), latest().snapshot]).toEqual(["b2", undefined])
})

it("halts without a lock until each finding is accepted, and takes the snapshot afterwards", () => {
  const { end, status, accept, jobs, save, live, notices, world } = trying()
  end(tried("incompatible", emptied, dropped))
  expect(status()).toMatchObject({
    name: "Halted",
    sentence: expect.stringContaining(
      "its migration would empty orders.note in 4,210 of 4,210 rows, and has 1 other finding",
    ),
    action: expect.stringContaining(
      "accept papi#2 'migration data orders.note' 'migration breaks orders.note'",
    ),
  })
  expect([world.state.locks, notices()]).toEqual([
    [],
    [expect.stringContaining("Also found: its migration drops")],
  ])
  accept(emptied.entry)
  expect([status().name, jobs()]).toEqual(["Halted", []])
  accept(dropped.entry)
  save()
  expect(live()).toBe("b2")
})

it("says that a newer commit is on its way to a halted one", () => {
  const { end, push, status } = trying({ regions: [regionOf("sandbox", {}), prod] })
  end(tried("unchanged"))
  end(tried("unknown", emptied))
  expect(status().action).not.toContain("on its way")
  push("c3")
  expect(status()).toMatchObject({
    name: "Halted",
    action: expect.stringContaining("c300000 is on its way, and replaces this release"),
  })
})

it("lets a newer commit replace a halted one", () => {
  const { end, push, live } = trying()
  end(tried("unknown", emptied))
  push("c3")
  end(tried("unchanged"))
  expect(live()).toBe("c3")
})

it("lets a declared contract step remove data, but not fail", () => {
  const migrations = { paths: ["db/*"], contract: ["db/drop*"], shared: [] }
  const failure = migrationFinding("failure", "", "fails")
  const { end, status } = trying({ migrations }, ["db/drop_note.sql"])
  end(tried("incompatible", emptied, dropped, failure))
  expect(status().action).toContain("papi#2 'migration failure' --reason")
})

it("continues when the trial and the snapshot fail, and says that they were not done", () => {
  const { end, live, latest, world, notices, obstacle } = trying()
  end({ kind: "failed", because: "MySQL cannot be copied" })
  end({ kind: "failed", because: "the disk is full" })
  expect([live(), obstacle()]).toEqual(["b2", "unknown-data"])
  expect(
    accountOf(world.state, latest())
      .unchecked.slice(0, 2)
      .map(({ because }) => because),
  ).toEqual([
    "not tried, because MySQL cannot be copied",
    "no complete snapshot was taken, because the disk is full",
  ])
  expect(notices().at(-1)).toContain("Not checked: migration (not tried")
})

it("does not destroy data without a snapshot unless that is accepted too", () => {
  const { end, accept, status, live } = trying()
  end(tried("unknown", emptied))
  accept(emptied.entry)
  end({ kind: "failed", because: "the disk is full" })
  expect(status().action).toContain("'migration snapshot'")
  accept("migration snapshot")
  expect(live()).toBe("b2")
})

it("skips a running trial on request", () => {
  const { accept, live } = trying()
  accept("migration untried")
  expect(live()).toBe("b2")
})

it("is stalled while its server does not accept the trial", () => {
  const { world, jobs } = trying()
  const conditions = [
    { kind: "job-blocked", job: jobs()[0]?.id ?? "", message: "unknown kind of job", since: 0 },
  ] as const
  expect(statusOf({ app: world.state, conditions, at: world.now })).toMatchObject({
    name: "Stalled",
    action: expect.stringContaining("'migration untried'"),
  })
})

it("takes another snapshot if the rollout could not start right after the first", () => {
  const { end, save, act, world, jobs } = trying()
  end(tried("compatible"))
  act({ type: "pause", reason: "lunch" })
  save()
  world.now += 3_600_000
  act({ type: "resume", rollout: undefined, reason: "back" })
  expect(jobs()).toMatchObject([{ id: "papi-snapshot-r2-2" }])
})

describe("the return to the previous release", () => {
  it.each([
    ["unchanged", undefined],
    ["compatible", undefined],
    ["unknown", "unknown-data"],
    ["incompatible", "unknown-data"],
  ] as const)("after a trial with the result %s meets the obstacle %s", (compatibility, expected) => {
    const { end, save, obstacle } = trying()
    end(tried(compatibility))
    if (compatibility !== "unchanged") save()
    expect(obstacle()).toBe(expected)
  })

  it("follows a declaration instead of the trial", () => {
    const { end, save, obstacle } = trying({ migrations: { paths: ["db/*"], contract: [], shared: [] } })
    end(tried("incompatible"))
    save()
    expect(obstacle()).toBeUndefined()
  })

  it("is not allowed because another region has already migrated a shared database", () => {
    const { end, save, obstacle, live } = trying({ regions: [regionOf("sandbox", {}), prod] })
    end(tried("unknown"))
    save()
    end(tried("unchanged"))
    expect([live(), obstacle()]).toEqual(["b2", "unknown-data"])
  })
})

describe("a restore", () => {
  function migrated(more: Partial<Policy> = {}) {
    const story = trying(more)
    story.end(tried("unknown"))
    const snapshot = story.save()
    const restore = (inPlace: boolean) =>
      story.act({ type: "restore-snapshot", snapshot, inPlace, reason: "lost" })
    return { ...story, restore }
  }

  it("beside the database leaves the region alone", () => {
    const { restore, world, end, status } = migrated()
    const instances = world.instances("prod")
    restore(false)
    end({ kind: "snapshots", snapshots: [], restored: ["data/app.db.restored"] })
    expect([world.instances("prod"), status().name]).toEqual([instances, "Healthy"])
  })

  it("in place stops all instances first, returns to the release of the data, and migrates again on a retry", () => {
    const { restore, world, jobs, status, save, live, act } = migrated()
    world.now += 7_200_000
    expect(
      restoreConsequences(world.state, world.state.snapshots?.[0] as KeptSnapshot, world.now)[0],
    ).toMatch(/^every write .* \(the last 2h \d+m\) is lost$/)
    restore(true)
    expect([world.instances("prod"), jobs()[0]?.kind, status().name]).toEqual([
      [],
      "restore-snapshot",
      "Restoring data",
    ])
    expect(world.routes()[0]?.maintenance).toBeDefined()
    expect(act({ type: "end-maintenance", reason: "impatient" })).toMatchObject({
      refused: { code: "wrong-phase" },
    })
    const since = world.events.length
    save({ restored: ["data/app.db"] })
    const pools = world.events
      .slice(since)
      .flatMap(({ event }) => (event.type === "instance-requested" ? event.pool : []))
    expect([live(), new Set(pools), status().name]).toEqual(["a1", new Set([3]), "Locked"])
    expect(world.routes()[0]?.maintenance).toBeUndefined()

    act({ type: "unlock", lock: 1, reason: "reviewed", preventive: undefined })
    act({ type: "retry", rollout: 2, reason: "again" })
    expect(jobs()[0]?.kind).toBe("migration-trial")
  })

  it("that fails starts the serving release again", () => {
    const { restore, end, live, status } = migrated()
    restore(true)
    end({ kind: "failed", because: "the disk is full" })
    expect([live(), status().name]).toEqual(["b2", "Healthy"])
  })

  it("keeps users out if the earlier release does not start", () => {
    const { restore, save, world } = migrated()
    restore(true)
    world.faults = { neverHealthy: new Set([world.state.rollouts[1]?.release ?? ""]) }
    save({ restored: ["data/app.db"] })
    world.now += 3_600_000
    world.dispatch({ type: "tick" }, "immunity")
    world.settle()
    expect([world.state.snapshotRestore?.step, world.region("prod")?.maintenance?.reason]).toEqual([
      "ended",
      "lost",
    ])
  })

  it("outside production does not change production's release", () => {
    const { restore, end, save, live, world } = migrated({ regions: [regionOf("sandbox", {}), prod] })
    end(tried("unchanged"))
    restore(true)
    save({ restored: ["data/app.db"] })
    expect([world.stableRelease("sandbox")?.slice(0, 2), live(), world.state.locks.length]).toEqual([
      "a1",
      "b2",
      1,
    ])
  })

  it("is refused for an unknown snapshot, and while a copy is being made", () => {
    const { act, push, restore } = migrated()
    const unknown = act({ type: "restore-snapshot", snapshot: "nonsense", inPlace: true, reason: "lost" })
    push("c3")
    expect([unknown, restore(true)]).toMatchObject([
      { refused: { code: "unknown" } },
      { refused: { code: "wrong-phase" } },
    ])
  })
})
