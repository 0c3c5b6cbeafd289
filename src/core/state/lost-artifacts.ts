import type { BuiltImage } from "../model/built-image.ts"
import type { Digest, JobId, ReleaseId, ServerName } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"

/** Artifacts that servers should have and no longer do, as after `docker system prune`. */
export type LostArtifacts = {
  readonly byServer: Readonly<Record<ServerName, readonly Digest[]>>
  /** An application recovers one at a time. */
  readonly recovery?: Recovery | undefined
  /** These are tried again only for a rollback. */
  readonly failures: Readonly<Record<Digest, { readonly job: JobId; readonly because: string }>>
}

/** A build job, which first looks for the artifact on other servers and in the backup. */
export type Recovery = {
  readonly release: ReleaseId
  readonly digest: Digest
  readonly server: ServerName
  readonly job: JobId
  readonly attempt: number
  readonly deadline: Instant
}

export type LostArtifactEvent =
  | {
      readonly type: "lost-artifacts-reported"
      readonly server: ServerName
      readonly digests: readonly Digest[]
    }
  | { readonly type: "artifact-recovery-started"; readonly recovery: Recovery }
  /** `rebuilt` takes the place of the lost artifact in every release; absent: the same one is back. */
  | {
      readonly type: "artifact-recovered"
      readonly release: ReleaseId
      readonly rebuilt?:
        | { readonly digest: Digest; readonly bytes: number; readonly image?: BuiltImage }
        | undefined
    }
  | { readonly type: "artifact-recovery-failed"; readonly release: ReleaseId; readonly because: string }
