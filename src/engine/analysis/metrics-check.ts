import { type InstanceId, type RegionName, type ReleaseId, shortCommit } from "../../core/model/ids.ts"
import type { Observation } from "../../core/model/measurement.ts"
import type { MetricPolicy, MetricSourcePolicy, Policy } from "../../core/model/policy.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { Application, Region } from "../../core/state/application.ts"
import { crashCount } from "../../core/state/crashes.ts"
import type { Cohort } from "../../core/state/effects.ts"
import { poolName, routeName } from "../../core/state/input.ts"
import { webInstances } from "../../core/state/places.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Agent } from "../../ports/agent.ts"
import type { Clock } from "../../ports/clock.ts"
import type { RouterCounters } from "../../ports/counters.ts"
import { type MetricsSource, NoData } from "../../ports/metrics.ts"
import { Semaphore } from "../semaphore.ts"
import { totalOf } from "./counter-sum.ts"
import { deltaOf, histogram, proportion } from "./deltas.ts"
import { addressesOf, delayOf, everyOf } from "./external-metrics.ts"
import { readRouters } from "./read-routers.ts"

/** The present reading of one metric in one region, by the instances of its newest release. */
export type MetricReading = {
  readonly metric: MetricPolicy
  readonly region: RegionName
  /** Undefined where nothing runs. */
  readonly release: ReleaseId | undefined
  readonly instances: number
  readonly found: MetricCheckResult
}

export type MetricCheckResult =
  /** `over`: the time in which it was counted; absent: since the pool began, or the value is a level. */
  | {
      readonly kind: "read"
      readonly seen: Observation
      readonly over?: Duration | undefined
      readonly note?: string | undefined
    }
  /** `absent`: the source responded without data for these instances. */
  | {
      readonly kind: "unreadable"
      readonly because: string
      readonly remedy: string
      readonly absent: boolean
    }
  | { readonly kind: "not-asked"; readonly because: string }

export type MetricsCheckParts = {
  /** Separate from the engine's sources: reading must not take data from a comparison in progress. */
  readonly sources: Readonly<Record<string, MetricsSource>>
  readonly agents: ReadonlyMap<string, Agent>
  readonly clock: Pick<Clock, "now" | "sleep">
}

/** The limit of concurrent queries. */
const maxConcurrent = 16
/** A counter needs two readings. */
const betweenReadings: Duration = 1_000
const queryTimeout: Duration = 10_000
/** Instances push at their own interval; the check reads values of this time. */
const pushedWithin: Duration = 60_000

type Question = {
  readonly metric: MetricPolicy
  readonly region: RegionName
  /** Undefined where nothing runs. */
  readonly running: Running | undefined
}

/** Queries each metric of a policy in each region. Never throws. */
export async function checkMetrics(
  parts: MetricsCheckParts,
  state: Application,
  { metrics }: Pick<Policy, "metrics">,
): Promise<readonly MetricReading[]> {
  const { clock } = parts
  const questions = state.regions.flatMap((region) => {
    const running = newestIn(state, region)
    return metrics.map((metric): Question => ({ metric, region: region.name, running }))
  })
  const counted = metrics.some(({ source }) => source.type === "router")
    ? await countersOf(parts.agents, state.app)
    : undefined
  const gate = new Semaphore(maxConcurrent)
  const read = (question: Question, to: Instant, before?: Instant) =>
    gate.through(() => readMetric(parts, state, question, counted, { to, before }))
  const begun = clock.now()
  const first = await Promise.all(questions.map((question) => read(question, begun)))
  if (first.includes(undefined)) await clock.sleep(betweenReadings)
  const again = clock.now()
  const readings = await Promise.all(
    questions.map(async (question, i): Promise<MetricReading> => {
      const { metric, region, running } = question
      const found = first[i] ?? (await read(question, again, begun)) ?? onlyOne(question)
      const instances = running?.cohort.instances.length ?? 0
      return { metric, region, release: running?.release, instances, found }
    }),
  )
  return readings.map((reading) => excused(state, reading, readings))
}

const onlyOne = ({ metric }: Question): MetricCheckResult => ({
  kind: "unreadable",
  because: `${metric.name} needs two samples, and only one has been collected`,
  remedy: "retry in a few seconds",
  absent: true,
})

/** A release that is older than a metric cannot report it; no problem where a later release does. */
function excused(
  { releases }: Application,
  reading: MetricReading,
  all: readonly MetricReading[],
): MetricReading {
  const { metric, release, found } = reading
  if (found.kind !== "unreadable" || !found.absent || release === undefined) return reading
  const order = releases[release]?.order ?? 0
  const later = all.find(
    (one) =>
      one.metric === metric &&
      one.found.kind === "read" &&
      one.release !== undefined &&
      (releases[one.release]?.order ?? 0) > order,
  )
  if (later?.release === undefined) return reading
  const because = `${shortCommit(release)} does not define this metric; ${shortCommit(later.release)} defines it in ${later.region}`
  return { ...reading, found: { kind: "not-asked", because } }
}

type Running = { readonly cohort: Cohort; readonly release: ReleaseId }

/** The instances of the newest pool that runs in a region. */
function newestIn({ app }: Application, region: Region): Running | undefined {
  const { name } = region
  const running = webInstances(region).filter(
    ({ state, address, retired }) => state === "ready" && address !== undefined && !retired,
  )
  const pool = Math.max(...running.map((one) => one.pool))
  const newest = running.filter((one) => one.pool === pool)
  const [first] = newest
  if (!first) return undefined
  const ids: readonly InstanceId[] = newest.map(({ id }) => id)
  return {
    release: first.release,
    cohort: { route: routeName(app, name), pool: poolName(pool), mirrored: false, instances: ids },
  }
}

type Counted = RouterCounters | { readonly because: string }

async function countersOf(agents: ReadonlyMap<string, Agent>, app: string): Promise<Counted> {
  return readRouters([...agents.values()], (agent) =>
    agent.counters([app], AbortSignal.timeout(queryTimeout)),
  )
    .then((readings) =>
      totalOf([...readings.values()].filter(({ routes }, at) => at === 0 || Object.keys(routes).length > 0)),
    )
    .catch((error: unknown) => ({ because: errorText(error) }))
}

/** `before`: the time of the previous identical query, if any. */
type TimeRange = { readonly to: Instant; readonly before: Instant | undefined }

/** Undefined where a second reading must follow. */
async function readMetric(
  parts: MetricsCheckParts,
  state: Application,
  { metric, running }: Question,
  counted: Counted | undefined,
  range: TimeRange,
): Promise<MetricCheckResult | undefined> {
  const { source } = metric
  if (source.type === "answers")
    return {
      kind: "not-asked",
      because: "responses are compared only while a region receives mirrored requests",
    }
  if (source.type === "visitors")
    return { kind: "not-asked", because: "visitors are counted only while a rollout splits the traffic" }
  if (!running) return { kind: "not-asked", because: "the region has no running instances yet" }
  const { cohort } = running
  switch (source.type) {
    case "router":
      return fromRouter(metric, cohort, counted)
    case "agent": {
      const events = crashCount(state.rollouts[Number(cohort.pool.slice(1))])
      return { kind: "read", seen: { kind: "events", events, exposure: 0 } }
    }
    default:
      return fromOutside(parts, state, metric, cohort, range)
  }
}

function fromRouter(metric: MetricPolicy, cohort: Cohort, counted: Counted | undefined): MetricCheckResult {
  if (!counted || "because" in counted)
    return {
      kind: "unreadable",
      because: `the router's counters cannot be read: ${counted?.because}`,
      remedy: "check the router with: immunity doctor",
      absent: false,
    }
  const all = deltaOf(cohort, "canary", { ...counted, routes: {} }, counted)
  if (!all) return { kind: "not-asked", because: "the router has counted no requests yet" }
  return { kind: "read", seen: metric.kind === "latency-quantile" ? histogram(all) : proportion(all) }
}

async function fromOutside(
  { sources }: MetricsCheckParts,
  state: Application,
  metric: MetricPolicy,
  running: Cohort,
  { to, before }: TimeRange,
): Promise<MetricCheckResult | undefined> {
  // A separate pool name leaves the pushed values for the judge.
  const cohort = { ...running, pool: `check-${to}` }
  const addresses = addressesOf(state, cohort)
  const from = metric.source.type === "push" ? to - pushedWithin : (before ?? to - everyOf(metric))
  const send = async (queried: MetricPolicy): Promise<Observation | undefined> => {
    const source = sources[queried.source.type]
    if (!source) throw new Error(`there is no metrics source of type ${queried.source.type}`)
    const delay = delayOf(queried)
    const interval = { from: from - delay, to: to - delay }
    const question = { app: state.app, metric: queried, cohort, addresses, ...interval }
    return source.observe(question, AbortSignal.timeout(queryTimeout))
  }
  try {
    const seen = await send(metric)
    if (!seen) return undefined
    const note = await neverSeen(metric, seen, send)
    return { kind: "read", seen, over: seen.kind === "gauge" ? undefined : to - from, note }
  } catch (error) {
    const absent = error instanceof NoData
    const [first = ["", ""]] = Object.entries(addresses)
    return {
      kind: "unreadable",
      because: errorText(error),
      remedy: remedyFor(metric.source, first, absent),
      absent,
    }
  }
}

/** Matches the PromQL suffix that turns a missing series into zero. */
const orNone = /\s+or\s+vector\(0\)\s*$/

/** Why a zero selected no series; undefined when it did. Zero may also mean a misspelled selector. */
async function neverSeen(
  { source, ...metric }: MetricPolicy,
  seen: Observation,
  send: (metric: MetricPolicy) => Promise<Observation | undefined>,
): Promise<string | undefined> {
  if (source.type !== "scrape" && source.type !== "prometheus" && source.type !== "system") return undefined
  const none = seen.kind === "proportion" ? seen.bad === 0 : seen.kind === "events" && seen.events === 0
  const selector = source.bad ?? source.query
  if (!none) return undefined
  // Queried as a gauge, a series that does not exist is an error.
  const query = selector.replace(orNone, "")
  const level: MetricPolicy = { ...metric, kind: "gauge", source: { ...source, query, bad: undefined } }
  try {
    await send(level)
    return undefined
  } catch (error) {
    return error instanceof NoData ? errorText(error) : undefined
  }
}

/** The suggested fix. */
function remedyFor(
  source: MetricSourcePolicy,
  [instance, address]: readonly [string, string],
  absent: boolean,
): string {
  switch (source.type) {
    case "scrape":
      return `check http://${address}${source.path}, then correct the query or expose the metric in the application`
    case "prometheus":
      if (!absent)
        return `correct the query or the source's \`url\`: ${source.url} must be reachable from this server`
      return [
        ...(source.bad === undefined || orNone.test(source.bad)
          ? []
          : ["append `or vector(0)` to `bad` if nothing has failed yet, or"]),
        `test the query at ${source.url}: a label must contain IMMUNITY_INSTANCE, and the source's \`every\` must span four scrapes`,
      ].join(" ")
    case "json": {
      const url = source.url.replaceAll(`\${instance}`, instance).replaceAll(`\${address}`, address)
      return `check ${url}, then correct the path in the query or the source's \`url\``
    }
    case "system":
      return `test the query at ${source.url}, then correct the query or the source`
    case "log":
      return "check that the server is reachable: immunity doctor"
    case "push":
      return "push the metric from each instance every few seconds, using the push token"
    default:
      return "check the router with: immunity doctor"
  }
}
