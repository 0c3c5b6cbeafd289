import type { DataJob, DataJobContext } from "../../agent/jobs/data-jobs.ts"
import type { JobOutcome } from "../../core/state/input.ts"
import { setBridges } from "../../data/set-bridges.ts"
import { checkRestore, restoreSnapshot } from "../../data/snapshots/restore.ts"
import { takeSnapshot } from "../../data/snapshots/take.ts"
import type { ServerAccess } from "../throwaway/lend-artifact.ts"
import { tryMigration } from "./try-migration.ts"

/** Rejects with the reason if the job has done nothing. */
export async function runDataJob(job: DataJob, context: DataJobContext & ServerAccess): Promise<JobOutcome> {
  if (job.kind === "migration-trial") return tryMigration(job, context)
  if (job.kind === "bridge" || job.kind === "restore-check") {
    await (job.kind === "bridge" ? setBridges(job, context) : checkRestore(job, context))
    return { kind: "passed" }
  }
  const result = await (job.kind === "snapshot" ? takeSnapshot(job, context) : restoreSnapshot(job, context))
  return { kind: "snapshots", ...result, snapshots: await context.snapshots.list(context.app) }
}
