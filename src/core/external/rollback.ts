import { type Draft, type Refusal, refuse } from "../evolve/draft.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Application } from "../state/application.ts"
import type { Effect } from "../state/effects.ts"
import type { ExternalAnalysis } from "../state/external.ts"
import type { JobOutcome } from "../state/input.ts"

const maxAttempts = 10
/** Multiplied by the number of failed attempts. */
const retryDelay: Duration = 5_000
const hookTimeout: Duration = 60_000

/** The newest analysis while its lock is held. After that, a rollback could hit another release. */
export function lockedAnalysis({ external, locks }: Application): ExternalAnalysis | undefined {
  const newest = external?.analyses[0]
  return newest && locks.some(({ rollout }) => rollout === newest.number) ? newest : undefined
}

export const canRollBack = ({ rollback }: ExternalAnalysis): boolean =>
  rollback === undefined || rollback.state === "failed"

export function requestRollback(draft: Draft, reason: string, automatic: boolean): Refusal | undefined {
  const { app, external } = draft.state
  const failed = lockedAnalysis(draft.state)
  if (!failed || !canRollBack(failed))
    return refuse(
      "wrong-phase",
      `no failed analysis of ${app} is waiting for a rollback; see: immunity status ${app}`,
    )
  const state = external?.rollbackHook ? "calling" : "delegated"
  draft.add(
    {
      type: "analysis-rollback",
      analysis: failed.number,
      release: failed.release,
      state,
      attempts: 0,
      automatic,
    },
    reason,
  )
  return undefined
}

const jobOf = ({ app }: Application, { number }: ExternalAnalysis): string => `${app}-rollback-${number}`

/** The hook call that is due. All attempts have the same ID, so that the receiver can deduplicate them. */
export function rollbackCalls(app: Application, now: Instant): readonly Effect[] {
  const [failed, to] = [lockedAnalysis(app), app.external?.rollbackHook]
  if (
    !to ||
    failed?.rollback?.state !== "calling" ||
    now < failed.rollback.at + failed.rollback.attempts * retryDelay
  )
    return []
  const question = {
    id: jobOf(app, failed),
    app: app.app,
    hook: to,
    stage: "rollback",
    commit: failed.release,
    subject: failed.decision?.because ?? "",
    author: failed.by,
    rollout: failed.number,
  } as const
  return [{ kind: "call-hook", to, timeout: hookTimeout, question }]
}

export function rollbackHookEnded(draft: Draft, job: string, outcome: JobOutcome): void {
  const failed = draft.state.external?.analyses.find((one) => jobOf(draft.state, one) === job)
  if (failed?.rollback?.state !== "calling") return
  const attempts = failed.rollback.attempts + 1
  const state = outcome.kind !== "failed" ? "done" : attempts < maxAttempts ? "calling" : "failed"
  draft.conclude(
    {
      type: "analysis-rollback",
      analysis: failed.number,
      release: failed.release,
      state,
      attempts,
      automatic: false,
    },
    outcome.kind === "failed" ? outcome.because : "the hook succeeded",
  )
}
