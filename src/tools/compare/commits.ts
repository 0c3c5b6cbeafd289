import { execFileSync, spawnSync } from "node:child_process"
import { existsSync } from "node:fs"
import { join } from "node:path"
import type { Checkout } from "../../lib/commit-header.ts"
import { exit, Stop } from "../../lib/exit.ts"

export type Commit = { readonly id: string; readonly subject: string }

const run = (cwd: string, args: readonly string[]) =>
  spawnSync("git", args, { cwd, maxBuffer: 64 * 1024 ** 2 })

function git(args: readonly string[], encoding: BufferEncoding = "utf8", cwd = "."): string | undefined {
  const { status, stdout } = run(cwd, args)
  return status === 0 ? stdout.toString(encoding) : undefined
}

/** Resolves a name in the repository of the working folder. */
export function commitNamed(name: string): Commit {
  if (git(["rev-parse", "--git-dir"]) === undefined)
    throw new Stop(
      exit.usage,
      `${process.cwd()} is not in a Git repository; run immunity compare in your project's folder`,
    )
  const id = git(["rev-parse", "--verify", "--quiet", "--end-of-options", `${name}^{commit}`])?.trim()
  if (id === undefined)
    throw new Stop(
      exit.usage,
      `${JSON.stringify(name.slice(0, 100))} is no commit of this repository; name one from git log, and fetch the history first in a shallow clone`,
    )
  return { id, subject: git(["log", "-1", "--format=%s", id])?.trim() ?? "" }
}

/** The text of a file of the working folder, at a commit. */
export const fileAt = ({ id }: Commit, name: string): string | undefined => git(["show", `${id}:./${name}`])

export const checkoutOf = ({ id }: Commit): Checkout => ({
  object: git(["cat-file", "commit", id], "latin1") ?? "",
})

/** Writes the files below `folder` at a commit to a tar, with those of the submodules that are checked out. */
export function archive(id: string, folder: string, file: string, prefix = ""): void {
  const { status, stderr } = run(folder, [
    "archive",
    "--format=tar",
    `--prefix=${prefix}`,
    `--output=${file}`,
    id,
  ])
  if (status !== 0)
    throw new Stop(exit.undecided, `the files of ${id.slice(0, 7)} could not be read: ${stderr}`.trim())
  const entries = git(["ls-tree", "-r", "-z", id], "utf8", folder) ?? ""
  for (const [, commit = "", path = ""] of entries.matchAll(/(?<=^|\0)160000 commit (\w+)\t([^\0]+)/g)) {
    if (!existsSync(join(folder, path, ".git"))) continue
    archive(commit, join(folder, path), `${file}.part`, `${prefix}${path}/`)
    execFileSync("tar", ["--concatenate", "-f", file, `${file}.part`])
  }
}
