import { check } from "../../api/check.ts"
import { Settings } from "../../api/contract/commands/external.ts"
import { selectorsProblem, settingsProblem } from "../../core/external/settings.ts"
import { durationOf, durationPattern } from "../../core/model/durations.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import type { AnalysisSettings, AnalysisSpec, Selectors } from "../../core/state/external.ts"
import { errorText } from "../../lib/error-text.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { toleranceOf } from "../simulate/simulate.ts"

type SettingsOptions = { readonly server?: string; readonly json?: boolean } & Partial<
  Pick<AnalysisSettings, "preset" | "key" | "tenant">
> &
  Readonly<Record<"for" | "interval" | "delay" | "warmup" | "tolerateErrors" | "tolerateLatency", string>> & {
    readonly prometheus?: string
  }

export type AnalyzeOptions = SettingsOptions &
  Selectors &
  Readonly<Partial<Record<"from" | "to" | "app" | "release", string>>>
export type ProtectOptions = SettingsOptions & {
  readonly mode: string
  readonly rollbackHook?: string
  readonly notify?: readonly string[]
}

export function settingsOf(
  options: SettingsOptions,
  windowMs: Duration = duration("--for", options.for),
): AnalysisSettings {
  const { prometheus: url, preset, key, tenant } = options
  if (!url || !preset)
    invalid(
      "--prometheus and --preset are required, for example: --prometheus http://prometheus:9090 --preset otel",
    )
  if (options.tolerateErrors.includes("s"))
    invalid(`--tolerate-errors ${options.tolerateErrors} has a unit of time; use % or pp`)
  if (options.tolerateLatency.includes("pp"))
    invalid(`--tolerate-latency ${options.tolerateLatency} has the unit pp; use %, ms or s`)
  const settings = {
    url,
    preset,
    ...(key && { key }),
    ...(tenant && { tenant }),
    windowMs,
    intervalMs: duration("--interval", options.interval),
    delayMs: duration("--delay", options.delay),
    warmupMs: duration("--warmup", options.warmup),
    errors: toleranceOf("--tolerate-errors", options.tolerateErrors),
    latency: toleranceOf("--tolerate-latency", options.tolerateLatency),
  }
  const problem = settingsProblem(settings)
  if (problem) invalid(problem)
  try {
    return check(Settings, settings)
  } catch (error) {
    invalid(errorText(error))
  }
}

export function specOf(options: AnalyzeOptions, now: Instant): AnalysisSpec {
  const problem = selectorsProblem(options)
  if (problem) invalid(problem)
  if (options.server ?? options.release)
    invalid("--server and --release apply to an analysis on a server; add --app NAME")
  const start = options.from === undefined ? now : pastTime("--from", options.from, now)
  const from = start + duration("--warmup", options.warmup)
  const length = options.to === undefined ? undefined : pastTime("--to", options.to, now) - from
  if (length !== undefined && length <= 0) invalid(`--to ${options.to} requires an earlier --from`)
  return { ...settingsOf(options, length), canary: options.canary, baseline: options.baseline, from }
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
