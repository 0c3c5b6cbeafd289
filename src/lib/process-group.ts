import { setTimeout as sleep } from "node:timers/promises"
import { isDead, pids, statOf } from "./process-table.ts"

/** Kills a detached process with its child processes. `pid` is undefined for one that failed to start. */
export function killGroup(pid: number | undefined): void {
  if (pid === undefined) return
  try {
    process.kill(-pid, "SIGKILL")
  } catch {
    // The process has already exited.
  }
}

/** A process that is blocked in the kernel, such as on a lost network disk, may never exit. */
const groupExitTimeoutMs = 60_000

/**
 * A killed process exits only when it gets the CPU, which can take seconds at a low priority. The first process
 * of a PID namespace belongs to the group and exits last, so this also covers processes that left the group.
 */
export async function groupExit(pid: number | undefined): Promise<void> {
  const deadline = performance.now() + groupExitTimeoutMs
  while (pid !== undefined && isGroupRunning(pid) && performance.now() < deadline) await sleep(50)
}

/** Whether a process of this group has not exited yet. Zombies do not count. False without /proc. */
function isGroupRunning(group: number): boolean {
  try {
    // Much cheaper than reading the table, and usually enough.
    process.kill(-group, 0)
  } catch {
    return false
  }
  return pids().some((pid) => {
    const fields = statOf(pid)
    return fields !== undefined && !isDead(fields) && Number(fields[2]) === group
  })
}
