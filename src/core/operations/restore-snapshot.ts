import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import { instanceSpec } from "../instances/instance-spec.ts"
import { readyCount } from "../instances/pool-sizes.ts"
import { isLost } from "../instances/servers.ts"
import { commitOf } from "../model/configuration.ts"
import type { JobId } from "../model/ids.ts"
import type { Duration, Instant } from "../model/time.ts"
import { adviceOnRegionAhead } from "../releases/regions-ahead.ts"
import { originOf, pendingRollback, retainedRollouts } from "../releases/rollback-target.ts"
import { supersede } from "../rollout/supersede.ts"
import { snapshotResultOf } from "../rollout/try-migration.ts"
import type { Application, Instance, Quarantine, Region } from "../state/application.ts"
import { dataJobs } from "../state/data-jobs.ts"
import type { Effect } from "../state/effects.ts"
import type { Command, JobOutcome } from "../state/input.ts"
import type { KeptSnapshot, SnapshotRestore } from "../state/migration-trial.ts"
import { activeIn, lastStartedIn, productionRegions, stableIn } from "../state/places.ts"
import { web } from "../state/process-types.ts"
import type { Rollout } from "../state/rollout.ts"
import { usesAnyOf } from "../state/tried-databases.ts"
import { endMaintenance, startMaintenance } from "./maintenance.ts"
import { restoreWithData } from "./restore.ts"
import { activeRuns } from "./runs.ts"
import { mayRunSchedule, type TaskReports } from "./scheduled-commands.ts"

const timeLimit: Duration = 6 * 3_600_000
const checkTimeLimit: Duration = 3_600_000
/** The state from before a restore is kept at least as long as a snapshot is by default. */
const minKeepFor: Duration = 7 * 86_400_000

/** Newest first. */
export const keptSnapshots = ({ snapshots = [] }: Application, at: Instant): readonly KeptSnapshot[] =>
  snapshots.filter(({ expiresAt }) => expiresAt > at).sort((a, b) => b.takenAt - a.takenAt)

/** Only this command restores data. In place, a check comes first, and then everything in the snapshot's region stops. */
export function requestSnapshotRestore(
  draft: Draft,
  { snapshot: id, inPlace, reason }: Extract<Command, { type: "restore-snapshot" }>,
): Refusal | undefined {
  const { state, at } = draft
  const snapshot = keptSnapshots(state, at).find((one) => one.id === id)
  if (!snapshot)
    return refuse("unknown", `${state.app} has no snapshot "${id}"; see immunity snapshot list ${state.app}`)
  const region = draft.region(snapshot.region)
  const pool = region && (stableIn(state, region) ?? lastStartedIn(state, region.name))
  if (!pool)
    return refuse("wrong-phase", `${snapshot.region} no longer exists; add it to immunity.yaml again`)
  const obstacle = obstacleTo(draft, snapshot) ?? (inPlace ? obstacleInPlace(state, snapshot) : undefined)
  if (obstacle !== undefined) return refuse("wrong-phase", obstacle)
  const job = {
    id: `${state.app}-restore-${at.toString(36)}${inPlace ? "-check" : ""}`,
    server: snapshot.server,
    deadline: at + (inPlace ? checkTimeLimit : timeLimit),
  }
  const request = { job, snapshot, region: region.name, pool: pool.number, inPlace, endsMaintenance: false }
  draft.add({ type: "snapshot-restore-requested", ...request, ...(inPlace && { reason }) }, reason)
  return undefined
}

/** Stops the region for a restore whose check has passed. */
function stopWriters(draft: Draft, { job: { server }, reason = "" }: SnapshotRestore, region: Region): void {
  const { state, at } = draft
  const job = { id: `${state.app}-restore-${at.toString(36)}`, server, deadline: at + timeLimit }
  const endsMaintenance = region.uncertainRestore?.endsMaintenance ?? !region.maintenance
  draft.conclude(
    { type: "snapshot-restore-checked", job, endsMaintenance },
    "a rehearsal of the restore has succeeded",
  )
  // Where a router cannot serve the page, requests fail until the instances are back.
  if (!region.maintenance) startMaintenance(draft, { type: "start-maintenance", region: region.name, reason })
  if (region.kept.length > 0) draft.conclude({ type: "pools-released", region: region.name }, reason)
}

function obstacleTo({ state, limits }: Draft, { server }: KeptSnapshot): string | undefined {
  if (limits.killed) return "the kill switch is set; lift it before you restore a snapshot"
  if (isLost(state, server))
    return `the snapshot is on server ${server}, which is unreachable; bring it back first`
  const isBusy =
    state.releaseJob || dataJobs(state).length > 0 || (state.snapshotRestore?.step ?? "ended") !== "ended"
  return isBusy
    ? `a release command, a copy or another restore is running; wait for it, or see immunity status ${state.app}`
    : undefined
}

function obstacleInPlace(app: Application, snapshot: KeptSnapshot): string | undefined {
  const started = app.regions
    .flatMap((one) => activeIn(app, one) ?? [])
    .find(({ phase }) => phase.name !== "queued")
  if (started)
    return `rollout ${started.number} is in progress; first run: immunity rollback ${app.app}#${started.number} --reason WHY`
  if (app.drill && !app.drill.result) return "a drill is running; wait for it to finish"
  const [run] = activeRuns(app)
  if (run) return `the one-off command ${run.job} is running, and may write; end it first`
  const sharing = app.regions.find(
    ({ name }) => name !== snapshot.region && usesAnyOf(app, name, snapshot.databases),
  )
  if (sharing)
    return `${sharing.name} uses the same database and schema, and would lose its writes too; restore beside the live database instead, without --in-place`
  return unreachableWriter(app, snapshot) ?? pendingRollback(app)?.message
}

/** The check, the confirmation and the snapshot for an undo all assume the release that served at the request. */
const changeDuringCheck = ({ pool }: SnapshotRestore, { name, stable = pool }: Region): string | undefined =>
  stable === pool
    ? undefined
    : `${name} was rolled back during the check; if you still need the restore, request it again`

/** An instance on a lost server may still reach a database server, unless an operator has given up its server. */
const mayWrite = (app: Application, { databases }: KeptSnapshot, { server }: Instance): boolean =>
  !isLost(app, server) ||
  (app.left?.[server]?.drained === undefined && databases.some(({ engine }) => engine !== "sqlite"))

function unreachableWriter(app: Application, snapshot: KeptSnapshot): string | undefined {
  const instances = app.regions.find(({ name }) => name === snapshot.region)?.instances ?? {}
  const lost = Object.values(instances).find((one) => isLost(app, one.server) && mayWrite(app, snapshot, one))
  return (
    lost &&
    `server ${lost.server} is unreachable, and ${lost.id} may still write from there; bring it back, or switch it off and run: immunity servers drain ${lost.server}`
  )
}

/** The rollout to return to with the data; undefined if its commit is serving, or can no longer be started. */
export function releaseFor(
  app: Application,
  { region: name, release = "", before }: KeptSnapshot,
): Rollout | undefined {
  const region = app.regions.find((one) => one.name === name)
  const serving = region && stableIn(app, region)
  if (!serving || commitOf(serving.release) === commitOf(release)) return undefined
  // A restore in production quarantines the release that was serving, and its undo needs that one.
  const isExcused = ({ rollout = 0 }: Quarantine): boolean =>
    before === "restore" &&
    productionRegions(app).includes(region) &&
    app.rollouts[rollout]?.phase.name === "succeeded"
  return retainedRollouts(app, [region], isExcused).find((one) => commitOf(one.release) === commitOf(release))
}

/** Ends a restore whose instances are back, or whose time is up. */
export function followSnapshotRestore(draft: Draft): void {
  const restore = draft.state.snapshotRestore
  const region = restore && draft.region(restore.region)
  if (!region || restore.step === "ended") return
  if (restore.step === "restarting") return finish(draft, restore, region)
  const because = reasonToAbandon(draft, restore)
  if (because !== undefined) endSnapshotRestore(draft, restore.job.id, { kind: "failed", because })
}

function reasonToAbandon({ state, at }: Draft, { step, job, snapshot }: SnapshotRestore): string | undefined {
  if (at >= job.deadline) return `server ${job.server} reported no result in time`
  if (step === "writing") return undefined
  return isLost(state, job.server)
    ? `server ${job.server} is unreachable`
    : unreachableWriter(state, snapshot)
}

/** Lets a restore in place begin once the servers report that nothing of the region runs. */
export function awaitWriters(draft: Draft, reports: TaskReports): void {
  const { state } = draft
  const restore = state.snapshotRestore
  const region = restore?.step === "stopping" && draft.region(restore.region)
  // If the snapshot's own server is lost, it may return with its instances running, and then receive the job.
  if (!region || reasonToAbandon(draft, restore) !== undefined) return
  const hasInstances = Object.values(region.instances).some((one) => mayWrite(state, restore.snapshot, one))
  if (!hasInstances && !mayRunSchedule(state, region, reports, draft.at))
    draft.conclude(
      { type: "writers-stopped", region: region.name },
      "no instance or scheduled command is running",
    )
}

export function endSnapshotRestore(draft: Draft, id: JobId, outcome: JobOutcome): void {
  const restore = draft.state.snapshotRestore
  const region = restore && draft.region(restore.region)
  if (!region || restore.job.id !== id || restore.result) return
  const obstacle =
    restore.step === "checking" && outcome.kind === "passed"
      ? (obstacleInPlace(draft.state, restore.snapshot) ?? changeDuringCheck(restore, region))
      : undefined
  if (restore.step === "checking" && outcome.kind === "passed" && obstacle === undefined)
    return stopWriters(draft, restore, region)
  const result = snapshotResultOf(obstacle === undefined ? outcome : { kind: "failed", because: obstacle })
  // Only the agent's word shows that a job which had begun to write has changed nothing.
  const isUncertain =
    restore.inPlace && restore.step === "writing" && result.failure !== undefined && !result.isUnchanged
  const isUnchanged = restore.step !== "writing" && { isUnchanged: true }
  const because = `snapshot ${restore.snapshot.id} ${isUncertain ? "may have been" : "was"} restored in ${region.name}`
  const deadline = draft.at + 2 * region.policy.deadline
  const queued = activeIn(draft.state, region)
  const wasAhead = queued !== undefined && adviceOnRegionAhead(draft.state, queued) !== undefined
  draft.conclude(
    {
      type: "snapshot-restore-ended",
      deadline,
      ...result,
      ...isUnchanged,
      ...(isUncertain && { isUncertain }),
    },
    result.failure ?? because,
  )
  if (!restore.inPlace || (result.failure !== undefined && !isUncertain)) return
  const target = result.failure === undefined ? releaseFor(draft.state, restore.snapshot) : undefined
  // This restore is the advice for its halt, so it is tried again on the restored data.
  const isRepair = target !== undefined && wasAhead
  if (target && productionRegions(draft.state).some(({ name }) => name === region.name))
    restoreWithData(draft, target, region, because)
  else if (target) {
    if (isRepair)
      draft.conclude(
        { type: "rollout-superseded", rollout: queued.number, supersededBy: target.release },
        because,
      )
    else if (queued) supersede(draft, queued, because)
    const request = { release: target.release, origin: originOf(target), reason: because }
    draft.conclude({ type: "restore-requested", region: region.name, restore: request }, because)
  }
  if (isRepair || draft.state.locks.some(({ scope }) => scope.kind === "app")) return
  const lock = {
    id: draft.state.nextLock,
    scope: { kind: "app" },
    because,
    rollout: undefined,
    evidence: undefined,
  } as const
  draft.conclude({ type: "locked", lock }, "the next rollout would run its migration again")
}

function finish(draft: Draft, restore: SnapshotRestore, region: Region): void {
  const { state } = draft
  if (region.restore || activeIn(state, region)?.purpose === "restore") return
  const serving = stableIn(state, region)
  if (serving && readyCount(region, serving, web) === 0 && draft.at < restore.job.deadline) return
  draft.conclude({ type: "writers-restarted", region: region.name }, "the restore is over")
  const { failure, restored = [] } = restore.result ?? {}
  // Users must not write to data that the serving release does not fit, or that an older version half restored.
  const isMismatched = commitOf(serving?.release ?? "") !== commitOf(restore.snapshot.release ?? "")
  const needsReview = restored.length > 0 && (failure !== undefined || isMismatched)
  // An operator may have asked for maintenance meanwhile. Release 0.3.0 began it in the operator's name.
  const isOwn =
    restore.endsMaintenance && (restore.reason === undefined || region.maintenance?.by === "immunity")
  if (isOwn && !needsReview)
    endMaintenance(draft, { type: "end-maintenance", region: region.name, reason: "the restore is over" })
}

export function snapshotRestoreEffects(app: Application): readonly Effect[] {
  const restore = app.snapshotRestore
  const rollout = restore && app.rollouts[restore.pool]
  const release = rollout && app.releases[rollout.release]
  if ((restore?.step !== "checking" && restore?.step !== "writing") || !release) return []
  const { job, snapshot, inPlace } = restore
  const common = {
    ...{ id: job.id, server: job.server, timeout: timeLimit, snapshot: snapshot.id },
    instance: instanceSpec(release, restore.region, job, rollout.policy.run),
  }
  if (restore.step === "checking") return [{ kind: "run-job", job: { kind: "restore-check", ...common } }]
  // No release is known to fit the data that a failed restore has left.
  const isUnknown = app.regions.some(
    ({ name, uncertainRestore }) => name === restore.region && uncertainRestore,
  )
  const origin = {
    before: "restore",
    rollout: app.nextRollout,
    ...(!isUnknown && { release: release.id }),
  } as const
  const keepFor = Math.max(minKeepFor, rollout.policy.releaseCommand?.copy?.keepFor ?? 0)
  return [{ kind: "run-job", job: { kind: "restore-snapshot", ...common, inPlace, origin, keepFor } }]
}
