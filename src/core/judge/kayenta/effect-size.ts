import { meanOf } from "./series.ts"

/**
 * `meanRatio`: canary's mean by baseline's. `cles`: probability that a canary point is above a baseline
 * point.
 */
export type EffectMeasure = "meanRatio" | "cles"

/** NaN for `meanRatio` when either mean is 0; no effect size is required then. */
export function effectSize(
  measure: EffectMeasure,
  canary: readonly number[],
  baseline: readonly number[],
): number {
  return measure === "cles" ? commonLanguage(canary, baseline) : meanRatio(canary, baseline)
}

function meanRatio(canary: readonly number[], baseline: readonly number[]): number {
  const [above, below] = [meanOf(canary), meanOf(baseline)]
  return above === 0 || below === 0 ? Number.NaN : above / below
}

/** Ties count half. */
function commonLanguage(canary: readonly number[], baseline: readonly number[]): number {
  const above = canary.reduce(
    (sum, mine) =>
      sum + baseline.reduce((of, other) => of + (mine > other ? 1 : mine === other ? 0.5 : 0), 0),
    0,
  )
  return above / (canary.length * baseline.length)
}
