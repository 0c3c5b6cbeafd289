import { shortenQuietly } from "../agent/logs/log-generations.ts"
import { reservedBytes } from "../lib/disk.ts"
import { errorText } from "../lib/error-text.ts"
import type { Clock } from "../ports/clock.ts"
import type { Log } from "../ports/log.ts"
import { StoreDamaged, StoreFailed } from "../store/errors.ts"
import type { Store } from "../store/store.ts"

const pollIntervalMs = 5_000
const pruneEvery = 3_600_000
/** A start trusts data that was checked once; the audit finds later changes. */
const auditEvery = 24 * 3_600_000
const auditPause = 2_000
/** The pause as a multiple of the working time: less than a hundredth of a core, on a slow disk too. */
const auditRest = 120
/** Raw intervals are removed after this time; the evidence of decisions is kept. */
const keepIntervalsFor = 14 * 86_400_000
/** Each application's newest rollouts keep them longer, so that a changed policy can be replayed. */
const replayed = { rollouts: 100, for: 400 * 86_400_000 }

export type Housekeeping = {
  /** Why the disk is too full to start something new; undefined while it is not. */
  readonly diskProblem: () => string | undefined
  readonly finished: Promise<unknown>
}

/**
 * Checks the disk, shortens the log, removes old intervals and audits the journal. Calls `gone` once when the
 * disk fails or the journal was changed: the process must end then, since lost writes cannot be known.
 */
export function startHousekeeping(
  store: Pick<Store, "health" | "restoreDiskReserve" | "pruneIntervals" | "audit">,
  clock: Clock,
  log: Log,
  until: AbortSignal,
  gone: (error: StoreFailed | StoreDamaged) => void,
  ownLog?: string,
): Housekeeping {
  let because: string | undefined
  const over = new AbortController()
  const signal = AbortSignal.any([until, over.signal])
  const end = (error: StoreFailed | StoreDamaged): void => {
    over.abort()
    gone(error)
  }
  const poll = async (): Promise<void> => {
    if (ownLog !== undefined) shortenQuietly(ownLog)
    await store.restoreDiskReserve()
    const { diskReserve, diskFree } = await store.health()
    const low = diskFree !== undefined && diskFree < reservedBytes
    because = low || diskReserve === "spent" ? messageOf(diskFree) : undefined
  }
  const run = async (): Promise<void> => {
    let pruneAt = clock.mono()
    while (!signal.aborted) {
      try {
        await poll()
        if (clock.mono() >= pruneAt) {
          pruneAt = clock.mono() + pruneEvery
          const pruned = await store.pruneIntervals(clock.now() - keepIntervalsFor, {
            rollouts: replayed.rollouts,
            since: clock.now() - replayed.for,
          })
          if (pruned > 0) log.info({ pruned }, "expired intervals were removed")
        }
      } catch (error) {
        if (error instanceof StoreFailed) return end(error)
        log.warn({}, `housekeeping: ${errorText(error)}`)
      }
      await clock.sleep(pollIntervalMs, signal)
    }
  }
  const audit = async (): Promise<void> => {
    while (!signal.aborted) {
      try {
        let startedAt = clock.mono()
        await store.audit(async () => {
          await clock.sleep(Math.max(auditPause, (clock.mono() - startedAt) * auditRest), signal)
          signal.throwIfAborted()
          startedAt = clock.mono()
        })
      } catch (error) {
        if (signal.aborted) return
        if (error instanceof StoreFailed || error instanceof StoreDamaged) return end(error)
        log.warn({}, `housekeeping: ${errorText(error)}`)
      }
      await clock.sleep(auditEvery, signal)
    }
  }
  return { diskProblem: () => because, finished: Promise.all([run(), audit()]) }
}

function messageOf(free: number | undefined): string {
  const left = free === undefined ? "little" : `${Math.floor(free / 1024 / 1024)} MiB`
  return (
    `the database disk has only ${left} left, so new builds and rollouts are paused, and backups fail. ` +
    "Free some space, and they resume automatically"
  )
}
