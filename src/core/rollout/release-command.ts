import { blockerOf, isOverridden } from "../conditions/blockers.ts"
import type { Draft } from "../evolve/draft.ts"
import { instanceSpec } from "../instances/instance-spec.ts"
import { isLeft, isLost } from "../instances/servers.ts"
import { startsGroup } from "../model/compose/model.ts"
import { type Configuration, changesBetween, commitOf, noConfiguration } from "../model/configuration.ts"
import { namesDatabase } from "../model/database-scope.ts"
import type { JobId, ReleaseId, RolloutNumber } from "../model/ids.ts"
import { needsNoSnapshot } from "../model/migration-trial.ts"
import { openFindings } from "../model/queued-checks.ts"
import type { Instant } from "../model/time.ts"
import { migrationFindings } from "../releases/migration-trial.ts"
import type { Application } from "../state/application.ts"
import { copyJobOf, dataJobs } from "../state/data-jobs.ts"
import { type Effect, inTransit } from "../state/effects.ts"
import type { JobOutcome, ServerFacts } from "../state/input.ts"
import { builtAtOf } from "../state/newest-release.ts"
import { bridgesOf, hasPauseDue } from "../state/pause.ts"
import { keepsCommit } from "../state/places.ts"
import { isSingleton, web } from "../state/process-types.ts"
import { isOpen, type Rollout, regionPolicy } from "../state/rollout.ts"
import {
  abandonBridgeJob,
  bridgeEffects,
  endBridgeJob,
  endReleaseJob,
  prepareBridges,
} from "./bridge-jobs.ts"
import { awaitsWriters } from "./pause.ts"

/** Regions may share a database, so an application runs one release command at a time. */
export function startReleaseCommand(draft: Draft, rollout: Rollout): void {
  const { state } = draft
  const because = reasonToSkip(state, rollout)
  if (because !== undefined) return skipReleaseCommand(draft, rollout, because)
  if (state.releaseJob || dataJobs(state).length > 0 || blockerOf(draft, "prepare", rollout)) return
  if (hasPauseDue(state, rollout) || awaitsWriters(state, rollout)) return
  const server = regionPolicy(rollout).servers.find((name) => !isLeft(state, name))
  if (server === undefined) return
  // Job and server are stored first and never change, so a repeated request finds the job that is running.
  const job = `${state.app}-release-r${rollout.number}-0`
  draft.conclude(
    { type: "release-command-started", rollout: rollout.number, job, server },
    isLeftToInstance(rollout)
      ? "only one copy may run, so the new instance migrates when it starts"
      : "it runs before any instance starts",
  )
  const { releaseJob } = draft.state
  if (releaseJob && isLeftToInstance(rollout)) endReleaseJob(draft, releaseJob, undefined)
  else prepareBridges(draft, rollout, job)
}

/**
 * With `release.atStart` and `recreate`, a start without traffic would be a second copy. It is needed only for a pause
 * or a bridge, which must know when the migration ends.
 */
function isLeftToInstance(rollout: Rollout): boolean {
  const { policy, pause } = rollout
  const isAtStart = startsGroup({ ...policy.run, start: policy.releaseCommand?.command ?? "" })
  return isAtStart && isSingleton(rollout, web) && !pause && bridgesOf(rollout).length === 0
}

export const skipsReleaseCommand = (app: Application, rollout: Rollout): boolean =>
  reasonToSkip(app, rollout) !== undefined

function reasonToSkip(app: Application, rollout: Rollout): string | undefined {
  if (keepsCommit(app, rollout) && wouldDelayConfiguration(app, rollout))
    return "only its configuration has changed"
  const builtAt = builtAtOf(app, rollout.release)
  const isOvertaken = Object.values(app.releases).some((other) => other.builtAt > builtAt && other.migratedIn)
  return isOvertaken && isBehindTheData(app, rollout)
    ? "a newer commit has migrated the data since"
    : undefined
}

/**
 * A command that asks for a copy must not run without one, and a rotation must not wait for a halt. So it runs only if
 * the change may lead to another database, such as an empty one, and only if its trial has no open finding.
 */
function wouldDelayConfiguration(app: Application, rollout: Rollout): boolean {
  if (dataJobs(app).some(({ id }) => id !== copyJobOf(rollout)?.id)) return true
  if (!rollout.policy.releaseCommand?.copy) return false
  const { phase, migrationTrial, snapshot } = rollout
  const lacksSnapshot = !needsNoSnapshot(migrationTrial?.result) && snapshot?.endedAt === undefined
  if (phase.name !== "queued" && lacksSnapshot) return true
  const [before, after] = [app.rollouts[rollout.from ?? 0], rollout].map(
    (one) => app.releases[one?.release ?? ""]?.configuration ?? noConfiguration,
  ) as [Configuration, Configuration]
  const mayMoveData = changesBetween(before, after).some(
    ({ key, region = rollout.region }) => region === rollout.region && namesDatabase(key),
  )
  return !mayMoveData || openFindings(migrationFindings(app, rollout)).length > 0
}

/**
 * Whether the commit has nothing left to migrate, while the data may have migrations that it does not know. Many
 * tools fail on those. Any region counts for the newer migration, because regions may share a database.
 */
export function isBehindTheData(app: Application, rollout: Rollout): boolean {
  const { release, region } = rollout
  const isSameCommit = (id: ReleaseId): boolean => commitOf(id) === commitOf(release)
  const hasRunHere =
    keepsCommit(app, rollout) ||
    Object.values(app.releases).some(({ id, migratedIn }) => isSameCommit(id) && migratedIn?.includes(region))
  return hasRunHere && (app.migratedUpTo ?? 0) > builtAtOf(app, release)
}

export function skipReleaseCommand(draft: Draft, { number }: Rollout, because: string): void {
  draft.conclude(
    { type: "release-command-skipped", rollout: number },
    `this commit has run here before, and ${because}`,
  )
}

export const isInterruptible = (app: Application, { policy, region }: Rollout, at: Instant): boolean =>
  policy.releaseCommand?.interruptible !== false || isOverridden(app, region, at)

/**
 * Stops the running release command of a rollout that is not going to continue; returns whether there is one to
 * stop. A migration may be left half done, so only an operator's rollback calls this.
 */
export function interruptReleaseCommand(draft: Draft, number: RolloutNumber, reason: string): boolean {
  const { releaseJob } = draft.state
  const rollout = draft.rollout(number)
  if (releaseJob?.rollout !== number || !rollout || isOpen(rollout)) return false
  if (rollout.releaseCommand?.stoppedBy !== undefined) return true
  if (!isInterruptible(draft.state, rollout, draft.at)) return false
  draft.add({ type: "release-command-interrupted", rollout: number, job: releaseJob.job }, reason)
  return true
}

export function releaseCommandEffects(app: Application): readonly Effect[] {
  const rollout = app.releaseJob && app.rollouts[app.releaseJob.rollout]
  const release = rollout && app.releases[rollout.release]
  if (!app.releaseJob || !release || !rollout.policy.releaseCommand) return []
  if (app.releaseJob.bridging) return bridgeEffects(app)
  const { job: id, server } = app.releaseJob
  const stoppedBy = rollout.releaseCommand?.stoppedBy
  if (stoppedBy !== undefined)
    return [{ kind: "stop-task", server, job: id, reason: `stopped by ${stoppedBy} before it had finished` }]
  if (rollout.phase.name !== "provisioning") return []
  const { command, timeout } = rollout.policy.releaseCommand
  const instance = instanceSpec(
    release,
    rollout.region,
    { id, server },
    { ...rollout.policy.run, start: command },
  )
  return [{ kind: "run-job", job: { kind: "task", id, server, timeout, instance } }]
}

export function endReleaseCommand(draft: Draft, job: JobId, outcome: JobOutcome): void {
  const { releaseJob } = draft.state
  if (releaseJob?.bridging) endBridgeJob(draft, job, outcome)
  else if (releaseJob?.job === job)
    endReleaseJob(draft, releaseJob, outcome.kind === "failed" ? outcome.because : undefined)
}

/** Frees the slot of a cancelled rollout's command, but only once the command cannot be running. */
export function abandonReleaseCommand(draft: Draft, servers: readonly ServerFacts[]): void {
  const { releaseJob } = draft.state
  if (releaseJob?.bridging) return abandonBridgeJob(draft, servers)
  const rollout = releaseJob && draft.rollout(releaseJob.rollout)
  if (!releaseJob || rollout?.endedAt === undefined) return
  const { job, server } = releaseJob
  const waited = draft.at - rollout.endedAt - inTransit
  if (waited >= 0 && servers.find((facts) => facts.server === server)?.jobs?.includes(job) === false)
    endReleaseCommand(draft, job, { kind: "failed", because: "its rollout ended before it started" })
  else if (waited >= (rollout.policy.releaseCommand?.timeout ?? 0) && isLost(draft.state, server))
    endReleaseCommand(draft, job, {
      kind: "failed",
      because: `server ${server} is unreachable, so its result is unknown`,
    })
}
