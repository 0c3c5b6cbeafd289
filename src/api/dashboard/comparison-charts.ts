import type { Measurement } from "../../core/model/measurement.ts"
import type { Rollout, Stage } from "../../core/state/rollout.ts"
import { percent } from "../../core/status/text.ts"
import type { Interval } from "../../ports/evidence.ts"
import type { Chart } from "../contract/dashboard.ts"

export type Side = "canary" | "baseline"

/** A rollout's measurements, grouped into the points of its charts. */
export type Periods = Pick<Chart, "times" | "markers"> & {
  readonly measurements: readonly (readonly Measurement[])[]
}

const maxPoints = 48

export function periodsOf(
  { schedule, lastEvaluation, recomparedAt = 0 }: Rollout,
  all: readonly Interval[],
): Periods {
  // Mirrored and live requests are not comparable, and an experiment may be hours after the rollout.
  const partOf = (stage: Stage | undefined): Stage =>
    stage === undefined || stage === "baking" ? "shifting" : stage
  const intervals = all.filter(
    ({ stage, from }) =>
      partOf(stage) === partOf(lastEvaluation?.stage) && (stage !== "watching" || from >= recomparedAt),
  )
  const labels = intervals.map(({ stage, step, from }) => ({
    at: from,
    label: {
      rehearsing: "Rehearsal",
      mirroring: "Mirror",
      shifting: `${percent(schedule[step]?.weight ?? 1)} traffic`,
      baking: "Bake",
      watching: "Experiment",
    }[stage],
  }))
  return { ...pointsOf(intervals), markers: labels.filter(({ label }, i) => label !== labels[i - 1]?.label) }
}

export function pointsOf(intervals: readonly Interval[]): Omit<Periods, "markers"> {
  const size = Math.max(1, Math.ceil(intervals.length / maxPoints))
  const groups = [...Map.groupBy(intervals, (_, i) => Math.floor(i / size)).values()]
  return {
    times: groups.map((group) => group.at(-1)?.to ?? 0),
    measurements: groups.map((group) => group.flatMap(({ measurements }) => measurements)),
  }
}

/** Canary beside baseline; no chart if the canary has no values. */
export function comparisonChart(
  { times, markers, measurements }: Periods,
  chart: Pick<Chart, "title" | "unit" | "tolerated">,
  read: (measurements: readonly Measurement[], side: Side) => number | undefined,
): readonly Chart[] {
  const points = measurements
    .map((period, i) => ({
      at: times[i] ?? 0,
      canary: rounded(read(period, "canary")),
      baseline: rounded(read(period, "baseline")),
      isOutage: period.some(
        ({ metric, blind: noDataReason }) => metric === chart.title && noDataReason !== undefined,
      ),
    }))
    // Sources are polled at different rates, so an empty period is a gap only if its source failed.
    .filter(({ canary, isOutage }) => canary !== null || isOutage)
  if (points.every(({ canary }) => canary === null)) return []
  const lines = [
    { label: "Canary", values: points.map(({ canary }) => canary) },
    { label: "Baseline", values: points.map(({ baseline }) => baseline) },
  ]
  return [{ ...chart, times: points.map(({ at }) => at), markers, lines }]
}

export const rounded = (value: number | undefined): number | null =>
  value !== undefined && Number.isFinite(value) ? Number(value.toPrecision(4)) : null
