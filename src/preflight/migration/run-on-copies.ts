import { existsSync } from "node:fs"
import { chmod, readdir } from "node:fs/promises"
import { join } from "node:path"
import { hasMigrated } from "../../core/migration/bookkeeping.ts"
import type { DatabaseChange, FileChange, LockTimes } from "../../core/migration/observation.ts"
import { countOfNoun, listOf } from "../../core/model/format-numbers.ts"
import type { AppName } from "../../core/model/ids.ts"
import type { UnsafeStart } from "../../core/model/migration-trial.ts"
import type { Duration } from "../../core/model/time.ts"
import type { InstanceSpec } from "../../core/state/effects.ts"
import { addressesIn } from "../../data/addresses.ts"
import { overridesFor } from "../../data/container-variables.ts"
import { openEnvironment } from "../../data/copy-environment.ts"
import { type Database, type DatabaseCopy, type Extent, isExternal } from "../../data/engines/database.ts"
import { engines } from "../../data/engines/index.ts"
import { contentsIn, dataFolderOf, FileCopies } from "../../data/file-copies.ts"
import { dataHomeOf, type Stores, variablesOf } from "../../data/find-databases.ts"
import { pathOf } from "../../data/services/programs.ts"
import { familyOf } from "../throwaway/declared-services.ts"
import type { ServerAccess } from "../throwaway/lend-artifact.ts"
import { type Launch, Runner } from "../throwaway/runner/runner.ts"
import { latestProgress, type Progress, whyStalled } from "./progress.ts"
import { startPrevious } from "./start-previous.ts"

export type RunOptions = ServerAccess & {
  readonly app: AppName
  /** A throwaway folder. */
  readonly dir: string
  readonly stores: Stores
  readonly files: FileCopies
  readonly extentOf: (database: Database) => Extent
  /** These data folders get only their databases. The run then reports `contents` instead of `files`. */
  readonly emptied?: readonly string[] | undefined
  /** It is started on the copies if the command has migrated them. */
  readonly previous?: InstanceSpec | undefined
  readonly timeout: Duration
  readonly signal: AbortSignal
} & Hooks

/** Work on the copy of each database: before the command, and after the command has succeeded. */
export type Hooks = {
  readonly before?: (copy: DatabaseCopy, database: string) => Promise<void>
  readonly after?: (copy: DatabaseCopy, database: string) => Promise<void>
  readonly compared?: (copy: DatabaseCopy, change: DatabaseChange) => Promise<void>
}

export type Run = {
  /** Of the command alone. */
  readonly duration: Duration
  readonly databases: readonly DatabaseChange[]
  readonly locks: LockTimes
  /** How the command ended, unless it succeeded. */
  readonly failure: string | undefined
  /** The end of its log, which may contain values. */
  readonly output: string
  /** The stores besides the copies that it used. `isDatabase`: a known engine, whose records a migration may change. */
  readonly stores: readonly { readonly title: string; readonly isDatabase: boolean }[]
  readonly files: readonly FileChange[]
  /** The hash of each file that it has left in the data folders. */
  readonly contents?: ReadonlyMap<string, string> | undefined
  readonly unsafeStart?: UnsafeStart | undefined
}

const sampleIntervalMs = 50
const outputBytes = 64 * 1024

/** Runs `instance.run.start` in a throwaway environment, on copies of the databases and with the real secrets. */
export async function runOnCopies(instance: InstanceSpec, options: RunOptions): Promise<Run> {
  const { app, dir, stores, files, extentOf, emptied, previous, signal } = options
  const addresses = addressesIn(variablesOf(instance))
  const hasRedis = addresses.otherServices.includes("redis") && pathOf("redis") !== undefined
  await using cleanup = new AsyncDisposableStack()
  const throwaway = cleanup.use(
    await openEnvironment(instance, stores, hasRedis ? ["redis"] : [], options, previous),
  )
  const home = join(dir, dataHomeOf(app, instance))
  await files.placeIn(home, emptied)
  const copies = new Map<string, DatabaseCopy>()
  for (const database of stores.databases)
    copies.set(database.name, cleanup.use(await database.copy(dir, extentOf(database), signal)))
  for (const [name, copy] of copies) await options.before?.(copy, name)
  // A container is refused a data folder that it cannot write to. The folders above keep other users out.
  if (throwaway.isImage) await openFolders(home)

  const launchOf = (spec: InstanceSpec): Launch => {
    const ofCopies = new Map(stores.databases.flatMap((database) => [...database.copies]))
    const redirected = addressesIn(variablesOf(spec)).redirect(ofCopies)
    return spec.run.compose
      ? groupTask(spec, redirected)
      : singleTask(spec, redirected, throwaway.variablesOf(stores.services))
  }
  const task = launchOf(instance)
  const runner = new Runner(throwaway.compute, options)
  const startedAt = performance.now()
  const { failure, locks } = await runAndSampleLocks(runner, task, [...copies.values()], options)
  const duration = Math.round(performance.now() - startedAt)
  await runner.stop(task.id, 0)

  const migrated: { readonly copy: DatabaseCopy; readonly change: DatabaseChange }[] = []
  for (const [name, copy] of copies) {
    if (failure === undefined) await options.after?.(copy, name)
    const change = await copy.compare()
    if (failure === undefined) await options.compared?.(copy, change)
    migrated.push({ copy, change })
  }
  const databases = migrated.map(({ change }) => change)
  const used = new Set(throwaway.connections().map(({ service }) => service))
  if (stores.databases.some(isExternal)) used.delete("postgresql")
  const empty = throwaway
    .called()
    .filter(({ name }) => !stores.databases.some(({ service }) => service === name))
  const names = [...copies.keys()]
  const run = {
    duration,
    databases,
    locks,
    failure,
    stores: [
      ...[...used].map((name) => ({ title: engines[name].title, isDatabase: name !== "redis" })),
      ...empty.map((service) => ({
        title: `the service ${service.name}`,
        isDatabase: (familyOf(service) ?? "redis") !== "redis",
      })),
    ],
    files: emptied ? [] : await files.changesIn(home, names),
    contents: emptied && (await contentsIn(home, names)),
    output: await runner.log(task.id, outputBytes),
  }
  if (!previous || failure !== undefined || !databases.some(hasMigrated)) return run
  const unsafeStart = await startPrevious(runner, { ...launchOf(previous), id: "previous" }, migrated, signal)
  return { ...run, unsafeStart }
}

/** Takes the files from which the runs in a throwaway folder get their copies. */
export const copyFiles = (
  instance: InstanceSpec,
  { files }: Stores,
  { app, artifactsIn, dir }: Pick<RunOptions, "app" | "artifactsIn" | "dir">,
): Promise<FileCopies> => FileCopies.take(join(artifactsIn, dataHomeOf(app, instance)), files, dir)

/** The effects of a run that were not examined, as clauses. */
export function gapsOf({ stores, files }: Pick<Run, "stores" | "files">): readonly string[] {
  // The name of a file may be a user's value.
  const folders = [...new Set(files.map(({ name }) => dataFolderOf(name)))]
  const verb = files.some(({ kind }) => kind !== "uncopied") ? "changes" : "uses"
  return [
    ...stores.map(({ title }) => `its effect on ${title} was not tried`),
    ...(files.length > 0
      ? [
          `it ${verb} ${countOfNoun(files.length, "other file")} in ${listOf(folders)}, whose content was not examined`,
        ]
      : []),
  ]
}

/** Opens no file, because a read would look like the command's. Nothing has run yet, so there are no links. */
async function openFolders(home: string): Promise<void> {
  for (const entry of existsSync(home) ? await readdir(home, { recursive: true, withFileTypes: true }) : [])
    if (entry.isDirectory()) await chmod(join(entry.parentPath, entry.name), 0o777)
}

type Variables = Readonly<Record<string, string>>

function singleTask(
  { configuration: _, ...spec }: InstanceSpec,
  redirected: Variables,
  ofServices: Variables,
): Launch {
  // An application that reads its configuration from the agent cannot reach it from here.
  const isGiven = ([name]: readonly [string, string]): boolean =>
    spec.run.config === "env" || name in spec.run.env
  const secretEnv = Object.fromEntries(Object.entries(redirected).filter(isGiven))
  const env = Object.fromEntries(Object.entries(spec.run.env).filter(([name]) => name in secretEnv))
  return {
    ...spec,
    id: "release",
    secretEnv: { ...secretEnv, ...ofServices },
    run: { ...spec.run, env: { ...env, IMMUNITY_CACHE_NAMESPACE: spec.release } },
  }
}

/** Its services have their real names and logins here, so only the addresses of external databases change. */
const groupTask = (instance: InstanceSpec, redirected: Variables): Launch => ({
  ...instance,
  id: "release",
  secretEnv: overridesFor(instance, variablesOf(instance), redirected),
  run: { ...instance.run, env: { ...instance.run.env, IMMUNITY_CACHE_NAMESPACE: instance.release } },
})

async function runAndSampleLocks(
  runner: Runner,
  task: Launch,
  copies: readonly DatabaseCopy[],
  { timeout }: RunOptions,
): Promise<Pick<Run, "failure" | "locks">> {
  const longest = new Map<string, number>()
  let heldSince = new Map<string, number>()
  let progress: Progress | undefined
  const sample = async (cpuSeconds: number): Promise<string | undefined> => {
    const activities = await Promise.all(copies.map((copy) => copy.activity()))
    const now = performance.now()
    const held = new Map<string, number>()
    for (const { name, holder } of activities.flatMap(({ locks }) => locks)) {
      const since = heldSince.get(`${holder} ${name}`) ?? now
      held.set(`${holder} ${name}`, since)
      longest.set(name, Math.max(longest.get(name) ?? 0, Math.round(now - since)))
    }
    heldSince = held
    progress = latestProgress(
      progress,
      { at: now, cpuSeconds },
      activities.some(({ isActive }) => isActive),
    )
    return whyStalled(progress, now)
  }
  const failure = await runner.task(task, { timeout, watch: { every: sampleIntervalMs, sample } })
  return { failure, locks: Object.fromEntries(longest) }
}
