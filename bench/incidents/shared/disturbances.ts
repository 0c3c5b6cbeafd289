import { unreachable } from "../../../src/core/model/unreachable.ts"
import { sleep } from "../../../src/testing/wait.ts"
import type { Disturbance } from "./cases.ts"
import type { SharedTraffic } from "./traffic.ts"

/** The changes that a run makes to its backends. */
export interface Disturber {
  expireToken(inMs: number): Promise<void>
  /** Resolves when the disturbance is over, which is early if the signal aborts. */
  disturb(kind: Disturbance, durationMs: number, traffic: SharedTraffic, signal?: AbortSignal): Promise<void>
}

type Controls = {
  readonly database: { kill(): unknown; start(): unknown }
  /** The response time of the carrier's API. */
  readonly carrier: { ms: number }
  /** Resolves when the lock is released. */
  readonly lockProducts: (forMs: number) => Promise<unknown>
}

export const carrierMs = { usual: 20, slow: 1_500 }

export const disturberOf =
  ({ database, carrier, lockProducts }: Controls): Disturber["disturb"] =>
  async (kind, durationMs, traffic, signal) => {
    const elapse = (): Promise<void> => sleep(durationMs, undefined, { signal }).catch(() => undefined)
    switch (kind) {
      case "database-restart":
        await database.kill()
        await elapse()
        await database.start()
        return
      case "slow-dependency":
        carrier.ms = carrierMs.slow
        await elapse()
        carrier.ms = carrierMs.usual
        return
      case "traffic-spike":
        return traffic.multiplyUntil(5, elapse())
      case "batch-job":
        // Each lock is shorter than the service's lock timeout, so requests are slow but succeed.
        for (
          const endsAt = Date.now() + durationMs;
          Date.now() < endsAt && !signal?.aborted;
          await sleep(100)
        )
          await lockProducts(500)
        return
      default:
        return unreachable(kind)
    }
  }
