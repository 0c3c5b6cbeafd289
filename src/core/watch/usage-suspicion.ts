import type { Draft } from "../evolve/draft.ts"
import { servesInTurn } from "../instances/swap.ts"
import { listOf } from "../model/format-numbers.ts"
import { thresholds } from "../model/thresholds.ts"
import { isFailure, type UsageSymptom } from "../model/usage.ts"
import type { Rollout } from "../state/rollout.ts"
import { beginTurns, obstacleToSwap } from "./in-turn.ts"
import { obstacleToAction } from "./obstacles.ts"
import { endSuspicion, reportHarm, startExperiment } from "./suspicions.ts"
import { showsInHealth } from "./swap-health.ts"

/** Begins the experiment about requests that no longer work, or reports why there is none. */
export function suspect(draft: Draft, rollout: Rollout, symptom: UsageSymptom): void {
  if (rollout.suspicion?.symptom.kind === "new-error") endSuspicion(draft, rollout, "requests fail too")
  const obstacle = obstacleToUse(draft, rollout, symptom)
  if (obstacle !== undefined) {
    const because = `${symptom.because}. It was not compared with the previous release, because ${obstacle}`
    const cause = hasSharedFailure(draft, rollout, symptom) ? "external" : "unknown"
    return reportHarm(draft, rollout, symptom, { cause, because })
  }
  if (servesInTurn(draft.state, rollout)) return beginTurns(draft, rollout, withoutWitness(symptom))
  const because = `${symptom.because}, so the affected clients are sent to the previous release`
  startExperiment(draft, rollout, "diversion", symptom, because)
}

export const withoutWitness = ({ witness: _, ...symptom }: UsageSymptom): UsageSymptom => symptom

/** Why the affected requests may not be given to the previous release now. */
export function obstacleToUse(draft: Draft, rollout: Rollout, symptom: UsageSymptom): string | undefined {
  const isLive = rollout.phase.name === "succeeded"
  const isInTurn = servesInTurn(draft.state, rollout)
  // The previous release would hand out again what this one may withhold on purpose.
  if (isLive && !isFailure(symptom) && symptom.changes[0]?.variant !== "slower")
    return "the change may be intended"
  if (isInTurn && !isFailure(symptom)) return "two releases may not serve at once"
  if (hasSharedFailure(draft, rollout, symptom)) return "that has just failed a repeated request too"
  return obstacleToAction(draft, rollout) ?? (isInTurn ? obstacleToSwap(draft, rollout, symptom) : undefined)
}

/** Whether the previous release has failed a repeat lately. One fault causes no second swap, however long it lasts. */
function hasSharedFailure(draft: Draft, rollout: Rollout, symptom: UsageSymptom): boolean {
  const { sharedAt } = rollout
  if (sharedAt === undefined) return false
  const isSameFault =
    symptom.since <= sharedAt && isExcused(rollout, symptom) && servesInTurn(draft.state, rollout)
  return isSameFault || draft.at < sharedAt + thresholds.usage.afterSharedRepeat
}

/** Whether this symptom may replace the rollout's suspicion: a milder report, or a wait for a worker's next error. */
export function mayTakeOver(draft: Draft, rollout: Rollout, symptom: UsageSymptom): boolean {
  const { suspicion, phase } = rollout
  if (!suspicion) return true
  if (!isFailure(symptom)) return false
  // An outage that one experiment has shown causes no second one.
  const isOutage = suspicion.step === "reported" && suspicion.cause === "external"
  if (isOutage && isHiddenByOutage(draft, rollout, symptom)) return true
  if (isOutage && (servesInTurn(draft.state, rollout) || isExcused(rollout, symptom))) return false
  const known = suspicion.symptom
  if (known.kind === "new-error") return suspicion.step !== "swap" && !obstacleToUse(draft, rollout, symptom)
  if (suspicion.step !== "reported") return false
  if (known.kind === "usage") return suspicion.cause !== "release" || !isFailure(known)
  if (phase.name !== "succeeded") return false
  if (known.kind !== "errors") return true
  return suspicion.cause === "unknown" && !known.isDown && !obstacleToUse(draft, rollout, symptom)
}

const isExcused = ({ excusedEndpoints = [] }: Rollout, { changes }: UsageSymptom): boolean =>
  changes.some(({ endpoint }) => excusedEndpoints.includes(endpoint))

/**
 * Whether these failures need an experiment of their own, although an external cause has been reported. That must not
 * hide a fault of the release for as long as it lasts, but most outages are over before it is worth another one.
 */
export function isHiddenByOutage(draft: Draft, rollout: Rollout, symptom: UsageSymptom): boolean {
  const { suspicion, phase } = rollout
  if (suspicion?.step !== "reported" || suspicion.cause !== "external" || phase.name !== "succeeded")
    return false
  const hasLasted = draft.at - suspicion.since >= thresholds.usage.afterSharedRepeat
  const isElsewhere = isFailure(symptom) && !isExcused(rollout, symptom)
  return (
    hasLasted && isElsewhere && !showsInHealth(suspicion.symptom) && !obstacleToUse(draft, rollout, symptom)
  )
}

/** For instance `POST /orders failed 7 times, and works on the previous release`. */
export function describeFailure({ changes, error }: UsageSymptom, affected: number): string {
  const endpoints = [
    ...new Set(changes.flatMap(({ endpoint, severity }) => (severity === "failure" ? endpoint : []))),
  ]
  const beside = error === undefined ? "" : ` with the new error "${error}"`
  const works = endpoints.length > 1 ? "work" : "works"
  return `${listOf(endpoints)} failed ${affected === 1 ? "once" : `${affected} times`}${beside}, and ${works} on the previous release`
}
