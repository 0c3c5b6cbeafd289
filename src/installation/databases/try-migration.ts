import type { DataJobContext } from "../../agent/data-jobs.ts"
import { causeOfFailure } from "../../core/migration/failure.ts"
import { isUnchanged } from "../../core/migration/observation.ts"
import { summarizeTrial, type TrialEvidence } from "../../core/migration/summarize.ts"
import type { ExplorationSpec } from "../../core/model/exploration.ts"
import { listOf } from "../../core/model/format-numbers.ts"
import type { MigrationSummary } from "../../core/model/migration-trial.ts"
import type { InstanceSpec, JobOfKind } from "../../core/state/effects.ts"
import { errorText } from "../../lib/error-text.ts"
import { throwawayFolder } from "../throwaway/folder.ts"
import type { ServerAccess } from "../throwaway/lend-artifact.ts"
import { services } from "../throwaway/services.ts"
import { addressesIn } from "./addresses.ts"
import type { Database, Extent } from "./database.ts"
import { formatSize, lackOfRoom, requireRoom, withinFreeSpace } from "./disk.ts"
import { findStores, type Stores } from "./find-databases.ts"
import { type Run, runOnCopies } from "./run-on-copies.ts"

type Job = JobOfKind<"migration-trial">
type Context = DataJobContext & ServerAccess

/** A smaller database is always copied as a whole. */
const smallBytes = 20 * 1024 ** 2
/** The copy, its first state, and a table that is being rewritten. */
const roomFactor = 3

const isLarge = ({ bytes }: Database): boolean => bytes > smallBytes

/** Runs a release command on copies of the databases, and reports its effects. Throws with the reason if it cannot. */
export async function tryMigration(job: Job, context: Context): Promise<MigrationSummary> {
  const { app, artifactsIn, copiesIn, report, signal } = context
  const stores = await findStores(artifactsIn, app, job.instance, signal)
  if (stores.databases.every(({ isEmpty }) => isEmpty)) throw new Error(whyNothingToCopy(stores))
  const { config, env } = job.instance.run
  if (
    config !== "env" &&
    stores.databases.some(({ engine }) => engine === "postgresql") &&
    addressesIn(env).postgresql.length === 0
  )
    throw new Error("the address of its database is not in an environment variable; set run.config: env")
  requireRoom(copiesIn, roomFactor * smallBytes)
  await using folder = throwawayFolder(copiesIn)
  const run = (instance: InstanceSpec, extentOf: (database: Database) => Extent): Promise<Run> =>
    withinFreeSpace(copiesIn, signal, (limit) =>
      runOnCopies(instance, {
        ...{ ...context, dir: folder.dir, stores, timeout: job.timeout, signal: limit },
        extentOf: (database) => (isLarge(database) ? extentOf(database) : "whole"),
      }),
    )
  report(`Copying ${stores.databases.map(({ name, bytes }) => `${name} (${formatSize(bytes)})`).join(", ")}`)
  const result = await runOnEnoughRows(job, stores, (extentOf) => run(job.instance, extentOf), context)
  const { databases, locks } = result
  const gaps = [...stores.problems, ...result.gaps]
  if (result.failure === undefined) {
    const hasNewSchema = databases.some(({ before, after }) => before.digest !== after.digest)
    const replay = hasNewSchema && job.replay ? await replayPrevious(job.replay, context) : undefined
    return summarizeTrial({ databases, locks, gaps, replay, hasFinished: true }, job.maxLock)
  }

  const { isCausedByRows, clause } = causeOfFailure(
    result.output,
    databases.map(({ before }) => before),
  )
  const file = await context.snapshots.keepOutput(app, job.instance.region, result.output)
  const failure = `(${clause ?? result.failure}; its output is in ${file} on server ${job.server})`
  const reference = !isCausedByRows && job.reference
  if (reference) report("It failed. Trying the previous release command, to see whether the copy is at fault")
  const isAtFault =
    isCausedByRows ||
    (reference && (await run({ ...job.instance, ...reference }, () => "schema")).failure === undefined)
  if (isAtFault) return summarizeTrial({ databases, locks, gaps, failure, hasFinished: false }, job.maxLock)
  const because = `the command fails in the throwaway environment, which has no network ${failure}`
  // It may have migrated the data before it failed.
  if (databases.every(isUnchanged)) throw new Error(because)
  return summarizeTrial({ databases, locks, gaps: [...gaps, because], hasFinished: false }, job.maxLock)
}

function whyNothingToCopy({ databases, problems, otherServices }: Stores): string {
  if (problems.length > 0) return problems.join("; ")
  if (databases.length > 0) return "the database has no tables yet"
  const others = otherServices.map((name) => services[name].title)
  return `no SQLite file is in a data folder yet, and no variable names a PostgreSQL database${others.length > 0 ? `, and ${listOf(others)} cannot be copied` : ""}`
}

/** Most releases have nothing to migrate, which a copy of the small tables shows in seconds. */
async function runOnEnoughRows(
  { maxSize }: Job,
  { databases }: Stores,
  run: (extentOf: (database: Database) => Extent) => Promise<Run>,
  { copiesIn, report, signal }: Context,
): Promise<Run> {
  const large = databases.filter(isLarge)
  if (large.length === 0) return run(() => "whole")
  report("Trying the command on the schema and the small tables")
  const probe = await run(() => "probe").catch(() => undefined)
  signal.throwIfAborted()
  // A command may go past the error that a probe of SQLite causes.
  const isHarmless = probe && probe.failure === undefined && !probe.output.includes("disk image is malformed")
  if (isHarmless && probe.databases.every(isUnchanged)) return probe

  const limits = new Map<Database, string>()
  let needed = 0
  for (const database of large) {
    const { bytes } = database
    const limit =
      bytes > maxSize
        ? `it has ${formatSize(bytes)}, which is more than release.copy.maxSize`
        : lackOfRoom(copiesIn, needed + roomFactor * bytes)
    if (limit === undefined) needed += roomFactor * bytes
    else limits.set(database, limit)
  }
  const withinLimits = async (): Promise<Run> => {
    report(limits.size < large.length ? "Trying it on all rows" : "Trying it on the schema only")
    const result = await run((database) => (limits.has(database) ? "schema" : "whole"))
    const gaps = [...limits].map(
      ([{ name }, because]) =>
        `only the schema and the small tables of ${name} were tried, because ${because}`,
    )
    return { ...result, gaps: [...gaps, ...result.gaps] }
  }
  return withinLimits().catch((error: unknown) => {
    if (signal.aborted || limits.size === large.length) throw error
    for (const database of large) limits.set(database, limits.get(database) ?? errorText(error))
    return withinLimits()
  })
}

/** Repeats the previous release's exploration on generated data that the new release has migrated. */
function replayPrevious(
  { baseline, candidate, settings }: ExplorationSpec,
  context: Context,
): Promise<TrialEvidence["replay"]> {
  context.report("Replaying the previous release on the new schema, with generated data")
  const migratedBy = { ...candidate, prepare: candidate.prepare.slice(0, 1) }
  return context
    .replay({ baseline, candidate: { ...baseline, migratedBy }, settings })
    .catch((error: unknown) => ({ failure: errorText(error) }))
}
