// Reads one service from a backup, while its server keeps running.
import { randomUUID } from "node:crypto"
import { statSync } from "node:fs"
import { mkdir, mkdtemp, rename } from "node:fs/promises"
import { join } from "node:path"
import type { DataProof } from "../../core/model/services.ts"
import { requireRoom, withinFreeSpace } from "../../lib/disk.ts"
import { deleteFolder } from "../services/delete-folder.ts"
import { type LocalService, offeredIn, type Storage, writeStorage } from "../services/records.ts"
import { contentOf, importDump } from "../services/transfer.ts"
import { outputOf, startTool } from "../tool.ts"
import { tarInContainer } from "./container-files.ts"
import type { Restic, Snapshot } from "./restic.ts"
import { type Manifest, manifestFile, stagedPath } from "./take.ts"

/** The data of one service in one backup. `path` is that of its file there. */
export type BackedUpService = {
  readonly backup: Snapshot
  readonly kind: "dump" | "files"
  readonly storage: Storage
  readonly path: string
}

/** Returns why the backup cannot be used for the service, as a clause, or else its data. */
export async function serviceInBackup(
  restic: Restic,
  backup: Snapshot,
  { record }: LocalService,
): Promise<BackedUpService | string> {
  const { app, spec, password } = record
  const staged = backup.paths.find((path) => path.endsWith(stagedPath)) ?? ""
  const manifest: Manifest = JSON.parse(
    await restic.contact("dump", "--no-lock", backup.id, join(staged, manifestFile)),
  )
  if (manifest.format !== 1) return "it has an unknown format; install the version that wrote it"
  const namesakes = manifest.services.filter(
    ({ record: one }) => one.app === app && one.spec.name === spec.name,
  )
  // A service keeps its random password when its region is renamed.
  const saved =
    namesakes.find((one) => one.record.password === password) ??
    namesakes.find((one) => one.record.spec.region === spec.region)
  if (!saved?.data || saved.data.kind === "deleted") return `it has no data of ${spec.name} in ${spec.region}`
  const { kind, storage } = saved.data
  if (storage.definition.engine !== spec.definition.engine) return `${spec.name} had another engine then`
  if (kind === "files" && storage.definition.engine)
    return `${spec.name} was stopped then, so it has files instead of a dump, which only immunity restore reads`
  if (kind === "files" && saved.record.password !== password)
    return `its files are those of another service of this name, which had another password`
  const file = `${spec.name}.${kind === "dump" ? "dump" : "tar"}`
  return { backup, kind, storage, path: join(staged, "services", app, saved.record.spec.region, file) }
}

/** Builds new storage from a backup, and offers it. A failure leaves nothing behind. */
export async function offerBackup(
  restic: Restic,
  { backup, kind, storage, path }: BackedUpService,
  service: LocalService,
  signal: AbortSignal,
): Promise<DataProof | undefined> {
  const work = await mkdtemp(join(service.home, `new-${process.pid}-`))
  await using _ = { [Symbol.asyncDispose]: () => deleteFolder(service, work) }
  const listed = await restic.run(["ls", "--no-lock", "--json", backup.id, path], signal)
  const { size = 0 } = JSON.parse(listed.trim().split("\n").at(-1) ?? "{}")
  // The file, the copy that the engine loads, the data and its indexes.
  requireRoom(work, (kind === "dump" ? 4 : 2) * size)
  // A pattern for the whole path would have to escape the name of the data folder.
  const include = `--include=${path.slice(path.lastIndexOf(stagedPath))}`
  await withinFreeSpace(work, signal, (limit) =>
    restic.run(["restore", "--no-lock", include, "--target", join(work, "files"), backup.id], limit),
  )
  const file = join(work, "files", path)
  if (statSync(file, { throwIfNoEntry: false })?.size !== size)
    throw new Error(`the backup lacks ${path}; choose another one with --backup`)
  const cause = { operation: "return", source: backup.name } as const
  if (kind === "files")
    return await offerFiles(service, { file, work, storage, cause }, signal).then(() => undefined)
  return await importDump(service, { dump: contentOf(file), origin: storage, cause, isOffered: true }, signal)
}

type Archive = {
  readonly file: string
  readonly work: string
  readonly storage: Storage
  readonly cause: Omit<DataProof, "at">
}

/** The files belong to the image that wrote them, so the storage keeps its definition. */
async function offerFiles(
  service: LocalService,
  { file, work, storage, cause }: Archive,
  signal: AbortSignal,
): Promise<void> {
  const folder = join(work, "storage")
  await mkdir(join(folder, "data"), { recursive: true, mode: 0o700 })
  await tarInContainer(service, "-x", { data: join(folder, "data"), copy: file }, signal)
  await outputOf(startTool(["sync", "-f", folder], { env: process.env, signal }))
  const { keptAs: _, ...saved } = storage
  await writeStorage(folder, { ...saved, id: randomUUID(), proof: { ...cause, at: Date.now() } })
  await rename(folder, offeredIn(service.home))
}
