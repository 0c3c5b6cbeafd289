import type { BackupReport } from "../core/model/backups.ts"
import type { AppName, Digest, JobId } from "../core/model/ids.ts"
import type { AgentJob } from "./agent.ts"

/** Takes and verifies a server's backups on their schedule, also while the control plane is down. */
export interface Backups {
  /** Undefined without a destination. */
  readonly report: BackupReport | undefined
  /** The verifications for drills. They are not stored, so the control plane repeats one after a restart. */
  readonly jobs: readonly AgentJob[]
  verify(app: AppName, job: JobId): void
  /** Loads a release from the destination. False if that does not have it, or if there is none. */
  restoreRelease(digest: Digest, signal: AbortSignal): Promise<boolean>
  close(): void
}
