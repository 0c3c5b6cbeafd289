import { gitHosts } from "../core/model/policy.ts"
import { errorText } from "../lib/error-text.ts"
import type { CommitStatus } from "../ports/commit-status.ts"
import type { OutboxRow } from "../ports/journal.ts"
import { DeliveryRejected } from "../ports/notifier.ts"
import { backOff } from "./back-off.ts"
import type { Dependencies } from "./dependencies.ts"

/** The maximum retry delay that a receiver can request, in milliseconds. */
const longestWait = 86_400_000

/** Delivers notifications at least once, with backoff, until the retries are exhausted. */
export async function deliverNotifications(parts: Dependencies, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      const rows = await dropOutdatedStatuses(parts, await dueNotices(parts))
      const receivers = Map.groupBy(rows, ({ notice }) => notice.to)
      // Receivers are served in parallel, so that a silent one does not delay the others.
      await Promise.all([...receivers.values()].map((notices) => deliver(parts, notices, signal)))
    } catch (error) {
      parts.log.error({ part: "outbox" }, errorText(error))
    }
    await parts.clock.sleep(parts.pace.idle, signal)
  }
}

/** The notifications that are due. Only one control plane sends at a time, to avoid duplicates. */
async function dueNotices({
  journal,
  leases,
  clock,
  owner,
  pace,
}: Dependencies): Promise<readonly OutboxRow[]> {
  if ((await journal.outbox(clock.now(), 1)).length === 0) return []
  const lease = await leases.acquire("outbox", owner, pace.notify + 3_000)
  return lease ? journal.outbox(clock.now(), 50) : []
}

/** A Git host shows the status that arrives last, so one that has a successor must not be retried. */
async function dropOutdatedStatuses(
  { journal, clock }: Dependencies,
  due: readonly OutboxRow[],
): Promise<readonly OutboxRow[]> {
  const isStatus = ({ notice }: OutboxRow): boolean => gitHosts.includes(notice.channel ?? "")
  if (!due.some(isStatus)) return due
  const queued = (await journal.outbox(clock.now() + 7 * longestWait, 10_000)).filter(isStatus)
  const groups = Map.groupBy(
    queued.toSorted((a, b) => a.id - b.id),
    ({ notice }) => {
      const { commit, context } = notice.data as CommitStatus
      return `${notice.to} ${commit} ${context}`
    },
  )
  const outdated = [...groups.values()]
    .flatMap((rows) => rows.slice(0, -1))
    .filter(({ attempts }) => attempts > 0)
  for (const { id } of outdated) await journal.outboxDone(id)
  return due.filter(({ id }) => !outdated.some((row) => row.id === id))
}

/** Sends one receiver's notifications in order. A temporary failure also delays the later ones. */
async function deliver(parts: Dependencies, rows: readonly OutboxRow[], signal: AbortSignal): Promise<void> {
  let refused: unknown
  for (const row of rows) {
    try {
      if (refused) throw refused
      await parts.notifier.send(row.notice, AbortSignal.any([signal, AbortSignal.timeout(parts.pace.notify)]))
      await parts.journal.outboxDone(row.id)
    } catch (error) {
      // An abort by our own shutdown is no failure of the receiver.
      if (signal.aborted) return
      if (!(error instanceof DeliveryRejected && error.again === "never")) refused = error
      const retryAt = nextTry(parts, row, error)
      await parts.journal.outboxFailed(row.id, errorText(error), retryAt)
      if (retryAt === undefined)
        parts.log.warn({ notice: row.notice.id }, `notification dropped: ${errorText(error)}`)
    }
  }
}

/** The time of the next attempt; undefined to drop the notification. */
function nextTry(
  { clock, pace }: Dependencies,
  { id, attempts }: OutboxRow,
  error: unknown,
): number | undefined {
  const apart = pace.triesApart[attempts]
  const reason = error instanceof DeliveryRejected ? error.again : undefined
  if (apart === undefined || reason === "never") return undefined
  const pause = backOff(`notice ${id}`, attempts + 1, { first: apart, longest: apart })
  return clock.now() + Math.max(pause, Math.min(reason ?? 0, longestWait))
}
