import type { InstanceId, JobId, ServerName } from "./ids.ts"
import type { MemoryWait } from "./job-memory.ts"

/** The total amount of a resource, and its free part. */
export type Share = { readonly total: number; readonly free: number }

/** A server's capacity as far as it is known: instances, bytes of memory, processors. */
export type Capacity = {
  readonly instances?: Share | undefined
  readonly memory?: Share | undefined
  readonly cpus?: Share | undefined
}

/** The servers' last reports of their capacity; for an absent server it is unknown, not zero. */
export type ObservedCapacity = {
  readonly servers: Readonly<Record<ServerName, Capacity>>
  /** Resident bytes of every instance whose memory is known. */
  readonly memoryOf: Readonly<Record<InstanceId, number>>
  /** Desired instances and groups that were rejected for lack of capacity, with the reason. */
  readonly refused: Readonly<Record<InstanceId, string>>
  /** The application's jobs that are waiting for memory. */
  readonly memoryWaits?: readonly (MemoryWait & { readonly server: ServerName; readonly job: JobId })[]
  /** Instances and groups whose start failed for any reason. */
  readonly failing?: Readonly<Record<InstanceId, string>>
}
