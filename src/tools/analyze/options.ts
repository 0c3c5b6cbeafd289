import { readFileSync } from "node:fs"
import { check } from "../../api/check.ts"
import { Settings } from "../../api/contract/commands/external.ts"
import { readAnalysisMetrics } from "../../config/analysis-metrics.ts"
import { printProblems } from "../../config/problem.ts"
import { selectorsProblem } from "../../core/external/selectors.ts"
import { settingsProblem } from "../../core/external/settings.ts"
import { durationOf, durationPattern } from "../../core/model/durations.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { AnalysisSettings, AnalysisSpec, OwnMetric, Selectors } from "../../core/state/external.ts"
import { errorText } from "../../lib/error-text.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { toleranceOf } from "../simulate/simulate.ts"

type SettingsOptions = { readonly server?: string; readonly json?: boolean } & Partial<
  Pick<AnalysisSettings, "preset" | "key" | "tenant">
> &
  Readonly<Record<"interval" | "delay" | "warmup" | "tolerateErrors" | "tolerateLatency", string>> &
  Readonly<Partial<Record<"prometheus" | "for" | "file", string>>>

export type AnalyzeOptions = SettingsOptions &
  Partial<Selectors> &
  Readonly<Partial<Record<"from" | "to" | "app" | "release", string>>>
export type ProtectOptions = SettingsOptions & {
  readonly mode: string
  readonly rollbackHook?: string
  readonly notify?: readonly string[]
}

export function settingsOf(
  options: SettingsOptions,
  windowMs: Duration = duration("--for", options.for ?? "5m"),
): AnalysisSettings {
  const { prometheus: url, preset, key, tenant } = options
  if (!url) invalid("--prometheus is required, for example: --prometheus http://prometheus:9090")
  if (options.tolerateErrors.includes("s"))
    invalid(`--tolerate-errors ${options.tolerateErrors} has a unit of time; use % or pp`)
  if (options.tolerateLatency.includes("pp"))
    invalid(`--tolerate-latency ${options.tolerateLatency} has the unit pp; use %, ms or s`)
  const settings = {
    url,
    ...(preset && { preset }),
    ...(key && { key }),
    ...(tenant && { tenant }),
    windowMs,
    intervalMs: duration("--interval", options.interval),
    delayMs: duration("--delay", options.delay),
    warmupMs: duration("--warmup", options.warmup),
    errors: toleranceOf("--tolerate-errors", options.tolerateErrors),
    latency: toleranceOf("--tolerate-latency", options.tolerateLatency),
    ...(options.file !== undefined && { metrics: metricsIn(options.file) }),
  }
  const problem = settingsProblem(settings)
  if (problem) invalid(problem)
  try {
    return check(Settings, settings)
  } catch (error) {
    invalid(errorText(error))
  }
}

function metricsIn(file: string): readonly OwnMetric[] {
  let text: string
  try {
    text = readFileSync(file, "utf8")
  } catch (error) {
    invalid(`--file ${file} cannot be read: ${errorText(error)}`)
  }
  const read = readAnalysisMetrics(text, file)
  return "problems" in read ? invalid(printProblems(read.problems, text)) : read.metrics
}

export const missingSelectors =
  "--canary and --baseline are required, for example: --canary 2.0 --baseline 1.0"

export function selectorsOf({ canary, baseline }: AnalyzeOptions): Selectors {
  if (canary === undefined || baseline === undefined) invalid(missingSelectors)
  const problem = selectorsProblem({ canary, baseline })
  return problem ? invalid(problem) : { canary, baseline }
}

/** The settings and the start of an analysis without a server. */
export function periodOf(options: AnalyzeOptions, now: Instant): Omit<AnalysisSpec, keyof Selectors> {
  if (options.server ?? options.release)
    invalid("--server and --release apply to an analysis on a server; add --app NAME")
  const start = options.from === undefined ? now : pastTime("--from", options.from, now)
  const from = start + duration("--warmup", options.warmup)
  const length = options.to === undefined ? undefined : pastTime("--to", options.to, now) - from
  if (length !== undefined && length <= 0) invalid(`--to ${options.to} requires an earlier --from`)
  return { ...settingsOf(options, length), from }
}

const duration = (flag: string, text: string): Duration =>
  text === "0" || new RegExp(durationPattern).test(text)
    ? durationOf(text)
    : invalid(`${flag} "${text}" is not a duration such as 30s or 5m`)

function pastTime(flag: string, text: string, now: Instant): Instant {
  const at = /^\d{4}-\d\d-\d\dT.*(Z|[+-]\d\d:\d\d)$/.test(text) ? Date.parse(text) : Number.NaN
  return at <= now
    ? at
    : invalid(`${flag} "${text}" is not a past time with a time zone, such as 2026-12-01T14:30Z`)
}

function invalid(message: string): never {
  throw new Stop(exit.usage, message)
}
