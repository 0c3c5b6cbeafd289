import { execFile } from "node:child_process"
import { globSync } from "node:fs"
import { realpath, stat } from "node:fs/promises"
import { dirname, join } from "node:path"
import { promisify } from "node:util"
import { closedAbove } from "../../lib/closed-folders.ts"

/** `folder` contains a `node` of this version. */
export type InstalledNode = { readonly version: string; readonly folder: string }

/** By file and the time of its last change, because a package manager replaces a Node in place. */
const versions = new Map<string, Promise<string | undefined>>()

/** The Nodes in these folders, in their order. A folder may contain `*`. */
export async function installedNodes(patterns: readonly string[]): Promise<readonly InstalledNode[]> {
  const folders = patterns.flatMap((pattern) =>
    pattern.includes("*") ? globSync(pattern).sort().reverse() : [pattern],
  )
  const found = await Promise.all(folders.map((folder) => nodeIn(folder).catch(() => undefined)))
  return found.filter((node) => node !== undefined)
}

async function nodeIn(folder: string): Promise<InstalledNode | undefined> {
  const link = join(folder, "node")
  const file = await realpath(link)
  // A root agent runs builds and instances as other users, unless they cannot even run its own Node.
  const needsOpenFolder = process.getuid?.() === 0 && closedAbove(process.execPath).length === 0
  if (needsOpenFolder && [folder, file].some((path) => closedAbove(path).length > 0)) return undefined
  const key = `${file} ${(await stat(file)).ctimeMs}`
  const known = versions.get(key) ?? versionOf(link)
  versions.set(key, known)
  const version = await known
  if (version === undefined) versions.delete(key)
  // A link may lie among a project's other programs, which must not get onto the PATH with it.
  return version === undefined
    ? undefined
    : { version, folder: file.endsWith("/node") ? dirname(file) : folder }
}

const versionOf = (file: string): Promise<string | undefined> =>
  promisify(execFile)(file, ["--version"], { timeout: 30_000, env: {} }).then(
    ({ stdout }) => /^v(\d+\.\d+\.\d+)/.exec(stdout)?.[1],
    () => undefined,
  )
