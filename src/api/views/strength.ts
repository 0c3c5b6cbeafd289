import { nextKillAt, policyFor } from "../../core/drills/planned-failures.ts"
import { formatDuration } from "../../core/model/durations.ts"
import type { Application, Region } from "../../core/state/application.ts"
import { missedRecovery } from "../../core/status/idle.ts"
import type { StrengthView } from "../contract/views.ts"

/** Results of a region's planned failures; undefined where none are planned and none happened. */
export function strengthView(app: Application, region: Region): StrengthView | undefined {
  const failures = region.failures ?? []
  const nextAt = nextKillAt(app, region)
  const [last] = failures
  if (!last && !policyFor(app, region)) return undefined
  const attention = missedRecovery(app, region)
  return {
    sentence: attention ?? sentenceOf(region),
    attention,
    nextAt: nextAt === undefined ? undefined : Math.round(nextAt),
    failures: failures.map(({ at, kind, instance, end }) => ({
      at,
      kind,
      instance,
      ...(end?.full ? { tookMs: end.at - at } : {}),
    })),
  }
}

function sentenceOf(region: Region): string {
  const failures = region.failures ?? []
  const [last] = failures
  if (!last) return "no planned failure has run yet"
  const what =
    last.kind === "kill"
      ? `the planned failure of ${last.instance}`
      : `the age-based replacement of ${last.instance}`
  if (!last.end) return `${what} is in progress`
  if (!last.end.full) return `${what} was interrupted by a new release`
  const longest = Math.max(...failures.flatMap(({ at, end }) => (end?.full ? [end.at - at] : [])))
  const others =
    failures.length > 1 ? ` (at most ${formatDuration(longest)} in the last ${failures.length})` : ""
  return `full capacity was restored ${formatDuration(last.end.at - last.at)} after ${what}${others}`
}
