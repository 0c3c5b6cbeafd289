import type { Finding } from "../model/finding.ts"
import { isGross, outOf, type Proportion, rateOf } from "../model/proportion.ts"
import type { Sides } from "../model/signals.ts"
import { type Criterion, proportionsOf, type ResponseRule } from "../responses/rules.ts"
import { logSum } from "./bets.ts"
import type { Tally } from "./tally.ts"

/** The evidence (log) that a finding needs for each strength. */
export type Standard = {
  readonly hint: number
  readonly suspected: number
  /** Applies after the correction by `alphaShare`. */
  readonly proven: number
  readonly alphaShare: number
  /** Whether the canary showed these states, the most frequent first, in enough different intervals. */
  readonly isLasting: (states: readonly string[]) => boolean
}

/** Tests a rule on live requests, which differ between the sides. Undefined if there is not even a hint. */
export function unpairedFinding(
  rule: ResponseRule,
  endpoint: string,
  tally: Tally,
  standard: Standard,
): Finding | undefined {
  const { canary, baseline, logE } = excessOf(rule, tally)
  if (logE < standard.hint) return undefined
  const seen = tally.total.canary
  const states = Object.keys(seen)
    .filter(rule.onCanary)
    .sort()
    .sort((a, b) => (seen[b] ?? 0) - (seen[a] ?? 0))
  const [typical = ""] = states
  const corrected = logE + Math.log(standard.alphaShare)
  // One burst must not end a rollout as "not proven" either.
  const logEvidence = standard.isLasting(states) ? corrected : Math.min(0, corrected)
  const isSuspected = canary.k >= 2 && logE >= standard.suspected
  return {
    endpoint,
    path: rule.path,
    variant: rule.variant(typical),
    severity: rule.severity,
    strength: !isSuspected ? "hint" : logEvidence >= standard.proven ? "proven" : "suspected",
    because: `${endpoint}: ${outOf(canary)} ${rule.describe(typical)} (baseline ${outOf(baseline)})`,
    counts: { canary: canary.k, baseline: baseline.k },
    logEvidence,
  }
}

export type Excess = Sides<Proportion> & { readonly logE: number }

/** `logE` is 0 unless the difference is gross. */
export function excessOf(rule: Criterion, { total, strata }: Tally): Excess {
  const { canary, baseline } = proportionsOf(rule, total)
  if (!isGross(rateOf(canary), rateOf(baseline), rule.margin)) return { canary, baseline, logE: 0 }
  const byWeight = Object.values(strata).map((counts) => proportionsOf(rule, counts))
  return { canary, baseline, logE: excessLogE(byWeight, rule.provenMargin ?? rule.margin) }
}

type Prior = readonly (readonly [rate: number, weight: number])[]

// Most regressions break nearly every request to an endpoint that nearly always worked.
const canaryPrior: Prior = [
  [0.995, 0.5],
  ...grid([0.04, 0.07, 0.12, 0.2, 0.3, 0.4, 0.5, 0.6, 0.75, 0.9], 0.5),
]
const baselinePrior: Prior = [
  [0.001, 0.7],
  ...grid([0.01, 0.03, 0.07, 0.12, 0.2, 0.3, 0.4, 0.5, 0.65, 0.8], 0.3),
]

function grid(rates: readonly number[], weight: number): Prior {
  return rates.map((rate) => [rate, weight / rates.length])
}

/**
 * The log e-value against "the canary's rate exceeds the baseline's by at most `margin`": a mixture likelihood
 * over the best likelihood under that claim. It ever reaches -ln(α) with a probability of at most α.
 */
export function excessLogE(strata: readonly Sides<Proportion>[], margin: number): number {
  const { canary, baseline } = pooled(strata)
  // Each stratum has its own baseline rate, so an outage during a step with more weight is not held against the canary.
  const withinMargin = strata.reduce((sum, stratum) => sum + bestWithin(stratum, margin), 0)
  return mixture(canary, canaryPrior) + mixture(baseline, baselinePrior) - withinMargin
}

function pooled(strata: readonly Sides<Proportion>[]): Sides<Proportion> {
  const sum = (side: keyof Sides<Proportion>): Proportion =>
    strata.reduce(({ k, n }, stratum) => ({ k: k + stratum[side].k, n: n + stratum[side].n }), { k: 0, n: 0 })
  return { canary: sum("canary"), baseline: sum("baseline") }
}

const logLikelihood = ({ k, n }: Proportion, rate: number): number =>
  (k === 0 ? 0 : k * Math.log(rate)) + (k === n ? 0 : (n - k) * Math.log(1 - rate))

const mixture = (seen: Proportion, prior: Prior): number =>
  logSum(prior.map(([rate, weight]) => Math.log(weight) + logLikelihood(seen, rate)))

function bestWithin({ canary, baseline }: Sides<Proportion>, margin: number): number {
  if (rateOf(canary) <= rateOf(baseline) + margin || baseline.n === 0)
    return logLikelihood(canary, rateOf(canary)) + logLikelihood(baseline, rateOf(baseline))
  // The maximum lies on the boundary, along which the likelihood is concave.
  const slope = ({ k, n }: Proportion, rate: number): number => k / rate - (n - k) / (1 - rate)
  let [low, high] = [0, 1 - margin]
  for (let i = 0; i < 40; i++) {
    const middle = (low + high) / 2
    if (slope(baseline, middle) + slope(canary, middle + margin) > 0) low = middle
    else high = middle
  }
  const rate = (low + high) / 2
  return logLikelihood(baseline, rate) + logLikelihood(canary, rate + margin)
}
