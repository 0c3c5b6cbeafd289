import { type EffectMeasure, effectSize } from "./effect-size.ts"
import { mannWhitneyShift } from "./mann-whitney.ts"
import { normalQuantile } from "./normal-quantile.ts"
import type { NanStrategy } from "./series.ts"

export type Direction = "increase" | "decrease" | "either"

/** `NodataFailMetric` counts as a failure in the score; `Nodata` is left out of it. */
export type Label = "Pass" | "High" | "Low" | "Nodata" | "NodataFailMetric"

/** The change from which a metric fails, and, if it is critical, fails the whole judgement. */
export type Effect = {
  readonly measure: EffectMeasure
  readonly allowedIncrease: number
  readonly allowedDecrease: number
  readonly criticalIncrease: number
  readonly criticalDecrease: number
}

export type Classifier = {
  readonly direction: Direction
  readonly nanStrategy: NanStrategy
  readonly critical: boolean
  readonly mustHaveData: boolean
  readonly effect: Effect
  /** Share of the estimated shift that the interval must clear. Kayenta: always 0.25. */
  readonly tolerance: number
  /** Kayenta: always 0.98. */
  readonly confidence: number
}

export type Classified = {
  readonly label: Label
  /** The effect size; 1 when the samples are equal, NaN when unknown. */
  readonly deviation: number
  /** True when it fails the whole judgement. */
  readonly critical: boolean
}

/** Kayenta's default thresholds for a measure: any change in that direction. */
export const noEffectRequired = (measure: EffectMeasure): Effect => {
  const neutral = measure === "cles" ? 0.5 : 1
  return {
    measure,
    allowedIncrease: neutral,
    allowedDecrease: neutral,
    criticalIncrease: neutral,
    criticalDecrease: neutral,
  }
}

/** Compares two series that have been cleaned: no NaN, no outliers. */
export function classify(
  canary: readonly number[],
  baseline: readonly number[],
  how: Classifier,
): Classified {
  if (canary.length === 0 || baseline.length === 0) return withoutData(how)
  if (sameValues(canary, baseline)) return { label: "Pass", deviation: 1, critical: false }
  const deviation = effectSize(how.effect.measure, canary, baseline)
  const constant = isConstant(canary) && isConstant(baseline)
  const shift = mannWhitneyShift(
    constant ? scattered(canary) : canary,
    constant ? scattered(baseline) : baseline,
    how.confidence,
  )
  const bound = how.tolerance * Math.abs(shift.estimate)
  const { allowedIncrease, allowedDecrease, criticalIncrease, criticalDecrease } = how.effect
  const unknown = Number.isNaN(deviation)
  if (how.direction !== "decrease" && shift.lower > bound && (unknown || deviation >= allowedIncrease))
    return { label: "High", deviation, critical: how.critical && (unknown || deviation >= criticalIncrease) }
  if (how.direction !== "increase" && shift.upper < -bound && (unknown || deviation <= allowedDecrease))
    return { label: "Low", deviation, critical: how.critical && (unknown || deviation <= criticalDecrease) }
  return { label: "Pass", deviation, critical: false }
}

/** With `replace`, missing points are zeros, so two empty sides are equal. */
function withoutData({ nanStrategy, mustHaveData, critical }: Classifier): Classified {
  if (nanStrategy === "replace") return { label: "Pass", deviation: 1, critical: false }
  const label = mustHaveData && !critical ? "NodataFailMetric" : "Nodata"
  return { label, deviation: Number.NaN, critical }
}

function sameValues(a: readonly number[], b: readonly number[]): boolean {
  // Also where a side lacks a point: ranks need two different values.
  if (isConstant([...a, ...b])) return true
  if (a.length !== b.length) return false
  const sorted = [...b].sort((x, y) => x - y)
  return [...a].sort((x, y) => x - y).every((value, i) => value === sorted[i])
}

const isConstant = (values: readonly number[]): boolean => values.every((value) => value === values[0])

/**
 * Two constants have only tied ranks. Kayenta adds Gaussian noise of 1e-5 of the value; fixed quantiles
 * replace it here, to keep the verdict deterministic.
 */
const scattered = (values: readonly number[]): readonly number[] =>
  values.map((value, i) => value + 1e-5 * value * normalQuantile((i + 0.5) / values.length))
