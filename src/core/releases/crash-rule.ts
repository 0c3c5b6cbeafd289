import type { CrashRecord } from "../model/crash-record.ts"
import { formatDuration } from "../model/durations.ts"
import { crashesEntry } from "../model/history.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Application } from "../state/application.ts"
import { crashesOf } from "../state/crashes.ts"
import { sizeOf, typesOf, web } from "../state/process-types.ts"
import { isOpen, type Rollout } from "../state/rollout.ts"
import { isClean, recurrenceOf, usualCrashes } from "./crash-recurrence.ts"
import { acceptedChanges } from "./intended-changes.ts"

const limits = thresholds.crashes

/** A loop is over when no crash follows within the longest delay between two restarts and a minute of uptime. */
export const loopEndsAfter: Duration = 2 * 60_000

/** A process of a release keeps crashing. It no longer does at `endsAt`, unless it crashes again. */
export type CrashFault = {
  readonly pattern: "failed-starts" | "loop" | "rounds"
  readonly process: string
  readonly since: Instant
  readonly endsAt: Instant
  readonly because: string
}

/** The one rule that decides whether crashes prove a fault of a release. */
export function crashFaults(app: Application, pool: Rollout): readonly CrashFault[] {
  if (pool.dismissed?.includes("crashes")) return []
  return typesOf(pool.policy).flatMap((process) => {
    const record = crashesOf(pool, process)
    // Earlier versions did not store which crashes had an outside cause, so theirs prove nothing alone.
    if (!record?.latest.blame || sizeOf(pool, process) === 0) return []
    const failed = failedStarts(pool, process, record)
    if (failed || !pool.hadTraffic || acceptedChanges(app, pool).includes(crashesEntry)) return failed ?? []
    return [loop(process, record) ?? [], rounds(app, pool, process, record) ?? []].flat()
  })
}

/** Describes a crash loop that is going on, even if it is still too short to prove a fault. */
export function suspectedLoop(pool: Rollout, process: string, now: Instant): string | undefined {
  const { series, latest } = crashesOf(pool, process) ?? {}
  if (!series || !latest || series.crashes <= 2 * sizeOf(pool, process)) return undefined
  return now < latest.at + loopEndsAfter
    ? `${subjectOf(process)} crashed ${series.crashes} times in a row: ${latest.because}`
    : undefined
}

/** Describes crashes of web instances that are one step short of a proof. They decide when no metric has data. */
export function suspectedCrashes(app: Application, pool: Rollout, now: Instant): string | undefined {
  const record = crashesOf(pool)
  if (!record) return undefined
  const occasions = Math.max(1, record.rounds.length) + Number(record.series?.hasRelapsed ?? false)
  const needed = limits.rounds - Number(isClean(usualCrashes(app, pool, web)))
  return record.series && occasions >= needed
    ? `its instances crashed ${record.count} times: ${record.latest.because}`
    : suspectedLoop(pool, web, now)
}

/** A release that has not served yet, or a new worker that has never been healthy, has nothing in its favour. */
function failedStarts(pool: Rollout, process: string, record: CrashRecord): CrashFault | undefined {
  const { count, latest, series } = record
  const isUntried =
    process === web ? !pool.hadTraffic : series?.crashes === count && record.failedStarts >= count
  const limit =
    process === web ? limits.failedStarts : Math.max(limits.failedStarts, 2 * sizeOf(pool, process) + 1)
  if (!isOpen(pool) || !isUntried || count < limit) return undefined
  const when =
    pool.phase.name === "verifying" && process === web
      ? "while it was tested"
      : `before ${process === web ? "they were" : "it was"} healthy`
  return {
    pattern: "failed-starts",
    process,
    since: latest.at,
    endsAt: Number.POSITIVE_INFINITY,
    because: `${subjectOf(process)} crashed ${count} times ${when}: ${latest.because}`,
  }
}

function loop(process: string, { series, latest }: CrashRecord): CrashFault | undefined {
  if (!series || series.crashes < limits.loop || latest.at - series.since < limits.loopFor) return undefined
  const length = formatDuration(latest.at - series.since)
  return {
    pattern: "loop",
    process,
    since: series.since,
    endsAt: latest.at + loopEndsAfter,
    because: `${subjectOf(process)} crashed ${series.crashes} times in a row within ${length}. ${describe(latest)}`,
  }
}

function rounds(
  app: Application,
  pool: Rollout,
  process: string,
  record: CrashRecord,
): CrashFault | undefined {
  if (record.rounds.length < limits.rounds) return undefined
  const usual = usualCrashes(app, pool, process)
  const recurrence = recurrenceOf(record.rounds, usual)
  if (!recurrence) return undefined
  const { rounds: count, since, latest } = recurrence
  const earlier =
    usual.observed === 0
      ? "have no record of it"
      : `had ${usual.rounds === 0 ? "none" : usual.rounds} in ${formatDuration(usual.observed)}`
  return {
    pattern: "rounds",
    process,
    since,
    // The crashes have stopped once three rounds have stayed away.
    endsAt: latest + Math.max(limits.interval, (3 * (latest - since)) / (count - 1)),
    because: `${subjectOf(process)} crashed in ${count} rounds within ${formatDuration(latest - since)}, and earlier releases ${earlier}. ${describe(record.latest)}`,
  }
}

const subjectOf = (process: string): string => (process === web ? "its instances" : `its process ${process}`)

const describe = ({ instance, because }: CrashRecord["latest"]): string =>
  `The latest crash (immunity logs ${instance}): ${because}`
