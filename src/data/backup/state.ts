// Immunity's own state: the store, and the files with secrets, users and certificates.

import { existsSync, readFileSync, realpathSync } from "node:fs"
import { cp, rm } from "node:fs/promises"
import { dirname, join } from "node:path"
import { evolve } from "../../core/evolve.ts"
import type { Application } from "../../core/state/application.ts"
import { emptyApplication } from "../../core/state/empty-application.ts"
import { linesOf, storeAt } from "../../installation/backup.ts"
import { type Folders, foldersIn } from "../../installation/folders.ts"
import type { Locations } from "../../installation/locations.ts"
import { withinFreeSpace } from "../../lib/disk.ts"
import { configPurpose } from "../../ports/sealer.ts"
import { systemClock } from "../../providers/clock/system.ts"
import { aesSealer } from "../../providers/sealer/index.ts"
import { openStore, type Store } from "../../store/store.ts"
import { runSqlite } from "../engines/sqlite/database.ts"
import { type Transfer, tryPart, writeGently } from "./parts.ts"

const storeFile = "store.backup"
/** The joined servers are in a live database, of which a plain copy could be torn. */
const registryFile = "servers.db"

/** By their names in a backup. Routing tables and the agent's records describe processes, which do not survive. */
const filesOf = (folders: Folders): Readonly<Record<string, string>> => ({
  "secrets-key": folders.secretsKey,
  token: folders.token,
  "push-token": folders.pushToken,
  "webhook-secret": folders.webhookSecret,
  "access.json": folders.access,
  "private-when-exposed": join(folders.root, "private-when-exposed"),
  webhooks: folders.webhooks,
  forges: folders.gitHosts,
  "metric-keys": folders.metricKeys,
  servers: folders.servers,
  certificates: join(folders.router, "certificates"),
  "router.json": join(folders.router, "settings.json"),
  "haproxy.json": join(folders.router, "haproxy", "settings.json"),
  "node-versions.json": join(folders.agent, "node-versions.json"),
})

/** Returns the applications. They are read last, so that they have every release of the saved store. */
export async function saveState(
  { staged, signal }: Transfer,
  from: Locations,
  db: string | undefined,
): Promise<readonly Application[]> {
  if (from.hasSharedStore && db === undefined)
    throw new Error("the store is in PostgreSQL; run immunity backup set again, with its URL in IMMUNITY_DB")
  if (!from.hasSharedStore && !existsSync(from.store)) return []
  const store = await (from.hasSharedStore && db
    ? storeAt({ dir: from.root, db }, true)
    : openStore({ path: from.store, clock: systemClock, readOnly: true }))
  try {
    await withinFreeSpace(staged, signal, (limit) =>
      writeGently(join(staged, storeFile), store.backup(), limit),
    )
    for (const [name, path] of Object.entries(filesOf(from))) await copy(path, join(staged, "settings", name))
    if (existsSync(join(from.servers, registryFile))) {
      const file = join(staged, "settings", "servers", registryFile)
      for (const suffix of ["", "-wal", "-shm"]) await rm(file + suffix, { force: true })
      await runSqlite("copy", signal, realpathSync(join(from.servers, registryFile)), file, "whole")
    }
    return await applicationsIn(store)
  } finally {
    await store.close()
  }
}

/** Also proves that the restored key opens every secret. */
export async function restoreState(transfer: Transfer): Promise<readonly Application[]> {
  const { staged, agentDir } = transfer
  const into = foldersIn(dirname(agentDir))
  for (const [name, path] of Object.entries(filesOf(into))) await copy(join(staged, "settings", name), path)
  const sealer = aesSealer({ whose: "the backup", key: () => readFileSync(into.secretsKey, "utf8").trim() })
  const store = await openStore({ path: into.store, clock: systemClock })
  try {
    await store.restore(linesOf(join(staged, storeFile)))
    const apps = await applicationsIn(store)
    for (const {
      app,
      configuration: { common, regions },
    } of apps.filter(isBackedUp))
      await tryPart(transfer, app, "secrets", async () => {
        for (const [key, value] of [common, ...Object.values(regions)].flatMap((values) =>
          Object.entries(values),
        ))
          if ("sealed" in value) sealer.open(value.sealed, configPurpose(app, key))
      })
    return apps
  } finally {
    await store.close()
    for (const suffix of [".lock", ".ballast"]) await rm(into.store + suffix, { force: true })
  }
}

export const isBackedUp = ({ source, removed }: Application): boolean => !source.preview && !removed

async function copy(from: string, to: string): Promise<void> {
  await cp(from, to, { recursive: true, dereference: true, filter: (path) => existsSync(path) })
}

async function applicationsIn({ journal }: Store): Promise<readonly Application[]> {
  const apps: Application[] = []
  for (const app of await journal.streams())
    apps.push((await journal.read(app, 0)).reduce(evolve, emptyApplication(app)))
  return apps
}
