import type { Blame, CrashRecord } from "../model/crash-record.ts"
import { mapValues } from "../model/map-values.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Instant } from "../model/time.ts"
import type { Application, Instance } from "../state/application.ts"
import { crashesOf, isOrderly, keptRounds, lastRunOf, stableAfter } from "../state/crashes.ts"
import type { Event } from "../state/events.ts"
import { originalOf } from "../state/places.ts"
import { typeOf, web } from "../state/process-types.ts"
import { withFailedReplacement } from "../state/replacements.ts"
import type { Rollout } from "../state/rollout.ts"
import { inInstance, inPool, inRegion } from "./update.ts"

const { coincidence } = thresholds.crashes

type Crashed = Extract<Event, { type: "instance-crashed" }>

export function crashed(app: Application, event: Crashed, at: Instant): Application {
  const { because, code } = event.exit
  const ended = inInstance(app, event, (instance) =>
    event.restarts === undefined
      ? {
          ...instance,
          state: "ended",
          retired: instance.retired ?? { at, because: `${event.lost ? "lost" : "crashed"}: ${because}` },
        }
      : { ...instance, restarts: event.restarts, restartedAt: at },
  )
  const region = app.regions.find(({ name }) => name === event.region)
  const instance = region?.instances[event.instance]
  if (!region || !instance || event.blame === "nobody") return ended
  // A platform replaces the members of its groups all the time, and other members serve meanwhile.
  if (event.lost)
    return instance.group ? ended : inRegion(ended, region.name, (one) => ({ ...one, loss: { at, because } }))
  // A replacement that cannot start points to a dependency, and does not count against the release.
  if (originalOf(region, instance)) return inPool(ended, instance.pool, withFailedReplacement)
  const type = typeOf(instance)
  // Earlier versions stored no blame for a worker that ended on purpose.
  if (!event.blame && type !== web && code === 0 && instance.state === "ready") return ended
  return inPool(ended, instance.pool, (pool) => {
    const record = withCrash(crashesOf(pool, type), instance, event, at)
    const next = { ...pool, crashes: { ...pool.crashes, [type]: record } }
    // If the web process cannot start again, the incident continues and is judged as a crash loop.
    const isUnableToStart = type === web && !lastRunOf(instance).wasHealthy
    return isUnableToStart ? inRecords(next, (one) => withoutRecentRounds(one, at)) : next
  })
}

function withCrash(
  before: CrashRecord | undefined,
  instance: Instance,
  { exit, blame }: Crashed,
  at: Instant,
): CrashRecord {
  const { count = 0, consecutive = 0, failedStarts = 0, hasWorked = false } = before ?? {}
  const { rounds: earlierRounds = [], latestRound } = before ?? {}
  const { startedAt, wasHealthy } = lastRunOf(instance)
  const ranStably = wasHealthy && at - startedAt >= stableAfter
  // A release that has never run stably cannot meet the usual condition, so time alone separates its rounds.
  const isNewIncident =
    latestRound === undefined ||
    (startedAt >= latestRound && (ranStably || (!hasWorked && at - latestRound >= coincidence)))
  const beginsRound = isNewIncident && wasHealthy && !isOrderly(exit)
  const isBlamed = blame === "release" || blame === undefined
  const { since = at, crashes = 0, hasRelapsed = false } = (ranStably ? undefined : before?.series) ?? {}
  const series = {
    since,
    crashes: crashes + 1,
    hasRelapsed: hasRelapsed || (crashes > 0 && startedAt >= since),
  }
  return {
    count: count + Number(blame !== "server"),
    latest: { at, instance: instance.id, because: exit.because, blame },
    consecutive: ranStably ? 1 : consecutive + 1,
    failedStarts: failedStarts + Number(instance.state === "starting"),
    hasWorked: hasWorked || ranStably,
    series: isBlamed ? series : undefined,
    rounds: beginsRound && isBlamed ? [...earlierRounds, at].slice(-keptRounds) : earlierRounds,
    latestRound: beginsRound ? at : latestRound,
  }
}

export const withCrashesExcused = (pool: Rollout, blame: Blame, at: Instant): Rollout =>
  inRecords(pool, (record) => {
    const { series, latest, count } = record
    if (!series || at - latest.at >= coincidence) return record
    const uncounted = blame === "server" && at - series.since < coincidence ? series.crashes : 0
    return {
      ...withoutRecentRounds(record, at),
      count: count - uncounted,
      latest: { ...latest, blame },
      series: undefined,
    }
  })

export const withCrashesForgotten = (pool: Rollout): Rollout =>
  inRecords(pool, (record) => ({ ...record, count: 0, series: undefined }))

const withoutRecentRounds = (record: CrashRecord, at: Instant): CrashRecord => ({
  ...record,
  rounds: record.rounds.filter((start) => at - start >= coincidence),
})

const inRecords = (pool: Rollout, change: (record: CrashRecord) => CrashRecord): Rollout =>
  pool.crashes ? { ...pool, crashes: mapValues(pool.crashes, change) } : pool
