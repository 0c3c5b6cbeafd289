import type { RegionName } from "../model/ids.ts"
import type { Application } from "./application.ts"
import type { DataJob } from "./migration-trial.ts"
import { activeIn } from "./places.ts"
import type { Rollout } from "./rollout.ts"

/** `ahead`: the later region whose data it copies. */
export type CopyJob = DataJob & {
  readonly kind: "migration-trial" | "snapshot"
  readonly ahead?: RegionName | undefined
}

/** The job that is copying data for a queued rollout. */
export function copyJobOf({
  phase,
  migrationTrial,
  trialsAhead = {},
  snapshot,
}: Rollout): CopyJob | undefined {
  if (phase.name !== "queued") return undefined
  for (const [ahead, trial] of [[undefined, migrationTrial] as const, ...Object.entries(trialsAhead)])
    if (trial?.job && !trial.result) return { ...trial.job, kind: "migration-trial", ...(ahead && { ahead }) }
  return snapshot && snapshot.endedAt === undefined ? { ...snapshot.job, kind: "snapshot" } : undefined
}

export const copyJobs = (app: Application): readonly DataJob[] =>
  app.regions.flatMap((region) => {
    const rollout = activeIn(app, region)
    return (rollout && copyJobOf(rollout)) ?? []
  })

export const restoreJobs = ({ snapshotRestore: restore }: Application): readonly DataJob[] =>
  restore?.step === "checking" || restore?.step === "writing" ? [restore.job] : []

/** The application's jobs that read or write its databases. */
export const dataJobs = (app: Application): readonly DataJob[] => [...copyJobs(app), ...restoreJobs(app)]

/** Whether a snapshot is replacing the data of this region, or of any. It includes the restart of the instances. */
export const isReplacingData = ({ snapshotRestore: restore }: Application, region?: RegionName): boolean =>
  restore?.inPlace === true &&
  restore.step !== "checking" &&
  restore.step !== "ended" &&
  restore.region === (region ?? restore.region)

/** Whether nothing may run in a region: its data is being replaced or is in an unknown state, or an operator stopped it. */
export const mustNotWrite = (app: Application, region: RegionName): boolean =>
  (isReplacingData(app, region) ? app.snapshotRestore?.step !== "restarting" : isStopped(app, region)) ||
  app.regions.some(({ name, uncertainRestore }) => name === region && uncertainRestore !== undefined)

export const isStopped = ({ regions }: Application, region: RegionName): boolean =>
  regions.some(({ name, maintenance }) => name === region && maintenance?.stop)
