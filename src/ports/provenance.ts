import type { CommitId, Digest, JobId } from "../core/model/ids.ts"
import type { Instant } from "../core/model/time.ts"
import type { RegistryCopy } from "./containers.ts"

/** The origin of an image: enough to verify it and to build it again. */
export type Provenance = {
  readonly image: Digest
  /** Set for a release of Compose files: its images, by service. `image` is then the digest of these and the tree. */
  readonly parts?: Readonly<Record<string, Digest>> | undefined
  /** The hosts of the URLs among its build arguments. */
  readonly builtFor?: readonly string[] | undefined
  readonly commit: CommitId
  readonly job: JobId
  /** The digest of the source tree that was built. */
  readonly tree: Digest
  readonly command?: string | undefined
  readonly network: "none" | "allowed"
  /** The images that the names after FROM meant at the time of the build. */
  readonly bases: readonly { readonly name: string; readonly digest?: Digest | undefined }[]
  readonly engine: string
  readonly builtAt: Instant
  /** Where servers can pull the image; absent: only from each other. */
  readonly registry?: RegistryCopy | undefined
}

/** The origins of a server's images. An image without a known origin does not run. */
export interface Provenances {
  of(image: Digest): Promise<Provenance | undefined>
  remember(provenance: Provenance): Promise<void>
  /** From now on the image does not run here. */
  forget(image: Digest): Promise<void>
  /** The images that were built from a tree. */
  from(tree: Digest): Promise<readonly Digest[]>
  /** Whether an image is part of a known release of Compose files, other than `except`. */
  isPart(image: Digest, except?: Digest): Promise<boolean>
  /** Parses another server's provenance; throws, with the reason, when it is invalid. */
  read(serialized: string): Provenance
}
