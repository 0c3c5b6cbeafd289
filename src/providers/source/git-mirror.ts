import { existsSync } from "node:fs"
import { addAbortSignal, type Readable, Transform } from "node:stream"
import { decodeText } from "../../core/model/decode-text.ts"
import type { CommitId } from "../../core/model/ids.ts"
import type { SeenCommit } from "../../ports/source.ts"
import { readCommitId } from "./git-address.ts"
import { type GitLimits, megabyte } from "./git-limits.ts"
import {
  endGroup,
  type GitResult,
  type GitRun,
  plain,
  startGit,
  type WorkFolders,
  watchGit,
} from "./git-process.ts"

/** A bare copy of a repository, and the function that runs git in it. */
export type Mirror = {
  readonly dir: string
  readonly limits: GitLimits
  readonly run: (run: GitRun) => Promise<GitResult>
}

/** Whether the mirror contains the commit. */
export async function hasCommit(mirror: Mirror, commit: CommitId, signal: AbortSignal): Promise<boolean> {
  if (!existsSync(mirror.dir)) return false
  const { code } = await send(mirror, ["cat-file", "-e", `${commit}^{commit}`], signal, megabyte)
  return code === 0
}

/**
 * The newest `limit` commits on the branch that are not in `since`, oldest first; for a folder, only commits
 * that change it.
 */
export async function commitsBetween(
  mirror: Mirror,
  since: CommitId | undefined,
  head: CommitId,
  limit: number,
  signal: AbortSignal,
  folder?: string,
): Promise<readonly CommitId[]> {
  const args = [
    "rev-list",
    "--first-parent",
    `--max-count=${Math.max(1, Math.floor(limit))}`,
    head,
    ...(since === undefined ? [] : [`^${since}`]),
    "--",
    ...(folder === undefined ? [] : [folder]),
  ]
  const out = await local(mirror, args, signal)
  return out
    .toString("utf8")
    .split("\n")
    .filter((line) => line !== "")
    .map(readCommitId)
    .reverse()
}

/** Maximum commits to check; older ones of a rewritten branch do not matter. */
const maxMissing = 1_000

/**
 * The commits that are not ancestors of `head`. A commit that the mirror does not contain counts as an
 * ancestor.
 */
export async function notInHistory(
  mirror: Mirror,
  commits: readonly CommitId[],
  head: CommitId,
  signal: AbortSignal,
): Promise<readonly CommitId[]> {
  if (commits.length === 0) return []
  const args = ["rev-list", "--ignore-missing", `--max-count=${maxMissing}`, ...commits, `^${head}`, "--"]
  const missing = new Set((await local(mirror, args, signal)).toString("utf8").split("\n"))
  return commits.filter((commit) => missing.has(commit))
}

/** The details of one commit. With `since`, its changes include those since that commit. */
export async function readCommit(
  mirror: Mirror,
  commit: CommitId,
  signal: AbortSignal,
  since?: CommitId,
  folder?: string,
): Promise<SeenCommit> {
  // Git cuts what is longer, for a subject may be as long as a file.
  const cut = "%<(1100,trunc)"
  const format = `--format=%P%x00${cut}%s%x00${cut}%an%x00${cut}%ae%x00%ct`
  const args = [
    "log",
    "-1",
    "--no-color",
    "--no-show-signature",
    "--no-patch",
    "--encoding=UTF-8",
    format,
    commit,
    "--",
  ]
  const [parents = "", subject = "", author = "", email = "", at = ""] = (await local(mirror, args, signal))
    .toString("utf8")
    .trimEnd()
    .split("\0")
  const parent = parents.split(" ")[0]
  const changed = await changedIn(mirror, parent === "" ? undefined : parent, commit, signal)
  // Most pushes contain a single commit.
  const before = since === undefined || since === parent ? [] : await changedIn(mirror, since, commit, signal)
  return {
    commit,
    subject: line(subject, 500),
    author: line(author, 200),
    email: line(email, 200),
    committedAt: Number(at) * 1_000,
    changed: inFolder([...new Set([...changed, ...before])], folder).sort(),
    config: await configAt(mirror, commit, signal, folder),
  }
}

/** The tree as a tar stream, which fails when git fails or when it is too large. */
export function archiveOf(
  { dir, limits }: Mirror,
  commit: CommitId,
  signal: AbortSignal,
  apart?: WorkFolders,
): Readable {
  const { fetchMs, archiveBytes } = limits
  const args = ["archive", "--format=tar", commit]
  const run: GitRun = { args, dir, timeoutMs: fetchMs, limit: archiveBytes, signal, apart }
  const child = startGit(run)
  let bytes = 0
  // The stream ends only after git's success, so that an incomplete tree is never taken for a complete one.
  const tar = new Transform({
    transform(chunk: Buffer, _encoding, done) {
      bytes += chunk.length
      if (bytes > archiveBytes)
        done(new Error(`the tree of ${commit} is larger than ${archiveBytes.toLocaleString("en")} bytes`))
      else done(null, chunk)
    },
    flush(done) {
      ended.then(
        ({ code, said, stopped }) =>
          done(code === 0 ? null : new Error(`git could not archive ${commit}: ${stopped ?? said}`)),
        done,
      )
    },
  })
  const ended = watchGit(child, run)
  ended.catch((error: unknown) => tar.destroy(error instanceof Error ? error : new Error(String(error))))
  tar.once("close", () => {
    endGroup(child)
    child.stdout.destroy()
  })
  child.stdout.pipe(tar)
  return addAbortSignal(signal, tar)
}

/**
 * Paths that differ from an earlier commit, usually the previous one on the branch; without one, all paths.
 */
async function changedIn(
  mirror: Mirror,
  parent: string | undefined,
  commit: CommitId,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const trees = parent === undefined ? ["--root", commit] : [parent, commit]
  const options = ["-r", "-z", "--name-only", "--no-commit-id", "--no-renames", "--no-ext-diff"]
  const out = await local(mirror, ["diff-tree", ...options, ...trees, "--"], signal, 64 * megabyte)
  return out
    .toString("utf8")
    .split("\0")
    .filter((path) => path !== "")
    .slice(0, mirror.limits.paths)
}

const inFolder = (paths: readonly string[], folder: string | undefined): string[] =>
  folder === undefined
    ? [...paths]
    : paths.flatMap((path) => (path.startsWith(`${folder}/`) ? [path.slice(folder.length + 1)] : []))

/** A symbolic link is not followed and does not count as a configuration. */
async function configAt(
  mirror: Mirror,
  commit: CommitId,
  signal: AbortSignal,
  folder: string | undefined,
): Promise<string | undefined> {
  const tree = folder === undefined ? commit : `${commit}:${folder}`
  const args = ["ls-tree", "-z", "--long", tree, "--", "immunity.yaml"]
  const entry = (await local(mirror, args, signal)).toString("utf8")
  const found = /^100(?:644|755) blob ([0-9a-f]{40,64}) +([0-9]+)\timmunity\.yaml\0$/.exec(entry)
  const [, blob, size] = found ?? []
  if (blob === undefined) return undefined
  const { configBytes } = mirror.limits
  if (Number(size) > configBytes) return " ".repeat(configBytes + 1)
  const read = await send(mirror, ["cat-file", "blob", blob], signal, configBytes)
  return decodeText(read.out)
}

async function local(
  mirror: Mirror,
  args: readonly string[],
  signal: AbortSignal,
  limit = 4 * megabyte,
): Promise<Buffer> {
  const result = await send(mirror, args, signal, limit)
  if (result.code !== 0) throw new Error(`git ${args[0]} failed in ${mirror.dir}: ${result.said}`)
  return result.out
}

const send = (
  { dir, limits, run }: Mirror,
  args: readonly string[],
  signal: AbortSignal,
  limit: number,
): Promise<GitResult> => run({ args, dir, timeoutMs: limits.queryMs, limit, signal })

/** Shortens untrusted text to one line. */
const line = (text: string, length: number): string =>
  plain(text).replaceAll("\n", " ").trim().slice(0, length).toWellFormed()
