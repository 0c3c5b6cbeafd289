import { ofKind } from "../conditions/condition.ts"
import { shortCommit } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import { errorVerdict } from "../rollout/failing-baseline.ts"
import { awaitsRollbackBudget } from "../rollout/hold.ts"
import { explainQueueHalt, pendingCheck } from "../rollout/queued-checks.ts"
import type { Application, Region } from "../state/application.ts"
import { crashCount } from "../state/crashes.ts"
import { activeIn, displacedIn, productionRegions, stableIn } from "../state/places.ts"
import { proposedStop } from "../state/proposal.ts"
import { isOpen, terminal, underway } from "../state/rollout.ts"
import { crashLoopOf } from "./crash-loops.ts"
import { suspectedDataChange } from "./data-changes.ts"
import { clause, type Description, joinSentences, type Situation, withReminder } from "./description.ts"
import { acceptable } from "./operator-actions.ts"
import { runningReleaseCommand } from "./release-command.ts"
import { rollbackAdvice } from "./rollback-advice.ts"
import { proposalState } from "./rollouts.ts"
import { serverCause } from "./server-faults.ts"
import { suspicionIn } from "./suspicions.ts"
import { commandLine } from "./text.ts"

export const productionCrashLoop = (situation: Situation): Description | undefined =>
  crashLoopIn(situation, productionRegions(situation.app))

export const otherCrashLoop = (situation: Situation): Description | undefined =>
  crashLoopIn(situation, situation.app.regions)

function crashLoopIn(situation: Situation, regions: readonly Region[]): Description | undefined {
  const loop = crashLoopOf(situation.app, regions, situation.at)
  const region = loop && regions.find(({ stable }) => stable === loop.rollout)
  const change = region && (serverCause(situation, region.name) ?? suspectedDataChange(situation, region))
  return change ? { ...loop, hint: joinSentences([change.sentence, change.action]) } : loop
}

export const productionErrors = (situation: Situation): readonly Description[] => errorsIn(situation, true)
export const otherErrors = (situation: Situation): readonly Description[] => errorsIn(situation, false)

export const isolatedErrors = ({ app, conditions }: Situation): readonly Description[] =>
  ofKind(conditions, "requests-failing")
    .filter(({ isIsolated }) => isIsolated)
    .map((condition) =>
      withReminder({
        sentence: `A client in ${condition.region} keeps sending requests that have never worked: ${condition.message}.`,
        action: `These failures do not count for or against a release. To find them, run: immunity logs ${app.app}`,
        explains: condition,
      }),
    )

export const unreachableRegion = ({ app, conditions }: Situation): readonly Description[] =>
  ofKind(conditions, "region-unreachable").map(({ region, message }) => ({
    announcement: productionRegions(app).some(({ name }) => name === region) ? "outage" : "symptom",
    sentence: `Region ${region} is unreachable: ${clause(message)}.`,
    action:
      "Free the listen address if it is in use, or change it in immunity.yaml. Traffic then resumes automatically.",
    rollout: app.regions.find(({ name }) => name === region)?.stable,
  }))

export const missingCertificate = ({ conditions }: Situation): readonly Description[] =>
  ofKind(conditions, "certificate-missing").map(({ host, message }) => ({
    sentence: `${host} is unreachable over TLS.`,
    action: `${clause(message)}.`,
    reminder: `${clause(message)}.`,
  }))

/** Failing requests are reported in any phase, because the analysis may have missed them. */
function errorsIn(situation: Situation, isProduction: boolean): readonly Description[] {
  const { app, conditions } = situation
  const failing = ofKind(conditions, "requests-failing").filter(({ isIsolated }) => !isIsolated)
  return app.regions.flatMap((region) => {
    const errors = failing.find((condition) => condition.region === region.name)
    if (!errors || region.policy.production !== isProduction) return []
    const summary = `Requests in ${region.name} are failing: ${clause(errors.message)}`
    const cause =
      serverCause(situation, region.name) ??
      suspicionIn(situation, region) ??
      suspectedReleaseCommand(situation, region) ??
      failingSide(situation, region) ??
      recentRollback(situation, region) ??
      suspectedDataChange(situation, region)
    return cause
      ? [
          {
            ...cause,
            announcement: isProduction ? "outage" : "symptom",
            sentence: `${summary}. ${cause.sentence}`,
          },
        ]
      : [blameServingRelease(situation, region, summary)]
  })
}

/** The error rate covers the last minute, which must not suggest a second rollback. */
function recentRollback({ app, at }: Situation, region: Region): Description | undefined {
  const latest = Object.values(app.rollouts).findLast((one) => one.region === region.name && one.hadTraffic)
  if (!latest) return undefined
  const { phase, release } = latest
  // A displaced release that an operator has rolled back keeps its phase.
  const endedAt =
    phase.name === "rolled-back"
      ? phase.at
      : phase.name === "superseded"
        ? app.quarantine[release]?.at
        : undefined
  if (endedAt === undefined || at - endedAt > 30_000) return undefined
  return {
    sentence: `This includes the time before ${shortCommit(latest.release)} was rolled back.`,
    action: `Check that the errors stop: immunity status ${app.app}`,
    rollout: latest.number,
  }
}

function blameServingRelease({ app, at }: Situation, region: Region, summary: string): Description {
  const serving = activeIn(app, region)?.hadTraffic
    ? region.active
    : (region.displaced?.pool ?? region.stable ?? region.active)
  const rollout = app.rollouts[serving ?? 0]
  const role = region.stable === undefined || serving === region.stable ? "live" : "being rolled out"
  return {
    sentence: `${summary}${rollout ? `; ${shortCommit(rollout.release)} is ${role} there` : ""}.`,
    action: joinSentences([
      approvalOfFix(app, region, at) ??
        `Check the application's dependencies and its log (immunity logs ${app.app}), and push a fix if one is needed.`,
      rollout && rollbackAdvice(app, rollout, at, "If that release is the cause"),
    ]),
    rollout: serving,
  }
}

/** A release that waits at the region's gate during an incident is likely to be its fix. */
function approvalOfFix(app: Application, region: Region, at: Instant): string | undefined {
  const waiting = activeIn(app, region)
  if (waiting?.phase.name !== "queued") return undefined
  const bypass = pendingCheck(waiting)?.bypass(app, waiting)
  if (bypass) return `${shortCommit(waiting.release)} is ${bypass}.`
  const halt = explainQueueHalt(app, waiting)
  if (halt) return `${shortCommit(waiting.release)} is halted, because ${halt.because}. ${halt.advice}.`
  const [approve] = acceptable(
    app,
    [{ type: "approve", rollout: waiting.number, reason: "WHY", bound: {} }],
    at,
  )
  return (
    approve &&
    `${shortCommit(waiting.release)} is waiting for approval. If it is the fix, run: ${commandLine(app.app, approve)}.`
  )
}

/** A migration can lock the data of the release that is serving. */
function suspectedReleaseCommand(situation: Situation, { name }: Region): Description | undefined {
  const isSuspected = ofKind(situation.conditions, "release-command-suspected").some(
    ({ region }) => region === name,
  )
  const running = isSuspected ? runningReleaseCommand(situation) : undefined
  return (
    running && {
      ...running,
      sentence: `${running.sentence} The errors began after it started, so it may be the cause.`,
    }
  )
}

/** During a rollout, says so if the errors do not come from the new release, which may well be the fix. */
function failingSide(situation: Situation, region: Region): Description | undefined {
  const { app } = situation
  const [active, stable] = [activeIn(app, region), stableIn(app, region)]
  if (!active || !stable) return undefined
  const [next, previous] = [
    shortCommit(active.release),
    shortCommit((displacedIn(app, region) ?? stable).release),
  ]
  const target = `${app.app}#${active.number}`
  if (!isOpen(active) && !terminal(active.phase) && active.hadTraffic)
    return {
      sentence: `${next} is being rolled back to ${previous}${"because" in active.phase ? `: ${clause(active.phase.because)}` : ""}.`,
      action: `Check that the errors stop: immunity status ${app.app}`,
      rollout: active.number,
    }
  if (!underway(active.phase)) return undefined
  const proposed = proposedStop(active) && proposalState(situation, active)
  if (proposed && awaitsRollbackBudget(active))
    return {
      ...proposed,
      sentence: `This includes the time before ${next} failed its analysis and lost its traffic.`,
    }
  if (proposed && region.weights[active.number]) return proposed
  // A release whose instances keep crashing has no weight between two of them.
  if (active.hadTraffic && crashCount(active) > 0 && !region.weights[active.number]) return undefined
  const { canary, control: baseline } = errorVerdict(active, active.lastEvaluation?.verdicts ?? []) ?? {}
  const isBaselineFailing =
    active.expedited ||
    !region.weights[active.number] ||
    (canary && baseline && baseline.value > 2 * canary.value)
  if (isBaselineFailing) {
    const needsApproval = active.phase.name === "holding" && active.phase.hold.proposal === "advance"
    return {
      sentence: `The errors come from the previous release ${previous}, not from ${next}.`,
      action: needsApproval
        ? `To promote ${next}, run: immunity approve ${target} --reason WHY`
        : `Rolling back ${next} would not help. Follow its rollout: immunity why ${target}`,
      rollout: active.number,
    }
  }
  if (!region.weights[stable.number] || (canary && baseline && canary.value > 2 * baseline.value))
    return undefined
  return {
    sentence: `${previous} and ${next} both receive traffic, and the errors cannot be attributed to one of them yet.`,
    action: `Compare them: immunity why ${target}. If ${next} is the cause: immunity rollback ${target} --reason WHY`,
    rollout: active.number,
  }
}
