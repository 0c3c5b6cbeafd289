import { countOfNoun, listOf } from "../../model/format-numbers.ts"
import { thresholds } from "../../model/thresholds.ts"
import type { Duration, Instant } from "../../model/time.ts"
import { type ErrorWatch, linesIn, type NewError, type Reading } from "../../model/usage.ts"
import { isAccepted } from "../../responses/accepted.ts"
import { differInOneWord, errorKindOf } from "./error-kinds.ts"
import { follows, type Mishap, timesPerError, type UsageRecord } from "./usage-record.ts"

export type NewErrors = {
  /** Those that have to be announced now. */
  readonly due: readonly NewError[]
  /** Those that the status shows. */
  readonly current: readonly NewError[]
}

/** One kind of error in one release. */
type Occurrences = {
  readonly signature: string
  readonly isCrash: boolean
  /** Undefined for web instances. */
  readonly process: string | undefined
  readonly readings: readonly Reading[]
  /** The failed requests of users that these readings followed. */
  readonly failures: readonly Mishap[]
}

/** `shown`: requests fail beside it, so the status does not wait for its announcement. */
type Urgency = "due" | "shown" | "none"

const { newErrors: limits } = thresholds

/** The requests that explain an older error may have left the record. */
const mishapsLast: Duration = 10 * 60_000

/** Several layers may log the same error. */
const linesPerMistake = 3

const maxAnnouncements = 3
const maxListed = 10

/** The errors and crashes of a live release that no earlier release has had. The gravest come first. */
export function newErrorsIn(record: UsageRecord, watch: ErrorWatch, now: Instant): NewErrors {
  const announced = watch.announcements.flat()
  const isAnnounced = ({ signature }: Occurrences): boolean =>
    announced.some((one) => one === signature || differInOneWord(one, signature))
  const all = newKindsIn(record, watch)
    .map((kind) => since(0, kind, record))
    .filter(({ readings }) => readings.some(({ at }) => now - at < limits.shownFor))
    .sort((a, b) => b.failures.length - a.failures.length || Number(b.isCrash) - Number(a.isCrash))
  const unannounced = all.filter((one) => !isAnnounced(one))
  const { due = [], shown = [] } = Object.groupBy(unannounced, (one) => urgencyOf(one, record, watch, now))
  // One fault often logs several lines, which must not be announced one by one.
  const announcing = unannounced.filter(
    (one) => due.includes(one) || due.some((other) => accompanies(one, other)),
  )
  const current = all.filter((one) => announcing.includes(one) || shown.includes(one) || isAnnounced(one))
  return {
    due: watch.announcements.length < maxAnnouncements ? announcing.slice(0, maxListed).map(describe) : [],
    current: current.slice(0, maxListed).map(describe),
  }
}

/** The kinds of errors that no earlier release has had, and that are neither accepted nor a client's mistake. */
export function newKindsIn(
  { errors, logsReadSince }: UsageRecord,
  watch: Pick<ErrorWatch, "rollout" | "previous" | "accept" | "announcements">,
): readonly Occurrences[] {
  // Without the logs of an earlier release, every error would look new.
  if (logsReadSince === undefined || logsReadSince > watch.previous) return []
  const earlier = Object.entries(errors).flatMap(([signature, { firstPool }]) =>
    firstPool <= watch.previous ? signature : [],
  )
  const isHarmless = (signature: string): boolean =>
    isAccepted(watch.accept, { endpoint: "", path: `log ${signature}` })
  const harmless = watch.announcements.flat().filter(isHarmless)
  return Object.entries(errors).flatMap(([signature, { firstPool, latest, process, isCrash = false }]) => {
    if (firstPool <= watch.previous || (!isCrash && errorKindOf(signature) === "ignored")) return []
    const isVariant = earlier.filter((known) => differInOneWord(known, signature)).length >= 2
    if (isVariant || isHarmless(signature) || harmless.some((one) => differInOneWord(one, signature)))
      return []
    const readings = latest.filter(({ pool }) => pool === watch.rollout)
    return [{ signature, isCrash, process, readings, failures: [] }]
  })
}

/** Leaves out the readings up to `start`, and those that a client's own mistakes explain. */
function since(start: Instant, kind: Occurrences, { mishaps = [] }: UsageRecord): Occurrences {
  const later = kind.readings.filter(({ at }) => at > start)
  if (!followsRequests(kind)) return { ...kind, readings: later }
  const isFollowed = (mishap: Mishap): boolean => kind.readings.some((reading) => follows(reading, mishap))
  const failures = mishaps.filter(
    (mishap) => !mishap.isOwnMistake && later.some((reading) => follows(reading, mishap)),
  )
  // Frequent mistakes are beside every error, but cause only one that follows most of them.
  const causes = [
    ...Map.groupBy(
      mishaps.filter(({ isOwnMistake }) => isOwnMistake),
      ({ endpoint }) => endpoint,
    ).values(),
  ].flatMap((own) => (own.filter(isFollowed).length >= 0.75 * own.length ? own : []))
  const isExplained = (reading: Reading): boolean =>
    causes.some((cause) => follows(reading, cause)) && !failures.some((failure) => follows(reading, failure))
  const lines = linesIn(kind.readings.filter(isExplained))
  const isTooMuch =
    later.length >= timesPerError || lines > linesPerMistake * causes.filter(isFollowed).length
  return { ...kind, failures, readings: isTooMuch ? later : later.filter((one) => !isExplained(one)) }
}

/** An error waits for a moment, in which it may turn out to belong to an incident that is reported anyway. */
function urgencyOf(kind: Occurrences, record: UsageRecord, watch: ErrorWatch, now: Instant): Urgency {
  const isTransient = !kind.isCrash && errorKindOf(kind.signature) === "transient"
  const { incident, recoveredAt, clearedAt } = watch
  const { readings, failures } = since(Math.max(recoveredAt, isTransient ? clearedAt : 0), kind, record)
  const isShared = (record.mishaps ?? []).some(
    ({ pool, at, isOwnMistake }) => pool === watch.previous && !isOwnMistake && at > (failures[0]?.at ?? now),
  )
  if (incident === "reported") return "none"
  if (!isTransient && !isShared && failures.length >= limits.failures) return "due"
  // A single failure may be the fault of its request.
  const needed = isTransient ? thresholds.evidence.intervals : failures.length > 0 ? 2 : 1
  const enoughAt = (failures.length >= needed ? failures : readings)[needed - 1]?.at
  const isStale = followsRequests(kind) && readings.every(({ at }) => now - at > mishapsLast)
  if (incident !== undefined || enoughAt === undefined || isStale) return "none"
  if (now - enoughAt >= (isTransient ? limits.transientWait : limits.wait)) return "due"
  return !isTransient && failures.length > 0 ? "shown" : "none"
}

const followsRequests = ({ process, isCrash }: Occurrences): boolean => process === undefined && !isCrash

const accompanies = (one: Occurrences, other: Occurrences): boolean =>
  one.process === other.process &&
  one.readings.every(({ at }) => other.readings.some((known) => known.at === at))

function describe({ signature, isCrash, process, readings, failures }: Occurrences): NewError {
  const lines = linesIn(readings)
  const times = lines === 1 ? "once" : `${readings.length >= timesPerError ? "at least " : ""}${lines} times`
  const clients = new Set(failures.map(({ client }) => client)).size
  const endpoints = [...new Set(failures.map(({ endpoint }) => endpoint))]
  const beside =
    failures.length === 0
      ? ""
      : `, beside ${countOfNoun(failures.length, "failed request")} of ${countOfNoun(clients, "client")} to ${listOf(endpoints)}`
  return {
    signature,
    process,
    because: isCrash
      ? `"${signature}" happened ${times}`
      : `"${signature}" was logged ${times}${process === undefined ? "" : ` by the process ${process}`}${beside}`,
  }
}
