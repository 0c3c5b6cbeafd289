import { execFileSync, spawnSync } from "node:child_process"
import type { Tree } from "./record.ts"
import type { Commit } from "./selection.ts"

/** A submission usually has several commits, and CI runs only for its last one. */
const recentCommits = 20

const git = (...args: readonly string[]): string =>
  execFileSync("git", args, { encoding: "utf8", maxBuffer: 2 ** 26 }).trim()

/** The commit of this checkout, with the suffix `.modified` if there are uncommitted changes. */
export const testedCommit = (): string =>
  git("rev-parse", "HEAD") + (git("status", "--porcelain") === "" ? "" : ".modified")

export function readTree(commit: string): Tree {
  const lines = git("ls-tree", "-r", "--format=%(objectname)%x09%(path)", commit).split("\n")
  const files = lines.map((line) => line.split("\t")).map(([id = "", file = ""]) => [file, id] as const)
  return { commit, files: new Map(files) }
}

/** Undefined if the repository has no such commit. */
export function readCommit(name: string): (Commit & { readonly id: string }) | undefined {
  const verify = ["rev-parse", "--verify", "--quiet", "--short", "--end-of-options", `${name}^{commit}`]
  const id = spawnSync("git", verify, { encoding: "utf8" }).stdout.trim()
  if (id === "") return undefined
  const changed = git("log", `-${recentCommits}`, "--format=", "--name-only", "--no-renames", id).split("\n")
  return {
    id,
    number: Number(git("rev-list", "--count", id)),
    changedFiles: [...new Set(changed)].filter((file) => file !== ""),
  }
}
