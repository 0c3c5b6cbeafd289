import { thresholds } from "../model/thresholds.ts"
import type { Instant } from "../model/time.ts"
import type { Recorded } from "../state/events.ts"
import {
  type Evaluation,
  enoughEvidence,
  isStopped,
  type Phase,
  queueHaltOf,
  type Rollout,
  regionPolicy,
  type Stage,
  type Underway,
  underway,
  type Window,
} from "../state/rollout.ts"
import { withCrashesForgotten } from "./evolve-crashes.ts"

/** The rollout after an event about it. Total: an event that does not fit changes nothing. */
export function evolveRollout(rollout: Rollout, recorded: Recorded): Rollout {
  const { event, at, by } = recorded
  const phase = (next: Phase): Rollout => ({ ...rollout, phase: next })
  const ended = (next: Phase): Rollout => ({ ...rollout, phase: next, endedAt: at })
  switch (event.type) {
    case "gate-approved":
      return { ...rollout, approval: { by, reason: event.reason, at } }
    case "gate-rejected":
      return ended({ name: "cancelled", at, by, because: event.reason })
    case "gate-expired":
      return ended({ name: "cancelled", at, by, because: "the approval request expired" })
    case "rollout-superseded":
      return ended({
        name: "superseded",
        at,
        by: event.supersededBy,
        // One that begins again with the same release is checked again.
        ...(((queueHaltOf(rollout) && event.supersededBy !== rollout.release) ||
          event.keepsWeight !== undefined) && { wasHalted: true }),
      })
    case "contract-held":
      return { ...rollout, reportedContractWait: event.because }
    case "capacity-lacking":
      return rollout.phase.name === "queued"
        ? phase({ ...rollout.phase, lacks: { of: event.of, because: event.because, since: at } })
        : rollout
    case "rollout-started":
      return { ...rollout, startedAt: at, ...(event.alpha === undefined ? {} : { alpha: event.alpha }) }
    case "provisioning-started":
      return withEvidenceOfStep(
        phase({ name: "provisioning", step: event.step, since: at, deadline: event.deadline }),
      )
    case "verifying-started":
      return phase({ name: "verifying", step: event.step, since: at, tests: event.tests })
    case "test-passed":
      return during(rollout, (now) => tested(now, event.job, true))
    case "test-repeated":
      return during(rollout, (now) => repeated(now, event.job, event.again, event.because))
    case "test-failed":
      return during(rollout, (now) => tested(now, event.job, false, event.because))
    case "mirroring-started":
      return phase({
        name: "mirroring",
        since: at,
        window: windowOf(regionPolicy(rollout).compare?.for ?? 0),
      })
    case "step-started":
      return {
        ...phase({
          name: "shifting",
          step: event.step,
          since: at,
          reachedAt: undefined,
          window: windowOf(regionPolicy(rollout).compare?.for ?? 0),
        }),
        hadTraffic: true,
        ...(rollout.stepSize === undefined ? {} : { stepSize: undefined }),
      }
    case "step-reached":
      return during(rollout, (now) => (now.name === "shifting" ? { ...now, reachedAt: at } : now))
    case "evaluated":
      return during(evaluated(rollout, event.evaluation), (now) =>
        "window" in now ? { ...now, window: progressed(now.window, event) } : now,
      )
    case "window-extended":
      return during(rollout, (now) =>
        "window" in now ? { ...now, window: { ...now.window, extensions: event.extensions } } : now,
      )
    case "held": {
      const active = underway(rollout.phase)
      return active ? phase({ name: "holding", since: at, during: active, hold: event.hold }) : rollout
    }
    case "hold-ended":
      return resumed(
        event.declined ? { ...rollout, overruled: event.declined.overruled } : rollout,
        recorded,
        event.afresh,
      )
    case "bake-started": {
      const { bake } = regionPolicy(rollout)
      const window = windowOf(rollout.expedited ? Math.min(bake, expeditedBake) : bake)
      return phase({ name: "baking", since: at, window })
    }
    case "abort-started":
      return {
        ...phase({ name: "aborting", since: at, because: event.because, to: event.to, then: event.then }),
        ...(event.repeatable ? { repeatable: true } : {}),
        ...(rollout.suspicion && { suspicion: undefined }),
        endedAt: undefined,
      }
    case "weight-returned":
      return rollout.phase.name === "aborting" ? phase({ ...rollout.phase, name: "rolling-back" }) : rollout
    case "rolled-back":
      return ended({ name: "rolled-back", at, because: reason(rollout) })
    case "rollout-failed":
      return ended({ name: "failed", at, because: reason(rollout) })
    case "rollout-not-proven":
      return ended({ name: "not-proven", at, because: reason(rollout) })
    case "rollout-cancelled":
      return ended({ name: "cancelled", at, by, because: event.because })
    case "rollback-failed":
      return ended({ name: "rollback-failed", at, because: event.because })
    case "rollout-succeeded":
      return event.stopgap && rollout.purpose === "deploy"
        ? { ...rollout, phase: { name: "succeeded", at }, endedAt: at, stopgap: true }
        : ended({ name: "succeeded", at })
    default:
      return rollout.purpose === "deploy" ? evolveDeployment(rollout, recorded) : rollout
  }
}

/** Events that only the rollout of a new release has. */
function evolveDeployment(
  rollout: Extract<Rollout, { purpose: "deploy" }>,
  { event, at, by }: Recorded,
): Rollout {
  switch (event.type) {
    case "release-command-started":
      return { ...rollout, releaseCommand: { job: event.job, passed: undefined } }
    case "release-command-interrupted":
      return { ...rollout, releaseCommand: { job: event.job, passed: undefined, stoppedBy: by } }
    case "release-command-ended": {
      const releaseCommand = {
        ...rollout.releaseCommand,
        job: event.job,
        passed: event.failure === undefined,
        because: event.failure,
        ...(rollout.policy.signals?.history && { endedAt: at }),
      }
      // The time that the command took does not count towards the deadline of the instances.
      const deadline = at + regionPolicy(rollout).deadline
      return during({ ...rollout, releaseCommand }, (now) =>
        now.name === "provisioning" ? { ...now, since: at, deadline } : now,
      )
    }
    case "rollout-expedited":
      return { ...rollout, schedule: event.schedule, expedited: true }
    default:
      return rollout
  }
}

/** There is no healthy release to roll back to, and later regions are waiting for the same fix. */
const expeditedBake = 30_000

function resumed(rollout: Rollout, { at, by }: Recorded, isAfresh: true | undefined): Rollout {
  if (rollout.phase.name !== "holding") return rollout
  const { during: phase, hold } = rollout.phase
  return {
    // The previous release crashed too, so these crashes say nothing about this one.
    ...(hold.why === "outage" ? withCrashesForgotten(rollout) : rollout),
    ...(isAfresh ? { phase: afresh(phase, at), comparedSince: at } : { phase }),
    ...(by !== "immunity" &&
      isStopped(rollout) &&
      hasCrashedOften(rollout) && { dismissed: [...(rollout.dismissed ?? []), "crashes"] }),
  }
}

/** An operator who continues such a rollout knows of its crashes. */
const hasCrashedOften = ({ crashes = {} }: Rollout): boolean =>
  Object.values(crashes).some(
    ({ rounds, series }) => Math.max(rounds.length, series?.crashes ?? 0) >= thresholds.crashes.rounds,
  )

/** The same step from its start, with a new window. */
function afresh(active: Underway, at: Instant): Underway {
  if (!("window" in active)) return active
  const again = { ...active, since: at, window: windowOf(active.window.needed) }
  return again.name === "shifting" ? { ...again, reachedAt: undefined } : again
}

function withEvidenceOfStep({ hasEnoughEvidence: _, ...rollout }: Rollout): Rollout {
  return rollout.lastEvaluation?.decision.rule === enoughEvidence
    ? { ...rollout, hasEnoughEvidence: true }
    : rollout
}

const progressed = (
  { needed, extensions }: Window,
  { observed, expected }: Pick<Window, "observed" | "expected">,
): Window => ({ needed, observed, extensions, ...(expected !== undefined && { expected }) })

const windowOf = (needed: number): Window => ({ needed, observed: 0, extensions: 0 })

function during(rollout: Rollout, change: (active: Underway) => Underway): Rollout {
  const { phase } = rollout
  if (phase.name === "holding") return { ...rollout, phase: { ...phase, during: change(phase.during) } }
  const active = underway(phase)
  return active ? { ...rollout, phase: change(active) } : rollout
}

/** A hold that waits for data or for the baseline takes its reason from the latest evaluation. */
function evaluated(rollout: Rollout, evaluation: Evaluation): Rollout {
  const { number, stage, requests } = evaluation
  // The count begins again when another control plane takes over.
  const counted = requests !== undefined && {
    requests: { ...rollout.requests, [stage]: Math.max(requests, rollout.requests?.[stage] ?? 0) },
  }
  const next = {
    ...rollout,
    evaluations: number,
    lastEvaluation: evaluation,
    ...counted,
    ...stagesBefore(rollout, stage),
  }
  const { phase } = rollout
  if (phase.name !== "holding" || evaluation.decision.action !== "hold") return next
  const { hold } = phase
  if (hold.weight === "zero" || (hold.why !== "no-data" && hold.why !== "baseline-unhealthy")) return next
  return { ...next, phase: { ...phase, hold: { ...hold, because: evaluation.decision.because } } }
}

function stagesBefore(
  { earlierStages = [], lastEvaluation: last }: Rollout,
  next: Stage,
): Pick<Rollout, "earlierStages"> {
  if (!last || last.stage === next) return {}
  const verdicts = last.verdicts.map(({ metric, kind, because, paths, canary }) => ({
    metric,
    kind,
    because,
    paths,
    canary,
  }))
  return {
    earlierStages: [
      ...earlierStages.filter(({ stage }) => stage !== next),
      { stage: last.stage, hints: last.hints, gaps: last.gaps, verdicts },
    ],
  }
}

function tested(active: Underway, job: string, passed: boolean, because?: string): Underway {
  if (active.name !== "verifying") return active
  const ended = { passed, ...(because === undefined ? {} : { because }) }
  return { ...active, tests: active.tests.map((test) => (test.job === job ? { ...test, ...ended } : test)) }
}

function repeated(active: Underway, job: string, again: string, before: string): Underway {
  if (active.name !== "verifying") return active
  return {
    ...active,
    tests: active.tests.map((test) => (test.job === job ? { ...test, job: again, before } : test)),
  }
}

const reason = (rollout: Rollout): string => ("because" in rollout.phase ? rollout.phase.because : "")
