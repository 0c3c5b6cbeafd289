import type { DataJobContext } from "../../agent/data-jobs.ts"
import { sumOf } from "../../core/model/counts.ts"
import type { ProtectionGap } from "../../core/model/migration-trial.ts"
import type { InstanceSpec } from "../../core/state/effects.ts"
import { errorText } from "../../lib/error-text.ts"
import { throwawayFolder } from "../throwaway/folder.ts"
import type { ServerAccess } from "../throwaway/lend-artifact.ts"
import { lackOfRoom, withinFreeSpace } from "./disk.ts"
import { findStores, type Stores, whyNoDatabase } from "./find-databases.ts"
import { openEnvironment } from "./run-on-copies.ts"
import { oversized } from "./snapshots.ts"
import { requireRedirectable } from "./try-migration.ts"

type Context = Omit<DataJobContext, "replay" | "report"> & ServerAccess

/** Finds what would keep the next migration of an instance's databases from being protected. It changes nothing. */
export async function checkProtection(
  instance: InstanceSpec,
  maxSize: number,
  context: Context,
): Promise<readonly ProtectionGap[]> {
  const { copiesIn, signal } = context
  const stores = await findStores(instance, context)
  const { databases, problems } = stores
  const bytes = sumOf(databases, (one) => one.bytes)
  const failures = async (check: () => Promise<void>): Promise<readonly string[]> => {
    const failure = await check().then(() => [], errorText)
    signal.throwIfAborted()
    return [failure].flat()
  }
  const uncopied = [
    ...(databases.length === 0 ? [whyNoDatabase(stores) ?? ""] : problems),
    ...oversized(databases, maxSize),
    ...[lackOfRoom(copiesIn, bytes) ?? []].flat(),
  ]
  const unrestorable: string[] = []
  for (const database of databases) {
    uncopied.push(...(await failures(() => database.checkSnapshot(signal))))
    unrestorable.push(...(await failures(() => database.checkRestore(signal))))
  }
  const untried = uncopied.length > 0 ? [] : await failures(() => copySchemas(instance, stores, context))
  return [
    ...uncopied.map((because) => ({ lacks: "copy", because }) as const),
    ...untried.map((because) => ({ lacks: "trial", because }) as const),
    ...unrestorable.map((because) => ({ lacks: "restore", because }) as const),
  ]
}

/** Prepares a trial, with the small tables only, and runs no command. */
async function copySchemas(instance: InstanceSpec, stores: Stores, context: Context): Promise<void> {
  requireRedirectable(instance, stores)
  const onServers = stores.databases.filter(({ engine }) => engine === "postgresql")
  await using folder = throwawayFolder(context.copiesIn)
  await using opened = new AsyncDisposableStack()
  opened.use(
    await openEnvironment(instance, onServers.length > 0 ? ["postgresql"] : [], {
      ...context,
      dir: folder.dir,
    }),
  )
  await withinFreeSpace(context.copiesIn, context.signal, async (limit) => {
    for (const database of onServers) opened.use(await database.copy(folder.dir, "schema", limit))
  })
}
