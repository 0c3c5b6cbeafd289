import { formatDuration } from "../../core/model/durations.ts"
import type { Instant } from "../../core/model/time.ts"
import { askedProtection, protectedRegions } from "../../core/operations/check-protection.ts"
import { describeGaps, gapsIn, protectionConditions } from "../../core/operations/protection-gaps.ts"
import type { Application } from "../../core/state/application.ts"
import { protectionAdvice } from "../../core/status/protection.ts"
import type { Protection } from "../../engine/protection-checker.ts"
import type { ProtectionView } from "../contract/views.ts"

/** An older result is shown with its age. */
const recent = 30_000

/** The latest check of each region whose migrations should be protected. */
export function protectionViews(
  app: Application,
  { records, obstacle }: Protection,
  at: Instant,
): ProtectionView[] {
  if (!askedProtection(app)) return []
  const conditions = protectionConditions(app, records)
  return protectedRegions(app).map(({ name: region }): ProtectionView => {
    const { result, notChecked } = records.get(region) ?? {}
    const missing = conditions.find((one) => one.region === region && one.entries.length > 0)
    const because = obstacle ?? notChecked
    if (!result || (notChecked !== undefined && !missing))
      return {
        region,
        state: "unchecked",
        sentence: `not checked${because ? `, because ${because}` : " yet"}`,
      }
    const age = at - result.at
    const dated = (text: string): string =>
      age <= recent && !because
        ? text
        : `${text} (checked ${formatDuration(age)} ago${because ? `, and not again because ${because}` : ""})`
    if (missing)
      return {
        region,
        state: "missing",
        sentence: dated(missing.message),
        action: protectionAdvice(app, missing),
      }
    const gaps = gapsIn(records, region)
    return gaps.length > 0
      ? { region, state: "accepted", sentence: dated(`it was accepted that ${describeGaps(gaps)}`) }
      : {
          region,
          state: "passed",
          sentence: dated("nothing was found that would prevent a trial, a snapshot or a restore"),
        }
  })
}
