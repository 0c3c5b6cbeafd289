import { noEffectRequired } from "../../../src/core/judge/kayenta/classify.ts"
import { judgeSeries, type KayentaMetric } from "../../../src/core/judge/kayenta/judge-series.ts"
import type { Obs, StreamMetric } from "../../../src/tools/judge-stream/contract.ts"
import type { MakePolicy } from "./policy.ts"
import { addUp, byMetricAndRole, histogramQuantile, histogramsOf, sum, total, valuesOf } from "./policy.ts"

const marginal = 75
const passing = 95

/**
 * NetflixACAJudge in its usual setup: one value per minute, role and metric; Mann-Whitney every `every`
 * seconds over all values; a score of 75 or less ends the rollout, the last one must reach 95.
 */
export function kayenta(every: number): MakePolicy {
  return (header) => {
    const values = new Map<string, number[]>()
    const metrics = header.metrics.flatMap(seriesOf)
    let minute: readonly Obs[] = []
    let next = every
    const closeMinute = () => {
      const by = byMetricAndRole(minute)
      for (const metric of header.metrics)
        for (const role of ["canary", "control"])
          for (const [series, value] of valuesPerMinute(metric, by.get(`${metric.name} ${role}`) ?? [])) {
            const key = `${series} ${role}`
            values.set(key, [...(values.get(key) ?? []), value])
          }
      minute = []
    }
    const seriesSoFar = (name: string) => ({
      canary: values.get(`${name} canary`) ?? [],
      control: values.get(`${name} control`) ?? [],
    })
    return {
      tick(t, end, added) {
        minute = [...minute, ...added]
        if (t % 60 === 0) closeMinute()
        if (t < next && !end) return "hold"
        next += every
        const now = judgeSeries(metrics, seriesSoFar).score.total
        if (now <= marginal) return "rollback"
        if (!end) return "hold"
        return now >= passing ? "promote" : "rollback"
      },
    }
  }
}

const seriesOf = ({ name, kind, critical, direction }: StreamMetric): readonly KayentaMetric[] =>
  (kind === "latency-histogram" ? [`${name}:p50`, `${name}:p99`] : [name]).map((series) => ({
    name: series,
    critical,
    direction: direction === "increase-is-bad" ? "increase" : "decrease",
    groups: ["all"],
    nanStrategy: "remove",
    mustHaveData: false,
    effect: noEffectRequired("meanRatio"),
  }))

function valuesPerMinute(
  metric: StreamMetric,
  mine: readonly Obs[],
): readonly (readonly [series: string, value: number])[] {
  const { name, kind } = metric
  const ratio = (k: number, n: number) => (n > 0 ? [[name, k / n] as const] : [])
  if (kind === "proportion") return ratio(total(mine, "errors"), total(mine, "total"))
  if (kind === "count") return ratio(total(mine, "events"), total(mine, "exposure"))
  if (kind === "gauge") return ratio(sum(valuesOf(mine)), valuesOf(mine).length)
  const counts = addUp(histogramsOf(mine))
  if (sum(counts) === 0) return []
  const at = (q: number) => histogramQuantile(q, metric.le ?? [], counts)
  return [
    [`${name}:p50`, at(0.5)],
    [`${name}:p99`, at(0.99)],
  ]
}
