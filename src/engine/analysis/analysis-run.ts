import { isReady } from "../../core/instances/experiment-traffic.ts"
import type { RolloutNumber } from "../../core/model/ids.ts"
import type { ConfiguredWeight, Measurement, Observation } from "../../core/model/measurement.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import { currentEdition, type Verdict } from "../../core/model/verdict.ts"
import type { Application, Region } from "../../core/state/application.ts"
import { crashCount } from "../../core/state/crashes.ts"
import type { Cohort, MeasureSpec } from "../../core/state/effects.ts"
import { type Fact, poolNumber, type StageTraffic } from "../../core/state/input.ts"
import { webInstances } from "../../core/state/places.ts"
import type { RouterCounters } from "../../ports/counters.ts"
import type { Interval, Writer } from "../../ports/evidence.ts"
import type { ClusterView } from "../cluster/cluster-view.ts"
import type { Dependencies } from "../dependencies.ts"
import { byTraffic, followsTraffic, type Requests, Traffic } from "./by-traffic.ts"
import { Comparison, isReported, startsIn } from "./comparison.ts"
import { DelayedCounters, isDelayedRouter, routerDelayOf, type TimedCounters } from "./delayed-counters.ts"
import { assignedOf, copiesOf, type Delta, deltaOf, histogram, proportion } from "./deltas.ts"
import { delayOf, ExternalMetrics } from "./external-metrics.ts"
import { SignalCollector, type SignalParts } from "./signal-collector.ts"

type Parts = SignalParts & Pick<Dependencies, "metrics">

type RouterReading = TimedCounters & { readonly told?: ConfiguredWeight | undefined }
/** `isUp`: the release has a ready instance. */
type Reading = RouterReading & { readonly crashes: Crashes; readonly isUp: boolean }
type Crashes = Readonly<Record<number, number>>

/**
 * The longest interval that counts in full: two usual ones or a twentieth of the window. A paused control
 * plane observed nothing meanwhile, and a slow one must not need three times as long.
 */
const longestCounted = { usual: 2, ofWindow: 0.05 }

const hanging = {
  signal: "endpoints",
  because: "most of the canary's requests are still waiting for a response",
}

/**
 * Measures one rollout in one stage. Closed intervals are stored before the judge reads them, so that a
 * restart reaches the same verdicts.
 */
export class AnalysisRun {
  readonly #parts: Parts
  readonly #by: Writer
  readonly #comparison: Comparison
  readonly #specKey: string
  readonly #window: Duration
  #intervals: (Pick<Interval, "step" | "from"> & { readonly observed: Duration })[] = []
  /** Uninterrupted periods outside of warm-ups, including those of earlier steps. */
  readonly #judgedPeriods: { readonly from: Instant; to: Instant }[] = []
  #last: Reading | undefined
  readonly #outside: ExternalMetrics
  readonly #signals: SignalCollector
  readonly #traffic = new Traffic()
  /** Since this run was opened, including warm-ups. */
  #counted: StageTraffic | undefined
  readonly #delayed = new DelayedCounters()
  /** The metrics that a router reports late. */
  readonly #delayedMetrics: ReadonlySet<string>
  /** Results of external sources that wait for a delayed router to report the requests of their interval. */
  #awaitingTraffic: readonly Measurement[] = []
  /** Measured but not yet confirmed as stored; the judge reads an interval only after that. */
  #unstored: readonly Interval[] = []

  private constructor(by: Writer, spec: MeasureSpec, parts: Parts, previous: readonly Interval[]) {
    this.#by = by
    this.#parts = parts
    this.#outside = new ExternalMetrics(by.app, parts)
    this.#signals = new SignalCollector(parts)
    this.#comparison = new Comparison({
      ...spec,
      compared: spec.control !== undefined,
      answersWithin: parts.pace.call,
      previousStarts: startsIn(previous),
    })
    this.#specKey = specKeyOf(spec)
    this.#window = spec.window ?? 0
    this.#delayedMetrics = new Set(spec.metrics.filter(isDelayedRouter).map(({ name }) => name))
  }

  /** Continues where the stored evidence ends. */
  static async open(by: Writer, spec: MeasureSpec, parts: Parts): Promise<AnalysisRun> {
    const { app } = by
    const previous = spec.control ? await parts.evidence.intervals(app, poolNumber(spec.control.pool)) : []
    const watch = new AnalysisRun(by, spec, parts, previous)
    if (spec.stage === "shifting")
      watch.#comparison.recallBaseline(previous.filter(({ stage }) => stage === "baking"))
    for (const earlier of spec.earlier)
      watch.#comparison.recall(await parts.evidence.intervals(app, earlier, spec.stage))
    for (const interval of await parts.evidence.intervals(app, spec.rollout, spec.stage))
      if (interval.from >= (spec.since ?? interval.from)) watch.#observe(interval)
    return watch
  }

  verdicts(): readonly Verdict[] {
    return this.#comparison.verdicts()
  }

  /** Why the window makes no progress although requests are measured. */
  get problem(): string | undefined {
    return this.#signals.problem
  }

  /** Whether this run uses the metrics and the start time that `spec` asks for. */
  judges(spec: MeasureSpec): boolean {
    return specKeyOf(spec) === this.#specKey
  }

  /**
   * Takes one reading. Undefined until there is an interval to report; "fenced" when another control plane
   * holds the application by now.
   */
  async evaluate(
    state: Application,
    spec: MeasureSpec,
    read: RouterCounters | { readonly blind: string },
    signal: AbortSignal,
    servers: ClusterView["servers"] = new Map(),
  ): Promise<Fact | "fenced" | undefined> {
    const current: Reading = {
      at: this.#parts.clock.now(),
      counters: read,
      crashes: crashesOf(state, spec),
      told: configuredWeightOf(state, spec),
      isUp: state.regions.every((region) => region.name !== spec.region || isReady(region, spec.rollout)),
    }
    const last = this.#last
    this.#last = current
    if (!("blind" in read))
      this.#signals.collect(
        state,
        spec,
        { at: current.at, counters: read, weight: current.told?.share, servers },
        signal,
      )
    if (!last || current.at <= last.at) return undefined
    const interval: Interval = {
      stage: spec.stage,
      step: spec.step,
      from: last.at,
      to: current.at,
      judged: last.at >= spec.judgeFrom,
      measurements: this.#measure(state, spec, last, current, signal),
    }
    this.#unstored = [...this.#unstored, interval]
    if ((await this.#store(spec)) === "fenced") return "fenced"
    const found = this.#comparison.verdictsAfter(interval)
    if (!isReported(interval, found)) return undefined
    // The intervals before a step has its traffic are evidence, but no part of its window.
    const watched = this.#intervals.reduce(
      (sum, known) => (known.step === spec.step && known.from >= spec.judgeFrom ? sum + known.observed : sum),
      0,
    )
    // With a delayed router, a step has been observed only as far as its own data has arrived.
    const covered = this.#delayedMetrics.size > 0 ? this.#delayed.coveredSince(spec.judgeFrom) : undefined
    const observed = Math.min(watched, covered ?? watched)
    const isPending = ({ metric }: Verdict): boolean =>
      covered === 0 && (spec.window ?? 0) > 0 && this.#delayedMetrics.has(metric)
    const kept = await this.#parts.evidence.put(this.#by, {
      app: this.#by.app,
      rollout: spec.rollout,
      region: spec.region,
      stage: spec.stage,
      step: spec.step,
      until: interval.to,
      intervals: this.#intervals.length,
      observed,
      verdicts: found,
      edition: currentEdition,
    })
    if (kept === "fenced") return "fenced"
    const { hints } = this.#comparison.signals()
    const isHanging = inFlightOn(spec.canary, servers) > (this.#counted?.canary ?? 0)
    return {
      type: "evaluated",
      rollout: spec.rollout,
      stage: spec.stage,
      verdicts: found.map((verdict) => (isPending(verdict) ? { ...verdict, pending: true } : verdict)),
      sourceBroken: this.#comparison.sourceBroken(),
      observed,
      observedSince: spec.judgeFrom,
      evidence: kept.hash,
      traffic: this.#counted,
      hints: isHanging ? [...hints, hanging] : hints,
      gaps: this.#comparison.gaps(),
      ...(this.#signals.isBehind && { isIncomplete: true }),
    }
  }

  /** Retries after a lost response; the store deduplicates intervals. */
  async #store(spec: MeasureSpec): Promise<"kept" | "fenced"> {
    for (let next = this.#unstored[0]; next; next = this.#unstored[0]) {
      if ((await this.#parts.evidence.addInterval(this.#by, spec.rollout, next)) === "fenced") return "fenced"
      this.#unstored = this.#unstored.slice(1)
      this.#observe(next)
    }
    return "kept"
  }

  #observe(interval: Interval): void {
    this.#comparison.observe(interval)
    if (!interval.judged) return
    for (const one of interval.measurements)
      if (this.#delayedMetrics.has(one.metric)) this.#delayed.record(one)
    const period = this.#judgedPeriods.at(-1)
    if (period?.to === interval.from) period.to = interval.to
    else this.#judgedPeriods.push({ from: interval.from, to: interval.to })
    const seen = !interval.measurements.some((one) => this.#comparison.isMissingData(one))
    const { usual, ofWindow } = longestCounted
    const longest = Math.max(usual * this.#parts.pace.measure, ofWindow * this.#window)
    const length = Math.min(interval.to - interval.from, longest)
    this.#intervals.push({ step: interval.step, from: interval.from, observed: seen ? length : 0 })
  }

  #measure(
    state: Application,
    spec: MeasureSpec,
    last: Reading,
    current: Reading,
    signal: AbortSignal,
  ): readonly Measurement[] {
    if (!("blind" in current.counters)) {
      const copied = current.counters.routes[spec.canary.route]?.mirror?.recent
      if (copied) this.#outside.recordMirrored(copied, current.counters.at)
    }
    const isDelayed = this.#delayedMetrics.size > 0
    const reported = isDelayed ? this.#delayed.advance(spec.canary.route, current.counters) : undefined
    if (!isDelayed) this.#traffic.read(current.at, requestsOf(spec, last, current))
    else if (reported) this.#traffic.spread(reported[0].at, reported[1].at, requestsOf(spec, ...reported))
    const period = isDelayed ? reported : ([last, current] as const)
    if (period) this.#counted = withRequests(this.#counted, spec, ...period)
    const seen = spec.metrics.flatMap((metric): readonly Measurement[] => {
      switch (metric.source.type) {
        case "router":
          return isDelayed ? [] : [fromRouter(metric, spec, last, current)]
        case "visitors":
          return []
        case "agent":
          return [fromAgents(metric, spec, last, current)]
        default:
          this.#outside.query(metric, state, spec, current.at, signal)
          return []
      }
    })
    const judged = last.at >= spec.judgeFrom
    const isOfEarlierStep = ({ metric, from, to }: Measurement): boolean =>
      spec.metrics.some((known) => known.name === metric && (isDelayed || delayOf(known) > 0)) &&
      this.#judgedPeriods.some((period) => period.from <= from && to <= period.to)
    const names = new Set(spec.metrics.filter(followsTraffic).map(({ name }) => name))
    const results = [...this.#awaitingTraffic, ...this.#outside.take()]
    const overdue = current.at - 2 * routerDelayOf(spec.metrics) - 120_000
    const waits = ({ metric, to }: Measurement): boolean =>
      isDelayed && names.has(metric) && to > Math.max(this.#delayed.until, overdue)
    this.#awaitingTraffic = results.filter(waits)
    const late = reported
      ? spec.metrics.filter(isDelayedRouter).map((one) => fromRouter(one, spec, ...reported))
      : []
    // A result that overlaps the warm-up is not evaluated with later ones.
    const arrived = [...late, ...results.filter((result) => !waits(result))].filter(
      (result) =>
        !judged || result.from === result.to || result.from >= spec.judgeFrom || isOfEarlierStep(result),
    )
    // Such an interval is evidence, but adds no time to the window.
    const isIncomplete = this.#signals.isBehind || !last.isUp || !current.isUp
    return [
      ...(isIncomplete ? seen.map((one): Measurement => ({ ...one, incomplete: true })) : seen),
      ...this.#signals.take(),
      ...arrived.map((known) => (names.has(known.metric) ? byTraffic(known, this.#traffic) : known)),
    ]
  }
}

const specKeyOf = ({ metrics, signals, since }: MeasureSpec): string =>
  JSON.stringify([metrics, signals, since])

function fromRouter(
  metric: MetricPolicy,
  spec: MeasureSpec,
  last: RouterReading,
  current: RouterReading,
): Measurement {
  const interval = { metric: metric.name, from: last.at, to: current.at }
  const { counters: before } = last
  const { counters: after } = current
  if ("blind" in after) return { ...interval, blind: after.blind }
  if ("blind" in before) return { ...interval, blind: before.blind }
  const shape = metric.kind === "latency-quantile" ? histogram : proportion
  // An absolute target is a promise about every request, whoever sent it.
  const counted = spec.control && metric.max === undefined ? "independent" : "all"
  const side = (cohort: Cohort | undefined, which: "canary" | "control"): Delta | undefined =>
    cohort && deltaOf(cohort, which, before, after, counted)
  const canary = side(spec.canary, "canary")
  const baseline = side(spec.control, "control")
  const noDataReason = canary ? undefined : "the router's counters were reset"
  const share = sameShare(last.told, current.told)
  const assigned = spec.control && assignedOf(spec.canary, spec.control, before, after)
  const configured = share && assigned ? { ...share, sticky: true, assigned } : share
  const seen = { canary: canary && shape(canary), control: baseline && shape(baseline), blind: noDataReason }
  const copies = copiesOf(spec.canary, before, after)
  return { ...interval, ...seen, ...(configured ? { told: configured } : {}), ...(copies ? { copies } : {}) }
}

/** Requests of both sides between two readings; undefined where that is unknown. */
function requestsOf({ canary, control: baseline }: MeasureSpec, last: TimedCounters, current: TimedCounters) {
  if (!baseline || "blind" in last.counters || "blind" in current.counters) return undefined
  const mine = deltaOf(canary, "canary", last.counters, current.counters)
  const other = deltaOf(baseline, "control", last.counters, current.counters)
  return mine && other && { canary: requestsIn(mine), control: requestsIn(other) }
}

/** A period without both readings adds no time, so that an outage of the router does not look like an idle service. */
function withRequests(
  sum: StageTraffic | undefined,
  { canary, control: baseline }: MeasureSpec,
  last: TimedCounters,
  current: TimedCounters,
): StageTraffic | undefined {
  if ("blind" in last.counters || "blind" in current.counters) return sum
  const mine = deltaOf(canary, "canary", last.counters, current.counters)
  const other = baseline && deltaOf(baseline, "control", last.counters, current.counters)
  if (!mine) return sum
  return {
    canary: (sum?.canary ?? 0) + mine.requests,
    baseline: other && (sum?.baseline ?? 0) + other.requests,
    duration: (sum?.duration ?? 0) + current.at - last.at,
  }
}

/** Requests that hang are not counted yet, and must not look like an absence of users. */
const inFlightOn = ({ instances }: Cohort, servers: ClusterView["servers"]): number =>
  [...servers.values()]
    .flatMap(({ router }) => instances.map((id) => router?.inFlight[id] ?? 0))
    .reduce((sum, count) => sum + count, 0)

const requestsIn = ({ requests, of = [] }: Delta): Requests => ({
  all: requests,
  by: new Map(of.map(({ id, delta }) => [id, delta.requests])),
})

/** The traffic split that the router acknowledged; undefined where the two sides do not share one route. */
function configuredWeightOf(
  state: Application,
  { canary, control: baseline, region: name }: MeasureSpec,
): ConfiguredWeight | undefined {
  const region = state.regions.find((known) => known.name === name)
  if (!region || !baseline || canary.mirrored || canary.route !== baseline.route) return undefined
  const [mine, other] = [poolNumber(canary.pool), poolNumber(baseline.pool)]
  const policy = state.rollouts[mine]?.policy.regions.find((known) => known.name === name)
  const sticky = policy !== undefined && policy.sticky.by !== "none"
  // A pool that is out soon has no weight either.
  if (isOut(region, mine)) return { share: 0, sticky }
  if (isOut(region, other)) return { share: 1, sticky }
  const { [mine]: own = 0, [other]: rest = 0 } = region.weights
  return own && rest ? { share: own / (own + rest), sticky } : undefined
}

/**
 * Whether no instance of a pool can serve, as after the loss of a machine: the router sends its traffic
 * elsewhere.
 */
function isOut(region: Region, number: RolloutNumber): boolean {
  const own = webInstances(region).filter(({ pool, retired }) => pool === number && !retired)
  return own.length > 0 && own.every(({ state }) => state !== "ready")
}

const sameShare = (
  before: ConfiguredWeight | undefined,
  current: ConfiguredWeight | undefined,
): ConfiguredWeight | undefined => (before?.share === current?.share ? current : undefined)

/** Crashes that agents reported; one instance running for one second is an exposure of 1. */
function fromAgents(metric: MetricPolicy, spec: MeasureSpec, last: Reading, current: Reading): Measurement {
  const seconds = (current.at - last.at) / 1_000
  const side = (cohort: Cohort | undefined): Observation | undefined => {
    if (!cohort) return undefined
    const pool = poolNumber(cohort.pool)
    const events = Math.max(0, (current.crashes[pool] ?? 0) - (last.crashes[pool] ?? 0))
    return { kind: "events", events, exposure: Math.max(1, cohort.instances.length) * seconds }
  }
  return {
    metric: metric.name,
    from: last.at,
    to: current.at,
    canary: side(spec.canary),
    control: side(spec.control),
  }
}

function crashesOf(state: Application, spec: MeasureSpec): Crashes {
  const pools = [spec.canary, spec.control].flatMap((cohort) => (cohort ? [poolNumber(cohort.pool)] : []))
  return Object.fromEntries(pools.map((pool) => [pool, crashCount(state.rollouts[pool])]))
}
