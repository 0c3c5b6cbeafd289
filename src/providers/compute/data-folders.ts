import { fchmodSync, fchownSync, type Stats } from "node:fs"
import { chmod, cp, lchown, lstat, mkdir, readdir, rename, rm, stat } from "node:fs/promises"
import { join, posix } from "node:path"
import { setTimeout } from "node:timers/promises"
import type { AppName, RegionName } from "../../core/model/ids.ts"
import { discard, isWithin } from "../../lib/file-trees.ts"
import { SerialQueue } from "../../lib/serial-queue.ts"
import { containerUid, type DataVolume } from "../../ports/containers.ts"
import { type Repair, repairTree } from "./data-ownership.ts"
import { hiddenOutput, recordSeed } from "./hidden-output.ts"
import { placeIn, replaceWithLink } from "./instance-folders.ts"

/** How long a start waits for the routine ownership check of a large folder, which then continues behind it. */
const longestRepairMs = 1_000

/** Ids that distributions leave free, above those of instances; each is a region's user and group. */
const first = 61_101
const count = 83

/** Holds containers' `run.writable` folders; no application has a dot in its name. */
const writableRoot = "writable.tmp"

/** `copyOut` copies a folder of the image to a new path, or does nothing if the image lacks it. */
type ImageFiles = {
  readonly id: string
  readonly workingFolder: string
  readonly copyOut: (at: string, into: string) => Promise<unknown>
}

/** A group of processes, or the user with which an engine runs containers. */
type Writers = { readonly group: number | undefined } | "containers"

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
  ): Promise<{ readonly owner: number | undefined; readonly warnings: readonly string[] }> {
    return this.#queue.run(async () => {
      const home = join(this.#root, app, region)
      await mkdir(home, { recursive: true, mode: 0o711 })
      // Instances must traverse this folder, which containers left closed.
      const { mode } = await stat(home)
      if ((mode & 0o011) !== 0o011) await chmod(home, (mode & 0o777) | 0o011)
      const group = hasGroups ? await this.#groupOf(home) : undefined
      const warnings: string[] = []
      for (const [at, folder] of folders.entries()) {
        const kept = join(home, nameOf(folder))
        // The folder around it is a link by now, and holds it.
        const isNested = isWithin(folder, folders.slice(0, at))
        if (!isNested) {
          const place = placeIn(into, folder, "run.data")
          await keep(kept, { group }, async (fresh) => {
            if (await isThere(place)) await cp(place, fresh, { recursive: true })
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
  ): Promise<{ readonly mounts: readonly DataVolume[]; readonly warnings: readonly string[] }> {
    return this.#queue.run(async () => {
      const home = join(this.#root, app, region)
      await mkdir(home, { recursive: true, mode: 0o711 })
      // The container's user does not exist on this machine, so this folder keeps other users out.
      await chmod(home, 0o700)
      const mounts: DataVolume[] = []
      const warnings: string[] = []
      for (const folder of folders) {
        const at = posix.join("/", image.workingFolder, folder)
        const kept = join(home, nameOf(folder))
        await keep(kept, "containers", async (fresh) => {
          await image.copyOut(at, fresh)
          await recordSeed(kept, fresh)
          this.#checked.set(kept, { image: image.id, warnings: [] })
        })
        if (this.#checked.get(kept)?.image !== image.id) {
          const shipped = `${kept}+shipped`
          await discard(shipped)
          await image.copyOut(at, shipped)
          this.#checked.set(kept, { image: image.id, warnings: await hiddenOutput(folder, kept, shipped) })
          await discard(shipped)
        }
        await this.#repair(kept, openToContainers)
        warnings.push(...(this.#checked.get(kept)?.warnings ?? []))
        mounts.push({ kept: posix.join(app, region, nameOf(folder)), at })
      }
      return { mounts, warnings }
    })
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
        at: posix.join("/", image.workingFolder, folder),
      }))
      await mkdir(this.#root, { recursive: true, mode: 0o711 })
      for (const { kept, at } of mounts) {
        await mkdir(join(this.#root, writableRoot, instance), { recursive: true, mode: 0o700 })
        await keep(join(this.#root, kept), "containers", (fresh) => image.copyOut(at, fresh))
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
    if (gid >= first) return gid
    const taken = new Set<number>()
    for (const app of await readdir(this.#root))
      for (const region of await readdir(join(this.#root, app)))
        taken.add((await stat(join(this.#root, app, region))).gid)
    for (let group = first; group < first + count; group++)
      if (!taken.has(group)) {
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

const nameOf = (folder: string): string => folder.replaceAll("/", "__")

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
function refuseOthers(kept: string, { uid, mode }: Stats, writers: Writers): void {
  const isOfContainers = uid === containerUid
  if (writers === "containers" && !isOfContainers && (mode & 0o007) !== 0o007)
    throw new Error(
      `${kept} was created for plain processes; to make it writable by containers, run: chown -R ${containerUid} ${kept} && chmod -R a+rwX ${kept}`,
    )
  if (writers !== "containers" && writers.group !== undefined && isOfContainers)
    throw new Error(
      `${kept} was created for containers; to make it writable by plain processes, run: chown -R 0:${writers.group} ${kept} && chmod -R g+rwX,o= ${kept} && find ${kept} -type d -exec chmod g+s {} +`,
    )
}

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
  if (writers === "containers") {
    if (process.getuid?.() === 0) await lchown(path, containerUid, containerUid)
    await chmod(path, found.isDirectory() ? 0o777 : mode | 0o666)
  } else {
    if (writers.group !== undefined) await lchown(path, writers.group, writers.group)
    await chmod(path, found.isDirectory() ? 0o2770 : mode | 0o660)
  }
  if (found.isDirectory()) for (const name of await readdir(path)) await open(join(path, name), writers)
}
