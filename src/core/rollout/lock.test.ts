import { describe, expect, it } from "vitest"
import { regionOf } from "../../testing/core-world.ts"
import type { JobOutcome } from "../state/input.ts"
import { prod, tried, trying } from "./migration.fixture.ts"

const triedOn = (database: string, compatibility: "unchanged" | "compatible"): JobOutcome => {
  const place = { variable: "DATABASE_URL", server: "db:5432", serverId: "7", database }
  const location = { ...place, schemas: ["public"], otherSchemas: [] }
  return {
    ...tried(compatibility),
    databases: [{ engine: "postgresql", name: database, location }],
  } as JobOutcome
}

describe("a lock of production", () => {
  /** b2 is rolled back before any trial has named a database. Then c3, which has a migration, is tried. */
  function fixDuringLock(sandboxDatabase: string) {
    const lock = { on: ["halt", "rollback"], scope: "production", preventiveAction: false } as const
    const story = trying({ regions: [regionOf("sandbox", {}), prod], lock }, [], false)
    const { world, jobs, act, end, push, save } = story
    while (jobs().length > 0) end(tried("unchanged"))
    act({ type: "rollback-app", reason: "it is bad" })
    const fix = () => Object.values(world.state.releases).find(({ id }) => id.startsWith("c3"))
    push("c3")
    end(triedOn(sandboxDatabase, "compatible"))
    end(triedOn("shop", "compatible"))
    if (jobs().length > 0) save()
    return { ...story, migratedIn: () => fix()?.migratedIn }
  }

  it("lets a sandbox migrate its own database", () => {
    expect(fixDuringLock("shop_sandbox").migratedIn()).toEqual(["sandbox"])
  })

  it("holds a sandbox that uses production's database, until the lock is released", () => {
    const { migratedIn, status, act, save, world } = fixDuringLock("shop")
    expect(migratedIn()).toBeUndefined()
    expect(status().action).toContain("A fix that you push is deployed once the lock is released.")
    act({ type: "unlock", lock: world.state.nextLock - 1, reason: "investigated", preventive: undefined })
    save()
    expect(migratedIn()).toEqual(["sandbox"])
  })
})
