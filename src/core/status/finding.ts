import type { Condition } from "../conditions/condition.ts"
import type { RolloutNumber } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import type { Application } from "../state/application.ts"
import type { Suspicion } from "../state/suspicion.ts"

/** `bad` and `wait` need an operator's attention; `busy` proceeds by itself. */
export type Tone = "ok" | "bad" | "busy" | "wait" | "none"

export type StateName = { readonly name: string; readonly tone: Tone }

/** Everything that a status depends on. */
export type Situation = {
  readonly app: Application
  readonly conditions: readonly Condition[]
  readonly at: Instant
}

/** The description of one state that an application is in. */
export type Finding = {
  readonly sentence: string
  /** The operator's next step; absent if none is needed. */
  readonly action?: string | undefined
  /** Follows the action, and is not a reason to act. */
  readonly hint?: string | undefined
  /** Added to the action of a more urgent state; absent if this state does not matter beside one. */
  readonly reminder?: string | undefined
  /** The rollout that explains the state. */
  readonly rollout?: RolloutNumber | undefined
  /** The condition or suspicion that this finding reports, so that no reminder repeats it. */
  readonly explains?: Condition | Suspicion | undefined
  /** The sentence names the running release command, so that no note repeats it. */
  readonly coversReleaseCommand?: boolean | undefined
}

/** For a finding whose sentence and action matter whatever else happens. */
export const withReminder = (finding: Finding): Finding => ({
  ...finding,
  reminder: joinSentences([finding.sentence, finding.action]),
})

/** A full stop is added only between the parts, so that a final command can be copied. */
export function joinSentences(parts: readonly (string | undefined)[]): string {
  const present = parts.filter((part) => part !== undefined)
  return present.map((part, index) => (index < present.length - 1 ? `${clause(part)}.` : part)).join(" ")
}

export const clause = (text: string): string => text.replace(/\.$/, "")
