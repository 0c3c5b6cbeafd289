import { thresholds } from "../../core/model/thresholds.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { RunningInstance } from "../../ports/compute.ts"

/** A reading of CPU time may be five seconds old, so two that are closer together may be the same one. */
const sampleInterval: Duration = 6_000
/** The share of one core below which a worker is waiting for jobs. */
const idleShare = 0.05

type Progress = { readonly at: Instant; readonly cpuSeconds: number } | { readonly finishedAt: Instant }

/** Tells from its CPU usage when a worker has finished starting, because it has no health check that could. */
export class WorkerStarts {
  readonly #progress = new Map<string, Progress>()

  /** The time since it has finished starting, or 0 until then. Undefined if its CPU time is unknown. */
  workingFor(
    { id, startedAt, cpuSeconds }: Pick<RunningInstance, "id" | "startedAt" | "cpuSeconds">,
    now: Instant,
  ): Duration | undefined {
    if (cpuSeconds === undefined) return undefined
    const latestEnd = startedAt + thresholds.earlyEnd.workerStart
    let progress = this.#progress.get(id) ?? { at: now, cpuSeconds }
    if ("at" in progress && now - progress.at >= sampleInterval) {
      const isIdle = (cpuSeconds - progress.cpuSeconds) * 1_000 < idleShare * (now - progress.at)
      progress = isIdle ? { finishedAt: progress.at } : { at: now, cpuSeconds }
    }
    this.#progress.set(id, progress)
    return Math.max(0, now - Math.min(latestEnd, "finishedAt" in progress ? progress.finishedAt : now))
  }

  forget(id: string): void {
    this.#progress.delete(id)
  }
}
