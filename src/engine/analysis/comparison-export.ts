import { earlierAttempts, judgedBy } from "../../core/analysis/measurements.ts"
import { lastWeight } from "../../core/instances/schedule.ts"
import type { DecisionTable } from "../../core/model/policy.ts"
import type { Application } from "../../core/state/application.ts"
import type { Rollout, Stage } from "../../core/state/rollout.ts"
import type { Evidence, Interval } from "../../ports/evidence.ts"
import { defaultPace } from "../dependencies.ts"
import { type Basis, startsIn } from "./comparison.ts"

/**
 * One line of a comparison as `immunity judge --stream` reads it. The order: settings, the baseline's
 * history, earlier attempts, intervals.
 */
export type ComparisonLine =
  | {
      readonly type: "comparison"
      /** For instance `papi#7 shifting`. */
      readonly case: string
      readonly basis: Basis
      readonly decisions: DecisionTable
    }
  | { readonly type: "control-before"; readonly intervals: readonly Interval[] }
  | { readonly type: "earlier-attempt"; readonly intervals: readonly Interval[] }
  | ({ readonly type: "interval" } & Interval)

/** Whether anything was measured; the header is always present. */
export const hasIntervals = (lines: readonly ComparisonLine[]): boolean =>
  lines.some(({ type }) => type === "interval")

/** Exports the measurements of a rollout in one stage; without any, only the settings. */
export async function exportComparison(
  evidence: Pick<Evidence, "intervals">,
  state: Application,
  rollout: Rollout,
  stage: Stage,
): Promise<readonly ComparisonLine[]> {
  const { app } = state
  const { from, number, policy } = rollout
  const compared = from !== undefined && (stage !== "baking" || lastWeight(rollout.schedule) < 1)
  const previous = from === undefined ? [] : await evidence.intervals(app, from)
  const before = stage === "shifting" ? previous.filter((known) => known.stage === "baking") : []
  const earlier = await Promise.all(
    (stage === "watching" ? [] : earlierAttempts(state, rollout)).map((attempt) =>
      evidence.intervals(app, attempt, stage),
    ),
  )
  const intervals = lastComparisonIn(await evidence.intervals(app, number, stage), rollout, stage)
  return [
    {
      type: "comparison",
      case: `${app}#${number} ${stage}`,
      basis: {
        ...judgedBy(state, rollout, stage),
        compared,
        answersWithin: defaultPace.call,
        previousStarts: startsIn(previous),
      },
      decisions: policy.decisions,
    },
    { type: "control-before", intervals: before },
    ...earlier.map((known) => ({ type: "earlier-attempt" as const, intervals: known })),
    ...intervals.map((interval) => ({ type: "interval" as const, ...interval })),
  ]
}

/** A resumed rollout is compared afresh. A stage that has measured nothing since then keeps its intervals. */
function lastComparisonIn(all: readonly Interval[], rollout: Rollout, stage: Stage): readonly Interval[] {
  const since = stage === "watching" ? rollout.recomparedAt : rollout.comparedSince
  const fresh = all.filter(({ from }) => since === undefined || from >= since)
  return fresh.length > 0 || stage === "watching" ? fresh : all
}
