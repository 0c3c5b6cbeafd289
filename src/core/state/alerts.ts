import type { Topic } from "../model/policy.ts"
import type { Instant } from "../model/time.ts"

/** A lasting state that needs an operator, from its announcement to its end. */
export type Alert = {
  /** The matter that it is about; an application has at most one alert for each. */
  readonly subject: string
  /** The name of the state, as the status shows it. */
  readonly state: string
  readonly topic: Topic
  readonly since: Instant
  /** When an unanswered proposal was last announced again. */
  readonly repeatedAt?: Instant | undefined
}

export type AlertEvent =
  /** `isSilent`: the event that caused the state has already announced it. */
  | { readonly type: "alert-raised"; readonly alert: Alert; readonly isSilent?: true }
  | { readonly type: "alert-ended"; readonly alert: Alert }

export type AlertChange = { readonly event: AlertEvent; readonly because: string }

export const isDown = ({ state }: Alert): boolean => state === "Down"

export function alertsAfter(open: readonly Alert[], { type, alert }: AlertEvent): readonly Alert[] {
  const others = open.filter(({ subject }) => subject !== alert.subject)
  return type === "alert-raised" ? [...others, alert] : others
}

/** False for a change that has been stored already, as after a lost response of the store. */
export const changesAlerts = (open: readonly Alert[], { type, alert }: AlertEvent): boolean =>
  open.some(
    ({ subject, state, repeatedAt }) =>
      subject === alert.subject && state === alert.state && repeatedAt === alert.repeatedAt,
  ) ===
  (type === "alert-ended")
