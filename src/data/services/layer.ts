// An image without an engine may write outside its volumes, to the layer that is removed with its container. These
// files are saved beside the volumes, where a backup finds them, and are put into the next container.

import { createReadStream, existsSync } from "node:fs"
import { mkdir, open, readdir, rename, rm, writeFile } from "node:fs/promises"
import { join, posix } from "node:path"
import { listOf } from "../../core/model/format-numbers.ts"
import { declaringFile } from "../../core/model/services.ts"
import { readJson } from "../../lib/atomic-file.ts"
import { withinFreeSpace } from "../../lib/disk.ts"
import { ancestors, isWithin } from "../../lib/file-trees.ts"
import {
  contentsOf,
  isCode,
  type LayerChanges,
  possibleData,
} from "../../providers/compute/docker/layer-contents.ts"
import { withOwnTar } from "../../providers/containers/own-node.ts"
import { containerOf, containersOf } from "./containers.ts"
import type { StoredService } from "./runtime.ts"
import { volumeFolder } from "./volumes.ts"

/** The folder `into` of a container gets the contents of one archive. */
type Archive = { readonly into: string; readonly name: string }

const savedIn = ({ folder }: StoredService): string => join(folder, "data", "layer")
const listFile = "archives.json"

const volumesOf = ({ storage: { software } }: StoredService): readonly string[] =>
  software.kind === "image" ? software.volumes : []

/** The files and folders outside the volumes that may hold data. Undefined if no container has them. */
async function findInLayer(
  service: StoredService,
  nextVolumes: readonly string[],
  signal: AbortSignal,
): Promise<{ readonly paths: readonly string[]; readonly layer: LayerChanges } | undefined> {
  if (service.storage.definition.engine || existsSync(unfilledMark(service))) return undefined
  const found = await (await containersOf(service)).layer(containerOf(service), signal)
  if (found?.revision !== service.storage.id) return undefined
  const { changes, createdAt, factsOf } = found
  const mounted = [
    ...volumesOf(service),
    ...(service.storage.container?.mounts.flatMap(({ kind, target }) => (kind === "data" ? [] : target)) ??
      []),
  ]
  const layer = {
    changes,
    mounted,
    startedAt: createdAt,
    workingFolder: "/none",
    home: "/none",
    runtimeFolders: [],
  }
  // No archive may reach into a volume from above.
  const aboveVolumes = new Set([...mounted, ...nextVolumes].flatMap(ancestors))
  const added = new Set(
    changes.flatMap(({ path, what }) => (what === "added" && !aboveVolumes.has(path) ? path : [])),
  )
  const paths = new Set<string>()
  for (const { path, what } of possibleData(layer)) {
    const volume = nextVolumes.find((one) => isWithin(path, [one]))
    if (what === "added") paths.add([...ancestors(path), path].find((one) => added.has(one)) ?? path)
    else if (volume || !isCode(path)) {
      // The engine also lists a file whose owner has changed.
      const facts = await factsOf(path)
      if (facts && facts.kind !== "folder" && facts.modifiedAt >= createdAt - 1_000) paths.add(path)
    }
  }
  return { paths: [...paths], layer }
}

/** What the owner should know about a running service that keeps data outside its volumes. */
export async function layerWarning(service: StoredService, signal: AbortSignal): Promise<string | undefined> {
  const found = await findInLayer(service, [], signal)
  if (!found) return undefined
  const recognized = contentsOf(found.layer, new Map(), new Map()).data.map(({ path }) => path)
  // Beside a volume, other files are more likely to be generated settings.
  const paths = found.paths.filter(
    (path) =>
      volumesOf(service).length === 0 ||
      recognized.some((one) => isWithin(one, [path]) || isWithin(path, [one])),
  )
  return paths.length > 0
    ? `it has files in ${listOf(paths)}, outside its volumes, which are lost if Docker or Podman removes its container. Add their folder to its volumes in ${declaringFile(service.storage.definition)}; immunity services apply then moves them there`
    : undefined
}

/** Replaces the saved files with those of the present container, if there is one. `next` will get them. */
export async function saveLayer(service: StoredService, signal: AbortSignal, next = service): Promise<void> {
  const found = await findInLayer(service, volumesOf(next), signal)
  if (!found) return
  const saved = savedIn(service)
  const fresh = `${saved}.${process.pid}`
  const remove = (folder: string): Promise<void> => rm(folder, { recursive: true, force: true })
  await remove(fresh)
  await using _ = { [Symbol.asyncDispose]: () => remove(fresh) }
  await mkdir(fresh)
  // Podman writes to a volume only if the request names it.
  const groups = Map.groupBy(found.paths, (path) =>
    volumesOf(next).includes(path) ? path : posix.dirname(path),
  )
  const archives = await withinFreeSpace(fresh, signal, (limit) => pack(service, groups, fresh, limit))
  await writeFile(join(fresh, listFile), JSON.stringify(archives), { flush: true })
  // A volume that was once removed and is now declared again must not be mixed with newer files.
  for (const volume of volumesOf(next).filter((one) => !volumesOf(service).includes(one))) {
    const folder = volumeFolder(next, volume)
    if (
      !volumesOf(service).some((one) => volumeFolder(service, one) === folder) &&
      found.paths.some((path) => isWithin(path, [volume])) &&
      (await readdir(folder).catch(() => [])).length > 0
    )
      await rename(folder, `${folder}.before-${Date.now()}`)
  }
  await remove(saved)
  if (archives.length > 0) await rename(fresh, saved)
}

/** Writes one archive into `folder` for the paths below each folder of the container. */
async function pack(
  service: StoredService,
  groups: ReadonlyMap<string, readonly string[]>,
  folder: string,
  signal: AbortSignal,
): Promise<readonly Archive[]> {
  if (groups.size === 0) return []
  const containers = await containersOf(service)
  await using captured = await containers.capture(containerOf(service), signal)
  const archives: Archive[] = []
  for (const [into, paths] of groups) {
    const name = `${archives.length}.tar`
    await writeFile(join(folder, "paths"), paths.map((path) => `./${posix.relative(into, path)}\0`).join(""))
    // The file belongs to this user, even if the container has another.
    await writeFile(join(folder, name), "")
    const { command, mounts } = withOwnTar([
      ...["-cf", `/.saved/${name}`, "--numeric-owner"],
      ...["-C", into, "--null", "-T", "/.saved/paths"],
    ])
    const own = { source: folder, at: "/.saved", writable: true }
    const spec = { image: captured.image, entrypoint: command, user: "0:0", mounts: [...mounts, own] }
    const { code, output } = await containers.run(spec, signal)
    if (code !== 0) throw new Error(`its files in ${into} cannot be saved: ${output.split("\n")[0]}`)
    await using file = await open(join(folder, name))
    await file.sync()
    archives.push({ into, name })
  }
  return archives
}

/** Exists from before a container is created until it has the saved files. */
const unfilledMark = ({ folder }: StoredService): string => join(folder, "container-unfilled")

export const expectNewContainer = (service: StoredService): Promise<void> =>
  writeFile(unfilledMark(service), "")

/** Puts the saved files into a container that has never started. It can be repeated after a crash. */
export async function fillContainer(service: StoredService): Promise<void> {
  if (!existsSync(unfilledMark(service))) return
  const [containers, saved] = [await containersOf(service), savedIn(service)]
  for (const { into, name } of ((await readJson(join(saved, listFile))) ?? []) as readonly Archive[])
    await containers.unpack(containerOf(service), into, createReadStream(join(saved, name)))
  await rm(unfilledMark(service))
  await rm(saved, { recursive: true, force: true })
}
