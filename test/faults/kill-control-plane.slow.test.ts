import { describe, expect, it, vi } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { killAtEveryStep } from "./campaign/f01-kill-at-every-step.ts"
import { Findings, forTests } from "./campaign/support/result.ts"

vi.setConfig({ testTimeout: 10 * slowMinute })

/**
 * Each command of the operator costs two starts. On a busy machine, frequent ones leave few starts to the rollout.
 * F1 of the fault campaign sends one every 15 seconds.
 */
const commandsEveryMs = 60_000

describe("the control plane is killed at every persisted step", () => {
  it("of a bad rollout: no request fails, it is rolled back, and nothing leaks", async () => {
    const findings = new Findings()
    await killAtEveryStep(findings, forTests, { appends: 1, commands: 0 }, commandsEveryMs)
    const result = findings.result()
    expect(result.broken).toEqual([])
    expect(result).toMatchObject({ passed: true, failedRequests: 0, lostEvents: 0, leaks: 0 })
    expect(result.killsAroundAppends).toBeGreaterThan(20)
    expect(result.requests).toBeGreaterThan(1_000)
  })
})
