import { isOverridden } from "../conditions/blockers.ts"
import type { Draft } from "../evolve/draft.ts"
import { sameQuestion } from "../evolve/evolve-hooks.ts"
import { commitOf } from "../model/configuration.ts"
import type { CommitId, JobId } from "../model/ids.ts"
import type { HookPolicy, HookStage, Policy } from "../model/policy.ts"
import type { Duration, Instant } from "../model/time.ts"
import type { Application, HookRun } from "../state/application.ts"
import type { JobOutcome } from "../state/input.ts"
import type { Rollout } from "../state/rollout.ts"

/** The delay before a blocking hook is retried. */
const callAgainAfter: Duration = 30_000
/** The grace period for a late result from a server that was unreachable. */
const late: Duration = 300_000
/** Attempts for post-rollout hooks, which block nothing. */
const triesAfter = 5

type Subject = { readonly commit: CommitId; readonly rollout?: Rollout | undefined; readonly policy: Policy }

const hooksOf = ({ rollout, policy }: Subject, stage: HookStage): readonly HookPolicy[] =>
  (policy.hooks ?? []).filter(
    (hook) =>
      hook.stage === stage &&
      (!hook.regions || rollout === undefined || hook.regions.includes(rollout.region)) &&
      rollout?.purpose !== "bisect",
  )

export const ofRollout = (rollout: Rollout): Subject => ({
  commit: commitOf(rollout.release),
  rollout,
  policy: rollout.policy,
})

/** Calls the hooks that are due, and returns whether all allow the build or the first traffic. */
export function hooksPass(draft: Draft, subject: Subject, stage: "before-build" | "before-traffic"): boolean {
  if (subject.rollout?.purpose === "restore" || isOverridden(draft.state, subject.rollout?.region, draft.at))
    return true
  const hooks = hooksOf(subject, stage)
  for (const hook of hooks) callWhenDue(draft, subject, hook)
  return hooks.every((hook) => runOf(draft.state, subject, hook)?.answer?.passed === true)
}

/** Calls the hooks of finished rollouts. */
export function hooksAfter(draft: Draft): void {
  for (const rollout of Object.values(draft.state.rollouts)) {
    const stage = stageAfter(rollout)
    if (stage === undefined || !rollout.policy.hooks) continue
    const subject = ofRollout(rollout)
    for (const hook of hooksOf(subject, stage))
      if ((runOf(draft.state, subject, hook)?.attempt ?? 0) < triesAfter) callWhenDue(draft, subject, hook)
  }
}

function stageAfter({ phase, purpose }: Rollout): HookStage | undefined {
  switch (phase.name) {
    case "succeeded":
      return purpose === "restore" ? "after-rollback" : "after-success"
    case "rolled-back":
    case "rollback-failed":
    case "failed":
    case "not-proven":
      return "after-rollback"
    default:
      return undefined
  }
}

const runOf = (app: Application, { commit, rollout }: Subject, { name }: HookPolicy): HookRun | undefined =>
  app.hooks?.find((run) => sameQuestion(run, { hook: name, commit, rollout: rollout?.number }))

function callWhenDue(draft: Draft, subject: Subject, hook: HookPolicy): void {
  const last = runOf(draft.state, subject, hook)
  if (last && draft.at < nextCallAt(last, hook)) return
  const attempt = (last?.attempt ?? 0) + 1
  const { commit, rollout } = subject
  const { name, stage } = hook
  const of = rollout ? `r${rollout.number}` : commit.slice(0, 12)
  draft.conclude(
    {
      type: "hook-called",
      job: `${draft.state.app}-hook-${name}-${of}-${attempt}`,
      hook: name,
      stage,
      commit,
      ...(rollout ? { rollout: rollout.number } : {}),
      attempt,
    },
    attempt === 1 ? "required by immunity.yaml" : "retrying the hook",
  )
}

/** When a run is repeated: never after it passed, and after a pause where it held or was lost. */
function nextCallAt({ askedAt, answer }: HookRun, { timeout }: HookPolicy): Instant {
  if (answer?.passed) return Number.POSITIVE_INFINITY
  return answer ? answer.at + callAgainAfter : askedAt + timeout + late
}

/** Records the result of a pending hook run. */
export function hookResponded(draft: Draft, job: JobId, outcome: JobOutcome): void {
  const run = draft.state.hooks?.find((known) => known.job === job && !known.answer)
  if (!run) return
  const passed = outcome.kind !== "failed"
  const because = passed ? `hook ${run.hook} passed` : `hook ${run.hook}: ${outcome.because}`
  draft.conclude(
    {
      type: "hook-responded",
      job,
      hook: run.hook,
      stage: run.stage,
      commit: run.commit,
      ...(run.rollout === undefined ? {} : { rollout: run.rollout }),
      attempt: run.attempt,
      passed,
      ...(passed ? {} : { because: outcome.because }),
    },
    because,
  )
}

/** A run with its rule, as long as it matters. */
export type KnownHook = { readonly run: HookRun; readonly hook: HookPolicy; readonly rollout?: Rollout }

export const knownHooks = (app: Application): readonly KnownHook[] =>
  (app.hooks ?? []).flatMap((run): readonly KnownHook[] => {
    const rollout = run.rollout === undefined ? undefined : app.rollouts[run.rollout]
    const policy = rollout?.policy ?? waitingPolicy(app, run)
    const hook = policy?.hooks?.find(({ name }) => name === run.hook)
    if (!hook || (run.stage === "before-traffic" && rollout?.hadTraffic)) return []
    return [{ run, hook, ...(rollout ? { rollout } : {}) }]
  })

function waitingPolicy(app: Application, { commit, rollout }: HookRun): Policy | undefined {
  const state = rollout === undefined ? app.commits.find(({ id }) => id === commit)?.state : undefined
  return state?.name === "waiting" ? state.policy : undefined
}

/** The retry times of hooks that are blocking or whose result was lost. */
export const hookTimes = (app: Application): readonly Instant[] =>
  knownHooks(app)
    .map(({ run, hook }) => nextCallAt(run, hook))
    .filter(Number.isFinite)
