import { formatPercent } from "../model/format-numbers.ts"
import type { Copies } from "../model/measurement.ts"
import type { MetricPolicy } from "../model/policy.ts"
import { missingCopies } from "./copies.ts"
import type { Differences, Learned, Sides } from "./instance-differences.ts"
import { areInstancesKnown, learnedFrom } from "./instance-differences.ts"
import type { Widened } from "./margins.ts"
import type { MetricSummary } from "./metric-summary.ts"
import type { JudgeOptions } from "./options.ts"
import type { Statistic } from "./statistic.ts"
import { chanceDifferenceOf, isAutocorrelated, overdispersionOf } from "./statistic.ts"
import type { Split } from "./traffic-split.ts"
import { mismatchOf } from "./traffic-split.ts"
import { capAtInitialWealth } from "./warm-up-learning.ts"

/** The data behind a metric's comparison, besides its evidence. */
export type Basis = {
  readonly policy: MetricPolicy
  readonly statistic: Statistic
  readonly spread: Differences
  /** Instances per side in the last interval, for which the learned margin is computed. */
  readonly sizes: Sides
  readonly split: Split
  readonly copies: Copies
}

/** How differences between instances are measured for this metric. */
export const kindOf = ({ kind }: MetricPolicy): "share" | "level" =>
  kind === "error-proportion" ? "share" : "level"

/**
 * The part of alpha for a sound canary whose instances happen to be outliers. The bets come on top, but in
 * measurements they use only a fraction of alpha.
 */
const partForInstances = 0.25

/** How far two sound sides may differ, learned from the baseline's instances. */
export function learnedOf(
  { alpha }: JudgeOptions,
  { spread, policy, statistic, sizes }: Pick<Basis, "spread" | "policy" | "statistic" | "sizes">,
): Learned | undefined {
  // Most sources do not separate instances.
  if (spread.length < 2 && !areInstancesKnown(sizes)) return undefined
  return learnedFrom(spread, kindOf(policy), overdispersionOf(statistic), sizes, alpha * partForInstances)
}

/** The policy with the margin for one instance a side, where no difference can be learned. */
export const withMarginForOneInstance = (policy: MetricPolicy, alpha: number): MetricPolicy =>
  withLearnedMargin(
    policy,
    learnedFrom([], kindOf(policy), 1, { canary: 1, control: 1 }, alpha * partForInstances),
  )

/** The learned ratio at which even a doubling may be chance. */
const tooFarApart = 1

/** Only observed differences may hide a doubling; priors never do. */
const ratioOf = ({ ratio, unseen }: Learned): number =>
  ratio > tooFarApart && ratio <= unseen() ? tooFarApart : ratio

/**
 * The policy with the learned margin, if that is wider. A margin from priors alone applies only to flagging
 * regressions, so it never makes a metric ok.
 */
export function withLearnedMargin(policy: MetricPolicy, learned: Learned | undefined): Widened {
  const ratio = learned ? ratioOf(learned) : 0
  if (!learned || ratio <= policy.tolerateRatio) return policy
  const nothingLearned = learned.instances < 2
  return {
    ...policy,
    tolerateRatio: ratio,
    ...(nothingLearned ? { excludeRatio: policy.tolerateRatio } : {}),
  }
}

/** Why a comparison is unreliable, so that the metric cannot be ok. */
export type Doubt = {
  readonly kind: "unsure" | "nodata"
  readonly because: string
  /** Whether the comparison may still prove the canary worse. */
  readonly convicts: boolean
}

/** Undefined as long as nothing contradicts the assumptions of the comparison. */
export function doubtOf(
  { split, statistic, copies, policy }: Basis,
  learned: Learned | undefined,
): Doubt | undefined {
  const mismatch = mismatchOf(split)
  // A router may send fewer requests to a failing canary, so it can still be flagged.
  if (mismatch) return { kind: "nodata", because: mismatch.because, convicts: mismatch.starved }
  const missing = missingCopies(copies)
  // The remaining mirrored requests favour the candidate, so if even they are worse, it is worse.
  if (missing !== undefined) return { kind: "nodata", because: missing, convicts: true }
  if (learned && ratioOf(learned) > tooFarApart) {
    const because =
      `the ${learned.instances} baseline instances differ from each other (typically by ${formatPercent(learned.typical)}): ` +
      "even a doubling could be noise"
    return { kind: "unsure", because, convicts: false }
  }
  if (isAutocorrelated(statistic)) {
    const because = "the metric changes so slowly that a comparison would take hours"
    return { kind: "unsure", because, convicts: false }
  }
  const chance = chanceDifferenceOf(statistic, withLearnedMargin(policy, learned))
  if (chance) {
    const because =
      `random variation between identical releases is about ${formatPercent(chance.apart)} so far, ` +
      `which is too close to the tolerance of ${formatPercent(chance.tolerated)}`
    return { kind: "unsure", because, convicts: false }
  }
  return undefined
}

/** Keeps the weight of the comparison, because otherwise the data would decide the other metrics' weights. */
export const withoutComparison = (summary: MetricSummary): MetricSummary =>
  summary.comparison === undefined
    ? summary
    : { ...summary, comparison: capAtInitialWealth(summary.comparison) }

const oneAlone = "normal variation cannot be estimated from one baseline instance"

/** A learned margin that adds less than this share of the tolerance is not mentioned. */
const minReported = 0.1

/** Explains a margin that does not come from the policy. */
export function explainMargin(
  summary: MetricSummary,
  { tolerateRatio }: MetricPolicy,
  learned: Learned | undefined,
): MetricSummary {
  if (!learned || summary.tolerated === undefined) return summary
  // For a baseline near 0 a wider ratio adds next to nothing.
  const added = (summary.control?.value ?? 0) * (ratioOf(learned) - tolerateRatio)
  if (added <= minReported * (summary.limit ?? 0)) return summary
  if (learned.instances < 2) {
    const because = `${summary.promotion.because}; ${oneAlone}`
    return {
      ...summary,
      tolerated: `${summary.tolerated}, because ${oneAlone}`,
      promotion: summary.promotion.enough ? summary.promotion : { enough: false, because },
    }
  }
  const tolerated = `${summary.tolerated}, because the ${learned.instances} baseline instances differ by ${formatPercent(learned.typical)}`
  return { ...summary, tolerated }
}
