import type { ComposeImage, ComposeRun } from "./compose/model.ts"
import type { Cron } from "./cron.ts"
import type { AppName, RegionName, ServerName } from "./ids.ts"
import type { EngineFamily, ServicePolicy } from "./services.ts"
import type { SignalsPolicy } from "./signals.ts"
import type { Duration, Instant } from "./time.ts"

/** The contents of `immunity.yaml` at one commit, with defaults filled in and server pins applied. */
export type Policy = {
  readonly app: AppName
  /** The router for its traffic; absent: the built-in one. */
  readonly router?: string | undefined
  readonly build: BuildPolicy
  readonly run: RunPolicy
  /** Runs once per release and region before its instances start, typically to migrate a database. */
  readonly releaseCommand?:
    | {
        readonly command: string
        readonly timeout: Duration
        /** A rollback stops it only while an override is active. */
        readonly interruptible?: false | undefined
        /** Absent: it is not tried on a copy, and no snapshot is taken. */
        readonly copy?: CopyPolicy | undefined
      }
    | undefined
  /** Process types besides the one that receives traffic. */
  readonly processes?: readonly ProcessPolicy[] | undefined
  /** Process types that run to completion at set times. */
  readonly schedules?: readonly SchedulePolicy[] | undefined
  /** How long previous pools keep running after a rollout has succeeded; absent: until they are displaced. */
  readonly keepFor?: Duration | undefined
  readonly tests: readonly TestPolicy[]
  readonly hooks?: readonly HookPolicy[] | undefined
  readonly previews?: PreviewsPolicy | undefined
  readonly regions: readonly RegionPolicy[]
  readonly metrics: readonly MetricPolicy[]
  /** Absent: no default signals. */
  readonly signals?: SignalsPolicy | undefined
  /** Absent: releases are not rehearsed. */
  readonly rehearsal?: RehearsalPolicy | undefined
  /** The paths of `responses.deny`, where there is no rehearsal to hold them. */
  readonly neverRepeated?: readonly string[] | undefined
  /** Absent: releases are not explored. */
  readonly explore?: ExplorePolicy | undefined
  /** The entries of `accept` that the declaration check reads; absent: none. */
  readonly acceptedLosses?: readonly string[] | undefined
  /** The judge to use instead of the built-in one. */
  readonly judge?: KayentaPolicy | undefined
  readonly decisions: DecisionTable
  readonly autonomy: AutonomyPolicy
  readonly rollback: RollbackPolicy
  /** How releases that run at the same time share persistent data. */
  readonly migrations?: MigrationPolicy | undefined
  readonly lock: LockPolicy
  /** The cost limit of one release; absent: no limit. */
  readonly surge?: SurgePolicy | undefined
  /** The reaction to a modified instance; absent: `replace`. `report` leaves it running. */
  readonly drift?: "replace" | "report" | undefined
  /** Ends instances on purpose, to test recovery. Absent: never. */
  readonly failures?: FailurePolicy | undefined
  /** Scheduled disaster-recovery drills. If absent, drills run only on request. */
  readonly drill?: DrillPolicy | undefined
  /** Timeouts for the first response byte and between chunks; defaults to the router's. */
  readonly timeouts?: TimeoutPolicy | undefined
  /** How long an open tab keeps reaching the release that served its page; absent: no skew protection. */
  readonly skewProtection?: Duration | undefined
  /** When pages get the release cookie. Absent in a policy from before pools had keys; it then means `rollouts`. */
  readonly skewCookie?: "rollouts" | "always" | undefined
  readonly freeze: readonly FreezeWindow[]
  readonly notify: readonly NotifyPolicy[]
}

/** The key `release.copy` of immunity.yaml. */
export type CopyPolicy = {
  /** The server pins the trial, so a commit cannot accept its findings by declaring a kind of change. */
  readonly pinned?: true
  /** In bytes, for each database. */
  readonly maxSize: number
  readonly maxLock: Duration
  readonly snapshots: number
  readonly keepFor: Duration
  readonly bridge?: true
  readonly cutover?: false
  /** Intended changes, in the syntax of `accept`. */
  readonly accept: readonly string[]
}

/** Safe requests that are sent to a new release and to the previous one before the first user. */
export type RehearsalPolicy = {
  /** Requests besides those that are found by themselves. */
  readonly paths: readonly string[]
  /** Paths that are never requested; a star is any text. */
  readonly deny: readonly string[]
  /** Intended changes, in the syntax of `accept`. */
  readonly accept: readonly string[]
  /** The default signals whose rules apply to the responses. */
  readonly signals: { readonly content: boolean; readonly protection: boolean }
}

/** The key `explore` of immunity.yaml. */
export type ExplorePolicy = {
  /** Disposable servers to start. */
  readonly services: readonly EngineFamily[]
  /** Replaces the configuration, which an explored release does not receive. */
  readonly env: Readonly<Record<string, string>>
  /** Runs after the release command. */
  readonly seed?: string | undefined
  readonly account?: { readonly username?: string | undefined; readonly password: string } | undefined
  /** Pages to start from. */
  readonly paths: readonly string[]
  /** The origin that the browser asks for. */
  readonly url: string
  /** Other hosts that the browser may reach. */
  readonly allow: readonly string[]
  readonly steps: number
  /** Intended changes, in the syntax of `accept`. */
  readonly accept: readonly string[]
}

export type TimeoutPolicy = { readonly response?: Duration | undefined; readonly idle?: Duration | undefined }

/**
 * `budget`: instance time across regions. Once it is used, standby pools stop or the next region needs
 * approval.
 */
export type SurgePolicy = { readonly budget: Duration; readonly then: "release" | "approve" }

export type BuildPolicy = {
  /** The way up from the file's folder to the tree of the build, such as `../..`; absent: that folder. */
  readonly root?: string | undefined
  /** Run through `sh -c` in a one-use workspace; absent: the checkout itself is the artifact. */
  readonly command?: string | undefined
  /** The folder of the workspace that becomes the artifact; `.` by default. */
  readonly output: string
  /** `none` cuts the build off from the network; `allowed` is for builds that download dependencies. */
  readonly network: "none" | "allowed"
  readonly timeout: Duration
  /** The path of an ordinary Dockerfile within `output`. The artifact is an image on any kind of server. */
  readonly dockerfile?: string | undefined
  /** The stage of that Dockerfile that becomes the image; absent: the last one. */
  readonly target?: string | undefined
  /** The images of the Compose files. The artifact consists of all of them, and of the tree. */
  readonly images?: readonly ComposeImage[] | undefined
  /** CI builds the images, and a commit waits until its image is named. Absent: it is built here. */
  readonly by?: "ci" | undefined
  readonly env?: Readonly<Record<string, string>> | undefined
  /** Configuration keys, plain or secret, that the build receives as environment variables. */
  readonly config?: readonly string[] | undefined
  /** The folder of a static site within the artifact, to which the build adds a web server. */
  readonly static?: string | undefined
}

/** A background process that shares the release's artifact, configuration and data. */
export type ProcessPolicy = {
  readonly name: string
  readonly start: string
  /** The container of the Compose files in which it runs; with an empty `start`, it runs that one's own command. */
  readonly service?: string | undefined
  /** Instances per region. */
  readonly size: number
  /** The previous release's instances exit before this one's start. */
  readonly recreate?: true | undefined
  /** Replaces `run.memory`. */
  readonly memory?: number | undefined
  /** Replaces `run.drain`. */
  readonly drain?: Duration | undefined
}

export type SchedulePolicy = Pick<ProcessPolicy, "name" | "start" | "service" | "memory"> & {
  readonly cron: Cron
  readonly timeout: Duration
  readonly regions: readonly RegionName[]
}

export type RunPolicy = {
  /** The protocol of the instances; absent: HTTP/1.1. */
  readonly protocol?: "http2" | "grpc" | undefined
  /**
   * Run through `sh -c` inside the artifact; gets PORT, IMMUNITY_RELEASE, IMMUNITY_REGION, IMMUNITY_INSTANCE.
   */
  readonly start: string
  /** The artifact is an image that runs as its Dockerfile says. An empty `start` means its own command. */
  readonly fromDockerfile?: true | undefined
  /**
   * An instance is a group of containers, and `fromDockerfile` is set too. A task with an empty `start` starts the
   * group and ends when it is healthy. Older agents reject it.
   */
  readonly compose?: ComposeRun | undefined
  readonly health: HealthPolicy
  /** How long requests in flight may finish before an instance is stopped. */
  readonly drain: Duration
  /** Resident memory in bytes above which an instance is stopped and counted as crashed. */
  readonly memory?: number | undefined
  /** The number of processors; only containers enforce it. */
  readonly cpus?: number | undefined
  readonly env: Readonly<Record<string, string>>
  /** Standby pools kept for instant rollback. */
  readonly keep: number
  /** Folders of the application that outlive its instances. */
  readonly data?: readonly string[] | undefined
  /** Only in the spec of an instance: see `StoredNames.folders`. Older agents reject it. */
  readonly storedAs?: Readonly<Record<string, string>> | undefined
  /** Folders that each instance may change in its own copy of the artifact, such as a cache. */
  readonly writable?: readonly string[] | undefined
  /** Single files of an image that outlive its instances. They need `privateLayer`. */
  readonly dataFiles?: readonly string[] | undefined
  /** An instance may change any file of its image, in a layer that is removed with it. */
  readonly privateLayer?: true | undefined
  /** No user's files can be in the private layer, so it is neither watched nor copied before its removal. */
  readonly isDisposable?: true | undefined
  /** `env`: configuration and secrets are also passed as environment variables. */
  readonly config?: "env" | undefined
  /** In the spec of an instance, only those that no external address replaces. Older agents reject it. */
  readonly services?: readonly ServicePolicy[] | undefined
  /** Fields of its pod as Kubernetes writes them; other kinds of instances are refused with it. */
  readonly pod?: Readonly<Record<string, unknown>> | undefined
}

export type HealthPolicy = {
  readonly path: string
  /** The Host header of the probe; absent: the instance's address. */
  readonly host?: string | undefined
  /** The service of a gRPC check; absent: the whole server. */
  readonly service?: string | undefined
  /** For workers without HTTP: healthy as long as the process runs. */
  readonly runs?: true | undefined
  /** The image's HEALTHCHECK decides; without one, any response but a server error passes. */
  readonly fromImage?: true | undefined
  readonly every: Duration
  readonly timeout: Duration
  /** Successful probes in a row before an instance counts as ready. */
  readonly healthy: number
  /** Failures in a row before it no longer does. */
  readonly unhealthy: number
  /** How long an instance may be unhealthy before it is replaced; absent: the default. */
  readonly replaceAfter?: Duration | "never" | undefined
}

export type TestPolicy = {
  readonly name: string
  readonly timeout: Duration
} & (
  | {
      /** Run through `sh -c` in the artifact; gets IMMUNITY_URL, the address of the new pool. */
      readonly command: string
      /** It runs in the release's image, where the platform can do that. */
      readonly in?: "job" | undefined
    }
  | {
      /** The paths that the browser check loads. */
      readonly pages: readonly string[]
    }
)

export type PreviewsPolicy = {
  readonly lasts: Duration
  /** At the same time. */
  readonly most: number
  /** A host name whose star stands for the name of the branch. */
  readonly host?: string | undefined
  /** As for a region; absent: that of the first region. */
  readonly password?: string | undefined
}

export type HookStage = "before-build" | "before-traffic" | "after-success" | "after-rollback"

/** A call to an external system, or a command. A hook that runs before a stage can block it. */
export type HookPolicy = {
  readonly name: string
  readonly stage: HookStage
  readonly timeout: Duration
  /** Absent: all regions. */
  readonly regions?: readonly RegionName[] | undefined
} & (
  | {
      /** An address, or the name of one that the server keeps. */
      readonly webhook: string
    }
  | {
      /** Run through `sh -c` in the artifact. */
      readonly command: string
    }
)

export type Strategy = "immutable" | "blue-green" | "one-at-a-time" | "canary" | "recreate"

/** The platform's autoscaler keeps the region between its `size` and `max` instances. */
export type AutoscalePolicy = {
  readonly max: number
  /** The autoscaler's metrics and behavior, as the platform writes them. */
  readonly metrics?: readonly Readonly<Record<string, unknown>>[] | undefined
  readonly behavior?: Readonly<Record<string, unknown>> | undefined
}

/** The histogram in Prometheus that counts the requests behind a Gateway, and how late it is complete. */
export type GatewayMetrics = { readonly preset: "istio" | "otel" | "traefik"; readonly delay: Duration }

export type RegionPolicy = {
  readonly name: RegionName
  readonly servers: readonly ServerName[]
  /** Instances of a full pool, at least 1. */
  readonly size: number
  readonly autoscale?: AutoscalePolicy | undefined
  /** Settings that only the region's providers read. */
  readonly platform?: Readonly<Record<string, unknown>> | undefined
  /** The address of its route: `127.0.0.1:8103`. */
  readonly listen: string
  /** The route's host names on the shared listeners. */
  readonly hosts?: readonly string[] | undefined
  /** Its instances get this as IMMUNITY_HOST. Absent in older policies, whose running instances must not change. */
  readonly mainHost?: string | undefined
  /** Host names that are redirected to the first of `hosts`. */
  readonly redirects?: readonly string[] | undefined
  readonly paths?: readonly PathPolicy[] | undefined
  /** The configuration key whose value visitors must enter. */
  readonly password?: string | undefined
  /** Whether it serves production traffic. */
  readonly production: boolean
  /** Why it counts as production, or does not; absent in older releases. */
  readonly productionBecause?: string | undefined
  /** Names of tests to run before traffic. */
  readonly tests: readonly string[]
  readonly strategy: Strategy
  /** Weights of the canary strategy as fractions, rising, ending in 1. Empty for the others. */
  readonly weights: readonly number[]
  /** Raises the weights as fast as the evidence allows, within a budget of extra failures. */
  readonly ramp?: RampPolicy | undefined
  /** A major change first gets a twentieth of the traffic. */
  readonly major?: "slower" | undefined
  /** The strategy's pause after each step, besides the comparison. */
  readonly pause: Duration
  readonly gate?: GatePolicy | undefined
  readonly mirror?: MirrorPolicy | undefined
  readonly compare?: ComparePolicy | undefined
  /** How long a release is watched after the last step before it succeeds. */
  readonly bake: Duration
  /** The stages that end as soon as their evidence suffices; `compare.for` and `bake` are then upper limits. */
  readonly endsEarly?: readonly ("shifting" | "baking")[] | undefined
  /** Keeps one old instance and its share of traffic during the bake, as a baseline for late faults. */
  readonly holdback?: true | undefined
  /** How long a release is compared with the time before it once it has succeeded. Absent: not at all. */
  readonly watch?: Duration | undefined
  /** How long provisioning may take. */
  readonly deadline: Duration
  /** How users are kept on one side while a share is shifted. */
  readonly sticky: StickyPolicy
  /** A sticky client also stays on one instance of its pool. */
  readonly affinity?: true | undefined
  /** A client stays on the instance on which it started a session; `sticky` is then `none`. */
  readonly sessions?: true
  /** IP addresses and ranges whose X-Forwarded headers are accepted. */
  readonly trustedProxies?: readonly string[] | undefined
  /** The servers whose routers receive the traffic; absent: only the control plane's. */
  readonly routers?: readonly ServerName[] | undefined
  /** Users who get a new release from its first weight on, by cookie value or address. */
  readonly first?: readonly string[] | undefined
  /** How a recognised user's side is chosen; absent: the router's own way. */
  readonly selection?: "hash" | "sha256" | undefined
  /** How long new requests may wait for those in flight on instances that lose their traffic; absent: 0. */
  readonly holdRequests?: Duration | undefined
  /** The server pins its steps or windows, so only an operator may shorten them. */
  readonly pinnedSteps?: true | undefined
  /** `false`: no planned failures in this region. */
  readonly failures?: false | undefined
}

/** A path prefix that another application serves. */
export type PathPolicy = {
  /** Whole segments without a final slash: `/api` covers `/api` and `/api/orders`, but not `/apiary`. */
  readonly prefix: string
  readonly app: AppName
  readonly region: RegionName
  /** The application receives the path without the prefix. */
  readonly strip?: true | undefined
}

export type RampPolicy = {
  /** Extra failures a minute that the new release may cause at worst; above 0. */
  readonly harm: number
}

export type GatePolicy = {
  readonly expires: Duration
  /** True: the author of a commit may not approve it. */
  readonly notAuthor: boolean
  /** No approval is needed for a release whose exploration found no difference. */
  readonly when?: "changed" | undefined
}

export type MirrorPolicy = {
  readonly from: RegionName
  /** Share of the read-only requests that is copied, 0 to 1. */
  readonly sample: number
  readonly timeout: Duration
  /** Paths that are never copied; a star is any text. */
  readonly deny?: readonly string[] | undefined
  /** Extra headers that a copy keeps; none of them may identify the user. */
  readonly headers?: readonly string[] | undefined
}

/** `previous`, `peers`: the old pool of the same route. A region's name: the mirrored requests there. */
export type ComparePolicy = {
  readonly to: "previous" | "peers" | RegionName
  /** Observed healthy time that a step needs. */
  readonly for: Duration
  /** Time at the start of a step that is not judged: cold caches look like regressions. */
  readonly warmup: Duration
  /** Canary requests below which no verdict is `ok`. */
  readonly minSamples: number
  /** How many times an inconclusive analysis is extended before traffic is rolled back. */
  readonly extensions: number
  /** Resolves an inconclusive analysis by approval, or by a limit on extra failures per minute. */
  readonly undecided?: "approve" | { readonly harm: number } | undefined
  /** How long a rollout without data keeps its weight before it drops to 0, without a lock. */
  readonly noDataTimeout: Duration
}

export type StickyPolicy =
  | { readonly by: "none" }
  | { readonly by: "cookie"; readonly name: string }
  | { readonly by: "header"; readonly name: string }
  | { readonly by: "address" }

export type MetricPolicy = {
  readonly name: string
  readonly source: MetricSourcePolicy
  readonly kind: "error-proportion" | "latency-quantile" | "events" | "gauge" | "answers"
  /** Which direction is bad. */
  readonly worse: "up" | "down"
  readonly critical: boolean
  /** Tolerated relative to the baseline: 0.1 is 10% more. */
  readonly tolerateRatio: number
  /** Tolerated in absolute terms, in the unit of the metric (fractions for proportions, ms for latency). */
  readonly tolerateDelta: number
  /** For `events`: expected by instance time; absent: by each side's requests. */
  readonly per?: "time" | undefined
  /** For `latency-quantile`: which one, 0 < q < 1. */
  readonly quantile?: number | undefined
  /** Absolute targets, in the unit of the metric. */
  readonly max?: number | undefined
  readonly min?: number | undefined
}

export type MetricSourcePolicy =
  /** The router's counters. `delay`: it reports them this late, for periods of `every`. */
  | (Every & { readonly type: "router"; readonly delay?: Duration | undefined })
  /** The visitors who reach an endpoint successfully, such as `POST /checkout`. */
  | { readonly type: "visitors"; readonly endpoint: string }
  /** Crashes that agents count. */
  | { readonly type: "agent" }
  /** Compares canary and baseline responses to mirrored requests. */
  | (Every & {
      readonly type: "answers"
      /** Extra GET requests besides the mirrored ones: `/`, `/items?page=2`. */
      readonly ask: readonly string[]
      /** Response paths that change intentionally: `body.price`, `GET /items/:id body.price`. */
      readonly accept: readonly string[]
    })
  /** A system that speaks PromQL. */
  | (QueriedMetric & Credentials & { readonly type: "prometheus"; readonly url: string })
  /** The instances themselves, in Prometheus' or OpenMetrics' text; `query` and `bad` are selectors. */
  /** `beside`: the traffic port plus one, passed to instances as METRICS_PORT. */
  | (QueriedMetric & { readonly type: "scrape"; readonly path: string; readonly beside?: true | undefined })
  /** A JSON endpoint queried per instance; `query`, `bad` and `time` are paths into the response. */
  | (QueriedMetric & { readonly type: "json"; readonly url: string; readonly time?: string | undefined })
  /** Another HTTP query API, such as Graphite; `system` names its provider. */
  | (QueriedMetric &
      Credentials & {
        readonly type: "system"
        readonly system: string
        readonly url: string
        /** Of InfluxDB. */
        readonly database?: string | undefined
        /** Of New Relic. */
        readonly account?: number | undefined
        /** The ingestion delay: an interval is queried this long after it ends. */
        readonly delay?: Duration | undefined
      })
  /** The logs of the instances; `query` is a text that lines have, with `*` for anything. */
  | (QueriedMetric & { readonly type: "log" })
  /** Instances push their values to the API. */
  | (Every & { readonly type: "push" })

export type Credentials = {
  /** The name under which the server keeps the key of the system. */
  readonly key?: string | undefined
  /** Sent as X-Scope-OrgID. */
  readonly tenant?: string | undefined
}

type Every = {
  /** The polling interval; defaults to 5s. */
  readonly every?: Duration | undefined
}

type QueriedMetric = Every & {
  readonly query: string
  /** For proportions: selects the bad ones, while `query` selects all. */
  readonly bad?: string | undefined
  /** The source's unit; absent: derived from the metric's name. Latencies become ms, bytes become MB. */
  readonly unit?: "ms" | "s" | "bytes" | undefined
}

/** Kayenta's judge, with thresholds under Kayenta's own names. */
export type KayentaPolicy = {
  readonly type: "kayenta"
  /** Scores, 0 to 100: at `pass` or above it passes, below `marginal` it fails. */
  readonly pass: number
  readonly marginal: number
  /** Percent of the score by group; the other groups share the rest. */
  readonly groups: Readonly<Record<string, number>>
  readonly metrics: Readonly<Record<string, KayentaMetricPolicy>>
}

export type KayentaMetricPolicy = {
  readonly groups?: readonly string[] | undefined
  readonly direction?: "increase" | "decrease" | "either" | undefined
  readonly nan?: "remove" | "replace" | undefined
  readonly mustHaveData?: boolean | undefined
  /** Points beyond Tukey's fences at this factor are left out. */
  readonly outliers?: number | undefined
  readonly effect?: "meanRatio" | "cles" | undefined
  readonly allowedIncrease?: number | undefined
  readonly allowedDecrease?: number | undefined
  readonly criticalIncrease?: number | undefined
  readonly criticalDecrease?: number | undefined
  readonly muted?: boolean | undefined
}

export type Action = "advance" | "extend" | "hold" | "halt" | "rollback"

/** `restrict` is a halt after which the users in `sticky.first` stay on the release. */
export type RuleAction = Action | "restrict"

/** From the boldest to the most cautious. */
export const actionsByCaution: readonly RuleAction[] = [
  "advance",
  "extend",
  "hold",
  "restrict",
  "halt",
  "rollback",
]

export type DecisionTable = {
  /** The action when no row matches. */
  readonly fallback: Action
  readonly rules: readonly Rule[]
}

/** Every condition that is given must hold; an empty `when` always matches. */
export type Rule = {
  readonly id: string
  readonly when: Condition
  readonly then: RuleAction
  readonly because?: string | undefined
}

export type Condition = {
  /** Some critical metric has this verdict. */
  readonly critical?: "ok" | "worse" | "unsure" | "nodata" | undefined
  /** At least `count` (default 1) metrics have this verdict. */
  readonly any?: "ok" | "worse" | "unsure" | "nodata" | undefined
  readonly count?: number | undefined
  /** Every metric has this verdict; never true without metrics. */
  readonly all?: "ok" | "worse" | "unsure" | "nodata" | undefined
  /** Named metrics have these verdicts. */
  readonly metric?: Readonly<Record<string, "ok" | "worse" | "unsure" | "nodata">> | undefined
  /** `broken`: no metric of some source could be read. */
  readonly monitoring?: "ok" | "broken" | undefined
  /** `bad`: the baseline breaks the same target. */
  readonly control?: "ok" | "bad" | undefined
  /** `failing`: instances crash or probes fail, which is evidence without any monitoring system. */
  readonly probes?: "ok" | "failing" | undefined
  /** Whether the release may still be rolled back automatically. */
  readonly reversible?: boolean | undefined
}

export type Autonomy = "dry-run" | "manual" | "auto"

/** Actions that become automatic by their record. */
export type EarnedAction = "advance" | "halt" | "rollback"

export type AutonomyPolicy = {
  /** Whether the track record grants and withdraws automation. By default, changes are only proposed. */
  readonly earned?: "automatic" | "never" | undefined
  /** The required rate of agreement with operators; the default depends on the action. */
  readonly agreement?: number | undefined
  readonly advance: Autonomy
  readonly halt: Autonomy
  readonly rollback: Autonomy
  readonly regions: Readonly<
    Record<
      RegionName,
      { readonly advance?: Autonomy; readonly halt?: Autonomy; readonly rollback?: Autonomy }
    >
  >
}

export type RollbackPolicy = {
  /** File globs. A commit that touches a match is never rolled back automatically. */
  readonly irreversible: readonly string[]
  /** The rollback scope: the failed region, or every production region on that release. */
  readonly scope: "region" | "production"
}

export type FailurePolicy = {
  /** The shortest time between two kills in a region; absent: no kills. */
  readonly every?: Duration | undefined
  /** Instances older than this are replaced, one at a time. */
  readonly maxAge?: Duration | undefined
  /** When either may begin; absent: always. */
  readonly between?: Hours | undefined
}

export type DrillPolicy = {
  /** The interval between two rebuilds of each production region. */
  readonly every: Duration
  readonly between?: Hours | undefined
}

/** Hours on some days of the week: minutes since midnight, days from 0 for Sunday. */
export type Hours = {
  readonly from: number
  readonly until: number
  readonly days: readonly number[]
  readonly zone: string
}

/** Rules for shared data while two releases run, or a rollback is still possible. */
export type MigrationPolicy = {
  /** Globs of files that change shared data; all except contract steps only add to it. */
  readonly paths: readonly string[]
  /** Globs of files that remove data which releases older than the running one need. */
  readonly contract: readonly string[]
  /** How long the standby pool delays a contract migration; by default, until an operator releases it. */
  readonly window?: Duration | undefined
  /** The data that releases share while both run, and the promises about it; one sentence each. */
  readonly shared: readonly string[]
}

export type LockPolicy = {
  readonly on: readonly ("halt" | "rollback")[]
  /** The scope of a lock: the whole application, its production regions, or one region. */
  readonly scope: "app" | "production" | "region"
  /** Whether unlocking requires a preventive action. */
  readonly preventiveAction: boolean
}

/** A window, in its own time zone, in which no rollout advances. Rollback stays allowed. */
export type FreezeWindow = {
  readonly name: string
  /** Single spans; empty for windows from immunity.yaml. */
  readonly spans: readonly { readonly from: Instant; readonly until: Instant }[]
  /** Repeats every week, without an end. */
  readonly weekly?: WeeklyWindow | undefined
  /** Once, in milliseconds of the zone's local time. */
  readonly dated?: { readonly from: Duration; readonly until: Duration } | undefined
  /** Absent: all regions. */
  readonly regions?: readonly RegionName[] | undefined
  /** The rule as written: `Fri 16:00 - Mon 08:00` in `Europe/Berlin`. */
  readonly when: string
  readonly zone: string
}

/** Local times in milliseconds since Sunday 00:00; two equal times mean the whole week. */
export type WeeklyWindow = {
  readonly from: Duration
  readonly until: Duration
}

export type NotifyPolicy = {
  /** The address, or the name under which the server keeps it; for the channel `mail` a mailbox. */
  readonly webhook: string
  /** How the address is spoken to; as a plain webhook when absent. */
  readonly channel?: string | undefined
  readonly on: readonly Topic[]
  /** Set if it receives no alerts. */
  readonly states?: false | undefined
}

export type Topic = "gate" | "halt" | "rollback" | "lock" | "hold" | "removal" | "success"

/** Git host channels, which receive commit statuses. */
export const gitHosts: readonly string[] = ["github", "gitlab", "gitea"]
