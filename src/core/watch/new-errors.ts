import type { Draft } from "../evolve/draft.ts"
import { describeErrors } from "../model/describe-errors.ts"
import type { RolloutNumber } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import type { ErrorWatch, NewError } from "../model/usage.ts"
import { acceptedChanges } from "../releases/intended-changes.ts"
import { isDown } from "../state/alerts.ts"
import type { Application, Region } from "../state/application.ts"
import { dataChangeIn } from "../state/data-switch.ts"
import { stableIn } from "../state/places.ts"
import type { Rollout } from "../state/rollout.ts"
import { isAboutFailures } from "../state/suspicion.ts"
import { verifiedUntil } from "./watch.ts"

/** Announces errors of a live release. It moves no traffic, because a log line does not show that a user is harmed. */
export function announceErrors(draft: Draft, number: RolloutNumber, found: readonly NewError[]): void {
  const region = draft.region(draft.rollout(number)?.region ?? "")
  const watch = region && errorWatchIn(draft.state, region, draft.at)
  if (watch?.rollout !== number) return
  const fresh = found.filter(({ signature }) => !watch.announcements.flat().includes(signature))
  if (fresh.length === 0) return
  const errors = fresh.map(({ signature, process }) => ({ signature, ...(process && { process }) }))
  draft.conclude(
    { type: "errors-announced", rollout: number, errors },
    `${describeErrors(fresh)}. No earlier release has had ${fresh.length > 1 ? "these errors" : "this error"}`,
  )
}

export const recordsErrors = ({ policy: { signals } }: Rollout): boolean =>
  signals?.history === true && signals.enabled.includes("log_errors")

/** The live release, for as long as its errors are compared with those of earlier releases. */
export function errorWatchIn(app: Application, region: Region, now: Instant): ErrorWatch | undefined {
  const rollout = stableIn(app, region)
  if (rollout?.from === undefined || rollout.purpose !== "deploy" || !recordsErrors(rollout)) return undefined
  if (app.removed || region.maintenance || region.restore || now >= (verifiedUntil(rollout) ?? now))
    return undefined
  if (dataChangeIn(app, region)) return undefined
  const { number, from, announcedErrors = [], recoveredAt = 0, clearedAt = 0 } = rollout
  return {
    rollout: number,
    previous: from,
    accept: acceptedChanges(app, rollout),
    announcements: announcedErrors.map((errors) => errors.map(({ signature }) => signature)),
    incident: incidentOf(app, rollout),
    recoveredAt: Math.max(recoveredAt, app.outageEndedAt ?? 0),
    clearedAt,
  }
}

/** During another rollout, the live release gets no suspicion, so only the alert shows an outage. */
function incidentOf({ alerts }: Application, { suspicion }: Rollout): ErrorWatch["incident"] {
  if (alerts?.some(isDown)) return "reported"
  const isCrashing = suspicion?.symptom.kind === "crashes" && suspicion.step !== "reported"
  if (!suspicion || !(isAboutFailures(suspicion.symptom) || isCrashing)) return undefined
  return suspicion.step === "reported" ? "reported" : "experiment"
}
