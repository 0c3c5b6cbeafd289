import type { BackupHistory } from "../model/backups.ts"
import type { BuiltImage } from "../model/built-image.ts"
import type { CertificateProblem } from "../model/certificate-problem.ts"
import type { CheckReport } from "../model/commit-checks.ts"
import type { ConfigRequest, RoutePassword } from "../model/configuration.ts"
import type { FolderFacts } from "../model/data-folder.ts"
import type { ExplorationSummary } from "../model/exploration.ts"
import type { Gap, Hint } from "../model/finding.ts"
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
import type { MigrationSummary, SnapshotResult } from "../model/migration-trial.ts"
import type { EarnedAction, Policy, RegionPolicy } from "../model/policy.ts"
import type { Bound, Proof } from "../model/proof.ts"
import type { ServiceFacts } from "../model/services.ts"
import type { SessionSpec } from "../model/session.ts"
import type { Assessment } from "../model/symptom.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { NewError, UsageAssessment, WorkerAssessment } from "../model/usage.ts"
import type { Verdict } from "../model/verdict.ts"
import type { Rejection, Source } from "../state/application.ts"
import type { Difference, Exit } from "../state/events.ts"
import type { AlertChange } from "./alerts.ts"
import type { ExternalCommand, ExternalFact } from "./external.ts"
import type { Stage } from "./rollout.ts"

/** The author of an input: a user's name, or `immunity` for the system. */
export type Actor = string

export type SourceChange = Partial<Omit<Source, "preview">>

/** An operator's command. */
export type Command =
  | ExternalCommand
  | { readonly type: "add-app"; readonly source: Source }
  | { readonly type: "rename-app"; readonly name: AppName; readonly reason: string }
  /** Absent fields keep their values. An empty `folder` is the whole repository. */
  | ({ readonly type: "change-source"; readonly reason: string } & SourceChange)
  | { readonly type: "remove-app"; readonly reason: string }
  | {
      readonly type: "apply-service"
      /** See `ServiceSpec`. */
      readonly volumeMoves?: Readonly<Record<string, string>> | undefined
      readonly region: RegionName
      readonly name: string
      readonly reason: string
    }
  /** Only for a region that immunity.yaml no longer names. */
  | { readonly type: "remove-region"; readonly region: RegionName; readonly reason: string }
  /** A hotfix does not wait for rollouts in progress: they are cancelled without a lock or a quarantine. */
  | {
      readonly type: "deploy"
      readonly commit: CommitId | undefined
      readonly reason: string
      readonly hotfix?: boolean
      readonly skipChecks?: boolean
      readonly rebuild?: boolean
    }
  /** Releases a commit with the image that CI built from it. */
  | {
      readonly type: "release-image"
      readonly commit: CommitId
      readonly image: string
      readonly reason: string
    }
  /** For emergencies: suspends locks and freezes for a time. */
  | {
      readonly type: "override"
      readonly region: RegionName | undefined
      readonly duration: Duration
      readonly reason: string
    }
  | {
      readonly type: "approve"
      readonly rollout: RolloutNumber
      readonly reason: string
      readonly bound: Bound
      readonly proof?: Proof | undefined
      /** The proposed action that the operator saw. */
      readonly proposal?: EarnedAction | undefined
    }
  | { readonly type: "reject"; readonly rollout: RolloutNumber; readonly reason: string }
  | { readonly type: "halt"; readonly rollout: RolloutNumber; readonly reason: string }
  | { readonly type: "rollback"; readonly rollout: RolloutNumber; readonly reason: string }
  /** Returns production to a retained release. `to`: a release or commit, possibly abbreviated; absent: the previous one. */
  | {
      readonly type: "rollback-app"
      readonly to?: string | undefined
      readonly keepConfig?: boolean | undefined
      readonly reason: string
    }
  /** `sizes`: instances by process type. Without a region, this and `maintenance` apply to all of production. */
  | {
      readonly type: "scale"
      readonly region?: RegionName | undefined
      readonly sizes: Readonly<Record<string, number>>
      readonly reason: string
    }
  | {
      readonly type: "start-maintenance"
      readonly region?: RegionName | undefined
      readonly message?: string | undefined
      readonly page?: string | undefined
      readonly keyHash?: string | undefined
      readonly stop?: boolean | undefined
      readonly reason: string
    }
  | { readonly type: "end-maintenance"; readonly region?: RegionName | undefined; readonly reason: string }
  | {
      readonly type: "restore-snapshot"
      readonly snapshot: string
      readonly inPlace: boolean
      readonly reason: string
    }
  | {
      readonly type: "run"
      readonly runId: string
      readonly region?: RegionName | undefined
      readonly command: string
      readonly service?: string | undefined
      readonly timeout: Duration
      readonly session: SessionSpec
      readonly reason: string
    }
  /** Resumes a held rollout or dismisses a suspicion of its release; or resumes the paused application. */
  /** Also declines a proposed halt or rollback. `proposal`: the one that the operator saw. */
  | {
      readonly type: "resume"
      readonly rollout: RolloutNumber | undefined
      readonly reason: string
      readonly proposal?: EarnedAction | undefined
    }
  | { readonly type: "pause"; readonly reason: string }
  /** Whether `other` may forward paths of its addresses to the application. */
  | { readonly type: "share"; readonly other: AppName; readonly isShared: boolean; readonly reason: string }
  /** The release changes these response paths intentionally. */
  | {
      readonly type: "accept-answers"
      readonly rollout: RolloutNumber
      readonly paths: readonly string[]
      readonly reason: string
    }
  /** Withdraws accepted paths. */
  | {
      readonly type: "withdraw-answers"
      readonly rollout: RolloutNumber
      readonly paths: readonly string[]
      readonly reason: string
    }
  | { readonly type: "retry"; readonly rollout: RolloutNumber; readonly reason: string }
  | { readonly type: "bisect"; readonly rollout: RolloutNumber; readonly reason: string }
  | { readonly type: "lock"; readonly region: RegionName | undefined; readonly reason: string }
  | {
      readonly type: "unlock"
      readonly lock: number
      readonly reason: string
      readonly preventive: string | undefined
      readonly finding?: LockOutcome | undefined
    }
  /** `at`: when users were harmed. */
  | {
      readonly type: "report-incident"
      readonly rollout: RolloutNumber
      readonly at?: Instant | undefined
      readonly reason: string
      readonly finding?: LockOutcome | undefined
    }
  /** Grants or withdraws automation of a manual action. */
  | {
      readonly type: "grant-automation" | "withdraw-automation"
      readonly action: EarnedAction
      readonly reason: string
    }
  | { readonly type: "configure"; readonly changes: readonly ConfigRequest[]; readonly reason: string }
  /** Sets the values of an earlier version as a new version. */
  | { readonly type: "restore-configuration"; readonly version: number; readonly reason: string }
  /** Starts a drill; the region defaults to the first production region. */
  | { readonly type: "drill"; readonly region: RegionName | undefined; readonly reason: string }
  /** Releases the region's standby pools. */
  | { readonly type: "release-pools"; readonly region: RegionName; readonly reason: string }
  | { readonly type: "close-pools"; readonly reason: string }
  | { readonly type: "replace-instance"; readonly instance: InstanceId; readonly reason: string }

/** Reports from servers, repositories and the judge. */
export type Fact =
  | ExternalFact
  | {
      readonly type: "commit-seen"
      /** The source that was read; absent: the application's present one. */
      readonly source?: Source | undefined
      readonly commit: CommitId
      readonly subject: string
      readonly author: string
      readonly email: string
      readonly committedAt: Instant
      /** The paths that it changes. */
      readonly changed: readonly string[]
      /** Its message asks not to deploy it. */
      readonly skips?: true | undefined
      readonly config: { readonly policy: Policy } | Rejection
    }
  /** The first poll after a change of the source has reported everything. */
  | { readonly type: "source-read"; readonly source: Source }
  /** The password that the origin of a preview has for it now. */
  | { readonly type: "preview-password-seen"; readonly password: RoutePassword }
  | {
      readonly type: "checks-reported"
      readonly source: Source
      readonly commit: CommitId
      readonly report: CheckReport
    }
  /** The branch was rewritten: known commits are gone from it, or back on it. */
  | {
      readonly type: "branch-rewritten"
      readonly source?: Source | undefined
      readonly head: CommitId
      readonly gone: readonly CommitId[]
      readonly back: readonly CommitId[]
    }
  | {
      readonly type: "job-ended"
      readonly job: JobId
      readonly outcome: JobOutcome
      readonly exitCode?: number | undefined
    }
  /** It precedes the outcome of a build, so that the new release is compared with the present data. */
  | {
      readonly type: "data-folders-seen"
      readonly server: ServerName
      readonly folders: readonly FolderFacts[]
    }
  | { readonly type: "lost-artifacts-seen"; readonly server: ServerName; readonly digests: readonly Digest[] }
  | {
      readonly type: "observed"
      readonly servers: readonly ServerFacts[]
      /** Silent or drained servers; absent: unknown. */
      readonly standings?: readonly ServerStatus[]
      /** Instances released by all routers; empty while any router is unreachable. */
      readonly letGo?: readonly InstanceId[]
    }
  | {
      readonly type: "evaluated"
      readonly rollout: RolloutNumber
      readonly stage: Stage
      readonly verdicts: readonly Verdict[]
      readonly sourceBroken: boolean
      /** Observed time in this stage and step, in milliseconds; only intervals with data for both cohorts. */
      readonly observed: Duration
      /** The start of the window to which `observed` belongs; absent: the present one. */
      readonly observedSince?: Instant | undefined
      readonly evidence: string
      /**
       * Instances that refuse the router's connections or fail its checks, whatever the agent's probe says.
       */
      readonly refusing?: readonly InstanceId[] | undefined
      /** No router responds, or the outcome of the last push is unknown, so the weights may be out of date. */
      readonly routesUnknown?: boolean | undefined
      /** The latest comparison of the region with the time before the release. */
      readonly assessment?: Assessment | undefined
      /** Absent if the router's counters were never read. */
      readonly traffic?: StageTraffic | undefined
      /** Findings that are too weak for a verdict. */
      readonly hints?: readonly Hint[] | undefined
      readonly gaps?: readonly Gap[] | undefined
      /** Describes the region's failing requests, while the status reports them. */
      readonly regionErrors?: string | undefined
      /** Logs or resources are missing at present, so a regression could go unnoticed. */
      readonly isIncomplete?: boolean | undefined
      /** The start of the comparison that was measured; 0 for a rollout's first one. */
      readonly comparedSince?: Instant | undefined
    }
  | { readonly type: "usage-assessed"; readonly assessment: UsageAssessment }
  | { readonly type: "workers-assessed"; readonly assessment: WorkerAssessment }
  | { readonly type: "errors-found"; readonly rollout: RolloutNumber; readonly errors: readonly NewError[] }
  /** `since`: the step of the rollout's suspicion that the assessment is about. */
  | {
      readonly type: "assessed"
      readonly rollout: RolloutNumber
      readonly since: Instant | undefined
      readonly assessment: Assessment
    }
  /** The status has been in a state that needs an operator for some time, or has left it. */
  | { readonly type: "status-changed"; readonly changes: readonly AlertChange[] }
  /** Time has passed, so deadlines are checked. */
  | { readonly type: "tick" }

export type JobOutcome =
  /** `node`: the version of Node that the artifact was built for, where the server provides it. */
  /** `fresh` confirms that option of the job, which an older agent ignores. */
  | {
      readonly kind: "built"
      readonly digest: Digest
      readonly bytes: number
      readonly node?: string
      readonly fresh?: true
      readonly image?: BuiltImage
    }
  | { readonly kind: "passed" }
  | ({ readonly kind: "explored" } & ExplorationSummary)
  | ({ readonly kind: "tried" } & MigrationSummary)
  | ({ readonly kind: "snapshots" } & SnapshotResult)
  /** `lacksMemory`: a check was skipped or stopped, because the server had too little. `isEmpty`: a trial found no table. */
  | {
      readonly kind: "failed"
      readonly because: string
      readonly lacksMemory?: true
      readonly isEmpty?: true
    }

export type ServerStatus = {
  readonly server: ServerName
  /** How long and why it has been unreachable; undefined if it responds. */
  readonly silent: { readonly forMs: Duration; readonly because: string } | undefined
  /** The operator's reason for draining the server. */
  readonly drained: string | undefined
}

/** A server's current state. An unreachable server is omitted, which means unknown, not empty. */
export type ServerFacts = {
  readonly server: ServerName
  readonly instances: readonly InstanceFacts[]
  /** Absent if its platform does not manage groups. */
  readonly groups?: readonly GroupFacts[] | undefined
  /** Absent if it cannot run services. */
  readonly services?: readonly ServiceFacts[] | undefined
  /** Absent if it has no destination. */
  readonly backups?: BackupHistory | undefined
  /** Jobs of the application that the agent remembers; absent: unknown. */
  readonly jobs?: readonly JobId[]
  /** The same jobs, with their results. */
  readonly tasks?: readonly TaskFacts[] | undefined
  /** Acknowledged weights in percent, by route and pool; absent if no router responded. */
  readonly routes: Readonly<Record<string, Readonly<Record<string, number>>>> | undefined
  /** The addresses that its router has accepted, by route. */
  readonly addresses?: Readonly<Record<string, Pick<RegionPolicy, "listen" | "hosts">>> | undefined
  /** The application's certificate problems; absent if no router responded. */
  readonly certificates?: readonly CertificateProblem[] | undefined
  /** Ids that the router refuses forever. */
  readonly released: readonly InstanceId[]
}

/** `endedAt` and `release` are absent from older agents. */
export type TaskFacts = {
  readonly id: JobId
  readonly startedAt: Instant
  readonly endedAt?: Instant | undefined
  readonly release?: ReleaseId | undefined
  readonly outcome: JobOutcome | undefined
}

export type InstanceFacts = {
  readonly instance: InstanceId
  readonly state: "starting" | "ready" | "unready" | "ended"
  readonly address: string | undefined
  readonly exit: Exit | undefined
  readonly differences: readonly Difference[]
  /** The result of its last failed probe. */
  readonly probe?: string | undefined
  /** It exited or is unhealthy because a database has no connection left. */
  readonly lacksConnections?: true | undefined
  /** Its health checks get no response at all. */
  readonly unresponsive?: true | undefined
  /** Set if a platform created the instance. */
  readonly group?: GroupId | undefined
  /** Why its platform is waiting to evict it. */
  readonly leaving?: string | undefined
  /** How often the platform restarts it in place after an exit, and the latest of these exits. */
  readonly crashes?: { readonly count: number; readonly exit: Exit } | undefined
}

export type GroupFacts = {
  readonly id: GroupId
  /** The revision that was applied completely. */
  readonly revision: number
  /** The platform's desired size, which an autoscaler may have changed. */
  readonly size: number
  /** Why members cannot be created or placed, in the platform's words. */
  readonly shortage?: string | undefined
}

export type Input = { readonly at: Instant; readonly by: Actor } & (Command | Fact)

/** A pool's name in the router, from the number of the rollout that created it. */
export const poolName = (rollout: RolloutNumber): string => `r${rollout}`
export const poolNumber = (name: string): RolloutNumber => Number(name.slice(1))

/** The route of a region, and the private one through which tests and mirrored requests reach a new pool. */
export const routeName = (app: string, region: RegionName): string => `${app}/${region}`
export const previewName = (app: string, region: RegionName): string => `${app}/${region}/preview`

/** The private route to the previous release, beside a private route to a new one. */
export const baselineRouteOf = (route: string): string => `${route}/baseline`

/** The requests to both sides, over the time for which they were counted. `baseline` is absent without one. */
export type StageTraffic = {
  readonly canary: number
  readonly baseline?: number | undefined
  readonly duration: Duration
}

export type AnalysisFact = Extract<Fact, { type: "evaluated" }>
