import type { Readable } from "node:stream"
import type { BackupReport } from "../core/model/backups.ts"
import type { Capacity } from "../core/model/capacity.ts"
import type { FolderFacts } from "../core/model/data-folder.ts"
import type {
  AppName,
  CommitId,
  Digest,
  GroupId,
  InstanceId,
  JobId,
  ReleaseId,
  ServerName,
} from "../core/model/ids.ts"
import type { InstanceIntervention } from "../core/model/interventions.ts"
import type { MemoryWait } from "../core/model/job-memory.ts"
import type { ProtectionReport } from "../core/model/protection.ts"
import type { ServiceFacts, ServiceSpec } from "../core/model/services.ts"
import type { SessionRequest, SessionResponse } from "../core/model/session.ts"
import type { Duration, Instant } from "../core/model/time.ts"
import type { UnkeptFiles } from "../core/model/unkept-files.ts"
import type { GroupSpec, InstanceSpec, JobSpec, RouteSpec } from "../core/state/effects.ts"
import type { Difference, Exit } from "../core/state/events.ts"
import type { GroupFacts, InstanceFacts, JobOutcome } from "../core/state/input.ts"
import type { ProtectionCheck } from "../core/state/protection.ts"
import type { RouterCounters } from "./counters.ts"
import type { Applied, Fence, Released, RouterFiles, RouterState } from "./router.ts"

export type AgentInstance = Pick<InstanceFacts, "group" | "crashes" | "leaving"> & {
  readonly id: InstanceId
  readonly app: AppName
  /** `ready`: its health probe passes, with hysteresis. */
  readonly state: "starting" | "ready" | "unready" | "ended"
  readonly address: string | undefined
  readonly startedAt: Instant
  readonly exit: Exit | undefined
  readonly memory: number | undefined
  readonly cpuSeconds?: number | undefined
  /** For a worker: the time since it has finished starting, or 0 until then. */
  readonly workingFor?: Duration | undefined
  /** Open descriptors other than sockets, in all of its processes. */
  readonly openFiles?: number | undefined
  /** Outgoing connections, such as to a database; accepted connections do not count. */
  readonly connections?: number | undefined
  /** The offset at which its log ended, usually up to half a second ago. Absent once the instance has ended. */
  readonly logSize?: number | undefined
  readonly differences: readonly Difference[]
  /** The text of the last failed probe. */
  readonly probe: string | undefined
  /** `probe` names a cause that waiting will not remove, and its fix. */
  readonly misconfigured?: true | undefined
  /** It exited or is unhealthy, and its log says that a database has no connection left. */
  readonly lacksConnections?: true | undefined
  /** Its health checks get no response at all. */
  readonly unresponsive?: true | undefined
  /** Problems that do not stop it, each with its fix. */
  readonly warnings?: readonly string[] | undefined
}

export type AgentGroup = GroupFacts & { readonly app: AppName }

export type AgentService = ServiceFacts & { readonly app: AppName }

export type AgentFolder = FolderFacts & { readonly app: AppName }

export type LostArtifact = { readonly app: AppName; readonly digest: Digest }

export type AgentJob = {
  readonly id: JobId
  readonly app: AppName
  readonly state: "running" | "ended"
  readonly startedAt: Instant
  readonly outcome: JobOutcome | undefined
  /** The exit code of a task; absent if it was killed or never started. */
  readonly exitCode?: number | undefined
  /** Known only for tasks. */
  readonly endedAt?: Instant | undefined
  readonly release?: ReleaseId | undefined
  /** Present while a build or test waits for a slot or for memory; its state is `running` meanwhile. */
  readonly queued?: QueuePosition | undefined
  /** An unfinished build or test, which may be stopped as soon as its outcome no longer matters. */
  readonly isDisposable?: true | undefined
}

/** `ahead`, `running`: the jobs of all applications on the server. */
export type QueuePosition = {
  readonly ahead: number
  readonly running: number
  readonly isHotfix: boolean
  /** Present if it has a slot, but not enough memory. */
  readonly memory?: MemoryWait | undefined
}

/** The state of one server for the requested applications, at one moment. */
export type Observed = {
  readonly server: ServerName
  readonly at: Instant
  readonly instances: readonly AgentInstance[]
  /** Absent if its platform does not manage groups. Their members are among `instances`. */
  readonly groups?: readonly AgentGroup[] | undefined
  /** Those with data folders here, including the volumes of images; absent if there are none. */
  readonly appsWithData?: readonly AppName[] | undefined
  /** Absent from older agents, and if there are none. */
  readonly dataFolders?: readonly AgentFolder[] | undefined
  /** Absent if there are none. */
  readonly unkeptFiles?: readonly UnkeptFiles[] | undefined
  /** Artifacts that it has built or received, and that somebody else has removed; absent if there are none. */
  readonly lostArtifacts?: readonly LostArtifact[] | undefined
  /** Instances that it has killed recently, and refused writes of running ones; absent if there are none. */
  readonly interventions?: readonly InstanceIntervention[] | undefined
  /** Absent if it cannot run services. */
  readonly services?: readonly AgentService[] | undefined
  /** Tests of a group can run as tasks. */
  readonly runsTests?: true | undefined
  readonly jobs: readonly AgentJob[]
  /** Undefined if the router is unreachable; `routerProblem` has the reason. */
  readonly router: RouterState | undefined
  readonly routerProblem: string | undefined
  /** Why its container engine cannot be reached; absent if it can, or if none is in use. */
  readonly engineProblem?: string | undefined
  /** Absent if it takes none. */
  readonly backups?: BackupReport | undefined
  /** Free bytes on the disk that holds artifacts and logs. */
  readonly diskFree: number
  /** The load average, while it explains why instances on its machine respond late. */
  readonly overload?: number | undefined
  /** Absent where the agent does not report it. */
  readonly capacity?: Capacity | undefined
  /** The version of the agent; absent where it does not report it. */
  readonly version?: string | undefined
  /** The agent's process. */
  readonly pid?: number | undefined
  /** Problems of the server that do not stop instances, each with its fix. */
  readonly warnings?: readonly string[] | undefined
}

/** The applications that changed on a server since the last poll. */
export type AgentChanges = {
  /** The cursor for the next poll. */
  readonly mark: string
  /** `all`: the given mark is unknown to this agent process, so anything may have changed. */
  readonly changed: readonly AppName[] | "all"
}

/** `refused`: the fence is stale, or the agent does not allow the command. */
export type AgentResult =
  | { readonly kind: "done" }
  /**
   * `no-room`: a retry may succeed. `not-fetched`: a part left out of a lean artifact could not be fetched;
   * send the whole artifact. `no-source`: send the commit's source, and the test again.
   */
  | {
      readonly kind: "refused"
      readonly because: string
      readonly code?: "no-room" | "not-fetched" | "no-source" | undefined
    }

/** `left`: unwanted artifacts that could not be removed yet. */
export type Pruned =
  | { readonly kind: "done"; readonly removed: number; readonly bytes: number; readonly left: number }
  | { readonly kind: "refused"; readonly because: string }

/**
 * One server. Each call is safe to repeat; a rejected promise means that the outcome is unknown. The agent
 * refuses older epochs, and instance ids that were released or have ended.
 */
export interface Agent extends RouterFiles {
  readonly server: ServerName
  /** A joined server. It has no primary router, and runs a replica only for routes that list it in `routers`. */
  readonly instancesOnly?: boolean
  /** Announces the epoch of a new lease before the first change. */
  fence(app: AppName, epoch: number, signal: AbortSignal): Promise<AgentResult>
  observe(apps: readonly AppName[], signal: AbortSignal): Promise<Observed>
  /**
   * Applications whose instances, jobs or routes changed since a mark; requests and memory do not count. May
   * long-poll for up to `within` milliseconds.
   */
  news(since: string | undefined, signal: AbortSignal, within?: Duration): Promise<AgentChanges>
  /** Sends the source tree for a build; once per commit. */
  putSource(fence: Fence, commit: CommitId, tar: Readable, signal: AbortSignal): Promise<AgentResult>
  /** For copies between servers; absent on the agent of a single server. */
  hasArtifact?(digest: Digest, signal: AbortSignal): Promise<boolean>
  /** A tar of its files; `lean` omits parts that a registry has. Throws when the artifact is missing. */
  getArtifact?(digest: Digest, signal: AbortSignal, lean?: boolean): Promise<Readable>
  /** Throws when the content does not match the digest. */
  putArtifact?(fence: Fence, digest: Digest, tar: Readable, signal: AbortSignal): Promise<AgentResult>
  /**
   * Removes the application's artifacts that are not in `keep`, except shared, recent and still recorded
   * ones. `nothing`: the application was removed.
   */
  keepArtifacts?(fence: Fence, keep: readonly Digest[] | "nothing", signal: AbortSignal): Promise<Pruned>
  runJob(fence: Fence, job: JobSpec, url: string | undefined, signal: AbortSignal): Promise<AgentResult>
  /** Begins to kill a task or a disposable job, which then fails with this reason. Older agents reject the call. */
  stopTask(fence: Fence, job: JobId, reason: string, signal: AbortSignal): Promise<AgentResult>
  /** The input and output of a one-off command; undefined until `runJob` has delivered it. */
  session?(job: JobId, request: SessionRequest, signal: AbortSignal): Promise<SessionResponse | undefined>
  startInstance(fence: Fence, instance: InstanceSpec, signal: AbortSignal): Promise<AgentResult>
  /** Refused unless the router released the id. */
  stopInstance(fence: Fence, instance: InstanceId, grace: Duration, signal: AbortSignal): Promise<AgentResult>
  /** Only for an agent that reports `groups`. Both are refused if they would stop an instance that has traffic. */
  applyGroup?(fence: Fence, group: GroupSpec, signal: AbortSignal): Promise<AgentResult>
  removeGroup?(fence: Fence, group: GroupId, reason: string, signal: AbortSignal): Promise<AgentResult>
  /** Only for an agent that reports `services`. It reaches the desired state in the background. */
  applyService?(fence: Fence, service: ServiceSpec, signal: AbortSignal): Promise<AgentResult>
  setRoutes(fence: Fence, routes: readonly RouteSpec[], signal: AbortSignal): Promise<Applied>
  releaseInstance(
    fence: Fence,
    instance: InstanceId,
    drain: Duration,
    signal: AbortSignal,
  ): Promise<Released | { readonly kind: "refused"; readonly because: string }>
  counters(apps: readonly AppName[], signal: AbortSignal): Promise<RouterCounters>
  /** The report of an exploration or one of its screenshots; `base64` is absent if the server does not keep it. */
  explorationFile?(
    app: AppName,
    job: JobId,
    name: string,
    signal: AbortSignal,
  ): Promise<{ readonly base64?: string | undefined }>
  /** Finds what would leave a region's next migration unprotected. It changes nothing. */
  checkProtection?(app: AppName, check: ProtectionCheck, signal: AbortSignal): Promise<ProtectionReport>
  /** The log of a job or an instance from a byte on. `next` is the next byte; `ended`: no more will come. */
  log(
    of: { readonly job: JobId } | { readonly instance: InstanceId },
    from: number,
    limit: number,
    signal: AbortSignal,
  ): Promise<LogChunk | undefined>
}

export type LogChunk = {
  readonly text: string
  readonly next: number
  readonly ended: boolean
  /** Why newer output may be missing. */
  readonly stale?: string | undefined
}

/** No agent is listening, for example because it is still starting. */
export class AgentUnreachable extends Error {}
