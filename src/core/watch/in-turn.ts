import type { Draft } from "../evolve/draft.ts"
import { servesInTurn } from "../instances/swap.ts"
import type { Symptom } from "../model/symptom.ts"
import { whyUnsafeToStart } from "../releases/unsafe-start.ts"
import { crashesOf } from "../state/crashes.ts"
import { web } from "../state/process-types.ts"
import { cannotStart } from "../state/restarts.ts"
import type { Rollout } from "../state/rollout.ts"
import { type AnySymptom, type Experiment, isAboutWorker, processOfSymptom } from "../state/suspicion.ts"
import { blame } from "./blame.ts"
import { restart } from "./fresh-instances.ts"
import { attribute, endSuspicion, reportHarm, startExperiment } from "./suspicions.ts"

/** What the instances that a step tests have done since they were ready. */
export type Seen = "fails" | "works"

export const withJobWarning = ({ policy }: Rollout, because: string): string =>
  policy.processes?.length || policy.run.health.runs
    ? `${because}. Jobs that it has queued may be unknown to the previous release's worker`
    : because

/** Workers take their jobs from one queue, so those of two releases are never compared side by side. */
export const isInTurn = ({ state }: Draft, rollout: Rollout, symptom: AnySymptom): boolean =>
  isAboutWorker(symptom) || servesInTurn(state, rollout)

/**
 * Begins the experiment for releases that may not overlap. The release is restarted, then the previous one runs in its
 * place, and then it returns. It is rolled back only if the fault follows it through all three steps.
 */
export function beginTurns(draft: Draft, rollout: Rollout, symptom: AnySymptom): void {
  if (processOfSymptom(symptom) === web && rollout.restartedAt !== undefined)
    return swap(draft, rollout, symptom)
  const because = `${symptom.because}, so it is restarted to see whether the fault stays`
  startExperiment(draft, rollout, "restart", symptom, because)
  restart(draft, rollout, processOfSymptom(symptom))
}

/** The whole release is replaced, because an old worker would discard the jobs that the new web process queues. */
export function swap(draft: Draft, rollout: Rollout, symptom: AnySymptom): void {
  const because = `${symptom.because}. A restart did not help, so the previous release runs in its place`
  startExperiment(draft, rollout, "swap", symptom, withJobWarning(rollout, because))
}

/** An outage may have ended during the swap, so the previous release's success is no proof yet. */
export function recheck(draft: Draft, rollout: Rollout, symptom: AnySymptom): void {
  const because = "the previous release did not have the fault, so this one returns to rule out a coincidence"
  startExperiment(draft, rollout, "recheck", symptom, because)
}

/** Takes the next step of an experiment about the whole region or a worker. */
export function followTurn(
  draft: Draft,
  rollout: Rollout,
  step: Experiment,
  symptom: Symptom,
  seen: Seen,
): void {
  if (step === "swap" && seen === "works") return recheck(draft, rollout, symptom)
  if (step === "swap") {
    const finding = "the previous release failed in the same way when it ran in its place"
    return reportHarm(draft, rollout, symptom, attribute(rollout, symptom, finding))
  }
  if (seen === "works") return endSuspicion(draft, rollout, "the fault has not returned on a fresh instance")
  if (step === "restart") return swap(draft, rollout, symptom)
  const because = `${symptom.because}. The fault stopped while the previous release ran, and returned with this one`
  blame(draft, rollout, symptom, withJobWarning(rollout, because))
}

/** Nothing may be serving while the previous release starts, so one failed start ends the swaps for this fault. */
export function obstacleToSwap(draft: Draft, rollout: Rollout, symptom: AnySymptom): string | undefined {
  const previous = draft.rollout(rollout.from ?? 0)
  const hasFailed =
    previous && cannotStart(previous, web) && (crashesOf(previous)?.latest.at ?? 0) >= symptom.since
  // Even beside its running web instances, the previous release needs its workers started.
  return hasFailed ? "the previous release failed to start" : whyUnsafeToStart(draft.state, previous)
}
