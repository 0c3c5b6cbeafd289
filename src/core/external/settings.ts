import { formatDuration } from "../model/durations.ts"
import type { Duration } from "../model/time.ts"
import type { AnalysisSettings } from "../state/external.ts"
import { metricsOf } from "./metrics.ts"

export const intervalCount = ({ windowMs, intervalMs }: AnalysisSettings): number =>
  Math.floor(windowMs / intervalMs)

/** The judge limits the evidence of a single interval, so fewer than five could not prove a regression. */
export function settingsProblem(settings: AnalysisSettings): string | undefined {
  const { url, windowMs, intervalMs } = settings
  if (!/^https?:\/\/[^\s/@?#]+(\/[^\s?#]*)?$/.test(url))
    return "--prometheus must be an HTTP or HTTPS URL without credentials or a query, such as http://prometheus:9090"
  if (intervalMs < 1_000 || intervalMs > 300_000)
    return `--interval is ${intervalMs / 1_000}s; use a value from 1s to 5m`
  const names = [...metricsOf(settings).map(({ name }) => name), "endpoints"]
  const repeated = names.find((name, i) => names.indexOf(name) !== i)
  if (repeated !== undefined)
    return `the analysis already has a metric named ${repeated}; rename yours, and set the default tolerances with --tolerate-errors and --tolerate-latency`
  const count = intervalCount(settings)
  return count >= 5 && count <= 1_000
    ? undefined
    : `an analysis of ${windowMs / 1_000}s has ${count} intervals of ${intervalMs / 1_000}s, but needs 5 to 1,000; change its length or --interval`
}

/** The first sample only shows the baseline's latency, and a proof takes three more. */
const minSamples = 4

/** Why an analysis cannot reach a verdict if its samples are this far apart. */
export const spacingProblem = (settings: AnalysisSettings, spacing: Duration): string | undefined =>
  settings.windowMs < minSamples * spacing
    ? `samples arrive every ${formatDuration(spacing)}, so an analysis of ${formatDuration(settings.windowMs)} has too few; use --for ${((minSamples + 1) * spacing) / 1_000}s or more`
    : undefined

/** The length of an analysis, extended for rare samples. */
export const windowFor = ({ windowMs }: AnalysisSettings, spacing: Duration): Duration =>
  Math.max(windowMs, (minSamples + 1) * spacing)
