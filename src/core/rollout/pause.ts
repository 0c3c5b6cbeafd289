import { blockerOf } from "../conditions/blockers.ts"
import type { Draft } from "../evolve/draft.ts"
import { waitsForItsServer } from "../instances/servers.ts"
import { formatDuration } from "../model/durations.ts"
import { openFindings } from "../model/queued-checks.ts"
import { migrationFindings } from "../releases/migration-trial.ts"
import { type NeededPause, neededPause } from "../releases/needed-pause.ts"
import type { Application, Region } from "../state/application.ts"
import { dataJobs } from "../state/data-jobs.ts"
import { hasPauseDue, isPausing } from "../state/pause.ts"
import { activeIn, awaitsReleaseCommand } from "../state/places.ts"
import type { Rollout } from "../state/rollout.ts"

/** The pause with which a queued rollout would start now. A dry run of halts has accepted nothing, so it gets none. */
export function pauseAtStart(app: Application, rollout: Rollout): NeededPause | undefined {
  const pause =
    awaitsReleaseCommand(app, rollout) && neededPause(app, rollout, rollout.migrationTrial?.result)
  return pause && openFindings(migrationFindings(app, rollout)).length === 0 ? pause : undefined
}

/** Returns whether the rollout may start. A paused region must not wait for another region's job. */
export function planPause(draft: Draft, rollout: Rollout, { purpose, expected }: NeededPause): boolean {
  const { state } = draft
  if (state.releaseJob || dataJobs(state).length > 0 || hasPauseDue(state, rollout)) return false
  const because =
    purpose === "cutover"
      ? "the previous release cannot share the migrated data"
      : "SQLite cannot fill the new column until its default is set"
  draft.conclude(
    { type: "pause-planned", rollout: rollout.number, purpose },
    `${because}, so it stops during the migration; this takes about ${formatDuration(expected)}`,
  )
  return true
}

/** Scheduled commands may take long, and finish while the region still serves. */
export function startPause(draft: Draft, region: Region, mayRunSchedule: () => boolean): void {
  const rollout = activeIn(draft.state, region)
  if (rollout?.pause?.step !== "planned" || rollout.phase.name !== "provisioning") return
  if (blockerOf(draft, "prepare", rollout) || mayRunSchedule()) return
  draft.conclude({ type: "pause-started", rollout: rollout.number }, "no scheduled command is running")
}

/** Whether the release command must wait, because an instance of another release may still write. */
export function awaitsWriters(app: Application, rollout: Rollout): boolean {
  if (!isPausing(app, rollout)) return false
  const instances = app.regions.find(({ name }) => name === rollout.region)?.instances ?? {}
  return (
    rollout.pause?.step === "planned" || Object.values(instances).some((one) => !waitsForItsServer(app, one))
  )
}
