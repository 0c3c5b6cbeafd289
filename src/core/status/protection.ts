import { type ConditionOf, ofKind } from "../conditions/condition.ts"
import { listOf } from "../model/format-numbers.ts"
import { unprotectedEntry } from "../model/protection.ts"
import { askedProtection } from "../operations/check-protection.ts"
import type { Application } from "../state/application.ts"
import { clause, type Description, type Situation } from "./description.ts"
import { inProduction } from "./text.ts"

/** Its reminder is short, because it follows the advice for an outage or a halt. */
export function missingProtection({ app, conditions }: Situation): Description | undefined {
  const missing = ofKind(conditions, "protection-missing")
  const first = missing.find(({ entries }) => entries.length > 0) ?? missing[0]
  if (!first) return undefined
  const subject = (regions: readonly string[]): string =>
    `The next migration in ${listOf(regions)} is not fully protected`
  const others = missing.filter((one) => one !== first).map(({ region }) => region)
  return {
    sentence: `${subject([first.region])}: ${clause(first.message)}. Currently, ${inProduction(app)}.`,
    action: protectionAdvice(app, first),
    hint: others.length > 0 ? `Protection is also missing in ${listOf(others)}.` : undefined,
    reminder: `${subject(missing.map(({ region }) => region))}; for the cause and the fix, run: immunity doctor`,
    explains: first,
  }
}

export function protectionAdvice(app: Application, { entries }: ConditionOf<"protection-missing">): string {
  if (entries.length === 0) return "To check now, run: immunity doctor"
  const place = askedProtection(app)?.pinned ? "the server's pins" : "immunity.yaml"
  const listed = entries.map((entry) => `"${entry}"`).join(" and ")
  const instead = entries.includes(unprotectedEntry)
    ? "To let migrations run with neither a trial nor a snapshot"
    : "To keep only the rest of the protection"
  return `Remove the cause, and run immunity doctor to check again. ${instead}, add ${listed} to the key accept in ${place}.`
}
