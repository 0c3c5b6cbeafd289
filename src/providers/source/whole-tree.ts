import { mkdir, mkdtemp, readdir, rm, stat } from "node:fs/promises"
import { dirname, join } from "node:path"
import type { Readable } from "node:stream"
import type { CommitId } from "../../core/model/ids.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Address } from "./git-address.ts"
import { megabyte } from "./git-limits.ts"
import { archiveOf, type Entry, entriesOf, type Mirror, submoduleMode } from "./git-mirror.ts"
import type { GitRun, WorkFolders } from "./git-process.ts"
import { lfsFiles } from "./lfs.ts"
import { fromBytes, ownCopy, type Submodule, submoduleAddress, submodulesOf } from "./submodules.ts"

/** A commit in the mirror of its repository. */
export type MirroredCommit = {
  readonly mirror: Mirror
  readonly address: Address
  readonly commit: CommitId
  /** The folder that becomes the root; absent: the whole tree. */
  readonly folder?: string | undefined
}

/** Finds the mirror of another repository with this commit. */
export type FindMirror = (address: Address, commit: CommitId, signal: AbortSignal) => Promise<Mirror>

/** Maximum submodules in a tree, since they may contain others, even themselves. */
const maxSubmodules = 200

/**
 * The tree as a tar, as in a checkout: with its submodules and LFS files. Throws, with the path and the fix,
 * when one of them is missing.
 */
export async function archiveWhole(
  location: MirroredCommit,
  having: FindMirror,
  signal: AbortSignal,
): Promise<Readable> {
  const { mirror, commit } = location
  const all = await entriesOf(mirror, commit, signal)
  const root = rootOf(location)
  const entries = all.filter(({ path }) => path.startsWith(root))
  if (entries.length === 0)
    throw new Error(
      `there is no folder ${location.folder} at commit ${commit}; restore it, or add the application with the correct --path`,
    )
  const plain = root === "" && !entries.some(({ mode, path }) => mode === submoduleMode || isAttributes(path))
  if (plain) return archiveOf(mirror, commit, signal)
  const folder = await workFolder(dirname(mirror.dir))
  const discard = () => rm(folder, { recursive: true, force: true }).catch(() => undefined)
  try {
    const whole = new WholeTree(folder, having, signal)
    await whole.add(location, entries, "")
    const tar =
      whole.changed || root !== ""
        ? archiveOf(mirror, await whole.commit(location), signal, whole.apart(mirror))
        : archiveOf(mirror, commit, signal)
    tar.once("close", discard)
    return tar
  } catch (error) {
    await discard()
    throw error
  }
}

class WholeTree {
  readonly #folder: string
  readonly #having: FindMirror
  readonly #signal: AbortSignal
  readonly #others = new Set<string>()
  readonly #lines: string[] = []
  #submodules = 0
  /** Whether the tree differs from the commit's own. */
  changed = false

  constructor(folder: string, having: FindMirror, signal: AbortSignal) {
    this.#folder = folder
    this.#having = having
    this.#signal = signal
  }

  apart({ dir }: Mirror): WorkFolders {
    return { dir: this.#folder, others: [...new Set([join(dir, "objects"), ...this.#others])] }
  }

  async add(location: MirroredCommit, entries: readonly Entry[], prefix: string): Promise<void> {
    this.#others.add(join(location.mirror.dir, "objects"))
    const root = rootOf(location)
    const files = await this.#lfs(location, entries)
    const named = entries.some(({ mode }) => mode === submoduleMode)
      ? await submodulesOf(location.mirror, location.commit, this.#signal)
      : new Map<string, never>()
    for (const { mode, id, path } of entries) {
      const below = path.slice(root.length)
      if (mode === submoduleMode) await this.#submodule(location, named.get(path), id, below, prefix)
      else this.#lines.push(`${mode} ${files.get(path) ?? id}\t${prefix}${below}\0`)
    }
  }

  async #lfs(location: MirroredCommit, entries: readonly Entry[]): Promise<ReadonlyMap<string, string>> {
    // The attributes of a folder may be in a parent folder.
    if (location.folder === undefined && !entries.some(({ path }) => isAttributes(path))) return new Map()
    // An LFS pointer has a first line, a sha256 and a size, and is shorter than 1 KiB.
    const small = entries.filter(({ mode, size }) => mode.startsWith("100") && size > 100 && size < 1_024)
    if (small.length === 0) return new Map()
    const files = await lfsFiles(
      location,
      small.map(({ path, id }) => ({ path, blob: id })),
      this.apart(location.mirror),
      this.#signal,
    )
    if (files.size > 0) this.changed = true
    return files
  }

  async #submodule(
    parent: MirroredCommit,
    named: Submodule | undefined,
    commit: CommitId,
    path: string,
    prefix: string,
  ): Promise<void> {
    const at = fromBytes(`${prefix}${path}`)
    this.changed = true
    if (named?.skipped) return
    if (named?.url === undefined)
      throw new Error(
        `${at} is a submodule, but .gitmodules has no URL for it: add it (git submodule add), or remove it (git rm --cached ${at}).`,
      )
    this.#submodules += 1
    if (this.#submodules > maxSubmodules)
      throw new Error(`there are more than ${maxSubmodules} submodules, including nested ones`)
    try {
      const location = await this.#find(parent, named.name, named.url, commit)
      await this.add(location, await entriesOf(location.mirror, commit, this.#signal), `${prefix}${path}/`)
    } catch (error) {
      const because = errorText(error)
      throw error instanceof SubmoduleError ? error : new SubmoduleError(`the submodule ${at}: ${because}`)
    }
  }

  /** From the submodule's address, or else from the parent's local checkout, which contains it. */
  async #find(parent: MirroredCommit, name: string, url: string, commit: CommitId): Promise<MirroredCommit> {
    const address = submoduleAddress(parent.address, url)
    try {
      return { mirror: await this.#having(address, commit, this.#signal), address, commit }
    } catch (error) {
      const own = ownCopy(parent.address, name)
      if (!own || this.#signal.aborted) throw error
      return { mirror: await this.#having(own, commit, this.#signal), address: own, commit }
    }
  }

  /** A commit with this tree and the original commit's time, so that equal trees give equal tars. */
  async commit({ mirror, commit }: MirroredCommit): Promise<CommitId> {
    const apart = this.apart(mirror)
    const run = async (args: readonly string[], input?: string): Promise<string> => {
      const run: GitRun = {
        args,
        dir: mirror.dir,
        apart,
        timeoutMs: mirror.limits.queryMs,
        limit: megabyte,
        signal: this.#signal,
        ...(input !== undefined && { input: Buffer.from(input, "latin1") }),
      }
      const { code, out, said } = await mirror.run(run)
      if (code !== 0) throw new Error(`git ${args[0]} failed in ${mirror.dir}: ${said}`)
      return out.toString("latin1").trim()
    }
    await run(["read-tree", "--empty"])
    await run(["update-index", "-z", "--index-info"], this.#lines.join(""))
    const tree = await run(["write-tree"])
    const at = await run(["log", "-1", "--no-show-signature", "--format=%ct", commit, "--"])
    const by = `immunity <immunity> ${at} +0000`
    const text = `tree ${tree}\nauthor ${by}\ncommitter ${by}\n\n${commit} with its submodules and LFS files\n`
    return run(["hash-object", "-t", "commit", "-w", "--stdin"], text)
  }
}

/** Paths are bytes in latin1 here. */
const rootOf = ({ folder }: MirroredCommit): string =>
  folder === undefined ? "" : `${Buffer.from(folder).toString("latin1")}/`

const isAttributes = (path: string): boolean => path === ".gitattributes" || path.endsWith("/.gitattributes")

/** A temporary folder; old ones of killed processes are removed. */
async function workFolder(dir: string): Promise<string> {
  const prefix = "tree-"
  for (const name of (await readdir(dir)).filter((entry) => entry.startsWith(prefix))) {
    const { mtimeMs } = await stat(join(dir, name)).catch(() => ({ mtimeMs: Number.POSITIVE_INFINITY }))
    if (Date.now() - mtimeMs > 3_600_000) await rm(join(dir, name), { recursive: true, force: true })
  }
  const folder = await mkdtemp(join(dir, prefix))
  await mkdir(join(folder, "objects"))
  return folder
}

/** Names the innermost submodule that failed, so enclosing submodules rethrow it unchanged. */
class SubmoduleError extends Error {}
