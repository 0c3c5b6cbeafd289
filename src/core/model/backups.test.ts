import { describe, expect, it } from "vitest"
import { chooseBackup, expiredBackups, isDue, type StoredBackup } from "./backups.ts"

const [hour, day] = [3_600_000, 86_400_000]
const own = { server: "a", keep: 90 * day }
const on = (days: number, more: Partial<StoredBackup> = {}): StoredBackup => ({
  ...{ name: String(days), at: days * day, server: "a", isComplete: true, isVerified: false },
  ...more,
})

/** What remains after a daily backup for a year. */
function afterYear(backupOn: (days: number) => StoredBackup): readonly number[] {
  let all: readonly StoredBackup[] = []
  for (let days = 1; days <= 365; days++) {
    const more = [...all, backupOn(days)]
    const expired = expiredBackups(more, own)
    all = more.filter((one) => !expired.includes(one))
  }
  return all.map(({ at }) => at / day)
}

describe("retention", () => {
  it("keeps one a day for two weeks, and then one a week", () => {
    const ages = afterYear(on).map((days) => 365 - days)
    expect(ages.filter((age) => age < 14)).toHaveLength(14)
    expect(ages.filter((age) => age >= 14)).toEqual([86, 79, 72, 65, 58, 51, 44, 37, 30, 23, 16, 14])
  })

  it("keeps the last verified backup and three complete ones, whatever follows them", () => {
    const left = afterYear((days) => on(days, { isComplete: days <= 10, isVerified: days <= 2 }))
    expect(left.filter((days) => days < 200)).toEqual([2, 8, 9, 10])
  })

  it("leaves those of another server", () => {
    const left = afterYear((days) => on(days, { server: days <= 100 ? "lost" : "a" }))
    expect(left.filter((days) => days <= 100)).toHaveLength(100)
  })
})

it("restores the newest backup only if nothing speaks for another", () => {
  expect(chooseBackup([on(2), on(1)], undefined)).toEqual(on(2))
  expect(chooseBackup([on(2), on(1)], "1")).toEqual(on(1))
  expect(chooseBackup([on(2), on(1)], "3")).toContain("no backup")
  expect(chooseBackup([on(2, { isComplete: false }), on(1)], undefined)).toContain("incomplete")
  expect(chooseBackup([on(2, { server: "new" }), on(1)], undefined)).toContain("several servers")
})

describe("the schedule", () => {
  const schedule = { since: 0, every: day, verifyEvery: 7 * day }

  it.each([
    [0, day],
    [1, hour / 4],
    [3, hour],
    [2_000, day],
  ])("waits after %i failures for %i ms", (failures, pause) => {
    const report = { ...schedule, backup: { at: 0, failures, gaps: [] } }
    expect([pause - 1, pause].map((now) => isDue("backup", report, now))).toEqual([false, true])
  })

  it("verifies the first backup of each application at once, and later ones weekly", () => {
    const saved = { shop: { at: day, contents: [] } }
    const report = { ...schedule, saved, newestAt: day, verification: { at: 0, failures: 0, gaps: [] } }
    expect(isDue("verification", schedule, day)).toBe(false)
    expect(isDue("verification", report, day)).toBe(true)
    expect(isDue("verification", { ...report, verifyEvery: 0 }, day)).toBe(false)
    expect(
      [6, 7].map((days) => isDue("verification", { ...report, restored: { shop: 0 } }, days * day)),
    ).toEqual([false, true])
  })
})
