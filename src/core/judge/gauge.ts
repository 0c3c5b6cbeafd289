import { formatCount, formatNumber } from "../model/format-numbers.ts"
import type { MetricPolicy } from "../model/policy.ts"
import type { MetricSummary, Promotion } from "./metric-summary.ts"
import { nothingToCompare, promotionByTargets } from "./metric-summary.ts"
import type { ObservedInterval } from "./observed-interval.ts"
import type { JudgeOptions, Pace } from "./options.ts"
import { readGauge } from "./readings.ts"
import type { Shift } from "./shift.ts"
import { foldShift, isShiftExcluded, logShift, openShift, partsOf } from "./shift.ts"
import type { TargetEvidence } from "./target-evidence.ts"
import type { Target, TargetSummary } from "./targets.ts"
import { foldGuards, formatQuantity, gaugeUnit, openGuards, summariseTargets } from "./targets.ts"
import { evidenceWithoutPractice } from "./warm-up-learning.ts"

/** The samples of a level, as number and sum, with the guards of its targets. */
export type GaugeState = {
  readonly kind: "gauge"
  readonly canary: Level
  readonly control: Level
  readonly shift: Shift
  readonly guards: readonly TargetEvidence[]
}

type Level = { readonly samples: number; readonly sum: number }

export function openGauge(policy: MetricPolicy, options: JudgeOptions): GaugeState {
  const none = { samples: 0, sum: 0 }
  return {
    kind: "gauge",
    canary: none,
    control: none,
    shift: openShift,
    guards: openGuards(policy, options),
  }
}

export function foldGauge(
  past: GaugeState,
  policy: MetricPolicy,
  options: JudgeOptions,
  pace: Pace,
  seen: ObservedInterval,
): GaugeState {
  const canary = readGauge(seen.canary) ?? []
  const baseline = (options.solo ? undefined : readGauge(seen.control)) ?? []
  const shift = foldShift(
    past.shift,
    policy,
    options,
    seen.phase === "warming" ? undefined : { canary, control: baseline },
    pace,
  )
  if (seen.phase === "warming") return { ...past, control: addLevel(past.control, baseline), shift }
  return {
    kind: "gauge",
    shift,
    canary: addLevel(past.canary, canary),
    control: addLevel(past.control, baseline),
    guards: foldGuards(
      past.guards,
      policy,
      options,
      { canary, control: baseline },
      1,
      pace,
      (values, target) => ({
        n: values.length > 0 ? 1 : 0,
        k: isBeyond(values, target) ? 1 : 0,
      }),
    ),
  }
}

const total = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0)

const addLevel = (past: Level, values: readonly number[]): Level => ({
  samples: past.samples + values.length,
  sum: past.sum + total(values),
})

function isBeyond(values: readonly number[], { side, value }: Target): boolean {
  if (values.length === 0) return false
  const mean = total(values) / values.length
  return side === "max" ? mean > value : mean < value
}

export function summariseGauge(
  state: GaugeState,
  policy: MetricPolicy,
  options: JudgeOptions,
): MetricSummary {
  const targets = summariseTargets(policy, state.guards, options)
  const canary = summaryOf(state.canary)
  const baseline = summaryOf(state.control)
  return {
    unit: gaugeUnit(policy),
    canary,
    control: baseline,
    comparison: options.solo ? undefined : evidenceWithoutPractice(logShift(state.shift)),
    targets,
    numbers: [
      canary &&
        `${formatQuantity(policy, canary.value)} on average over ${formatCount(canary.samples)} samples`,
      baseline && `baseline ${formatQuantity(policy, baseline.value)}`,
    ]
      .filter((part) => part !== undefined)
      .join(", "),
    tolerated: baseline && describeTolerance(policy, partsOf(policy).tolerated),
    promotion: promotionOf(state, policy, options, targets),
  }
}

const summaryOf = ({ samples, sum }: Level) => (samples > 0 ? { value: sum / samples, samples } : undefined)

const describeTolerance = ({ worse }: MetricPolicy, part: number): string =>
  `${formatNumber(part * 100)}% ${worse === "up" ? "more" : "less"} is tolerated`

function promotionOf(
  { shift, control: baseline }: GaugeState,
  policy: MetricPolicy,
  options: JudgeOptions,
  targets: TargetSummary,
): Promotion {
  if (targets.evidence !== undefined || options.solo) return promotionByTargets(targets)
  if (baseline.samples === 0) return nothingToCompare
  const worse = `${formatNumber(partsOf(policy).excluded * 100)}% ${policy.worse === "up" ? "more" : "less"}`
  return isShiftExcluded(shift, options.promotionAlpha)
    ? { enough: true, because: `${worse} than the baseline is ruled out` }
    : { enough: false, because: `${worse} than the baseline is not yet ruled out` }
}
