import { execFileSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { fieldsOf, isDead, pids, statOf, textOf } from "../../lib/process-table.ts"
import type { MemoryMeter } from "./memory-meter.ts"

/**
 * The kernel's start time of a process, which together with the pid identifies it, since pids are reused.
 * Undefined for a missing process or a zombie.
 */
export function startOf(pid: number): string | undefined {
  if (process.platform !== "linux") return startByPs(pid)
  const fields = statOf(pid)
  return fields === undefined || isDead(fields) ? undefined : fields[19]
}

function startByPs(pid: number): string | undefined {
  try {
    const [state, ...start] = execFileSync("ps", ["-o", "stat=,lstart=", "-p", String(pid)], {
      encoding: "utf8",
    })
      .trim()
      .split(/\s+/)
    return state?.startsWith("Z") ? undefined : start.join(" ") || undefined
  } catch {
    return undefined
  }
}

export type Usage = { readonly memory: number; readonly cpuSeconds: number; readonly pids: readonly number[] }

/** Linux reports CPU time in hundredths of a second, whatever its timer frequency. */
const ticksPerSecond = 100

/**
 * Memory and CPU time of these process groups, by the leader's pid, so that an instance's child processes count.
 * Empty without /proc.
 */
export function usageByGroup(leaders: ReadonlySet<number>, meter: MemoryMeter): ReadonlyMap<number, Usage> {
  const members = pids().flatMap((pid) => {
    const fields = statOf(pid)
    const group = Number(fields?.[2])
    if (!fields || isDead(fields) || !leaders.has(group)) return []
    return [{ pid, group, resident: Number(fields[21]) * pageBytes(), cpuSeconds: cpuSecondsIn(fields) }]
  })
  return new Map(
    [...Map.groupBy(members, ({ group }) => group)].map(([group, processes]) => [
      group,
      {
        memory: meter.bytesOf(processes),
        cpuSeconds: processes.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0),
        pids: processes.map(({ pid }) => pid),
      },
    ]),
  )
}

/**
 * The sum of these proportional set sizes, in which a page is divided among the processes that share it. Undefined
 * where the kernel lacks them, or where the agent may not inspect the process.
 */
export function proportionalBytes(pid: number, names: readonly string[]): number | undefined {
  const text = textOf(pid, "smaps_rollup") ?? ""
  const total = names.reduce(
    (sum, name) => sum + Number(new RegExp(`^${name}: +(\\d+) kB`, "m").exec(text)?.[1]),
    0,
  )
  return Number.isNaN(total) ? undefined : total * 1_024
}

/** 0 for a process that has exited. */
export const cpuSecondsOf = (pid: number): number => cpuSecondsIn(statOf(pid) ?? [])

/** User and system time of a process and of its children that have exited. */
const cpuSecondsIn = (fields: readonly string[]): number =>
  fields.slice(11, 15).reduce((sum, field) => sum + Number(field), 0) / ticksPerSecond

let knownPageBytes: number | undefined

/**
 * The size of a memory page (4 KiB on most machines, up to 64 KiB), from this process's size in both units.
 */
function pageBytes(): number {
  if (knownPageBytes !== undefined) return knownPageBytes
  const reported = /^VmRSS:\s+(\d+) kB$/m.exec(readFileSync("/proc/self/status", "utf8"))?.[1]
  const pages = Number(statOf(process.pid)?.[21])
  knownPageBytes =
    reported && pages > 0 ? 2 ** Math.round(Math.log2((Number(reported) * 1_024) / pages)) : 4_096
  return knownPageBytes
}

/** Whether a process was started with this HOME. A process that sets its title overwrites the evidence. */
export function hasHome(pid: number, home: string): boolean {
  try {
    return readFileSync(`/proc/${pid}/environ`, "utf8").split("\0").includes(`HOME=${home}`)
  } catch {
    // The process belongs to another user, or has ended.
    return false
  }
}

export type Living = {
  readonly name: string
  readonly parent: number
  readonly session: number
  /** The start time, as `startOf` returns it. */
  readonly start: string | undefined
}

/** The running process with this pid. Undefined for a missing process or a zombie. */
export function livingAt(pid: number): Living | undefined {
  const stat = textOf(pid)
  const fields = stat && fieldsOf(stat)
  if (!stat || !fields || isDead(fields)) return undefined
  return {
    name: stat.slice(stat.indexOf("(") + 1, stat.lastIndexOf(")")),
    parent: Number(fields[1]),
    session: Number(fields[3]),
    start: fields[19],
  }
}
