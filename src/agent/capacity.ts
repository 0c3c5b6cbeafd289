import { freemem, totalmem } from "node:os"
import type { Capacity } from "../core/model/capacity.ts"
import { freeMemory, megabyte } from "../lib/free-memory.ts"
import { maySaveMemory } from "../lib/small-server.ts"

/** For the kernel, the code of running programs, and the growth of databases and of Immunity itself. */
const reserve = 64 * megabyte

/**
 * This machine's memory; CPU time is shared and not counted. Processes share the memory limit of the agent's cgroup.
 * Containers do not, so under such a limit their capacity is unknown.
 */
export function machineCapacity(hasContainers: boolean): Capacity {
  const { total, free } = freeMemory() ?? { total: totalmem(), free: freemem() }
  if (total < totalmem() && (hasContainers || !maySaveMemory())) return {}
  return { memory: { total, free: Math.max(0, free - (maySaveMemory() ? reserve : 0)) } }
}

/** The lower of the declared and the reported limits. */
export function limitedTo(limit: number | undefined, running: number, reported: Capacity): Capacity {
  if (limit === undefined) return reported
  const declared = { total: limit, free: Math.max(0, limit - running) }
  const { instances } = reported
  return { ...reported, instances: instances && instances.free < declared.free ? instances : declared }
}
