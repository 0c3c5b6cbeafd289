import { expect, it } from "vitest"
import { latestProgress, whyStalled } from "./progress.ts"

/** The second at which a command with this share of a core is stopped, within ten minutes. */
function stoppedAfter(share: number, usesDatabase = false) {
  let progress = latestProgress(undefined, { at: 0, cpuSeconds: 0 }, false)
  for (let second = 1; second <= 600; second++) {
    progress = latestProgress(progress, { at: second * 1_000, cpuSeconds: second * share }, usesDatabase)
    if (whyStalled(progress, second * 1_000)) return second
  }
  return undefined
}

it("lets a slow start go on while it computes or uses a database, also on a busy server", () => {
  expect([stoppedAfter(1), stoppedAfter(0.05), stoppedAfter(0, true)]).toEqual([
    undefined,
    undefined,
    undefined,
  ])
})

it("stops a command that only waits and retries", () => {
  expect([stoppedAfter(0), stoppedAfter(0.01)]).toEqual([121, 121])
})
