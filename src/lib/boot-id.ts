import { readFileSync } from "node:fs"
import { uptime } from "node:os"

/** Changes with every boot of the machine; undefined without /proc. */
export function bootId(): string | undefined {
  try {
    return readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim()
  } catch {
    return undefined
  }
}

/** When the machine's first process started, so that the reboot of a system container counts too. */
export function machineStartedAt(): number {
  const startedAt = Date.now() - uptime() * 1_000 + ticksUntilFirstProcess() * 10
  // Some containers show their own uptime beside the host's ticks.
  return Math.min(startedAt, performance.timeOrigin)
}

function ticksUntilFirstProcess(): number {
  try {
    const stat = readFileSync("/proc/1/stat", "utf8")
    return Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[19]) || 0
  } catch {
    return 0
  }
}
