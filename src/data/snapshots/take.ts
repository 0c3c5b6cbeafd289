import { hash } from "node:crypto"
import { mkdir } from "node:fs/promises"
import { join } from "node:path"
import type { DataJobContext } from "../../agent/jobs/data-jobs.ts"
import { sumOf } from "../../core/model/counts.ts"
import type { SnapshotResult } from "../../core/model/migration-trial.ts"
import type { JobOfKind } from "../../core/state/effects.ts"
import { formatSize, requireRoom, withinFreeSpace } from "../../lib/disk.ts"
import { throwawayFolder } from "../../preflight/throwaway/folder.ts"
import type { Database, Saved } from "../engines/database.ts"
import { findStores, type StoreContext, whyNoDatabase } from "../find-databases.ts"

type Context = DataJobContext & StoreContext

/** Saves the databases that a migration may change, and removes the snapshots that are no longer kept. */
export async function takeSnapshot(
  job: JobOfKind<"snapshot">,
  context: Context,
): Promise<Omit<SnapshotResult, "snapshots">> {
  await using cleanup = new AsyncDisposableStack()
  const stores = await findStores(job.instance, context, cleanup)
  const { databases, problems, otherServices } = stores
  // The first release command of a region may be what creates its SQLite file.
  const isFirst = job.isFirst && problems.length === 0 && otherServices.every((name) => name === "redis")
  if (databases.length === 0) return { failure: isFirst ? undefined : whyNoDatabase(stores) }
  const wanted = databases.filter(({ name, isEmpty }) => !isEmpty && !job.except.includes(name))
  const taken = await saveSnapshot(
    wanted.filter(({ bytes }) => bytes <= job.maxSize),
    job,
    context,
  )
  if (taken !== undefined) await context.snapshots.removeSurplus(context.app, job.instance.region, job.keep)
  return { taken, failure: [...problems, ...oversized(wanted, job.maxSize)].join("; ") || undefined }
}

export const oversized = (databases: readonly Database[], maxSize: number): readonly string[] =>
  databases.flatMap(({ name, bytes }) =>
    bytes > maxSize
      ? `${name} has ${formatSize(bytes)}, which is more than release.copy.maxSize; raise that limit`
      : [],
  )

/** Returns the ID of the new snapshot. Until it is complete, it lies in a folder that does not outlive this process. */
export async function saveSnapshot(
  databases: readonly Pick<Database, "name" | "bytes" | "save">[],
  job: JobOfKind<"snapshot" | "restore-snapshot">,
  { app, copiesIn, snapshots, report, signal }: Context,
): Promise<string | undefined> {
  if (databases.length === 0) return undefined
  requireRoom(
    copiesIn,
    sumOf(databases, ({ bytes }) => bytes),
  )
  await using folder = throwawayFolder(copiesIn)
  const files = join(folder.dir, "snapshot")
  await mkdir(files, { mode: 0o700 })
  const takenAt = snapshots.now()
  const saved: Saved[] = []
  for (const [at, database] of databases.entries()) {
    report(`Saving ${database.name} (${formatSize(database.bytes)})`)
    saved.push(
      await withinFreeSpace(copiesIn, signal, (limit) => database.save(join(files, String(at)), limit)),
    )
  }
  return await snapshots.add(app, files, {
    ...{ ...job.origin, region: job.instance.region, takenAt, expiresAt: takenAt + job.keepFor },
    databases: saved.map(({ scope }) => scope),
    ...(job.kind === "snapshot" &&
      job.isUntried && { untriedContent: hash("sha256", JSON.stringify(saved)) }),
  })
}
