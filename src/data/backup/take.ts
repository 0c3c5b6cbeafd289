import { mkdir, realpath, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { type BackupGap, gapsOf } from "../../core/model/backups.ts"
import type { AppName } from "../../core/model/ids.ts"
import type { Instant } from "../../core/model/time.ts"
import { computeFlags } from "../../installation/compute-choice.ts"
import { withinFreeSpace } from "../../lib/disk.ts"
import { discard, isWithin } from "../../lib/file-trees.ts"
import { type SavedArtifact, saveArtifacts } from "./artifacts.ts"
import { replacedFiles, type SavedFolder, saveFolders } from "./data-folders.ts"
import { controlPlaneInventory, type Inventory, joinedInventory } from "./inventory.ts"
import type { Transfer } from "./parts.ts"
import { percentOf } from "./progress.ts"
import type { StoredRelease } from "./restic.ts"
import type { BackupServer } from "./server.ts"
import { type SavedService, saveServices } from "./services.ts"
import { type BackupSettings, backupFolder, readCompute } from "./settings.ts"

/** Describes a backup from inside. Every later version must be able to read it. */
export type Manifest = Pick<BackupSettings, "every" | "verifyEvery" | "verifyScope" | "keep" | "joinedAs"> & {
  readonly format: 1
  readonly at: Instant
  readonly computeFlags: readonly string[]
  readonly hasSharedStore: boolean
  readonly services: readonly SavedService[]
  readonly folders: readonly SavedFolder[]
  readonly artifacts: readonly SavedArtifact[]
  readonly gaps: readonly BackupGap[]
}

export const manifestFile = "manifest.json"
export const stagedPath = "work/staged"

/** `contents`: the production data of each application that has no gap. */
export type Taken = {
  readonly gaps: readonly BackupGap[]
  readonly contents: ReadonlyMap<AppName, readonly string[]>
}

/** `damage`: what a repair has left, on which the new backup may rely. */
export type Destination =
  | { readonly state: "intact"; readonly releases: readonly StoredRelease[] }
  | { readonly state: "repaired"; readonly damage: readonly BackupGap[] }

/** Takes one backup, and marks it as complete if it has no gaps. Undefined: the server has no applications. */
export async function takeBackup(
  backupServer: BackupServer,
  at: Instant,
  destination: Destination,
): Promise<Taken | undefined> {
  const { agentDir, engine, settings, restic, report, signal } = backupServer
  const isRepaired = destination.state === "repaired"
  const staged = join(await realpath(backupFolder(agentDir)), stagedPath)
  const clear = (): Promise<void> => discard(join(staged, ".."))
  await clear()
  await using _ = { [Symbol.asyncDispose]: clear }
  await mkdir(staged, { recursive: true, mode: 0o700 })
  const gaps: BackupGap[] = []
  const transfer: Transfer = {
    ...{ agentDir, engine, staged, gaps, signal },
    begin: (app, label) => report({ app, step: `saving ${label}` }),
  }
  const { joinedAs } = settings
  const { apps, artifacts, hasSharedStore } = await (joinedAs
    ? joinedInventory(agentDir)
    : controlPlaneInventory(transfer, settings))
  if (apps.length === 0) return undefined
  const { every, verifyEvery, verifyScope, keep, server } = settings
  // Releases never change, so their upload must not come between a dump and the files that its rows name.
  const saved = await saveArtifacts(transfer, artifacts, isRepaired ? [] : destination.releases, backupServer)
  const manifest: Manifest = {
    ...{ format: 1, at, every, verifyEvery, verifyScope, keep, gaps, hasSharedStore, joinedAs },
    computeFlags: computeFlags(await readCompute(agentDir)),
    // Databases come before files, so that every upload that a row names is in the backup.
    services: await saveServices(transfer),
    folders: await saveFolders(
      transfer,
      apps.map(({ app }) => app),
    ),
    artifacts: saved,
  }
  await writeFile(join(staged, manifestFile), JSON.stringify(manifest))
  const name = `${new Date(at).toISOString().slice(0, 19).replace(/[-:]/g, "").replace("T", "-")}-${server.slice(-3)}`
  const live = [...new Set(manifest.folders.map(({ path }) => path))].filter(
    (path) => !isWithin(path, [staged]),
  )
  const selection = {
    ...{ own: staged, live, excluded: manifest.folders.flatMap(replacedFiles) },
    ...{ releases: [...new Set(saved.map(({ digest }) => digest))], isForced: isRepaired },
  }
  report({ step: "uploading" })
  const unread = await withinFreeSpace(staged, signal, (limit) =>
    restic.save(
      { name, server },
      selection,
      (share) => report({ step: `uploading, ${percentOf(share)}` }),
      limit,
    ),
  )
  for (const [folder, [path]] of Map.groupBy(unread, (one) =>
    manifest.folders.find(({ path }) => isWithin(one, [path])),
  ))
    gaps.push({ app: folder?.app, problem: `${path} cannot be read; check its permissions` })
  if (isRepaired) gaps.push(...destination.damage)
  if (gaps.length === 0) await restic.tag(name, "complete", signal)
  // The status of a removed application announces nothing.
  const present = apps.filter(({ isRemoved }) => !isRemoved)
  return {
    gaps: gaps.map((gap) =>
      present.some(({ app }) => app === gap.app) || !gap.app
        ? gap
        : { problem: `a removed application: ${gap.problem}` },
    ),
    contents: new Map(
      present
        .filter(({ app }) => gapsOf(app, gaps).length === 0)
        .map((app) => [app.app, contentsOf(app, manifest)]),
    ),
  }
}

function contentsOf(
  application: Inventory["apps"][number],
  { services, folders }: Manifest,
): readonly string[] {
  const isOwn = (app: AppName, region: string): boolean =>
    app === application.app && (application.production?.includes(region) ?? true)
  const names = services.flatMap(({ record: { app, spec }, data }) => {
    if (!data || data.kind === "deleted" || !isOwn(app, spec.region)) return []
    return data.kind === "files" && spec.state === "running"
      ? `${spec.name} as files copied while in use`
      : spec.name
  })
  return [
    ...new Set(names),
    ...(folders.some(({ app, region }) => isOwn(app, region)) ? ["data folders"] : []),
  ]
}
