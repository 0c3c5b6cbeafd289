import { blockerOf } from "../conditions/blockers.ts"
import { serverFaultIn } from "../conditions/server-fault.ts"
import type { Draft } from "../evolve/draft.ts"
import { hooksPass, ofRollout } from "../hooks/hooks.ts"
import { holdForCapacity, refusedIn } from "../instances/capacity.ts"
import { instancesFor, lastWeight } from "../instances/schedule.ts"
import { isLeft, isLost, waitsForItsServer } from "../instances/servers.ts"
import { targetWeights } from "../instances/traffic.ts"
import { lostAddresses } from "../model/addresses.ts"
import { formatDuration } from "../model/durations.ts"
import { shortCommit } from "../model/ids.ts"
import { testJob } from "../model/test-jobs.ts"
import { unreachable } from "../model/unreachable.ts"
import { serverWithout } from "../releases/artifact-retention.ts"
import type { Region } from "../state/application.ts"
import { isStopped } from "../state/data-jobs.ts"
import { hasCutOver } from "../state/pause.ts"
import { awaitsReleaseCommand, runningIn, webInstances } from "../state/places.ts"
import { addressesOf } from "../state/region-addresses.ts"
import { type Rollout, regionPolicy, type TestRun, type Underway } from "../state/rollout.ts"
import { reportDataLeftBehind } from "./declarations.ts"
import { endBisectionTest } from "./end-bisection-test.ts"
import { describeEvidence } from "./evidence-summary.ts"
import { expedite } from "./failing-baseline.ts"
import { awaitsRollbackBudget, holdRollout } from "./hold.ts"
import { hasOpenFault } from "./open-fault.ts"
import { isRehearsing } from "./rehearsal.ts"
import { isBehindTheData, skipReleaseCommand, startReleaseCommand } from "./release-command.ts"
import { rollBackAtLast } from "./rollback.ts"
import { failStage } from "./stand-ins.ts"
import { hasUnsteadyWorker, hasUnwatchedWorker, workersAreReady } from "./workers.ts"

/** Advances a rollout as far as its own facts allow; the caller repeats it until nothing follows. */
export function progress(draft: Draft, rollout: Rollout, region: Region): void {
  const { phase } = rollout
  switch (phase.name) {
    case "provisioning":
      if (awaitsReleaseCommand(draft.state, rollout)) return runReleaseCommand(draft, rollout)
      return provision(draft, rollout, region, phase)
    case "verifying":
      return verify(draft, rollout, phase)
    case "shifting":
      return shift(draft, rollout, region, phase)
    case "baking":
      if (phase.window.needed === 0) succeed(draft, rollout, "it has all traffic, and no bake is required")
      return
    case "holding":
      if (phase.hold.why === "no-capacity") return resumeWithCapacity(draft, rollout, region, phase.during)
      if (phase.hold.why === "outage") return
      if (awaitsRollbackBudget(rollout)) return rollBackAtLast(draft, rollout)
      return standing(draft, rollout, phase.hold.until)
    case "aborting":
      return returnTraffic(draft, rollout, region)
    case "rolling-back":
      return finishReturn(draft, rollout, region)
    default:
      return
  }
}

/** Begins the next step after a good verdict, or succeeds after the bake. */
export function advanceStep(draft: Draft, rollout: Rollout): void {
  const { phase } = rollout
  switch (phase.name) {
    case "mirroring":
      return startStep(draft, rollout, 0)
    case "shifting":
      if (phase.reachedAt !== undefined)
        startProvisioning(draft, expedite(draft, rollout, phase.step), phase.step + 1)
      return
    case "baking":
      return succeed(draft, rollout, reasonForSuccess(draft, rollout))
    default:
      return
  }
}

const reasonForSuccess = ({ at }: Draft, rollout: Rollout): string =>
  rollout.requests
    ? `promoted after ${formatDuration(at - (rollout.startedAt ?? at))}${describeEvidence(rollout)}`
    : "the bake is complete"

/** Whether a rollout whose bake is over still waits for its workers, or for the end of a fault. */
export function isSuccessPostponed(draft: Draft, rollout: Rollout): boolean {
  const region = draft.region(rollout.region)
  return (
    !region ||
    !workersAreReady(rollout, region) ||
    hasUnsteadyWorker(rollout, draft.at) ||
    hasUnwatchedWorker(draft, rollout, region) ||
    hasOpenFault(draft, rollout)
  )
}

/**
 * Succeeds only while the release has all its traffic; failing instances may have lost their traffic just
 * now.
 */
function succeed(draft: Draft, rollout: Rollout, because: string): void {
  const region = draft.region(rollout.region)
  const observed = region?.weights[rollout.number] ?? 0
  const targets = region ? (targetWeights(draft.state, region)[rollout.number] ?? 0) : 0
  const all = lastWeight(rollout.schedule) * 100
  if (Math.min(observed, targets) < all - 0.01 || !region || !agreed(region)) return
  if (!live(rollout, region).some(({ state }) => state === "ready") || isSuccessPostponed(draft, rollout))
    return
  const before = addressesOf(draft.state, region)
  reportDataLeftBehind(draft, rollout)
  draft.conclude({ type: "rollout-succeeded", rollout: rollout.number }, because)
  const addresses = lostAddresses(before, addressesOf(draft.state, draft.region(region.name) ?? region))
  if (addresses.length > 0)
    draft.conclude(
      { type: "addresses-withdrawn", region: region.name, addresses },
      `${region.name} no longer serves ${addresses.join(", ")}, because immunity.yaml of ${shortCommit(rollout.release)} does not list ${addresses.length === 1 ? "it" : "them"}. To keep an old host name working, list it under redirect`,
    )
}

/** Whether all routers of the region report the same: only then do its weights sum to 100. */
const agreed = (region: Region): boolean =>
  Object.values(region.weights).reduce((sum, weight) => sum + weight, 0) < 100.01

export function startProvisioning(draft: Draft, rollout: Rollout, step: number): void {
  const { deadline } = regionPolicy(rollout)
  draft.conclude(
    { type: "provisioning-started", rollout: rollout.number, step, deadline: draft.at + deadline },
    `step ${step + 1} of ${rollout.schedule.length}`,
  )
}

const live = (rollout: Rollout, region: Region) =>
  webInstances(region).filter((instance) => instance.pool === rollout.number && !instance.retired)

/** Healthy instances, without those on lost servers, whose state is unknown. */
const knownReady = (draft: Draft, rollout: Rollout, region: Region) =>
  live(rollout, region).filter(
    (instance) => instance.state === "ready" && !isLost(draft.state, instance.server),
  )

function runReleaseCommand(draft: Draft, rollout: Rollout): void {
  const run = rollout.releaseCommand
  if (!run) return startReleaseCommand(draft, rollout)
  if (run.passed !== false) return
  if (isBehindTheData(draft.state, rollout))
    return skipReleaseCommand(
      draft,
      rollout,
      "the unfinished migration of a newer commit may explain the failure",
    )
  const because = `the release command failed: ${run.because} (log: immunity logs ${run.job})`
  failStage(draft, rollout, "release-command", because)
}

function provision(
  draft: Draft,
  rollout: Rollout,
  region: Region,
  phase: Extract<Underway, { name: "provisioning" }>,
): void {
  const step = rollout.schedule[phase.step]
  if (!step) return
  const needed = instancesFor(step, regionPolicy(rollout).size)
  const ready = knownReady(draft, rollout, region)
  if (ready.length >= needed) {
    const fresh = rollout.purpose !== "restore" && ready.some((instance) => instance.step === phase.step)
    return fresh ? startVerifying(draft, rollout, phase.step) : startStep(draft, rollout, phase.step)
  }
  const noCapacity = holdForCapacity(draft, region, rollout.number)
  if (noCapacity) return holdRollout(draft, rollout, noCapacity)
  // A rollback may have begun just before its image was missed.
  const release = rollout.purpose === "restore" ? draft.state.releases[rollout.release] : undefined
  const awaitsArtifact = release && serverWithout(draft.state, region, release) !== undefined
  const failure = awaitsArtifact && draft.state.lostArtifacts?.failures[release.digest]
  if (failure)
    return failStage(draft, rollout, "start", `its image could not be recovered: ${failure.because}`)
  if (draft.at >= phase.deadline) {
    if (awaitsArtifact) return startProvisioning(draft, rollout, phase.step)
    const unknown = live(rollout, region).filter((instance) => isLost(draft.state, instance.server))
    const nowhere =
      isStopped(draft.state, region.name) ||
      regionPolicy(rollout).servers.every((server) => isLeft(draft.state, server))
    // A stopped region and a lost or faulty server are not the release's fault, so the deadline starts again.
    if (
      nowhere ||
      serverFaultIn(draft, region.name) ||
      (unknown.length > 0 && ready.length + unknown.length >= needed)
    )
      return startProvisioning(draft, rollout, phase.step)
    const [failure] = runningIn(region)
      .filter(({ pool, retired }) => pool === rollout.number && !retired)
      .flatMap(({ id }) => draft.probes.get(id) ?? draft.limits.capacity?.failing?.[id] ?? [])
    const because = `only ${ready.length} of ${needed} instances became healthy before the deadline${failure === undefined ? "" : `: ${failure}`}`
    failStage(draft, rollout, "start", because)
  }
}

/** Ends a wait for capacity and restarts the deadline. */
function resumeWithCapacity(draft: Draft, rollout: Rollout, region: Region, during: Underway): void {
  if (!draft.limits.capacity || refusedIn(draft, region, rollout.number) !== undefined) return
  const because = "capacity is available again"
  draft.conclude({ type: "hold-ended", rollout: rollout.number, because }, because)
  if (during.name === "provisioning") startProvisioning(draft, rollout, during.step)
}

function startVerifying(draft: Draft, rollout: Rollout, step: number): void {
  // Later steps serve the same pages, and neither a canary with traffic nor held requests may wait for a browser.
  const isUrgent = step > 0 || (hasCutOver(draft.state, rollout) && regionPolicy(rollout).production)
  const skipped = isUrgent ? rollout.policy.tests.find((test) => "pages" in test)?.name : undefined
  const tests = regionPolicy(rollout)
    .tests.filter((name) => name !== skipped)
    .map(
      (name): TestRun => ({
        name,
        job: testJob(rollout.policy.app, rollout.number, step, name),
        passed: undefined,
      }),
    )
  draft.conclude(
    { type: "verifying-started", rollout: rollout.number, step, tests },
    tests.length > 0 ? `tests to run before it receives traffic: ${tests.length}` : "no tests are declared",
  )
}

function verify(draft: Draft, rollout: Rollout, phase: Extract<Underway, { name: "verifying" }>): void {
  const failed = phase.tests.find(
    (test) => test.passed === false && !rollout.overruled?.tests.includes(test.name),
  )
  if (failed) {
    const because = failed.because ?? `test ${failed.name} failed`
    return failStage(draft, rollout, "test", because)
  }
  if (phase.tests.some((test) => test.passed === undefined) || isRehearsing(draft.state, rollout)) return
  const { mirror } = regionPolicy(rollout)
  if (phase.step > 0 || !mirror || hasCutOver(draft.state, rollout))
    return startStep(draft, rollout, phase.step)
  if (draft.region(mirror.from)?.stable === undefined) {
    // Reported once, when the next step may begin.
    if (blockerOf(draft, "advance", rollout)) return
    draft.conclude(
      { type: "mirroring-skipped", rollout: rollout.number, because: `${mirror.from} has no release yet` },
      "there is no traffic to mirror",
    )
    return startStep(draft, rollout, 0)
  }
  draft.conclude(
    { type: "mirroring-started", rollout: rollout.number, from: mirror.from },
    `mirroring read-only requests from ${mirror.from}`,
  )
}

/** Raises the weight unless something blocks the rollout; then it waits at its present weight. */
function startStep(draft: Draft, rollout: Rollout, index: number): void {
  if (rollout.purpose === "bisect") {
    const isGood = rollout.phase.name === "mirroring"
    const because = isGood ? "the regression is not in this commit" : "there was no traffic to test it with"
    return endBisectionTest(draft, rollout, isGood ? "good" : "skipped", because)
  }
  const step = rollout.schedule[index]
  // After a cutover, no other release can serve while this one waits.
  if (!step || (blockerOf(draft, "advance", rollout) && !hasCutOver(draft.state, rollout))) return
  if (!rollout.hadTraffic && !hooksPass(draft, ofRollout(rollout), "before-traffic")) return
  draft.conclude(
    { type: "step-started", rollout: rollout.number, step: index, weight: step.weight },
    `step ${index + 1} of ${rollout.schedule.length}: ${Math.round(step.weight * 100)}% of traffic`,
  )
}

function shift(
  draft: Draft,
  rollout: Rollout,
  region: Region,
  phase: Extract<Underway, { name: "shifting" }>,
): void {
  const step = rollout.schedule[phase.step]
  if (!step) return
  if (phase.reachedAt === undefined) {
    const full = knownReady(draft, rollout, region).length
    const target = targetWeights(draft.state, region)[rollout.number] ?? 0
    const enough = full >= instancesFor(step, regionPolicy(rollout).size)
    const there = Math.abs((region.weights[rollout.number] ?? 0) - target) < 0.01 && agreed(region)
    if (enough && target > 0 && there && draft.sawRouter) {
      draft.conclude(
        { type: "step-reached", rollout: rollout.number, step: phase.step },
        "the router acknowledged the weight",
      )
    }
    return
  }
  if (rollout.purpose === "restore") return succeed(draft, rollout, "the restored release has all traffic")
  if (phase.step === rollout.schedule.length - 1) {
    const standby = rollout.strategy === "recreate" ? "" : " with the previous release on standby"
    draft.conclude(
      { type: "bake-started", rollout: rollout.number },
      `the ${Math.round(step.weight * 100)}% step is complete; monitoring continues${standby}`,
    )
    return
  }
  const policy = regionPolicy(rollout)
  const judged = step.analysis && policy.compare !== undefined && rollout.from !== undefined
  if (judged || draft.at < phase.reachedAt + policy.pause) return
  if (!blockerOf(draft, "advance", rollout)) advanceStep(draft, rollout)
}

/** Ends a hold at its time limit. A rollout without data then loses its traffic. */
function standing(draft: Draft, rollout: Rollout, until: number | undefined): void {
  if (rollout.phase.name !== "holding" || until === undefined || draft.at < until) return
  const { hold } = rollout.phase
  if (hold.why !== "no-data") {
    draft.conclude(
      { type: "hold-ended", rollout: rollout.number, because: "the pause has expired" },
      "the pause has expired",
    )
    return
  }
  const because = "timed out waiting for metrics"
  const traffic = rollout.from === undefined ? "" : ", so traffic is back on the previous release"
  draft.conclude({ type: "hold-ended", rollout: rollout.number, because }, because)
  draft.conclude(
    {
      type: "held",
      rollout: rollout.number,
      hold: {
        ...hold,
        because: `${hold.because}; ${because}${traffic}`,
        until: undefined,
        then: "fix the metrics source and resume the rollout",
        weight: rollout.from === undefined ? "frozen" : "zero",
      },
    },
    "a canary must not receive traffic without monitoring",
  )
}

function returnTraffic(draft: Draft, rollout: Rollout, region: Region): void {
  if (rollout.phase.name !== "aborting") return
  if ((region.weights[rollout.number] ?? 0) === 0) {
    if (!draft.sawRouter) return
    draft.conclude({ type: "weight-returned", rollout: rollout.number }, "the router acknowledged weight 0")
    return
  }
  if (draft.at < rollout.phase.since + regionPolicy(rollout).deadline) return
  const because =
    "the previous release could not take over the traffic before the deadline, so the weights are unchanged; check its instances with immunity status"
  draft.conclude({ type: "rollback-failed", rollout: rollout.number, because }, because)
}

function finishReturn(draft: Draft, rollout: Rollout, region: Region): void {
  const { phase } = rollout
  if (phase.name !== "rolling-back") return
  const left = Object.values(region.instances).filter((instance) => instance.pool === rollout.number)
  for (const instance of left) {
    if (instance.retired) continue
    draft.conclude(
      { type: "instance-retired", region: region.name, instance: instance.id, because: phase.because },
      phase.because,
    )
  }
  // Instances that only wait for a lost server are refused by the router forever, so they delay nothing.
  if (left.some((instance) => !waitsForItsServer(draft.state, instance))) return
  switch (phase.then) {
    case "rolled-back":
      draft.conclude({ type: "rolled-back", rollout: rollout.number }, phase.because)
      return
    case "failed":
      draft.conclude({ type: "rollout-failed", rollout: rollout.number }, phase.because)
      return
    case "not-proven":
      draft.conclude({ type: "rollout-not-proven", rollout: rollout.number }, phase.because)
      return
    case "cancelled":
      draft.conclude(
        { type: "rollout-cancelled", rollout: rollout.number, because: phase.because },
        phase.because,
      )
      return
    default:
      return unreachable(phase.then)
  }
}
