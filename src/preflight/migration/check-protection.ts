import { join } from "node:path"
import pg from "pg"
import type { CheckContext } from "../../agent/jobs/data-jobs.ts"
import { sumOf } from "../../core/model/counts.ts"
import type { ProtectionGap } from "../../core/model/migration-trial.ts"
import type { ProtectionFindings } from "../../core/model/protection.ts"
import type { InstanceSpec } from "../../core/state/effects.ts"
import type { ProtectionCheck } from "../../core/state/protection.ts"
import { type Address, addressesIn } from "../../data/addresses.ts"
import { openEnvironment } from "../../data/copy-environment.ts"
import { liveServices } from "../../data/declared-databases.ts"
import { smallBytes } from "../../data/engines/database.ts"
import { connect } from "../../data/engines/postgresql/client.ts"
import { findStores, type Stores, variablesOf, whyNoDatabase } from "../../data/find-databases.ts"
import { oversized } from "../../data/snapshots/take.ts"
import { lackOfRoom, withinFreeSpace } from "../../lib/disk.ts"
import { errorText } from "../../lib/error-text.ts"
import { throwawayFolder } from "../throwaway/folder.ts"
import type { ServerAccess } from "../throwaway/lend-artifact.ts"
import { copyFiles, gapsOf, runOnCopies } from "./run-on-copies.ts"
import { requireRedirectable } from "./try-migration.ts"

type Context = CheckContext & ServerAccess
type InFolder = Context & { readonly dir: string }

/** Finds what would keep the next migration of an instance's databases from being protected. It changes nothing. */
export async function checkProtection(check: ProtectionCheck, context: Context): Promise<ProtectionFindings> {
  const addresses = [
    ...(await liveServices(check.instance, context)).flatMap(({ address }) => address ?? []),
    ...addressesIn(variablesOf(check.instance)).postgresql,
  ]
  const startTimes = (): Promise<readonly (string | undefined)[]> =>
    Promise.all(addresses.map((address) => startTimeOf(address, context.signal)))
  const before = await startTimes()
  await using cleanup = new AsyncDisposableStack()
  const stores = await findStores(check.instance, context, cleanup).catch((error: unknown): Stores => {
    context.signal.throwIfAborted()
    return { services: [], databases: [], problems: [errorText(error)], files: [], otherServices: [] }
  })
  const { gaps, hasRun } = await findGaps(check, stores, context)
  // One of several hosts may be down for good, which matters only if it has left a problem.
  const isDown = stores.problems.length > 0 && before.includes(undefined)
  return {
    ...{ gaps, hasRun },
    databases: stores.databases.map(({ engine, name, location }) => ({ engine, name, location })),
    isUnreachable: gaps.length > 0 && (isDown || String(await startTimes()) !== String(before)),
  }
}

/** Each step runs only if the cheaper ones before it have found the data to be copyable. */
async function findGaps(
  { instance, maxSize, command, saves }: ProtectionCheck,
  stores: Stores,
  context: Context,
): Promise<Pick<ProtectionFindings, "gaps" | "hasRun">> {
  const { copiesIn, signal } = context
  const { databases, problems } = stores
  const bytes = sumOf(databases, (one) => one.bytes)
  const gaps: ProtectionGap[] = [
    ...(databases.length === 0 ? [whyNoDatabase(stores) ?? ""] : problems),
    ...oversized(databases, maxSize),
    ...[lackOfRoom(copiesIn, bytes) ?? []].flat(),
  ].map((because) => ({ lacks: "copy", because }))
  const attempt = async (lacks: ProtectionGap["lacks"], step: () => Promise<void>): Promise<void> => {
    await step().catch((error: unknown) => gaps.push({ lacks, because: errorText(error) }))
    signal.throwIfAborted()
  }
  const canCopy = (): boolean => gaps.every(({ lacks }) => lacks === "restore")
  const inFolder = async (step: (context: InFolder) => Promise<void>): Promise<void> => {
    await using folder = throwawayFolder(copiesIn)
    await withinFreeSpace(copiesIn, signal, (limit) => step({ ...context, dir: folder.dir, signal: limit }))
  }

  for (const database of databases) {
    await attempt("copy", () => database.checkSnapshot(signal))
    await attempt("restore", () => database.checkRestore(signal))
  }
  if (canCopy()) await attempt("trial", () => inFolder((inside) => copySchemas(instance, stores, inside)))
  if (!canCopy() || !(saves || command)) return { gaps, hasRun: false }
  if (saves) await attempt("copy", () => inFolder((inside) => saveAll(stores, inside)))
  if (command && canCopy())
    await attempt("trial", () => inFolder((inside) => runCommand(instance, command, stores, inside)))
  return { gaps, hasRun: true }
}

/** Prepares a trial, with the small tables only, and runs no command. */
async function copySchemas(instance: InstanceSpec, stores: Stores, context: InFolder): Promise<void> {
  requireRedirectable(instance, stores)
  const onServers = stores.databases.filter(({ engine }) => engine === "postgresql")
  await using opened = new AsyncDisposableStack()
  opened.use(await openEnvironment(instance, stores, [], context))
  for (const database of onServers) opened.use(await database.copy(context.dir, "schema", context.signal))
}

/** Writes the files of a snapshot, which are removed with the folder. */
async function saveAll({ databases }: Stores, { dir, signal }: InFolder): Promise<void> {
  for (const [at, database] of databases.entries()) await database.save(join(dir, String(at)), signal)
}

/** The command has succeeded on the real data, so a failure here is that of the environment. */
async function runCommand(
  instance: InstanceSpec,
  { timeout, ...release }: NonNullable<ProtectionCheck["command"]>,
  stores: Stores,
  context: InFolder,
): Promise<void> {
  const files = await copyFiles(instance, stores, context)
  const run = await runOnCopies(
    { ...instance, ...release },
    {
      ...context,
      stores,
      files,
      timeout,
      extentOf: ({ bytes }) => (bytes > smallBytes ? "schema" : "whole"),
    },
  )
  if (run.failure !== undefined)
    throw new Error(
      `the release command fails in the throwaway environment, which has no network (${[run.failure, ...gapsOf(run)].join("; ")}); move the steps that need the network to the build or to a hook`,
    )
}

/** The classes of SQLSTATE for a lost connection, a lack of connections, and a start or a shutdown. */
const passingError = /^(08|53|57)/

/** Undefined if the server is down. A lasting refusal, such as of a password, is a response too. */
async function startTimeOf(address: Address, signal: AbortSignal): Promise<string | undefined> {
  try {
    await using session = await connect(address, signal)
    return String(await session.values("SELECT extract(epoch FROM pg_postmaster_start_time())::text"))
  } catch (error) {
    signal.throwIfAborted()
    return error instanceof pg.DatabaseError && !passingError.test(error.code ?? "") ? "refused" : undefined
  }
}
