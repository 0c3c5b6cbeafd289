import { describe, expect, it } from "vitest"
import { regionOf } from "../../testing/core-world.ts"
import { migrationFinding } from "../migration/effects-on-data.ts"
import type { Policy } from "../model/policy.ts"
import type { JobOutcome } from "../state/input.ts"
import type { KeptSnapshot, SnapshotRestore } from "../state/migration-trial.ts"
import { accountOf } from "../status/account.ts"
import { locked } from "../status/restrictions.ts"
import { describeRestore, restoreConsequences } from "../status/snapshots.ts"
import { statusOf } from "../status/status.ts"

import { dropped, emptied, prod, tried, trying } from "./migration.fixture.ts"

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

it("takes no snapshot of a database without tables, so that none can fail", () => {
  const { end, live, latest } = trying()
  end({ kind: "failed", because: "the database has no tables yet", isEmpty: true })
  expect([live(), latest().snapshot, latest().releaseCommand?.passed]).toEqual(["b2", undefined, true])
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

it("lets a declared contract step remove data, but not fail", () => {
  const migrations = { paths: ["db/*"], contract: ["db/drop*"], shared: [] }
  const failure = migrationFinding("failure", "", "fails")
  const { end, status } = trying({ migrations }, ["db/drop_note.sql"])
  end(tried("incompatible", emptied, dropped, failure))
  expect(status().action).toContain("papi#2 'migration failure' --reason")
})

it("continues with a snapshot alone, which displaces none from before a known change", () => {
  const { end, jobs, save, live } = trying()
  end({ kind: "failed", because: "this user cannot create namespaces" })
  expect(jobs()).toMatchObject([{ kind: "snapshot", isUntried: true }])
  save()
  expect(live()).toBe("b2")
})

it.each([
  [[], "b2"],
  [["only the schema was tried"], "a1"],
])("without a snapshot, and after a trial with the gaps %j, serves %s", (gaps, expected) => {
  const { end, live } = trying()
  end({ ...tried("unknown"), gaps } as JobOutcome)
  end({ kind: "failed", because: "the disk is full" })
  expect(live()).toBe(expected)
})

it("waits for an acceptance when the trial and the snapshot fail, and says that they were not done", () => {
  const { end, live, latest, world, notices, obstacle, status, accept } = trying()
  end({ kind: "failed", because: "MySQL cannot be copied" })
  end({ kind: "failed", because: "the disk is full" })
  expect([live(), status().action]).toEqual(["a1", expect.stringContaining("'migration unprotected'")])
  accept("migration unprotected")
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

it("does not migrate after a trial that lacked memory until that is accepted, and then takes a snapshot", () => {
  const { end, live, status, accept, jobs, save } = trying()
  end({ kind: "failed", because: "only 90 MB are free", lacksMemory: true })
  expect([live(), jobs()]).toEqual(["a1", []])
  expect(status()).toMatchObject({
    name: "Halted",
    sentence: expect.stringContaining("its migration was not tried, because only 90 MB are free"),
    action: expect.stringContaining("'migration unprotected'"),
  })
  accept("migration unprotected")
  save()
  expect(live()).toBe("b2")
})

describe("a finding that nobody has accepted", () => {
  const withGap = { ...tried("unknown"), gaps: ["only the schema was tried"] } as JobOutcome

  it.each([{ kind: "failed", because: "the disk is full" } as const, withGap])(
    "also halts a later commit whose trial ends with %j",
    (outcome) => {
      const { end, push, status, accept, save, live } = trying()
      end(tried("unknown", emptied))
      push("c3")
      end(outcome)
      expect(status().sentence).toContain("was not fully tried, and in rollout 2 it would empty orders.note")
      accept(emptied.entry)
      save()
      expect(live()).toBe("c3")
    },
  )

  it.each([
    ["complete", tried("unknown", emptied), tried("compatible")],
    ["as incomplete as its own", { ...withGap, findings: [dropped] } as JobOutcome, withGap],
  ])("is refuted by a trial that is %s", (_, first, second) => {
    const { end, push, save, live, act, latest } = trying()
    end(first)
    push("c3")
    end(second)
    // The commit would now ship, and its migration would settle the matter.
    act({ type: "halt", rollout: latest().number, reason: "not now" })
    push("d4")
    end({ kind: "failed", because: "the disk is full" })
    save()
    expect(live()).toBe("d4")
  })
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

it.each([
  ["API_KEY", [], false],
  ["DATABASE_URL", [tried("unchanged")], true],
  ["DATABASE_URL", [tried("unknown", emptied)], false],
  ["DATABASE_URL", Array(2).fill({ kind: "failed", because: "MySQL cannot be copied" }), false],
])("releases a change of %s after the results %j, and runs its command: %s", (key, outcomes, runs) => {
  const { end, act, latest } = trying()
  end(tried("unchanged"))
  act({
    type: "configure",
    changes: [{ key, region: undefined, value: { sealed: "new" } }],
    reason: "leaked",
  })
  for (const outcome of outcomes) end(outcome)
  expect([latest().number, latest().phase.name, latest().releaseCommand?.passed === true]).toEqual([
    3,
    "succeeded",
    runs,
  ])
})

it("waits five minutes at most for the copies that precede a change of DATABASE_URL", () => {
  const { end, act, latest, world } = trying()
  end(tried("unchanged"))
  const changes = [{ key: "DATABASE_URL", region: undefined, value: { sealed: "new" } }]
  act({ type: "configure", changes, reason: "leaked" })
  for (let half = 0; half < 2; half++) {
    world.now += 150_000
    act({ type: "tick" }, "immunity")
  }
  expect([latest().number, latest().phase.name, latest().releaseCommand]).toEqual([3, "succeeded", undefined])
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
    const restoreInPlace = () => {
      restore(true)
      story.end({ kind: "passed" })
    }
    return { ...story, restore, restoreInPlace }
  }

  it("beside the database leaves the region alone", () => {
    const { restore, world, end, status } = migrated()
    const instances = world.instances("prod")
    restore(false)
    end({ kind: "snapshots", snapshots: [], restored: ["data/app.db.restored"] })
    expect([world.instances("prod"), status().name]).toEqual([instances, "Healthy"])
  })

  it("in place stops all instances first, returns to the release of the data, and migrates again on a retry", () => {
    const { restoreInPlace, world, jobs, status, save, live, act } = migrated()
    world.now += 7_200_000
    expect(
      restoreConsequences(world.state, world.state.snapshots?.[0] as KeptSnapshot, world.now)[0],
    ).toMatch(/^every write .* \(the last 2h \d+m\) is lost$/)
    restoreInPlace()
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

  it("is undone with the release that it has rolled back, and with today's secrets", () => {
    const { restoreInPlace, save, act, end, live, world, status } = migrated()
    act({
      type: "configure",
      changes: [{ key: "KEY", region: undefined, value: { sealed: "new" } }],
      reason: "leaked",
    })
    restoreInPlace()
    const undo = save({ restored: ["data/app.db"] })
    expect(live()).toBe("a1")
    act({ type: "restore-snapshot", snapshot: undo, inPlace: true, reason: "mistaken" })
    end({ kind: "passed" })
    save({ restored: ["data/app.db"] })
    expect([live(), status().name, world.routes()[0]?.maintenance]).toEqual(["b2", "Locked", undefined])
    const { configuration } = world.state.releases[world.stableRelease("prod") ?? ""] ?? {}
    expect(configuration?.common).toEqual({ KEY: { sealed: "new" } })
  })

  it("in place changes nothing if the region is rolled back during its check, and can be repeated", () => {
    const { restore, restoreInPlace, act, end, jobs, live, world } = migrated()
    restore(true)
    act({ type: "rollback-app", reason: "it cannot wait" })
    end({ kind: "passed" })
    expect([live(), jobs(), world.routes()[0]?.maintenance]).toEqual(["a1", [], undefined])
    expect(describeRestore(world.state.snapshotRestore as SnapshotRestore)).toContain(
      "prod was rolled back during the check",
    )
    restoreInPlace()
    expect(jobs()).toMatchObject([{ origin: { before: "restore", release: world.stableRelease("prod") } }])
  })

  it("in place stops nothing before its check, nor after one that fails", () => {
    const { restore, world, jobs, end, status } = migrated()
    const instances = world.instances("prod")
    restore(true)
    expect([jobs()[0]?.kind, world.instances("prod")]).toEqual(["restore-check", instances])
    end({ kind: "failed", because: "another application uses the schema public too" })
    expect([world.instances("prod"), world.state.locks, status().name]).toEqual([instances, [], "Healthy"])
    expect(world.events.map(({ event }) => event.type)).not.toContain("maintenance-started")
    expect(describeRestore(world.state.snapshotRestore as SnapshotRestore)).toMatch(
      /public too. No live data was changed/,
    )
  })

  it("that is known to have changed nothing starts the serving release again", () => {
    const { restoreInPlace, end, live, status } = migrated()
    restoreInPlace()
    end({ kind: "snapshots", snapshots: [], failure: "the disk is full", isUnchanged: true })
    expect([live(), status().name]).toEqual(["b2", "Healthy"])
  })

  it.each<JobOutcome>([
    { kind: "failed", because: "it was cancelled" },
    { kind: "snapshots", snapshots: [], restored: [], failure: "the connection ended" },
    { kind: "snapshots", snapshots: [], restored: ["one of two"], failure: "the connection ended" },
  ])("that ends with %j runs nothing until an operator decides", (outcome) => {
    const { restoreInPlace, end, status, world, act } = migrated()
    restoreInPlace()
    end(outcome)
    expect([world.instances("prod"), status().name]).toEqual([[], "Restore failed"])
    expect(world.routes()[0]?.maintenance).toBeDefined()
    expect(act({ type: "end-maintenance", reason: "any region" })).toHaveProperty("refused")
    act({ type: "end-maintenance", region: "prod", reason: "the data is fine" })
    expect([world.instances("prod").length > 0, status().name]).toEqual([true, "Locked"])
  })

  it("with an unknown outcome is settled only by one that succeeds", () => {
    const { restore, restoreInPlace, end, save, status, world, live } = migrated()
    restoreInPlace()
    end({ kind: "failed", because: "the connection ended" })
    restore(true)
    end({ kind: "failed", because: "the server is down" })
    restoreInPlace()
    save({ failure: "the disk is full", isUnchanged: true })
    expect([world.instances("prod"), status().name]).toEqual([[], "Restore failed"])
    restoreInPlace()
    save({ restored: ["data/app.db"] })
    expect([live(), status().name, world.routes()[0]?.maintenance]).toEqual(["a1", "Locked", undefined])
  })

  it("in place names the server, and is refused if a region on any server shares the schema", () => {
    const { end, save, act, world } = trying({ regions: [regionOf("sandbox", {}), prod] })
    const place = { variable: "DATABASE_URL", server: "db:5432", serverId: "7", database: "shop" }
    const location = { ...place, schemas: ["public"], otherSchemas: ["billing"] }
    const databases = [{ engine: "postgresql", name: "shop", location }] as const
    end(tried("unknown"))
    const snapshot = save({}, databases)
    end({ ...tried("unchanged"), databases } as JobOutcome)
    expect(
      restoreConsequences(world.state, world.state.snapshots?.[0] as KeptSnapshot, world.now).join(),
    ).toMatch(/shop on db:5432 \(schema public\).*schema billing are not restored.*end all sessions/)
    expect(act({ type: "restore-snapshot", snapshot, inPlace: true, reason: "lost" })).toMatchObject({
      refused: { message: expect.stringContaining("prod uses the same database and schema") },
    })
  })

  it("does not end maintenance that an operator has asked for meanwhile", () => {
    const { restoreInPlace, act, save, world, live } = migrated()
    restoreInPlace()
    act({ type: "start-maintenance", reason: "to check the data first" })
    save({ restored: ["data/app.db"] })
    expect([live(), world.region("prod")?.maintenance?.reason]).toEqual(["a1", "to check the data first"])
    expect(locked({ app: world.state, conditions: [], at: world.now })?.action).toMatch(/^Review the change/)
  })

  it("keeps users out if no release is known to fit the restored data", () => {
    const { restoreInPlace, act, end, save, world, live } = migrated()
    restoreInPlace()
    end({ kind: "failed", because: "the connection ended" })
    restoreInPlace()
    const snapshot = save({ restored: ["data/app.db"] })
    act({ type: "restore-snapshot", snapshot, inPlace: true, reason: "undo" })
    end({ kind: "passed" })
    save({ restored: ["data/app.db"] })
    expect([live(), world.state.snapshotRestore?.step, world.region("prod")?.maintenance?.reason]).toEqual([
      "a1",
      "ended",
      "undo",
    ])
  })

  it("with an unknown outcome is not announced as safe for the traffic", () => {
    const { restoreInPlace, end, world } = migrated()
    restoreInPlace()
    end({ kind: "failed", because: "the connection ended" })
    expect(locked({ app: world.state, conditions: [], at: world.now })?.action).toMatch(/^Review the change/)
  })

  it("does not forget the finding of a commit that is halted meanwhile", () => {
    const { act, push, end, save, status, world } = migrated({ regions: [regionOf("sandbox", {}), prod] })
    end(tried("unknown"))
    const snapshot = save()
    push("c3")
    end(tried("unknown", emptied))
    act({ type: "restore-snapshot", snapshot, inPlace: true, reason: "lost" })
    end({ kind: "passed" })
    save({ restored: ["data/app.db"] })
    act({ type: "unlock", lock: world.state.locks[0]?.id ?? 0, reason: "reviewed", preventive: undefined })
    push("d4")
    end({ kind: "failed", because: "the disk is full" })
    expect(status().sentence).toContain("would empty orders.note")
  })

  it("keeps users out if the earlier release does not start", () => {
    const { restoreInPlace, save, world } = migrated()
    restoreInPlace()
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
    const { restoreInPlace, end, save, live, world } = migrated({ regions: [regionOf("sandbox", {}), prod] })
    end(tried("unchanged"))
    restoreInPlace()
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
