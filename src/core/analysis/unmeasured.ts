import type { MetricPolicy } from "../model/policy.ts"
import type { Verdict } from "../model/verdict.ts"
import type { Application } from "../state/application.ts"
import type { Rollout, Underway } from "../state/rollout.ts"
import { baselineRegion } from "./baseline.ts"

/** The probability below which all samples falling on one side is not attributed to chance. */
const chance = 1 / 20_000

/** The requests from which a side counts as having traffic, so that missing data is a fault. */
const enoughRequests = 10

/**
 * Turns an inconclusive verdict into "no data" when an external source reports only one side although the
 * other side has traffic. A side without traffic has nothing to measure, so its verdict is unchanged.
 */
export function markUnmeasured(
  app: Application,
  rollout: Rollout,
  active: Underway,
  verdicts: readonly Verdict[],
): readonly Verdict[] {
  if (active.name !== "shifting" && active.name !== "mirroring") return verdicts
  const metricOf = ({ metric }: Verdict) => rollout.policy.metrics.find(({ name }) => name === metric)
  const traffic = verdicts.find((verdict) => countsRequests(metricOf(verdict)))
  const weight = active.name === "shifting" ? (rollout.schedule[active.step]?.weight ?? 1) : 0.5
  const added = addedMetrics(app, rollout)
  const other = active.name === "shifting" ? baselineRegion(app, rollout) : undefined
  return verdicts.map((verdict) => {
    const { kind, canary, control: baseline } = verdict
    const metric = metricOf(verdict)
    const present = canary ?? baseline
    if (kind !== "unsure" || !present || (canary && baseline) || verdict.pending) return verdict
    if (other && verdict === traffic && (canary?.samples ?? 0) >= enoughRequests)
      return {
        ...verdict,
        kind: "nodata",
        because: `baseline region ${other.name} has no traffic; check compare.to`,
      }
    if (
      !metric ||
      ["router", "agent", "visitors"].includes(metric.source.type) ||
      added.includes(metric.name)
    )
      return verdict
    const requests = traffic ? (traffic[canary ? "control" : "canary"]?.samples ?? 0) : undefined
    const isLopsided = (canary ? weight : 1 - weight) ** present.samples < chance
    const lacksSeries = metric.kind === "events" && (requests ?? 0) >= enoughRequests
    if (!lacksSeries && !(isLopsided && requests !== 0)) return verdict
    const because = `the source returned no data for the ${canary ? "baseline" : "canary"}; ${verdict.because}`
    return { ...verdict, kind: "nodata", because }
  })
}

const countsRequests = (metric: MetricPolicy | undefined): boolean =>
  metric?.kind === "error-proportion" && metric.source.type === "router"

/** The names of the metrics that the previous release did not have. */
export function addedMetrics(app: Application, { from, policy }: Rollout): readonly string[] {
  const before = from === undefined ? undefined : app.rollouts[from]?.policy.metrics
  if (!before) return []
  return policy.metrics.map(({ name }) => name).filter((name) => !before.some((old) => old.name === name))
}

/** Lists the metrics without a result, such as `inconclusive: error_rate; no data: orders`; empty if none. */
export function describeGaps(verdicts: readonly Verdict[], expected: readonly string[] = []): string {
  const named = (wanted: Verdict["kind"]) =>
    verdicts.flatMap(({ kind, metric }) => (kind === wanted ? metric : []))
  const absent = expected.filter((name) => !verdicts.some(({ metric }) => metric === name))
  return Object.entries({
    inconclusive: named("unsure"),
    "no data": named("nodata"),
    "not evaluated": absent,
  })
    .flatMap(([label, names]) => (names.length > 0 ? `${label}: ${names.join(", ")}` : []))
    .join("; ")
}
