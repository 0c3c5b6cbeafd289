import { type Blocker, blockerOf } from "../conditions/blockers.ts"
import { autonomyFor } from "../decision/autonomy.ts"
import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import type { Instant } from "../model/time.ts"
import { notYetGone } from "../operations/remove.ts"
import type { Application } from "../state/application.ts"
import type { External, ExternalAnalysis, ExternalFact, Protection, Selectors } from "../state/external.ts"
import { type Conclusion, conclude } from "./conclude.ts"
import { requestRollback } from "./rollback.ts"
import { selectorsProblem } from "./selectors.ts"
import { intervalCount, settingsProblem } from "./settings.ts"

export const runningAnalysis = ({ external }: Application): ExternalAnalysis | undefined =>
  external?.analyses.find(({ outcome }) => outcome === undefined)

export const deploymentBlocker = (
  app: Application,
  at: Instant,
): Blocker<"locked" | "paused" | "frozen"> | undefined => blockerOf({ state: app, at }, "advance")

/** Registers an application that another system deploys, or replaces its settings. */
export function protect(draft: Draft, protection: Protection): Refusal | undefined {
  const { app, source } = draft.state
  if (source.url !== "") return refuse("wrong-phase", `Immunity already deploys ${app}; choose another name`)
  const problem = settingsProblem(protection.settings)
  const refusal = problem ? refuse("bad-request", problem) : notYetGone(draft.state)
  if (!refusal) draft.add({ type: "app-protected", protection }, `the mode is ${protection.mode}`)
  return refusal
}

/** Repeating the command joins the running analysis, so that a pipeline can retry it. */
export function startAnalysis(
  draft: Draft,
  { release, canary, baseline }: Selectors & { readonly release: string },
): Refusal | undefined {
  const { app, external, nextRollout } = draft.state
  if (!external)
    return refuse(
      "wrong-phase",
      `Immunity deploys and analyzes ${app} itself; register other deployments with: immunity app protect`,
    )
  const problem = selectorsProblem({ canary, baseline })
  if (problem) return refuse("bad-request", problem)
  const running = runningAnalysis(draft.state)
  if (running?.release === release && running.spec.canary === canary && running.spec.baseline === baseline)
    return undefined
  const blocked = deploymentBlocker(draft.state, draft.at)
  if (blocked) return refuse(blocked.why, `${app} is ${blocked.because}; see: immunity status ${app}`)
  if (running)
    end(draft, external, running, {
      outcome: "superseded",
      action: "hold",
      rule: "none",
      because: `replaced by ${release}`,
    })
  const spec = {
    ...external.settings,
    canary,
    baseline,
    from: Math.round(draft.at + external.settings.warmupMs),
  }
  draft.add(
    { type: "analysis-started", analysis: nextRollout, release, spec },
    `comparing ${canary} with ${baseline}`,
  )
  return undefined
}

/** Records about ten evaluations per analysis, and acts on the final one. */
export function analyzed(draft: Draft, { analysis, progress }: ExternalFact): undefined {
  const [{ external }, running] = [draft.state, runningAnalysis(draft.state)]
  if (!external || running?.number !== analysis) return
  const [conclusion, total] = [conclude(running.spec, progress), intervalCount(running.spec)]
  if (conclusion || progress.intervals - running.intervals >= total / 10)
    draft.conclude(
      { type: "analysis-progressed", analysis, release: running.release, progress },
      `${progress.intervals} of ${total} intervals`,
    )
  if (conclusion) end(draft, external, { ...running, ...progress }, conclusion)
}

function end(
  draft: Draft,
  { mode }: External,
  analysis: ExternalAnalysis,
  { outcome, ...chosen }: Conclusion,
): void {
  const { number, release, verdicts } = analysis
  const policy = {
    autonomy: { advance: mode === "dry-run" ? mode : "auto", halt: mode, rollback: mode, regions: {} },
  } as const
  // The hook is the only way to remove traffic, so a halt is a rollback too.
  const action = outcome === "fail" ? "rollback" : chosen.action
  const autonomy = autonomyFor(policy, "", action, draft.state.earned)
  draft.conclude(
    {
      type: "analysis-ended",
      analysis: number,
      release,
      outcome,
      verdicts,
      decision: { ...chosen, action, autonomy },
    },
    chosen.because,
  )
  if (outcome !== "fail" || autonomy === "dry-run") return
  const withheld = draft.limits.killed ?? draft.limits.noAutomaticRollback
  const because = `${release}: ${chosen.because}${withheld ? `; ${withheld}` : ""}`
  draft.conclude(
    {
      type: "locked",
      lock: {
        id: draft.state.nextLock,
        scope: { kind: "app" },
        because,
        rollout: number,
        evidence: undefined,
      },
    },
    "deployments are blocked until an operator releases the lock",
  )
  if (autonomy === "auto" && !withheld) requestRollback(draft, chosen.because, true)
}
