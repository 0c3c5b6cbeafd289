import type { BuiltImage } from "../model/built-image.ts"
import type { CheckReport } from "../model/commit-checks.ts"
import type { ConfigChange, RoutePassword } from "../model/configuration.ts"
import type { Blame } from "../model/crash-record.ts"
import type {
  AppName,
  CommitId,
  Digest,
  GroupId,
  InstanceId,
  JobId,
  RegionName,
  ReleaseId,
  RolloutNumber,
  ServerName,
} from "../model/ids.ts"
import type { LockOutcome } from "../model/lock-outcome.ts"
import type { Migrations } from "../model/migrations.ts"
import type { EarnedAction, HookStage, Policy, Strategy } from "../model/policy.ts"
import type { Bound } from "../model/proof.ts"
import type { RunResult } from "../model/session.ts"
import type { Duration, Instant } from "../model/time.ts"
import type {
  DrillResult,
  Lock,
  Rejection,
  Restore,
  RunSpec,
  SkipCause,
  Source,
} from "../state/application.ts"
import type { AlertEvent } from "./alerts.ts"
import type { ExternalEvent } from "./external.ts"
import type { LostArtifactEvent } from "./lost-artifacts.ts"
import type { MigrationStepEvent, SnapshotRestoreEvent } from "./migration-trial.ts"
import type { Overruled } from "./overruled.ts"
import type { QueuedCheckEvent } from "./queued-checks.ts"
import type { Evaluation, Gate, Hold, Scale, Step, TestRun } from "./rollout.ts"
import type { ScheduleFailure, ScheduleState } from "./schedules.ts"
import type { ServiceEvent, TestRestore } from "./services.ts"
import type { SuspicionEvent } from "./suspicion.ts"

/** A difference between an instance and its release, in files or environment. */
export type Difference = {
  readonly path: string
  /** `written`: state outside the data folders; reported, but no reason for a replacement. */
  readonly what: "changed" | "added" | "removed" | "written"
}

/** How a process ended. */
export type Exit = {
  readonly code: number | undefined
  readonly signal: string | undefined
  readonly because: string
  /** Its platform ended it, such as by an eviction, which says nothing about its release. */
  readonly lost?: true | undefined
}

/** A run of a hook; `rollout` is absent before the build. */
type HookRequest = {
  readonly job: JobId
  readonly hook: string
  readonly stage: HookStage
  readonly commit: CommitId
  readonly rollout?: RolloutNumber
  readonly attempt: number
}

/** Events of one application, in the past tense; the journal holds nothing else. */
export type Event =
  | ExternalEvent
  | SuspicionEvent
  | AlertEvent
  | QueuedCheckEvent
  | LostArtifactEvent
  | MigrationStepEvent
  | SnapshotRestoreEvent
  | ServiceEvent
  | { readonly type: "backup-tested"; readonly test: TestRestore }
  | { readonly type: "app-added"; readonly source: Source }
  | { readonly type: "app-renamed"; readonly name: AppName }
  | { readonly type: "source-changed"; readonly source: Source }
  /** The commits of the new source have been compared with the known ones. */
  | { readonly type: "source-read" }
  | { readonly type: "preview-password-changed"; readonly password: RoutePassword }
  /** Its routes are removed and its instances ended; the journal stays. */
  | { readonly type: "app-removed"; readonly reason: string }
  /** Its last instance has ended, so the name is free. */
  | { readonly type: "app-cleared" }
  /** Its route is removed and its instances are stopped. */
  | { readonly type: "region-removed"; readonly region: RegionName; readonly reason: string }
  /** A router has accepted the changed addresses of this pool's commit. */
  | { readonly type: "addresses-served"; readonly region: RegionName; readonly pool: RolloutNumber }
  /** The region has begun to serve a commit whose file lacks these addresses. */
  | {
      readonly type: "addresses-withdrawn"
      readonly region: RegionName
      readonly addresses: readonly string[]
    }
  | { readonly type: "app-shared"; readonly other: AppName; readonly isShared: boolean }
  | { readonly type: "app-paused"; readonly reason: string }
  /** Servers show instances or pools of rollouts that this journal lacks. */
  | { readonly type: "servers-ahead"; readonly seen: readonly string[]; readonly latest: RolloutNumber }
  /** Also resumes a stale journal, with numbers that were never used. */
  | { readonly type: "app-resumed"; readonly reason: string }
  /** Suspends locks and freezes until then; undefined region: in all of them. */
  | {
      readonly type: "override-granted"
      readonly region: RegionName | undefined
      readonly until: Instant
      readonly reason: string
    }
  // commits and builds
  | {
      readonly type: "commit-found"
      readonly commit: CommitId
      readonly subject: string
      readonly author: string
      readonly email: string
      readonly committedAt: Instant
      readonly files: number
      readonly irreversible: boolean
      /** The first such file. */
      readonly irreversibleFile?: string
      readonly dependencies?: true | undefined
      readonly migrations?: Migrations | undefined
      readonly skipped?: SkipCause | undefined
      readonly policy: Policy
    }
  | { readonly type: "checks-reported"; readonly commit: CommitId; readonly report: CheckReport }
  | ({
      readonly type: "commit-refused"
      readonly commit: CommitId
      readonly subject: string
      readonly author: string
      readonly email: string
      readonly committedAt: Instant
      /** The paths that it changes. */
      readonly changed?: readonly string[] | undefined
    } & Rejection)
  | { readonly type: "commit-superseded"; readonly commit: CommitId; readonly supersededBy: CommitId }
  | {
      readonly type: "commit-chosen"
      readonly commit: CommitId
      /** The address of the image that CI built from it. */
      readonly image?: string | undefined
      readonly skipsChecks?: true | undefined
    }
  /** The branch was rewritten to this head and no longer has these commits. */
  | { readonly type: "commits-withdrawn"; readonly commits: readonly CommitId[]; readonly head: CommitId }
  /** The branch has these commits again. */
  | { readonly type: "commits-returned"; readonly commits: readonly CommitId[] }
  | {
      readonly type: "build-started"
      readonly commit: CommitId
      readonly job: JobId
      readonly attempt: number
      readonly bisects?: true
      /** The live release, if its commit is built again. */
      readonly rebuilds?: ReleaseId
    }
  | {
      readonly type: "build-succeeded"
      readonly commit: CommitId
      readonly digest: Digest
      readonly bytes: number
      readonly order: number
      readonly node?: string | undefined
      readonly image?: BuiltImage | undefined
    }
  | {
      readonly type: "build-failed"
      readonly commit: CommitId
      readonly job: JobId
      readonly because: string
    }
  /** `release`: the new release with this configuration; undefined before the first build. */
  | {
      readonly type: "configuration-changed"
      readonly version: number
      readonly changes: readonly ConfigChange[]
      readonly release: { readonly of: ReleaseId; readonly order: number } | undefined
      /** It undoes the settings of these releases: first the one that was stopped, then those that inherited them. */
      readonly reverts?: readonly ReleaseId[] | undefined
    }
  // operator commands
  /** The release now ranks above all others, until the next build or configuration change. */
  | { readonly type: "release-selected"; readonly release: ReleaseId; readonly order: number }
  /** Without `restore`, the region already serves the requested release. */
  | {
      readonly type: "restore-requested"
      readonly region: RegionName
      readonly restore?: Restore
      /** The live rollout that Immunity rolls back automatically, which counts towards the budget. */
      readonly automaticFor?: RolloutNumber
    }
  | {
      readonly type: "scaled"
      readonly region: RegionName
      readonly process: string
      readonly size: number
      readonly declared: number
      /** Set if an autoscaler chose the size: the size that it may return to. */
      readonly min?: number
    }
  | {
      readonly type: "maintenance-started"
      readonly region: RegionName
      readonly message: string
      readonly page?: string
      readonly keyHash?: string
      readonly stop?: true
    }
  | { readonly type: "maintenance-ended"; readonly region: RegionName }
  // a rollout's way up
  | {
      /** Creates a release from an earlier build with the present configuration. */
      readonly type: "configuration-applied"
      readonly version: number
      readonly release: { readonly of: ReleaseId; readonly order: number }
      /** The release gets the order of `of`, so that it displaces no newer commit. */
      readonly keepsOrder?: true
    }
  | {
      readonly type: "rollout-queued"
      readonly rollout: RolloutNumber
      readonly region: RegionName
      readonly release: ReleaseId
      readonly attempt: number
      readonly strategy: Strategy
      readonly schedule: readonly Step[]
      readonly gate: Gate | undefined
      /** Why the change since the serving release is major. */
      readonly major?: readonly string[] | undefined
      /** Its migrations since the serving release. */
      readonly migrations?: Migrations | undefined
      /** It only tries a commit, to find the one at fault. */
      readonly bisects?: true
      readonly restores?: RolloutNumber
      /** It waits for the exploration of its release, and so does its gate. */
      readonly explores?: true
      readonly scale?: Scale
    }
  | ({ readonly type: "schedule-assigned" } & Omit<ScheduleState, "recordedAt" | "failure">)
  | { readonly type: "schedule-removed"; readonly region: RegionName; readonly name: string }
  /** The runs that have ended since the last such event. */
  | {
      readonly type: "schedule-ran"
      readonly region: RegionName
      readonly name: string
      readonly through: Instant
      readonly passed: number
      readonly failed: number
      readonly failure?: ScheduleFailure
    }
  | ({ readonly type: "run-started" } & RunSpec)
  | { readonly type: "run-ended"; readonly job: JobId; readonly result: RunResult; readonly abandoned?: true }
  | {
      readonly type: "release-command-started"
      readonly rollout: RolloutNumber
      readonly job: JobId
      readonly server: ServerName
    }
  /** An operator asked for it to be stopped; `release-command-ended` follows once it has exited. */
  | { readonly type: "release-command-interrupted"; readonly rollout: RolloutNumber; readonly job: JobId }
  | { readonly type: "release-command-skipped"; readonly rollout: RolloutNumber }
  | {
      readonly type: "release-command-ended"
      readonly rollout: RolloutNumber
      readonly job: JobId
      readonly failure?: string
    }
  | {
      readonly type: "rollout-expedited"
      readonly rollout: RolloutNumber
      readonly schedule: readonly Step[]
    }
  | {
      readonly type: "contract-held"
      readonly rollout: RolloutNumber
      readonly because: string
      readonly until: Instant | undefined
      readonly then: string
    }
  /** The region's standby pools are released. */
  /** `only`: one kept pool instead of all, because the active rollout needs its database connections. */
  | { readonly type: "pools-released"; readonly region: RegionName; readonly only?: RolloutNumber }
  /** Where one of these commits has all the traffic, open tabs no longer reach older releases. */
  | { readonly type: "older-pools-closed"; readonly commits: readonly CommitId[] }
  /** `saw`: the artifact and the evidence that the actor approved. `signedIn`: the actor's name is proven. */
  | {
      readonly type: "gate-approved"
      readonly rollout: RolloutNumber
      readonly reason: string
      readonly saw?: Bound
      readonly signedIn?: true
    }
  | { readonly type: "gate-rejected"; readonly rollout: RolloutNumber; readonly reason: string }
  | { readonly type: "gate-expired"; readonly rollout: RolloutNumber }
  | {
      readonly type: "rollout-superseded"
      readonly rollout: RolloutNumber
      readonly supersededBy: ReleaseId
      /** It is displaced: its pool keeps this share of the traffic until the next rollout takes it over. */
      readonly keepsWeight?: number
    }
  /** A displaced rollout is held again as it was. */
  | { readonly type: "rollout-reinstated"; readonly rollout: RolloutNumber }
  /** The rollout waits for capacity before its first instance is started. */
  | {
      readonly type: "capacity-lacking"
      readonly rollout: RolloutNumber
      readonly of: "instances" | "memory" | "cpus"
      readonly because: string
    }
  /** `alpha`: the probability of a false alarm, where the server's budget allows less than usual. */
  | { readonly type: "rollout-started"; readonly rollout: RolloutNumber; readonly alpha?: number }
  | {
      readonly type: "provisioning-started"
      readonly rollout: RolloutNumber
      readonly step: number
      readonly deadline: Instant
    }
  | {
      readonly type: "verifying-started"
      readonly rollout: RolloutNumber
      readonly step: number
      readonly tests: readonly TestRun[]
    }
  | { readonly type: "test-passed"; readonly rollout: RolloutNumber; readonly job: JobId }
  /** A test runs a second time, because a flaky one must not block a release. */
  | {
      readonly type: "test-repeated"
      readonly rollout: RolloutNumber
      readonly job: JobId
      readonly again: JobId
      readonly because: string
    }
  | {
      readonly type: "test-failed"
      readonly rollout: RolloutNumber
      readonly job: JobId
      readonly because: string
    }
  /** A hook is retried if its last result blocked the stage or never arrived. */
  | ({ readonly type: "hook-called" } & HookRequest)
  | ({
      readonly type: "hook-responded"
      readonly passed: boolean
      readonly because?: string
    } & HookRequest)
  | { readonly type: "mirroring-started"; readonly rollout: RolloutNumber; readonly from: RegionName }
  | {
      readonly type: "process-unchecked"
      readonly rollout: RolloutNumber
      readonly process: string
      readonly because: string
    }
  | { readonly type: "mirroring-skipped"; readonly rollout: RolloutNumber; readonly because: string }
  | {
      readonly type: "step-started"
      readonly rollout: RolloutNumber
      readonly step: number
      readonly weight: number
    }
  | { readonly type: "step-reached"; readonly rollout: RolloutNumber; readonly step: number }
  | {
      readonly type: "evaluated"
      readonly rollout: RolloutNumber
      readonly evaluation: Evaluation
      readonly observed: number
      /** See `Window.expected`. */
      readonly expected?: Duration | undefined
    }
  | { readonly type: "window-extended"; readonly rollout: RolloutNumber; readonly extensions: number }
  | { readonly type: "held"; readonly rollout: RolloutNumber; readonly hold: Hold }
  | {
      readonly type: "hold-ended"
      readonly rollout: RolloutNumber
      readonly because: string
      /** Its traffic returned to the old pool, so the comparison starts again. */
      readonly afresh?: true
      /** An operator declined the proposed halt or rollback. */
      readonly declined?: { readonly action: EarnedAction; readonly overruled: Overruled }
    }
  | { readonly type: "bake-started"; readonly rollout: RolloutNumber }
  /** `stopgap`: not a real success; serves only until a newer release can. */
  | { readonly type: "rollout-succeeded"; readonly rollout: RolloutNumber; readonly stopgap?: true }
  // a rollout's way back
  | {
      readonly type: "abort-started"
      readonly rollout: RolloutNumber
      readonly because: string
      readonly to: RolloutNumber | undefined
      readonly then: "rolled-back" | "failed" | "cancelled" | "not-proven"
      readonly automatic: boolean
      /** The release was only interrupted, so it is queued again. */
      readonly repeatable?: true
      /** An operator answered a proposal with `reject`, which does not say whether the proposal was right. */
      readonly rejected?: true
    }
  /** The router acknowledged weight 0 for the new pool. */
  | { readonly type: "weight-returned"; readonly rollout: RolloutNumber }
  | { readonly type: "rolled-back"; readonly rollout: RolloutNumber }
  | { readonly type: "rollout-failed"; readonly rollout: RolloutNumber }
  | { readonly type: "rollout-not-proven"; readonly rollout: RolloutNumber }
  | { readonly type: "rollout-cancelled"; readonly rollout: RolloutNumber; readonly because: string }
  | { readonly type: "rollback-failed"; readonly rollout: RolloutNumber; readonly because: string }
  // guards
  | { readonly type: "locked"; readonly lock: Omit<Lock, "at" | "by"> }
  | {
      readonly type: "unlocked"
      readonly lock: number
      readonly reason: string
      readonly preventive: string | undefined
      /** The operator's assessment of the release that caused the lock. */
      readonly finding?: LockOutcome | undefined
    }
  // the search for a commit at fault
  | {
      readonly type: "bisection-started"
      readonly rollout: RolloutNumber
      readonly region: RegionName
      readonly good: ReleaseId
      readonly bad: ReleaseId
    }
  | {
      readonly type: "bisection-narrowed"
      readonly commit: CommitId
      readonly was: "good" | "bad" | "skipped"
    }
  | { readonly type: "bisection-ended"; readonly rollout: RolloutNumber; readonly fault?: CommitId }
  /** An operator said whether a release was bad. Without `finding`, it caused an incident. */
  | {
      readonly type: "incident-reported"
      readonly rollout: RolloutNumber
      readonly at: Instant
      readonly reason: string
      readonly finding?: LockOutcome
    }
  /** Automation of a manual action was granted or withdrawn. */
  | {
      readonly type: "automation-changed"
      readonly action: EarnedAction
      readonly automatic: boolean
      readonly reason: string
    }
  | {
      readonly type: "quarantined"
      readonly release: ReleaseId
      readonly rollout: RolloutNumber | undefined
      readonly because: string
    }
  | { readonly type: "quarantine-lifted"; readonly release: ReleaseId; readonly reason: string }
  | {
      readonly type: "responses-accepted" | "responses-withdrawn"
      readonly rollout: RolloutNumber
      readonly release: ReleaseId
      readonly paths: readonly string[]
      readonly reason: string
    }
  /** The present standing of a server; both undefined: it is in use again. */
  | {
      readonly type: "server-left"
      readonly server: ServerName
      readonly lost: string | undefined
      readonly drained: string | undefined
    }
  /**
   * `until`: the expiry, if the host has a certificate. `pressing`: clients are affected, or soon will be.
   */
  | {
      readonly type: "certificate-failing"
      readonly host: string
      readonly server: ServerName
      readonly until: Instant | undefined
      readonly pressing: boolean
    }
  | { readonly type: "certificate-mended"; readonly host: string }
  // managed groups
  | { readonly type: "platform-observed"; readonly server: ServerName; readonly managesGroups: boolean }
  | {
      readonly type: "group-requested"
      readonly region: RegionName
      readonly group: GroupId
      readonly pool: RolloutNumber
      readonly server: ServerName
      readonly process?: string
      readonly wanted: number
      readonly size: number
      readonly min: number
    }
  | {
      readonly type: "group-resized"
      readonly region: RegionName
      readonly group: GroupId
      readonly size: number
    }
  | { readonly type: "group-retired"; readonly region: RegionName; readonly group: GroupId }
  | { readonly type: "group-removed"; readonly region: RegionName; readonly group: GroupId }
  // instances and routes
  | {
      readonly type: "instance-requested"
      readonly region: RegionName
      readonly instance: InstanceId
      readonly pool: RolloutNumber
      readonly server: ServerName
      readonly step: number
      readonly process?: string
      /** Set if a platform created the instance. */
      readonly group?: GroupId
      readonly replaces: InstanceId | undefined
    }
  | {
      readonly type: "instance-ready"
      readonly region: RegionName
      readonly instance: InstanceId
      readonly address: string
    }
  | {
      readonly type: "instance-unready"
      readonly region: RegionName
      readonly instance: InstanceId
      readonly because: string
    }
  | {
      readonly type: "instance-crashed"
      readonly region: RegionName
      readonly instance: InstanceId
      readonly exit: Exit
      /** The instance was lost with its server, which says nothing about its release. */
      readonly lost?: boolean
      /** Set if its platform restarts it in place: the number of its exits so far. */
      readonly restarts?: number
      /** Absent for a lost instance, and in the events of earlier versions. */
      readonly blame?: Blame
    }
  /** A cause outside the release has become known just after its latest crashes. */
  | { readonly type: "crashes-excused"; readonly rollout: RolloutNumber; readonly blame: Blame }
  | {
      readonly type: "instance-modified"
      readonly region: RegionName
      readonly instance: InstanceId
      readonly differences: readonly Difference[]
      /** The policy says to report it only. */
      readonly stays?: boolean | undefined
    }
  | {
      readonly type: "instance-condemned"
      readonly region: RegionName
      readonly instance: InstanceId
      readonly because: string
      /** The instance is healthy, so it serves until its pool is complete without it. */
      readonly freshFirst?: boolean | undefined
      /** The release whose experiment this restart is the control of. */
      readonly controlFor?: RolloutNumber | undefined
      /** It keeps failing its health check. */
      readonly hung?: true
    }
  | {
      readonly type: "instance-retired"
      readonly region: RegionName
      readonly instance: InstanceId
      readonly because: string
    }
  | { readonly type: "instance-released"; readonly region: RegionName; readonly instance: InstanceId }
  | { readonly type: "instance-stopped"; readonly region: RegionName; readonly instance: InstanceId }
  // rehearsals
  | {
      readonly type: "failure-planned"
      readonly region: RegionName
      readonly instance: InstanceId
      readonly pool: RolloutNumber
      readonly kind: "kill" | "age"
    }
  /** Its pool is at full strength again, or another release came first. */
  | {
      readonly type: "failure-passed"
      readonly region: RegionName
      readonly instance: InstanceId
      readonly full: boolean
      readonly tookMs: Duration
    }
  | {
      readonly type: "strength-missing"
      readonly region: RegionName
      readonly instance: InstanceId
      readonly ready: number
      readonly size: number
    }
  | {
      readonly type: "drill-started"
      readonly drill: number
      readonly region: RegionName
      readonly release: ReleaseId
      readonly pool: RolloutNumber
    }
  /** All its instances are healthy. */
  | { readonly type: "drill-ready"; readonly drill: number; readonly tests: readonly TestRun[] }
  | {
      readonly type: "drill-test-ended"
      readonly drill: number
      readonly job: JobId
      readonly passed: boolean
    }
  | { readonly type: "drill-ended"; readonly result: DrillResult }
  /** All its instances have ended. */
  | { readonly type: "drill-cleared"; readonly drill: number; readonly region: RegionName }
  | {
      readonly type: "weights-observed"
      readonly region: RegionName
      readonly weights: Readonly<Record<RolloutNumber, number>>
    }

/** An event as it is stored, with its author, reason and time. */
export type Recorded = {
  readonly at: Instant
  /** A user's name, or `immunity`. */
  readonly by: string
  readonly because: string
  readonly event: Event
}
