import { mkdir } from "node:fs/promises"
import { join } from "node:path"
import type { DataJobContext } from "../../agent/jobs/data-jobs.ts"
import type { HeldSnapshot } from "../../agent/jobs/snapshot-store.ts"
import { sumOf } from "../../core/model/counts.ts"
import { describeScope, sameDatabases } from "../../core/model/database-scope.ts"
import type { DatabaseScope, SnapshotResult } from "../../core/model/migration-trial.ts"
import type { JobOfKind } from "../../core/state/effects.ts"
import { requireRoom } from "../../lib/disk.ts"
import { errorText } from "../../lib/error-text.ts"
import { throwawayFolder } from "../../preflight/throwaway/folder.ts"
import type { ServerAccess } from "../../preflight/throwaway/lend-artifact.ts"
import { openEnvironment } from "../copy-environment.ts"
import { type Database, type Replacement, type RestoreContext, UnknownOutcome } from "../engines/database.ts"
import { findStores, type Stores, sqliteIn } from "../find-databases.ts"
import { saveSnapshot } from "./take.ts"

type Job = JobOfKind<"restore-check" | "restore-snapshot">
type Context = DataJobContext & ServerAccess
type Result = Omit<SnapshotResult, "snapshots">
type Target = { readonly database: Database; readonly file: string }

/** Throws with the reason unless a restore in place can work, and affects nothing of anybody else. */
export async function checkRestore(job: JobOfKind<"restore-check">, context: Context): Promise<void> {
  using held = context.snapshots.hold(context.app, job.snapshot)
  await using folder = throwawayFolder(context.copiesIn)
  await using cleanup = new AsyncDisposableStack()
  const stores = await findStores(job.instance, context, cleanup)
  const within = await contextIn(folder.dir, job, stores, context)
  const targets = await targetsOf(held, job, stores, context)
  requireRoom(
    context.copiesIn,
    sumOf(targets, ({ database }) => database.bytes),
  )
  for (const { database, file } of targets) {
    context.report(`Checking ${describeScope(database)}`)
    await database.rehearse(file, within)
  }
}

/** It is safe to repeat this after a crash. */
export async function restoreSnapshot(job: JobOfKind<"restore-snapshot">, context: Context): Promise<Result> {
  const { app, snapshots, report } = context
  const earlier = await snapshots.commitmentOf(app, job.id)
  const restored: string[] = []
  let [taken, mayHaveWritten] = [earlier?.taken, earlier !== undefined]
  try {
    using held = snapshots.hold(app, job.snapshot)
    await using folder = throwawayFolder(context.copiesIn)
    await using cleanup = new AsyncDisposableStack()
    const stores = await findStores(job.instance, context, cleanup)
    const within = await contextIn(folder.dir, job, stores, context)
    const targets = await targetsOf(held, job, stores, context)
    if (!job.inPlace) {
      for (const { database, file } of targets) {
        report(`Restoring ${database.name}`)
        restored.push(await database.restoreBeside(file, job.snapshot, within))
      }
      return { restored }
    }

    await using open = new AsyncDisposableStack()
    const replacements: (Replacement & Pick<Database, "name" | "bytes">)[] = []
    for (const { database, file } of targets) {
      report(`Locking ${database.name}`)
      replacements.push({
        ...open.use(await database.beginReplacement(file, within)),
        name: database.name,
        bytes: database.bytes,
      })
    }
    const present = replacements.flatMap(({ save, ...rest }) => (save ? { ...rest, save } : []))
    // After a commit that a crash has interrupted, only the first attempt has seen the data from before the restore.
    const saved = await saveSnapshot(present, job, context)
    if (!earlier) taken = saved
    // No database is committed before all are ready.
    for (const { name, prepare } of replacements) {
      report(`Restoring ${name}`)
      await prepare()
    }
    await snapshots.recordCommitment(app, { job: job.id, taken })
    for (const { name, commit } of replacements) {
      report(`Committing ${name}`)
      await commit()
      mayHaveWritten = true
      restored.push(name)
    }
    report("Restored")
    return { taken, restored }
  } catch (error) {
    const isUnchanged = !job.inPlace || !(mayHaveWritten || error instanceof UnknownOutcome)
    return { taken, restored, failure: errorText(error), ...(isUnchanged && { isUnchanged }) }
  }
}

async function targetsOf(
  held: HeldSnapshot,
  job: Job,
  stores: Stores,
  context: Context,
): Promise<readonly Target[]> {
  const inPlace = job.kind === "restore-check" || job.inPlace
  return (await held.read()).databases.map((saved, at) => ({
    database:
      saved.engine === "sqlite"
        ? sqliteIn(job.instance, saved.name, context)
        : serverDatabaseFor(saved, stores, inPlace),
    file: join(held.folder, String(at)),
  }))
}

/** Another database than the one that was saved is a target only where it cannot lose anything. */
function serverDatabaseFor(
  saved: DatabaseScope,
  { databases, problems }: Stores,
  inPlace: boolean,
): Database {
  const [same, ...namesakes] = sameDatabases(saved, databases)
  // A snapshot without a location may be of a server that cannot be reached now.
  const isCertain = namesakes.length === 0 && (saved.location !== undefined || problems.length === 0)
  if (same && (isCertain || !inPlace)) return same
  const successor = databases.find(({ copies }) => copies.has(saved.location?.variable ?? ""))
  if (successor && (successor.isEmpty || !inPlace)) return successor
  if (problems.length > 0) throw new Error(problems.join("; "))
  if (same)
    throw new Error(
      `several servers have a database named ${saved.name}, and the snapshot does not say which one it has saved`,
    )
  throw new Error(
    successor
      ? `the snapshot is of ${describeScope(saved)}, but ${saved.location?.variable} now leads to another server or database, which has tables`
      : `no variable of the serving release leads to ${describeScope(saved)}; set one first`,
  )
}

async function contextIn(
  dir: string,
  { instance }: Job,
  stores: Stores,
  context: Context,
): Promise<RestoreContext> {
  const { copiesIn, report, signal } = context
  const scratch = join(dir, "scratch")
  await mkdir(scratch, { mode: 0o700 })
  return {
    ...{ scratch, report, signal },
    async tryOnCopy(bytes, load) {
      report("Loading the rows into a disposable server")
      await using folder = throwawayFolder(copiesIn)
      await using opened = new AsyncDisposableStack()
      try {
        requireRoom(copiesIn, 2 * bytes)
        opened.use(
          await openEnvironment(
            instance,
            { ...stores, services: stores.services.filter(({ address }) => address) },
            [],
            { ...context, dir: folder.dir },
          ),
        )
      } catch (error) {
        return report(`Skipped, because ${errorText(error)}`)
      }
      if (!(await load(folder.dir))) report("Skipped, because that server cannot hold the schema")
    },
  }
}
