import { formatQuantity } from "../../core/judge/targets.ts"
import { formatCount } from "../../core/model/format-numbers.ts"
import { shortCommit } from "../../core/model/ids.ts"
import type { Observation } from "../../core/model/measurement.ts"
import type { MetricPolicy } from "../../core/model/policy.ts"
import type { Duration } from "../../core/model/time.ts"
import type { MetricReading } from "../../engine/analysis/metrics-check.ts"
import type { MetricsCheckView } from "../contract/views.ts"
import { numberOf } from "./series.ts"

export function metricsCheckView(
  app: string,
  commit: string | undefined,
  readings: readonly MetricReading[],
): MetricsCheckView {
  return {
    app,
    ...(commit === undefined ? {} : { commit: shortCommit(commit) }),
    ok: readings.every(({ found }) => found.kind !== "unreadable"),
    metrics: readings.map(entryOf),
  }
}

function entryOf({ metric, region, release, instances, found }: MetricReading) {
  const entry = {
    metric: metric.name,
    region,
    source: metric.source.type,
    ...(release === undefined ? {} : { release: shortCommit(release) }),
    instances,
    state: found.kind,
  }
  switch (found.kind) {
    case "read": {
      const number = numberOf(metric, [found.seen])
      return {
        ...entry,
        value: written(metric, found.seen, number, found.over),
        ...(number === undefined ? {} : { number }),
        ...(found.note === undefined ? {} : { because: found.note }),
      }
    }
    case "unreadable":
      return { ...entry, because: found.because, remedy: found.remedy }
    case "not-asked":
      return { ...entry, because: found.because }
  }
}

/** `2.1% of 1,204 in 5s`, `41ms at p95 of 210 in 5s`, `3 in 5s`, `142 MB`. */
function written(
  metric: MetricPolicy,
  seen: Observation,
  number: number | undefined,
  over: Duration | undefined,
): string {
  const when = over === undefined ? "so far" : `in ${Math.max(1, Math.round(over / 1_000))}s`
  switch (seen.kind) {
    case "events":
      return `${formatCount(seen.events)} ${when}`
    case "gauge":
      return formatQuantity(metric, number ?? 0)
    case "answers":
      return `${formatCount(seen.compared)} compared`
    case "proportion":
      return number === undefined
        ? `none counted ${when}`
        : `${formatQuantity(metric, number)} of ${formatCount(seen.total)} ${when}`
    case "histogram": {
      const total = seen.buckets.reduce((sum, [, count]) => sum + count, 0)
      return number === undefined
        ? `none counted ${when}`
        : `${formatQuantity(metric, number)} of ${formatCount(total)} ${when}`
    }
  }
}
