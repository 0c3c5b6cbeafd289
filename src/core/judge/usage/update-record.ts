import { sumOf } from "../../model/counts.ts"
import type { RolloutNumber } from "../../model/ids.ts"
import { mapValues } from "../../model/map-values.ts"
import type { Counts } from "../../model/signals.ts"
import { thresholds } from "../../model/thresholds.ts"
import type { Duration, Instant } from "../../model/time.ts"
import type { RegionUsage, Verification } from "../../model/usage.ts"
import { serverErrors, successes } from "../../responses/outcomes.ts"
import { count } from "../../responses/rules.ts"
import { isWrite, type ReportedUse, type Use, unnamedEndpoint } from "../../responses/use.ts"
import { anonymousAccess, isRefused, isUsual, noBehaviour, withUse } from "./behaviour.ts"
import { unusualTraits } from "./checks.ts"
import {
  type Behaviour,
  type EndpointEvidence,
  type EndpointRecord,
  type LoggedErrorRecord,
  noUsage,
  timesPerError,
  type UsageRecord,
} from "./usage-record.ts"

const limits = { endpoints: 200, usesPerPool: 50, errors: 200, mishaps: 100, keptReads: 10 }

/** The successful requests that tell a program which uses the application from a scanner. */
const regularClient = 10

/** The evidence keeps one use of a client in this time, so that a polling tab does not displace the other clients. */
const spacing: Duration = 10_000

/** Adds a use to the evidence on its release if that is compared at this endpoint, or else to the record. */
export function withReportedUse(before: UsageRecord, region: RegionUsage, use: ReportedUse): UsageRecord {
  if (!region.recordsUses) return before
  const { endpoint, pool } = use
  const record = withKeptRead(withMishap(before, use), use)
  if (endpoint === unnamedEndpoint) return record
  const known = record.endpoints[endpoint]
  if (use.isExplained && !(known && isPublic(endpoint, known))) return record
  const compared = region.verifications.filter(
    (verification) => known && isEvidenceOn(verification, record, known, use),
  )
  const trials = { ...record.trials }
  for (const { rollout, previous } of compared) {
    const evidence = trials[rollout]?.[endpoint]
    if (!known || (pool !== rollout && !(pool === previous && evidence))) continue
    const { behaviour = noBehaviour, uses = [] } = evidence ?? {}
    trials[rollout] = {
      ...trials[rollout],
      [endpoint]: {
        ...evidence,
        behaviour: pool === rollout ? withUse(behaviour, use) : behaviour,
        uses: withLatest(uses, known, use),
      },
    }
  }
  if (pool !== region.serving || compared.some(({ rollout }) => rollout === pool))
    return compared.length > 0 ? { ...record, trials } : record
  const updated = { ...known, ...withUse(known ?? noBehaviour, use), pool }
  const endpoints = { ...record.endpoints, [endpoint]: updated }
  return { ...record, trials, endpoints: newest(endpoints, limits.endpoints, ({ usedAt }) => usedAt) }
}

/** A fault may begin hours after the rollout, so a server error opens the comparison of a verified endpoint again. */
function isEvidenceOn(
  { rollout, isOver, isWatched }: Verification,
  { trials }: UsageRecord,
  known: EndpointRecord,
  { endpoint, pool, states }: ReportedUse,
): boolean {
  if (isOver) return false
  if (isComparedWith(known, rollout) || trials[rollout]?.[endpoint]) return true
  return isWatched && pool === rollout && known.isInherited === true && states.some(serverErrors)
}

export const isComparedWith = (known: EndpointRecord, rollout: RolloutNumber): boolean =>
  known.pool < rollout && isUsual(known)

const isPublic = (endpoint: string, known: Behaviour): boolean => {
  const { served, refused } = anonymousAccess(known)
  return !isWrite(endpoint) && served >= thresholds.usage.verified && refused === 0
}

function withLatest(
  uses: EndpointEvidence["uses"],
  known: Behaviour,
  reported: ReportedUse,
): EndpointEvidence["uses"] {
  const { at, pool, client, origin, isBrowser, traits } = reported
  const previous = uses.findLast((one) => one.pool === pool && one.client === client)
  const isCorrection = previous && isRefused(previous) && !isRefused(reported)
  // A person who submits a form again has lost another attempt, however soon that is.
  const isAttempt = isBrowser && isWrite(reported.endpoint)
  if (previous && at - previous.at < spacing && !isCorrection && !isAttempt) return uses
  const states = [...reported.states, ...unusualTraits(known, traits)]
  const all: readonly Use[] = [...uses, { at, pool, client, origin, isBrowser, states }]
  const own = all.filter((one) => one.pool === pool)
  if (own.length <= limits.usesPerPool) return all
  const [busiest = []] = [...Map.groupBy(own, (one) => one.client).values()].sort(
    (a, b) => b.length - a.length,
  )
  return all.filter((one) => one !== busiest[0])
}

function withKeptRead(record: UsageRecord, { traits: _, keptAs, ...use }: ReportedUse): UsageRecord {
  if (keptAs === undefined) return record
  return { ...record, keptReads: [...(record.keptReads ?? []), { ...use, keptAs }].slice(-limits.keptReads) }
}

/** Adds the failures that the routers have counted by endpoint to the evidence on the release that is judged. */
export function withCountedFailures(record: UsageRecord, region: RegionUsage, counts: Counts): UsageRecord {
  const rollout = region.verifications.find(({ isJudged }) => isJudged)?.rollout ?? 0
  const own = record.trials[rollout]
  if (!own || !Object.keys(counts).some((endpoint) => own[endpoint])) return record
  const updated = Object.entries(own).map(([endpoint, evidence]) => [
    endpoint,
    { ...evidence, failed: (evidence.failed ?? 0) + (counts[endpoint] ?? 0) },
  ])
  return { ...record, trials: { ...record.trials, [rollout]: Object.fromEntries(updated) } }
}

/** Keeps a request that did not work, so that a logged error can be related to it. */
function withMishap(record: UsageRecord, use: ReportedUse): UsageRecord {
  const hasFailed = use.states.some(serverErrors)
  if (!hasFailed && !isRefused(use)) return record
  const { at, pool, client, endpoint } = use
  const isOwnMistake = !hasFailed || !isExpectedToWork(record, use)
  const all = [...(record.mishaps ?? []), { at, pool, client, endpoint, isOwnMistake }]
  if (all.length <= limits.mishaps) return { ...record, mishaps: all }
  const [busiest = []] = [...Map.groupBy(all, (one) => one.client).values()].sort(
    (a, b) => b.length - a.length,
  )
  const dropped = busiest.length > limits.mishaps / 2 ? busiest[0] : all[0]
  return { ...record, mishaps: all.filter((one) => one !== dropped) }
}

/** A browser sends what the pages ask for. A program must have worked at this endpoint, or often if the endpoint is new. */
function isExpectedToWork({ endpoints, trials }: UsageRecord, use: ReportedUse): boolean {
  if (use.isBrowser) return true
  const successesAt = (endpoint: string): number =>
    sumOf([endpoints[endpoint], trials[use.pool]?.[endpoint]?.behaviour], (behaviour) =>
      count(behaviour?.clients[use.client]?.outcomes ?? {}, successes),
    )
  if (successesAt(use.endpoint) > 0) return true
  const isNew = !isUsual(endpoints[use.endpoint] ?? noBehaviour)
  return isNew && sumOf(Object.keys(endpoints), successesAt) >= regularClient
}

/** Adds the errors that a release has logged since the previous reading, or its crash. */
export function withLoggedErrors(
  record: UsageRecord,
  pool: RolloutNumber,
  logged: Counts,
  at: Instant,
  source: Pick<LoggedErrorRecord, "process" | "isCrash"> = {},
): UsageRecord {
  const updated = Object.entries(logged).flatMap(([signature, lines]) => {
    const { firstPool = pool, latest = [] } = record.errors[signature] ?? {}
    // The latest crash is reported in every turn.
    if (source.isCrash && latest.some((reading) => reading.at >= at)) return []
    const readings = [...latest, { at, pool, lines }].slice(-timesPerError)
    return [[signature, { firstPool: Math.min(firstPool, pool), latest: readings, ...source }] as const]
  })
  if (updated.length === 0) return record
  const errors = { ...record.errors, ...Object.fromEntries(updated) }
  return { ...record, errors: newest(errors, limits.errors, ({ latest }) => latest.at(-1)?.at ?? 0) }
}

/** The record without the parts that are turned off. It notes from which release on errors are recorded. */
export function withSettings(record: UsageRecord, { recordsUses, logging }: RegionUsage): UsageRecord {
  const { errors, endpoints, mishaps } = record
  const logsReadSince = logging === undefined ? undefined : (record.logsReadSince ?? logging)
  if (!recordsUses && (mishaps || Object.keys(endpoints).length > 0))
    return { ...noUsage, errors, logsReadSince }
  return logsReadSince === record.logsReadSince ? record : { ...record, logsReadSince }
}

function newest<T>(
  all: Readonly<Record<string, T>>,
  limit: number,
  timeOf: (one: T) => Instant,
): Readonly<Record<string, T>> {
  if (Object.keys(all).length <= limit) return all
  return Object.fromEntries(
    Object.entries(all)
      .sort(([, a], [, b]) => timeOf(b) - timeOf(a))
      .slice(0, limit),
  )
}

/** The record without the names of JSON fields that only one client has received. */
export function storable({ endpoints, trials, ...rest }: UsageRecord): UsageRecord {
  const shared = <T extends Behaviour>(behaviour: T): T => ({
    ...behaviour,
    traits: Object.fromEntries(
      Object.entries(behaviour.traits).filter(([, { onlyClient }]) => onlyClient === undefined),
    ),
  })
  return {
    endpoints: mapValues(endpoints, shared),
    trials: mapValues(trials, (own) =>
      mapValues(own, (evidence) => ({ ...evidence, behaviour: shared(evidence.behaviour) })),
    ),
    ...rest,
  }
}
