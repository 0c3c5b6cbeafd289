import { describe, expect, it } from "vitest"
import { regionOf } from "../../testing/core-world.ts"
import { migrationFinding } from "../migration/effects-on-data.ts"
import { emptied, prod, tried, trying } from "../rollout/migration.fixture.ts"

const sandbox = regionOf("sandbox", {})
const inStep = () => trying({ regions: [sandbox, prod] }, [], false)

it("tries production's data before the sandbox migrates, so that a revert goes out", () => {
  const { end, jobs, status, push, live, world } = inStep()
  end(tried("compatible"))
  expect(jobs()).toMatchObject([{ kind: "migration-trial", instance: { region: "prod" } }])
  end(tried("unknown", emptied))
  expect(status()).toMatchObject({
    name: "Halted",
    sentence: expect.stringContaining("would empty orders.note in 4,210 of 4,210 rows in prod"),
    action: expect.stringContaining("The data in sandbox and prod is unchanged"),
  })
  expect(world.state.rollouts[3]?.releaseCommand).toBeUndefined()
  push("c3")
  end(tried("unchanged"))
  end(tried("unchanged"))
  expect(live()).toBe("c3")
})

it("needs one acceptance for all regions, and tries production again on its latest data", () => {
  const { end, accept, save, jobs, live } = inStep()
  end(tried("compatible"))
  end(tried("unknown", emptied))
  accept(emptied.entry)
  save()
  expect(jobs()).toMatchObject([{ kind: "migration-trial", instance: { region: "prod" } }])
  end(tried("unknown", emptied))
  save()
  expect(live()).toBe("b2")
})

it("does not let failed trials carry the finding's migration into production", () => {
  const { end, push, save, status } = inStep()
  const failed = { kind: "failed", because: "the disk is full" } as const
  end(tried("compatible"))
  end(tried("unknown", emptied))
  push("c3")
  end(tried("compatible"))
  end(failed)
  save()
  end(failed)
  expect(status().sentence).toMatch(/deployed to prod.*in rollout 3 it would empty orders.note/)
})

describe("behind a gate", () => {
  const gate = { expires: 86_400_000, notAuthor: false }

  /** The sandbox has run the migration of c3, which then halts in production. */
  function sandboxAhead() {
    const story = trying({ regions: [sandbox, prod] }, [], false)
    const { end, save, world, push } = story
    end(tried("unchanged"))
    end(tried("unchanged"))
    push("c3", [], { regions: [sandbox, { ...prod, gate }] })
    end(tried("compatible"))
    const kindAfterTrial = story.jobs()[0]?.kind
    const snapshot = save()
    world.approveAll()
    world.settle()
    end(tried("unknown", emptied))
    return { ...story, snapshot, kindAfterTrial }
  }

  it("does not run a commit on production's data before its approval", () => {
    expect(sandboxAhead().kindAfterTrial).toBe("snapshot")
  })

  it("prints the command that repairs the sandbox, after which the revert continues", () => {
    const { push, end, act, save, snapshot, world, jobs, status } = sandboxAhead()
    push("d4", [], { regions: [sandbox, { ...prod, gate }] })
    end(tried("unknown", migrationFinding("failure", "", "fails on a copy of the data")))
    const { action } = status()
    expect(action).toContain(`immunity snapshot restore papi ${snapshot} --in-place`)
    expect(action).not.toContain("Repair the rows")
    act({ type: "restore-snapshot", snapshot, inPlace: true, reason: "reverted" })
    end({ kind: "passed" })
    save({ restored: ["data/app.db"] })
    expect([world.state.locks, jobs()]).toMatchObject([[], [{ kind: "migration-trial" }]])
    end(tried("unchanged"))
    expect(world.stableRelease("sandbox")?.slice(0, 2)).toBe("d4")
  })
})
