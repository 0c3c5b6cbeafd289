import { formatDuration } from "../model/durations.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Alert, AlertChange } from "../state/alerts.ts"
import { joinSentences, type Situation } from "./description.ts"
import { needsAttention, type State, statesOf, statusOf } from "./status.ts"

const delays = {
  /** How long a state must last. A shorter one has repaired itself before anyone could act. */
  raise: 60_000,
  raiseTotalOutage: 15_000,
  /** How long a state must stay away, so that one that comes and goes is announced once. */
  end: 60_000,
  /** The time that other regions and kept pools get to recover after production has. */
  afterOutage: 2 * 60_000,
  /** Conditions are not stored, so a control plane that has taken over needs time to observe them again. */
  takeOver: 3 * 60_000,
  /** A total outage that begins later than this after a partial one is news. */
  escalate: 15 * 60_000,
  /** The interval between the repetitions of a proposal doubles from the first of these to the second. */
  firstRepeat: 5 * 60_000,
  longestRepeat: 60 * 60_000,
} satisfies Record<string, Duration>

const outage = "outage"
/** An experiment and its result are one subject, so that the result is not sent again as the end of the experiment. */
const suspicion = "suspicion"

/** `since`: from when a subject's state counts. `goneAt`: when it disappeared, if it has. */
type Presence = { readonly since: Instant; readonly goneAt?: Instant }

/** By subject. It is kept in memory between reviews. */
export type Presences = ReadonlyMap<string, Presence>

export type Review = {
  readonly presences: Presences
  readonly changes: readonly AlertChange[]
  /** When the next repetition of a proposal is due. */
  readonly repeatAt?: Instant | undefined
}

/** Derives alerts from the status table: a lasting state that needs an operator is announced once, with its end. Only a proposal is repeated. */
export function reviewAlerts(situation: Situation, before: Presences): Review {
  const { app, at } = situation
  const states = statesOf(situation)?.filter(needsOperator)
  if (!states) return { presences: new Map(), changes: [] }
  const open = new Map((app.alerts ?? []).map((alert) => [alert.subject, alert]))
  const current = Map.groupBy(states, subjectOf)
  const isInOutage = current.has(outage) || open.has(outage)
  const isOutageUnsettled = open.has(outage) && states.some((one) => one.announcement === "prolongs-outage")
  const presences = new Map<string, Presence>()
  const changes: AlertChange[] = []
  const repeats: Instant[] = []
  for (const subject of new Set([...current.keys(), ...open.keys(), ...before.keys()])) {
    const [state] = current.get(subject) ?? []
    const [alert, known] = [open.get(subject), before.get(subject)]
    if (state && !alert && isInOutage && isSymptom(state)) {
      presences.set(subject, { since: at + delays.afterOutage })
      continue
    }
    const since = alert?.since ?? known?.since ?? at
    if (state || (subject === outage && isOutageUnsettled)) {
      presences.set(subject, { since })
      const repeat = alert && repeatOf(current.get(subject) ?? [], alert)
      if (repeat) repeats.push(repeat.at)
      if (repeat && at >= repeat.at) changes.push(repeated(repeat, alert, at))
      else if (state && isDue(state, alert, at - since)) changes.push(raise(situation, state, since))
      continue
    }
    const goneAt = known ? (known.goneAt ?? at) : at + delays.takeOver
    const hasEnded = at - goneAt >= delays.end
    if (alert || !hasEnded) presences.set(subject, { since, goneAt })
    if (alert && hasEnded) changes.push(end(situation, alert, goneAt))
  }
  return { presences, changes, ...(repeats.length > 0 && { repeatAt: Math.min(...repeats) }) }
}

type Repeat = { readonly state: State; readonly proposedAt: Instant; readonly at: Instant }

function repeatOf(states: readonly State[], { repeatedAt = 0 }: Alert): Repeat | undefined {
  for (const state of states) {
    const proposedAt = typeof state.announcement === "object" ? state.announcement.repeatsSince : undefined
    if (proposedAt === undefined) continue
    const last = Math.max(proposedAt, repeatedAt)
    const interval = Math.min(delays.longestRepeat, last - proposedAt + delays.firstRepeat)
    return { state, proposedAt, at: last + interval }
  }
  return undefined
}

const repeated = ({ state, proposedAt }: Repeat, alert: Alert, at: Instant): AlertChange => ({
  event: { type: "alert-raised", alert: { ...alert, state: state.name, repeatedAt: at } },
  because: joinSentences([
    `A proposal has had no answer for ${formatDuration(at - proposedAt)}, and users may still be harmed`,
    state.sentence,
    state.action,
  ]),
})

const needsOperator = ({ tone, announcement }: State): boolean =>
  needsAttention(tone) && announcement !== "none"

const isSymptom = ({ announcement }: State): boolean =>
  announcement === "symptom" || announcement === "prolongs-outage"

function subjectOf({ announcement, explains, name }: State): string {
  if (announcement === "outage" || announcement === "total-outage") return outage
  if (explains) return "kind" in explains ? explains.kind : suspicion
  return (typeof announcement === "object" ? announcement.subject : undefined) ?? name
}

function isDue({ announcement, name }: State, alert: Alert | undefined, age: Duration): boolean {
  if (alert?.subject === suspicion) return alert.state !== name
  if (announcement !== "total-outage") return !alert && age >= delays.raise
  return alert ? alert.state !== name && age >= delays.escalate : age >= delays.raiseTotalOutage
}

function raise(situation: Situation, state: State, since: Instant): AlertChange {
  const { announcement, name, tone } = state
  const subject = subjectOf(state)
  const isSilent = typeof announcement === "object"
  const topic = isSilent ? announcement.topic : tone === "bad" ? "halt" : "hold"
  // The symptoms of an outage have no alerts of their own, so it takes the status with all its reminders.
  const action = subject === outage ? statusOf(situation).action : state.action
  return {
    event: {
      type: "alert-raised",
      alert: { subject, state: name, topic, since },
      ...(isSilent && { isSilent }),
    },
    because: joinSentences([state.sentence, action]),
  }
}

function end(situation: Situation, alert: Alert, goneAt: Instant): AlertChange {
  const { sentence, action, tone } = statusOf(situation)
  const ended = `The state "${alert.state}" has ended after about ${formatDuration(goneAt - alert.since)}`
  return {
    event: { type: "alert-ended", alert },
    because: joinSentences([ended, sentence, needsAttention(tone) ? action : undefined]),
  }
}
