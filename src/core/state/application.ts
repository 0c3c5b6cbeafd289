import type { BuiltImage } from "../model/built-image.ts"
import type { CheckReport } from "../model/commit-checks.ts"
import type { ConfigChange, Configuration, RoutePassword } from "../model/configuration.ts"
import type { FolderFacts, StoredNames } from "../model/data-folder.ts"
import type { Spent } from "../model/false-alarms.ts"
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
import type { Migrations } from "../model/migrations.ts"
import type { PlannedFailure } from "../model/planned-failure.ts"
import type { EarnedAction, HookStage, Policy, RegionPolicy } from "../model/policy.ts"
import type { RunResult, SessionSpec } from "../model/session.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Alert } from "./alerts.ts"
import type { RegionMove } from "./declarations.ts"
import type { Exploration } from "./exploration.ts"
import type { External } from "./external.ts"
import type { LostArtifacts } from "./lost-artifacts.ts"
import type { BridgeJob, KeptSnapshot, SnapshotRestore, UncertainRestore } from "./migration-trial.ts"
import type { Phase, Rollout, TestRun } from "./rollout.ts"
import type { ScheduleState } from "./schedules.ts"
import type { RegionService, TestRestore } from "./services.ts"

/** The decided state of one application, folded from its journal stream. */
export type Application = {
  /** Its first name, which identifies it for ever: in the journal, on servers, in backups and in roles. */
  readonly app: AppName
  /** Set once it was renamed: all its names, from the first one to the present one, which may be the first again. */
  readonly names?: readonly AppName[] | undefined
  readonly source: Source
  /** Set from a change of the source until the new one has been read. */
  readonly formerSource?: Source | undefined
  /** Set if another system deploys the application, which then has no source or regions. */
  readonly external?: External | undefined
  readonly paused: { readonly by: string; readonly reason: string; readonly at: Instant } | undefined
  /** The applications that may forward paths of their addresses to this one. */
  readonly sharedWith?: readonly AppName[] | undefined
  /** Suspends locks and freezes, in one region or in all. */
  readonly override?: {
    readonly by: string
    readonly reason: string
    readonly at: Instant
    readonly until: Instant
    readonly region: RegionName | undefined
  }
  /** Oldest first: the newest fifty, and those being built. */
  readonly commits: readonly Commit[]
  /** Builds per commit; a failed one may be repeated. */
  readonly buildAttempts: Readonly<Record<CommitId, number>>
  /** The latest rebuild of a live commit. */
  readonly rebuild?: Rebuild | undefined
  readonly lostArtifacts?: LostArtifacts | undefined
  /** Releases of the known commits and of the known rollouts. */
  readonly releases: Readonly<Record<ReleaseId, Release>>
  /** The configuration for the next release. */
  readonly configuration: Configuration
  /** Operators' changes of passwords that a rollback has undone in `configuration`, and that still apply to routes. */
  readonly undonePasswordChanges?: readonly ConfigChange[] | undefined
  /** Set while the latest configuration change is the automatic revert of this release's settings. */
  readonly revertedRelease?: ReleaseId | undefined
  /** The one release command that may be running. It outlives a rollout that is cancelled. */
  readonly releaseJob?: ReleaseJob | undefined
  /** The build time of the newest commit whose release command has ever started. */
  readonly migratedUpTo?: Instant | undefined
  /** As their servers last reported them, so some may have expired. */
  readonly snapshots?: readonly KeptSnapshot[] | undefined
  readonly snapshotRestore?: SnapshotRestore | undefined
  /** One-off commands that are running or finished recently. */
  readonly runs?: readonly Run[] | undefined
  readonly schedules?: readonly ScheduleState[] | undefined
  readonly services?: readonly RegionService[] | undefined
  /** As each server last reported them. A server is absent until it has had one, and with an older agent. */
  readonly dataFolders?: Readonly<Record<ServerName, readonly FolderFacts[]>> | undefined
  /** By region: the latest name under which each moved place is stored. It outlives the releases, as the data does. */
  readonly storedNames?: Readonly<Record<RegionName, StoredNames>> | undefined
  readonly regionMove?: RegionMove | undefined
  readonly testRestores?: Readonly<Record<ServerName, TestRestore>> | undefined
  /** In pipeline order, as the newest accepted commit lists them. */
  readonly regions: readonly Region[]
  /** The last rollouts of each region, and those that are still referred to (forget.ts). */
  readonly rollouts: Readonly<Record<RolloutNumber, Rollout>>
  readonly nextRollout: RolloutNumber
  readonly nextRelease: number
  readonly locks: readonly Lock[]
  readonly nextLock: number
  readonly quarantine: Readonly<Record<ReleaseId, Quarantine>>
  /** Times of automatic rollbacks, which count towards the shared budget. */
  readonly automaticRollbacks: readonly Instant[]
  /** Expected false alarms of its comparisons, which count towards the shared budget. */
  readonly falseAlarms?: Spent | undefined
  /** The latest hundred, oldest first. */
  readonly closures?: readonly Closure[] | undefined
  readonly alerts?: readonly Alert[] | undefined
  /** When the latest alert about the state `Down` ended. */
  readonly outageEndedAt?: Instant | undefined
  /** The search for a commit at fault, while it lasts. */
  readonly bisection?: Bisection | undefined
  /** The latest run of each hook, per commit and rollout. */
  readonly hooks?: readonly HookRun[] | undefined
  /** The drill in progress, until all its instances have ended. */
  readonly drill?: Drill | undefined
  /** Results of drills, newest first. */
  readonly drills?: readonly DrillResult[] | undefined
  /** The last drill number of an earlier application of this name. */
  readonly drillsBefore?: number | undefined
  /** The journal is stale: decisions and effects are suspended until an operator resumes the application. */
  readonly ahead?: Ahead | undefined
  /** The application was removed; it can be added again. */
  readonly removed?: Removed | undefined
  /** Manual actions that were automated because of their track record. */
  readonly earned?: readonly EarnedAction[] | undefined
  /** Servers that are lost, drained or both; all others are in use. */
  readonly left?: Readonly<Record<ServerName, Left>>
  /** Servers whose platform manages groups of instances. */
  readonly managed?: readonly ServerName[] | undefined
  /** Reported certificate problems, by host name. */
  readonly uncertified?: Readonly<Record<string, { readonly server: ServerName; readonly pressing: boolean }>>
}

/**
 * `seen`: some instances and pools that the journal lacks. `latest`: the highest rollout number among them.
 */
export type Ahead = {
  readonly at: Instant
  readonly seen: readonly string[]
  readonly latest: RolloutNumber
}

/** A hotfix, or a commit that `pools close` named. The releases before it may have a security hole. */
export type Closure = { readonly commit: CommitId; readonly at: Instant }

export type ReleaseJob = {
  readonly job: JobId
  readonly rollout: RolloutNumber
  readonly server: ServerName
  readonly startedAt: Instant
  /** It runs instead of the command, which has either not begun or ended. */
  readonly bridging?: BridgeJob | undefined
}

export type Removed = {
  readonly at: Instant
  readonly by: string
  readonly reason: string
  /** When the last instance ended; undefined while the removal is in progress. */
  readonly clearedAt?: Instant | undefined
}

/** Why a server is not used; each reason is a sentence. */
export type Left = {
  /** Set if the server is unreachable. */
  readonly lost: string | undefined
  /** Set if an operator drained the server. */
  readonly drained: string | undefined
}

/** The repository from which commits are read. */
export type Source = {
  readonly url: string
  /** A branch, or tags as `refs/tags/v*`, of which the highest version counts. */
  readonly branch: string
  /** The application's folder in the repository; absent: the whole repository. */
  readonly folder?: string | undefined
  readonly preview?: Preview | undefined
  /** The checks of the Git host that a commit must pass before it is built. */
  readonly checks?: readonly string[] | undefined
}

/** The application shows a branch of another one, and is removed at its end. */
export type Preview = {
  readonly of: AppName
  readonly until: Instant
  /** From the other application, so that the branch can neither read nor remove it. */
  readonly password?: RoutePassword | undefined
}

/** Whether both provide the same commits and files. */
export const sameSource = (a: Source, b: Source): boolean =>
  a.url === b.url && a.branch === b.branch && (a.folder ?? "") === (b.folder ?? "")

export const configPathOf = ({ folder }: Source): string =>
  folder ? `${folder}/immunity.yaml` : "immunity.yaml"

/** Tests the commits of a failed release individually, without live traffic. */
export type Bisection = {
  /** The rollout that failed. */
  readonly rollout: RolloutNumber
  readonly region: RegionName
  /** The newest commit that is known to be good. */
  readonly good: CommitId
  /** The oldest commit that is known to have the fault. */
  readonly bad: CommitId
  /** Commits that could not be tried. */
  readonly skipped: readonly CommitId[]
}

export type Commit = {
  readonly id: CommitId
  readonly subject: string
  readonly author: string
  readonly email: string
  readonly at: Instant
  readonly foundAt: Instant
  readonly files: number
  /** Whether it touches a file that the policy calls irreversible. */
  readonly irreversible: boolean
  readonly irreversibleFile?: string | undefined
  /** Whether it changes what is installed, by a lock file. */
  readonly dependencies?: boolean | undefined
  /** Its changes to shared data; absent: none. */
  readonly migrations?: Migrations | undefined
  /** The paths of a refused commit, for the classification of the next valid one. */
  readonly changed?: readonly string[] | undefined
  /** The branch was rewritten and no longer has this commit. */
  readonly withdrawn?: boolean | undefined
  readonly state: CommitState
}

export type CommitState =
  | {
      readonly name: "waiting"
      readonly policy: Policy
      readonly image?: string | undefined
      /** The Git host's latest report, if the source requires checks. */
      readonly checks?: CheckReport | undefined
      /** When that report was stored, or else when an operator chose the commit. */
      readonly since?: Instant | undefined
      /** An administrator deploys it without its checks. */
      readonly skipsChecks?: true | undefined
    }
  /** It is deployed only on request, or as part of a later commit. */
  | { readonly name: "skipped"; readonly policy: Policy; readonly cause: SkipCause }
  | {
      readonly name: "building"
      readonly policy: Policy
      readonly job: JobId
      readonly attempt: number
      readonly since: Instant
      /** The version of the configuration at its start. */
      readonly configuration?: number | undefined
      /** The image that CI built; absent: it is built here. */
      readonly image?: string | undefined
      /** It is only tried, to find a commit at fault. */
      readonly bisects?: true | undefined
      /** The live release, if its commit is built again. However that ends, the commit is `built` afterwards. */
      readonly rebuilds?: ReleaseId | undefined
    }
  /** `origin`: why the server cannot repeat the build. */
  | { readonly name: "built"; readonly origin?: "ci" | "former-folder" | undefined }
  | {
      readonly name: "failed"
      readonly policy: Policy
      readonly because: string
      readonly configuration?: number | undefined
      readonly job: JobId
      readonly attempt: number
    }
  /** Its immunity.yaml is not valid; the running release stays. */
  | ({ readonly name: "refused" } & Rejection)
  | { readonly name: "superseded"; readonly policy: Policy; readonly by: CommitId }

/** `identical`: it has produced the live artifact, so there is no new release. */
export type Rebuild = { readonly commit: CommitId; readonly job: JobId } & (
  | { readonly state: "building" | "identical" }
  | { readonly state: "built"; readonly release: ReleaseId }
  | { readonly state: "failed"; readonly because: string }
)

/** `message`: its message asks for that. `other-history`: it is from a new source that lacks the live commit. */
export type SkipCause = "message" | "other-history"

/** Why a commit has no policy. */
export type Rejection = {
  /** Ready to print. */
  readonly problems: readonly string[]
  /** The application that its immunity.yaml names, if that is another one. */
  readonly meantFor?: AppName | undefined
  readonly lacksFile?: true | undefined
}

/** An artifact with its configuration and policy: the unit that is rolled out from region to region. */
export type Release = {
  readonly id: ReleaseId
  /**
   * Rises with each build, configuration change and operator selection; automatic rollouts never go downwards. A release
   * that brings a configuration ahead of a newer commit shares the order of the one that it replaces.
   */
  readonly order: number
  /** An operator chose it, so releases of a lower order are no longer promoted. */
  readonly selected?: true | undefined
  /** It carries settings that were reverted, so it is not promoted. */
  readonly reverted?: true | undefined
  /** The regions that no longer count as production, but still get its values. */
  readonly formerProduction?: readonly RegionName[] | undefined
  /** The regions in which its release command has succeeded, or was skipped. */
  readonly migratedIn?: readonly RegionName[] | undefined
  /**
   * By region: the first rollout that must run its release command again, because a one-off command in the stopped
   * region may have reverted its migration.
   */
  readonly migratesAgainFrom?: Readonly<Record<RegionName, RolloutNumber>> | undefined
  readonly digest: Digest
  /** Its artifact was lost, and built again from its commit. */
  readonly wasRecreated?: true | undefined
  /** Belongs to the release, so that a rollback restores the configuration too. */
  readonly configuration: Configuration
  /** Users who changed the configuration since the build; they count as authors. */
  readonly configuredBy: readonly string[]
  readonly bytes: number
  /** When its commit was first built, which orders the migrations of commits. */
  readonly builtAt: Instant
  /** The version of Node that it runs on. Absent: its image's, or for older builds Immunity's own. */
  readonly node?: string | undefined
  /** Set for an ordinary image, unless an earlier version has built it. */
  readonly image?: BuiltImage | undefined
  /** By region; absent where all its data is stored under the names that it declares. */
  readonly storedNames?: Readonly<Record<RegionName, StoredNames>> | undefined
  readonly irreversible: boolean
  readonly policy: Policy
  readonly subject: string
  readonly author: string
  readonly email: string
  readonly exploration?: Exploration | undefined
  /** Response changes accepted by operators, in addition to those in the policy. */
  readonly accepted?: readonly string[] | undefined
  /** The branch was rewritten and no longer has its commit. */
  readonly withdrawn?: boolean | undefined
}

export type Region = {
  readonly name: RegionName
  readonly policy: RegionPolicy
  /** The pool that serves; a pool is named by the rollout that created it. */
  readonly stable: RolloutNumber | undefined
  /** The latest rollout that changed its addresses, which stay while an older commit serves. */
  readonly addressedBy?: RolloutNumber | undefined
  /** The key of its password, and the rollout of the newest commit that has declared it and received requests. */
  readonly password?: { readonly key: string; readonly pool: RolloutNumber } | undefined
  /** Standby pools kept for instant rollback, newest first. */
  readonly kept: readonly RolloutNumber[]
  /** The rollout that is queued or in progress. */
  readonly active: RolloutNumber | undefined
  readonly displaced?: Displaced | undefined
  readonly instances: Readonly<Record<InstanceId, Instance>>
  readonly groups?: Readonly<Record<GroupId, Group>> | undefined
  readonly nextSerial: number
  /** The weights that the router last acknowledged, in percent by pool. */
  readonly weights: Readonly<Record<RolloutNumber, number>>
  /** The latest loss of an instance to a reboot, a restart of its container engine, or its owner's command. */
  readonly loss?: { readonly at: Instant; readonly because: string } | undefined
  /** A rollback that begins as soon as the region has no active rollout. */
  readonly restore?: Restore | undefined
  readonly maintenance?: Maintenance | undefined
  /** Nothing runs here until a restore in place succeeds, or an operator ends the maintenance mode. */
  readonly uncertainRestore?: UncertainRestore | undefined
  /** The serving release does not work with the new data of a service. The region is stopped until an operator acts. */
  readonly unfitData?: { readonly service: string; readonly message: string } | undefined
  /** Planned failures in this region, newest first. */
  readonly failures?: readonly PlannedFailure[] | undefined
  /** The region was removed, and disappears when its last instance stops. */
  readonly removed?: boolean | undefined
}

/** A held rollout that cannot be rolled back, and whose pool keeps its users until a newer release takes them over. */
export type Displaced = {
  readonly pool: RolloutNumber
  /** Its share of the traffic, from 0 to 1. */
  readonly weight: number
  readonly phase: Extract<Phase, { name: "holding" }>
}

/** `origin`: the rollout in which the release first served, which is its place in the history. */
export type Restore = { readonly release: ReleaseId; readonly origin: RolloutNumber; readonly reason: string }

/** `message` is public; `reason` is not. */
export type Maintenance = {
  readonly by: string
  readonly at: Instant
  readonly reason: string
  readonly message: string
  /** HTML that replaces the page with the message. */
  readonly page?: string | undefined
  /** The SHA-256 of the key that lets an operator through. */
  readonly keyHash?: string | undefined
  /** The region's instances, workers and scheduled commands do not run. */
  readonly stop?: true | undefined
}

/** The instances of one pool and process type, which a platform creates and replaces. */
export type Group = {
  readonly id: GroupId
  readonly pool: RolloutNumber
  readonly server: ServerName
  /** Its process type; absent if its members receive traffic. */
  readonly process?: string | undefined
  /** Counts Immunity's requests; `because` is the reason for the latest. */
  readonly revision: number
  readonly because: string
  /** Immunity's own target at that request. `size` may be higher, or changed since by an autoscaler. */
  readonly wanted: number
  readonly size: number
  readonly min: number
  /** When `size` last rose. */
  readonly grownAt?: Instant | undefined
  /** Why it is no longer wanted; it is removed once its members are released. */
  readonly retired?: string | undefined
}

export type Instance = {
  readonly id: InstanceId
  readonly pool: RolloutNumber
  readonly release: ReleaseId
  readonly server: ServerName
  /** Its process type; absent for instances that receive traffic. */
  readonly process?: string | undefined
  /** Set if a platform created it. */
  readonly group?: GroupId | undefined
  /** How often its platform has restarted it in place. */
  readonly restarts?: number | undefined
  /** The latest of these restarts, or when it became healthy after that. */
  readonly restartedAt?: Instant | undefined
  /** The step of the schedule for which it was started; it gets traffic from that step on. */
  readonly step: number
  readonly requestedAt: Instant
  readonly state: "starting" | "ready" | "unready" | "ended"
  /** When its health probe last began to fail. */
  readonly unreadyAt?: Instant | undefined
  /** The unhealthy instance that it was started beside; see `originalOf`. */
  readonly replaces?: InstanceId | undefined
  /** When it first became healthy. */
  readonly readyAt?: Instant | undefined
  readonly address: string | undefined
  /** Why it must stop once a replacement is ready: drift, or an operator's command. */
  readonly condemned: string | undefined
  /** The instance is healthy, so it serves until its pool is complete without it. */
  readonly freshFirst?: boolean | undefined
  /** It was modified, and the policy lets it stay. */
  readonly reported?: boolean | undefined
  /** Set when it is no longer wanted: it leaves the route, is released by the router, then ended. */
  readonly retired: { readonly at: Instant; readonly because: string } | undefined
  /** The router refuses its id forever; only then may it be stopped. */
  readonly released: boolean
}

/** A region rebuilt from its images at a private address, to be tested and removed. */
export type Drill = {
  /** From 1; never reused. */
  readonly number: number
  readonly region: RegionName
  readonly release: ReleaseId
  /** The serving pool that the drill rebuilds. */
  readonly pool: RolloutNumber
  readonly at: Instant
  readonly by: string
  /** The drill's instances, separate from those of the region. */
  readonly place: Region
  readonly crashes: number
  /** When all its instances were healthy. */
  readonly readyAt?: Instant | undefined
  readonly tests: readonly TestRun[]
  /** Once set, the drill only ends its instances. */
  readonly result?: DrillResult | undefined
}

/** One call of a hook. Each retry is a separate run. */
export type HookRun = {
  readonly job: JobId
  readonly hook: string
  readonly stage: HookStage
  readonly commit: CommitId
  /** Absent before the build. */
  readonly rollout?: RolloutNumber | undefined
  /** From 1. */
  readonly attempt: number
  readonly askedAt: Instant
  /** Absent while the call is pending. */
  readonly answer?: HookResponse | undefined
}

export type HookResponse = {
  readonly at: Instant
  readonly passed: boolean
  /** Why the hook failed. */
  readonly because?: string | undefined
}

export type DrillResult = {
  readonly number: number
  readonly region: RegionName
  readonly release: ReleaseId
  readonly by: string
  readonly at: Instant
  readonly endedAt: Instant
  /** `gave-way`: ended early for something more important, without a result. */
  readonly kind: "passed" | "failed" | "gave-way"
  readonly because: string
  /** The time until all instances were healthy. */
  readonly rebuiltMs?: Duration | undefined
}

export type Lock = {
  readonly id: number
  readonly scope: /** `onlyProduction`: a fix is still tested in the other regions. */
    | { readonly kind: "app"; readonly onlyProduction?: true }
    | { readonly kind: "region"; readonly region: RegionName }
  readonly at: Instant
  readonly by: string
  readonly because: string
  readonly rollout: RolloutNumber | undefined
  readonly evidence: string | undefined
}

export type Quarantine = {
  readonly at: Instant
  readonly because: string
  readonly rollout: RolloutNumber | undefined
}

export type RunSpec = {
  readonly job: JobId
  readonly server: ServerName
  readonly region: RegionName
  readonly pool: RolloutNumber
  readonly release: ReleaseId
  readonly command: string
  /** The container of a group in which it runs; absent: the release's main one. */
  readonly service?: string | undefined
  readonly timeout: Duration
  readonly session: SessionSpec
}

export type Run = RunSpec & {
  readonly by: string
  readonly at: Instant
  readonly result?: RunResult
  /** The result is not from its agent, and no client may attach any more. */
  readonly abandoned?: true
}
