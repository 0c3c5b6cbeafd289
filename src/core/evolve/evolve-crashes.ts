import { mapValues } from "../model/map-values.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Application, Instance, Region } from "../state/application.ts"
import { type CrashRecord, keptRounds, noCrashes } from "../state/crashes.ts"
import type { Exit } from "../state/events.ts"
import { wantedPools } from "../state/places.ts"
import { ofType, typeOf, web } from "../state/process-types.ts"
import { stableAfter } from "../state/restarts.ts"
import type { Rollout } from "../state/rollout.ts"
import type { ServiceEvent } from "../state/services.ts"
import { inPool } from "./update.ts"

const { coincidence } = thresholds.crashes

/** Instances that crash within this time have one cause, and a worker that ends sooner has done no work. */
const moment: Duration = 10_000

/** Adds a crash to its pool's record. `region` and `instance` are from before the crash. */
export function withCrashRecorded(
  app: Application,
  region: Region,
  instance: Instance,
  exit: Exit,
  at: Instant,
): Application {
  const pool = app.rollouts[instance.pool]
  if (!pool || (region.maintenance && pool.hadTraffic)) return app
  const type = typeOf(instance)
  const before = ofType(pool.crashRecords, type) ?? noCrashes
  const crash = crashOf(instance, exit, at)
  const isWorker = type !== web || Boolean(pool.policy.run.health.runs)
  if (isWorker && crash.isOnPurpose && crash.uptime >= moment) return app
  const isExplained = isServiceFailing(app, region, at) || hasJustCrashed(app.rollouts[pool.from ?? 0], at)
  const record = withCrash(before, crash, isExplained)
  const next = inPool(app, pool.number, (rollout) => ({
    ...rollout,
    crashRecords: { ...rollout.crashRecords, [type]: record },
  }))
  // A release that has worked and then cannot start lacks a dependency, which its other processes need too.
  if (!crash.wasHealthy && type === web)
    return inRecords(next, pool.number, (known) => ({ ...known, rounds: earlier(known.rounds, at) }))
  if (record.latestRound === before.latestRound) return next
  // The crash stays in the record of the older release, with which the newer one is compared.
  const successor = [region.stable, region.active].find((one = 0) => app.rollouts[one]?.from === pool.number)
  return successor === undefined ? next : inRecords(next, successor, (known) => explained(known, at))
}

/** An application often notices a service's failure before the agent does. */
export function withServiceFailure(app: Application, event: ServiceEvent, at: Instant): Application {
  if (event.type !== "service-reported" || event.report.state === "ready") return app
  const region = app.regions.find(({ name }) => name === event.region)
  return (region ? wantedPools(region) : []).reduce(
    (state, pool) => inRecords(state, pool, (record) => explained(record, at)),
    app,
  )
}

type Crash = {
  readonly at: Instant
  readonly startedAt: Instant
  readonly uptime: Duration
  readonly wasHealthy: boolean
  readonly isOnPurpose: boolean
  readonly example: CrashRecord["example"]
}

function crashOf({ id, state, requestedAt, restartedAt }: Instance, exit: Exit, at: Instant): Crash {
  const startedAt = restartedAt ?? requestedAt
  // A member that its platform restarts in place is unready, not starting, until it is healthy again.
  const wasHealthy = restartedAt === undefined ? state !== "starting" : state === "ready"
  return {
    at,
    startedAt,
    uptime: at - startedAt,
    wasHealthy,
    isOnPurpose: wasHealthy && (exit.code === 0 || wasAskedToStop(exit)),
    example: { instance: id, because: exit.because },
  }
}

/** Shells and container engines report SIGTERM as the exit code 143. */
const wasAskedToStop = ({ code, signal }: Exit): boolean => signal === "SIGTERM" || code === 143

function withCrash(record: CrashRecord, crash: Crash, isExplained: boolean): CrashRecord {
  const { at, startedAt, wasHealthy, example } = crash
  const hasWorked = wasHealthy && crash.uptime >= stableAfter
  const { latestRound = 0 } = record
  const isRecurrence =
    startedAt >= latestRound && (hasWorked || (!record.hasWorked && at - latestRound >= coincidence))
  const beginsRound = wasHealthy && !crash.isOnPurpose && (isRecurrence || record.latestRound === undefined)
  const latest = record.recent.at(-1)
  const isSimultaneous = latest !== undefined && startedAt < latest && at - latest < moment
  return {
    ...record,
    hasWorked: record.hasWorked || hasWorked,
    ...(beginsRound && { latestRound: at }),
    ...(beginsRound && !isExplained && { rounds: [...record.rounds, at].slice(-keptRounds), example }),
    ...(!isSimultaneous && !isExplained && { recent: [...record.recent, at].slice(-3) }),
  }
}

/** Whether a service that has worked is down, or has only just returned. */
const isServiceFailing = ({ services = [] }: Application, { name }: Region, at: Instant): boolean =>
  services.some(
    ({ region, isRetired, hasData, report }) =>
      region === name &&
      !isRetired &&
      hasData &&
      report !== undefined &&
      (report.state !== "ready" || at - report.at < coincidence),
  )

/** A pool that cannot start at all keeps failing, whatever its dependencies do. */
const hasJustCrashed = (pool: Rollout | undefined, at: Instant): boolean =>
  Object.values(pool?.restarts ?? {}).some((latest) => !latest.failedStarts && at - latest.at < coincidence)

const earlier = (times: readonly Instant[], at: Instant): readonly Instant[] =>
  times.filter((time) => at - time >= coincidence)

const explained = (record: CrashRecord, at: Instant): CrashRecord => ({
  ...record,
  rounds: earlier(record.rounds, at),
  recent: earlier(record.recent, at),
})

const inRecords = (
  app: Application,
  pool: Rollout["number"],
  change: (record: CrashRecord) => CrashRecord,
): Application =>
  inPool(app, pool, (rollout) =>
    rollout.crashRecords ? { ...rollout, crashRecords: mapValues(rollout.crashRecords, change) } : rollout,
  )
