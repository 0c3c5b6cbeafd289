import { autonomyOf } from "../decision/autonomy.ts"
import { stopsRelease } from "../decision/decide-action.ts"
import type { Draft } from "../evolve/draft.ts"
import { whyPreviousCannotStart } from "../instances/kept-pools.ts"
import { isLeaving } from "../instances/traffic.ts"
import { shortCommit } from "../model/ids.ts"
import { outOf } from "../model/proportion.ts"
import { historyName } from "../model/signal-table.ts"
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
import { stop } from "../rollout/stop.ts"
import { isHeldForOutage, type Rollout, regionPolicy } from "../state/rollout.ts"
import { type UsageSuspicion, usageSuspicionOf } from "../state/suspicion.ts"
import { actionForHarm } from "./history-findings.ts"
import { blameLate, obstacleToLateAction } from "./late-faults.ts"
import {
  endSuspicion,
  isPreviousRunning,
  maxStepDuration,
  obstacleToAnyExperiment,
  obstacleToContinue,
  reportHarm,
  startExperiment,
} from "./suspicions.ts"
import { verifiedIn } from "./verification.ts"

/** Leaves time to act before the step's own limit, which ends the experiment. */
const diversionTime: Duration = maxStepDuration - 20_000

/** After this many further failures, no client is kept from the previous release any longer. */
const maxWitnessedFailures = 8

/** Nobody may use the endpoint again for days, and a report about a dependency must not stay that long. */
const externalFor: Duration = 30 * 60_000

/**
 * Acts on a comparison of a release's uses with the region's record. The affected clients are diverted to the
 * previous release and then return, and the release is stopped only if the fault follows it.
 */
export function handleUsage(
  draft: Draft,
  { rollout: number, since, symptom, evidence }: UsageAssessment,
): void {
  const rollout = draft.rollout(number)
  const region = rollout && draft.region(rollout.region)
  if (!rollout || !region || verifiedIn(draft.state, region, draft.at) !== rollout) return
  if (region.maintenance || !hasFreeTraffic(rollout) || since !== rollout.suspicion?.since) return
  const suspicion = usageSuspicionOf(rollout)
  if (suspicion) return evidence && follow(draft, rollout, suspicion, evidence, symptom)
  if (symptom && mayTakeOver(draft, rollout, symptom)) suspect(draft, rollout, withWitness(symptom))
}

/** Nobody signs in twice. If the previous release let everybody in, no later failure could confirm the fault. */
function withWitness(symptom: UsageSymptom): UsageSymptom {
  const isSignIn =
    isFailure(symptom) && symptom.changes.every(({ endpoint }) => isWrite(endpoint) && namesSignIn(endpoint))
  return isSignIn && symptom.clients.length > 1 ? { ...symptom, witness: symptom.clients.at(-1) } : symptom
}

const withoutWitness = ({ witness: _, ...symptom }: UsageSymptom): UsageSymptom => symptom

/** A release that is stopped, or awaits a decision to stop it, needs no further evidence. */
function hasFreeTraffic(rollout: Rollout): boolean {
  const { phase } = rollout
  if (isLeaving(rollout) || isHeldForOutage(rollout)) return false
  return (
    phase.name !== "holding" ||
    (phase.hold.why !== "halted" && (phase.hold.proposal ?? "advance") === "advance")
  )
}

/** A report about the whole region gives way only if this experiment can settle what it has left open. */
function mayTakeOver(draft: Draft, rollout: Rollout, symptom: UsageSymptom): boolean {
  const { suspicion, phase } = rollout
  if (!suspicion) return true
  if (suspicion.step !== "reported" || phase.name !== "succeeded" || !isFailure(symptom)) return false
  if (suspicion.symptom.kind !== "errors") return true
  return suspicion.cause === "unknown" && !suspicion.symptom.isDown && !obstacleTo(draft, rollout, symptom)
}

function suspect(draft: Draft, rollout: Rollout, symptom: UsageSymptom): void {
  const obstacle = obstacleTo(draft, rollout, symptom)
  if (obstacle === undefined) {
    const because = `${symptom.because}, so the affected clients are sent to the previous release`
    return startExperiment(draft, rollout, "diversion", symptom, because)
  }
  const because = `${symptom.because}. It was not compared with the previous release, because ${obstacle}`
  reportHarm(draft, rollout, symptom, { cause: "unknown", because })
}

/** Why the affected clients may not be sent to the previous release now. */
function obstacleTo(draft: Draft, rollout: Rollout, symptom: UsageSymptom): string | undefined {
  const isLive = rollout.phase.name === "succeeded"
  // The previous release would hand out again what this one may withhold on purpose.
  if (isLive && !isFailure(symptom) && symptom.changes[0]?.variant !== "slower")
    return "the change may be intended"
  if (regionPolicy(rollout).holdRequests || rollout.strategy === "recreate")
    return "two releases may not serve at once"
  const ofAutonomy = autonomyOf(draft, rollout, "halt") === "auto" ? undefined : "autonomy.halt is not auto"
  return (
    (isLive ? obstacleToLateAction(draft, rollout) : ofAutonomy) ??
    obstacleToAnyExperiment(draft, rollout) ??
    (isPreviousRunning(draft, rollout) ? undefined : whyPreviousCannotStart(draft, rollout))
  )
}

function follow(
  draft: Draft,
  rollout: Rollout,
  suspicion: UsageSuspicion,
  evidence: UsageEvidence,
  found: UsageSymptom | undefined,
): void {
  const { symptom, step, since } = suspicion
  const { result, previous, lastAffectedAt } = evidence
  if (result === "recovered") return endSuspicion(draft, rollout, "the affected requests work again")
  const cause = suspicion.step === "reported" ? suspicion.cause : undefined
  if (result === "confirmed" && cause !== "release" && isPreviousRunning(draft, rollout))
    return blame(draft, rollout, symptom, evidence)
  if (result === "shared" && cause === undefined) return excuse(draft, rollout, symptom, evidence)
  const worked = previous.n - previous.k
  const isOver = worked >= thresholds.usage.verified || (worked > 0 && draft.at - since >= diversionTime)
  // Uses of an earlier diversion do not end this one, which helps the clients that have failed since.
  if (step === "diversion" && isOver && evidence.lastDivertedAt > since) {
    const because =
      "the previous release has served the affected clients, which now return to rule out a coincidence"
    return startExperiment(draft, rollout, "recheck", symptom, because)
  }
  if (step === "diversion") return widen(draft, rollout, symptom, evidence, found)
  const needsWitness = symptom.witness !== undefined && worked < thresholds.usage.verified
  if (step === "recheck" && needsWitness && evidence.lacksOnlySuccess) {
    const because =
      "the release has refused a sign-in again, so the last affected client is sent to the previous one"
    return startExperiment(draft, rollout, "diversion", withoutWitness(symptom), because)
  }
  if (cause === undefined) return
  if (found && isNews(found, symptom)) return suspect(draft, rollout, withWitness(found))
  if (cause === "external" && draft.at - Math.max(since, lastAffectedAt) >= externalFor)
    return endSuspicion(draft, rollout, "no request has failed in this way for half an hour")
  // Further failures may decide it, or the obstacle may have gone.
  const mayDecide =
    (cause === "unknown" && result !== "shared") || (cause === "release" && isFailure(symptom))
  if (mayDecide && lastAffectedAt > since && obstacleTo(draft, rollout, symptom) === undefined)
    suspect(draft, rollout, withoutWitness(widened(symptom, found)))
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

function blame(draft: Draft, rollout: Rollout, symptom: UsageSymptom, evidence: UsageEvidence): void {
  const { release, previous } = evidence
  const because = `${symptom.because}. In an experiment, ${outOf(release)} further requests were affected, and ${outOf(previous)} on the previous release`
  const report = (): void => reportHarm(draft, rollout, symptom, { cause: "release", because })
  if (rollout.phase.name === "succeeded")
    return isFailure(symptom) ? blameLate(draft, rollout, symptom, because) : report()
  const action = actionForHarm(rollout, isFailure(symptom) ? "failure" : "change")
  const autonomy = autonomyOf(draft, rollout, action)
  if (action !== "rollback" || autonomy !== "auto" || draft.limits.noAutomaticRollback) report()
  if (stopsRelease(action) && autonomy !== "dry-run")
    stop(draft, rollout, { action, autonomy, because, rule: historyName })
}

/** The previous release fails too. That shows an external cause only if nothing else has changed for both. */
function excuse(draft: Draft, rollout: Rollout, symptom: UsageSymptom, evidence: UsageEvidence): void {
  if (rollout.phase.name !== "succeeded")
    return endSuspicion(draft, rollout, "the previous release is affected too")
  const shared = `${symptom.because}. The previous release is affected too (${outOf(evidence.previous)} requests)`
  const lastGood = draft.rollout(symptom.lastWorkedOn)
  const doubt = evidence.hasWorked
    ? undefined
    : symptom.lastWorkedOn !== rollout.from
      ? `but it was never verified there either; this last worked in ${lastGood ? shortCommit(lastGood.release) : "an older release"}`
      : rollout.releaseCommand && "but this has not worked since the release command ran"
  reportHarm(
    draft,
    rollout,
    symptom,
    doubt === undefined
      ? { cause: "external", because: `${shared}, so the cause is probably external` }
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
  const obstacle = obstacleToContinue(draft, region, rollout)
  if (obstacle === undefined && draft.at < since + maxStepDuration) return
  const result =
    obstacle !== undefined
      ? `The experiment was abandoned: ${obstacle}`
      : step === "recheck"
        ? "The previous release served these clients, but too few requests have reached this one since to confirm it"
        : isPreviousRunning(draft, rollout)
          ? "The affected clients were sent to the previous release, but too few requests came to decide"
          : "The previous release did not start in time for a comparison"
  reportHarm(draft, rollout, symptom, { cause: "unknown", because: `${symptom.because}. ${result}` })
}
