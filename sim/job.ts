import type { JobOfKind, JobSpec } from "../src/core/state/effects.ts"
import type { JobOutcome } from "../src/core/state/input.ts"
import { releaseCommand } from "./init-file.ts"

export type SimJob = {
  readonly serial: number
  readonly job: JobSpec
  readonly app: string
  readonly startedAt: number
  /** Infinite while its end is not known. */
  readonly endsAt: number
  readonly outcome: JobOutcome | undefined
  readonly work?: Work | undefined
}

/** A job whose outcome depends on the world at its end. */
export type Work = {
  /** Undefined: it runs until it is stopped. */
  readonly forMs: number | undefined
  /** Without an outcome, the agent has restarted and forgotten the job. */
  readonly end: () => JobOutcome | undefined
  readonly stop?: (because: string) => void
}

export const isReleaseCommand = (job: JobSpec): job is JobOfKind<"task"> =>
  job.kind === "task" && job.instance.run.start === releaseCommand
