import { autonomyOf } from "../decision/autonomy.ts"
import type { Draft } from "../evolve/draft.ts"
import { isReady } from "../instances/experiment-traffic.ts"
import type { Gap, Hint } from "../model/finding.ts"
import type { Instant } from "../model/time.ts"
import { unreachable } from "../model/unreachable.ts"
import type { Verdict } from "../model/verdict.ts"
import { lacksTraffic } from "../rollout/maintenance.ts"
import { suspendsAnalysis } from "../rollout/open-fault.ts"
import { withoutOverruled, withoutOverruledHarm } from "../rollout/overruled.ts"
import type { AnalysisFact } from "../state/input.ts"
import {
  isHeldForHarm,
  isHeldForOutage,
  type Rollout,
  regionPolicy,
  requiredTime,
  type Stage,
  type Underway,
  underway,
  type Window,
} from "../state/rollout.ts"
import { judgeHistory } from "../watch/history-findings.ts"
import { hintsOf, type Sufficiency, sufficiencyOf } from "./enough-evidence.ts"
import { type Budget, budgetFor } from "./ramp.ts"
import { markUnmeasured } from "./unmeasured.ts"

/** The judge's latest result, related to the progress of its rollout. */
export type Check = {
  readonly fact: AnalysisFact
  readonly rollout: Rollout
  readonly phase: Underway
  /** Undefined until a step has its traffic, when only a regression counts. */
  readonly window: Window | undefined
  /** False without a ready instance, and during a bake whose routes are unknown: nothing may then end the window. */
  readonly hasKnownTraffic: boolean
  /** The window has passed, and no verdict asks for more time. */
  readonly isOver: boolean
  /** All verdicts. At the end of the window, a metric that only one side has reported counts as having no data. */
  readonly verdicts: readonly Verdict[]
  /** The verdicts that the decision depends on. */
  readonly decisive: readonly Verdict[]
  /** Weak findings, which keep the window from ending early. */
  readonly hints: readonly Hint[]
  readonly gaps: readonly Gap[]
  /** Whether a ramp has enough evidence for its next step; undefined without a ramp. */
  readonly rampBudget: Budget | undefined
  /** Whether the window may end early; undefined if its length is fixed. */
  readonly sufficiency: Sufficiency | undefined
}

/** Undefined if the result is about a stage that has ended, or about a time without traffic. */
export function checkOf(draft: Draft, result: AnalysisFact): Check | undefined {
  const rollout = draft.rollout(result.rollout)
  const phase = rollout && underway(rollout.phase)
  if (!rollout || !phase || stageOf(phase) !== result.stage || lacksTraffic(draft.state, rollout))
    return undefined
  if (isHeldForOutage(rollout) || (isHeldForHarm(rollout) && suspendsAnalysis(draft, rollout)))
    return undefined
  // The comparison may have begun anew while this result was being measured.
  if ((result.comparedSince ?? Infinity) < (rollout.comparedSince ?? 0)) return undefined
  const window = windowOf(rollout, phase, result)
  const fact = window || !("window" in phase) ? result : { ...result, observed: phase.window.observed }
  const isBake = fact.stage === "baking"
  const region = draft.region(rollout.region)
  const hasKnownTraffic =
    region !== undefined && isReady(region, rollout.number) && (!isBake || !fact.routesUnknown)
  // No experiment starts while requests are only mirrored, so nothing would end the wait.
  const history =
    fact.stage === "mirroring"
      ? undefined
      : judgeHistory(rollout, withoutOverruledHarm(rollout, fact.assessment ?? {}))
  const judged = [...fact.verdicts, ...(history?.verdicts ?? [])]
  const hints = hintsOf(rollout, fact)
  const isPending =
    withoutOverruled(rollout, judged).some(({ pending }) => pending) &&
    autonomyOf(draft, rollout, "advance") !== "dry-run"
  const hasElapsed =
    window !== undefined && fact.observed >= requiredTime(window, draft.limits.slower !== undefined)
  const isOver = hasKnownTraffic && hasElapsed && !isPending
  const withUnmeasured = markUnmeasured(draft.state, rollout, phase, judged)
  // One side may report later than the other, so it has until the end of the window.
  const verdicts = isOver ? withUnmeasured : judged
  // Overruled harm fits no budget, so each step then takes its whole window.
  const hasBudget = window !== undefined && rollout.overruled === undefined
  const rampBudget = hasBudget
    ? budgetFor(rollout, phase, withUnmeasured, fact.isIncomplete === true)
    : undefined
  // Trouble in several applications at once is no time for shortcuts, and a ramp has its own budget.
  const isFixed =
    !hasBudget || !hasKnownTraffic || draft.limits.slower !== undefined || rampBudget !== undefined
  return {
    fact,
    rollout,
    phase,
    window,
    hasKnownTraffic,
    isOver,
    verdicts,
    decisive: withoutOverruled(rollout, verdicts).filter(
      (verdict) =>
        // Only an experiment can confirm `history`, so its absence of a finding speaks for nothing.
        !(verdict.kind === "ok" && history?.verdicts.includes(verdict)) &&
        (!isBake || fact.sourceBroken || decidesBake(verdict, isOver)),
    ),
    hints,
    gaps: [...(fact.gaps ?? []), ...(history?.gaps ?? [])],
    rampBudget: fact.sourceBroken || isPending || !hasKnownTraffic ? undefined : rampBudget,
    sufficiency: isFixed ? undefined : sufficiencyOf(rollout, phase, fact, withUnmeasured, hints),
  }
}

/** The window to which a result counts: none before its step has its traffic, or if it was measured before then. */
function windowOf(rollout: Rollout, phase: Underway, { observedSince }: AnalysisFact): Window | undefined {
  if (!("window" in phase) || (phase.name === "shifting" && phase.reachedAt === undefined)) return undefined
  return observedSince === undefined || observedSince === judgedFrom(rollout, phase)
    ? phase.window
    : undefined
}

/** When the warm-up of a phase ends, and its window begins. That of a step starts when it has its traffic. */
export function judgedFrom(rollout: Rollout, phase: Underway): Instant {
  const since = phase.name === "shifting" ? (phase.reachedAt ?? phase.since) : phase.since
  return since + (regionPolicy(rollout).compare?.warmup ?? 0)
}

export function stageOf(phase: Underway): Stage | undefined {
  switch (phase.name) {
    case "mirroring":
    case "shifting":
    case "baking":
      return phase.name
    case "provisioning":
    case "verifying":
      return phase.step > 0 ? "shifting" : undefined
    default:
      return unreachable(phase)
  }
}

/** A bake waits only for a suspected endpoint, and for a critical metric that was never measured. */
const decidesBake = ({ kind, critical, canary, paths }: Verdict, isOver: boolean): boolean =>
  kind === "ok" ||
  kind === "worse" ||
  (kind === "unsure" && paths !== undefined) ||
  (isOver && kind === "nodata" && critical && canary === undefined)
