import { chmod } from "node:fs/promises"
import { join } from "node:path"
import type { BackupGap, RestoredPart } from "../../core/model/backups.ts"
import type { Application } from "../../core/state/application.ts"
import { agentFolderMode, makeFolder } from "../../installation/folders.ts"
import { readJson } from "../../lib/atomic-file.ts"
import { discard } from "../../lib/file-trees.ts"
import { deleteFolder } from "../services/delete-folder.ts"
import type { ServiceServer } from "../services/records.ts"
import { restoreArtifacts } from "./artifacts.ts"
import { restoreFolders } from "./data-folders.ts"
import type { Transfer } from "./parts.ts"
import type { Snapshot } from "./restic.ts"
import type { BackupServer } from "./server.ts"
import { restoreServices } from "./services.ts"
import { restoreState } from "./state.ts"
import { type Manifest, manifestFile, stagedPath } from "./take.ts"

/** `root`: the new data folder. `gaps`: what the backup has, but could not be restored. */
export type Rebuilt = {
  readonly root: string
  readonly manifest: Manifest
  readonly apps: readonly Application[]
  readonly parts: readonly RestoredPart[]
  readonly gaps: readonly BackupGap[]
}

type Options = Pick<BackupServer, "restic" | "engine" | "report" | "signal"> & { readonly isTest: boolean }

/** Builds a server's data folder below `dir`, which is a real path. Tests and real restores both do exactly this. */
export async function rebuild(
  snapshot: Snapshot,
  dir: string,
  { restic, engine, report, signal, isTest }: Options,
): Promise<Rebuilt> {
  const [files, root] = [join(dir, "files"), join(dir, "server")]
  report({ step: `downloading backup ${snapshot.name}` })
  await restic.download(snapshot.id, files, signal)
  const staged = join(files, snapshot.paths.find((path) => path.endsWith(stagedPath)) ?? "")
  const manifest = (await readJson(join(staged, manifestFile))) as Manifest | undefined
  if (manifest?.format !== 1)
    throw new Error(`backup ${snapshot.name} has an unknown format; install the version that wrote it`)
  const transfer: Transfer = {
    ...{ agentDir: join(root, "agent"), engine, staged, gaps: [], signal },
    begin: (app, label) => report({ app, step: `restoring ${label}` }),
  }
  makeFolder(transfer.agentDir, agentFolderMode())
  makeFolder(join(transfer.agentDir, "artifacts"), 0o700)
  const apps = manifest.joinedAs ? [] : await restoreState(transfer)
  const databases = await restoreFolders(transfer, manifest.folders, files)
  if (!isTest) await chmod(join(transfer.agentDir, "data"), 0o711)
  await restoreArtifacts(transfer, manifest.artifacts, restic, isTest)
  const services = await restoreServices(transfer, manifest.services, snapshot.name, manifest.artifacts)
  return { root, manifest, apps, parts: [...services, ...databases], gaps: transfer.gaps }
}

/** Such a folder has read-only artifacts, and may have the files of containers. */
export const removeRebuilt = (server: ServiceServer, folder: string): Promise<void> =>
  discard(folder).catch(() => deleteFolder(server, folder))
