import { formatCount } from "../model/format-numbers.ts"
import type { Verdict } from "../model/verdict.ts"
import type { TargetSummary } from "./targets.ts"
import type { Evidence } from "./warm-up-learning.ts"

/** The state of one metric, before all metrics are judged together. */
export type MetricSummary = Pick<
  Verdict,
  "unit" | "canary" | "control" | "difference" | "limit" | "harm" | "exceeds"
> & {
  /** Evidence that the canary is worse than the baseline; undefined when they are not compared. */
  readonly comparison: Evidence | undefined
  readonly targets: TargetSummary
  /** For instance `8.1% of 123 requests failed, baseline 0.4% of 240`. */
  readonly numbers: string
  /** For instance `at most 0.6% is tolerated`; absent without a baseline. */
  readonly tolerated: string | undefined
  /** The deciding numbers, when those above do not show the difference. */
  readonly elsewhere?: string | undefined
  readonly promotion: Promotion
  /** A proof without statistics; it may stop a rollout alone. */
  readonly proven?: string | undefined
  readonly paths?: Verdict["paths"]
}

/** Whether enough is excluded for an ok, and a sentence about it. */
export type Promotion = { readonly enough: boolean; readonly because: string }

/** Without a comparison, only targets that are proven to be kept make a metric ok. */
export function promotionByTargets({ kept, words }: TargetSummary): Promotion {
  return kept
    ? { enough: true, because: `${words}, and a violation is ruled out` }
    : { enough: false, because: `${words}, and a violation is not yet ruled out` }
}

/** Why there are too few requests for an ok; undefined when there are enough. */
export function tooFewRequests(requests: number, minSamples: number): Promotion | undefined {
  if (requests >= minSamples) return undefined
  return {
    enough: false,
    because: `received ${formatCount(requests)} of the ${formatCount(minSamples)} requests needed`,
  }
}

export const nothingToCompare: Promotion = {
  enough: false,
  because: "there is no baseline data to compare with",
}
