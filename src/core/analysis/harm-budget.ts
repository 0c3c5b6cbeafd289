import { thresholds } from "../model/thresholds.ts"
import { type Rollout, regionPolicy } from "../state/rollout.ts"

const { harm } = thresholds

/**
 * The extra failures per minute that advancing without a proof of health may risk. The default is smaller for ending
 * a window early than for one that has run out.
 */
export function harmBudget(rollout: Rollout, requestsPerMinute: number, when: "early" | "at-end"): number {
  const { compare, ramp } = regionPolicy(rollout)
  const own = ramp ?? (compare?.undecided === "approve" ? undefined : compare?.undecided)
  if (own) return own.harm
  if (when === "early" || !compare) return Math.max(harm.perMinute, harm.early * requestsPerMinute)
  return Math.max(harm.perMinute, harm.atEnd * requestsPerMinute, harm.perWindow / (compare.for / 60_000))
}
