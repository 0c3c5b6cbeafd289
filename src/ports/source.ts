import type { Readable } from "node:stream"
import type { CommitId } from "../core/model/ids.ts"
import type { Instant } from "../core/model/time.ts"
import type { Source } from "../core/state/application.ts"

export type SeenCommit = {
  readonly commit: CommitId
  readonly subject: string
  readonly author: string
  readonly email: string
  readonly committedAt: Instant
  /**
   * Paths that differ from the commit before; the oldest of several is compared with the last known commit.
   * They are relative to the build's root, and leave out folders that the application does not use.
   */
  readonly changed: readonly string[]
  /** Its message asks not to deploy it. */
  readonly skips?: true | undefined
  /** The text of immunity.yaml at that commit; undefined when there is none. */
  readonly config: string | undefined
}

/** What a commit has, by paths from the top of the repository. */
export type CommitListing = {
  /** The folder of immunity.yaml, which is "" at the top. */
  readonly folder: string
  readonly entries: ReadonlyMap<string, "file" | "link" | "submodule">
}

/** A larger file has no text. */
export const maxCommitFileBytes = 1024 ** 2

/** `read` never follows a symbolic link: it gives the link's target. */
export type CommitFiles = CommitListing & { readonly read: (path: string) => string | undefined }

/** Like `CommitFiles`, but several files are read at once. */
export type CommitTree = CommitListing & {
  readonly readAll: (paths: readonly string[]) => Promise<ReadonlyMap<string, string>>
}

/** The repository can be read, but lacks the branch. `successor`: its default branch, or else any other. */
export class BranchMissing extends Error {
  readonly successor: string

  constructor(message: string, successor: string) {
    super(message)
    this.successor = successor
  }
}

/** Reads commits. No code of a repository ever runs here. */
export interface CommitSource {
  /** The branch to use when none is named: `main`, or else the repository's default branch. */
  defaultBranch(url: string, signal: AbortSignal): Promise<string>
  /** The newest commit of the branch. Throws if the repository cannot be read. */
  head(source: Source, signal: AbortSignal): Promise<CommitId>
  /**
   * Calls `onChange` when the head may have changed. Changes may be missed, so it does not replace polling.
   * Returns the function that stops watching, or undefined if this source cannot be watched.
   */
  watch?(source: Source, onChange: () => void): (() => void) | undefined
  /**
   * The newest `limit` commits from `since` to `head`, oldest first; only the head if `since` is unknown.
   * `formerFolder`: the application's folder at `since`, if that was another one; "" is the whole repository.
   */
  commits(
    source: Source,
    since: CommitId | undefined,
    head: CommitId,
    limit: number,
    signal: AbortSignal,
    formerFolder?: string,
  ): Promise<readonly SeenCommit[]>
  /** The files of a commit, for an immunity.yaml that refers to some. */
  tree?(source: Source, commit: CommitId, signal: AbortSignal): Promise<CommitTree>
  /** The given commits that are not in the history of `head`. */
  missing(
    source: Source,
    commits: readonly CommitId[],
    head: CommitId,
    signal: AbortSignal,
  ): Promise<readonly CommitId[]>
  /** A tar of the build's root at exactly this commit (`git archive`), which may start with a `commitHeader`. */
  archive(source: Source, commit: CommitId, signal: AbortSignal): Promise<Readable>
}
