import { expect, it, vi } from "vitest"
import { slowMinute } from "../../src/testing/wait.ts"
import { immunity } from "../support/run.ts"

vi.setConfig({ testTimeout: 8 * slowMinute })

it("the demo promotes a good commit through four regions, and rolls back, locks and quarantines a bad one", async () => {
  const { code, stdout, stderr } = await immunity([
    "demo",
    "--yes",
    "--json",
    "--bad",
    "errors",
    "--port",
    "0",
  ])
  const last = stdout.trim().split("\n").at(-1) ?? ""
  expect(last, stderr).toMatch(/^\{/)
  const { good, bad, traffic, leftovers } = JSON.parse(last)
  const done = "succeeded"
  expect(good.regions, stderr).toEqual({ sandbox1: done, sandbox2: done, prod3: done, prod4: done })
  expect(bad).toMatchObject({
    kind: "errors",
    outcome: "rolled-back",
    locked: true,
    quarantined: true,
    metric: "error_rate",
  })
  expect([traffic.failedBySwitching, leftovers, code], stderr).toEqual([0, 0, 0])
})
