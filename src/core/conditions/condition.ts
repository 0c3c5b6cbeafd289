import type { GroupId, InstanceId, JobId, RegionName, RolloutNumber, ServerName } from "../model/ids.ts"
import type { InterventionCause } from "../model/interventions.ts"
import type { Instant } from "../model/time.ts"
import { unreachable } from "../model/unreachable.ts"

/** Something that the engine observes now. Unlike an event, it is not stored, and it ends with its cause. */
export type Condition = Subject & {
  /** For users only: no code may decide on it. */
  readonly message: string
  /** A call timed out. It may still take effect, and it is retried. */
  readonly timedOut?: true | undefined
  /** The command was not sent, because the kill switch was set. */
  readonly suspended?: true | undefined
}

/** An instance or a managed group. `rollout` names its pool, and is undefined for a drill's or an unknown one. */
type OfInstance = { readonly instance: InstanceId | GroupId; readonly rollout: RolloutNumber | undefined }

/** `errors`: users are being turned away. `problem`: work was lost. `note`: shown in any state, without an alert. */
export type InterventionLevel = "errors" | "problem" | "note"

/** The kind of a condition, and the thing that it concerns. */
export type Subject =
  // The control plane
  | { readonly kind: "kill-switch" }
  | { readonly kind: "disk-full" }
  | { readonly kind: "lease-uncertain" }
  | { readonly kind: "journal-unreadable" }
  | { readonly kind: "turn-failed" }
  // The repository. `successor`: its default branch, if the branch that is deployed does not exist.
  | { readonly kind: "source-unreadable"; readonly successor?: string | undefined }
  // `resumesAt`: the end of a pause at the Git host's rate limit.
  | { readonly kind: "checks-unreadable"; readonly resumesAt?: Instant | undefined }
  | { readonly kind: "polling-delayed" }
  // Servers and routers. `isUsed`: the application has instances or routes there, or may place instances there.
  | { readonly kind: "server-unreachable"; readonly server: ServerName; readonly isUsed: boolean }
  | { readonly kind: "router-degraded"; readonly server: ServerName }
  | { readonly kind: "engine-unreachable"; readonly server: ServerName }
  // Unlike `disk-full`, which only keeps new work from starting, this means that writes fail, or did until `endedAt`.
  | { readonly kind: "disk-exhausted"; readonly server: ServerName; readonly endedAt?: Instant }
  | { readonly kind: "server-overloaded"; readonly server: ServerName }
  | { readonly kind: "fence-failed"; readonly server: ServerName }
  | { readonly kind: "routes-unknown"; readonly server: ServerName }
  | { readonly kind: "sessions-ignored" }
  | { readonly kind: "address-unserved"; readonly region: RegionName; readonly advice: string }
  // Jobs and instances
  | { readonly kind: "job-blocked"; readonly job: JobId }
  | { readonly kind: "job-queued"; readonly job: JobId }
  | ({ readonly kind: "start-failed" } & OfInstance)
  | ({ readonly kind: "instance-starting" } & OfInstance)
  | ({ readonly kind: "instance-unhealthy"; readonly unresponsive?: true | undefined } & OfInstance)
  | { readonly kind: "drain-failed"; readonly instance: InstanceId }
  | { readonly kind: "stop-failed"; readonly target: InstanceId | GroupId | JobId }
  | { readonly kind: "service-refused"; readonly service: string }
  // Data. `entries` would accept its gaps; there are none while an earlier gap has not been checked again.
  | { readonly kind: "protection-missing"; readonly region: RegionName; readonly entries: readonly string[] }
  | { readonly kind: "backup-failing" }
  // Users' files in the private layer of an instance. `advice` is for users only, like the message.
  | { readonly kind: "files-unkept"; readonly advice: string }
  // Analysis
  | { readonly kind: "analysis-slowed" }
  | { readonly kind: "counters-unreadable" }
  | { readonly kind: "measurement-failed"; readonly rollout: RolloutNumber }
  | { readonly kind: "external-analysis-failed" }
  | { readonly kind: "history-unreadable" }
  | { readonly kind: "awaiting-use"; readonly region: RegionName; readonly unverified?: readonly string[] }
  | {
      readonly kind: "new-errors"
      readonly region: RegionName
      readonly rollout?: RolloutNumber | undefined
      readonly signatures?: readonly string[] | undefined
    }
  | { readonly kind: "sticky-address-shared" }
  // Traffic. `isIsolated`: only one client's requests fail, and they never worked.
  | { readonly kind: "requests-failing"; readonly region: RegionName; readonly isIsolated?: true }
  // Only observed while all instances fail their health check.
  | { readonly kind: "requests-succeeding"; readonly region: RegionName }
  | { readonly kind: "release-command-suspected"; readonly region: RegionName }
  | { readonly kind: "region-unreachable"; readonly region: RegionName }
  | { readonly kind: "responses-unreadable" }
  // Immunity itself has ended or refused the application's work. `advice` names the setting.
  | {
      readonly kind: "intervention"
      readonly region: RegionName
      readonly cause: InterventionCause
      readonly level: InterventionLevel
      readonly advice: string
    }
  | { readonly kind: "certificate-missing"; readonly host: string }
  | { readonly kind: "certificate-expiring"; readonly host: string }

export type ConditionKind = Subject["kind"]
export type ConditionOf<Kind extends ConditionKind> = Extract<Subject, { kind: Kind }> & Condition

export const ofKind = <Kind extends ConditionKind>(
  conditions: readonly Condition[],
  ...kinds: readonly Kind[]
): readonly ConditionOf<Kind>[] =>
  conditions.filter((condition): condition is ConditionOf<Kind> =>
    kinds.some((kind) => kind === condition.kind),
  )

/** Whether an operator should look into it. Other conditions only explain a delay that ends by itself. */
export function isProblem(condition: Condition): boolean {
  switch (condition.kind) {
    case "job-queued":
    case "instance-starting":
    case "analysis-slowed":
    case "server-overloaded":
    case "polling-delayed":
    case "requests-succeeding":
    case "awaiting-use":
      return false
    case "server-unreachable":
      return condition.isUsed
    case "disk-exhausted":
      return condition.endedAt === undefined
    case "intervention":
      return condition.level !== "note"
    case "start-failed":
    case "stop-failed":
    case "drain-failed":
    case "service-refused":
    case "job-blocked":
      return !condition.timedOut
    default:
      return true
  }
}

/** Identifies a subject. It is also the `part` of logs and of the API, so released labels must not change. */
export function labelOf(subject: Subject): string {
  switch (subject.kind) {
    case "kill-switch":
      return "kill switch"
    case "disk-full":
      return "room"
    case "lease-uncertain":
      return "lease"
    case "journal-unreadable":
      return "journal"
    case "turn-failed":
      return "turn"
    case "source-unreadable":
      return "source"
    case "checks-unreadable":
      return "checks"
    case "polling-delayed":
      return "commits"
    case "server-unreachable":
      return `server ${subject.server}`
    case "router-degraded":
      return `router ${subject.server}`
    case "engine-unreachable":
      return `engine ${subject.server}`
    case "disk-exhausted":
      return `disk ${subject.server}`
    case "server-overloaded":
      return `load ${subject.server}`
    case "fence-failed":
      return `fence ${subject.server}`
    case "routes-unknown":
      return `routes ${subject.server}`
    case "address-unserved":
      return `address ${subject.region}`
    case "sessions-ignored":
      return "sessions"
    case "job-blocked":
      return `job ${subject.job}`
    case "job-queued":
      return `queue ${subject.job}`
    case "start-failed":
      return `start ${subject.instance}`
    case "instance-starting":
    case "instance-unhealthy":
      return `health ${subject.instance}`
    case "drain-failed":
      return `release ${subject.instance}`
    case "stop-failed":
      return `stop ${subject.target}`
    case "service-refused":
      return `service ${subject.service}`
    case "protection-missing":
      return `protection ${subject.region}`
    case "backup-failing":
      return "backup"
    case "files-unkept":
      return "unkept files"
    case "analysis-slowed":
      return "pace"
    case "counters-unreadable":
      return "metrics"
    case "measurement-failed":
      return `watch ${subject.rollout}`
    case "external-analysis-failed":
      return "analysis"
    case "history-unreadable":
      return "history"
    case "awaiting-use":
      return `usage ${subject.region}`
    case "new-errors":
      return `new errors ${subject.region}`
    case "sticky-address-shared":
      return "sticky"
    case "requests-failing":
      return `errors ${subject.region}`
    case "requests-succeeding":
      return `requests ${subject.region}`
    case "release-command-suspected":
      return `release command ${subject.region}`
    case "region-unreachable":
      return `unreachable ${subject.region}`
    case "responses-unreadable":
      return "answers"
    case "intervention":
      return `${subject.cause} ${subject.region}`
    case "certificate-missing":
      return `no certificate ${subject.host}`
    case "certificate-expiring":
      return `certificate ${subject.host}`
    default:
      return unreachable(subject)
  }
}
