import type { MetricPolicy } from "../model/policy.ts"
import { logSum } from "./bets.ts"
import type { MetricSummary } from "./metric-summary.ts"
import type { Evidence } from "./warm-up-learning.ts"
import { evidenceWithoutPractice, logEValue, weightedEvidence } from "./warm-up-learning.ts"

/** The basis of a regression: the baseline comparison, or an absolute target. */
type Charge = "comparison" | "target"

export type WeighedEvidence = {
  /** Weighted log e-value of this metric. */
  readonly evidence: number
  /** The charge that is proven, if any. */
  readonly guilty: Charge | undefined
}

const criticalWeight = 3

/**
 * Judges all metrics together with one `alpha` for the whole rollout, however they depend on each other: a
 * weighted average of e-values is an e-value, and never later than Bonferroni's correction.
 */
export function flagRegressions(
  metrics: readonly { readonly policy: MetricPolicy; readonly summary: MetricSummary }[],
  alpha: number,
): readonly WeighedEvidence[] {
  // A metric with a baseline and a target shares its weight between the two charges.
  const charges = metrics.map(({ summary }) => chargesOf(summary))
  const shares = metrics.map(({ policy }, i) =>
    charges[i]?.length === 0 ? 0 : policy.critical ? criticalWeight : 1,
  )
  const all = shares.reduce<number>((a, b) => a + b, 0)
  const mixtures = charges.map((own) =>
    own.length === 0 ? nothing : weightedEvidence(own.map(({ of }) => ({ of, share: 1 / own.length }))),
  )
  const lessonOfAll =
    all > 0 ? weightedEvidence(mixtures.map((of, i) => ({ of, share: (shares[i] ?? 0) / all }))).lesson : 0
  const evidence = mixtures.map((of) => logEValue(of, lessonOfAll))
  const contributions = evidence.map((logE, i) => logE + Math.log((shares[i] ?? 0) / all))
  const proof = -Math.log(alpha)
  const proven = all > 0 && logSum(contributions) >= proof
  const largest = Math.max(...contributions)
  return metrics.map((_, i) => {
    const own = charges[i] ?? []
    const contribution = contributions[i] ?? Number.NEGATIVE_INFINITY
    const convicted = proven && (contribution >= proof || contribution === largest)
    return { evidence: evidence[i] ?? 0, guilty: convicted ? strongestOf(own) : undefined }
  })
}

const nothing = evidenceWithoutPractice(0)

type Weighed = { readonly charge: Charge; readonly of: Evidence }

function chargesOf({ comparison, targets }: MetricSummary): readonly Weighed[] {
  const charges: Weighed[] = []
  if (comparison !== undefined) charges.push({ charge: "comparison", of: comparison })
  if (targets.evidence !== undefined)
    charges.push({ charge: "target", of: evidenceWithoutPractice(targets.evidence) })
  return charges
}

const strongestOf = (charges: readonly Weighed[]): Charge | undefined =>
  charges.reduce<Weighed | undefined>((a, b) => (a && logEValue(a.of) >= logEValue(b.of) ? a : b), undefined)
    ?.charge
