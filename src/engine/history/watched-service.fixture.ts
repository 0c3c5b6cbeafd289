import { addHistogram, emptyHistogram, quantileBuckets } from "../../core/judge/dense-histogram.ts"
import { mergeHistograms, middleOf } from "../../core/judge/histogram.ts"
import { assess } from "../../core/judge/history/assess.ts"
import { type Records, recordOf, thinned } from "../../core/judge/history/records.ts"
import { type Reference, referenceOf } from "../../core/judge/history/reference.ts"
import { sumOf } from "../../core/model/counts.ts"
import type {
  Period,
  ProcessPoint,
  RequestTally,
  Resource,
  TrafficPoint,
  WorkerPeriod,
} from "../../core/model/history.ts"
import { httpMetrics } from "../../core/model/http-metrics.ts"
import type { RolloutNumber } from "../../core/model/ids.ts"
import { bucketsPerOctave, type Histogram, type Observation } from "../../core/model/measurement.ts"
import type { Policy, RegionPolicy } from "../../core/model/policy.ts"
import type { Counts } from "../../core/model/signals.ts"
import type { Assessment } from "../../core/model/symptom.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { Region } from "../../core/state/application.ts"
import type { Cohort, MeasureSpec } from "../../core/state/effects.ts"
import { poolNumber } from "../../core/state/input.ts"
import { typeOf, web } from "../../core/state/process-types.ts"
import { watchesOf } from "../../core/watch/watch.ts"
import { trafficRetention } from "../../ports/traffic-history.ts"
import { oneRegion } from "../../testing/core-scenarios.ts"
import { CoreWorld } from "../../testing/core-world.ts"
import { Comparison } from "../analysis/comparison.ts"

/** How the instances of one release behave at the moment. */
export type Behaviour = { readonly [name in Resource]?: number } & {
  /** The share of requests that fail. */
  readonly errors?: number
  /** The factor by which all requests are slower. */
  readonly slowdown?: number
  /** Error lines of its worker per minute. */
  readonly workerErrors?: number
}

export const tick: Duration = 10_000

/** A production region with the default metrics and windows, whose releases are watched for 12 hours. */
export const watchedPolicy = (more: Partial<Policy> = {}, region: Partial<RegionPolicy> = {}): Policy =>
  oneRegion(
    {
      metrics: httpMetrics.filter(({ source }) => source.type === "router"),
      signals: { enabled: ["log_errors", "memory_growth"], history: true, accept: [] },
      ...more,
    },
    { bake: 300_000, holdback: true, watch: 12 * 3_600_000, ...region },
  )

/** The rules, the judge and the assessment of history on generated traffic, in steps of ten seconds. */
export class WatchedService {
  readonly world = new CoreWorld()
  /** By the first two characters of a release's commit. */
  behaviour: (commit: string) => Behaviour = () => ({})
  requestsPerSecond = 20
  /** The commit that gets all requests while it has a weight, as it may with a single sticky client. */
  sticksTo: string | undefined
  /** The usual latencies, as probabilities. */
  latency: Histogram = [
    [96, 0.5],
    [128, 0.4],
    [160, 0.09],
    [192, 0.01],
  ]
  readonly #random: () => number
  #periods: Period[] = []
  #workers: WorkerPeriod[] = []
  #points: TrafficPoint[] = []
  #processes: ProcessPoint[] = []
  #known:
    | { readonly rollout: RolloutNumber; readonly reference: Reference | undefined; records: Records }
    | undefined
  #comparison:
    | { readonly key: string; readonly judge: Comparison; readonly observed: Map<number, Duration> }
    | undefined
  #assessment: Assessment | undefined
  #ticks = 0

  constructor(random: () => number) {
    this.#random = random
  }

  get region(): Region {
    const region = this.world.region("prod")
    if (!region) throw new Error("push a commit first")
    return region
  }

  /** The percentage of the traffic that a commit receives. */
  weightOf(commit: string): number {
    return sumOf(Object.entries(this.region.weights), ([pool, weight]) =>
      this.#commitOf(Number(pool)) === commit ? weight : 0,
    )
  }

  isRunning(commit: string, process: string = web): boolean {
    return Object.values(this.region.instances).some(
      (one) => one.release.startsWith(commit) && typeOf(one) === process,
    )
  }

  /** Runs for this long, or until the condition holds; returns the time that has passed. */
  run(duration: Duration, until: () => boolean = () => false): Duration {
    const start = this.world.now
    while (this.world.now - start < duration && !until()) this.#step()
    return this.world.now - start
  }

  #step(): void {
    const { world } = this
    const period = this.#serve(world.now, world.now + tick)
    world.now += tick
    this.#record(period)
    this.#assess()
    const { instances, active, stable = 0 } = this.region
    const isIdle =
      active === undefined &&
      !world.state.rollouts[stable]?.suspicion &&
      (world.events.at(-1)?.at ?? 0) < world.now - 3 * tick &&
      Object.values(instances).every(({ state }) => state === "ready")
    if (isIdle && this.#ticks % 360 !== 0) return
    for (const spec of world.measures()) this.#judge(spec, period)
    for (let i = 0; i < 3; i++) world.turn(0)
  }

  #commitOf(pool: RolloutNumber): string {
    return this.world.state.rollouts[pool]?.release.slice(0, 2) ?? ""
  }

  #serve(from: Instant, to: Instant): Period {
    const weights = Object.entries(this.region.weights)
    const sticky = weights.find(
      ([pool, weight]) => weight > 0 && this.#commitOf(Number(pool)) === this.sticksTo,
    )
    const pools = (sticky ? [[sticky[0], 100] as const] : weights).flatMap(([pool, weight]) => {
      const { errors = 0, slowdown = 1 } = this.behaviour(this.#commitOf(Number(pool)))
      const expected = (this.requestsPerSecond * (to - from) * weight) / 100_000
      const shift = Math.round(bucketsPerOctave * Math.log2(slowdown))
      const latency = this.latency
        .map(([bucket, share]) => [bucket + shift, this.#poisson(expected * share)] as const)
        .filter(([, count]) => count > 0)
      const requests = sumOf(latency, ([, count]) => count)
      const failed = errors >= 1 ? requests : Math.min(requests, this.#poisson(requests * errors))
      return requests > 0 ? [[pool, { requests, failed, latency }] as const] : []
    })
    return {
      from,
      to,
      all: sum(pools.map(([, tally]) => tally)),
      pools: Object.fromEntries(pools),
      failedAt: {},
    }
  }

  #poisson(mean: number): number {
    if (mean <= 0) return 0
    if (mean > 20) {
      const normal = Math.sqrt(-2 * Math.log(1 - this.#random())) * Math.cos(2 * Math.PI * this.#random())
      return Math.max(0, Math.round(mean + Math.sqrt(mean) * normal))
    }
    let count = 0
    for (let rest = this.#random() * Math.exp(mean); rest > 1; rest *= this.#random()) count++
    return count
  }

  #record(period: Period): void {
    const { from, to: at } = period
    if (period.all.requests > 0) this.#periods = [...this.#periods.slice(-60), period]
    const running = Object.values(this.region.instances).filter(
      ({ pool }) => !this.region.kept.includes(pool),
    )
    const worker = running.find(({ process }) => process !== undefined)
    const errorsOf = (pool: RolloutNumber, minutes: number): Counts => ({
      "Error: job failed": Math.round((this.behaviour(this.#commitOf(pool)).workerErrors ?? 0) * minutes),
    })
    if (worker)
      this.#workers = [
        ...this.#workers.slice(-60),
        { from, to: at, process: typeOf(worker), errors: errorsOf(worker.pool, 1 / 6) },
      ]
    if (++this.#ticks % 6 !== 0) return
    const { requests, failed, latency } = sum(
      this.#periods.filter(({ to }) => to > at - 6 * tick).map(({ all }) => all),
    )
    const [p95Ms, p99Ms] = quantileBuckets(addHistogram(emptyHistogram, latency), [0.95, 0.99]).map(middleOf)
    if (requests > 0)
      this.#points.push({ region: "prod", at, duration: 6 * tick, requests, failed, p95Ms, p99Ms })
    for (const [first] of Map.groupBy(running, (one) => `${one.pool} ${one.process}`).values()) {
      if (!first) continue
      const { pool, process = web, requestedAt: startedAt } = first
      const { memory, files, connections } = this.behaviour(this.#commitOf(pool))
      if (process === web && (memory ?? files ?? connections) === undefined) continue
      const point = {
        pool,
        process,
        at,
        startedAt,
        memory,
        files,
        connections,
        errors: process === web ? undefined : errorsOf(pool, 1),
      }
      this.#processes.push(point)
      if (this.#known?.rollout === pool)
        this.#known.records = {
          ...this.#known.records,
          current: thinned([...this.#known.records.current, point]),
        }
    }
  }

  #assess(): void {
    const { state, now } = this.world
    const [watch] = watchesOf(state, now)
    if (!watch) return
    const { rollout, startedAt, previous, suspicion } = watch
    if (this.#known?.rollout !== rollout) {
      this.#points = this.#points.filter(({ at }) => at > now - trafficRetention)
      this.#processes = this.#processes.filter(({ pool }) => pool >= previous)
      const records = {
        current: [],
        previous: recordOf(
          this.#processes.filter(({ pool }) => pool === previous),
          startedAt,
        ),
      }
      this.#known = { rollout, reference: referenceOf(this.#points, this.#periods, startedAt), records }
    }
    const assessment = assess(
      watch,
      { ...this.#known, recent: { periods: this.#periods, workers: this.#workers } },
      now,
    )
    this.#assessment = assessment
    if (assessment.symptom || suspicion)
      this.world.dispatch({ type: "assessed", rollout, since: suspicion?.since, assessment }, "immunity")
  }

  #judge(spec: MeasureSpec, { from, to, pools }: Period): void {
    const { rollout, stage, step } = spec
    const key = `${rollout} ${stage} ${spec.since}`
    if (this.#comparison?.key !== key) {
      const judge = new Comparison({ ...spec, compared: spec.control !== undefined, answersWithin: tick })
      this.#comparison = { key, judge, observed: new Map() }
    }
    const { judge, observed } = this.#comparison
    const measurements = spec.metrics.map(({ name: metric, kind }) => {
      const side = (cohort: Cohort | undefined): Observation | undefined => {
        if (!cohort) return undefined
        const { requests: total, failed: bad, latency: buckets } = pools[poolNumber(cohort.pool)] ?? sum([])
        return kind === "latency-quantile"
          ? { kind: "histogram", buckets }
          : { kind: "proportion", total, bad }
      }
      return { metric, from, to, canary: side(spec.canary), control: side(spec.control) }
    })
    judge.observe({ stage, step, from, to, judged: true, measurements })
    observed.set(step, (observed.get(step) ?? 0) + tick)
    this.world.dispatch(
      {
        type: "evaluated",
        rollout,
        stage,
        verdicts: judge.verdicts(),
        sourceBroken: false,
        observed: observed.get(step) ?? 0,
        evidence: `e${to}`,
        assessment: this.#assessment,
      },
      "immunity",
    )
  }
}

const sum = (tallies: readonly RequestTally[]): RequestTally => ({
  requests: sumOf(tallies, ({ requests }) => requests),
  failed: sumOf(tallies, ({ failed }) => failed),
  latency: tallies.reduce((all: Histogram, { latency }) => mergeHistograms(all, latency), []),
})
