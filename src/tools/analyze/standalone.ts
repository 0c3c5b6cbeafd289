import { setTimeout as sleep } from "node:timers/promises"
import { conclude } from "../../core/external/conclude.ts"
import { intervalCount } from "../../core/external/settings.ts"
import type { AnalysisSpec } from "../../core/state/external.ts"
import { SelectorAnalysis } from "../../engine/analysis/selector-analysis.ts"
import { errorText } from "../../lib/error-text.ts"
import { NoData } from "../../ports/metrics.ts"
import type { RequestMetrics } from "../../ports/request-metrics.ts"
import { presetSource } from "../../providers/metrics/preset-source.ts"
import { type AnalyzeOptions, specOf } from "./options.ts"
import { note, type Result, reportProgress, reportResult } from "./report.ts"

const { signal } = new AbortController()
const lookbackMs = 300_000

/** Runs an analysis in this process, without a server. */
export async function analyze(options: AnalyzeOptions): Promise<void> {
  const key = process.env.IMMUNITY_METRICS_KEY ?? ""
  const spec = specOf({ ...options, ...(key && { key: "environment" }) }, Date.now())
  note(
    `Analyzing ${new Date(spec.from).toISOString()} to ${new Date(spec.from + spec.windowMs).toISOString()}`,
  )
  reportResult(
    options,
    await run(
      spec,
      presetSource(() => key),
    ),
  )
}

async function run(spec: AnalysisSpec, source: RequestMetrics): Promise<Result> {
  const { from } = spec
  const because = await sourceProblem(spec, source)
  if (because !== undefined) return { outcome: "no-data", because, from, intervals: 0, verdicts: [] }
  const analysis = new SelectorAnalysis(spec)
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

/** A new canary has until the end of the warm-up to be scraped. */
async function sourceProblem(spec: AnalysisSpec, source: RequestMetrics): Promise<string | undefined> {
  for (;;) {
    const now = Date.now()
    try {
      await source.check(
        spec,
        Math.min(now, spec.from) - lookbackMs,
        Math.min(now, spec.from + spec.windowMs),
        signal,
      )
      return undefined
    } catch (error) {
      if (!(error instanceof NoData) || now >= spec.from) return errorText(error)
      await sleep(Math.min(5_000, spec.from - now))
    }
  }
}
