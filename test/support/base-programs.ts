import { chmodSync, existsSync, mkdtempSync, rmSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { delimiter, join } from "node:path"
import type { TestProject } from "vitest/node"

declare module "vitest" {
  interface ProvidedContext {
    baseProgramsFolder: string
  }
}

/** Git, and programs that every Linux system has: the shell, tar, coreutils, util-linux and the like. */
const programs = `git sh bash env tar gzip grep sed find getent
  basename cat chmod cp cut date dirname echo false head id kill ln ls mkdir mkfifo mktemp mv printf readlink rm
  sleep sort tail touch tr true uname wc yes mount prlimit setpriv setsid unshare`.split(/\s+/)

/** Creates the only folder on the PATH of `npm test`, so that a test that needs more fails on every machine. */
export default function setup(project: TestProject): () => void {
  const folder = mkdtempSync(join(tmpdir(), "immunity-programs-"))
  // Under root, builds and instances run as other users.
  chmodSync(folder, 0o755)
  symlinkSync(process.execPath, join(folder, "node"))
  const searched = (process.env.PATH ?? "").split(delimiter)
  for (const name of programs) {
    const found = searched.map((parent) => join(parent, name)).find((file) => existsSync(file))
    if (found !== undefined) symlinkSync(found, join(folder, name))
  }
  project.provide("baseProgramsFolder", folder)
  return () => rmSync(folder, { recursive: true })
}
