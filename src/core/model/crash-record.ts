import type { InstanceId } from "./ids.ts"
import type { Instant } from "./time.ts"

/** Who is responsible for a crash. It is decided once, and stored in the crash's event. */
export type Blame =
  | "release"
  /** The previous release crashes too. Both crashes are counted for their comparison, but prove nothing alone. */
  | "shared"
  /** The server or a service has a fault, or the region is in maintenance. */
  | "server"
  /** A worker has ended on purpose, and expects to be restarted. */
  | "nobody"

/** The crashes of one process type of a pool. */
export type CrashRecord = {
  /** Crashes that are not the server's fault. */
  readonly count: number
  /** `blame` is absent if an earlier version has recorded the crash. */
  readonly latest: {
    readonly at: Instant
    readonly instance: InstanceId
    readonly because: string
    readonly blame: Blame | undefined
  }
  /** Crashes since an instance last ran stably, whoever is to blame. They delay the next start. */
  readonly consecutive: number
  /** Instances that crashed before they were healthy, since the last one that became healthy. */
  readonly failedStarts: number
  /** An instance has run stably before it crashed. */
  readonly hasWorked: boolean
  /** The latest of the consecutive crashes, as far back as the release is to blame for all of them. */
  readonly series?: Series | undefined
  /**
   * The starts of the rounds for which the release is to blame, oldest first. A new round begins when a replacement
   * runs stably and then crashes, so one incident is one round, however many instances it ends.
   */
  readonly rounds: readonly Instant[]
  /** The start of the latest round, whoever is to blame. */
  readonly latestRound?: Instant | undefined
}

/** `hasRelapsed`: an instance that was started after the first of these crashes has crashed too. */
type Series = { readonly since: Instant; readonly crashes: number; readonly hasRelapsed: boolean }
