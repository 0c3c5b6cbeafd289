import { actionFor, restricts } from "../../core/decision/decide-action.ts"
import type { Measurement, Observation } from "../../core/model/measurement.ts"
import type { Policy, RuleAction } from "../../core/model/policy.ts"
import type { Duration } from "../../core/model/time.ts"
import type { Basis } from "../analysis/comparison.ts"
import { type ComparisonLine, hasIntervals } from "../analysis/comparison-export.ts"
import { evaluationsOf, headerOf } from "../analysis/reevaluate.ts"

/** How a recorded comparison ends under a policy. */
export type Ending = {
  /** `over`: the measurements end before a decision. */
  readonly action: RuleAction | "over"
  readonly because: string
  readonly after: Duration
  /** Requests of the canary that failed beyond the baseline's share. */
  readonly harmed: number
}

export type Replayed = {
  /** `papi#7 shifting`. */
  readonly case: string
  readonly before: Ending
  readonly then: Ending
  /** Metrics of the new policy that were not measured at that time. */
  readonly unmeasured: readonly string[]
}

/** The end of a comparison under its own policy and under a new one; undefined where nothing was measured. */
export function replay(
  lines: readonly ComparisonLine[],
  region: string,
  policy: Policy,
): Replayed | undefined {
  const header = headerOf(lines)
  if (!header || !hasIntervals(lines)) return undefined
  const { basis, decisions } = header
  const measured = new Set(basis.metrics.map(({ name }) => name))
  const compare = policy.regions.find(({ name }) => name === region)?.compare
  const next: Basis = {
    ...basis,
    metrics: policy.metrics.filter(({ name }) => measured.has(name)),
    signals: basis.signals && policy.signals,
    minSamples: compare?.minSamples ?? basis.minSamples,
    ...(policy.judge && { judge: policy.judge }),
  }
  return {
    case: header.case,
    before: endingOf(lines, basis, decisions),
    then: endingOf(lines, next, policy.decisions),
    unmeasured: policy.metrics.flatMap(({ name }) => (measured.has(name) ? [] : [name])),
  }
}

/** Rollouts that end otherwise under the new policy, and its metrics that some of them did not measure. */
export const summaryOf = (all: readonly Replayed[]) => ({
  changed: all.filter(({ before, then }) => before.action !== then.action),
  unmeasured: new Set(all.flatMap((one) => one.unmeasured)),
})

const isStopped = ({ action }: Ending): boolean =>
  action === "restrict" || action === "halt" || action === "rollback"

const endings: Readonly<Record<Ending["action"], string>> = {
  advance: "advanced",
  extend: "left undecided",
  over: "left undecided",
  hold: "held",
  restrict: "restricted to its first users",
  halt: "halted",
  rollback: "rolled back",
}

/** How a rollout would have ended, and why, with the failed requests gained or lost. */
export function judgesOtherwise({ case: name, before, then }: Replayed): string {
  // A release that is no longer stopped is explained by the finding that stopped it.
  const { because, after } = isStopped(before) && !isStopped(then) ? before : then
  const harm = before.harmed - then.harmed
  const gained = harm === 0 ? "" : `; ${Math.abs(harm)} ${harm > 0 ? "fewer" : "more"} failed requests`
  return `${name} would be ${endings[then.action]} instead of ${endings[before.action]}: ${because} (after ${Math.round(after / 1_000)}s${gained})`
}

function endingOf(lines: readonly ComparisonLine[], basis: Basis, decisions: Policy["decisions"]): Ending {
  let began: number | undefined
  let harmed = 0
  let last: Ending | undefined
  for (const { interval, verdicts, sourceBroken } of evaluationsOf(lines, basis)) {
    began ??= interval.from
    harmed += harmIn(interval.measurements)
    const { action, because, rule } = actionFor(decisions, verdicts, { sourceBroken })
    last = {
      action: restricts(decisions, rule) ? "restrict" : action,
      because,
      after: interval.to - began,
      harmed: Math.round(harmed),
    }
    if (action === "halt" || action === "rollback") return last
  }
  if (last?.action === "advance" || last?.action === "hold") return last
  return {
    action: "over",
    because: "no decision before the measurements end",
    after: 0,
    harmed: 0,
    ...(last && { after: last.after, harmed: last.harmed }),
  }
}

const shareOf = (seen: Observation | undefined): { readonly total: number; readonly bad: number } =>
  seen?.kind === "proportion" ? seen : { total: 0, bad: 0 }

/** Failures of the canary beyond the baseline's share, by the first metric that counts requests. */
function harmIn(measurements: readonly Measurement[]): number {
  const counted = measurements.find(({ canary }) => canary?.kind === "proportion")
  const canary = shareOf(counted?.canary)
  const baseline = shareOf(counted?.control)
  return Math.max(0, canary.bad - (baseline.total === 0 ? 0 : (canary.total * baseline.bad) / baseline.total))
}
