import type { Cost } from "../model/cost.ts"
import type { CrashRecord } from "../model/crash-record.ts"
import type { Gap, Hint } from "../model/finding.ts"
import type { CommitId, JobId, RegionName, ReleaseId, RolloutNumber } from "../model/ids.ts"
import type { Migrations } from "../model/migrations.ts"
import type { Action, Policy, RegionPolicy, Strategy } from "../model/policy.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Verdict } from "../model/verdict.ts"
import type { Pause } from "./migration-trial.ts"
import type { Overruled } from "./overruled.ts"
import type { QueuedCheckResults, QueueHalt } from "./queued-checks.ts"
import type { Watched } from "./suspicion.ts"

/** One numbered attempt to bring a release into a region. */
export type Rollout = Plan & Progress & Pool & Watched & (Deployment | Restore | BisectionTest)

export type Purpose = Rollout["purpose"]

/** The usual purpose: a new release goes through gates, tests and analysis. */
type Deployment = Change &
  QueuedCheckResults & {
    readonly purpose: "deploy"
    /** `stoppedBy`: the operator who asked for it to be stopped. */
    readonly releaseCommand?:
      | (Omit<TestRun, "name"> & {
          readonly stoppedBy?: string | undefined
          readonly endedAt?: Instant | undefined
        })
      | undefined
    readonly pause?: Pause | undefined
    /** Why the defaults of its bridges could not be set. */
    readonly bridgeFailure?: string | undefined
    /** Its remaining steps were merged into one, because the baseline was failing. */
    readonly expedited?: true | undefined
    /** It serves only until a newer release can, and is not promoted to other regions. */
    readonly stopgap?: true | undefined
  }

/** A rollback to an earlier release: no gate, release command, test or analysis applies. */
type Restore = Without<Deployment> & {
  readonly purpose: "restore"
  /** The rollout in which the release first served. */
  readonly origin: RolloutNumber
}

/** Tries one commit of a failed release with mirrored requests. It receives no live traffic. */
type BisectionTest = Change & Without<Deployment, keyof Change> & { readonly purpose: "bisect" }

/** The fields of another purpose can be read, as undefined, but not set. */
type Without<T, Kept = never> = { readonly [Key in Exclude<keyof T, "purpose" | Kept>]?: undefined }

/** How the release differs from the one that served when the rollout was queued. */
type Change = {
  /** Why the change is major; absent where it is small. */
  readonly major?: readonly string[] | undefined
  readonly migrations?: Migrations | undefined
}

/** Decided when the rollout is queued. */
type Plan = {
  readonly number: RolloutNumber
  readonly region: RegionName
  readonly release: ReleaseId
  /** The n-th try of this release in this region, from 1. */
  readonly attempt: number
  readonly strategy: Strategy
  readonly schedule: readonly Step[]
  /** The pool that was live when this rollout was queued, and its rollback target. */
  readonly from: RolloutNumber | undefined
  /** The policy at the release's commit. A later policy applies to the next rollout only. */
  readonly policy: Policy
  readonly queuedAt: Instant
  /** The first of the displaced rollouts before it, whose assignment of users it continues. */
  readonly continues?: RolloutNumber | undefined
}

type Progress = {
  readonly phase: Phase
  readonly startedAt: Instant | undefined
  readonly endedAt: Instant | undefined
  readonly approval: Approval | undefined
  /** Whether a user's request may have reached it; before that there is nothing to roll back. */
  readonly hadTraffic: boolean
  /** The last reported reason why its contract migration waits. */
  readonly reportedContractWait?: string | undefined
  /** The kept pool that was stopped for its database connections. No instance starts until it is gone. */
  readonly awaitsPool?: RolloutNumber | undefined
  /** The number of recorded evaluations. */
  readonly evaluations: number
  readonly lastEvaluation: Evaluation | undefined
  /** The last evaluation of each other stage, in their order. */
  readonly earlierStages?: readonly StageResult[] | undefined
  /** Its latest step ended early, so the bake need not collect the same evidence again. */
  readonly hasEnoughEvidence?: true | undefined
  /** The requests on which it was judged, by stage. A rehearsal has an entry once it has let the release pass. */
  readonly requests?: Readonly<Partial<Record<Stage, number>>> | undefined
  /** When its traffic returned after an interruption; earlier measurements are not judged any more. */
  readonly comparedSince?: Instant | undefined
  /** Set once an operator has declined to halt it or to roll it back. */
  readonly overruled?: Overruled | undefined
  /** The probability of a false alarm, where the server's budget allows less than usual. */
  readonly alpha?: number | undefined
  /** An operator selected its release after it was over, so it does not prevent another attempt. */
  readonly repeatable?: true | undefined
  /** The commit that brought the fault, once a bisection has found it, in a sentence with its doubts. */
  readonly fault?: { readonly commit: CommitId; readonly because: string } | undefined
}

/** The state of the rollout's instances. They outlive a successful rollout, so this keeps changing after it. */
type Pool = {
  /** By process type. */
  readonly crashes?: Readonly<Record<string, CrashRecord>> | undefined
  readonly replacements?: Replacements | undefined
  /** The process types that were stopped because they failed with stand-ins for credentials, and how they failed. */
  readonly unchecked?: Readonly<Record<string, string>> | undefined
  /** Sizes that replace those of the policy. */
  readonly scale?: Scale | undefined
  /** The size for which the current step was provisioned, if the pool has been scaled since. */
  readonly stepSize?: number | undefined
  /** The cost of extra instances; absent until the first one. */
  readonly cost?: Cost | undefined
}

/** By process type. `declared`: the size in the policy at the time; a commit that changes it takes over again. */
export type Scale = Readonly<Record<string, Scaled>>
/** `min` is set if an autoscaler chose `size`, and is the size that it may return to. */
type Scaled = { readonly size: number; readonly declared: number; readonly min?: number }

/** The recent attempts to replace the hung instances of a pool. */
export type Replacements = {
  /** Attempts that have not failed. */
  readonly count: number
  /** Attempts in a row whose instance never became healthy. */
  readonly failures: number
  /** The start of the latest attempt. */
  readonly at: Instant
}

/** One step of a schedule. Capacity and weight are shares, 0 to 1, of a full pool and of the route. */
export type Step = {
  readonly capacity: number
  readonly weight: number
  /** Whether canary and baseline are compared before the next step. */
  readonly analysis: boolean
}

export const allTraffic: Step = { capacity: 1, weight: 1, analysis: false }

/** The phase of a rollout, with exactly the fields that are valid in it. */
export type Phase =
  | {
      readonly name: "queued"
      readonly since: Instant
      readonly gate: Gate | undefined
      /** Its exploration has not passed yet, so its gate is still closed. */
      readonly explores?: true | undefined
      readonly halt?: QueueHalt | undefined
      /** The resource that is missing for its pool. */
      readonly lacks?: { readonly of: string; readonly because: string; readonly since: Instant } | undefined
    }
  | Underway
  | { readonly name: "holding"; readonly since: Instant; readonly during: Underway; readonly hold: Hold }
  /** The weight is returning to the old pool. */
  | {
      readonly name: "aborting"
      readonly since: Instant
      readonly because: string
      readonly to: RolloutNumber | undefined
      readonly then: "rolled-back" | "failed" | "cancelled" | "not-proven"
    }
  /** Weight 0 was observed; the new instances are drained, released and ended. */
  | {
      readonly name: "rolling-back"
      readonly since: Instant
      readonly because: string
      readonly to: RolloutNumber | undefined
      readonly then: "rolled-back" | "failed" | "cancelled" | "not-proven"
    }
  | { readonly name: "succeeded"; readonly at: Instant }
  | { readonly name: "rolled-back"; readonly at: Instant; readonly because: string }
  /** Stopped before any user met it: nothing was rolled back, nothing is locked. */
  | { readonly name: "failed"; readonly at: Instant; readonly because: string }
  /** Inconclusive: traffic was rolled back, and nothing is quarantined or locked. */
  | { readonly name: "not-proven"; readonly at: Instant; readonly because: string }
  | { readonly name: "rollback-failed"; readonly at: Instant; readonly because: string }
  /** `wasHalted`: a check in the queue had halted it, or it was displaced. */
  | { readonly name: "superseded"; readonly at: Instant; readonly by: ReleaseId; readonly wasHalted?: true }
  | { readonly name: "cancelled"; readonly at: Instant; readonly by: string; readonly because: string }

/** The phases that make progress by themselves. */
export type Underway =
  | {
      readonly name: "provisioning"
      readonly step: number
      readonly since: Instant
      readonly deadline: Instant
    }
  | {
      readonly name: "verifying"
      readonly step: number
      readonly since: Instant
      readonly tests: readonly TestRun[]
    }
  | { readonly name: "mirroring"; readonly since: Instant; readonly window: Window }
  | {
      readonly name: "shifting"
      readonly step: number
      readonly since: Instant
      readonly reachedAt: Instant | undefined
      readonly window: Window
    }
  /** The last weight was observed; the release is still watched and the old pool kept. */
  | { readonly name: "baking"; readonly since: Instant; readonly window: Window }

export type PhaseName = Phase["name"]

export type TestRun = {
  readonly name: string
  readonly job: JobId
  readonly passed: boolean | undefined
  /** How it failed the first time; when it passed then, it is flaky. */
  readonly before?: string | undefined
  /** How it failed, in a sentence with the test's name. */
  readonly because?: string | undefined
}

/** Healthy observed time: needed, observed so far, and the number of extensions. */
export type Window = {
  readonly needed: Duration
  readonly observed: Duration
  readonly extensions: number
  /** The observed time at which the evidence will probably suffice; absent if the window will run in full. */
  readonly expected?: Duration | undefined
}

/** The rule of a decision that ends a window early. */
export const enoughEvidence = "enough-evidence"

/** Whether this stage of a rollout ends as soon as its evidence suffices. */
export function endsEarly(rollout: Rollout, { name }: Pick<Underway, "name">): boolean {
  const { endsEarly: stages = [], pinnedSteps } = regionPolicy(rollout)
  return !pinnedSteps && stages.some((stage) => stage === name)
}

/** The observed time after which a window ends. It doubles while several applications have trouble at once. */
export const requiredTime = ({ needed, extensions }: Window, isSlowed: boolean): Duration =>
  needed * (1 + extensions) * (isSlowed ? 2 : 1)

/** Why a rollout is held, and what happens without intervention. */
export type Hold = {
  readonly why:
    | "no-data"
    | "baseline-unhealthy"
    /** The whole region is worse than before the release. */
    | "shared-harm"
    /** Neither side has a healthy instance. */
    | "outage"
    | "unsure"
    | "halted"
    | "paused"
    | "locked"
    | "frozen"
    | "proposal"
    | "maintenance"
    /** There was no capacity for its instances. */
    | "no-capacity"
    | "capacity"
  readonly because: string
  /** When `then` happens; absent if the hold lasts until an operator acts or the cause is resolved. */
  readonly until: Instant | undefined
  readonly then: string
  /** The action that is waiting for approval. */
  readonly proposal: Action | undefined
  /** The rule behind a proposed halt or rollback, if an analysis proposed it. */
  readonly rule?: string | undefined
  /** The reason for a rollback that waits for the rollback budget. `because` also names the budget. */
  readonly cause?: string | undefined
  /** Whether the new pool's weight goes to 0 during the hold, or stays as it is. */
  readonly weight: "frozen" | "zero"
  /** The users in `sticky.first` stay on the release, although its weight is 0. */
  readonly keepsFirst?: true | undefined
}

/** An approval request. A change to any part of it voids the approval. */
export type Gate = {
  readonly openedAt: Instant
  readonly expiresAt: Instant
  /** Evidence of the release's success in the previous region; `tests` where there is none. */
  readonly evidence: string
  readonly notAuthor: boolean
  /** Why approval is needed although the policy has no gate. */
  readonly because?: string | undefined
}

export type Approval = { readonly by: string; readonly reason: string; readonly at: Instant }

/** One result of the judge with the decision that followed. */
export type Evaluation = {
  readonly number: number
  readonly at: Instant
  readonly stage: Stage
  readonly verdicts: readonly Verdict[]
  /** Weak findings, which keep a window from ending early. */
  readonly hints?: readonly Hint[] | undefined
  /** The signals and endpoints that could not have stopped the release. */
  readonly gaps?: readonly Gap[] | undefined
  readonly decision: Decision
  readonly evidence: string
  /** The requests that the release has served in this stage; only in a rehearsal or a stage that may end early. */
  readonly requests?: number | undefined
}

/** The part of an evaluation that a rollout's account needs. */
export type StageResult = Pick<Evaluation, "stage" | "hints" | "gaps"> & {
  readonly verdicts: readonly Pick<Verdict, "metric" | "kind" | "because" | "paths" | "pending" | "canary">[]
}

/** The stages have separate evidence: a rehearsal, mirrored requests, the shared route, the bake, later experiments. */
export type Stage = "rehearsing" | "mirroring" | "shifting" | "baking" | "watching"

export type Decision = {
  readonly action: Action
  /** The rule of the table that fired, or `default`. */
  readonly rule: string
  readonly because: string
  readonly autonomy: "dry-run" | "manual" | "auto"
}

export const terminal = (phase: Phase): boolean => {
  switch (phase.name) {
    case "succeeded":
    case "rolled-back":
    case "failed":
    case "not-proven":
    case "rollback-failed":
    case "superseded":
    case "cancelled":
      return true
    default:
      return false
  }
}

/** The region's policy that this rollout follows, at the size to which it was scaled. */
export function regionPolicy(rollout: Rollout): RegionPolicy {
  const region = rollout.policy.regions.find((r) => r.name === rollout.region)
  if (!region) throw new Error(`rollout ${rollout.number}: region ${rollout.region} is not in its own policy`)
  return rollout.scale?.web ? { ...region, size: rollout.scale.web.size } : region
}

/** Whether it may still succeed: it has not ended and is not being rolled back. */
export const isOpen = ({ phase }: Rollout): boolean =>
  !terminal(phase) && phase.name !== "aborting" && phase.name !== "rolling-back"

export const queueHaltOf = ({ phase }: Pick<Rollout, "phase">): QueueHalt | undefined =>
  phase.name === "queued" ? phase.halt : undefined

/** Whether it is halted, or waits with a proposed halt or rollback. */
export const isStopped = ({ phase }: Rollout): boolean =>
  phase.name === "holding" &&
  (phase.hold.why === "halted" || phase.hold.proposal === "halt" || phase.hold.proposal === "rollback")

export const isRestricted = ({ phase }: Rollout): boolean =>
  phase.name === "holding" && phase.hold.keepsFirst === true

export const isHeldForOutage = ({ phase }: Rollout): boolean =>
  phase.name === "holding" && phase.hold.why === "outage"

export const isHeldForHarm = ({ phase }: Rollout): boolean =>
  phase.name === "holding" && phase.hold.why === "shared-harm"

/** The phase that makes progress: itself, or the one that a hold interrupts. */
export function underway(phase: Phase): Underway | undefined {
  switch (phase.name) {
    case "provisioning":
    case "verifying":
    case "mirroring":
    case "shifting":
    case "baking":
      return phase
    case "holding":
      return phase.during
    default:
      return undefined
  }
}

/** Whether a hold is due to a failing region, and ends when that has recovered. */
export const awaitsRecovery = ({ why }: Hold): boolean =>
  why === "outage" || why === "shared-harm" || why === "baseline-unhealthy"
