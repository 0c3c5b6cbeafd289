import { describe, expect, it } from "vitest"
import { releaseCommandPolicy } from "../../config/release-command.ts"
import { papiPolicy, regionOf } from "../../testing/core-world.ts"
import { Draft } from "../evolve/draft.ts"
import { whyPreviousCannotStart } from "../instances/kept-pools.ts"
import type { UnsafeStart } from "../model/migration-trial.ts"
import type { Policy } from "../model/policy.ts"
import { emptied, prod, tried, trying } from "../rollout/migration.fixture.ts"
import { obstacleToRestore, rollBack } from "../rollout/rollback.ts"
import type { JobOutcome } from "../state/input.ts"
import { mayLoseValues } from "../state/unsafe-start.ts"
import { restart } from "../watch/fresh-instances.ts"
import { obstacleToSwap } from "../watch/in-turn.ts"
import { whyUnsafeToStart } from "./unsafe-start.ts"

const keepsNone = { run: { ...papiPolicy().run, keep: 0 } }
const additive = (unsafeStart: UnsafeStart | undefined) =>
  ({ ...tried("compatible"), unsafeStart }) as JobOutcome

/** A world in which b2 has migrated the data of a1, and has replaced it. */
function migrated(unsafeStart: UnsafeStart | undefined, more: Partial<Policy> = {}) {
  const story = trying({ regions: [{ ...prod, size: 2 }], ...more })
  story.end(additive(unsafeStart))
  story.save()
  const { world } = story
  return {
    ...story,
    old: (process?: string) =>
      world.instances("prod").filter((one) => one.pool === 1 && one.process === process && !one.retired),
    why: () => whyUnsafeToStart(world.state, world.state.rollouts[1]),
    rollBack: () => story.act({ type: "rollback", rollout: 2, reason: "bad" }),
    wait(ms: number) {
      world.turn(ms)
      world.turns(5)
    },
  }
}

it("gives a trial the previous release, as its control and for a start on the migrated copy", () => {
  const { jobs, world } = trying()
  const release = world.state.rollouts[1]?.release
  expect(jobs()).toMatchObject([
    {
      control: { release, run: { start: "migrate" } },
      previous: { release, run: { start: papiPolicy().run.start } },
    },
  ])
})

describe.each(["fails", "changes-schema"] as const)("a previous release whose start %s", (kind) => {
  it("stays for an hour as the way back, although the file keeps none", () => {
    const { old, wait, obstacle, why } = migrated(kind, keepsNone)
    const instances = old()
    wait(59 * 60_000)
    expect([old().length > 0, old(), obstacle()]).toEqual([true, instances, undefined])
    expect(why()).toMatch(/^a100000 .* after the migration of b200000$/)
    wait(60_000)
    expect(old()).toEqual([])
  })

  it("gets no replacement while it is kept, and is given up with its last instance", () => {
    const { old, world, wait } = migrated(kind)
    const [first, ...others] = old()
    world.crash(first?.id ?? "")
    wait(120_000)
    expect(old()).toEqual(others)
    for (const { id } of others) world.crash(id)
    wait(120_000)
    expect([old(), world.region("prod")?.kept]).toEqual([[], []])
  })

  it("gets no replacement for a kept instance that hangs", () => {
    const { old, world, wait } = migrated(kind)
    const ids = old().map(({ id }) => id)
    world.fail(ids[0] ?? "", true)
    wait(1_000)
    wait(120_000)
    expect(old().map(({ id }) => id)).toEqual(ids)
  })

  it("serves again with the instances that it has", () => {
    const { old, rollBack, live, status } = migrated(kind)
    const instances = old()
    rollBack()
    expect([live(), old()]).toEqual(["a1", instances])
    expect(JSON.stringify(status())).toContain("Avoid a restart in prod, because a100000")
  })
})

it("stops a previous release that is safe to start, as the file says", () => {
  const { old, why } = migrated(undefined, keepsNone)
  expect([old(), why()]).toEqual([[], undefined])
})

it("completes a rollback with fewer instances rather than let a start change the schema, until an override", () => {
  const { old, world, wait, rollBack, live, latest, status, act } = migrated("changes-schema")
  const [first, ...others] = old()
  world.crash(first?.id ?? "")
  wait(1_000)
  rollBack()
  wait(120_000)
  expect([live(), latest().phase.name, old()]).toEqual(["a1", "rolled-back", others])
  expect(JSON.stringify(status())).toContain(
    "prod lacks instances of web, because a100000 would change the schema",
  )

  act({ type: "override", region: undefined, duration: 900_000, reason: "the column may go" })
  wait(1_000)
  expect(old()).toHaveLength(others.length + 1)
})

it("leaves a region down rather than let a start drop what users have saved, until a fix arrives", () => {
  const { old, world, wait, rollBack, status, act, push, end, live } = migrated("changes-schema")
  rollBack()
  for (const { id } of old()) world.crash(id)
  wait(120_000)
  expect(old()).toEqual([])
  const { name, action } = status()
  expect([name, action.split("immunity override").length]).toEqual(["Down", 2])
  expect(action).toMatch(/^prod lacks instances of web, because a100000 would change the schema/)

  for (const { id } of world.state.locks)
    act({ type: "unlock", lock: id, reason: "fixed", preventive: undefined })
  push("c3")
  end(tried("unchanged"))
  expect(live()).toBe("c3")
})

it("refuses a rollback by hand whose start would drop what users have saved, until an override", () => {
  const { wait, rollBack, act, live } = migrated("changes-schema", keepsNone)
  wait(3_600_000)
  expect(JSON.stringify(rollBack())).toContain("a100000 would change the schema")
  expect(live()).toBe("b2")

  act({ type: "override", region: undefined, duration: 900_000, reason: "the column may go" })
  rollBack()
  wait(1_000)
  expect(live()).toBe("a1")
})

it("protects the schema of a release without traffic only if its migration may have moved values there", () => {
  const mayLose = (outcome: JobOutcome) => {
    const { world, end, latest } = trying()
    end(outcome)
    expect(latest().hadTraffic).toBeFalsy()
    return mayLoseValues(world.state, { kind: "changes-schema", after: latest() })
  }
  expect([mayLose(tried("compatible")), mayLose(tried("incompatible", emptied))]).toEqual([false, true])
})

it("remembers the hazard when the fix has nothing left to migrate", () => {
  const { rollBack, act, push, end, live, why, world } = migrated("fails")
  rollBack()
  for (const { id } of world.state.locks)
    act({ type: "unlock", lock: id, reason: "fixed", preventive: undefined })
  push("c3")
  end(tried("unchanged"))
  expect([live(), why()]).toEqual(["c3", expect.stringContaining("the migration of b200000")])
})

it("takes the result of the region that has migrated a shared database", () => {
  const { end, save, world, latest } = trying({ regions: [regionOf("sandbox", {}), prod] })
  end(additive("fails"))
  save()
  end(tried("unchanged"))
  expect(whyUnsafeToStart(world.state, world.state.rollouts[latest().from ?? 0])).toBeDefined()
})

describe("with one copy that migrates when it starts", () => {
  const compose = { main: "web", containers: [{ name: "web", role: "instance", mounts: [] }], routes: [] }
  const oneCopy = {
    ...releaseCommandPolicy({ atStart: true, copy: true }),
    run: { ...papiPolicy().run, start: "", compose },
    regions: [{ ...prod, strategy: "recreate" }],
  } as unknown as Partial<Policy>

  it("starts no second copy, and may return after a commit that migrates nothing", () => {
    const { world, jobs, live, obstacle } = trying(oneCopy)
    world.dispatch({ type: "job-ended", job: jobs()[0]?.id ?? "", outcome: tried("unchanged") }, "immunity")
    for (let turn = 0; turn < 20; turn++) {
      expect(world.state.releaseJob).toBeUndefined()
      world.turn()
    }
    expect([live(), obstacle()]).toEqual(["b2", undefined])
  })

  it("halts a failing release instead of starting the previous one, if that is unsafe", () => {
    const { world, push, end, save, latest } = trying(oneCopy)
    end(tried("unchanged"))
    push("c3", [], { regions: [{ ...prod, strategy: "recreate", bake: 600_000 }] })
    end(additive("changes-schema"))
    save()
    const draft = new Draft(world.state, world.now, "immunity")
    rollBack(draft, latest(), { because: "it fails", automatic: true, judged: true })
    expect(draft.rollout(3)?.phase).toMatchObject({
      name: "holding",
      hold: { weight: "frozen", because: expect.stringContaining("b200000 would change the schema") },
    })
  })
})

it("is an obstacle to an experiment and to a restore once the previous release has stopped", () => {
  const { world, wait, latest, why } = migrated("fails", keepsNone)
  wait(3_600_000)
  const draft = new Draft(world.state, world.now, "immunity")
  expect([whyPreviousCannotStart(draft, latest()), obstacleToRestore(draft, latest())]).toEqual([
    why(),
    why(),
  ])
})

it("keeps its running instances out of an experiment's restart, and is not swapped in", () => {
  const { world, latest, why } = migrated("fails")
  const draft = new Draft(world.state, world.now, "immunity")
  restart(draft, latest())
  const condemned = Object.values(draft.region("prod")?.instances ?? {}).filter((one) => one.condemned)
  expect(condemned.map(({ pool }) => pool)).toEqual([2, 2])
  const symptom = { kind: "new-error", process: "worker", signature: "", since: 0, because: "" } as const
  expect(obstacleToSwap(draft, latest(), symptom)).toEqual(expect.stringContaining(why() ?? "a hazard"))
})
