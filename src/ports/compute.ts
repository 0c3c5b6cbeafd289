import type { Readable, Writable } from "node:stream"
import type { Capacity } from "../core/model/capacity.ts"
import type { AppName, Digest, GroupId, InstanceId } from "../core/model/ids.ts"
import type { RunPolicy } from "../core/model/policy.ts"
import type { WindowSize } from "../core/model/session.ts"
import type { Duration, Instant } from "../core/model/time.ts"
import type { LayerData, UnkeptFiles } from "../core/model/unkept-files.ts"
import type { ConfigurationPayload } from "../core/state/configuration-payload.ts"
import type { GroupSpec, InstanceSpec } from "../core/state/effects.ts"
import type { Difference, Exit } from "../core/state/events.ts"
import type { GroupFacts, InstanceFacts } from "../core/state/input.ts"
import type { Fence } from "./router.ts"

export type RunningInstance = {
  readonly id: InstanceId
  readonly state: "running" | "ended"
  readonly address: string | undefined
  /** Why a group that is starting has no address yet. */
  readonly waitingFor?: string | undefined
  readonly startedAt: Instant
  readonly exit: Exit | undefined
  /** Resident bytes, in which shared pages count once; undefined when it cannot be read. */
  readonly memory: number | undefined
  /** CPU time of all its processes since it started; absent when it cannot be read. */
  readonly cpuSeconds?: number | undefined
  /** Open descriptors other than sockets, in all of its processes. */
  readonly openFiles?: number | undefined
  /** Outgoing connections, such as to a database; accepted connections do not count. */
  readonly connections?: number | undefined
  /** Differences between the instance and its artifact. */
  readonly differences: readonly Difference[]
  /** Problems that do not stop it, each with its fix. */
  readonly warnings?: readonly string[] | undefined
}

/** An instance or a task, as the agent passes it to a provider. */
export type ComputeSpec = InstanceSpec & {
  /** Overrides `run.env`. A provider keeps these values out of its records, arguments, labels and logs. */
  readonly secretEnv?: Readonly<Record<string, string>> | undefined
  /** The network in which a container reaches its services. */
  readonly network?: string | undefined
  /** It runs to completion: it must receive no traffic, and its exit code must survive an agent restart. */
  readonly task?: true | undefined
}

/** With a terminal, all output arrives on `stdout`. */
export type TaskStreams = {
  readonly stdin: Writable | undefined
  readonly stdout: Readable
  readonly stderr: Readable
  readonly resize: (size: WindowSize) => Promise<void>
}

/** A listening TCP socket. `host` is an address, or `*` for all. */
export type Listener = { readonly host: string; readonly port: number; readonly isLoopback: boolean }

/** `host` and `port`: where the instance must listen, as it sees them. */
export type InstanceSockets = {
  readonly host: string
  readonly port: number
  readonly listeners: readonly Listener[]
}

/** What an instance has written into its private layer. */
export type Layer = {
  /** Apart from `data`, it has changed something that would be read-only without the layer. */
  readonly isRewritten: boolean
  readonly data: readonly LayerData[]
}

/** The HEALTHCHECK of an instance's image, or the health of a group's containers. `run` resolves with the problem, and rejects if it cannot be run. */
export type HealthCommand = {
  readonly every: Duration
  readonly retries: number
  readonly run: () => Promise<string | undefined>
}

/** The server has no capacity for an instance; a retry may succeed. */
export class InsufficientCapacity extends Error {}

/**
 * Runs instances on this server; they outlive the process that started them. Starting an existing id is a
 * no-op; an id that has ended never starts again.
 */
export interface Compute {
  /**
   * Instances cannot reach this server's loopback, so `start` gets their configuration and passes it on.
   * Absent: they ask the agent for it.
   */
  readonly handsConfigurationOver?: true
  /** Resumes logs by their length, so nothing else may shorten one. Absent: logs are shortened. */
  readonly continuesLogs?: true
  /** Instances run on the agent's own machine, so they do not survive its reboot. */
  readonly runsLocally?: true
  /** Tasks can reach the members of groups, so a test may run as a task. */
  readonly runsTests?: true
  /** Runs pools as managed groups. `start` then runs only tasks, drills and pools that began without a group. */
  readonly groups?: Groups | undefined
  /** Throws `InsufficientCapacity` if only capacity prevents the start. */
  start(spec: ComputeSpec, by: Fence, signal: AbortSignal): Promise<void>
  /**
   * Stops the instance, kills it after `grace`, and resolves when it is gone. Ignores unknown IDs. If it has
   * already exited, waits for the rest of its log.
   */
  stop(id: InstanceId, grace: Duration, signal: AbortSignal): Promise<void>
  /** Whether `stop` had to kill it when its grace ended; known until it is forgotten. Absent: it cannot be told. */
  wasKilled?(id: InstanceId): boolean
  /** The streams of a task that was started with a `session`. Absent: it has no input, and writes a log. */
  streams?(id: InstanceId): TaskStreams | undefined
  /** With `maxAge`, the use of resources may be that old. Starts and exits are always current. */
  list(signal: AbortSignal, maxAge?: Duration): Promise<readonly RunningInstance[]>
  /** Whether `list` lacks an instance only because it is outdated. It asks the platform, and rejects without a response. */
  isUnlisted?(id: InstanceId, signal: AbortSignal): Promise<boolean>
  /** Why its container engine cannot be reached. */
  engineProblem?(): string | undefined
  /** Problems of this server that do not stop instances, each with the fix; known after the first `list`. */
  warnings?(): readonly string[]
  /** The configuration that `start` handed over, where the provider can read it back. */
  configurationOf?(id: InstanceId): Promise<ConfigurationPayload | undefined>
  healthCommand?(id: InstanceId): Promise<HealthCommand | undefined>
  /** The container of a group that has ended it, or that is not healthy. */
  containerAtFault?(id: InstanceId): string | undefined
  /** Where a running instance listens, if the provider can see that. */
  listeners?(id: InstanceId): Promise<InstanceSockets | undefined>
  /** Reads the private layer of a running or ended instance; undefined if it has none. */
  layer?(id: InstanceId): Promise<Layer | undefined>
  /** Notes that an instance with a private layer has finished starting: files that appear later may be users'. */
  startedUp?(id: InstanceId): void
  /** Files in private layers that may be users', also those that were copied from removed instances. */
  unkeptFiles?(): readonly UnkeptFiles[]
  /** Why the log of a running instance is not being copied. */
  logProblem?(id: InstanceId): string | undefined
  /** The capacity for instances; defaults to the whole machine's. */
  capacity?(signal: AbortSignal): Promise<Capacity>
  /** Removes the files of an ended instance, except its log. */
  forget(id: InstanceId): Promise<void>
  /** Resolves when the removals that `forget` has left to the background are over. */
  removalsEnded?(): Promise<unknown>
  /** Lets another agent take the place that this one holds alone; called once no instance is left. */
  releaseClaim?(signal: AbortSignal): Promise<void>
}

/** A group as the agent passes it to a provider. */
export type GroupRequest = GroupSpec & Pick<ComputeSpec, "secretEnv">

/**
 * An instance that the platform created. Its id starts like the group's, and is never reused. It is
 * `ended` as soon as the platform begins to terminate it, with `exit.lost` unless the release is at fault.
 */
export type Member = RunningInstance &
  Pick<InstanceFacts, "crashes" | "leaving"> & {
    /** The platform's own health check: `starting` until it has passed once. */
    readonly health: "starting" | "ready" | "unready"
    /** Why that check fails, if the platform reports it. */
    readonly probe?: string | undefined
  }

export type RunningGroup = GroupFacts & {
  readonly app: AppName
  readonly digest: Digest
  /** Set if the agent can reach the members, and must check their health itself as well. */
  readonly check?: Pick<RunPolicy, "health" | "protocol"> | undefined
  readonly members: readonly Member[]
}

/**
 * A platform that creates, places and replaces the instances of a group, such as a ReplicaSet or an Auto Scaling
 * group. All state lives on the platform, so a new agent finds every group. Each call is safe to repeat.
 */
export interface Groups {
  /**
   * Undefined if this agent may not manage groups; `Compute.warnings` then says why. A stale read must not undo
   * what an earlier call reported or applied: a member that is missing counts as lost.
   */
  list(signal: AbortSignal): Promise<readonly RunningGroup[] | undefined>
  /**
   * Creates the group, or terminates the members in `without`. Sets `size` only if `revision` differs, so that
   * an autoscaler's changes stay. Throws `InsufficientCapacity` if only a quota prevents it.
   */
  apply(group: GroupRequest, by: Fence, signal: AbortSignal): Promise<void>
  /** Removes the group with its members; it stays in the list until nothing of it is left. Ignores unknown ids. */
  remove(id: GroupId, reason: string, signal: AbortSignal): Promise<void>
}
