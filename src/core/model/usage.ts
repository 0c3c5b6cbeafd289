import { sumOf } from "./counts.ts"
import type { Change } from "./finding.ts"
import type { RolloutNumber } from "./ids.ts"
import type { Proportion } from "./proportion.ts"
import type { FailedRead, RepeatResult } from "./repeats.ts"
import type { Rule } from "./rule.ts"
import type { SignalName } from "./signal-table.ts"
import type { Symptom } from "./symptom.ts"
import type { Instant } from "./time.ts"

/** A 16-bit hash. So many addresses and cookies share each value that none can be recovered from it. */
export type ClientId = number

/** A release whose uses are compared with the record. */
export type Verification = {
  readonly rollout: RolloutNumber
  readonly previous: RolloutNumber
  readonly isRollingOut: boolean
  /** False while only its evidence is collected, as during the rollout of its successor. */
  readonly isJudged: boolean
  /** During the watch, a server error also opens the comparison of an endpoint that was verified. */
  readonly isWatched: boolean
  /** It has been replaced, or its time is up. Its verified endpoints still join the record. */
  readonly isOver: boolean
  readonly signals: readonly SignalName[]
  readonly tolerances: { readonly errorRate: number; readonly latencyMs: number }
  /** Intended changes, in the syntax of `accept`. */
  readonly accept: readonly string[]
  /** Endpoints that fail on the previous release too. A failure elsewhere goes before theirs. */
  readonly excused: readonly string[]
  /** Earlier uses belong to a suspicion that has ended. */
  readonly clearedAt: Instant
  /** Earlier failures may be the fault of an instance that has been replaced. Undefined while that is happening. */
  readonly freshSince: Instant | undefined
  /** `since`: the start of its latest step. `symptom` is absent for a suspicion about the whole region. */
  readonly suspicion: { readonly since: Instant; readonly symptom: UsageSymptom | undefined } | undefined
}

export type RegionUsage = {
  /** The newest release with traffic. Its uses are recorded wherever they are not compared. */
  readonly serving: RolloutNumber | undefined
  /** Oldest first. */
  readonly verifications: readonly Verification[]
  /** False where only errors are recorded, as for an application without requests. */
  readonly recordsUses: boolean
  /** The live release, if its errors are recorded. */
  readonly logging: RolloutNumber | undefined
  readonly errorWatch: ErrorWatch | undefined
  readonly workerWatch: WorkerWatch | undefined
}

/** A release whose workers are suspected when they keep logging an error that no earlier release has had. */
export type WorkerWatch = Pick<Verification, "rollout" | "previous" | "accept" | "clearedAt"> & {
  /** The application has no requests, so its web process is a worker too. */
  readonly includesWeb: boolean
  /** `since`: the start of its latest step. */
  readonly suspicion: { readonly since: Instant; readonly signature: string | undefined } | undefined
}

export type WorkerError = Extract<Symptom, { kind: "new-error" }>

/** One reading of a release's logs that contained an error. */
export type Reading = {
  readonly at: Instant
  readonly pool: RolloutNumber
  readonly lines?: number | undefined
}

export const linesIn = (readings: readonly Reading[]): number => sumOf(readings, ({ lines = 1 }) => lines)

/** The error that is suspected, or else the most frequent new one, with its readings on both releases. */
export type WorkerAssessment = {
  readonly rollout: RolloutNumber
  readonly since: Instant | undefined
  readonly symptom: WorkerError
  /** Oldest first. */
  readonly readings: readonly Reading[]
}

/** A live release whose logged errors and crashes are compared with those of earlier releases. */
export type ErrorWatch = Pick<Verification, "rollout" | "previous" | "accept" | "clearedAt"> & {
  /** The signatures of each announcement so far. */
  readonly announcements: readonly (readonly string[])[]
  /** The step of an open suspicion about failures. */
  readonly incident: "experiment" | "reported" | undefined
  /** Earlier errors belong to an incident that is over. */
  readonly recoveredAt: Instant
}

/** `process` is absent for web instances. */
export type AnnouncedError = { readonly signature: string; readonly process?: string | undefined }

export type NewError = AnnouncedError & { readonly because: string }

/** `state`: the latest one that showed the change. */
export type UsageChange = Change & Pick<Rule, "severity"> & { readonly state: string }

/** Requests that used to work and no longer do. It raises a suspicion, but does not prove a cause. */
export type UsageSymptom = {
  readonly kind: "usage"
  readonly because: string
  readonly since: Instant
  readonly foundAt: Instant
  /** The gravest comes first. */
  readonly changes: readonly UsageChange[]
  readonly clients: readonly ClientId[]
  /** One of `clients` that an experiment keeps on the release at first, because the others may not ask again. */
  readonly witness?: ClientId | undefined
  readonly rate: number
  /** The release from which the record is. */
  readonly lastWorkedOn: RolloutNumber
  /** The signature of a new error that was logged beside the failures. */
  readonly error?: string | undefined
  /** Set while repeats of this request are the evidence, instead of further uses. */
  readonly failedRead?: FailedRead | undefined
}

/** The most that a symptom names. */
export const [maxChanges, maxClients] = [20, 100]

export const isFailure = ({ changes }: Pick<UsageSymptom, "changes">): boolean =>
  changes[0]?.severity === "failure"

/** The uses of the suspected endpoints since their symptom was found. */
export type UsageEvidence = {
  /** `confirmed`: only the release is affected, and was affected again after the previous one had worked. */
  readonly result: "confirmed" | "shared" | "recovered" | "open"
  /** The endpoints at which the previous release was affected too. */
  readonly failedOnPrevious: readonly string[]
  /** One more success on the previous release would confirm it. */
  readonly lacksOnlySuccess: boolean
  /** The affected uses on each release. */
  readonly release: Proportion
  readonly previous: Proportion
  /** All affected requests to the release, including those that raised the suspicion or were not reported as uses. */
  readonly affected: number
  readonly lastAffectedAt: Instant
  readonly lastDivertedAt: Instant
  /** Whether the release served such a request before the symptom began. */
  readonly hasWorked: boolean
}

export type UsageAssessment = {
  readonly rollout: RolloutNumber
  /** The step of the rollout's suspicion that the assessment is about. */
  readonly since: Instant | undefined
  readonly symptom: UsageSymptom | undefined
  readonly evidence: UsageEvidence | undefined
  /** The symptoms of single requests that have just failed. Each is suspected only if its repeats fail too. */
  readonly failedReads: readonly UsageSymptom[]
  /** The latest round of repeats that a router has reported. */
  readonly repeated: RepeatResult | undefined
}
