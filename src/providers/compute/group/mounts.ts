// Prepares the files and folders on this server that the containers of a group mount.
import { existsSync, lstatSync, realpathSync } from "node:fs"
import { chmod, cp, lchown, mkdir, writeFile } from "node:fs/promises"
import { basename, dirname, join, posix } from "node:path"
import type { ComposeMount } from "../../../core/model/compose/model.ts"
import { dataFolderName } from "../../../core/model/data-folder.ts"
import { onDisk } from "../../../lib/file-names.ts"
import { discard, isWithin, visitTree } from "../../../lib/file-trees.ts"
import type { ComputeSpec } from "../../../ports/compute.ts"
import type { Containers, DataLink } from "../../../ports/containers.ts"
import type { MemberMount } from "../../../ports/group-engine.ts"
import type { DataFolders } from "../data-folders.ts"
import { dataFileMounts } from "../docker/image-plan.ts"
import { journalSuffixes } from "../docker/layer-contents.ts"
import { shipsFiles } from "../hidden-output.ts"
import { certificateFiles, type KeyPair } from "./certificates.ts"
import type { ImagedContainer, PlannedMember } from "./plan.ts"

type DataMount = Extract<ComposeMount, { kind: "data" }>

export type MountParts = {
  readonly spec: ComputeSpec
  readonly app: string
  /** The group's own folder. */
  readonly folder: string
  /** The read-only folder with the commit's files. */
  readonly tree: string
  readonly data: DataFolders
  readonly dataRoot: string
  readonly containers: Pick<Containers, "copyOut" | "examine">
  readonly issueCertificate: (names: readonly string[]) => Promise<KeyPair>
  readonly signal: AbortSignal
}

export type MemberFiles = { readonly mounts: readonly MemberMount[]; readonly links: readonly DataLink[] }

export class GroupMounts {
  readonly warnings: string[] = []
  readonly #parts: MountParts
  /** By entry of `run.data`. */
  readonly #kept = new Map<string, string>()
  #files = 0
  #keyPair: KeyPair | undefined

  constructor(parts: MountParts) {
    this.#parts = parts
  }

  /** Creates the missing data folders. All containers of the release count, so that a task fills a volume as a group would. */
  async openData(containers: readonly ImagedContainer[]): Promise<void> {
    const { spec, app, data, dataRoot } = this.#parts
    const uses = containers.flatMap((container) =>
      container.mounts.flatMap((mount) => (mount.kind === "data" ? { container, mount } : [])),
    )
    const byFolder = Map.groupBy(uses, ({ mount }) => mount.folder)
    const writerOf = (folder: string): number | undefined => {
      const writer = byFolder
        .get(folder)
        ?.find(({ container, mount }) => !mount.isReadOnly && uidOf(container) !== 0)
      return writer ? uidOf(writer.container) : 0
    }
    for (const [uid, folders] of Map.groupBy(byFolder.keys(), writerOf)) {
      const image = {
        id: spec.digest,
        workingFolder: "/",
        ordinary: { uid, volumes: [] },
        copyOut: (at: string, into: string) =>
          this.#fill(byFolder.get(at) ?? byFolder.get(at.slice(1)) ?? [], into),
        describeHidden: (folder: string, file: string) => hiddenWarning(byFolder.get(folder)?.[0], file),
      }
      const { mounts, warnings } = await data.open(app, spec.region, folders, image, spec.run.storedAs)
      for (const [i, folder] of folders.entries())
        this.#kept.set(folder, join(dataRoot, mounts[i]?.kept ?? ""))
      this.warnings.push(...warnings)
    }
  }

  async #fill(
    uses: readonly { container: ImagedContainer; mount: DataMount }[],
    into: string,
  ): Promise<void> {
    const { containers, tree, signal } = this.#parts
    for (const { container, mount } of uses) {
      const { seed, target, isFile, subpath = "", folder } = mount
      if (isFile) await mkdir(into, { recursive: true })
      if (seed !== undefined) {
        if (existsSync(join(tree, seed)))
          await copyCommitted(tree, seed, join(into, isFile ? basename(folder) : subpath))
      } else if (isFile && basename(target) === basename(folder))
        await containers.examine(
          container.digest,
          async ({ copy }) => {
            for (const suffix of ["", ...journalSuffixes])
              await copy(target + suffix, into, Number.POSITIVE_INFINITY)
          },
          signal,
        )
      else if (!isFile && subpath === "" && !folder.startsWith("mounts/") && !(await shipsFiles(into))) {
        await discard(into)
        await containers.copyOut(container.digest, target, into, signal)
      }
    }
  }

  async of(member: PlannedMember): Promise<MemberFiles> {
    const { mounts: declared, resolved } = member
    const [mounts, links] = [[] as MemberMount[], [] as DataLink[]]
    for (const mount of declared) {
      const { target, isReadOnly } = mount
      const bind = (source: string, at: string = target): number =>
        mounts.push({ kind: "path", source, target: at, isReadOnly })
      if (mount.kind === "tmpfs") mounts.push(mount)
      else if (mount.kind === "group") mounts.push({ ...mount, kind: "volume" })
      else if (mount.kind === "commit") bind(await this.#copyOf(mount, member))
      else if (mount.kind === "certificate") {
        this.#keyPair ??= await this.#parts.issueCertificate(mount.names)
        bind(await this.#write(certificateFiles(mount.form, mount.names, this.#keyPair)))
      } else if (mount.kind !== "data") bind(await this.#write({ "": resolved.files[target] ?? "" }))
      else if (!mount.isFile) bind(await this.#inside(mount))
      else {
        const at = posix.join(dataFileMounts, dataFolderName(mount.folder))
        const storedAs = this.#parts.spec.run.storedAs?.[mount.folder] ?? mount.folder
        bind(await this.#inside(mount), at)
        links.push({ at: target, to: posix.join(at, basename(storedAs)) })
      }
    }
    return { mounts, links }
  }

  /** Any user of a container may use it. The folder above keeps this machine's users out. */
  async #write(files: Readonly<Record<string, string>>): Promise<string> {
    const top = join(this.#parts.folder, `file-${this.#files++}`)
    for (const [path, content] of Object.entries(files)) {
      await mkdir(dirname(join(top, path)), { recursive: true })
      await writeFile(join(top, path), content)
    }
    await openTree(top)
    return top
  }

  async #inside({ folder, subpath = "" }: DataMount): Promise<string> {
    const kept = this.#kept.get(folder) ?? ""
    let path = kept
    for (const name of subpath.split("/").filter(Boolean)) {
      path = join(path, name)
      const found = lstatSync(path, { throwIfNoEntry: false })
      if (found?.isSymbolicLink())
        throw new Error(`${path} is a symbolic link, which is not mounted; replace it with a folder`)
      if (!found && (await mkdir(path, { recursive: true }))) await chmod(path, 0o777)
    }
    return path
  }

  /** The containers of a group share one copy, in which the paths are those of the commit. */
  async #copyOf(
    { path, target, isReadOnly }: Extract<ComposeMount, { kind: "commit" }>,
    member: PlannedMember,
  ): Promise<string> {
    const { folder, tree } = this.#parts
    const copy = join(folder, "tree", posix.relative(tree, committed(tree, path)))
    await copyCommitted(tree, path, copy, isReadOnly ? undefined : uidOf(member))
    for (const inner of member.mounts)
      if (isReadOnly && inner.target.startsWith(`${target}/`))
        await createMountPoint(copy, posix.relative(target, inner.target), isFileMount(inner, tree))
    return copy
  }
}

/** The engine cannot create one inside a read-only mount. It stops at a link, which may lead to any folder of this server. */
async function createMountPoint(copy: string, path: string, isFile: boolean): Promise<void> {
  const names = path.split("/")
  for (const at of names.keys()) {
    const place = join(copy, ...names.slice(0, at + 1))
    const found = lstatSync(place, { throwIfNoEntry: false })
    if (found && !found.isDirectory()) return
    if (found) continue
    await (isFile && at === names.length - 1 ? writeFile(place, "") : mkdir(place))
    await openTree(place)
  }
}

function isFileMount(mount: ComposeMount, tree: string): boolean {
  if (mount.kind === "commit") return lstatSync(committed(tree, mount.path)).isFile()
  if (mount.kind === "certificate") return mount.form === "certificate" || mount.form === "key"
  return (
    ["value", "text", "variables"].includes(mount.kind) || (mount.kind === "data" && mount.isFile === true)
  )
}

/** A committed link may lead to a file of this server. */
function committed(tree: string, path: string): string {
  const source = existsSync(join(tree, path)) ? realpathSync(join(tree, path)) : ""
  if (!isWithin(source, [tree]))
    throw new Error(`${path} is not a file or folder of the commit; commit it, or remove its mount`)
  return source
}

async function copyCommitted(tree: string, path: string, copy: string, uid?: number): Promise<void> {
  await mkdir(dirname(copy), { recursive: true })
  const filter = (_: string, to: string): boolean =>
    lstatSync(to, { throwIfNoEntry: false })?.isDirectory() ?? true
  await cp(committed(tree, path), copy, { recursive: true, verbatimSymlinks: true, filter })
  await openTree(copy, uid)
}

/** Anyone may read the files and add others. They belong to `uid`, since some programs ignore one that all may change. */
async function openTree(copy: string, uid?: number): Promise<void> {
  const open = async (file: string | Buffer): Promise<void> => {
    const found = lstatSync(file)
    if (found.isSymbolicLink()) return
    await chmod(file, found.isDirectory() ? 0o777 : found.mode & 0o111 ? 0o755 : 0o644)
    if (uid && process.getuid?.() === 0) await lchown(file, uid, uid)
  }
  await open(copy)
  if (lstatSync(copy).isDirectory()) await visitTree(copy, (file) => open(onDisk(file)))
}

/** Undefined if it is not known. */
function uidOf({ user, layout }: ImagedContainer): number | undefined {
  if (user === undefined) return layout.uid
  const [name = ""] = user.split(":")
  return name === "root" ? 0 : /^\d+$/.test(name) ? Number(name) : undefined
}

const hiddenWarning = (
  use: { container: ImagedContainer; mount: DataMount } | undefined,
  file: string,
): string =>
  `The volume at ${use?.mount.target} in ${use?.container.name} hides this release's ${file}, because it keeps its existing content. If it holds build output or a cache, add writable: [${use?.mount.target}] to compose.services.${use?.container.name}.`
