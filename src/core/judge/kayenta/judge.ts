import { formatNumber } from "../../model/format-numbers.ts"
import type { Measurement, Observation } from "../../model/measurement.ts"
import type { KayentaPolicy, MetricPolicy } from "../../model/policy.ts"
import type { Verdict } from "../../model/verdict.ts"
import { type JudgeState, observe, observeWarmUp, tryAgain, verdicts } from "../judge.ts"
import { noEffectRequired } from "./classify.ts"
import { type JudgedMetric, judgeSeries, type KayentaMetric } from "./judge-series.ts"
import { addObservation, pointOf } from "./points.ts"
import { gradeOf, type Score } from "./score.ts"

/**
 * Kayenta's judgement instead of the built-in one, which still detects missing data and supplies the numbers
 * for display. Plain JSON data.
 */
export type KayentaState = {
  readonly policy: KayentaPolicy
  readonly own: JudgeState
  readonly series: readonly Series[]
  readonly last: Judgement | undefined
}

type Series = {
  readonly metric: MetricPolicy
  readonly canary: readonly (number | null)[]
  readonly control: readonly (number | null)[]
  readonly open: Point | undefined
}

/** A point in progress, of both sides. */
type Point = {
  readonly since: number
  readonly canary: Observation | undefined
  readonly control: Observation | undefined
}

type Judgement = {
  readonly points: number
  readonly metrics: readonly JudgedMetric[]
  readonly score: Score
}

/** The length of one point in milliseconds; longer where a source is queried less often. */
const pointMs = 5_000
/** Spinnaker asks for at least 50 points per metric; the growing window is judged after each 50. */
const pointsPerEvaluation = 50

export const startKayenta = (own: JudgeState, policy: KayentaPolicy): KayentaState => ({
  policy,
  own,
  series: own.metrics.map(({ policy: metric }) => ({ metric, canary: [], control: [], open: undefined })),
  last: undefined,
})

/** Adds a closed interval. After each further fifty points, everything since the start is judged. */
export function observeKayenta(state: KayentaState, measurement: Measurement): KayentaState {
  const own = observe(state.own, measurement)
  const series = state.series.map((one) =>
    one.metric.name === measurement.metric ? withMeasurement(one, measurement) : one,
  )
  const points = Math.min(...series.map(({ canary }) => canary.length))
  const due =
    Math.floor(points / pointsPerEvaluation) > Math.floor((state.last?.points ?? 0) / pointsPerEvaluation)
  return { ...state, own, series, last: due ? judged(state.policy, series, points) : state.last }
}

/** Kayenta ignores the warm-up. */
export const calibrateKayenta = (state: KayentaState, measurement: Measurement): KayentaState => ({
  ...state,
  own: observeWarmUp(state.own, measurement),
})

/** Kayenta keeps nothing of an earlier attempt. */
export const tryKayentaAgain = ({ policy, own }: KayentaState): KayentaState =>
  startKayenta(tryAgain(own), policy)

function withMeasurement(series: Series, { from, to, canary, control: baseline }: Measurement): Series {
  const open = series.open ?? { since: from, canary: undefined, control: undefined }
  const point = {
    since: open.since,
    canary: addObservation(open.canary, canary),
    control: addObservation(open.control, baseline),
  }
  if (to - point.since < pointMs) return { ...series, open: point }
  return {
    ...series,
    canary: [...series.canary, pointOf(point.canary, series.metric) ?? null],
    control: [...series.control, pointOf(point.control, series.metric) ?? null],
    open: undefined,
  }
}

function judged(policy: KayentaPolicy, series: readonly Series[], points: number): Judgement {
  const numbers = (values: readonly (number | null)[]) => values.map((value) => value ?? Number.NaN)
  const metrics = series.map(({ metric }) => kayentaMetric(metric, policy))
  const found = judgeSeries(
    metrics,
    (name) => {
      const one = series.find(({ metric }) => metric.name === name)
      return { canary: numbers(one?.canary ?? []), control: numbers(one?.control ?? []) }
    },
    policy.groups,
  )
  return { points, ...found }
}

/** A metric's settings for Kayenta: those in the file, or else the nearest equivalents of the policy. */
function kayentaMetric(metric: MetricPolicy, { metrics }: KayentaPolicy): KayentaMetric {
  const settings = metrics[metric.name] ?? {}
  const measure = settings.effect ?? "meanRatio"
  const neutral = noEffectRequired(measure)
  // Without thresholds for Kayenta the policy's tolerance applies: 20% is 1.2 times, or 1/1.2.
  const tolerated = measure === "meanRatio" ? 1 + metric.tolerateRatio : undefined
  const allowedIncrease = settings.allowedIncrease ?? tolerated ?? neutral.allowedIncrease
  const allowedDecrease =
    settings.allowedDecrease ?? (tolerated === undefined ? neutral.allowedDecrease : 1 / tolerated)
  return {
    name: metric.name,
    groups: settings.groups ?? ["all"],
    direction: settings.direction ?? (metric.worse === "up" ? "increase" : "decrease"),
    nanStrategy: settings.nan ?? "remove",
    critical: metric.critical,
    mustHaveData: settings.mustHaveData ?? false,
    outlierFactor: settings.outliers,
    muted: settings.muted,
    effect: {
      measure,
      allowedIncrease,
      allowedDecrease,
      criticalIncrease: settings.criticalIncrease ?? neutral.criticalIncrease,
      criticalDecrease: settings.criticalDecrease ?? neutral.criticalDecrease,
    },
  }
}

/**
 * One verdict per metric, decided by the score: at `pass` all are ok, below `marginal` the failed ones are
 * worse and critical, and in between they are unsure.
 */
export function kayentaVerdicts({ own, last, policy, series }: KayentaState): readonly Verdict[] {
  const points = Math.min(...series.map(({ canary }) => canary.length))
  return verdicts(own).map((seen): Verdict => {
    const base = { ...seen, logEvidence: 0, controlAlsoBad: false }
    if (seen.kind === "nodata") return base
    const found = last?.metrics.find(({ name }) => name === seen.metric)
    if (!last || !found)
      return {
        ...base,
        kind: "unsure",
        because: `collected ${points} of the ${pointsPerEvaluation} data points that the Kayenta judge needs`,
      }
    const kind = kindOf(found, last.score, policy, policy.metrics[seen.metric]?.muted === true)
    return {
      ...base,
      kind,
      critical: seen.critical || kind === "worse",
      because: describeMetric(found, last, policy),
    }
  })
}

function kindOf(
  { label }: JudgedMetric,
  { total }: Score,
  policy: KayentaPolicy,
  muted: boolean,
): Verdict["kind"] {
  if (label === "Nodata" || label === "NodataFailMetric") return "nodata"
  const grade = gradeOf(total, policy)
  if (label === "Pass" || muted || grade === "Pass") return "ok"
  return grade === "Marginal" ? "unsure" : "worse"
}

function describeMetric(
  { label, canary, control: baseline }: JudgedMetric,
  last: Judgement,
  policy: KayentaPolicy,
): string {
  const { total, zeroBecause } = last.score
  const score = `score ${formatNumber(total)}${zeroBecause ? ` for ${zeroBecause}` : ""}`
  const needed = `${gradeOf(total, policy).toLowerCase()}: ${formatNumber(policy.pass)} passes, below ${formatNumber(policy.marginal)} fails`
  if (canary.count === 0 || baseline.count === 0)
    return `Kayenta found no data in ${last.points} points; ${score}, ${needed}`
  return `Kayenta result ${label}: ${formatNumber(canary.mean)} on average over ${canary.count} points, baseline ${formatNumber(baseline.mean)}; ${score}, ${needed}`
}
