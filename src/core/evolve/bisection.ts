import { commitOf } from "../model/configuration.ts"
import type { CommitId } from "../model/ids.ts"
import type { Application, Bisection, Commit } from "../state/application.ts"
import type { Event } from "../state/events.ts"
import { releaseOf } from "../state/soundness.ts"

type Bisecting = Extract<Event, { type: "bisection-started" | "bisection-narrowed" | "bisection-ended" }>

export function evolveBisection(app: Application, event: Bisecting, because: string): Application {
  const { bisection, ...others } = app
  switch (event.type) {
    case "bisection-started": {
      const { rollout, region, good, bad } = event
      return { ...app, bisection: { rollout, region, good: commitOf(good), bad: commitOf(bad), skipped: [] } }
    }
    case "bisection-narrowed": {
      if (!bisection) return app
      const { commit, was } = event
      if (was === "skipped")
        return { ...app, bisection: { ...bisection, skipped: [...bisection.skipped, commit] } }
      return { ...app, bisection: { ...bisection, [was]: commit } }
    }
    case "bisection-ended": {
      const rollout = app.rollouts[event.rollout]
      if (!rollout || event.fault === undefined) return others
      const known = { ...rollout, fault: { commit: event.fault, because } }
      return { ...others, rollouts: { ...app.rollouts, [event.rollout]: known } }
    }
  }
}

/** The commits after `good` and before `bad` that the branch still has. */
export function commitsBetween(
  { commits }: Pick<Application, "commits">,
  good: CommitId,
  bad: CommitId,
): readonly Commit[] {
  const place = (id: CommitId) => commits.findIndex((commit) => commit.id === id)
  return commits
    .slice(place(good) + 1, Math.max(0, place(bad)))
    .filter(({ withdrawn, state }) => !withdrawn && state.name !== "refused")
}

/** The commits between the last good and the first bad one that can still be tried. */
export const suspectsOf = (
  app: Pick<Application, "commits">,
  { good, bad, skipped }: Bisection,
): readonly Commit[] => commitsBetween(app, good, bad).filter(({ id }) => !skipped.includes(id))

/** The place of a tried commit among releases: between its neighbours, so that it is never the newest. */
export function orderBetween(app: Application, { good, bad }: Bisection): number {
  const orderOf = (commit: CommitId) => releaseOf(app, commit)?.order ?? 0
  return (orderOf(good) + orderOf(bad)) / 2
}
