import type { DataJobContext } from "../../agent/jobs/data-jobs.ts"
import { JobMask, secretsOf } from "../../agent/jobs/job-mask.ts"
import { hasMigrated } from "../../core/migration/bookkeeping.ts"
import { withoutObsoleteBridges } from "../../core/migration/bridges.ts"
import { causeOfFailure } from "../../core/migration/failure.ts"
import {
  type DatabaseChange,
  isUnchanged,
  type Schema,
  type Table,
} from "../../core/migration/observation.ts"
import { summarizeTrial, type TrialEvidence } from "../../core/migration/summarize.ts"
import type { Bridge } from "../../core/model/bridge.ts"
import { startsGroup } from "../../core/model/compose/model.ts"
import { describeScope } from "../../core/model/database-scope.ts"
import type { ExplorationSpec } from "../../core/model/exploration.ts"
import type { MigrationSummary } from "../../core/model/migration-trial.ts"
import type { InstanceSpec, JobOfKind } from "../../core/state/effects.ts"
import type { JobOutcome } from "../../core/state/input.ts"
import { addressesIn } from "../../data/addresses.ts"
import { type Database, type Extent, smallBytes } from "../../data/engines/database.ts"
import { keyOf } from "../../data/engines/postgresql/discovery.ts"
import { findStores, type Stores, whyNoDatabase } from "../../data/find-databases.ts"
import { formatSize, lackOfRoom, requireRoom, withinFreeSpace } from "../../lib/disk.ts"
import { errorText } from "../../lib/error-text.ts"
import { throwawayFolder } from "../throwaway/folder.ts"
import type { ServerAccess } from "../throwaway/lend-artifact.ts"
import { constantsNear } from "./constants.ts"
import { runControl } from "./run-control.ts"
import { copyFiles, gapsOf, type Run, type RunOptions, runOnCopies } from "./run-on-copies.ts"
import { BridgeTrial } from "./try-bridges.ts"

type Job = JobOfKind<"migration-trial">
type Context = DataJobContext & ServerAccess
type ExtentOf = (database: Database) => Extent
/** A run that can be repeated on the same rows. `limits`: why rows were left out. */
type ExtentRun = Run & { readonly extentOf: ExtentOf; readonly limits?: readonly string[] }

/** The copy, its first state, and a table that is being rewritten. */
const roomFactor = 3

const isLarge = ({ bytes }: Database): boolean => bytes > smallBytes

/** Runs a release command on copies of the databases, and reports its effects. Throws with the reason if it cannot. */
export async function tryMigration(job: Job, context: Context): Promise<JobOutcome> {
  await using cleanup = new AsyncDisposableStack()
  const stores = await findStores(job.instance, context, cleanup)
  if (stores.databases.every(({ isEmpty }) => isEmpty)) {
    const problem = whyNoDatabase(stores) ?? stores.problems.join("; ")
    if (problem !== "") throw new Error(problem)
    const because = "the database has no tables yet"
    context.report(because)
    return { kind: "failed", because, isEmpty: true }
  }
  requireRedirectable(job.instance, stores)
  const databases = stores.databases.map(({ engine, name, location }) => ({ engine, name, location }))
  return { kind: "tried", ...(await tryOnCopies(job, stores, context)), databases }
}

/** Throws if the release command would not be led to the copies. */
export function requireRedirectable({ run: { config, env, compose } }: InstanceSpec, stores: Stores): void {
  if (
    !compose &&
    config !== "env" &&
    stores.databases.some(({ engine }) => engine === "postgresql") &&
    addressesIn(env).postgresql.length === 0
  )
    throw new Error("the address of its database is not in an environment variable; set run.config: env")
}

async function tryOnCopies(job: Job, stores: Stores, context: Context): Promise<MigrationSummary> {
  const { app, copiesIn, report, signal } = context
  requireRoom(copiesIn, roomFactor * smallBytes)
  await using folder = throwawayFolder(copiesIn)
  const files = await copyFiles(job.instance, stores, { ...context, dir: folder.dir })
  const run = async (
    instance: InstanceSpec,
    extentOf: ExtentOf,
    more: Partial<RunOptions> = {},
  ): Promise<ExtentRun> => ({
    extentOf,
    ...(await withinFreeSpace(copiesIn, signal, (limit) =>
      runOnCopies(instance, {
        ...context,
        ...more,
        dir: folder.dir,
        stores,
        files,
        timeout: job.timeout,
        signal: limit,
        extentOf: (database) => (isLarge(database) ? extentOf(database) : "whole"),
      }),
    )),
  })
  report(
    `Copying ${stores.databases.map((one) => `${describeScope(one)}, ${formatSize(one.bytes)}`).join("; ")}`,
  )
  const bridgeTrial = job.earlierBridges && new BridgeTrial()
  const result = await runOnEnoughRows(
    job,
    stores,
    (extentOf, previous) => run(job.instance, extentOf, { ...bridgeTrial?.hooks, previous }),
    context,
  )
  const { locks, duration, extentOf, unsafeStart } = result
  const own = await runControl(result, {
    candidate: job.instance,
    control: result.failure === undefined ? job.control : undefined,
    files,
    runAgain: (instance, emptied) => run(instance, extentOf, { emptied }),
    report,
    signal,
  })
  const databases =
    job.earlierBridges?.length === 0 ? own.databases.map(withoutObsoleteBridges) : own.databases
  await context.snapshots.noteMigratedSchemas(app, job.instance.region, migratedSchemas(stores, databases))
  const gaps = [...stores.problems, ...(result.limits ?? []), ...gapsOf(own)]
  if (result.failure === undefined) {
    const hasNewSchema = databases.some(({ before, after }) => before.digest !== after.digest)
    const mask = new JobMask(app, secretsOf(job)).text
    const bridged = await bridgeTrial?.conclude(databases, {
      runAgain: (hooks) => run(job.instance, extentOf, hooks),
      thenServes: startsGroup(job.instance.run),
      engineOf: (name) => stores.databases.find((one) => one.name === name)?.engine,
      constantsNear: (columns) => constantsNear(columns, job.instance, context),
      isSecret: (value) => mask.replace(value) !== value,
      ...{ report, signal },
    })
    // A replay begins with the previous release's own schema, so the earlier migrations run again too.
    const bridges = [...(job.earlierBridges ?? []), ...(bridged?.bridges ?? [])]
    const replay = hasNewSchema && job.replay ? await replayPrevious(job.replay, bridges, context) : undefined
    const routineGaps = gapsOf({ stores: own.routineStores, files: [] })
    const evidence = { databases, locks, gaps, routineGaps, replay, duration, unsafeStart, hasFinished: true }
    return summarizeTrial({ ...evidence, ...bridged }, job.maxLock)
  }

  const { isCausedByRows, clause } = causeOfFailure(
    result.output,
    databases.map(({ before }) => before),
  )
  const file = await context.snapshots.keepOutput(app, job.instance.region, result.output)
  const failure = `(${clause ?? result.failure}; its output is in ${file} on server ${job.server})`
  const reference = !isCausedByRows && job.reference
  if (reference)
    report(`The command ${result.failure}. Trying the previous one, to see whether the copy is at fault`)
  const isAtFault =
    isCausedByRows ||
    (reference && (await run({ ...job.instance, ...reference }, () => "schema")).failure === undefined)
  if (isAtFault) return summarizeTrial({ databases, locks, gaps, failure, hasFinished: false }, job.maxLock)
  const because = `the command fails in the throwaway environment, which has no network ${failure}`
  // It may have migrated the data before it failed.
  if (databases.every(isUnchanged)) throw new Error(because)
  return summarizeTrial({ databases, locks, gaps: [...gaps, because], hasFinished: false }, job.maxLock)
}

/** The schemas in which a command has added, dropped or changed a table, by the key of their database. */
const migratedSchemas = (
  { databases }: Stores,
  changes: readonly DatabaseChange[],
): Readonly<Record<string, readonly string[]>> =>
  Object.fromEntries(
    databases.flatMap(({ name, location }) => {
      const change = changes.find((one) => one.name === name)
      if (!location || !change) return []
      const bySchema = ({ tables }: Schema): ReadonlyMap<string, readonly Table[]> =>
        Map.groupBy(tables, ({ schema = "" }) => schema)
      const [before, after] = [bySchema(change.before), bySchema(change.after)]
      const changed = [...new Set([...before.keys(), ...after.keys()])].filter(
        (schema) => JSON.stringify(before.get(schema)) !== JSON.stringify(after.get(schema)),
      )
      return [[keyOf(location), changed]]
    }),
  )

/** Most releases have nothing to migrate, which a copy of the small tables shows in seconds. */
async function runOnEnoughRows(
  { maxSize, previous }: Job,
  { databases }: Stores,
  run: (extentOf: ExtentOf, previous?: InstanceSpec) => Promise<ExtentRun>,
  { copiesIn, report, signal }: Context,
): Promise<ExtentRun> {
  const large = databases.filter(isLarge)
  if (large.length === 0) return run(() => "whole", previous)
  report("Trying the command on the schema and the small tables")
  const probe = await run(() => "probe").catch(() => undefined)
  signal.throwIfAborted()
  // A command may go past the error that a probe of SQLite causes.
  const isHarmless = probe && probe.failure === undefined && !probe.output.includes("disk image is malformed")
  // A seed that stays within the small tables has shown its whole effect.
  if (isHarmless && probe.databases.every((one) => !hasMigrated(one) && !one.usesOmitted)) return probe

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
  const withinLimits = async (): Promise<ExtentRun> => {
    report(limits.size < large.length ? "Trying it on all rows" : "Trying it on the schema only")
    const result = await run((database) => (limits.has(database) ? "schema" : "whole"), previous)
    const gaps = [...limits].map(
      ([{ name }, because]) =>
        `only the schema and the small tables of ${name} were tried, because ${because}`,
    )
    return { ...result, limits: gaps }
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
  bridges: readonly Bridge[],
  context: Context,
): Promise<TrialEvidence["replay"]> {
  context.report("Replaying the previous release on the new schema, with generated data")
  const migratedBy = { ...candidate, prepare: candidate.prepare.slice(0, 1), bridges }
  return context
    .replay({ baseline, candidate: { ...baseline, migratedBy }, settings })
    .catch((error: unknown) => ({ failure: errorText(error) }))
}
