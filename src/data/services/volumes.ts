import { readdir } from "node:fs/promises"
import { join } from "node:path"
import { listOf } from "../../core/model/format-numbers.ts"
import { declaringFile, describeService, noVolume } from "../../core/model/services.ts"
import { shellQuoted } from "../../core/model/shell.ts"
import { isWithin } from "../../lib/file-trees.ts"
import type { Software } from "./records.ts"
import type { StoredService } from "./runtime.ts"

/** The name of a volume's folder in the storage. A volume that was moved keeps its first one. */
export const volumeName = (software: Software, volume: string): string =>
  encodeURIComponent((software.kind === "image" ? software.storedAs?.[volume] : undefined) ?? volume)

export const volumeFolder = ({ folder, storage }: StoredService, volume: string): string =>
  join(folder, "data", volumeName(storage.software, volume))

/**
 * Gives the volumes of new software the folders of the present one. Throws if a volume with data would be left behind,
 * unless an administrator has said where it goes.
 */
export async function withPresentVolumes(service: StoredService, next: Software): Promise<Software> {
  const { software: present } = service.storage
  const { app, spec } = service.record
  if (present.kind !== "image" || next.kind !== "image") return next
  const moves = spec.volumeMoves ?? {}
  const coming = next.volumes.filter((volume) => !present.volumes.includes(volume))
  const storedAs = new Map<string, string>()
  const lost: string[] = []
  for (const volume of present.volumes) {
    const target = next.volumes.includes(volume) ? volume : moves[volume]
    const isTaken =
      target === volume || (target !== undefined && coming.includes(target) && !storedAs.has(target))
    if (isTaken) storedAs.set(target, present.storedAs?.[volume] ?? volume)
    else if (target !== noVolume && (await hasFiles(volumeFolder(service, volume)))) lost.push(volume)
  }
  const empty = coming.filter((volume) => !storedAs.has(volume))
  if (lost.length > 0) {
    const apply = `immunity services apply ${app} ${spec.name} --region ${spec.region} --move`
    throw new Error(
      `${describeService(spec.definition)} would no longer see the data in the volume ${listOf(lost)}${empty.length > 0 ? `, and would begin with an empty ${listOf(empty)}` : ""}. ${adviceFor(lost, empty, apply, declaringFile(spec.definition))}`,
    )
  }
  // A new volume must not share the folder of one that has moved away from its path.
  for (const volume of empty)
    for (let n = 2, name = volume; !storedAs.has(volume); name = `${n++}${volume}`)
      if (![...storedAs.values()].includes(name)) storedAs.set(volume, name)
  const moved = [...storedAs].filter(([volume, name]) => volume !== name)
  return moved.length > 0 ? { ...next, storedAs: Object.fromEntries(moved) } : next
}

/** A folder that this user cannot read may have files. */
const hasFiles = (folder: string): Promise<boolean> =>
  readdir(folder).then(
    (names) => names.length > 0,
    (error: NodeJS.ErrnoException) => error.code !== "ENOENT",
  )

function adviceFor(lost: readonly string[], empty: readonly string[], apply: string, file: string): string {
  const to = (target: string): string =>
    `${apply} ${shellQuoted(lost.map((one) => `${one}=${target}`).join(","))}`
  const [from = "", target = ""] = [lost[0], empty[0]]
  const isRenamed =
    lost.length === 1 && empty.length === 1 && !isWithin(from, [target]) && !isWithin(target, [from])
  const keep = isRenamed
    ? `To carry the data over, run: ${to(target)}`
    : `To keep it at its path, add that to the service's volumes in ${file}, and check that the image still reads it there`
  return `${keep}. To leave it unused on the server, run: ${to(noVolume)}`
}
