import type { CommitId } from "../../core/model/ids.ts"
import { commitHeader } from "../../lib/commit-header.ts"
import type { CommitSource, SeenCommit } from "../../ports/source.ts"
import { treeAt } from "./commit-tree.ts"
import { readAddress, readCommitId, type TokenOf } from "./git-address.ts"
import { defaultLimits, type GitLimits } from "./git-limits.ts"
import {
  changedIn,
  checkoutOf,
  commitsBetween,
  hasCommit,
  type Mirror,
  notInHistory,
  readCommit,
} from "./git-mirror.ts"
import { isTags, keptTags, Mirrors } from "./git-mirrors.ts"
import { LocalHeads } from "./local-heads.ts"
import { LocalRefs } from "./local-refs.ts"
import { layoutAt, layoutIn, pathsInScope, scopeAt } from "./scope.ts"
import { archiveWhole } from "./whole-tree.ts"

export type GitSourceOptions = {
  /** The folder of the mirrors. */
  readonly dir: string
  readonly tokenOf?: TokenOf | undefined
  readonly limits?: Partial<GitLimits> | undefined
}

/**
 * Reads commits from git repositories through bare mirrors in `dir`, without a repository's own settings,
 * hooks or filters. After a rewrite, a branch gives all commits that the last known one lacks.
 */
export function gitSource(options: GitSourceOptions): CommitSource {
  const mirrors = new Mirrors(options.dir, { ...defaultLimits, ...options.limits }, options.tokenOf)
  const localHeads = new LocalHeads()
  const localRefs = new LocalRefs()
  return {
    defaultBranch: (url, signal) => mirrors.defaultBranch(url, signal),

    head: (source, signal) => localHeads.head(source, () => mirrors.head(source, signal)),

    watch: (source, onChange) => localRefs.watch(source, onChange),

    async commits(source, since, head, limit, signal, formerFolder) {
      const { folder } = source
      const mirror = await mirrors.find(source, readCommitId(head), signal)
      const from = since === undefined ? undefined : readCommitId(since)
      const known = from !== undefined && (await hasCommit(mirror, from, signal))
      const scope = await scopeAt(mirror, head, folder, signal)
      const between = (after: CommitId | undefined, max: number) =>
        commitsBetween(mirror, after, head, max, signal, scope)
      // A tag is released as a single commit, regardless of those since the last tag.
      const ids = isTags(source)
        ? [head]
        : known
          ? await between(from, formerFolder === undefined ? limit : 1)
          : folder
            ? await between(undefined, 1)
            : [head]
      const seen: SeenCommit[] = []
      // Commits that are omitted, as beyond the limit, must not hide a migration.
      let previous = known ? from : undefined
      for (const id of ids) {
        const commit = await readCommit(mirror, id, signal, previous, folder)
        // The globs of a commit's file are relative to its own root, which may differ from the head's.
        const { root } = layoutIn(commit.config, folder)
        const moved =
          previous === undefined || formerFolder === undefined
            ? undefined
            : await changedSinceMove(mirror, previous, formerFolder, `${id}:${root}`, signal)
        const changed = (moved ?? pathsInScope({ ...scope, root }, commit.changed)).slice(
          0,
          mirror.limits.paths,
        )
        // A tag is a request to release its commit, whatever the message says.
        seen.push({ ...commit, changed, ...(isTags(source) && { skips: undefined }) })
        previous = id
      }
      return seen
    },

    async tree(source, commit, signal) {
      const id = readCommitId(commit)
      return treeAt(await mirrors.find(source, id, signal), id, source.folder ?? "", signal)
    },

    async missing(source, commits, head, signal) {
      const mirror = await mirrors.find(source, readCommitId(head), signal)
      return notInHistory(mirror, commits.map(readCommitId), head, signal)
    },

    async archive(source, commit, signal) {
      const id = readCommitId(commit)
      const mirror = await mirrors.find(source, id, signal)
      const { root } = await layoutAt(mirror, id, source.folder, signal)
      const location = { mirror, address: readAddress(source.url), commit: id, folder: root || undefined }
      const refs = isTags(source) ? { tags: keptTags } : { branch: source.branch }
      const header = commitHeader(await checkoutOf(mirror, id, refs, signal))
      const tar = await archiveWhole(location, (...sub) => mirrors.findAnywhere(...sub), signal)
      tar.unshift(header)
      return tar
    },
  }
}

/**
 * Compares an application's files in their former folder with `tree`, so that old migrations do not look new after a
 * move. Undefined if either folder does not exist.
 */
async function changedSinceMove(
  mirror: Mirror,
  since: CommitId,
  folder: string,
  tree: string,
  signal: AbortSignal,
): Promise<readonly string[] | undefined> {
  const { root } = await layoutAt(mirror, since, folder || undefined, signal)
  return changedIn(mirror, `${since}:${root}`, tree, signal).catch(() => undefined)
}
