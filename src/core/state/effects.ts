import type { Bridge } from "../model/bridge.ts"
import type { ComposeImage } from "../model/compose/model.ts"
import type { ConfigValue, RoutePassword } from "../model/configuration.ts"
import type { ExplorationSpec } from "../model/exploration.ts"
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
import type { SnapshotOrigin } from "../model/migration-trial.ts"
import type { Origin } from "../model/origin.ts"
import type {
  AutoscalePolicy,
  HookStage,
  KayentaPolicy,
  MetricPolicy,
  RehearsalPolicy,
  RunPolicy,
  StickyPolicy,
  TimeoutPolicy,
} from "../model/policy.ts"
import type { RouteOptions } from "../model/route-options.ts"
import type { ServiceSpec } from "../model/services.ts"
import type { SessionSpec } from "../model/session.ts"
import type { SignalsPolicy } from "../model/signals.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Stage } from "./rollout.ts"

/** Longer than any request to an agent can be in transit. */
export const inTransit: Duration = 60_000

/** The wanted effects of a state, and when to compute them again. */
export type Wanted = { readonly effects: readonly Effect[]; readonly wakeAt: Instant | undefined }

/** An effect is idempotent: it describes a desired state, not a change. */
export type Effect =
  | { readonly kind: "run-job"; readonly job: JobSpec }
  | { readonly kind: "stop-task"; readonly server: ServerName; readonly job: JobId; readonly reason: string }
  | { readonly kind: "start-instance"; readonly instance: InstanceSpec }
  | {
      readonly kind: "release-instance"
      readonly server: ServerName
      readonly instance: InstanceId
      readonly drain: Duration
    }
  | {
      readonly kind: "stop-instance"
      readonly server: ServerName
      readonly instance: InstanceId
      readonly grace: Duration
    }
  | { readonly kind: "apply-group"; readonly group: GroupSpec }
  /** The primary routers have released all `members`. */
  | {
      readonly kind: "remove-group"
      readonly server: ServerName
      readonly group: GroupId
      readonly members: readonly InstanceId[]
      readonly drain: Duration
      readonly reason: string
    }
  | { readonly kind: "apply-service"; readonly service: ServiceSpec }
  | { readonly kind: "set-routes"; readonly routes: readonly RouteSpec[] }
  /** `to`: an address, or the name of one that the server keeps. */
  | {
      readonly kind: "call-hook"
      readonly to: string
      readonly timeout: Duration
      readonly question: HookRequest
    }
  | { readonly kind: "measure"; readonly measure: MeasureSpec }

/** The facts of a stage, for a system that may hold it. */
export type HookRequest = {
  readonly id: JobId
  readonly app: AppName
  readonly hook: string
  readonly stage: HookStage | "rollback"
  readonly commit: CommitId
  readonly subject: string
  readonly author: string
  /** Absent before the build. */
  readonly region?: RegionName | undefined
  readonly rollout?: RolloutNumber | undefined
}

export type JobSpec = {
  readonly id: JobId
  readonly server: ServerName
  readonly timeout: Duration
} & (
  | (JobVariables & {
      readonly kind: "build"
      readonly commit: CommitId
      readonly origin?: Origin | undefined
      /** Take this image of a registry instead of building one. */
      readonly image?: string | undefined
      /** The application's folder in the tree, where `BuildPolicy.root` makes that a larger one. */
      readonly folder?: string | undefined
      readonly command: string | undefined
      readonly output: string
      readonly network: "none" | "allowed"
      /** See `BuildPolicy.dockerfile`. */
      readonly dockerfile?: string | undefined
      readonly target?: string | undefined
      readonly images?: readonly ComposeImage[] | undefined
      /** Goes first in its server's queue. */
      readonly hotfix?: boolean | undefined
      /** Pull the base images again, and reuse neither layers nor packages. */
      readonly fresh?: boolean | undefined
      /** The application's latest rebuild. Layers that were cached before it would undo its updates. */
      readonly cacheSince?: JobId | undefined
      /** A lost artifact of this commit. Nothing is built if the server or its backup has it. Older agents always build. */
      readonly recovers?: Digest | undefined
      /** See `BuildPolicy.static`. */
      readonly static?: string | undefined
    })
  /** Runs `instance.run.start` to completion, with an instance's environment and data but without traffic. */
  | ({
      readonly kind: "task"
      readonly instance: InstanceSpec
      /** Tasks of one series never overlap, and have a history of their own. Older agents ignore it. */
      readonly series?: string | undefined
    } & Pick<JobVariables, "secrets">)
  /** It gets neither configuration nor secrets. Older agents reject it. */
  | ({ readonly kind: "explore"; readonly release: ReleaseId } & ExplorationSpec)
  | DataJobSpec
  /** Restores the newest backup into a throwaway folder. Only for an agent that reports `backups`. */
  | { readonly kind: "verify-backup" }
  /** Renames the data of a region that runs nothing, after `delay`. It is safe to repeat. */
  | {
      readonly kind: "move-region"
      readonly from: RegionName
      readonly to: RegionName
      /** It reverses a move, so data that has the name `to` already was never moved, and stays. */
      readonly undoes: boolean
      readonly delay: Duration
    }
  | (TestAction &
      JobVariables & {
        readonly kind: "test"
        readonly digest: Digest
        readonly route: string
        /** Runs the command in a disposable instance instead, on a server that can. */
        readonly instance?: InstanceSpec | undefined
        readonly release: ReleaseId
        readonly region: RegionName
      })
)

/** A job on the databases that `instance` would use, whose `run.start` is the release command. Older agents reject it. */
export type DataJobSpec = { readonly instance: InstanceSpec } & (
  | {
      readonly kind: "migration-trial"
      readonly maxSize: number
      readonly maxLock: Duration
      /** A release command that has succeeded on the real data. */
      readonly reference?: Pick<InstanceSpec, "digest" | "run"> | undefined
      /** The same command with its own configuration. What it does to an equal copy too is no migration. */
      readonly control?: InstanceSpec | undefined
      /** An instance of the serving release, to start on the migrated copy. */
      readonly previous?: InstanceSpec | undefined
      /** The exploration of both releases, to repeat on the previous one after the migration. */
      readonly replay?: ExplorationSpec | undefined
      /** Present if required columns are bridged. The serving release still needs these earlier bridges. */
      readonly earlierBridges?: readonly Bridge[] | undefined
    }
  /** Runs before or after the release command, and is safe to repeat. */
  | { readonly kind: "bridge"; readonly step: "before" | "after"; readonly bridges: readonly Bridge[] }
  | {
      readonly kind: "snapshot"
      readonly origin: SnapshotOrigin
      /** The names of databases to leave out. */
      readonly except: readonly string[]
      readonly maxSize: number
      readonly keep: number
      readonly keepFor: Duration
      /** No trial has shown that the command changes anything. */
      readonly isUntried?: boolean | undefined
      /** No release command has succeeded in the region yet. */
      readonly isFirst?: boolean | undefined
    }
  /** Proves that a restore in place can work, and changes nothing. */
  | { readonly kind: "restore-check"; readonly snapshot: string }
  /** `origin` and `keepFor` are those of the snapshot that precedes a restore in place. */
  | {
      readonly kind: "restore-snapshot"
      readonly snapshot: string
      readonly inPlace: boolean
      readonly origin: SnapshotOrigin
      readonly keepFor: Duration
    }
)

export type JobOfKind<Kind extends JobSpec["kind"]> = Extract<JobSpec, { kind: Kind }>

export const isDataJob = (job: JobSpec): job is JobOfKind<DataJobSpec["kind"]> =>
  job.kind === "migration-trial" ||
  job.kind === "bridge" ||
  job.kind === "snapshot" ||
  job.kind === "restore-check" ||
  job.kind === "restore-snapshot"

/** The environment of a build, test or hook. `configuration` overrides `env`; both yield to Immunity's own variables. */
export type JobVariables = {
  readonly env?: Readonly<Record<string, string>> | undefined
  readonly configuration?: InstanceConfiguration | undefined
  /** The keys of `configuration` whose values must not appear in logs. */
  readonly secrets?: readonly string[] | undefined
}

/** `baseline`: the URL of a healthy instance of the previous release, if there is one. */
export type TestAction =
  | { readonly command: string }
  | { readonly browser: { readonly pages: readonly string[]; readonly baseline?: string | undefined } }

export type InstanceSpec = {
  readonly id: InstanceId
  readonly server: ServerName
  readonly region: RegionName
  readonly release: ReleaseId
  readonly digest: Digest
  readonly run: RunPolicy
  /** Marks a one-off command. Older agents reject this field, rather than publish the output as a log. */
  readonly session?: SessionSpec | undefined
  /** Its configuration; absent when nothing was ever configured. */
  readonly configuration?: InstanceConfiguration | undefined
}

/** A group of identical instances. `id` names the group, and the other fields of an instance are its template. */
export type GroupSpec = Omit<InstanceSpec, "session"> & {
  /** The route and pool whose traffic the members receive; absent for workers. */
  readonly serves?: { readonly route: string; readonly pool: string } | undefined
  /** The process type of workers. */
  readonly process?: string | undefined
  /** Changes whenever Immunity sets `size` or `min`. */
  readonly revision: number
  readonly size: number
  /** An autoscaler must not go below this size. */
  readonly min: number
  readonly autoscale?: AutoscalePolicy | undefined
  /** Drained members to terminate. They do not count towards `size`. */
  readonly without: readonly InstanceId[]
  /** Why this revision was requested, for the platform's own event log. */
  readonly reason: string
  /** See `RegionPolicy.platform`. */
  readonly platform?: Readonly<Record<string, unknown>> | undefined
}

export type InstanceConfiguration = {
  readonly version: number
  readonly values: Readonly<Record<string, ConfigValue>>
  /** The keys whose values were unsealed for the agent, which masks them. Older agents ignore it. */
  readonly secrets?: readonly string[] | undefined
}

export type RouteSpec = RouteOptions & {
  readonly route: string
  /** The router that carries the route; absent: the default one. */
  readonly router?: string | undefined
  /** `host:port`; port 0 lets the router choose one and keep it. */
  readonly listen: string
  /** Host names under which the router's shared addresses lead here too. */
  readonly hosts?: readonly string[] | undefined
  /** The control plane replaces it with `passwordHash` before it sends the route. */
  readonly password?: RoutePassword | undefined
  /** See `RegionPolicy.platform`. */
  readonly platform?: Readonly<Record<string, unknown>> | undefined
  /** Plain HTTP without TLS, because only tests and mirrors on the same server use it. */
  readonly plain?: boolean | undefined
  /** Assigns users to sides differently in each rollout. */
  readonly salt: string
  readonly sticky: StickyPolicy
  /** How a side is chosen; a router that does not know the name uses its own way. */
  readonly selection?: "hash" | "sha256" | undefined
  readonly first?: FirstUsers | undefined
  /** Version-skew protection; absent: off. A router without support ignores it. */
  readonly skew?: SkewSpec | undefined
  /** How long new requests may wait during a swap; without support for it, the two releases overlap. */
  readonly holdRequests?: Duration | undefined
  readonly timeouts?: TimeoutPolicy | undefined
  readonly pools: readonly PoolSpec[]
  /** The router's own health checks; absent: every instance in the table gets requests. */
  readonly health?: RouteHealth | undefined
  /** The pool that takes over when the chosen one has no usable instance; never the other way round. */
  readonly stable: string | undefined
  readonly mirror: MirrorSpec | undefined
}

/**
 * Sticky keys of users who are always in `pool`, whatever the weights; `pool` is absent while they have none.
 */
export type FirstUsers = { readonly keys: readonly string[]; readonly pool?: string | undefined }

/** The only pools that open tabs and asset fallbacks may reach. */
export type SkewSpec = {
  /** Names among the route's `pools`. */
  readonly current: readonly string[]
  /** Pools of previous releases, which have weight 0 and are not among the route's `pools`. */
  readonly kept: readonly (PoolSpec & { readonly until: Instant })[]
  /** By pool: the secret from which its cookie is derived. */
  readonly keys?: Readonly<Record<string, string>> | undefined
  /** Pages get the cookie even while only one release is reachable. */
  readonly pinsAtRest?: true | undefined
}

export type MirrorSpec = {
  readonly to: string
  /** Share of the read-only requests, 0 to 1. */
  readonly sample: number
  readonly timeout: Duration
  /** Paths that are never copied; a star is any text. */
  readonly deny?: readonly string[] | undefined
  /** Extra headers that a copy keeps; a router may support only the default ones. */
  readonly headers?: readonly string[] | undefined
  /** Whether counters include sampled mirrored requests, for response comparison. */
  readonly tell?: boolean | undefined
}

export type HealthRequest = {
  readonly path: string
  readonly host?: string | undefined
  readonly service?: string | undefined
  readonly timeout: Duration
}

/** `unhealthy`, `healthy`: the consecutive probe results that remove or restore an instance. */
export type RouteHealth = HealthRequest & {
  readonly every: Duration
  readonly healthy: number
  readonly unhealthy: number
}

export type PoolSpec = {
  readonly pool: string
  /** For the router's log; absent where it is forgotten. */
  readonly release?: ReleaseId | undefined
  readonly protocol?: RunPolicy["protocol"]
  /** Replaces the request of the route's health checks for this pool. */
  readonly health?: HealthRequest
  /** The group of its instances. A router may also send the pool's traffic to members that `instances` lacks. */
  readonly group?: GroupId | undefined
  /** Percent; the weights of a route with pools sum to 100. */
  readonly weight: number
  readonly instances: readonly {
    readonly id: InstanceId
    readonly address: string
    /** It keeps its sessions, but gets no other requests while its pool has another instance. */
    readonly sessionsOnly?: true | undefined
  }[]
}

/** A comparison that is wanted now. */
export type MeasureSpec = {
  readonly rollout: RolloutNumber
  /**
   * Earlier attempts of the same release against the same baseline, in order; their evidence still counts.
   */
  readonly earlier: readonly RolloutNumber[]
  readonly region: RegionName
  readonly stage: Stage
  readonly step: number
  /** The current instances, for per-instance sources and for counting crashes. */
  readonly canary: Cohort
  /** Absent: only absolute targets apply. */
  readonly control: Cohort | undefined
  readonly metrics: readonly MetricPolicy[]
  readonly signals?: SignalsPolicy | undefined
  /** Metrics that the baseline's release did not have; absent when there are none. */
  readonly added?: readonly string[] | undefined
  /** The judge to use instead of the built-in one. */
  readonly judge?: KayentaPolicy | undefined
  readonly minSamples: number
  /** The probability of a false alarm, where it is not the usual one. */
  readonly alpha?: number | undefined
  /** The canary gets only mirrored requests, which cannot show everything. */
  readonly mirrored?: boolean | undefined
  /** Whether to bound extra failures as well, for a ramp. */
  readonly harm?: boolean | undefined
  /** Whether a slowdown or memory growth that may level off is observed for longer. */
  readonly allowsColdStart?: true | undefined
  /** Present in the stage `rehearsing`, which sends requests of its own instead of measuring. */
  readonly rehearsal?: RehearsalSpec | undefined
  /** Earlier measurements of this rollout are ignored. */
  readonly since?: Instant | undefined
  /** How long the step is to be watched. */
  readonly window?: Duration | undefined
  /** The start of the window. Earlier measurements are stored but not judged, unless they were at the time. */
  readonly judgeFrom: Instant
}

export type RehearsalSpec = RehearsalPolicy & {
  /** The site's address, for as long as the router has seen no client. */
  readonly host: string
  readonly isSecure: boolean
  readonly warmup: Duration
}

/** The settings that determine the verdicts for given intervals. */
export type JudgedBy = Pick<
  MeasureSpec,
  "metrics" | "signals" | "added" | "judge" | "minSamples" | "mirrored" | "harm" | "alpha" | "allowsColdStart"
>

/** `mirrored`: only copied requests count, on this side of the copy. */
export type Cohort = {
  readonly route: string
  readonly pool: string
  readonly mirrored: boolean
  readonly instances: readonly InstanceId[]
}
