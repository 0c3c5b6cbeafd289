import type { Draft } from "../evolve/draft.ts"
import { servesInTurn } from "../instances/swap.ts"
import { shortCommit } from "../model/ids.ts"
import { outOf } from "../model/proportion.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Duration } from "../model/time.ts"
import {
  isFailure,
  maxChanges,
  maxClients,
  type UsageAssessment,
  type UsageEvidence,
  type UsageSymptom,
} from "../model/usage.ts"
import { namesSignIn } from "../model/visits.ts"
import { acceptedChanges } from "../releases/intended-changes.ts"
import { acceptEntry, isAccepted } from "../responses/accepted.ts"
import { isWrite } from "../responses/use.ts"
import type { Region } from "../state/application.ts"
import type { Rollout } from "../state/rollout.ts"
import { type UsageSuspicion, usageSuspicionOf } from "../state/suspicion.ts"
import { blame } from "./blame.ts"
import { restart, testedSince, webFreshSince } from "./fresh-instances.ts"
import { obstacleToSwap, recheck, swap } from "./in-turn.ts"
import { hasFreeTraffic } from "./obstacles.ts"
import { handleRepeat, repeatFailedRead } from "./repeats.ts"
import {
  endSuspicion,
  isPreviousRunning,
  maxStepDuration,
  obstacleToContinue,
  reportHarm,
  startExperiment,
} from "./suspicions.ts"
import {
  describeFailure,
  isHiddenByOutage,
  mayTakeOver,
  obstacleToUse,
  suspect,
  withoutWitness,
} from "./usage-suspicion.ts"
import { verifiedIn } from "./verification.ts"

/** Leaves time to act before the step's own limit, which ends the experiment. */
const diversionTime: Duration = maxStepDuration - 20_000

/** After this many further failures, no client is kept from the previous release any longer. */
const maxWitnessedFailures = 8

/** Nobody may use the endpoint again for days, and a report about a dependency must not stay that long. */
const externalFor: Duration = 30 * 60_000

/**
 * Acts on a comparison of a release's uses with the region's record. The affected requests are given to the previous
 * release and then return, and the release is stopped only if the fault follows it.
 */
export function handleUsage(draft: Draft, assessment: UsageAssessment): void {
  const { rollout: number, since, symptom, evidence, failedReads } = assessment
  const rollout = draft.rollout(number)
  const region = rollout && draft.region(rollout.region)
  if (!rollout || !region || verifiedIn(draft.state, region, draft.at) !== rollout) return
  if (region.maintenance || !hasFreeTraffic(rollout) || since !== rollout.suspicion?.since) return
  // Repeats decide without any further failure, so they go first.
  if (handleRepeat(draft, rollout, assessment) || repeatFailedRead(draft, rollout, failedReads)) return
  const suspicion = usageSuspicionOf(rollout)
  if (suspicion) return evidence && follow(draft, region, rollout, suspicion, evidence, symptom)
  if (symptom && !rollout.repeat && mayTakeOver(draft, rollout, symptom))
    suspect(draft, rollout, withWitness(symptom))
}

/** Nobody signs in twice. If the previous release let everybody in, no later failure could confirm the fault. */
const withWitness = (symptom: UsageSymptom): UsageSymptom =>
  isSignIn(symptom) && symptom.clients.length > 1 ? { ...symptom, witness: symptom.clients.at(-1) } : symptom

const isSignIn = (symptom: UsageSymptom): boolean =>
  isFailure(symptom) && symptom.changes.every(({ endpoint }) => isWrite(endpoint) && namesSignIn(endpoint))

function follow(
  draft: Draft,
  region: Region,
  rollout: Rollout,
  suspicion: UsageSuspicion,
  evidence: UsageEvidence,
  found: UsageSymptom | undefined,
): void {
  const { symptom, step } = suspicion
  const { result } = evidence
  if (symptom.failedRead && step !== "reported") return widen(draft, rollout, symptom, evidence, found)
  if (result === "recovered") return endSuspicion(draft, rollout, "the affected requests work again")
  const cause = suspicion.step === "reported" ? suspicion.cause : undefined
  const hasHelped = evidence.previous.n > 0 && evidence.previous.k === 0
  const lacksControl = isFailure(symptom) && rollout.restartedAt === undefined && cause === undefined
  if (lacksControl && (hasHelped || result === "confirmed")) return restart(draft, rollout)
  if (result === "confirmed" && cause !== "release")
    return blame(draft, rollout, symptom, findingOf(symptom, evidence))
  if (result === "shared" && cause === undefined) return excuse(draft, rollout, symptom, evidence)
  if (suspicion.step === "reported") return followReport(draft, rollout, suspicion, evidence, found)
  if (step === "diversion" || step === "swap")
    return followPrevious(draft, region, rollout, suspicion, evidence, found)
  const hasFailedAgain = evidence.lastAffectedAt > (testedSince(draft.state, region, rollout) ?? draft.at)
  if (hasFailedAgain || (symptom.witness !== undefined && evidence.lacksOnlySuccess))
    followRelease(draft, rollout, suspicion, evidence)
}

/** Ends a step on the previous release once that has served the affected requests often enough. */
function followPrevious(
  draft: Draft,
  region: Region,
  rollout: Rollout,
  { symptom, step, since }: UsageSuspicion,
  evidence: UsageEvidence,
  found: UsageSymptom | undefined,
): void {
  const worked = evidence.previous.n - evidence.previous.k
  const isOver =
    worked >= successesFor(symptom, evidence) || (worked > 0 && draft.at - since >= diversionTime)
  // Uses of an earlier step do not end this one, which helps the clients that have failed since.
  const hasHelped = evidence.lastDivertedAt > since
  if (isOver && hasHelped && step === "swap") return recheck(draft, rollout, symptom)
  if (isOver && hasHelped && webFreshSince(draft.state, region, rollout, draft.at) !== undefined) {
    const because =
      "the previous release has served the affected clients, which now return to rule out a coincidence"
    return startExperiment(draft, rollout, "recheck", symptom, because)
  }
  widen(draft, rollout, symptom, evidence, found)
}

/**
 * Nobody signs in twice, and a change is never confirmed by a single request. A fault that began while the release was
 * working is more often a flaky dependency, which needs more requests to show on the previous release too.
 */
function successesFor(symptom: UsageSymptom, { hasWorked }: UsageEvidence): number {
  const { verified, previousSuccesses } = thresholds.usage
  if (!isFailure(symptom) || isSignIn(symptom)) return verified
  return hasWorked ? 2 * previousSuccesses : previousSuccesses
}

/** The release has failed again. If that is no proof yet for lack of successes, the previous one gets the requests. */
function followRelease(
  draft: Draft,
  rollout: Rollout,
  { symptom, step }: UsageSuspicion,
  { previous, release, lacksOnlySuccess }: UsageEvidence,
): void {
  if (step === "restart") return swap(draft, rollout, symptom)
  const needsSuccess = previous.n - previous.k < thresholds.usage.verified
  if (!needsSuccess || release.k >= maxWitnessedFailures || !isFailure(symptom)) return
  if (servesInTurn(draft.state, rollout)) return swap(draft, rollout, symptom)
  if (symptom.witness !== undefined && !lacksOnlySuccess) return
  const because = "the release has failed again, so the affected clients are sent to the previous one"
  startExperiment(draft, rollout, "diversion", withoutWitness(symptom), because)
}

function followReport(
  draft: Draft,
  rollout: Rollout,
  { symptom, since, cause }: Extract<UsageSuspicion, { step: "reported" }>,
  { result, lastAffectedAt }: UsageEvidence,
  found: UsageSymptom | undefined,
): void {
  if (found && (isNews(found, symptom) || isHiddenByOutage(draft, rollout, found)))
    return suspect(draft, rollout, withWitness(found))
  if (cause === "external" && draft.at - Math.max(since, lastAffectedAt) >= externalFor)
    return endSuspicion(draft, rollout, "no request has failed in this way for half an hour")
  // Further failures may decide it, or the obstacle may have gone.
  const mayDecide = cause === "release" ? isFailure(symptom) : result !== "shared"
  if (mayDecide && lastAffectedAt > since && obstacleToUse(draft, rollout, symptom) === undefined)
    suspect(draft, rollout, withoutWitness(widened({ ...symptom, failedRead: undefined }, found)))
}

function widen(
  draft: Draft,
  { number }: Rollout,
  known: UsageSymptom,
  { lacksOnlySuccess, release }: UsageEvidence,
  found: UsageSymptom | undefined,
): void {
  const wider = widened(known, found)
  const isWitnessDone = known.witness !== undefined && (lacksOnlySuccess || release.k >= maxWitnessedFailures)
  const symptom = isWitnessDone ? withoutWitness(wider) : wider
  if (symptom !== known)
    draft.conclude({ type: "diversion-widened", rollout: number, symptom }, (found ?? known).because)
}

/** Adds further clients, and further endpoints with the same change. Returns `known` if there are none. */
function widened(known: UsageSymptom, found: UsageSymptom | undefined): UsageSymptom {
  const [gravest] = known.changes
  const alike = found?.changes.filter(
    ({ path, severity }) => path === gravest?.path && severity === gravest.severity,
  )
  if (!found || !alike?.length) return known
  const entries = known.changes.map(acceptEntry)
  const changes = [...known.changes, ...alike.filter((one) => !entries.includes(acceptEntry(one)))].slice(
    0,
    maxChanges,
  )
  const clients = [...new Set([...known.clients, ...found.clients])].slice(0, maxClients)
  const isWider = changes.length > known.changes.length || clients.length > known.clients.length
  return isWider ? { ...known, changes, clients } : known
}

/** The same change at a further endpoint is not announced again. */
const isNews = (found: UsageSymptom, known: UsageSymptom): boolean =>
  isFailure(found)
    ? !isFailure(known)
    : !isFailure(known) && found.changes.some(({ path }) => !known.changes.some((one) => one.path === path))

const findingOf = (symptom: UsageSymptom, { release, previous, affected }: UsageEvidence): string =>
  isFailure(symptom)
    ? `${describeFailure(symptom, affected)} (${previous.n - previous.k} of ${previous.n} requests)`
    : `${symptom.because}. In an experiment, ${outOf(release)} further requests were affected, and ${outOf(previous)} on the previous release`

/** The previous release fails too. That shows an external cause only if nothing else has changed for both. */
function excuse(draft: Draft, rollout: Rollout, symptom: UsageSymptom, evidence: UsageEvidence): void {
  // A rollout with a baseline continues, because its analysis sees that both sides fail.
  if (rollout.phase.name !== "succeeded" && !servesInTurn(draft.state, rollout))
    return endSuspicion(draft, rollout, "the previous release is affected too")
  const shared = `${symptom.because}. The previous release is affected too (${outOf(evidence.previous)} requests)`
  const lastGood = draft.rollout(symptom.lastWorkedOn)
  const doubt = evidence.hasWorked
    ? undefined
    : symptom.lastWorkedOn < (rollout.from ?? 0)
      ? `but it was never verified there either; this last worked in ${lastGood ? shortCommit(lastGood.release) : "an older release"}`
      : rollout.releaseCommand && "but this has not worked since the release command ran"
  reportHarm(
    draft,
    rollout,
    symptom,
    doubt === undefined
      ? {
          cause: "external",
          shared: evidence.failedOnPrevious,
          because: `${shared}, so the cause is probably external`,
        }
      : { cause: "unknown", because: `${shared}, ${doubt}` },
  )
}

/** Ends a suspicion that no longer applies, and an experiment that is out of time or no longer allowed. */
export function limitUsageSuspicion(draft: Draft, rollout: Rollout, suspicion: UsageSuspicion): void {
  const { symptom, step, since } = suspicion
  const region = draft.region(rollout.region)
  const accepted = acceptedChanges(draft.state, rollout)
  if (symptom.changes.every((change) => isAccepted(accepted, change)))
    return draft.conclude(
      { type: "suspicion-ended", rollout: rollout.number, dismissed: true },
      "the change was accepted",
    )
  const isStopped = step !== "reported" && !hasFreeTraffic(rollout)
  if (!region || verifiedIn(draft.state, region, draft.at) !== rollout || isStopped)
    return endSuspicion(draft, rollout, "the release is no longer watched")
  if (step === "reported") return
  const obstacle =
    obstacleToContinue(draft, region, rollout) ??
    (step === "swap" ? obstacleToSwap(draft, rollout, symptom) : undefined)
  if (obstacle === undefined && draft.at < since + maxStepDuration) return
  const result =
    obstacle !== undefined
      ? `The experiment was abandoned: ${obstacle}`
      : step === "recheck"
        ? "The previous release served these clients, but too few requests have reached this one since to confirm it"
        : step === "restart"
          ? "The release was restarted, but too few requests came to decide"
          : isPreviousRunning(draft, rollout)
            ? "The affected clients were sent to the previous release, but too few requests came to decide"
            : "The previous release did not start in time for a comparison"
  reportHarm(draft, rollout, symptom, { cause: "unknown", because: `${symptom.because}. ${result}` })
}
