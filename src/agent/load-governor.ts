import { performance } from "node:perf_hooks"
import type { Duration } from "../core/model/time.ts"
import type { Clock } from "../ports/clock.ts"

const maxSlowdown = 10
/** The shares of its time that the event loop may be busy, or waiting for the CPU. */
const utilization = { high: 0.7, low: 0.4 }
const sampleInterval: Duration = 1_000
/** For each unit of slowdown above 1. */
const queryDelay: Duration = 50
/** A routing change can hold requests for seconds, and the control plane must not lose sight of the server. */
const maxRoutingWait: Duration = 1_000

/** A comparison reads an application's counters twice a second, and otherwise they are read every ten seconds. */
const comparisonGap: Duration = 3_000
const idleReadingAge: Duration = 5_000

/** The factor by which periodic work is spread out, after one more sample of the event loop's utilization. */
export function nextSlowdown(slowdown: number, busyShare: number): number {
  if (busyShare > utilization.high) return Math.min(maxSlowdown, slowdown * 1.5)
  return busyShare < utilization.low ? Math.max(1, slowdown / 1.2) : slowdown
}

/** Keeps an agent that is short of CPU responsive: commands run at once, and observation uses what is left. */
export class LoadGovernor {
  readonly #clock: Clock
  readonly #busyShare: () => number
  readonly #routing = new Set<Promise<unknown>>()
  readonly #countedAt = new Map<string, Duration>()
  #comparedAt = Number.NEGATIVE_INFINITY
  #slowdown = 1
  #sampledAt: Duration

  /** `busyShare` covers the time since its previous call. */
  constructor(clock: Clock, busyShare: () => number = eventLoopMeter()) {
    this.#clock = clock
    this.#busyShare = busyShare
    this.#sampledAt = clock.mono()
  }

  /** 1 unless the agent is overloaded. */
  get slowdown(): number {
    const now = this.#clock.mono()
    if (now - this.#sampledAt >= sampleInterval) {
      this.#sampledAt = now
      this.#slowdown = nextSlowdown(this.#slowdown, this.#busyShare())
    }
    return this.#slowdown
  }

  /** For periodic work: its sleeps grow with the load. */
  readonly backgroundClock: Clock = {
    now: () => this.#clock.now(),
    mono: () => this.#clock.mono(),
    sleep: (forMs, signal) => this.#clock.sleep(aligned(forMs, this.#clock.mono()) * this.slowdown, signal),
  }

  /** Call it when the counters of these applications are requested. */
  noteCounting(apps: readonly string[]): void {
    const now = this.#clock.mono()
    for (const app of apps) {
      if (now - (this.#countedAt.get(app) ?? Number.NEGATIVE_INFINITY) < comparisonGap) this.#comparedAt = now
      this.#countedAt.set(app, now)
    }
  }

  /** How old a reading of the instances' resources may be. A comparison needs each one fresh. */
  get maxReadingAge(): Duration {
    return this.#clock.mono() - this.#comparedAt < 2 * comparisonGap ? 0 : idleReadingAge
  }

  /** Gives a routing change precedence over the queries that have not begun. */
  prioritize<T>(change: Promise<T>): Promise<T> {
    this.#routing.add(change)
    return change.finally(() => this.#routing.delete(change))
  }

  /** Resolves when a query may begin. */
  async admitQuery(): Promise<void> {
    const { slowdown } = this
    if (slowdown === 1) return
    await this.#clock.sleep(queryDelay * (slowdown - 1))
    if (this.#routing.size === 0) return
    const routed = new AbortController()
    void Promise.allSettled(this.#routing).then(() => routed.abort())
    await this.#clock.sleep(maxRoutingWait, routed.signal)
  }
}

const tick: Duration = 250

/** Ends a long sleep at the nearest tick, because work costs less in one go than in many wake-ups. */
const aligned = (forMs: Duration, now: Duration): Duration =>
  forMs < tick ? forMs : Math.round((now + forMs) / tick) * tick - now

function eventLoopMeter(): () => number {
  let last = performance.eventLoopUtilization()
  return () => {
    const previous = last
    last = performance.eventLoopUtilization()
    return performance.eventLoopUtilization(last, previous).utilization
  }
}
