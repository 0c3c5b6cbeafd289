import { commitOf } from "../model/configuration.ts"
import { formatDuration } from "../model/durations.ts"
import { listOf } from "../model/format-numbers.ts"
import { shortCommit } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import { releaseFor } from "../operations/restore-snapshot.ts"
import type { Application } from "../state/application.ts"
import { isReplacingData } from "../state/data-jobs.ts"
import type { KeptSnapshot, SnapshotRestore } from "../state/migration-trial.ts"
import { stableIn } from "../state/places.ts"
import { clause, type Description, joinSentences, type Situation } from "./description.ts"
import { formatMinute } from "./text.ts"

export function replacingData({ app }: Situation): Description | undefined {
  const restore = app.snapshotRestore
  if (!restore || !isReplacingData(app)) return undefined
  return {
    sentence: `${restore.region} is not serving. ${describeRestore(restore)}`,
    action: `It serves again when the restore is over. To follow it, run: immunity logs ${restore.job.id}`,
  }
}

export function describeRestore({ snapshot, region, step, inPlace, result }: SnapshotRestore): string {
  if (step === "stopping")
    return `Its instances are stopping, so that snapshot ${snapshot.id} can be restored.`
  if (!result)
    return `Snapshot ${snapshot.id} is being restored ${inPlace ? "in" : "beside the data of"} ${region}.`
  const { restored = [], failure, taken } = result
  const sentences = joinSentences([
    restored.length > 0 ? `Snapshot ${snapshot.id} was restored into ${restored.join(", ")}` : undefined,
    failure && `The restore of ${restored.length > 0 ? "the rest" : snapshot.id} failed: ${failure}`,
    taken && `Snapshot ${taken} has the data from before the restore`,
  ])
  return `${clause(sentences)}.`
}

/** The effects of restoring a snapshot in place, for an administrator to confirm. */
export function restoreConsequences(
  app: Application,
  snapshot: KeptSnapshot,
  at: Instant,
): readonly string[] {
  const { region: name, takenAt, databases } = snapshot
  const isShared = app.regions.length > 1 && databases.some(({ engine }) => engine === "postgresql")
  return [
    `every write to ${listOf(databases.map((one) => one.name))} in ${name} since ${formatMinute(takenAt)} (the last ${formatDuration(at - takenAt)}) is lost`,
    "the current data is saved as another snapshot first",
    `all instances and workers of ${name} stop, and it serves a maintenance page until they are back`,
    ...(isShared
      ? ["a region that shares the database keeps its release, and its writes wait for the restore"]
      : []),
    ...releaseAfterRestore(app, snapshot),
    "deployments are locked afterwards",
  ]
}

function releaseAfterRestore(app: Application, snapshot: KeptSnapshot): readonly string[] {
  const target = releaseFor(app, snapshot)
  if (target)
    return [
      `${snapshot.region} is rolled back to ${shortCommit(commitOf(target.release))}, which served this data`,
    ]
  const region = app.regions.find(({ name }) => name === snapshot.region)
  const serving = region && stableIn(app, region)?.release
  return serving === undefined || commitOf(serving) === commitOf(snapshot.release ?? "")
    ? []
    : [
        `CAREFUL: the release that served this data cannot be started again, and ${shortCommit(serving)} may not fit it`,
      ]
}
