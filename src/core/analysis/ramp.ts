import type { RampPolicy } from "../model/policy.ts"
import type { Verdict } from "../model/verdict.ts"
import type { Rollout, Step, Underway } from "../state/rollout.ts"
import { regionPolicy } from "../state/rollout.ts"

/** The weights of an adaptive ramp. The bound holds for all of them but the first and the last. */
export const ladder: readonly number[] = [0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1]

/**
 * The traffic share, at most one half, at which even the worst failures not yet excluded stay within the
 * budget: h/(R·U), the smallest over the metrics. 0 while no metric bounds them.
 */
export function allowedShare({ harm }: RampPolicy, verdicts: readonly Verdict[]): number {
  const shares = verdicts.flatMap(({ harm: bound }) =>
    bound ? [harm / Math.max(bound.perMinute * bound.upTo, Number.MIN_VALUE)] : [],
  )
  return shares.length === 0 ? 0 : Math.min(0.5, ...shares)
}

/** Whether the budget allows the next step; undefined where no budget decides. */
export type Budget = { readonly enough: boolean; readonly because: string }

/** Only for steps between the first weight and the last: a budget alone never allows all traffic. */
export function budgetFor(
  rollout: Rollout,
  active: Underway,
  verdicts: readonly Verdict[],
  isIncomplete: boolean,
): Budget | undefined {
  const { ramp } = regionPolicy(rollout)
  if (!ramp || active.name !== "shifting" || active.reachedAt === undefined) return undefined
  const next: Step | undefined = rollout.schedule[active.step + 1]
  if (!next || next === rollout.schedule.at(-1)) return undefined
  if (isIncomplete) return { enough: false, because: "the instances' logs or resources are missing" }
  const share = allowedShare(ramp, verdicts)
  const isConclusive = verdicts.some(({ kind }) => kind === "worse" || kind === "nodata")
  const enough = !isConclusive && share >= next.weight
  const budget = `${ramp.harm} extra failures per minute`
  return {
    enough,
    because: enough
      ? `${percent(next.weight)} of traffic risks at most ${budget}`
      : `the budget of ${budget} allows ${percent(share)} of traffic so far, not ${percent(next.weight)}`,
  }
}

/** The promise of a ramp, as long as it lasts. */
export const boundInWords = ({ harm }: RampPolicy): string =>
  `with 95% probability, a release with a steadily higher error rate causes at most ${harm} extra failures per minute ` +
  "before it reaches 100% of traffic (or its failures at 1% of traffic, if those are more)"

const percent = (share: number): string => `${Number((share * 100).toPrecision(2))}%`
