import { RecoveryWatch } from "./support/recovery-watch.ts"
import type { Fault, Findings, Scale } from "./support/result.ts"
import { type Testbed, withTestbed } from "./support/testbed.ts"

const commands = [
  "fence",
  "setRoutes",
  "putSource",
  "runJob",
  "startInstance",
  "releaseInstance",
  "stopInstance",
] as const

/** A pass needs about a hundred starts, each of which takes seconds on a busy machine. */
const patience = 30 * 60_000

/**
 * Kills alternately after one append and before the next, so that each persisted step is hit on both sides.
 */
const aroundAppends = (start: number): string => (start % 2 === 0 ? "after-append" : "before-append")

/** Kills before and after each kind of command to an agent. */
const aroundCommands = (start: number): string | undefined => {
  const command = commands[Math.floor(start / 2) % commands.length]
  return start < 2 * commands.length ? `${start % 2 === 0 ? "before" : "after"}-${command}` : undefined
}

/**
 * F1: kill -9 of the control plane at every persisted step of a good and a bad rollout, and around every
 * command to the agent. One pass kills twice at each step. A quick run has only the bad rollout.
 */
export async function killAtEveryStep(
  findings: Findings,
  scale: Scale,
  passes: { readonly appends: number; readonly commands: number },
  commandsEveryMs = 15_000,
): Promise<void> {
  const kills: number[] = []
  const steps: number[] = []
  for (let pass = 0; pass < passes.appends; pass++) {
    scale.log(`F1 pass ${pass + 1} of ${passes.appends}: around every append`)
    await onePass(findings, scale, aroundAppends, kills, steps, commandsEveryMs)
    scale.log(`F1 so far: ${soFar(findings, kills)}`)
  }
  const before = kills.length
  for (let pass = 0; pass < passes.commands; pass++) {
    scale.log(`F1 pass ${pass + 1} of ${passes.commands}: around every order to the agent`)
    await onePass(findings, scale, aroundCommands, kills, [], commandsEveryMs)
    scale.log(`F1 so far: ${soFar(findings, kills)}`)
  }
  const killsAtCommands = kills.slice(before).reduce((sum, one) => sum + one, 0)
  findings.figures.killsAroundAppends = kills.slice(0, before).reduce((sum, one) => sum + one, 0)
  findings.figures.killsAroundOrders = killsAtCommands
  findings.figures.persistedSteps = steps.length > 0 ? Math.min(...steps) : 0
  findings.figures.killsAtEachStep = 2 * passes.appends
  findings.figures.rate = scale.rate
}

async function onePass(
  findings: Findings,
  scale: Scale,
  failpoint: (start: number) => string | undefined,
  kills: number[],
  steps: number[],
  commandsEveryMs: number,
): Promise<void> {
  await withTestbed(findings, scale, {}, async (testbed) => {
    const { cluster } = testbed
    // Each command of this client also ends a process at its append; more of them would leave no progress to the
    // rollout.
    await testbed.begin({ commandsEveryMs })
    const before = await cluster.app()
    const first = cluster.plane.starts
    cluster.serve((start) => failpoint(start - first))
    const watch = new RecoveryWatch(testbed, cluster.plane)
    cluster.kill()
    try {
      if (!scale.quick)
        await cluster.climb(cluster.commit("good", "none"), "succeeded", cluster.plane, patience)
      await cluster.climb(cluster.commit("bad", "errors"), "rolled-back", cluster.plane, patience)
    } finally {
      cluster.serve()
      await watch.stop()
      // One of these restarts was caused by the test itself.
      kills.push(cluster.plane.starts - first - 1)
    }
    const after = await cluster.quiet()
    steps.push(after.version - before.version)
    findings.expect(after.locks.length === 1, `${after.locks.length} locks after one rollback`)
    expectWholeTimeline(testbed, findings)
    await testbed.checkForStrays()
  })
}

/** A summary for long runs, which may be stopped early. */
function soFar(findings: Findings, kills: readonly number[]): string {
  const { failedRequests, lostEvents, leaks, recoveryMs, broken } = findings.result()
  const all = kills.reduce((sum, one) => sum + one, 0)
  const times = `${recoveryMs.p50} ms, p99 ${recoveryMs.p99} ms`
  const bad = broken.length > 0 ? `; ${broken.join(" | ")}` : ""
  return `${all} kills, ${failedRequests} failed, ${lostEvents} lost, ${leaks} leaked, recovery p50 ${times}${bad}`
}

function expectWholeTimeline(testbed: Testbed, findings: Findings): void {
  const versions = testbed
    .journalEntries()
    .filter(({ stream }) => stream === "papi")
    .map(({ version }) => version)
  findings.expect(
    versions.every((version, at) => version === at + 1),
    "the versions of the journal are not contiguous",
  )
}

export const f01: Fault = {
  id: "F1",
  title: "kill -9 of the control plane at every persisted step and around every order",
  run: (findings, scale) =>
    killAtEveryStep(findings, scale, {
      appends: scale.runs ?? (scale.quick ? 1 : 10),
      commands: scale.quick ? 1 : 2,
    }),
}
