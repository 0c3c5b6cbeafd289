import { once } from "node:events"
import { isMainThread, Worker, workerData } from "node:worker_threads"

type Limit = { readonly pid: number; readonly percent: number; readonly isLifted: Int32Array }

/**
 * Lets a process run for `percent` of every 100 ms, as a cgroup's quota does, but without root and without limiting
 * its child processes. Returns the function that lifts the limit.
 */
export function limitCpu(pid: number, percent: number): () => Promise<unknown> {
  const limit: Limit = { pid, percent, isLifted: new Int32Array(new SharedArrayBuffer(4)) }
  // In its own thread, so that the benchmark's other work does not lengthen the time slices.
  const ended = once(new Worker(import.meta.filename, { workerData: limit }), "exit")
  return () => {
    Atomics.store(limit.isLifted, 0, 1)
    return ended
  }
}

if (!isMainThread) {
  const { pid, percent, isLifted }: Limit = workerData
  while (Atomics.wait(isLifted, 0, 0, percent) === "timed-out") {
    process.kill(pid, "SIGSTOP")
    Atomics.wait(isLifted, 0, 0, 100 - percent)
    process.kill(pid, "SIGCONT")
  }
}
