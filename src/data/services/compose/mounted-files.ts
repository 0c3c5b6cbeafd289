// The files that a Compose service mounts. It has its own copies, because it outlives the release that they are from.
import { execFile } from "node:child_process"
import { createHash } from "node:crypto"
import { readFileSync, statSync } from "node:fs"
import {
  chmod,
  copyFile,
  lstat,
  mkdir,
  readdir,
  readlink,
  realpath,
  rm,
  symlink,
  writeFile,
} from "node:fs/promises"
import { dirname, join, posix } from "node:path"
import { promisify } from "node:util"
import { artifactFolder, walk } from "../../../agent/artifacts/artifacts.ts"
import type { Digest } from "../../../core/model/ids.ts"
import { sha256 } from "../../../lib/file-hash.ts"
import { isWithin } from "../../../lib/file-trees.ts"
import type { Provenance } from "../../../ports/provenance.ts"
import { provenancesIn } from "../../../providers/builder/index.ts"
import type { BindMount } from "../../../providers/containers/allowlist.ts"
import type { AppliedContainer, ContainerSettings } from "./settings.ts"

/** Finds a file or a folder of a release's commit on this machine. */
export type CommitFiles = (path: string) => Promise<string>

/** `artifactsIn`: an agent's folder, or one like it. */
export async function provenanceOf(artifactsIn: string, digest: Digest): Promise<Provenance> {
  const found = await provenancesIn(join(artifactsIn, "images")).of(digest)
  if (!found) throw new Error(`the release ${digest} is not on this server; push a commit to build a new one`)
  return found
}

export const commitFiles =
  (artifactsIn: string, digest: Digest): CommitFiles =>
  async (path) => {
    const { tree } = await provenanceOf(artifactsIn, digest)
    const root = await realpath(await artifactFolder(join(artifactsIn, "artifacts")).at(tree))
    const found = await realpath(join(root, path)).catch(() => undefined)
    if (found === undefined || !isWithin(found, [root]))
      throw new Error(`it mounts ${path}, which the commit lacks; commit it, or remove the mount`)
    return found
  }

/** The folder with the mounted files of a storage, below its `data`. */
export const filesIn = (data: string, { filesId }: Pick<AppliedContainer, "filesId">): string =>
  join(data, "files", filesId)

/** The mounts of the files that `writeFiles` has put into a folder. */
export const fileMounts = (folder: string, { mounts }: ContainerSettings): readonly BindMount[] =>
  mounts.flatMap(({ kind, target, isReadOnly }, at) =>
    kind === "commit" || kind === "value" || kind === "text"
      ? { source: join(folder, String(at)), at: target, writable: !isReadOnly }
      : [],
  )

/** Every user of the container can read them, so a folder above must be closed. */
export async function writeFiles(
  folder: string,
  settings: ContainerSettings,
  find: CommitFiles,
): Promise<void> {
  await mkdir(folder, { recursive: true })
  for (const [at, mount] of settings.mounts.entries()) {
    const [file, content] = [join(folder, String(at)), settings.files[mount.target]]
    if (mount.kind === "commit") await copyReadable(await find(mount.path), file)
    else if (content !== undefined) await writeFile(file, content).then(() => chmod(file, 0o644))
  }
}

/** Gives the copies the modes of a checkout, whatever the umask is. Links are not followed. */
export async function copyReadable(from: string, to: string): Promise<void> {
  const found = await lstat(from)
  if (found.isSymbolicLink()) return symlink(await readlink(from), to)
  if (found.isDirectory()) {
    await mkdir(to, { recursive: true })
    for (const name of await readdir(from)) await copyReadable(join(from, name), join(to, name))
  } else if (found.isFile()) await copyFile(from, to)
  else return
  await chmod(to, found.mode & 0o100 ? 0o755 : 0o644)
}

/** A hash of each mount from the commit, and a reader for the small files in them by their path in the container. */
export async function readCommitted(
  { mounts }: ContainerSettings,
  find: CommitFiles,
): Promise<Pick<AppliedContainer, "committed"> & { readonly fileAt: (path: string) => string | undefined }> {
  const sources = new Map<string, string>()
  const committed: Record<string, string> = {}
  for (const mount of mounts) {
    if (mount.kind !== "commit") continue
    const source = await find(mount.path)
    sources.set(mount.target, source)
    committed[mount.target] = await hashOf(source)
  }
  function fileAt(path: string): string | undefined {
    const normal = posix.resolve("/", path)
    const [target, source] = [...sources].findLast(([one]) => isWithin(normal, [one])) ?? []
    const file = target && source && join(source, posix.relative(target, normal))
    const found = file ? statSync(file, { throwIfNoEntry: false }) : undefined
    return file && found?.isFile() && found.size < 1024 ** 2 ? readFileSync(file, "utf8") : undefined
  }
  return { committed, fileAt }
}

/**
 * Call it while the service is stopped. What it has written into a mount of committed files moves on to its next
 * settings. If those have other files there, or none, a copy is kept in `data/replaced`.
 */
export async function keepWrittenFiles(
  data: string,
  present: AppliedContainer,
  next: AppliedContainer,
): Promise<void> {
  for (const [at, { kind, target, isReadOnly }] of present.mounts.entries()) {
    const [written, committed] = [join(filesIn(data, present), String(at)), present.committed[target]]
    if (kind !== "commit" || isReadOnly || (await hashOf(written)) === committed) continue
    const copy =
      next.committed[target] === committed
        ? join(filesIn(data, next), String(next.mounts.findIndex((mount) => mount.target === target)))
        : join(data, "replaced", present.filesId, `${at}-${posix.basename(target)}`)
    await rm(copy, { recursive: true, force: true })
    await mkdir(dirname(copy), { recursive: true })
    // The service may refuse a key that others can read, or be unable to write to a file of another owner.
    await promisify(execFile)("cp", ["-a", written, copy])
  }
}

async function hashOf(source: string): Promise<string> {
  const hash = createHash("sha256")
  for (const path of statSync(source).isDirectory() ? await walk(source) : [""]) {
    const [file, found] = [join(source, path), await lstat(join(source, path))]
    const content = found.isFile()
      ? await sha256(file, found.size)
      : found.isSymbolicLink() && (await readlink(file))
    hash.update(`${path}\0${content}\0`)
  }
  return hash.digest("hex")
}
