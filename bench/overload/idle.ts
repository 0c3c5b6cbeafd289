import { cpuSecondsOf, proportionalBytes } from "../../src/providers/compute/proc.ts"
import { sleep } from "../../src/testing/wait.ts"
import type { Fleet } from "./fleet.ts"

type Cost = { readonly cpuPercent: number; readonly memoryMb: number }

/** CPU time includes child processes that have exited, such as git. Memory is the proportional set size. */
export async function measureIdle(fleet: Fleet): Promise<Readonly<Record<string, Cost>>> {
  // Instances are inspected more closely in their first minute.
  await sleep(45_000)
  const costs = Object.entries(await fleet.pids()).map(async ([name, pid]) => {
    const [before, seconds] = [cpuSecondsOf(pid), 60]
    await sleep(seconds * 1_000)
    const cpuPercent = Math.round((1_000 * (cpuSecondsOf(pid) - before)) / seconds) / 10
    return [name, { cpuPercent, memoryMb: Math.round((proportionalBytes(pid, ["Pss"]) ?? 0) / 1024 ** 2) }]
  })
  return Object.fromEntries(await Promise.all(costs))
}
