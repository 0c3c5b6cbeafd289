import type { RolloutNumber } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import { unreachable } from "../model/unreachable.ts"
import { acceptEntry } from "../responses/accepted.ts"
import type { Application } from "../state/application.ts"
import type { Recorded } from "../state/events.ts"
import type { Rollout } from "../state/rollout.ts"
import { type AnySymptom, isAboutFailures, isShutDown, type SuspicionEvent } from "../state/suspicion.ts"
import { inPool, inRegion } from "./update.ts"

export function evolveSuspicion(rollout: Rollout, event: SuspicionEvent, { at, because }: Recorded): Rollout {
  const { suspicion: before, ...rest } = rollout
  switch (event.type) {
    case "experiment-started": {
      const { experiment: step, symptom } = event
      const running = before?.step === "reported" ? undefined : before
      const remedy = step === "retrial" ? running?.step : running?.remedy
      return {
        ...rest,
        suspicion: { symptom, since: at, step, ...(remedy && { remedy }) },
        experiments: [...(rollout.experiments ?? []), ...(running ? [] : [at])],
        ...(step === "comparison" && { recomparedAt: at }),
      }
    }
    case "harm-reported": {
      const { cause, symptom } = event
      return {
        ...rest,
        suspicion: { symptom, since: at, step: "reported", cause, because, isShutDown: isShutDown(rollout) },
      }
    }
    case "diversion-widened":
      return before ? { ...rest, suspicion: { ...before, symptom: event.symptom } } : rest
    case "errors-announced":
      return { ...rollout, announcedErrors: [...(rollout.announcedErrors ?? []), event.errors] }
    case "suspicion-ended": {
      if (!before) return rest
      const { symptom, step } = before
      const wasIncident = isAboutFailures(symptom) && (step === "reported" || symptom.kind !== "usage")
      return ended(wasIncident ? { ...rest, recoveredAt: at } : rest, symptom, event.dismissed === true, at)
    }
    default:
      return unreachable(event)
  }
}

function ended(rollout: Rollout, symptom: AnySymptom, isDismissed: boolean, at: Instant): Rollout {
  const { dismissed = [], dismissedChanges = [] } = rollout
  if (symptom.kind !== "usage")
    return isDismissed ? { ...rollout, dismissed: [...dismissed, symptom.kind] } : rollout
  return isDismissed
    ? { ...rollout, dismissedChanges: [...dismissedChanges, ...symptom.changes.map(acceptEntry)] }
    : { ...rollout, clearedAt: at }
}

/** A diversion after the rollout needs the previous release, so its pool is kept again if it was released. */
export function withPreviousKept(app: Application, number: RolloutNumber): Application {
  const rollout = app.rollouts[number]
  const region = app.regions.find(({ stable }) => stable === number)
  const from = rollout?.suspicion?.step === "diversion" ? rollout.from : undefined
  if (!region || from === undefined || region.kept.includes(from)) return app
  const kept = inRegion(app, region.name, (known) => ({ ...known, kept: [from, ...known.kept] }))
  return inPool(kept, number, (known) => ({ ...known, hasRestartedPrevious: true }))
}
