import { evolve } from "../core/evolve.ts"
import { builtRelease } from "../core/model/configuration.ts"
import type { RolloutNumber } from "../core/model/ids.ts"
import { originOf } from "../core/model/origin.ts"
import type { Application } from "../core/state/application.ts"
import type { Recorded } from "../core/state/events.ts"
import type { DeliveredArtifact, Delivery } from "../ports/delivery.ts"

/** The steps of deliveries in these events; `app` is the state before the first. */
export function deliveriesIn(
  app: Application,
  events: readonly Recorded[],
): readonly { readonly recorded: Recorded; readonly delivery: Delivery }[] {
  let state = app
  return events.flatMap((recorded) => {
    const before = state
    state = evolve(state, recorded)
    return stepsOf(before, state, recorded).map((delivery) => ({ recorded, delivery }))
  })
}

function stepsOf(before: Application, after: Application, recorded: Recorded): readonly Delivery[] {
  const { event, because } = recorded
  switch (event.type) {
    case "commit-found":
      return [
        { kind: "merged", commit: event.commit, repository: originOf(after.source.url, recorded.at).source },
      ]
    case "build-started":
      return event.bisects ? [] : [{ kind: "build-started", build: event.job }]
    case "build-succeeded":
    case "build-failed": {
      const building = before.commits.find(({ id }) => id === event.commit)?.state
      if (building?.name !== "building" || building.bisects) return []
      const artifact = event.type === "build-succeeded" && {
        release:
          building.rebuilds === undefined
            ? builtRelease(event.commit)
            : after.rebuild?.state === "built"
              ? after.rebuild.release
              : building.rebuilds,
        digest: event.digest,
      }
      return [{ kind: "build-finished", build: building.job, ...(artifact && { artifact }) }]
    }
    case "rollout-started":
      return ofRollout(after, event.rollout, (region) => [
        { kind: "rollout-started", rollout: event.rollout, region },
      ])
    case "rollout-succeeded":
    case "rolled-back":
    case "rollout-failed":
    case "rollout-not-proven":
    case "rollout-cancelled": {
      const { rollout } = event
      const outcome = outcomes[event.type]
      return ofRollout(after, rollout, (region) => [
        { kind: "rollout-finished", rollout, region, outcome, because },
        ...served(after, rollout, region, event.type),
      ])
    }
    default:
      return []
  }
}

const outcomes = {
  "rollout-succeeded": "success",
  "rolled-back": "failure",
  "rollout-failed": "failure",
  "rollout-not-proven": "error",
  "rollout-cancelled": "error",
} as const

/** Nothing for a rollout that never started, or that only tries a commit. */
function ofRollout(
  app: Application,
  number: RolloutNumber,
  steps: (region: string) => readonly Delivery[],
): readonly Delivery[] {
  const rollout = app.rollouts[number]
  return rollout?.startedAt === undefined || rollout.purpose === "bisect" ? [] : steps(rollout.region)
}

/** The artifact that a region's users have after a success or a rollback. */
function served(
  app: Application,
  number: RolloutNumber,
  region: string,
  type: keyof typeof outcomes,
): readonly Delivery[] {
  const artifact = artifactAt(app, region)
  if (!artifact) return []
  if (type === "rolled-back") return [{ kind: "rolled-back", region, artifact }]
  if (type !== "rollout-succeeded") return []
  const isFirst = app.rollouts[number]?.from === undefined
  return [{ kind: isFirst ? "deployed" : "upgraded", region, artifact }]
}

function artifactAt(app: Application, name: string): DeliveredArtifact | undefined {
  const stable = app.regions.find((region) => region.name === name)?.stable
  const release = stable === undefined ? undefined : app.releases[app.rollouts[stable]?.release ?? ""]
  return release && { release: release.id, digest: release.digest }
}
