import { readFileSync } from "node:fs"
import { dirname, join } from "node:path"

/** In bytes. `free` includes the caches that the kernel can drop, but no swap. */
export type Memory = { readonly total: number; readonly free: number }

/** Returns the text of a file, or an empty one. */
type Read = (path: string) => string

export const megabyte = 1024 ** 2

const formatMegabytes = (bytes: number): string => `${Math.max(0, Math.round(bytes / megabyte))} MB`

/** What this process and its children can use: the machine's memory, or less under a cgroup. Undefined without /proc. */
export function freeMemory(read: Read = readText): Memory | undefined {
  const machine = machineMemory(read)
  if (!machine) return undefined
  const all = [machine, ...cgroupLimits(read, machine.total)]
  return {
    total: Math.min(...all.map(({ total }) => total)),
    free: Math.max(0, Math.min(...all.map(({ free }) => free))),
  }
}

export const freeBytes = (): number => freeMemory()?.free ?? Number.POSITIVE_INFINITY

/** Why work that needs this much does not fit, as a clause; undefined if it fits. */
export const lackOfMemory = (needed: number, free: number = freeBytes()): string | undefined =>
  free < needed
    ? `it needs about ${formatMegabytes(needed)} of memory, and only ${formatMegabytes(free)} are free`
    : undefined

/** Without regard to cgroups, as the containers of an engine on this machine see it. */
export function machineMemory(read: Read = readText): (Memory & { readonly freeSwap: number }) | undefined {
  const text = read("/proc/meminfo")
  const bytes = (name: string): number => 1024 * fieldOf(text, name)
  if (!text.includes("MemAvailable")) return undefined
  return { total: bytes("MemTotal"), free: bytes("MemAvailable"), freeSwap: bytes("SwapFree") }
}

/** How many processes the kernel has killed for lack of memory: in this cgroup if it has a limit, or else anywhere. */
export function outOfMemoryKills(read: Read = readText): number {
  const isLimited = (freeMemory(read)?.total ?? 0) < (machineMemory(read)?.total ?? 0)
  const { folders, isVersion1 } = ownCgroup(read)
  const events = folders.map((folder) =>
    read(join(folder, isVersion1 ? "memory.oom_control" : "memory.events")),
  )
  return fieldOf((isLimited && events.find(Boolean)) || read("/proc/vmstat"), "oom_kill")
}

/** The folders of this process's cgroup and of those above it. */
function ownCgroup(read: Read): { readonly folders: readonly string[]; readonly isVersion1: boolean } {
  const own = read("/proc/self/cgroup")
  const v1 = /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m.exec(own)?.[1]
  const path = v1 ?? /^0::(.*)$/m.exec(own)?.[1]
  const root = v1 === undefined ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory"
  const folders = path === undefined ? [] : ancestorsOf(path).map((one) => join(root, one))
  return { folders, isVersion1: v1 !== undefined }
}

function cgroupLimits(read: Read, machineTotal: number): readonly Memory[] {
  const { folders, isVersion1 } = ownCgroup(read)
  return folders.flatMap((folder) => {
    const file = (name: string): string => read(join(folder, `memory.${name}`))
    const limits = isVersion1 ? [file("limit_in_bytes")] : [file("max"), file("high")]
    const total = Math.min(...limits.map(Number).filter((limit) => limit > 0))
    if (total >= machineTotal) return []
    const stat = file("stat")
    const sum = (...names: readonly string[]): number =>
      names.reduce((all, name) => all + fieldOf(stat, name), 0)
    // Version 1 does not say which part of its usage is the kernel's own caches.
    const used = isVersion1
      ? sum("total_rss", "total_shmem")
      : Number(file("current")) - sum("active_file", "inactive_file", "slab_reclaimable")
    return [{ total, free: total - used }]
  })
}

/** In a container, only the root of such a path may exist, and it is the container's own cgroup. */
const ancestorsOf = (path: string): readonly string[] =>
  dirname(path) === path ? [path] : [path, ...ancestorsOf(dirname(path))]

const fieldOf = (text: string, name: string): number =>
  Number(new RegExp(`^${name}:?\\s+(\\d+)`, "m").exec(text)?.[1] ?? 0)

function readText(path: string): string {
  try {
    return readFileSync(path, "utf8")
  } catch {
    return ""
  }
}
