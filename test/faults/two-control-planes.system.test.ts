import { describe, expect, it, vi } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { postgresBin } from "../support/postgres.ts"
import { freezeTheHolder } from "./campaign/f02-frozen-holder.ts"
import { Findings, forTests } from "./campaign/support/result.ts"

vi.setConfig({ testTimeout: 6 * slowMinute })

describe.skipIf(!postgresBin)("two control planes on one PostgreSQL", () => {
  it("share the work: commands reach the lease holder, and the other takes over when it dies or freezes", async () => {
    const findings = new Findings()
    await freezeTheHolder(findings, forTests, 1, 1_000)
    const result = findings.result()
    expect(result.broken).toEqual([])
    expect(result).toMatchObject({ passed: true, failedRequests: 0, lostEvents: 0, leaks: 0 })
    expect(result.lateWritesRefused).toBeGreaterThan(0)
    expect(result.requests).toBeGreaterThan(500)
  })
})
