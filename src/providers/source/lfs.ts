import { existsSync } from "node:fs"
import { readdir, rm, stat } from "node:fs/promises"
import { join } from "node:path"
import type { CommitId } from "../../core/model/ids.ts"
import { type Address, readAddress } from "./git-address.ts"
import { megabyte } from "./git-limits.ts"
import { type Mirror, type MirrorResult, readBlobs } from "./git-mirror.ts"
import type { GitRun, WorkFolders } from "./git-process.ts"
import { fromBytes } from "./submodules.ts"

export type SmallFile = { readonly path: string; readonly blob: string }
/** How long fetched objects are kept, in milliseconds. */
const keptFor = 30 * 86_400_000
type Pointer = { readonly path: string; readonly oid: string }

/**
 * Fetches those files from Git LFS that a checkout would; returns their paths with the objects in `apart`.
 * Throws, with the file and the fix, when one is missing.
 */
export async function lfsFiles(
  { mirror, address, commit }: { mirror: Mirror; address: Address; commit: CommitId },
  files: readonly SmallFile[],
  apart: WorkFolders,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, string>> {
  const { dir, limits } = mirror
  const send = async (run: Partial<GitRun> & Pick<GitRun, "args">): Promise<Buffer> => {
    const result = await mirror.run({ dir, timeoutMs: limits.queryMs, limit: 256 * megabyte, signal, ...run })
    if (result.code !== 0) throw new Error(`git ${run.args[0]} failed in ${dir}: ${result.said}`)
    return result.out
  }
  const covered = await coveredBy(files, commit, apart, send)
  const pointers = covered.length === 0 ? [] : await pointersAmong(mirror, covered, signal)
  const [first] = pointers
  if (first === undefined) return new Map()

  const { code: missing } = await mirror.run({
    args: ["lfs", "version"],
    timeoutMs: limits.queryMs,
    limit: megabyte,
    signal,
  })
  if (missing !== 0)
    throw new Error(
      `${fromBytes(first.path)} is kept in Git LFS, and git-lfs is not installed on this server: install it (apt-get install git-lfs).`,
    )
  const settings = await ownSettings(mirror, commit, address, signal)
  const stored = ({ oid }: Pointer): string =>
    join(dir, "lfs", "objects", oid.slice(0, 2), oid.slice(2, 4), oid)
  let fetched: Omit<MirrorResult, "out"> = { code: 0, said: "" }
  if (!pointers.every((pointer) => existsSync(stored(pointer)))) {
    // git-lfs also searches for pointers that no attribute covers, so its exit code alone is not conclusive.
    const args = [...settings.flatMap((setting) => ["-c", setting]), "lfs", "fetch", "origin", commit]
    const run: GitRun = { args, dir, address, timeoutMs: limits.fetchMs, limit: megabyte, signal }
    fetched = await mirror.run(run)
  }
  const absent = pointers.find((pointer) => !existsSync(stored(pointer)))
  // A repository may configure that a checkout leaves some files as pointers.
  const partly = fetched.code === 0 && settings.some((setting) => /^lfs\.fetch(?:in|ex)clude=/.test(setting))
  // The repository's token is not offered to another server.
  const advice = settings.some((setting) => setting.startsWith("lfs.url=")) ? undefined : fetched.advice
  if (absent && !partly)
    throw new Error(
      `${fromBytes(absent.path)} is kept in Git LFS and cannot be fetched: ${fetched.said || "the server does not have it"}. ` +
        `${advice ?? "Push it (git lfs push --all), and check that this server has read access"}.`,
    )
  const there = pointers.filter((pointer) => existsSync(stored(pointer)))
  if (there.length === 0) return new Map()
  const written = await send({
    args: ["hash-object", "-w", "--no-filters", "--stdin-paths"],
    apart,
    input: Buffer.from(there.map((pointer) => `${stored(pointer)}\n`).join("")),
    timeoutMs: limits.fetchMs,
  })
  await forgetOld(join(dir, "lfs", "objects"), new Set(there.map(({ oid }) => oid)))
  const blobs = written.toString("latin1").trimEnd().split("\n")
  return new Map(there.map(({ path }, i) => [path, blobs[i] ?? ""]))
}

/** Removes old large files, which are fetched again if a commit needs them. */
async function forgetOld(folder: string, needed: ReadonlySet<string>): Promise<void> {
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name)
    if (!entry.isFile() || needed.has(entry.name)) continue
    const { mtimeMs } = await stat(path)
    if (Date.now() - mtimeMs > keptFor) await rm(path, { force: true })
  }
}

type RunGit = (run: Partial<GitRun> & Pick<GitRun, "args">) => Promise<Buffer>

/** The files that the commit's own `.gitattributes` assign to LFS. */
async function coveredBy(
  files: readonly SmallFile[],
  commit: CommitId,
  apart: WorkFolders,
  send: RunGit,
): Promise<readonly SmallFile[]> {
  await send({ args: ["read-tree", commit], apart })
  const input = Buffer.from(files.map(({ path }) => `${path}\0`).join(""), "latin1")
  const reported = await send({ args: ["check-attr", "--cached", "--stdin", "-z", "filter"], apart, input })
  const words = reported.toString("latin1").split("\0")
  return files.filter((_, i) => words[i * 3 + 2] === "lfs")
}

async function pointersAmong(
  mirror: Mirror,
  files: readonly SmallFile[],
  signal: AbortSignal,
): Promise<readonly Pointer[]> {
  const texts = await readBlobs(
    mirror,
    files.map(({ blob }) => blob),
    signal,
  )
  return files.flatMap(({ path }, i) => {
    const text = texts[i]?.toString("latin1") ?? ""
    const oid = /^version https?:\/\/[^\n]+\n(?:[^\n]+\n)*?oid sha256:([0-9a-f]{64})\n/.exec(text)?.[1]
    return oid === undefined ? [] : [{ path, oid }]
  })
}

/** The LFS server and the included paths from `.lfsconfig`; all other settings are ignored. */
async function ownSettings(
  mirror: Mirror,
  commit: CommitId,
  address: Address,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const args = ["config", "-z", "--blob", `${commit}:.lfsconfig`, "--get-regexp", "^lfs\\."]
  const { dir, limits } = mirror
  const { out } = await mirror.run({ args, dir, timeoutMs: limits.queryMs, limit: megabyte, signal })
  const settings = [`remote.origin.url=${address.url}`]
  for (const entry of out.toString("utf8").split("\0")) {
    const [, key = "", value = ""] = /^(lfs\.(?:url|fetchinclude|fetchexclude))\n(.*)$/s.exec(entry) ?? []
    if (key === "") continue
    if (key === "lfs.url" && readAddress(value).protocols !== address.protocols)
      throw new Error(`lfs.url in .lfsconfig is ${value}, which is not allowed for this repository`)
    settings.push(`${key}=${value}`)
  }
  return settings
}
