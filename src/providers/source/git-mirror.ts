import { existsSync } from "node:fs"
import { posix } from "node:path"
import { addAbortSignal, type Readable, Transform } from "node:stream"
import { decodeText } from "../../core/model/decode-text.ts"
import type { CommitId } from "../../core/model/ids.ts"
import { asksToSkip } from "../../core/model/skip-marker.ts"
import type { Checkout } from "../../lib/commit-header.ts"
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
  readonly run: (run: GitRun) => Promise<MirrorResult>
}

/** `advice` is the fix if the repository's host has denied access. */
export type MirrorResult = GitResult & { readonly advice?: string | undefined }

/** The paths below `root`, which is "" for the whole repository, except those below an `unused` folder. */
export type Scope = { readonly root: string; readonly unused: readonly string[] }

/** The path is bytes in latin1. */
export type Entry = {
  readonly mode: string
  readonly id: string
  readonly size: number
  readonly path: string
}

export const submoduleMode = "160000"

/** Whether the mirror contains the commit. */
export async function hasCommit(mirror: Mirror, commit: CommitId, signal: AbortSignal): Promise<boolean> {
  if (!existsSync(mirror.dir)) return false
  const { code } = await send(mirror, ["cat-file", "-e", `${commit}^{commit}`], signal, megabyte)
  return code === 0
}

/** The newest `limit` commits on the branch that change the scope and are not in `since`, oldest first. */
export async function commitsBetween(
  mirror: Mirror,
  since: CommitId | undefined,
  head: CommitId,
  limit: number,
  signal: AbortSignal,
  { root, unused }: Scope,
): Promise<readonly CommitId[]> {
  const args = [
    "--no-literal-pathspecs",
    "rev-list",
    "--first-parent",
    `--max-count=${Math.max(1, Math.floor(limit))}`,
    head,
    ...(since === undefined ? [] : [`^${since}`]),
    "--",
    ...(root === "" ? [] : [`:(literal)${root}`]),
    ...unused.map((folder) => `:(literal,exclude)${folder}`),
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

/** The commits that are not ancestors of `head`. The mirror has all of those, so any other is one of them. */
export async function notInHistory(
  mirror: Mirror,
  commits: readonly CommitId[],
  head: CommitId,
  signal: AbortSignal,
): Promise<readonly CommitId[]> {
  if (commits.length === 0) return []
  const args = ["rev-list", "--ignore-missing", `--max-count=${maxMissing}`, ...commits, `^${head}`, "--"]
  const missing = new Set((await local(mirror, args, signal)).toString("utf8").split("\n"))
  const input = Buffer.from(commits.map((id) => `${id}\n`).join(""))
  const found = await local(mirror, ["cat-file", "--batch-check=%(objectname)"], signal, megabyte, input)
  const present = new Set(found.toString("utf8").split("\n"))
  return commits.filter((commit) => missing.has(commit) || !present.has(commit))
}

/** One commit, with all paths that it changes in the repository. With `since`, also those since that commit. */
export async function readCommit(
  mirror: Mirror,
  commit: CommitId,
  signal: AbortSignal,
  since?: CommitId,
  folder?: string,
): Promise<SeenCommit> {
  // Git cuts what is longer, for a subject may be as long as a file.
  const cut = "%<(1100,trunc)"
  const format = `--format=%P%x00${cut}%s%x00${cut}%an%x00${cut}%ae%x00%ct%x00%<(16000,trunc)%b`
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
  const [parents = "", subject = "", author = "", email = "", at = "", body = ""] = (
    await local(mirror, args, signal)
  )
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
    changed: [...new Set([...changed, ...before])].sort(),
    ...(asksToSkip(subject, body) && { skips: true }),
    config: await configAt(mirror, commit, signal, folder),
  }
}

/** The data with which a build can read its commit with git. `tags` is the prefix of the mirror's tags, if they count. */
export async function checkoutOf(
  mirror: Mirror,
  commit: CommitId,
  refs: { readonly branch: string } | { readonly tags: string },
  signal: AbortSignal,
): Promise<Checkout> {
  const object = (await local(mirror, ["cat-file", "commit", commit], signal, 256 * megabyte)).toString(
    "latin1",
  )
  if ("branch" in refs) return { object, ...refs }
  const args = ["for-each-ref", `--points-at=${commit}`, "--format=%(refname)", refs.tags]
  const names = (await local(mirror, args, signal)).toString("utf8").split("\n").slice(0, -1)
  return { object, tags: names.map((name) => name.slice(refs.tags.length)) }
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
 * Paths that differ from an earlier commit, usually the previous one on the branch; without one, all paths. Both
 * may be folders, as `COMMIT:FOLDER`.
 */
export async function changedIn(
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
}

export async function entriesOf(
  mirror: Mirror,
  commit: CommitId,
  signal: AbortSignal,
): Promise<readonly Entry[]> {
  const args = ["ls-tree", "-r", "-z", "--long", "--full-tree", commit]
  return (await local(mirror, args, signal, 256 * megabyte))
    .toString("latin1")
    .split("\0")
    .flatMap((line) => {
      const [, mode, id, size, path] = /^(\d+) \w+ ([0-9a-f]+) +(\d+|-)\t(.*)$/s.exec(line) ?? []
      return mode && id && path ? [{ mode, id, size: Number(size), path }] : []
    })
}

/** The content of each object, in order. */
export async function readBlobs(
  mirror: Mirror,
  ids: readonly string[],
  signal: AbortSignal,
): Promise<readonly Buffer[]> {
  const input = Buffer.from(ids.map((id) => `${id}\n`).join(""))
  const out = await local(mirror, ["cat-file", "--batch"], signal, 256 * megabyte, input)
  let at = 0
  return ids.map(() => {
    const start = out.indexOf("\n", at) + 1
    const end = start + Number(out.toString("latin1", at, start).split(" ")[2])
    at = end + 1
    return out.subarray(start, end)
  })
}

/** A symbolic link is not followed and does not count as a configuration. */
export async function configAt(
  mirror: Mirror,
  commit: CommitId,
  signal: AbortSignal,
  folder: string | undefined,
): Promise<string | undefined> {
  const args = ["ls-tree", "-z", "--long", commit, "--", posix.join(folder ?? "", "immunity.yaml")]
  const entry = (await local(mirror, args, signal)).toString("utf8")
  const found = /^100(?:644|755) blob ([0-9a-f]{40,64}) +([0-9]+)\t[^\0]+\0$/.exec(entry)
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
  input?: Buffer,
): Promise<Buffer> {
  const result = await send(mirror, args, signal, limit, input)
  const command = args.find((word) => !word.startsWith("-"))
  if (result.code !== 0) throw new Error(`git ${command} failed in ${mirror.dir}: ${result.said}`)
  return result.out
}

const send = (
  { dir, limits, run }: Mirror,
  args: readonly string[],
  signal: AbortSignal,
  limit: number,
  input?: Buffer,
): Promise<GitResult> => run({ args, dir, timeoutMs: limits.queryMs, limit, signal, input })

/** Shortens untrusted text to one line. */
const line = (text: string, length: number): string =>
  plain(text).replaceAll("\n", " ").trim().slice(0, length).toWellFormed()
