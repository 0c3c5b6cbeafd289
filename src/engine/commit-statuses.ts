import { evolve } from "../core/evolve.ts"
import { statusPrefix } from "../core/model/commit-checks.ts"
import { commitOf } from "../core/model/configuration.ts"
import type { RolloutNumber } from "../core/model/ids.ts"
import { explorationClause } from "../core/releases/exploration.ts"
import type { Application } from "../core/state/application.ts"
import type { Recorded } from "../core/state/events.ts"
import { queueHaltOf, type Rollout, regionPolicy, terminal } from "../core/state/rollout.ts"
import { isPostponed } from "../core/state/soundness.ts"
import type { CommitStatus, DeploymentStatus } from "../ports/commit-status.ts"
import { wordFor } from "./describe-pipeline.ts"

type StatusUpdate = { readonly recorded: Recorded; readonly status: CommitStatus }

/** The statuses that these events change; `app` is the state before the first. */
export const commitStatusesIn = (app: Application, events: readonly Recorded[]): readonly StatusUpdate[] => [
  ...events.flatMap((recorded) => statusOfBuild(app, recorded) ?? []),
  ...statusesOfRollouts(app, events),
]

function statusOfBuild({ app }: Application, recorded: Recorded): StatusUpdate | undefined {
  const { event } = recorded
  const context = `${statusPrefix}${app}`
  const update = (state: CommitStatus["state"], commit: string, description: string): StatusUpdate => ({
    recorded,
    status: { commit, context, state, description },
  })
  switch (event.type) {
    case "build-started":
      return update("pending", event.commit, "is being built")
    case "build-succeeded":
      return update("success", event.commit, "built")
    case "build-failed":
      return update("failure", event.commit, `could not be built: ${event.because}`)
    case "commit-refused":
      return update("failure", event.commit, `rejected: ${event.problems[0] ?? recorded.because}`)
    default:
      return undefined
  }
}

/** One for each rollout that has another word than before, with the reason of its last event. */
function statusesOfRollouts(app: Application, events: readonly Recorded[]): readonly StatusUpdate[] {
  const last = new Map<RolloutNumber, Recorded>()
  for (const recorded of events) {
    const { event } = recorded
    if ("rollout" in event && event.rollout !== undefined) last.set(event.rollout, recorded)
  }
  if (last.size === 0) return []
  const after = events.reduce(evolve, app)
  return [...last].flatMap(([number, recorded]) => {
    const [before, rollout] = [app.rollouts[number], after.rollouts[number]]
    if (!rollout || rollout.purpose === "bisect" || (before && wordFor(before) === wordFor(rollout)))
      return []
    const explored = rollout.phase.name === "succeeded" && explorationClause(after, rollout)
    const status = {
      commit: commitOf(rollout.release),
      context: `${statusPrefix}${app.app}/${rollout.region}`,
      state: isPostponed(after, rollout) ? "pending" : stateOf(rollout),
      ...waitingOf(rollout),
      description: `${wordFor(rollout)}: ${explored ? `${explored}; ` : ""}${recorded.because}`,
      ...(rollout.startedAt === undefined ? {} : { deployment: deploymentOf(after, rollout) }),
    }
    return [{ recorded, status }]
  })
}

const deploymentOf = ({ app, source }: Application, rollout: Rollout): DeploymentStatus => ({
  environment: `${app}/${rollout.region}`,
  branch: source.branch,
  production: regionPolicy(rollout).production,
})

function stateOf({ phase }: Rollout): CommitStatus["state"] {
  if (!terminal(phase)) return "pending"
  switch (phase.name) {
    case "succeeded":
    // Nothing is wrong with a release that a newer one overtook, as with a skipped job.
    case "superseded":
      return "success"
    case "cancelled":
    case "not-proven":
      return "error"
    default:
      return "failure"
  }
}

function waitingOf({ phase }: Rollout): Pick<CommitStatus, "waiting"> {
  if (phase.name === "queued") return { waiting: queueHaltOf({ phase }) === undefined ? "queued" : "halted" }
  return phase.name === "holding" && phase.hold.why === "halted" ? { waiting: "halted" } : {}
}
