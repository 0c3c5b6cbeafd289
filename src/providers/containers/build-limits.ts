// Keeps a build from taking the memory and the CPU of the applications beside it.

import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { formatSize } from "../../lib/disk.ts"
import { errorText } from "../../lib/error-text.ts"
import { machineMemory, megabyte, outOfMemoryKills } from "../../lib/free-memory.ts"
import { maySaveMemory } from "../../lib/small-server.ts"
import { lowCpuShares } from "./cpu-share.ts"

export type BuildLimits = { readonly memory: number; readonly isLowPriority: boolean }

/** `reserve` is left to the applications, and to the code of their programs, which the kernel would otherwise evict. */
const memory = { least: 256 * megabyte, most: 4_096 * megabyte, reserve: 128 * megabyte }
/** A tenth of a container's default, for cgroups of version 1 and 2. */
const weights = { "cpu.shares": { low: lowCpuShares, usual: 1_024 }, "cpu.weight": { low: 10, usual: 100 } }
const pollMs = 25
/** A step's first process enters its cgroup only after its start. */
const checksOfProcess = 20

/** An engine cannot make a build the kernel's first victim, so a build is stopped before it has used all that is free. */
export function memoryLimit(): number {
  if (!maySaveMemory()) return memory.most
  const { free = Number.POSITIVE_INFINITY, freeSwap = 0 } = machineMemory() ?? {}
  return Math.max(memory.least, Math.min(memory.most, free + freeSwap - memory.reserve))
}

export const parametersFor = ({ memory, isLowPriority }: BuildLimits): Readonly<Record<string, string>> => ({
  memory: String(memory),
  ...(isLowPriority && { cpushares: String(weights["cpu.shares"].low) }),
})

/** Runs a build, and names a lack of memory as the cause of its failure. */
export async function withinLimits<T>(
  limits: BuildLimits & { readonly isBuildKit: boolean },
  signal: AbortSignal,
  build: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const [kills, exhausted] = [outOfMemoryKills(), new AbortController()]
  using _ = limits.isBuildKit ? limitBuildKit(limits, exhausted) : undefined
  try {
    return await build(AbortSignal.any([signal, exhausted.signal]))
  } catch (error) {
    if (signal.aborted || (!exhausted.signal.aborted && outOfMemoryKills() === kills)) throw error
    const detail = exhausted.signal.aborted ? "" : ` (${errorText(error)})`
    throw new Error(
      `the build needs more than the ${formatSize(limits.memory)} of memory that this server can spare; add swap or memory, or build the image in CI with build.by: ci${detail}`,
      { cause: error },
    )
  }
}

/**
 * BuildKit ignores the limits of a request, so they are written to the cgroup of each step. That needs root, and does
 * not bound stages that run in parallel, so the build is also cancelled when the server's memory runs out.
 */
function limitBuildKit(limits: BuildLimits, exhausted: AbortController): Disposable {
  const checks = new Map<string, number>()
  const shared = new Set<string>()
  const timer = setInterval(() => {
    const { free = Number.POSITIVE_INFINITY, freeSwap = 0 } = machineMemory() ?? {}
    if (maySaveMemory() && free + freeSwap < memory.reserve / 2) exhausted.abort()
    const pids = new Set(attempt(() => readdirSync("/proc"))?.filter((name) => /^\d+$/.test(name)))
    for (const pid of checks.keys()) if (!pids.has(pid)) checks.delete(pid)
    for (const pid of pids) {
      const count = checks.get(pid) ?? 0
      if (count === checksOfProcess) continue
      const step = stepCgroups(attempt(() => readFileSync(`/proc/${pid}/cgroup`, "utf8")) ?? "")
      checks.set(pid, step ? checksOfProcess : count + 1)
      if (!step) continue
      write(`/proc/${pid}/oom_score_adj`, 1_000)
      for (const file of ["memory.max", "memory.limit_in_bytes"])
        write(`${step.memory}/${file}`, limits.memory)
      if (limits.isLowPriority) setWeight(step.cpu, "low")
      shared.add(step.cpu)
    }
  }, pollMs).unref()
  return {
    [Symbol.dispose]() {
      clearInterval(timer)
      for (const folder of shared) setWeight(folder, "usual")
    },
  }
}

/**
 * The folders that limit a process of a BuildKit step, from its /proc/PID/cgroup. A weight counts among siblings, so
 * `cpu` is the folder beside those of containers.
 */
export function stepCgroups(text: string): { readonly memory: string; readonly cpu: string } | undefined {
  const folderOf = (controller: string): string => {
    const [, names, path] =
      new RegExp(`^\\d+:((?:\\w+,)*${controller}(?:,\\w+)*):(.*)$`, "m").exec(text) ?? []
    return names === undefined
      ? `/sys/fs/cgroup${/^0::(.*)$/m.exec(text)?.[1]}`
      : `/sys/fs/cgroup/${names}${path}`
  }
  const memory = folderOf("memory")
  if (!/(\/buildkit\/|:docker:)[a-z0-9]{25}$/.test(memory)) return undefined
  return { memory, cpu: folderOf("cpu").replace(/(?<=\/buildkit)\/\w+$/, "") }
}

function setWeight(folder: string, level: "low" | "usual"): void {
  for (const [file, values] of Object.entries(weights)) write(`${folder}/${file}`, values[level])
}

const write = (file: string, value: number): void =>
  attempt(() => writeFileSync(file, String(value), { flag: "r+" }))

/** A process may have ended, a file belong to the other version of cgroups, or this user lack the permission. */
function attempt<T>(act: () => T): T | undefined {
  try {
    return act()
  } catch {
    return undefined
  }
}
