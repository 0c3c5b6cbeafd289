import { describeScope } from "../../core/model/database-scope.ts"
import type { Instant } from "../../core/model/time.ts"
import { keptSnapshots } from "../../core/operations/restore-snapshot.ts"
import type { Application } from "../../core/state/application.ts"
import { describeRestore, restoreConsequences } from "../../core/status/snapshots.ts"
import type { SnapshotsView } from "../contract/views.ts"

export function snapshotsView(app: Application, at: Instant): SnapshotsView {
  const restore = app.snapshotRestore
  return {
    snapshots: keptSnapshots(app, at).map((snapshot) => {
      const { id, region, server, takenAt, expiresAt, bytes, databases, before, rollout } = snapshot
      return {
        ...{ id, region, server, takenAt, expiresAt, bytes },
        databases: databases.map(({ name }) => name),
        covers: databases.map(describeScope),
        occasion: before === "restore" ? "before a restore" : `before the migration of rollout ${rollout}`,
        consequences: [...restoreConsequences(app, snapshot, at)],
      }
    }),
    restore: restore && {
      job: restore.job.id,
      state:
        restore.step !== "ended" ? "running" : restore.result?.failure === undefined ? "succeeded" : "failed",
      sentence: describeRestore(restore),
    },
  }
}
