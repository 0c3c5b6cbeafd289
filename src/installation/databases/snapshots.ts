import { mkdir } from "node:fs/promises"
import { join } from "node:path"
import type { DataJobContext } from "../../agent/data-jobs.ts"
import { sumOf } from "../../core/model/counts.ts"
import type { SnapshotResult } from "../../core/model/migration-trial.ts"
import type { JobOfKind } from "../../core/state/effects.ts"
import { errorText } from "../../lib/error-text.ts"
import { throwawayFolder } from "../throwaway/folder.ts"
import type { ServerAccess } from "../throwaway/lend-artifact.ts"
import type { Database, Replacement } from "./database.ts"
import { formatSize, requireRoom, withinFreeSpace } from "./disk.ts"
import { dataHomeOf, findStores } from "./find-databases.ts"
import { sqliteDatabase } from "./sqlite.ts"

type Context = DataJobContext & Pick<ServerAccess, "artifactsIn">
type Result = Omit<SnapshotResult, "snapshots">

/** Saves the databases that a migration may change, and removes the oldest snapshots. */
export async function takeSnapshot(job: JobOfKind<"snapshot">, context: Context): Promise<Result> {
  const { app, artifactsIn, snapshots, signal } = context
  const { databases, problems } = await findStores(artifactsIn, app, job.instance, signal)
  const wanted = databases.filter(({ name, isEmpty }) => !isEmpty && !job.except.includes(name))
  const tooLarge = wanted.filter(({ bytes }) => bytes > job.maxSize)
  const taken = await save(
    wanted.filter((one) => !tooLarge.includes(one)),
    job,
    context,
  )
  if (taken !== undefined) await snapshots.keepNewest(app, job.instance.region, job.keep)
  const sizes = tooLarge.map(
    ({ name, bytes }) => `${name} has ${formatSize(bytes)}, which is more than release.copy.maxSize`,
  )
  return { taken, failure: [...problems, ...sizes].join("; ") || undefined }
}

/** Returns the ID of the new snapshot. Until it is complete, it lies in a folder that does not outlive this process. */
async function save(
  databases: readonly Database[],
  { instance, origin, keepFor }: JobOfKind<"snapshot" | "restore-snapshot">,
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
  for (const [at, database] of databases.entries()) {
    report(`Saving ${database.name} (${formatSize(database.bytes)})`)
    await withinFreeSpace(copiesIn, signal, (limit) => database.save(join(files, String(at)), limit))
  }
  return await snapshots.add(app, files, {
    ...{ ...origin, region: instance.region, takenAt, expiresAt: takenAt + keepFor },
    databases: databases.map(({ engine, name }) => ({ engine, name })),
  })
}

/** Each database is restored completely or not at all, so it is safe to repeat this after a crash. */
export async function restoreSnapshot(job: JobOfKind<"restore-snapshot">, context: Context): Promise<Result> {
  const { app, artifactsIn, snapshots, report, signal } = context
  using held = snapshots.hold(app, job.snapshot)
  const { databases, problems } = await findStores(artifactsIn, app, job.instance, signal)
  const home = dataHomeOf(app, job.instance)
  const targets = (await held.read()).databases.map(({ engine, name }) => {
    if (engine === "sqlite") return sqliteDatabase(join(artifactsIn, home), home, name)
    const live = databases.find((one) => one.engine === engine && one.name === name)
    if (live) return live
    throw new Error(
      problems.join("; ") || `no variable of the serving release names the database ${name}; set one first`,
    )
  })
  const restored: string[] = []
  let taken: string | undefined
  try {
    await using open = new AsyncDisposableStack()
    const replacements: Replacement[] = []
    if (job.inPlace) {
      for (const target of targets) replacements.push(open.use(await target.beginReplacement(signal)))
      taken = await save(
        targets.filter(({ isEmpty }) => !isEmpty),
        job,
        context,
      )
    }
    for (const [at, target] of targets.entries()) {
      report(`Restoring ${target.name}`)
      const file = join(held.folder, String(at))
      await replacements[at]?.commit(file)
      restored.push(job.inPlace ? target.name : await target.restoreBeside(file, job.snapshot, signal))
    }
    return { taken, restored }
  } catch (error) {
    return { taken, restored, failure: errorText(error) }
  }
}
