import { chmod } from "node:fs/promises"
import { join } from "node:path"
import type { DatabaseChange, LockTimes } from "../../core/migration/observation.ts"
import { formatDuration } from "../../core/model/durations.ts"
import type { AppName } from "../../core/model/ids.ts"
import type { Duration } from "../../core/model/time.ts"
import type { InstanceSpec } from "../../core/state/effects.ts"
import { addressesIn } from "../../data/addresses.ts"
import { overridesFor } from "../../data/container-variables.ts"
import { openEnvironment } from "../../data/copy-environment.ts"
import { copySmallFiles, hasOtherChanges, listDataFiles } from "../../data/data-files.ts"
import { type Database, type DatabaseCopy, type Extent, isExternal } from "../../data/engines/database.ts"
import { engines } from "../../data/engines/index.ts"
import { dataHomeOf, type Stores, variablesOf } from "../../data/find-databases.ts"
import { pathOf } from "../../data/services/programs.ts"
import type { ServerAccess } from "../throwaway/lend-artifact.ts"
import { type Launch, Runner } from "../throwaway/runner/runner.ts"

export type RunOptions = ServerAccess & {
  readonly app: AppName
  /** A throwaway folder. */
  readonly dir: string
  readonly stores: Stores
  readonly extentOf: (database: Database) => Extent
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
  /** The stores besides the copies that it used. */
  readonly gaps: readonly string[]
}

const sampleIntervalMs = 50
const outputBytes = 64 * 1024
/** A command that waits for a host on the network would otherwise use up its whole timeout. */
const maxIdle: Duration = 120_000

/** Runs `instance.run.start` in a throwaway environment, on copies of the databases and with the real secrets. */
export async function runOnCopies(instance: InstanceSpec, options: RunOptions): Promise<Run> {
  const { app, dir, stores, extentOf, signal } = options
  const addresses = addressesIn(variablesOf(instance))
  const hasRedis = addresses.otherServices.includes("redis") && pathOf("redis") !== undefined
  await using cleanup = new AsyncDisposableStack()
  const throwaway = cleanup.use(await openEnvironment(instance, stores, hasRedis ? ["redis"] : [], options))
  const home = join(dir, dataHomeOf(app, instance))
  await copySmallFiles(stores.files, home)
  const copies = new Map<string, DatabaseCopy>()
  for (const database of stores.databases)
    copies.set(database.name, cleanup.use(await database.copy(dir, extentOf(database), signal)))
  for (const [name, copy] of copies) await options.before?.(copy, name)
  const files = await listDataFiles(home)
  // A container is refused a data folder that it cannot write to. The folders above keep other users out.
  if (throwaway.isImage) for (const { kind, path } of files) if (kind === "folder") await chmod(path, 0o777)

  const redirected = addresses.redirect(new Map(stores.databases.flatMap((database) => [...database.copies])))
  const task = instance.run.compose
    ? groupTask(instance, redirected)
    : singleTask(instance, redirected, throwaway.variablesOf(stores.services))
  const runner = new Runner(throwaway.compute, options)
  const startedAt = performance.now()
  const { failure, locks } = await runAndSampleLocks(runner, task, [...copies.values()], options)
  const duration = Math.round(performance.now() - startedAt)
  await runner.stop(task.id, 0)

  const databases: DatabaseChange[] = []
  for (const [name, copy] of copies) {
    if (failure === undefined) await options.after?.(copy, name)
    const change = await copy.compare()
    if (failure === undefined) await options.compared?.(copy, change)
    databases.push(change)
  }
  const used = new Set(throwaway.connections().map(({ service }) => service))
  if (stores.databases.some(isExternal)) used.delete("postgresql")
  const empty = throwaway
    .called()
    .filter(({ name }) => !stores.databases.some(({ service }) => service === name))
  const gaps = [
    ...[...used].map((service) => `its effect on ${engines[service].title} was not tried`),
    ...empty.map(({ name }) => `its effect on the service ${name} was not tried`),
    ...(hasOtherChanges(files, await listDataFiles(home))
      ? ["it changes other files in the data folders, which were not examined"]
      : []),
  ]
  return {
    duration,
    databases,
    locks,
    failure,
    gaps,
    output: await runner.log(task.id, outputBytes),
  }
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
  let activeAt: number | undefined
  const sample = async (): Promise<string | undefined> => {
    const activities = await Promise.all(copies.map((copy) => copy.activity()))
    const now = performance.now()
    const held = new Map<string, number>()
    for (const { name, holder } of activities.flatMap(({ locks }) => locks)) {
      const since = heldSince.get(`${holder} ${name}`) ?? now
      held.set(`${holder} ${name}`, since)
      longest.set(name, Math.max(longest.get(name) ?? 0, Math.round(now - since)))
    }
    heldSince = held
    if (activeAt === undefined || activities.some(({ isActive }) => isActive)) activeAt = now
    return now - activeAt > maxIdle ? `did not use a database for ${formatDuration(maxIdle)}` : undefined
  }
  const failure = await runner.task(task, { timeout, watch: { every: sampleIntervalMs, sample } })
  return { failure, locks: Object.fromEntries(longest) }
}
