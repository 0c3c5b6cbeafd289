import { fchmodSync, fchownSync, type Stats } from "node:fs"
import { chmod, cp, lchown, lstat, mkdir, readdir, rename, rm, stat } from "node:fs/promises"
import { basename, join, posix } from "node:path"
import { setTimeout } from "node:timers/promises"
import { dataFolderName, writableRoot } from "../../core/model/data-folder.ts"
import type { AppName, RegionName } from "../../core/model/ids.ts"
import type { RunPolicy } from "../../core/model/policy.ts"
import { discard, isWithin } from "../../lib/file-trees.ts"
import { SerialQueue } from "../../lib/serial-queue.ts"
import { containerUid, type DataLink, type DataVolume } from "../../ports/containers.ts"
import { claimAccount } from "./account-claims.ts"
import { type Repair, repairTree } from "./data-ownership.ts"
import { hiddenOutput, recordSeed, shipsFiles } from "./hidden-output.ts"
import { linkInside } from "./inner-folders.ts"
import { placeIn, replaceWithLink } from "./instance-folders.ts"
import { idsInUse } from "./machine-inspection.ts"
import { refuseOverlap } from "./overlapping-data.ts"

/** How long a start waits for the routine ownership check of a large folder, which then continues behind it. */
const longestRepairMs = 1_000

/** Ids that distributions leave free, above those of instances; each is a region's user and group. */
const first = 61_101
const count = 83

/** `copyOut` copies a folder of the image to a new path, or does nothing if the image lacks it. */
type ImageFiles = {
  readonly id: string
  readonly workingFolder: string
  /** For an ordinary image: its user, and the folders that only VOLUME names. */
  readonly ordinary?: { readonly uid: number | undefined; readonly volumes: readonly string[] } | undefined
  /** Each data file gets a folder of its own. `seed` copies the image's file, if any, into a new folder. */
  readonly files?: readonly (DataLink & { readonly seed: (into: string) => Promise<unknown> })[] | undefined
  readonly copyOut: (at: string, into: string) => Promise<unknown>
  /** The warning for a file of the image that a data folder hides. */
  readonly describeHidden?: ((folder: string, file: string) => string) | undefined
}

/** By path: the path after which its data folder is named. The control plane has decided that, so it is not checked. */
type StoredAs = NonNullable<RunPolicy["storedAs"]>

/** A group of processes, or the user with which an engine runs containers. */
type Writers =
  | { readonly group: number | undefined }
  | { readonly containerUser: number; readonly isOrdinary: boolean }

/** `folder` as it was written, `kept` on this machine, and `at` in the container. */
type Place = {
  readonly folder: string
  readonly kept: string
  readonly at: string
  /** For the folder of a data file. */
  readonly seed?: (into: string) => Promise<unknown>
}

/**
 * An application's folders that outlive its instances; all instances of a region on this server share them,
 * and run as the user that owns them.
 */
export class DataFolders {
  readonly #root: string
  /** One start at a time: two that create the same folder would each write to their own copy. */
  readonly #queue = new SerialQueue()

  readonly #repairs = new Map<string, Promise<void>>()
  /** The warnings for the last image of each folder, since copying files out of an image is slow. */
  readonly #checked = new Map<string, { readonly image: string; readonly warnings: readonly string[] }>()

  constructor(root: string) {
    this.#root = root
  }

  /**
   * Links the data folders into an instance's copy of the artifact; `owner` is the user and group to run as.
   * `otherWriters`: users of running instances, which keep access to their files through the group.
   */
  prepare(
    app: AppName,
    region: RegionName,
    folders: readonly string[],
    into: string,
    hasGroups: boolean,
    otherWriters: ReadonlySet<number> = new Set(),
    storedAs: StoredAs = {},
  ): Promise<{ readonly owner: number | undefined; readonly warnings: readonly string[] }> {
    return this.#queue.run(async () => {
      const home = join(this.#root, app, region)
      await mkdir(home, { recursive: true, mode: 0o711 })
      // Instances must traverse this folder, which containers left closed.
      const { mode } = await stat(home)
      if ((mode & 0o011) !== 0o011) await chmod(home, (mode & 0o777) | 0o011)
      const group = hasGroups ? await this.#groupOf(home) : undefined
      const warnings: string[] = []
      const keptAt = (folder: string): string =>
        join(home, dataFolderName(ownValue(storedAs, folder) ?? folder))
      const isNamed = (folder: string): boolean => Object.hasOwn(storedAs, folder)
      const ordered = Object.keys(storedAs).length > 0 ? folders.toSorted() : folders
      for (const [at, folder] of ordered.entries()) {
        const kept = keptAt(folder)
        // The folder around it is a link by now, and holds it.
        const outer = ordered.slice(0, at).findLast((one) => isWithin(folder, [one]))
        if (outer !== undefined && isNamed(folder)) {
          await keep(kept, { group }, async () => undefined)
          await linkInside(keptAt(outer), posix.relative(outer, folder), kept, group)
        } else if (outer === undefined) {
          const place = placeIn(into, folder, "run.data")
          if (!isNamed(folder)) await refuseOverlap(kept, [basename(kept)], folders.map(keptAt))
          await keep(kept, { group }, async (fresh) => {
            if (await isThere(place)) await cp(place, fresh, { recursive: true })
            // The release may ship a folder at the path of an inner one, which has its own data.
            for (const inner of ordered.filter((one) => isNamed(one) && one.startsWith(`${folder}/`)))
              if (await isThere(join(fresh, posix.relative(folder, inner))))
                await discard(placeIn(fresh, posix.relative(folder, inner), "run.data"))
            await recordSeed(kept, place)
          })
          warnings.push(...(await hiddenOutput(folder, kept, place)))
          await replaceWithLink(place, kept)
        }
        if (group !== undefined) await this.#repair(kept, ownedBy(group, otherWriters))
      }
      return { owner: group, warnings }
    })
  }

  /**
   * The data folders for a container, as mounts below the image's working folder.
   */
  open(
    app: AppName,
    region: RegionName,
    folders: readonly string[],
    image: ImageFiles,
    storedAs: StoredAs = {},
  ): Promise<{ readonly mounts: readonly DataVolume[]; readonly warnings: readonly string[] }> {
    return this.#queue.run(async () => {
      const home = join(this.#root, app, region)
      const places = await Promise.all([
        ...folders.map((folder) => placeOf(folder, home, image, ownValue(storedAs, folder))),
        ...(image.files ?? []).map(({ at, to, seed }) => ({
          folder: at,
          kept: join(home, dataFolderName(ownValue(storedAs, at) ?? at)),
          at: posix.dirname(to),
          seed,
        })),
      ])
      // An application with a folder here counts as having data to back up.
      await mkdir(places.length > 0 ? home : this.#root, { recursive: true, mode: 0o711 })
      const writers = writersOf(image)
      // Checked first, because processes that still use a folder need to traverse `home`.
      for (const { folder, kept } of places) {
        const listed = places.map((place) => place.kept)
        if (!Object.hasOwn(storedAs, folder)) await refuseOverlap(kept, namesOf(folder, image), listed)
        const found = await lstat(kept).catch(() => undefined)
        if (found) refuseOthers(kept, found, writers)
      }
      // The container's user does not exist on this machine, so this folder keeps other users out.
      if (places.length > 0) await chmod(home, 0o700)
      for (const place of places) {
        await this.#fill(place, image)
        const repair = image.ordinary ? openTo(image.ordinary.uid) : openToContainers
        if (repair) await this.#repair(place.kept, repair)
      }
      return {
        mounts: places.map(({ kept, at }) => ({ kept: posix.join(app, region, basename(kept)), at })),
        warnings: places.flatMap(({ kept }) => this.#checked.get(kept)?.warnings ?? []),
      }
    })
  }

  /** Creates a missing data folder from the image, and notes which files of a new image it hides. */
  async #fill({ folder, kept, at, seed }: Place, image: ImageFiles): Promise<void> {
    // A database that the Dockerfile creates differs in every image, which is no reason for a warning.
    if (seed) return keep(kept, writersOf(image), seed)
    const copyOut = async (into: string): Promise<void> => {
      await image.copyOut(at, into)
      const isImplicit = image.ordinary?.volumes.includes(folder) && isWithin(image.workingFolder, [at])
      if (isImplicit && (await shipsFiles(into)))
        throw new Error(
          `VOLUME ${at} holds the application's own files, so later releases would keep running the first one's. Remove that line, or add run: { writable: ${at} } for a fresh copy in each instance`,
        )
    }
    await keep(kept, writersOf(image), async (fresh) => {
      await copyOut(fresh)
      await recordSeed(kept, fresh)
      this.#checked.set(kept, { image: image.id, warnings: [] })
    })
    if (this.#checked.get(kept)?.image === image.id) return
    const shipped = `${kept}+shipped`
    await discard(shipped)
    await copyOut(shipped)
    this.#checked.set(kept, {
      image: image.id,
      warnings: await hiddenOutput(folder, kept, shipped, image.describeHidden),
    })
    await discard(shipped)
  }

  /** Private copies of an image's folders for one container, as mounts. */
  openWritable(
    instance: string,
    folders: readonly string[],
    image: ImageFiles,
  ): Promise<readonly DataVolume[]> {
    return this.#queue.run(async () => {
      const mounts = folders.map((folder, index) => ({
        kept: posix.join(writableRoot, instance, String(index)),
        at: posix.resolve("/", image.workingFolder, folder),
      }))
      await mkdir(this.#root, { recursive: true, mode: 0o711 })
      for (const { kept, at } of mounts) {
        await mkdir(join(this.#root, writableRoot, instance), { recursive: true, mode: 0o700 })
        await keep(join(this.#root, kept), writersOf(image), (fresh) => image.copyOut(at, fresh))
      }
      return mounts
    })
  }

  async removeWritable(instance: string): Promise<void> {
    await discard(join(this.#root, writableRoot, instance)).catch((error: NodeJS.ErrnoException) => {
      // Only root can empty folders that the container's user created; that must not block the rollout.
      if (error.code !== "EACCES" && error.code !== "EPERM") throw error
    })
  }

  /** The top folder is repaired last, so a first repair is awaited in full even after an interruption. */
  async #repair(folder: string, repair: Repair): Promise<void> {
    const top = await lstat(folder).catch(() => undefined)
    if (!top || this.#repairs.has(folder)) return
    const done = repairTree(folder, repair).finally(() => this.#repairs.delete(folder))
    this.#repairs.set(folder, done)
    await (repair.isNeeded(top)
      ? done
      : Promise.race([done, setTimeout(longestRepairMs, undefined, { ref: false })]))
  }

  async #groupOf(home: string): Promise<number> {
    const { gid } = await stat(home)
    if (gid >= first) {
      // Claims end with a reboot. An owner that is already shared stays, because its instances may be running.
      claimAccount(gid, home)
      return gid
    }
    const taken = new Set(idsInUse())
    for (const app of (await readdir(this.#root)).filter((name) => name !== writableRoot))
      for (const region of await readdir(join(this.#root, app)))
        taken.add((await stat(join(this.#root, app, region))).gid)
    for (let group = first; group < first + count; group++)
      if (!taken.has(group) && claimAccount(group, home)) {
        await lchown(home, 0, group)
        return group
      }
    throw new Error(
      `all ${count} group IDs for data folders are in use on this server; use another server for this region`,
    )
  }
}

const ownedBy = (owner: number, otherWriters: ReadonlySet<number>): Repair => ({
  isNeeded: ({ uid }) => uid !== owner,
  apply(file, { uid, gid, mode }) {
    const isInUse = otherWriters.has(uid)
    if (isInUse) fchmodSync(file, mode | ((mode & 0o700) >> 3))
    fchownSync(file, owner, isInUse ? owner : gid)
  },
})

/** For files that an operator has copied in. An engine may map the container's user to any id of this machine. */
const openToContainers: Repair = {
  isNeeded: ({ uid, mode }) => uid === process.getuid?.() && (mode & 0o006) !== 0o006,
  apply(file, found) {
    if (found.uid === 0) fchownSync(file, containerUid, containerUid)
    fchmodSync(file, (found.mode & 0o777) | (found.isDirectory() ? 0o777 : 0o666))
  },
}

/**
 * For files of an earlier USER or of an operator. They keep their owner, whose instances may still run. Root
 * needs no repair, and its entrypoint may rely on the modes that it has set.
 */
function openTo(user: number | undefined): Repair | undefined {
  if (user === 0) return undefined
  if (process.getuid?.() !== 0) return openToContainers
  return {
    isNeeded: ({ uid, mode }) => uid !== user && (mode & 0o006) !== 0o006,
    apply: (file, found) => fchmodSync(file, (found.mode & 0o777) | (found.isDirectory() ? 0o777 : 0o666)),
  }
}

/** Never root: the files of an image must not belong to root on this machine. */
const writersOf = ({ ordinary }: ImageFiles): Writers => ({
  containerUser: ordinary?.uid || containerUid,
  isOrdinary: ordinary !== undefined,
})

/** A folder keeps its content when `run.data: data` becomes `VOLUME /app/data`, and the other way round. */
async function placeOf(folder: string, home: string, image: ImageFiles, storedAs?: string): Promise<Place> {
  const at = posix.resolve("/", image.workingFolder, folder)
  if (storedAs !== undefined) return { folder, kept: join(home, dataFolderName(storedAs)), at }
  for (const kept of namesOf(folder, image).map((name) => join(home, name)))
    if (await isThere(kept)) return { folder, kept, at }
  return { folder, kept: join(home, dataFolderName(folder)), at }
}

/** The names of a path's data folder, for each way to write that path. */
function namesOf(folder: string, { workingFolder, ordinary }: ImageFiles): readonly string[] {
  const at = posix.resolve("/", workingFolder, folder)
  const relative = posix.relative(workingFolder, at)
  const spellings = ordinary ? [folder, at, ...(/^(\.\.|$)/.test(relative) ? [] : [relative])] : [folder]
  return spellings.map(dataFolderName)
}

/** Creates a data folder with `ship`'s content where it is missing, completely or not at all. */
async function keep(
  kept: string,
  writers: Writers,
  ship: (fresh: string) => Promise<unknown>,
): Promise<void> {
  const found = await lstat(kept).catch(() => undefined)
  if (found) return refuseOthers(kept, found, writers)
  const fresh = `${kept}.new`
  await discard(fresh)
  await ship(fresh)
  if (!(await isThere(fresh))) await mkdir(fresh)
  await open(fresh, writers)
  await rename(fresh, kept)
}

/**
 * Rejects a folder of other owners: changing them while instances write would be unsafe, so an operator must
 * do it.
 */
function refuseOthers(kept: string, { uid, gid, mode }: Stats, writers: Writers): void {
  const isOfContainers = uid === containerUid || (gid === containerUid && uid < first)
  // An ordinary image may have changed the folder's owner and mode.
  const isOfProcesses =
    "isOrdinary" in writers && writers.isOrdinary ? uid >= first && uid < first + count : !isOfContainers
  if ("containerUser" in writers && isOfProcesses && (mode & 0o007) !== 0o007)
    throw new Error(
      `${kept} was created for plain processes; to make it writable by containers, run: chown -R ${containerUid} ${kept} && chmod -R a+rwX ${kept}`,
    )
  if ("group" in writers && writers.group !== undefined && isOfContainers)
    throw new Error(
      `${kept} was created for containers; to make it writable by plain processes, run: chown -R 0:${writers.group} ${kept} && chmod -R g+rwX,o= ${kept} && find ${kept} -type d -exec chmod g+s {} +`,
    )
}

const ownValue = (all: StoredAs, path: string): string | undefined =>
  Object.hasOwn(all, path) ? all[path] : undefined

const isThere = (path: string): Promise<boolean> =>
  lstat(path).then(
    () => true,
    () => false,
  )

/** Sets owners and modes; new files of processes inherit the group. Removes devices and the like. */
async function open(path: string, writers: Writers): Promise<void> {
  const found = await lstat(path)
  if (found.isSymbolicLink()) return
  if (!found.isDirectory() && !found.isFile()) return rm(path)
  const mode = found.mode & 0o777
  if ("containerUser" in writers) {
    if (process.getuid?.() === 0) await lchown(path, writers.containerUser, containerUid)
    await chmod(path, found.isDirectory() ? 0o777 : mode | 0o666)
  } else {
    if (writers.group !== undefined) await lchown(path, writers.group, writers.group)
    await chmod(path, found.isDirectory() ? 0o2770 : mode | 0o660)
  }
  if (found.isDirectory()) for (const name of await readdir(path)) await open(join(path, name), writers)
}
