import { locksRegion } from "../conditions/blockers.ts"
import { type Condition, ofKind } from "../conditions/condition.ts"
import { lastWeight } from "../instances/schedule.ts"
import { formatDuration } from "../model/durations.ts"
import { shortCommit } from "../model/ids.ts"
import type { Duration } from "../model/time.ts"
import { unreachable } from "../model/unreachable.ts"
import { explorationClause } from "../releases/exploration.ts"
import { contractWait } from "../releases/migrations.ts"
import { describeEvidence } from "../rollout/evidence-summary.ts"
import { pendingCheck } from "../rollout/queued-checks.ts"
import { isRehearsing } from "../rollout/rehearsal.ts"
import type { Application } from "../state/application.ts"
import { awaitsReleaseCommand } from "../state/places.ts"
import { proposalOf } from "../state/proposal.ts"
import { type Hold, queueHaltOf, type Rollout, requiredTime, type Window } from "../state/rollout.ts"
import { isExperimenting } from "../state/suspicion.ts"
import { changedImages } from "./changed-images.ts"
import { joinSentences, type StateName } from "./description.ts"
import { needsOperator } from "./operator-actions.ts"
import { serviceWaitSentence } from "./services.ts"
import { percent } from "./text.ts"

/** The one name of a rollout's state, wherever it is shown. */
export function rolloutState(rollout: Rollout): StateName {
  const { phase } = rollout
  const progress = pendingCheck(rollout)?.progress(rollout)
  if (progress) return { name: progress.state, tone: "busy" }
  switch (phase.name) {
    case "queued":
      if (queueHaltOf(rollout) !== undefined) return { name: "Halted", tone: "bad" }
      if (needsOperator(rollout)) return { name: "Needs a decision", tone: "wait" }
      return phase.lacks
        ? { name: "Held", tone: "wait" }
        : { name: progressName(rollout, "Queued"), tone: "busy" }
    case "provisioning":
    case "verifying":
    case "mirroring":
    case "shifting":
    case "baking":
      return { name: progressName(rollout, "Deploying"), tone: "busy" }
    case "holding":
      if (phase.hold.why === "halted") return { name: "Halted", tone: "bad" }
      return { name: needsOperator(rollout) ? "Needs a decision" : holdName(phase.hold), tone: "wait" }
    case "aborting":
    case "rolling-back":
      if (phase.then === "rolled-back") return { name: "Rolling back", tone: "bad" }
      return { name: "Stopping", tone: phase.then === "failed" ? "bad" : "busy" }
    case "succeeded":
      if (!rollout.suspicion) return { name: "Succeeded", tone: "ok" }
      return { name: isExperimenting(rollout) ? "Investigating" : "Degraded", tone: "wait" }
    case "rolled-back":
      return { name: "Rolled back", tone: "bad" }
    case "failed":
      return { name: "Failed", tone: "bad" }
    case "rollback-failed":
      return { name: "Rollback failed", tone: "bad" }
    case "not-proven":
      return { name: "Inconclusive", tone: "none" }
    case "superseded":
      return { name: "Superseded", tone: "none" }
    case "cancelled":
      return { name: "Cancelled", tone: "none" }
    default:
      return unreachable(phase)
  }
}

const progressName = ({ purpose }: Rollout, usual: StateName["name"]): StateName["name"] =>
  purpose === "restore" ? "Rolling back" : purpose === "bisect" ? "Bisecting" : usual

/** The name of a hold by itself; "Paused" means only that an operator paused the application. */
function holdName({ why, proposal }: Hold): StateName["name"] {
  if (why === "halted") return "Halted"
  if (proposal !== undefined) return "Needs a decision"
  return why === "paused" ? "Paused" : "Held"
}

/** The heading of a hold in the timeline and in notifications. */
export const holdTitle = (hold: Hold): string =>
  hold.proposal === undefined || hold.why === "halted"
    ? holdName(hold)
    : `${holdName(hold)} on a proposed ${hold.proposal}`

/** A rollout's progress in one sentence. */
export function describeRollout(
  app: Application,
  rollout: Rollout,
  conditions: readonly Condition[],
): string {
  const [slowed] = ofKind(conditions, "analysis-slowed")
  const sentence =
    queueSentence(app, rollout) ??
    serviceWaitSentence(app, rollout) ??
    contractSentence(app, rollout) ??
    releaseCommandSentence(app, rollout) ??
    rehearsalSentence(app, rollout) ??
    lateQuarantineSentence(app, rollout) ??
    phaseSentence(rollout, slowed?.message)
  return joinSentences([sentence, hasFailed(rollout) ? changedImages(app, rollout) : undefined])
}

/** The other queued checks find fault with a declaration or a migration, not with a container. */
const hasFailed = (rollout: Rollout): boolean =>
  rolloutState(rollout).tone === "bad" &&
  (rollout.phase.name !== "queued" || rollout.phase.halt?.check === "exploration")

/** A rollback from an artifact is a rollout of its own, so the rollout that it undoes stays `succeeded`. */
function lateQuarantineSentence(app: Application, rollout: Rollout): string | undefined {
  const quarantine = app.quarantine[rollout.release]
  return rollout.phase.name === "succeeded" && quarantine?.rollout === rollout.number
    ? `${phaseSentence(rollout, undefined)} It was quarantined later: ${quarantine.because}.`
    : undefined
}

function queueSentence(app: Application, rollout: Rollout): string | undefined {
  const { phase, region } = rollout
  if (phase.name !== "queued") return undefined
  const release = shortCommit(rollout.release)
  if (phase.halt) return `${release} is halted before it is deployed to ${region}: ${phase.halt.because}.`
  const progress = pendingCheck(rollout)?.progress(rollout)
  if (progress) return `${release} is ${progress.clause}.`
  if (
    rollout.purpose === "deploy" &&
    !needsOperator(rollout) &&
    app.locks.some((lock) => locksRegion(app, lock, region))
  )
    return `${release} is queued for ${region}, which is locked.`
  const clause = needsOperator(rollout) && explorationClause(app, rollout)
  return clause ? `${phaseSentence(rollout, undefined)} It was ${clause}.` : undefined
}

/** A contract migration's reason for waiting is shown once no approval is pending. */
function contractSentence(app: Application, rollout: Rollout): string | undefined {
  const wait = rollout.phase.name === "queued" && !needsOperator(rollout) && contractWait(app, rollout)
  if (!wait) return undefined
  return `${shortCommit(rollout.release)} is waiting to deploy to ${rollout.region}: ${wait.because}.`
}

export const runsReleaseCommand = (app: Application, rollout: Rollout): boolean =>
  rollout.phase.name === "provisioning" && awaitsReleaseCommand(app, rollout)

function releaseCommandSentence(app: Application, rollout: Rollout): string | undefined {
  if (!runsReleaseCommand(app, rollout)) return undefined
  const { release, region, releaseCommand } = rollout
  if (releaseCommand)
    return `${shortCommit(release)} is running its release command in ${region} (immunity logs ${releaseCommand.job}).`
  if (rollout.pause)
    return `${shortCommit(release)} is waiting for the ${rollout.pause.step === "planned" ? "scheduled commands" : "instances"} in ${region} to end, because nothing may write during its migration.`
  const other = app.releaseJob ? `, after that of rollout ${app.releaseJob.rollout}` : ""
  return `${shortCommit(release)} is waiting to run its release command in ${region}${other}.`
}

const rehearsalSentence = (app: Application, rollout: Rollout): string | undefined =>
  isRehearsing(app, rollout)
    ? `${shortCommit(rollout.release)} is being rehearsed beside the previous release in ${rollout.region} before it receives traffic.`
    : undefined

function phaseSentence(rollout: Rollout, slowedBecause: string | undefined): string {
  const { phase, region } = rollout
  const release = shortCommit(rollout.release)
  const progress = (window: Window): string => describeWindow(window, slowedBecause)
  switch (phase.name) {
    case "queued":
      if (needsOperator(rollout)) return `${release} is waiting for approval to deploy to ${region}.`
      return phase.lacks
        ? `${release} is waiting for capacity in ${region}: ${phase.lacks.because}.`
        : `${release} is queued for ${region}.`
    case "provisioning":
      return `${release} is starting instances in ${region} (step ${phase.step + 1} of ${rollout.schedule.length}).`
    case "verifying":
      return phase.step > 0
        ? `Additional instances of ${release} are being tested in ${region} before they receive traffic.`
        : `${release} is being tested in ${region} before it receives traffic.`
    case "mirroring":
      return `${release} is receiving mirrored read-only requests in ${region} (analysis ${progress(phase.window)}).`
    case "shifting": {
      const baseline = rollout.from === undefined ? "no baseline; " : ""
      const analysis = phase.window.needed === 0 ? "" : ` (${baseline}analysis ${progress(phase.window)})`
      return `Canary ${release} is receiving ${percent(rollout.schedule[phase.step]?.weight ?? 0)} of ${region} traffic${analysis}.`
    }
    case "baking":
      return `${release} is receiving ${bakeTraffic(rollout)} and is still monitored (bake ${progress(phase.window)}).`
    case "holding": {
      const { why, because } = phase.hold
      const proposal = proposalOf(rollout)
      if (proposal) return `${release} is held in ${region} with a proposed ${proposal.action}: ${because}.`
      return `${release} is ${why === "halted" || why === "paused" ? why : "held"} in ${region}: ${because}.`
    }
    case "aborting":
      return `${release} is being rolled back in ${region}: ${phase.because}.`
    case "rolling-back":
      return `${release} is being rolled back in ${region}; its instances are draining.`
    case "succeeded":
      return `${release} succeeded in ${region}${rollout.startedAt === undefined ? "" : ` after ${formatDuration(phase.at - rollout.startedAt)}`}${describeEvidence(rollout)}.`
    case "rolled-back":
      return `${release} was rolled back in ${region}: ${phase.because}.`
    case "failed":
      return `${release} failed in ${region} before it received traffic: ${phase.because}.`
    case "not-proven":
      return `${release} was rolled back in ${region}: ${phase.because}. Nothing is quarantined or locked.`
    case "rollback-failed":
      return `${release} could not be rolled back in ${region}: ${phase.because}.`
    case "superseded":
      return `${release} was superseded in ${region} by ${shortCommit(phase.by)}.`
    case "cancelled":
      return `${release} was cancelled in ${region}: ${phase.because}.`
    default:
      return unreachable(phase)
  }
}

/** During the bake, one old instance may keep its share of traffic. */
function bakeTraffic({ schedule, region }: Rollout): string {
  const weight = lastWeight(schedule)
  return weight < 1
    ? `${percent(weight)} of ${region} traffic, with one baseline instance held back,`
    : `all ${region} traffic`
}

function describeWindow(window: Window, slowedBecause: string | undefined): string {
  const total: Duration = requiredTime(window, slowedBecause !== undefined)
  const observed = formatDuration(Math.min(window.observed, total))
  if (window.expected !== undefined && slowedBecause === undefined)
    return `${observed} of about ${formatDuration(Math.ceil(window.expected / 5_000) * 5_000)}, at most ${formatDuration(total)}`
  const progress = `${observed}/${formatDuration(total)}`
  return slowedBecause === undefined ? progress : `${progress}; ${slowedBecause}`
}
