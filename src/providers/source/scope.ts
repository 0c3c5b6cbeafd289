import { parse } from "yaml"
import { buildRootPattern, type Layout, layoutOf } from "../../core/model/build-root.ts"
import type { CommitId } from "../../core/model/ids.ts"
import { isWithin } from "../../lib/file-trees.ts"
import { megabyte } from "./git-limits.ts"
import { configAt, entriesOf, type Mirror, readBlobs, type Scope, submoduleMode } from "./git-mirror.ts"
import { fromBytes } from "./submodules.ts"
import { isManifest, unusedFolders } from "./unused-folders.ts"

/** Above this total, manifests are not read, and every change below the root counts. */
const maxManifestBytes = 32 * megabyte

/** The paths whose changes release the application in `path`, according to this commit. */
export async function scopeAt(
  mirror: Mirror,
  commit: CommitId,
  path: string | undefined,
  signal: AbortSignal,
): Promise<Scope> {
  const { root, folder } = await layoutAt(mirror, commit, path, signal)
  if (folder === "") return { root, unused: [] }
  const prefix = root === "" ? "" : `${root}/`
  const entries = (await entriesOf(mirror, commit, signal))
    .map((entry) => ({ ...entry, path: fromBytes(entry.path) }))
    .flatMap((entry) => below(root, [entry.path]).map((path) => ({ ...entry, path })))
  const files = entries.filter(({ mode, path }) => mode !== submoduleMode && isManifest(path))
  if (files.reduce((sum, { size }) => sum + size, 0) > maxManifestBytes) return { root, unused: [] }
  const texts = await readBlobs(
    mirror,
    files.map(({ id }) => id),
    signal,
  )
  const workspace = {
    manifests: new Map(files.map(({ path }, i) => [path, texts[i]?.toString("utf8") ?? ""])),
    submodules: entries.filter(({ mode }) => mode === submoduleMode).map(({ path }) => path),
  }
  return { root, unused: unusedFolders(workspace, folder).map((unused) => prefix + unused) }
}

export async function layoutAt(
  mirror: Mirror,
  commit: CommitId,
  path: string | undefined,
  signal: AbortSignal,
): Promise<Layout> {
  return layoutIn(path === undefined ? undefined : await configAt(mirror, commit, signal, path), path)
}

/** A root that is invalid counts as absent; the reader of the file reports it. */
export function layoutIn(config: string | undefined, path: string | undefined): Layout {
  const declared = path === undefined ? undefined : declaredRoot(config ?? "")
  const isValid = typeof declared === "string" && new RegExp(buildRootPattern).test(declared)
  return (isValid ? layoutOf(path, declared) : undefined) ?? { root: path ?? "", folder: "" }
}

function declaredRoot(config: string): unknown {
  try {
    const text = config.replaceAll(/\r(?!\n)/g, "\n")
    return parse(text, { merge: true, uniqueKeys: false, logLevel: "error" })?.build?.root
  } catch {
    // The paths of a rejected commit are remembered, since they may include a migration.
    return /\broot: *["']?([./]+)/.exec(config)?.[1]
  }
}

/** The paths in a scope, relative to its root. */
export const pathsInScope = ({ root, unused }: Scope, paths: readonly string[]): readonly string[] =>
  below(
    root,
    paths.filter((path) => !isWithin(path, unused)),
  )

const below = (root: string, paths: readonly string[]): readonly string[] =>
  root === ""
    ? paths
    : paths.flatMap((path) => (path.startsWith(`${root}/`) ? path.slice(root.length + 1) : []))
