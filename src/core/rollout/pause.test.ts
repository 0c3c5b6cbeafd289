import { describe, expect, it } from "vitest"
import { releaseCommandPolicy } from "../../config/release-command.ts"
import { papiPolicy } from "../../testing/core-world.ts"
import type { Bridge } from "../model/bridge.ts"
import type { Policy } from "../model/policy.ts"
import type { JobOutcome } from "../state/input.ts"
import { outage } from "../status/outage.ts"
import { rollbackAdvice } from "../status/rollback-advice.ts"
import { dropped, prod, tried, trying } from "./migration.fixture.ts"

const canary = { ...prod, size: 2, strategy: "canary", weights: [0.25, 1] } as const
const breaking = (duration = 2_000): JobOutcome =>
  ({ ...tried("incompatible", dropped), duration }) as JobOutcome
const reason = "because"

/** The trial of b2 has ended with this outcome. Its release command runs until `migrate` ends it. */
function story(outcome: JobOutcome, more: Partial<Policy> = {}, changed: readonly string[] = []) {
  const all = trying({ regions: [canary], ...more }, changed)
  const { world, act, latest } = all
  world.faults = { slowTasks: true }
  all.end(outcome)
  return {
    ...all,
    running: () => [...new Set(world.instances("prod").map(({ release }) => release.slice(0, 2)))].sort(),
    isMigrating: () => world.wants().some((one) => one.kind === "run-job" && one.job.kind === "task"),
    migrate: (result: JobOutcome = { kind: "passed" }) =>
      act({ type: "job-ended", job: latest().releaseCommand?.job ?? "", outcome: result }, "immunity"),
    weights: () =>
      world.events.flatMap(({ event }) =>
        event.type === "step-started" && event.rollout === 2 ? event.weight : [],
      ),
  }
}

function accepted(more: Partial<Policy> = {}) {
  const all = story(breaking(), more)
  all.accept(dropped.entry)
  all.save()
  return all
}

describe("a cutover", () => {
  it("is announced with its pause before the acceptance", () => {
    expect(story(breaking()).status().action).toMatch(
      /prod is cut over: requests wait for about 7s.*cannot be rolled back/,
    )
  })

  it("holds requests, migrates while nothing runs, and switches everything", () => {
    const run = { ...papiPolicy().run, drain: 20_000 }
    const { world, running, isMigrating, migrate, weights, live, status, notices } = accepted({ run })
    expect([running(), isMigrating(), world.routes()[0]?.waitForPool]).toEqual([[], true, 60_000])
    expect(world.routes()[0]?.drainStreams).toBe(1_000)
    expect(status().sentence).toContain("prod is paused for the migration of b200000")
    migrate()
    expect([live(), running(), weights(), world.region("prod")?.kept]).toEqual(["b2", ["b2"], [1], []])
    expect(notices().join()).not.toMatch(/outage/i)
  })

  it("neither recommends nor allows the previous release, unless the operator insists", () => {
    const { world, migrate, act, latest, live } = accepted()
    migrate()
    expect(rollbackAdvice(world.state, latest(), world.now, "To roll it back")).toBeUndefined()
    expect(act({ type: "rollback-app", reason }).refused?.message).toContain("immunity override")
    act({ type: "override", region: undefined, duration: 900_000, reason })
    act({ type: "rollback-app", reason })
    expect(live()).toBe("a1")
  })

  it("starts the previous release again, for the waiting requests, if the migration fails", () => {
    const { world, running, latest } = accepted()
    const outcome = { kind: "failed", because: "exit code 1" } as const
    world.dispatch({ type: "job-ended", job: latest().releaseCommand?.job ?? "", outcome }, "immunity")
    world.observe()
    expect([latest().phase.name, world.wants().find((one) => one.kind === "set-routes")]).toMatchObject([
      "failed",
      { routes: [{ waitForPool: 60_000 }] },
    ])
    world.settle()
    expect([running(), world.state.locks, world.routes()[0]?.waitForPool]).toEqual([["a1"], [], undefined])
  })

  it("locks deployments if the new release does not start on the migrated data", () => {
    const { world, migrate, latest, running } = accepted()
    world.faults = { neverHealthy: new Set([latest().release]) }
    migrate()
    world.turn(400_000)
    world.settle()
    expect([running(), world.state.locks[0]?.because]).toEqual([
      ["a1"],
      expect.stringContaining("its migration has run, and breaks the previous release"),
    ])
  })

  it("is finished although deployments are paused during the migration", () => {
    const { act, migrate, world } = accepted()
    expect(act({ type: "pause", reason }).refused).toBeUndefined()
    migrate()
    expect(world.region("prod")?.weights).toMatchObject({ 2: 100 })
  })

  it("is announced as an outage if it takes minutes", () => {
    const { world, status } = accepted()
    const announcement = () => outage({ app: world.state, conditions: [], at: world.now })?.announcement
    expect([announcement(), status().action]).toEqual(["none", expect.not.stringContaining("No action")])
    world.turn(120_000)
    expect(announcement()).toBe("total-outage")
  })

  it("stops the web instances only after the workers have finished their jobs", () => {
    const { world } = accepted({ processes: [{ name: "worker", start: "work", size: 1 }] })
    const ends = world.events.flatMap(({ event }) =>
      event.type === "instance-retired" || event.type === "instance-stopped" ? event.type : [],
    )
    expect(ends.slice(0, 3)).toEqual(["instance-retired", "instance-stopped", "instance-retired"])
  })

  it.each([
    ["takes too long", breaking(90_000), {}, "about 1m 35s for a cutover, and requests would fail"],
    ["cannot be held", breaking(), { router: "haproxy" }, "the router haproxy cannot hold them"],
  ])("needs a second acceptance if it %s", (_, outcome, more, text) => {
    const { accept, status, save, isMigrating } = story(outcome, more)
    expect(status().action).toContain("'migration breaks orders.note' 'migration pause'")
    accept(dropped.entry)
    expect(status()).toMatchObject({ name: "Halted", sentence: expect.stringContaining(text) })
    accept("migration pause")
    save()
    expect(isMigrating()).toBe(true)
  })

  const irreversible = { rollback: { irreversible: ["db/*"], scope: "production" } } as const
  it.each<[string, Partial<Policy>, readonly string[]]>([
    ["follows a declaration that the change is irreversible", irreversible, []],
    [
      "is not needed for a contract step",
      { migrations: { paths: ["db/*"], contract: ["db/*"], shared: [] } },
      ["a1"],
    ],
    [
      "can be turned off",
      { ...irreversible, ...releaseCommandPolicy({ run: "migrate", copy: { cutover: false } }) },
      ["a1"],
    ],
    [
      "does not let a commit escape pinned steps",
      { ...irreversible, regions: [{ ...canary, pinnedSteps: true }] },
      ["a1"],
    ],
  ])("%s", (_, more, duringMigration) => {
    const { save, running, isMigrating } = story(breaking(), more, ["db/drop.sql"])
    save()
    expect([running(), isMigrating()]).toEqual([duringMigration, true])
  })
})

describe("a bridge", () => {
  const inSqlite: Bridge = { database: "data/app.db", table: "notes", column: "done", value: "0" }
  const inPostgres: Bridge = { ...inSqlite, schema: "public" }
  const [passed, failed] = [{ kind: "passed" }, { kind: "failed", because: "no space left" }] as const

  function bridged(bridge: Bridge, duration = 2_000) {
    const policy = releaseCommandPolicy({ run: "migrate", copy: { bridge: true } })
    return story({ ...tried("compatible"), bridges: [bridge], duration } as JobOutcome, policy)
  }

  it("on PostgreSQL surrounds the command, while the previous release serves", () => {
    const { save, jobs, end, isMigrating, migrate, running, weights, obstacle, world } = bridged(inPostgres)
    save()
    expect([jobs(), isMigrating()]).toMatchObject([[{ step: "before", bridges: [inPostgres] }], false])
    end(passed)
    migrate()
    expect([jobs(), running()]).toMatchObject([[{ step: "after" }], ["a1"]])
    end(passed)
    expect([weights(), obstacle()]).toEqual([[0.25, 1], undefined])
    expect(world.events.map(({ because }) => because)).toContain(
      'ALTER TABLE "public"."notes" ALTER COLUMN "done" SET DEFAULT 0',
    )
  })

  it("on SQLite lets nothing write until the default is set, and is followed by the usual canary", () => {
    const { save, end, migrate, running, weights, obstacle, act, live } = bridged(inSqlite)
    save()
    migrate()
    expect(running()).toEqual([])
    end(passed)
    expect([running(), weights(), obstacle()]).toEqual([["a1", "b2"], [0.25, 1], undefined])
    act({ type: "rollback-app", reason })
    expect(live()).toBe("a1")
  })

  it("on SQLite starts one instance alone, and the others if that takes long", () => {
    const { save, end, migrate, world } = bridged(inSqlite)
    const started = () =>
      world
        .instances("prod")
        .map(({ release }) => release.slice(0, 2))
        .sort()
    const previous = world.stableRelease("prod") ?? ""
    save()
    migrate()
    world.faults = { neverHealthy: new Set([previous]) }
    end(passed)
    expect(started()).toEqual(["a1"])
    world.turn(20_000)
    expect(started()).toEqual(["a1", "a1", "b2"])
  })

  it("on SQLite asks before a long pause", () => {
    expect(bridged(inSqlite, 40_000).status().action).toMatch(/db_default=.*'migration pause'/)
  })

  it("on SQLite becomes a cutover if the default cannot be set", () => {
    const { save, end, migrate, running, weights } = bridged(inSqlite)
    save()
    migrate()
    end(failed)
    expect([running(), weights()]).toEqual([["b2"], [1]])
  })

  it("keeps the command from running if it cannot be prepared, and is removed again", () => {
    const { save, end, jobs, latest, isMigrating } = bridged(inPostgres)
    save()
    end(failed)
    expect([jobs(), isMigrating()]).toMatchObject([[{ step: "after" }], false])
    end(passed)
    expect(latest().phase).toMatchObject({
      name: "failed",
      because: expect.stringContaining("no space left"),
    })
  })

  it("is finished after an operator has stopped the command", () => {
    const { save, end, act, jobs, world } = bridged(inPostgres)
    save()
    end(passed)
    act({ type: "rollback", rollout: 2, reason })
    expect(jobs()).toMatchObject([{ step: "after" }])
    end(passed)
    expect(world.state.releaseJob).toBeUndefined()
  })

  it("is kept up by later migrations only while the release before it serves", () => {
    const requested = [true, false].map((isRolledBack) => {
      const { save, end, migrate, act, push, jobs, world } = bridged(inSqlite)
      save()
      migrate()
      end(passed)
      if (isRolledBack) act({ type: "rollback-app", reason })
      for (const { id } of world.state.locks) act({ type: "unlock", lock: id, reason, preventive: undefined })
      push("c3")
      return jobs()[0]
    })
    expect(requested).toMatchObject([{ earlierBridges: [inSqlite] }, { earlierBridges: [] }])
  })
})
