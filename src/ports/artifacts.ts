import type { Readable } from "node:stream"
import type { Digest } from "../core/model/ids.ts"
import type { Instant } from "../core/model/time.ts"

export type ManifestEntry =
  | {
      readonly path: string
      readonly kind: "file"
      readonly mode: number
      readonly size: number
      readonly sha256: string
    }
  | { readonly path: string; readonly kind: "link"; readonly target: string }

/** Build results by content: equal trees have equal digests, and an artifact never changes. */
export interface Artifacts {
  /** Stores a folder under the sha256 of its canonical manifest. Throws on files that cannot be in one. */
  add(folder: string): Promise<{ readonly digest: Digest; readonly bytes: number }>
  manifest(digest: Digest): Promise<readonly ManifestEntry[]>
  /**
   * Makes a private read-only copy at `folder`, which must not exist yet. Throws when the digest is unknown.
   */
  copy(digest: Digest, folder: string): Promise<void>
}

/** The trees that tests run in. */
export type Trees = Pick<Artifacts, "copy"> & {
  /** Whether the artifact is known but its tree is gone, as after an agent has moved to another machine. */
  readonly lacks?: (digest: Digest) => Promise<boolean>
}

/** Copies of artifacts for instances. Within a `group`, they share unchanged dependencies and large files. */
export interface SharedCopies {
  /** Like `Artifacts.copy`. Files in the folders of `except` are always private. */
  copyShared(digest: Digest, folder: string, group: string, except: readonly string[]): Promise<void>
  /** Keeps modified files out of later copies. */
  unshare(digest: Digest, group: string, paths: readonly string[]): Promise<void>
  /** Frees unused shared files. A group with copies keeps those of stored artifacts, for a fast rollback. */
  pruneShared(): Promise<void>
}

/** The parts left out of a lean tar could not be fetched; the whole tar may be sent. */
export class NotFetched extends Error {}

/** Artifacts that can be copied between servers. */
export interface ArtifactTransfer {
  has(digest: Digest): Promise<boolean>
  /** Those whose images somebody else has removed, unless a registry has them. */
  lost?(digests: readonly Digest[]): Promise<readonly Digest[]>
  /** A number that changes when an artifact may have been lost; undefined if that is unknown. It costs nothing. */
  removals?(): number | undefined
  /**
   * A tar of its files. `lean`: without parts that the other server can fetch from a registry, if there is
   * one. Throws when the digest is unknown.
   */
  pack(digest: Digest, lean?: boolean): Promise<Readable>
  /**
   * Stores a tar. Throws, and keeps nothing, when its content does not match the digest; `NotFetched` when
   * parts left out of a lean tar could not be fetched.
   */
  unpack(digest: Digest, tar: Readable): Promise<void>
  /**
   * Removes an artifact and returns the freed bytes; 0 for one that is missing or not ours. Undefined, and it
   * stays, when added at or after `addedBefore` or still in use.
   */
  remove(digest: Digest, addedBefore: Instant): Promise<number | undefined>
}
