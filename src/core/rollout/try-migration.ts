import type { Draft } from "../evolve/draft.ts"
import { explorationSpec } from "../exploration/spec.ts"
import { instanceSpec } from "../instances/instance-spec.ts"
import { isLeft, isLost } from "../instances/servers.ts"
import { describeTrial } from "../migration/summarize.ts"
import type { Bridge } from "../model/bridge.ts"
import { commitOf } from "../model/configuration.ts"
import type { ExplorationSpec } from "../model/exploration.ts"
import { countOfNoun } from "../model/format-numbers.ts"
import type { JobId, RegionName } from "../model/ids.ts"
import {
  hasNothingToMigrate,
  type MigrationTrialResult,
  needsNoSnapshot,
  type SnapshotResult,
  untriedEntry,
} from "../model/migration-trial.ts"
import { openFindings } from "../model/queued-checks.ts"
import type { Duration, Instant } from "../model/time.ts"
import { artifactGone } from "../releases/artifact-retention.ts"
import { acceptCommand, acceptedChanges } from "../releases/intended-changes.ts"
import { migrationFindings, migrationGaps, migrationRemedy } from "../releases/migration-trial.ts"
import { projectedTo, regionsAhead } from "../releases/regions-ahead.ts"
import type { Application, Region, Release } from "../state/application.ts"
import { copyJobOf, copyJobs, dataJobs } from "../state/data-jobs.ts"
import type { Effect, InstanceSpec, JobSpec } from "../state/effects.ts"
import type { JobOutcome } from "../state/input.ts"
import type { DataJob } from "../state/migration-trial.ts"
import { builtAtOf, newestRelease } from "../state/newest-release.ts"
import { bridgesOf, hasPauseDue } from "../state/pause.ts"
import { activeIn, activeRollouts, awaitsReleaseCommand, keepsCommit, stableIn } from "../state/places.ts"
import { queueHaltOf, type Rollout, regionPolicy } from "../state/rollout.ts"
import { reasonToHurry } from "./explore.ts"
import { endHaltInQueue, haltInQueue } from "./queue-halt.ts"
import type { QueuedCheck } from "./queued-check.ts"
import { skipsReleaseCommand } from "./release-command.ts"

/** The time for copying and comparing, besides that of the release command. */
const copyTime: Duration = 3_600_000
/** A configuration change may replace a leaked secret, so it waits at most five minutes for both jobs. */
const configurationCopyTime: Duration = 150_000
/** A rollout that could not start within this time of its snapshot takes another. */
const maxSnapshotAge: Duration = 60_000

const isWaived = (app: Application, rollout: Rollout): boolean =>
  acceptedChanges(app, rollout).includes(untriedEntry)

/** Tries the release command on a copy and takes a snapshot, as late as possible, so that both have the latest data. */
export const migrationCheck: QueuedCheck = {
  title: "migration trial",
  stage: "migrating",
  step: { label: "Try migration", event: "migration-trial-started" },
  follow: awaitsMigrationTrial,
  beforeStart: mayMigrate,
  jobs: copyJobs,
  effects: copyJobEffects,
  endJob: endCopyJob,
  progress: progressOf,
  findings: migrationFindings,
  gaps: (_, rollout) => migrationGaps(rollout),
  remedy: migrationRemedy,
  bypass: (app, rollout) =>
    copyJobOf(rollout) &&
    `waiting for a copy of the data. If it is the fix and cannot wait, run: ${acceptCommand(app, rollout, [untriedEntry])}`,
}

function progressOf(rollout: Rollout): ReturnType<QueuedCheck["progress"]> {
  const job = copyJobOf(rollout)
  if (!job) return undefined
  const clause =
    job.kind === "snapshot"
      ? `waiting for a snapshot of the data in ${rollout.region}, before it is migrated`
      : `trying its release command on a copy of the data in ${job.ahead ?? rollout.region} (immunity logs ${job.id})`
  return { state: "Deploying", clause }
}

function awaitsMigrationTrial(draft: Draft, rollout: Rollout): boolean {
  const job = copyJobOf(rollout)
  if (job) {
    const because = reasonToAbandon(draft, rollout, job)
    if (because !== undefined) endCopyJob(draft, job.id, { kind: "failed", because })
    return true
  }
  const open = openFindings(migrationFindings(draft.state, rollout))
  // One halt has the findings of all regions, so that one acceptance is enough.
  const awaitsOthers = !queueHaltOf(rollout) && nextRegionAhead(draft.state, rollout) !== undefined
  // A configuration change continues without its release command instead.
  if (open[0] && !awaitsOthers && !keepsCommit(draft.state, rollout)) {
    const more = open.length > 1 ? `, and has ${countOfNoun(open.length - 1, "other finding")}` : ""
    if (haltInQueue(draft, rollout, { check: "migration", because: open[0].because + more })) return true
  }
  return endHaltInQueue(draft, rollout, "migration")
}

/**
 * The next later region to try the migration on. A region that has run a migration which production then halts is
 * ahead of it, and may refuse the commit that removes the migration again.
 */
function nextRegionAhead(app: Application, rollout: Rollout): Region | undefined {
  const result = rollout.migrationTrial?.result
  if (!result || hasNothingToMigrate(result) || keepsCommit(app, rollout) || isWaived(app, rollout))
    return undefined
  return regionsAhead(app, rollout).find(
    (region) =>
      !rollout.trialsAhead?.[region.name] &&
      reasonToHurry(app, rollout, region) === undefined &&
      serverFor(app, projectedTo(app, rollout, region.name)) !== undefined,
  )
}

const serverFor = (app: Application, rollout: Rollout): string | undefined =>
  regionPolicy(rollout).servers.find((name) => !isLeft(app, name))

function reasonToAbandon({ state, at }: Draft, rollout: Rollout, job: DataJob): string | undefined {
  if (isWaived(state, rollout)) return `"${untriedEntry}" was accepted`
  // Without another server, the rollout must wait anyway. A busy server is often back within seconds.
  if (isLost(state, job.server) && serverFor(state, rollout) !== undefined)
    return `server ${job.server} is unreachable`
  return at >= job.deadline ? "the copy did not finish in time" : undefined
}

/** Starts the trial and then the snapshot of a rollout that is free to start. Returns whether both are behind it. */
function mayMigrate(draft: Draft, rollout: Rollout): boolean {
  const { state, at } = draft
  const { number, migrationTrial, snapshot, policy } = rollout
  const command = policy.releaseCommand
  if (!command?.copy || !awaitsReleaseCommand(state, rollout) || skipsReleaseCommand(state, rollout))
    return true
  const result = migrationTrial?.result
  if (isWaived(state, rollout)) {
    if (!result) endTrial(draft, rollout, { kind: "failed", because: `"${untriedEntry}" was accepted` })
    return true
  }
  // Regions may share a database, and a migration that waits for a copy's locks blocks every query behind it.
  if (state.releaseJob || dataJobs(state).length > 0 || hasPauseDue(state, rollout)) return false
  const ahead = nextRegionAhead(state, rollout)?.name
  if (needsNoSnapshot(result) && !ahead) return true
  if (result && !ahead && snapshot?.endedAt !== undefined && at - snapshot.endedAt <= maxSnapshotAge)
    return true
  const server = serverFor(state, ahead ? projectedTo(state, rollout, ahead) : rollout)
  if (server === undefined) return false
  const deadlineAfter = (time: Duration): Instant =>
    at + (keepsCommit(state, rollout) ? configurationCopyTime : time)
  if (result && !ahead) {
    const attempt = (snapshot?.attempt ?? 0) + 1
    const job = {
      id: `${state.app}-snapshot-r${number}-${attempt}`,
      server,
      deadline: deadlineAfter(copyTime),
    }
    draft.conclude(
      { type: "snapshot-started", rollout: number, job, attempt },
      "the release command runs next",
    )
    return false
  }
  // A restore discards the result, so the rollout may need a second trial.
  const id = `${state.app}-trial-r${number}-${ahead ? `${state.regions.findIndex(({ name }) => name === ahead)}-` : ""}${at.toString(36)}`
  const job = { id, server, deadline: deadlineAfter(copyTime + runsOf(rollout) * command.timeout) }
  draft.conclude(
    { type: "migration-trial-started", rollout: number, job, ...(ahead && { ahead }) },
    ahead
      ? `no region migrates before the data of ${ahead} has been tried too`
      : "the release command runs on a copy of the data first",
  )
  return false
}

/** A trial may repeat the command: to find the cause of a failure, and to prove its bridges. */
const runsOf = ({ policy }: Rollout): number => (policy.releaseCommand?.copy?.bridge ? 4 : 2)

/** A job that failed says nothing about the release. `migrationFindings` decides whether it may continue. */
function endCopyJob(draft: Draft, id: JobId, outcome: JobOutcome): void {
  for (const rollout of activeRollouts(draft.state)) {
    const job = copyJobOf(rollout)
    if (job?.id !== id) continue
    if (job.kind === "migration-trial") return endTrial(draft, rollout, outcome, job.ahead)
    const result = snapshotResultOf(outcome)
    draft.conclude(
      { type: "snapshot-ended", rollout: rollout.number, ...result },
      result.failure ?? (result.taken ? "the release command runs next" : "no database needs one"),
    )
  }
}

const failureOf = (outcome: JobOutcome): string =>
  outcome.kind === "failed" ? outcome.because : "its job had no result"

export function snapshotResultOf(outcome: JobOutcome): Partial<SnapshotResult> {
  if (outcome.kind !== "snapshots") return { failure: failureOf(outcome) }
  const { kind: _, ...result } = outcome
  return result
}

function endTrial(draft: Draft, { number }: Rollout, outcome: JobOutcome, ahead?: RegionName): void {
  const lacksMemory = outcome.kind === "failed" && outcome.lacksMemory
  const isEmpty = outcome.kind === "failed" && outcome.isEmpty
  const result: MigrationTrialResult =
    outcome.kind === "tried"
      ? outcome
      : {
          kind: "skipped",
          because: failureOf(outcome),
          ...(lacksMemory && { lacksMemory }),
          ...(isEmpty && { isEmpty }),
        }
  draft.conclude(
    { type: "migration-trial-ended", rollout: number, result, ...(ahead && { ahead }) },
    describeTrial(result),
  )
}

function copyJobEffects(app: Application): readonly Effect[] {
  return app.regions.flatMap((region): readonly Effect[] => {
    const rollout = activeIn(app, region)
    const job = rollout && specOf(app, region, rollout)
    return job ? [{ kind: "run-job", job }] : []
  })
}

function specOf(app: Application, region: Region, rollout: Rollout): JobSpec | undefined {
  const [job, release] = [copyJobOf(rollout), app.releases[rollout.release]]
  const { releaseCommand: command, run } = rollout.policy
  if (!job || !release || !command?.copy) return undefined
  const { id, server } = job
  const { maxSize, maxLock, snapshots: keep, keepFor } = command.copy
  const instance = instanceSpec(release, job.ahead ?? region.name, job, { ...run, start: command.command })
  const there = job.ahead ? projectedTo(app, rollout, job.ahead) : rollout
  if (job.kind === "migration-trial") {
    const control = controlFor(app, there, job)
    return {
      ...{ kind: job.kind, id, server, timeout: command.timeout, instance, maxSize, maxLock },
      reference: control && { digest: control.digest, run: control.run },
      control,
      // A later region repeats the trial before it migrates, and only that result decides about a return.
      previous: job.ahead ? undefined : previousFor(app, rollout, job),
      // It uses generated data, so it would show nothing new about a later region.
      replay: job.ahead ? undefined : replayFor(app, region, rollout, release),
      ...(command.copy.bridge && { earlierBridges: bridgesInUse(app, there) }),
    }
  }
  const result = rollout.migrationTrial?.result
  return {
    ...{ kind: job.kind, id, server, timeout: copyTime, instance, maxSize, keep, keepFor },
    origin: { before: "migration", rollout: rollout.number, release: stableIn(app, region)?.release },
    except: result?.kind === "tried" ? result.untouched : [],
    ...(!hasShownChange(result) && { isUntried: true }),
    isFirst: !Object.values(app.releases).some(({ migratedIn }) => migratedIn?.includes(region.name)),
  }
}

/** The bridges of the migrations that are newer than the serving release, as they are after a rollback. */
function bridgesInUse(app: Application, { region, from = 0 }: Rollout): readonly Bridge[] {
  const serving = builtAtOf(app, app.rollouts[from]?.release)
  return Object.values(app.rollouts)
    .filter((one) => one.region === region && one.releaseCommand && builtAtOf(app, one.release) > serving)
    .flatMap(bridgesOf)
}

/** With a gap, the result is `unknown` also for a command that does nothing. */
const hasShownChange = (result: MigrationTrialResult | undefined): boolean =>
  result?.kind === "tried" && (result.gaps.length === 0 || result.findings.length + result.changes.length > 0)

/** The newest release command that has succeeded on the real data. If it fails on a copy, the copy is at fault. */
function controlFor(app: Application, { region }: Rollout, job: DataJob): InstanceSpec | undefined {
  const release = newestRelease(
    app,
    (one) => one.migratedIn?.includes(region) === true && !artifactGone(app, one),
  )
  const start = release?.policy.releaseCommand?.command
  if (!release || start === undefined) return undefined
  return instanceSpec(release, region, job, { ...release.policy.run, start })
}

function previousFor(app: Application, rollout: Rollout, job: DataJob): InstanceSpec | undefined {
  const release = app.releases[app.rollouts[rollout.from ?? 0]?.release ?? ""]
  if (!release || artifactGone(app, release) || keepsCommit(app, rollout)) return undefined
  return instanceSpec(release, rollout.region, job, release.policy.run)
}

function replayFor(
  app: Application,
  region: Region,
  rollout: Rollout,
  release: Release,
): ExplorationSpec | undefined {
  const { explore } = rollout.policy
  const previous = app.releases[stableIn(app, region)?.release ?? ""]
  if (!explore || !previous || commitOf(previous.id) === commitOf(release.id)) return undefined
  return reasonToHurry(app, rollout, region) ? undefined : explorationSpec(release, previous, explore)
}
