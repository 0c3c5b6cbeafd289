import { loadavg } from "node:os"

/** The result of one fault. Times in milliseconds. */
export type Result = {
  readonly runs: number
  /** Failed requests, without errors of the application itself and those that the fault must cause. */
  readonly failedRequests: number
  /** Acknowledged commands that are not in the journal exactly once, and changed events. */
  readonly lostEvents: number
  /** Processes, ports and instances that are left behind or missing. */
  readonly leaks: number
  readonly recoveryMs: {
    readonly p50: number | null
    readonly p99: number | null
    readonly max: number | null
  }
  readonly passed: boolean
  /** The expectations that failed, in sentences. */
  readonly broken: readonly string[]
  readonly seconds: number
  /** Additional figures of this fault. */
  readonly [figure: string]: unknown
}

export type Skipped = { readonly skipped: string }

/** The size of a run. */
export type Scale = {
  /** The number of repetitions; undefined: the default of each fault. */
  readonly runs: number | undefined
  /** A short run, for development. */
  readonly quick: boolean
  /** Requests per second. */
  readonly rate: number
  /** The minutes of the soak test. */
  readonly soakMinutes: number
  /** Reports progress to the user. */
  readonly log: (line: string) => void
}

export type Fault = {
  readonly id: string
  readonly title: string
  /** The reason why it cannot run on this machine; undefined when it can. */
  readonly missing?: (() => string | undefined | Promise<string | undefined>) | undefined
  readonly run: (findings: Findings, scale: Scale) => Promise<void>
}

/** The short, silent run of the test suite. */
export const forTests: Scale = { runs: 1, quick: true, rate: 100, soakMinutes: 1, log: () => undefined }

/** Collects the results of a fault. */
export class Findings {
  runs = 0
  failedRequests = 0
  lostEvents = 0
  leaks = 0
  requests = 0
  acknowledged = 0
  readonly recoveries: number[] = []
  readonly broken: string[] = []
  readonly figures: Record<string, unknown> = {}
  readonly #began = performance.now()

  /** Records the sentence unless the condition holds. */
  expect(holds: boolean, sentence: string): void {
    if (!holds && this.broken.length < 50) this.broken.push(sentence)
  }

  result(): Result {
    const { runs, failedRequests, lostEvents, leaks, broken, recoveries, requests, acknowledged } = this
    return {
      runs,
      failedRequests,
      lostEvents,
      leaks,
      recoveryMs: quantiles(recoveries),
      passed: broken.length === 0 && failedRequests === 0 && lostEvents === 0 && leaks === 0 && runs > 0,
      requests,
      acknowledged,
      ...this.figures,
      // The load of the machine, which is needed to interpret the times.
      loadAverage: Math.round((loadavg()[0] ?? 0) * 10) / 10,
      broken,
      seconds: Math.round((performance.now() - this.#began) / 1_000),
    }
  }
}

function quantiles(times: readonly number[]): Result["recoveryMs"] {
  const sorted = [...times].sort((a, b) => a - b)
  const at = (share: number): number | null => {
    const found = sorted[Math.min(sorted.length - 1, Math.ceil(share * sorted.length) - 1)]
    return found === undefined ? null : Math.round(found)
  }
  return { p50: at(0.5), p99: at(0.99), max: at(1) }
}
