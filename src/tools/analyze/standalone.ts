import { setTimeout as sleep } from "node:timers/promises"
import { conclude } from "../../core/external/conclude.ts"
import { intervalCount, spacingProblem, windowFor } from "../../core/external/settings.ts"
import type { AnalysisSpec } from "../../core/state/external.ts"
import { lookbackMs, SelectorAnalysis } from "../../engine/analysis/selector-analysis.ts"
import { errorText } from "../../lib/error-text.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { NoData } from "../../ports/metrics.ts"
import { type ComparedSeries, NoCanary, type RequestMetrics } from "../../ports/request-metrics.ts"
import { presetSource } from "../../providers/metrics/presets/source.ts"
import { type AnalyzeOptions, missingSelectors, periodOf, selectorsOf } from "./options.ts"
import { note, type Result, reportProgress, reportResult } from "./report.ts"

const { signal } = new AbortController()
/** The default of Prometheus and of OpenTelemetry, for a baseline that has only one sample so far. */
const usualSpacingMs = 60_000

/** Runs an analysis in this process, without a server. */
export async function analyze(options: AnalyzeOptions): Promise<void> {
  const key = process.env.IMMUNITY_METRICS_KEY ?? ""
  const source = presetSource(() => key)
  const period = periodOf({ ...options, ...(key && { key: "environment" }) }, Date.now())
  if (options.canary === undefined || options.baseline === undefined) {
    const listing = await source.list(period, ...searchRange(period), signal).catch(errorText)
    throw new Stop(exit.usage, `${missingSelectors}\n${listing}`)
  }
  const hasFixedLength = options.for !== undefined || options.to !== undefined
  reportResult(options, await run({ ...period, ...selectorsOf(options) }, source, hasFixedLength))
}

async function run(given: AnalysisSpec, source: RequestMetrics, hasFixedLength: boolean): Promise<Result> {
  const { from } = given
  const noData = (because: string): Result => ({
    outcome: "no-data",
    because,
    from,
    intervals: 0,
    verdicts: [],
  })
  const series = await findSeries(given, source).catch(errorText)
  if (typeof series === "string") return noData(series)
  const spec = hasFixedLength ? given : { ...given, windowMs: windowFor(given, series.spacing) }
  note(`Comparing ${series.description}`)
  note(`Analyzing ${new Date(from).toISOString()} to ${new Date(from + spec.windowMs).toISOString()}`)
  const problem = spacingProblem(spec, series.spacing)
  if (problem) return noData(problem)
  const analysis = new SelectorAnalysis(spec, series)
  for (;;) {
    await sleep(Math.max(0, analysis.dueAt - Date.now()))
    analysis.add(await analysis.read(source, signal))
    const progress = analysis.progress()
    reportProgress(progress, intervalCount(spec))
    const conclusion = conclude(spec, progress)
    // The selectors are known to match, so a range may begin before the canary did.
    const isEarly = conclusion?.outcome === "no-data" && progress.intervals < intervalCount(spec)
    if (conclusion && !isEarly) return { ...conclusion, from, ...progress }
  }
}

function searchRange({ from, windowMs }: Pick<AnalysisSpec, "from" | "windowMs">): readonly [number, number] {
  const now = Date.now()
  return [Math.min(now, from) - lookbackMs, Math.min(now, from + windowMs)]
}

/** A new canary has until the end of the warm-up, and one more sample, to appear. */
async function findSeries(spec: AnalysisSpec, source: RequestMetrics): Promise<ComparedSeries> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await source.find(spec, ...searchRange(spec), signal)
    } catch (error) {
      const deadline =
        spec.from + (error instanceof NoCanary ? (error.spacing || usualSpacingMs) + spec.delayMs : 0)
      const remaining = deadline - Date.now()
      if (!(error instanceof NoData) || remaining <= 0) throw error
      if (attempt === 0) note(`Waiting up to ${Math.ceil(remaining / 1_000)}s for samples of both versions.`)
      await sleep(Math.min(5_000, remaining))
    }
  }
}
