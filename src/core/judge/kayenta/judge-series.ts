import { type Classified, type Classifier, classify } from "./classify.ts"
import { outsideFences, unmarked } from "./outliers.ts"
import { type Score, score } from "./score.ts"
import { type SeriesSummary, summarise, withoutNaN } from "./series.ts"

/** The settings of one metric, in Kayenta's terms. */
export type KayentaMetric = Omit<Classifier, "tolerance" | "confidence"> & {
  readonly name: string
  readonly groups: readonly string[]
  /** Points beyond Tukey's fences at this factor are left out; undefined keeps all. */
  readonly outlierFactor?: number | undefined
  /** Judged and shown, but not scored. */
  readonly muted?: boolean | undefined
}

/** Points of both sides over the whole window; NaN where a point is missing. */
export type SeriesPair = { readonly canary: readonly number[]; readonly control: readonly number[] }

export type JudgedMetric = Classified & {
  readonly name: string
  readonly canary: SeriesSummary
  readonly control: SeriesSummary
}

export type Judged = { readonly metrics: readonly JudgedMetric[]; readonly score: Score }

/** Constants of Kayenta's code. */
const fixed = { tolerance: 0.25, confidence: 0.98 }

/** Kayenta's judgement (NetflixACAJudge-v1.0) over one window, all metrics together. */
export function judgeSeries(
  metrics: readonly KayentaMetric[],
  series: (name: string) => SeriesPair,
  groupWeights: Readonly<Record<string, number>> = {},
): Judged {
  const judged = metrics.map((metric): JudgedMetric => {
    const given = series(metric.name)
    const [canary, baseline] = paddedAlike(given).map((values) => cleaned(values, metric))
    return {
      name: metric.name,
      canary: summarise(canary ?? []),
      control: summarise(baseline ?? []),
      ...classify(canary ?? [], baseline ?? [], { ...metric, ...fixed }),
    }
  })
  const scored = metrics.flatMap((metric, i) => {
    const found = judged[i]
    return metric.muted || !found ? [] : [{ ...found, groups: metric.groups }]
  })
  return { metrics: judged, score: score(scored, groupWeights) }
}

/** Fills the shorter side with NaN, which `replace` turns into zeros. Empty sides stay empty. */
function paddedAlike({ canary, control: baseline }: SeriesPair): readonly (readonly number[])[] {
  const length = Math.max(canary.length, baseline.length)
  return [canary, baseline].map((values) => [
    ...values,
    ...new Array<number>(length - values.length).fill(Number.NaN),
  ])
}

function cleaned(values: readonly number[], metric: KayentaMetric): readonly number[] {
  const numbers = withoutNaN(values, metric.nanStrategy)
  if (metric.outlierFactor === undefined) return numbers
  return unmarked(numbers, outsideFences(numbers, metric.outlierFactor, true))
}
