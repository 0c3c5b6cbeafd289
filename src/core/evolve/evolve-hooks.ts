import type { Instant } from "../model/time.ts"
import type { Application, HookResponse, HookRun } from "../state/application.ts"
import type { Event } from "../state/events.ts"

type HookEvent = Extract<Event, { type: "hook-called" | "hook-responded" }>

/** Keeps the last run of each hook, as long as its commit or rollout is known. */
export function evolveHooks(app: Application, event: HookEvent, at: Instant): Application {
  const runs = app.hooks ?? []
  if (event.type === "hook-responded") {
    const { job, passed, because } = event
    const response: HookResponse = { at, passed, ...(because === undefined ? {} : { because }) }
    return { ...app, hooks: runs.map((run) => (run.job === job ? { ...run, answer: response } : run)) }
  }
  const { type: _, ...request } = event
  const commits = new Set(app.commits.map(({ id }) => id))
  const kept = runs.filter(
    (run) =>
      !sameQuestion(run, request) &&
      (run.rollout === undefined ? commits.has(run.commit) : app.rollouts[run.rollout] !== undefined),
  )
  return { ...app, hooks: [...kept, { ...request, askedAt: at }] }
}

type Question = Pick<HookRun, "hook" | "commit" | "rollout">

export const sameQuestion = (a: Question, b: Question): boolean =>
  a.hook === b.hook && a.rollout === b.rollout && a.commit === b.commit
