import type { Condition } from "../conditions/condition.ts"
import type { RolloutNumber } from "../model/ids.ts"
import type { Topic } from "../model/policy.ts"
import type { Instant } from "../model/time.ts"
import type { Application } from "../state/application.ts"
import type { Suspicion } from "../state/suspicion.ts"
import type { ApplicationState } from "./state-meanings.ts"

/** `bad` and `wait` need an operator's attention; `busy` proceeds by itself. */
export type Tone = "ok" | "bad" | "busy" | "wait" | "none"

/** These describe a finished rollout, and never an application. */
type EndedRollout = "Succeeded" | "Rolled back" | "Cancelled"

export type StateName = { readonly name: ApplicationState | EndedRollout; readonly tone: Tone }

/** Everything that a status depends on. */
export type Situation = {
  readonly app: Application
  readonly conditions: readonly Condition[]
  readonly at: Instant
  /** The rollout whose account is shown beside the status, so that `immunity why` would add nothing. */
  readonly explained?: RolloutNumber | undefined
}

/** The description of one state that an application is in. */
export type Description = {
  readonly sentence: string
  /** The operator's next step; absent if none is needed. */
  readonly action?: string | undefined
  /** Follows the action, and is not a reason to act. */
  readonly hint?: string | undefined
  /** Added to the action of a more urgent state; absent if this state does not matter beside one. */
  readonly reminder?: string | undefined
  /** The rollout that explains the state. */
  readonly rollout?: RolloutNumber | undefined
  /** The condition or suspicion that this description reports, so that no reminder repeats it. */
  readonly explains?: Condition | Suspicion | undefined
  /** The sentence names the running release command, so that no note repeats it. */
  readonly coversReleaseCommand?: boolean | undefined
  /** Absent: like that of its row in the status table, or else an alert of its own. */
  readonly announcement?: Announcement | undefined
}

/** How a state that needs an operator differs from having an alert of its own. */
export type Announcement =
  /** Production fails its users, entirely or in part. These states share one alert. */
  | "total-outage"
  | "outage"
  /** An outage explains it, so it has an alert only at other times. */
  | "symptom"
  /** A symptom that leaves it open whether the outage is over. */
  | "prolongs-outage"
  | AnnouncedByEvent
  /** Immunity is handling it, or events announce both its beginning and its end. */
  | "none"

/** An event with this topic announces the state, so only its end is sent. */
type AnnouncedByEvent = {
  readonly topic: Topic
  readonly subject?: string
  /** Set while users are harmed and a proposal has waited since then, so that the alert is repeated. */
  readonly repeatsSince?: Instant | undefined
}

export const fixAdvice = ({ app, explained }: Situation, rollout: RolloutNumber): string =>
  rollout === explained
    ? "Push a fix."
    : `Find the cause with \`immunity why ${app.app}#${rollout}\`, then push a fix.`

/** One stopped release passes through several states, which end together. */
export const stoppedRelease: AnnouncedByEvent = { topic: "hold", subject: "release" }

/** For a description whose sentence and action matter whatever else happens. */
export const withReminder = (description: Description): Description => ({
  ...description,
  reminder: joinSentences([description.sentence, description.action]),
})

/** A full stop is added only between the parts, so that a final command can be copied. */
export function joinSentences(parts: readonly (string | undefined)[]): string {
  const present = parts.filter((part) => part !== undefined)
  return present.map((part, index) => (index < present.length - 1 ? `${clause(part)}.` : part)).join(" ")
}

export const clause = (text: string): string => text.replace(/\.$/, "")
