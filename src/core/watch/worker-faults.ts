import type { Draft } from "../evolve/draft.ts"
import { latestServing } from "../instances/traffic.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Duration, Instant } from "../model/time.ts"
import { linesIn, type Reading, type WorkerAssessment, type WorkerWatch } from "../model/usage.ts"
import { acceptedChanges } from "../releases/intended-changes.ts"
import { isAccepted } from "../responses/accepted.ts"
import type { Application, Region } from "../state/application.ts"
import type { Experiment } from "../state/suspicion.ts"
import { testedSince } from "./fresh-instances.ts"
import { beginTurns, followTurn, obstacleToSwap, type Seen } from "./in-turn.ts"
import { recordsErrors } from "./new-errors.ts"
import { hasFreeTraffic, obstacleToAction } from "./obstacles.ts"
import { endSuspicion, maxStepDuration } from "./suspicions.ts"
import { watchedIn } from "./watch.ts"

const limits = thresholds.newErrors

/** The previous worker runs for at least this long, in which a job that is being retried usually reaches it. */
const minSwap: Duration = 60_000

/** The release whose workers' new errors lead to an experiment. */
export function workerWatchIn(app: Application, region: Region, now: Instant): WorkerWatch | undefined {
  const rollout = watchedIn(app, region, now)
  if (rollout?.from === undefined || !recordsErrors(rollout) || region.maintenance) return undefined
  if (rollout.dismissed?.includes("new-error")) return undefined
  const { number, from, policy, suspicion, clearedAt = 0, recoveredAt = 0 } = rollout
  const signature = suspicion?.symptom.kind === "new-error" ? suspicion.symptom.signature : undefined
  return {
    rollout: number,
    previous: from,
    accept: acceptedChanges(app, rollout),
    clearedAt: Math.max(clearedAt, recoveredAt),
    includesWeb: Boolean(policy.run.health.runs),
    suspicion: suspicion && { since: suspicion.since, signature },
  }
}

/** Acts on a new error of a worker. Where no experiment is allowed, the error is only announced. */
export function handleWorkerErrors(draft: Draft, assessment: WorkerAssessment): void {
  const { symptom, readings, since } = assessment
  const rollout = draft.rollout(assessment.rollout)
  const region = rollout && draft.region(rollout.region)
  if (!rollout || !region || workerWatchIn(draft.state, region, draft.at)?.rollout !== rollout.number) return
  const { suspicion } = rollout
  if (since !== suspicion?.since || !hasFreeTraffic(rollout)) return
  const own = readings.filter(({ pool }) => pool === rollout.number)
  const mayExperiment = (): boolean =>
    (obstacleToAction(draft, rollout) ?? obstacleToSwap(draft, rollout, symptom)) === undefined &&
    latestServing(draft.state, region) === rollout
  if (suspicion?.symptom.kind !== "new-error") {
    const isFree = !suspicion || (suspicion.step === "reported" && suspicion.cause === "unknown")
    const isLasting = own.length > 1 && linesIn(own) >= limits.beforeRestart && !isSilent(own, 0, draft.at)
    if (isFree && isLasting && mayExperiment()) beginTurns(draft, rollout, symptom)
    return
  }
  if (isAccepted(acceptedChanges(draft.state, rollout), { endpoint: "", path: `log ${symptom.signature}` }))
    return endSuspicion(draft, rollout, "the error was accepted")
  const from = testedSince(draft.state, region, rollout)
  if (from === undefined) return
  if (suspicion.step === "reported") {
    if (isSilent(own, from, draft.at)) return endSuspicion(draft, rollout, "the error has stopped")
    // Repeat an abandoned or timed-out experiment if the worker keeps logging the error.
    const goesOn = linesIn(own.filter(({ at }) => at > from)) >= limits.beforeRestart
    return suspicion.cause === "unknown" && goesOn && mayExperiment()
      ? beginTurns(draft, rollout, symptom)
      : undefined
  }
  const seen = seenIn(suspicion.step, assessment, from, draft.at)
  if (seen) followTurn(draft, rollout, suspicion.step, symptom, seen)
}

function seenIn(
  step: Experiment,
  { rollout, readings }: WorkerAssessment,
  from: Instant,
  now: Instant,
): Seen | undefined {
  const own = readings.filter(({ pool }) => pool === rollout)
  if (step === "swap") {
    if (own.length < readings.length) return "fails"
    const duration = Math.min(Math.max(minSwap, 3 * usualGapOf(own)), maxStepDuration - minSwap)
    return now - from >= duration ? "works" : undefined
  }
  const fails = own.some(({ at }) => at > from) && (step !== "restart" || linesIn(own) >= limits.beforeSwap)
  return fails ? "fails" : isSilent(own, from, now) ? "works" : undefined
}

/** Whether the error has stayed away for five of its usual gaps, and for at least five minutes. */
const isSilent = (readings: readonly Reading[], from: Instant, now: Instant): boolean =>
  now - Math.max(from, readings.at(-1)?.at ?? 0) >= Math.max(maxStepDuration, 5 * usualGapOf(readings))

const usualGapOf = (readings: readonly Reading[]): Duration =>
  ((readings.at(-1)?.at ?? 0) - (readings[0]?.at ?? 0)) / Math.max(1, readings.length - 1)
