import type { AppName, RegionName, ReleaseId } from "./ids.ts"
import type { Duration, Instant } from "./time.ts"

const minute: Duration = 60_000

/**
 * The ways in which Immunity itself ends or refuses an application's work, and how long each is reported after it
 * last happened. Those that only a release causes stay longer, because they are over before anyone looks.
 */
export const reportedFor = {
  "redirect-loop": 5 * minute,
  "redirect-conflict": 5 * minute,
  "untrusted-proxy": 5 * minute,
  overloaded: 2 * minute,
  "no-connections": 2 * minute,
  "queue-full": 60 * minute,
  "response-timeout": 10 * minute,
  "idle-timeout": 10 * minute,
  drained: 60 * minute,
  "drain-limit": 60 * minute,
  killed: 60 * minute,
  "memory-limit": 60 * minute,
  "write-refused": 60 * minute,
} as const satisfies Record<string, Duration>

export type InterventionCause = keyof typeof reportedFor

/** This many different clients show that a problem is not one client's own. */
export const severalClients = 3

/** How often a cause has occurred, since it last stayed away for the time in `reportedFor`. */
export type Intervention = {
  readonly cause: InterventionCause
  readonly count: number
  readonly lastAt: Instant
  /** Short hashes of the latest different clients, up to `severalClients`; absent where no request is concerned. */
  readonly clients?: readonly number[] | undefined
}

/** An intervention of an agent in an instance. */
export type InstanceIntervention = Intervention & {
  readonly app: AppName
  readonly region: RegionName
  readonly release: ReleaseId
  /** The instance's start command, by which its release knows its process type. */
  readonly command: string
  /** The value of the setting that applied: milliseconds or bytes. */
  readonly limit?: number | undefined
  /** For users only: the change to make, where the instance's log shows it. */
  readonly remedy?: string | undefined
}

/** False also for a cause that only a newer router or agent knows. */
export const isReported = (
  { cause, lastAt }: Pick<Intervention, "cause" | "lastAt">,
  now: Instant,
): boolean => now - lastAt < reportedFor[cause]
