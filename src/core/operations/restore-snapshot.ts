import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import { instanceSpec } from "../instances/instance-spec.ts"
import { readyCount } from "../instances/pool-sizes.ts"
import { isLost } from "../instances/servers.ts"
import { commitOf } from "../model/configuration.ts"
import type { JobId } from "../model/ids.ts"
import type { Duration, Instant } from "../model/time.ts"
import { originOf, pendingRollback, retainedRollouts } from "../releases/rollback-target.ts"
import { supersede } from "../rollout/supersede.ts"
import { snapshotResultOf } from "../rollout/try-migration.ts"
import type { Application, Region } from "../state/application.ts"
import { dataJobs } from "../state/data-jobs.ts"
import type { Effect } from "../state/effects.ts"
import type { Command, JobOutcome } from "../state/input.ts"
import type { KeptSnapshot, SnapshotRestore } from "../state/migration-trial.ts"
import { activeIn, productionRegions, stableIn } from "../state/places.ts"
import { web } from "../state/process-types.ts"
import type { Rollout } from "../state/rollout.ts"
import { seriesOf } from "../state/schedules.ts"
import { endMaintenance, startMaintenance } from "./maintenance.ts"
import { restoreWithData } from "./restore.ts"
import { activeRuns } from "./runs.ts"
import { runsOf, scheduledCommands, type TaskReports } from "./scheduled-commands.ts"

const timeLimit: Duration = 6 * 3_600_000
/** The state from before a restore is kept at least as long as a snapshot is by default. */
const minKeepFor: Duration = 7 * 86_400_000

/** Newest first. */
export const keptSnapshots = ({ snapshots = [] }: Application, at: Instant): readonly KeptSnapshot[] =>
  snapshots.filter(({ expiresAt }) => expiresAt > at).sort((a, b) => b.takenAt - a.takenAt)

/** Only this command restores data. In place, it first stops everything that runs in the snapshot's region. */
export function requestSnapshotRestore(
  draft: Draft,
  { snapshot: id, inPlace, reason }: Extract<Command, { type: "restore-snapshot" }>,
): Refusal | undefined {
  const { state, at } = draft
  const snapshot = keptSnapshots(state, at).find((one) => one.id === id)
  if (!snapshot)
    return refuse("unknown", `${state.app} has no snapshot "${id}"; see immunity snapshot list ${state.app}`)
  const region = draft.region(snapshot.region)
  const pool =
    region &&
    (stableIn(state, region) ??
      Object.values(state.rollouts).findLast(
        (one) => one.region === region.name && one.startedAt !== undefined,
      ))
  if (!pool)
    return refuse("wrong-phase", `${snapshot.region} no longer exists; add it to immunity.yaml again`)
  const obstacle = obstacleTo(draft, snapshot) ?? (inPlace ? obstacleToStop(state) : undefined)
  if (obstacle !== undefined) return refuse("wrong-phase", obstacle)
  const pending = inPlace ? pendingRollback(state) : undefined
  if (pending) return pending
  const job = {
    id: `${state.app}-restore-${at.toString(36)}`,
    server: snapshot.server,
    deadline: at + timeLimit,
  }
  const endsMaintenance = inPlace && !region.maintenance
  draft.add(
    {
      type: "snapshot-restore-requested",
      job,
      snapshot,
      region: region.name,
      pool: pool.number,
      inPlace,
      endsMaintenance,
    },
    reason,
  )
  // Where a router cannot serve the page, requests fail until the instances are back.
  if (endsMaintenance) startMaintenance(draft, { type: "start-maintenance", region: region.name, reason })
  if (inPlace && region.kept.length > 0) draft.add({ type: "pools-released", region: region.name }, reason)
  return undefined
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

function obstacleToStop(app: Application): string | undefined {
  const started = app.regions
    .flatMap((one) => activeIn(app, one) ?? [])
    .find(({ phase }) => phase.name !== "queued")
  if (started)
    return `rollout ${started.number} is in progress; first run: immunity rollback ${app.app}#${started.number} --reason WHY`
  if (app.drill && !app.drill.result) return "a drill is running; wait for it to finish"
  const [run] = activeRuns(app)
  return run && `the one-off command ${run.job} is running, and may write; end it first`
}

/** The rollout to return to with the data; undefined if its commit is serving, or can no longer be started. */
export function releaseFor(
  app: Application,
  { region: name, release = "" }: KeptSnapshot,
): Rollout | undefined {
  const region = app.regions.find((one) => one.name === name)
  const serving = region && stableIn(app, region)
  if (!serving || commitOf(serving.release) === commitOf(release)) return undefined
  return retainedRollouts(app, [region]).find((one) => commitOf(one.release) === commitOf(release))
}

/** Ends a restore whose instances are back, or whose time is up. */
export function followSnapshotRestore(draft: Draft): void {
  const restore = draft.state.snapshotRestore
  const region = restore && draft.region(restore.region)
  if (!region || restore.step === "ended") return
  if (restore.step === "restarting") return finish(draft, restore, region)
  if (draft.at >= restore.job.deadline) {
    const because = `server ${restore.job.server} reported no result in time; check the data`
    return endSnapshotRestore(draft, restore.job.id, { kind: "failed", because })
  }
}

/** Lets a restore in place begin once the servers report that nothing of the region runs. */
export function awaitWriters(draft: Draft, reports: TaskReports): void {
  const { state } = draft
  const region = state.snapshotRestore?.step === "stopping" && draft.region(state.snapshotRestore.region)
  if (!region) return
  const runs = scheduledCommands(state)
    .filter((command) => command.region === region.name)
    .flatMap((command) => runsOf(seriesOf(state.app, command), reports))
  const hasInstances = Object.values(region.instances).some(({ server }) => !isLost(state, server))
  if (!hasInstances && runs.every(({ outcome }) => outcome))
    draft.conclude(
      { type: "writers-stopped", region: region.name },
      "no instance or scheduled command is running",
    )
}

export function endSnapshotRestore(draft: Draft, id: JobId, outcome: JobOutcome): void {
  const restore = draft.state.snapshotRestore
  const region = restore && draft.region(restore.region)
  if (!region || restore.job.id !== id || restore.result) return
  const { kind: _, ...result } = snapshotResultOf(outcome)
  const because = `snapshot ${restore.snapshot.id} was restored in ${region.name}`
  const deadline = draft.at + 2 * region.policy.deadline
  draft.conclude({ type: "snapshot-restore-ended", deadline, ...result }, result.failure ?? because)
  if (!restore.inPlace || !("restored" in result) || !result.restored?.length) return
  const target = result.failure === undefined ? releaseFor(draft.state, restore.snapshot) : undefined
  if (target && productionRegions(draft.state).some(({ name }) => name === region.name))
    restoreWithData(draft, target, region, because)
  else if (target) {
    const queued = activeIn(draft.state, region)
    if (queued) supersede(draft, queued, because)
    const request = { release: target.release, origin: originOf(target), reason: because }
    draft.conclude({ type: "restore-requested", region: region.name, restore: request }, because)
  }
  if (draft.state.locks.some(({ scope }) => scope.kind === "app")) return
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
  // Users must not write to data that is half restored, or that the serving release does not fit.
  const needsReview = restored.length > 0 && (failure !== undefined || releaseFor(state, restore.snapshot))
  if (restore.endsMaintenance && !needsReview)
    endMaintenance(draft, { type: "end-maintenance", region: region.name, reason: "the restore is over" })
}

export function snapshotRestoreEffects(app: Application): readonly Effect[] {
  const restore = app.snapshotRestore
  const rollout = restore && app.rollouts[restore.pool]
  const release = rollout && app.releases[rollout.release]
  if (restore?.step !== "writing" || !release) return []
  const { job, snapshot, inPlace } = restore
  return [
    {
      kind: "run-job",
      job: {
        kind: "restore-snapshot",
        id: job.id,
        server: job.server,
        timeout: timeLimit,
        instance: instanceSpec(release, restore.region, job, rollout.policy.run),
        snapshot: snapshot.id,
        inPlace,
        origin: { before: "restore", rollout: app.nextRollout, release: release.id },
        keepFor: Math.max(minKeepFor, rollout.policy.releaseCommand?.copy?.keepFor ?? 0),
      },
    },
  ]
}
