import type { Clock } from "../../ports/clock.ts"

/** A process with its resident size in bytes, which counts shared pages in full. */
export type ResidentProcess = { readonly pid: number; readonly resident: number }

type Measurement = { readonly at: number; readonly resident: number; readonly proportional: number }

/** A write to a shared page copies it, which the resident size does not show, so measurements also expire. */
const maxAgeMs = (instances: number): number => Math.min(60, Math.max(10, instances)) * 1_000
const maxResidentChange = 0.02

/**
 * Measures the memory of an instance's processes, with shared pages counted once. That walks their page tables,
 * so a result is reused while the processes and their resident size stay the same.
 */
export class MemoryMeter {
  readonly #clock: Pick<Clock, "mono">
  readonly #proportionalSize: (pid: number) => number | undefined
  /** By the pids of the processes, oldest first. */
  readonly #measurements = new Map<string, Measurement>()

  /** If `proportionalSize` returns undefined for a process, its resident size is used instead. */
  constructor(clock: Pick<Clock, "mono">, proportionalSize: (pid: number) => number | undefined) {
    this.#clock = clock
    this.#proportionalSize = proportionalSize
  }

  bytesOf(processes: readonly ResidentProcess[]): number {
    const now = this.#clock.mono()
    this.#forgetUntil(now - maxAgeMs(this.#measurements.size))
    const key = processes.map(({ pid }) => pid).join()
    const resident = processes.reduce((sum, one) => sum + one.resident, 0)
    const last = this.#measurements.get(key)
    if (last && Math.abs(resident - last.resident) <= last.resident * maxResidentChange)
      return last.proportional
    const proportional = processes.reduce(
      (sum, one) => sum + (this.#proportionalSize(one.pid) ?? one.resident),
      0,
    )
    this.#measurements.delete(key)
    this.#measurements.set(key, { at: now, resident, proportional })
    return proportional
  }

  #forgetUntil(time: number): void {
    for (const [key, { at }] of this.#measurements) {
      if (at > time) return
      this.#measurements.delete(key)
    }
  }
}
