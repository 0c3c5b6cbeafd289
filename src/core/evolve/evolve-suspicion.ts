import type { RolloutNumber } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import { unreachable } from "../model/unreachable.ts"
import { acceptEntry } from "../responses/accepted.ts"
import type { Application } from "../state/application.ts"
import type { Recorded } from "../state/events.ts"
import type { Rollout } from "../state/rollout.ts"
import {
  type AnySymptom,
  isAboutFailures,
  isExperimenting,
  isShutDown,
  needsPrevious,
  type SuspicionEvent,
} from "../state/suspicion.ts"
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
    case "repeat-started": {
      const { symptom, on } = event
      const endpoint = symptom.changes[0]?.endpoint ?? ""
      const repeatedReads = [...(rollout.repeatedReads ?? []), { endpoint, at }]
      const repeat = { symptom, on, since: at }
      return isExperimenting(rollout) ? { ...rollout, repeat } : { ...rollout, repeat, repeatedReads }
    }
    case "repeat-ended": {
      const { repeat, ...others } = rollout
      const lastRepeat = { since: repeat?.since ?? at, endedAt: at }
      if (event.outcome !== "shared") return { ...others, lastRepeat }
      const endpoints = repeat?.symptom.changes.map(({ endpoint }) => endpoint)
      return withExcused({ ...others, lastRepeat, sharedAt: at }, endpoints)
    }
    case "harm-reported": {
      const { cause, symptom, shared } = event
      return {
        ...withExcused(rest, shared),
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
      const wasIncident =
        symptom.kind === "crashes"
          ? step === "recheck"
          : isAboutFailures(symptom) && (step === "reported" || symptom.kind !== "usage")
      return ended(wasIncident ? { ...rest, recoveredAt: at } : rest, symptom, event.dismissed === true, at)
    }
    default:
      return unreachable(event)
  }
}

const withExcused = (rollout: Rollout, endpoints: readonly string[] | undefined): Rollout =>
  endpoints
    ? { ...rollout, excusedEndpoints: [...new Set([...(rollout.excusedEndpoints ?? []), ...endpoints])] }
    : rollout

function ended(before: Rollout, symptom: AnySymptom, isDismissed: boolean, at: Instant): Rollout {
  const { excusedEndpoints: _, ...rollout } = before
  const { dismissed = [], dismissedChanges = [] } = rollout
  if (symptom.kind !== "usage" && isDismissed) return { ...rollout, dismissed: [...dismissed, symptom.kind] }
  if (symptom.kind !== "usage") return symptom.kind === "new-error" ? { ...rollout, clearedAt: at } : rollout
  return isDismissed
    ? { ...rollout, dismissedChanges: [...dismissedChanges, ...symptom.changes.map(acceptEntry)] }
    : { ...rollout, clearedAt: at }
}

/** Keeps the previous release's pool again if it was released, and an experiment after the rollout needs it. */
export function withPreviousKept(app: Application, number: RolloutNumber): Application {
  const rollout = app.rollouts[number]
  const region = app.regions.find(({ stable }) => stable === number)
  const from = rollout && needsPrevious(rollout) ? rollout.from : undefined
  if (!region || from === undefined || region.kept.includes(from)) return app
  const kept = inRegion(app, region.name, (known) => ({ ...known, kept: [from, ...known.kept] }))
  return inPool(kept, number, (known) => ({ ...known, hasRestartedPrevious: true }))
}
