import { formatMilliseconds, formatNumber, formatPercent, quantileName } from "../model/format-numbers.ts"
import type { MetricPolicy } from "../model/policy.ts"
import { logSum } from "./bets.ts"
import type { Counts } from "./interval-counts.ts"
import type { JudgeOptions, Pace } from "./options.ts"
import type { Bound, TargetEvidence } from "./target-evidence.ts"
import { addTargetEvidence, isTargetBroken, isTargetKept, openTargetEvidence } from "./target-evidence.ts"

/** An absolute target of a metric, in the metric's own unit. */
export type Target = {
  readonly side: "max" | "min"
  readonly value: number
  /** True for a limit that applies without being in the policy. */
  readonly implied: boolean
}

/** The limit for failures where there is neither a baseline nor a target. */
const impliedErrors = 0.5

/** The targets for the canary. A lower bound on a latency is ignored, because no user needs one. */
export function targetsOf(policy: MetricPolicy, solo: boolean): readonly Target[] {
  const targets: Target[] = []
  if (policy.max !== undefined) targets.push({ side: "max", value: policy.max, implied: false })
  if (policy.min !== undefined && policy.kind !== "latency-quantile") {
    targets.push({ side: "min", value: policy.min, implied: false })
  }
  if (solo && targets.length === 0 && policy.kind === "error-proportion" && policy.worse === "up") {
    targets.push({ side: "max", value: impliedErrors, implied: true })
  }
  return targets
}

/** The target as a limit on what is counted of its metric. */
function boundOf({ kind, quantile = 0.5 }: MetricPolicy, { side, value }: Target): Bound {
  switch (kind) {
    case "events":
      return { of: "events", limit: value / 60, bad: side === "max" ? "above" : "below" }
    case "error-proportion":
      return { of: "samples", limit: side === "max" ? value : 1 - value, bad: "above" }
    // "p95 at most 500ms" means that at most 5% of the requests take longer.
    case "latency-quantile":
      return { of: "samples", limit: 1 - quantile, bad: "above" }
    // One sample per interval, because readings of a level are not independent. A gauge that keeps its target
    // exceeds it in at most every second interval, whatever came before.
    default:
      return { of: "samples", limit: 0.5, bad: "above" }
  }
}

/** The evidence on each target of a metric, before the first interval. */
export const openGuards = (policy: MetricPolicy, { solo }: JudgeOptions): readonly TargetEvidence[] =>
  targetsOf(policy, solo).map(() => openTargetEvidence)

/** Adds one interval to the evidence on each target; `countsOf` counts what a side has beyond it. */
export function foldGuards<Side>(
  past: readonly TargetEvidence[],
  policy: MetricPolicy,
  { solo }: JudgeOptions,
  { canary, control: baseline }: { readonly canary: Side; readonly control: Side },
  phi: number,
  pace: Pace,
  countsOf: (side: Side, target: Target) => Counts,
): readonly TargetEvidence[] {
  return targetsOf(policy, solo).map((target, i) => {
    const against = solo ? "none" : countsOf(baseline, target)
    const guard = past[i] ?? openTargetEvidence
    return addTargetEvidence(guard, boundOf(policy, target), countsOf(canary, target), against, phi, pace)
  })
}

/** The combined state of all targets of one metric. */
export type TargetSummary = {
  /** Log e-value that a target is broken; undefined when there is none. */
  readonly evidence: number | undefined
  readonly kept: boolean
  readonly canaryBreaks: boolean
  readonly baselineBreaks: boolean
  /** For instance `the target is at most 5%`; empty without a target. */
  readonly words: string
}

export function summariseTargets(
  policy: MetricPolicy,
  guards: readonly TargetEvidence[],
  { solo, promotionAlpha }: JudgeOptions,
): TargetSummary {
  const watched = targetsOf(policy, solo).map((target, i) => ({
    target,
    bound: boundOf(policy, target),
    guard: guards[i] ?? openTargetEvidence,
  }))
  const baselineViolates = (w: (typeof watched)[number]) =>
    isTargetBroken(w.guard.canary, w.bound) && isTargetBroken(w.guard.control, w.bound)
  // A target that the baseline breaks as well is no evidence against the canary.
  const evidence = watched.map((w) => {
    const wealth = w.guard.broken.log
    return baselineViolates(w) ? Math.min(0, wealth) : wealth
  })
  return {
    evidence: watched.length > 0 ? logSum(evidence) - Math.log(watched.length) : undefined,
    kept: watched.length > 0 && watched.every((w) => isTargetKept(w.guard, promotionAlpha)),
    canaryBreaks: watched.some((w) => isTargetBroken(w.guard.canary, w.bound)),
    baselineBreaks: watched.some(baselineViolates),
    words: watched.map((w) => inWords(policy, w.target)).join(" and "),
  }
}

function inWords(policy: MetricPolicy, { side, value, implied }: Target): string {
  if (implied) return `no release may fail more than ${formatPercent(value)} of its requests`
  return `the target is at ${side === "max" ? "most" : "least"} ${formatQuantity(policy, value)}`
}

/** A value of this metric with its unit. */
export function formatQuantity(policy: MetricPolicy, value: number): string {
  switch (policy.kind) {
    case "error-proportion":
      return formatPercent(value)
    case "latency-quantile":
      return `${formatMilliseconds(value)} at ${quantileName(policy.quantile ?? 0.5)}`
    case "events":
      return `${formatNumber(value)} per min`
    case "answers":
      return formatNumber(value)
    case "gauge":
      return gaugeUnit(policy) === "MB" ? `${formatNumber(value)} MB` : formatNumber(value)
  }
}

/** Memory, recognised by the metric's name, is shown in MB; every other level is a bare number. */
export const gaugeUnit = (policy: MetricPolicy): "MB" | "1" =>
  /(^|[^a-z])(memory|mem|rss|heap|mb)([^a-z]|$)/i.test(policy.name) ? "MB" : "1"
