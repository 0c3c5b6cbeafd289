import { rehearsalName } from "../../core/model/signals.ts"
import { acceptedChanges, describePath, withAccepted } from "../../core/releases/intended-changes.ts"
import { acceptEntry, isAccepted } from "../../core/responses/accepted.ts"
import type { Application } from "../../core/state/application.ts"
import { type Rollout, regionPolicy } from "../../core/state/rollout.ts"
import type { ResponsesView } from "../contract/views.ts"

/**
 * Changes that mirrored requests or default signals found at the newest check, with accepted ones marked. Undefined
 * where responses are not compared on a mirror and nothing was found or accepted.
 */
export function responsesOf(app: Application, rollout: Rollout): ResponsesView | undefined {
  const metric = withAccepted(app, rollout.release, rollout.policy.metrics).find(
    ({ source }) => source.type === "answers" && regionPolicy(rollout).mirror,
  )
  const accept = metric?.source.type === "answers" ? metric.source.accept : acceptedChanges(app, rollout)
  const verdicts = rollout.lastEvaluation?.verdicts ?? []
  const paths = verdicts.flatMap((verdict) => verdict.paths ?? [])
  if (!metric && !paths.length && !accept.length) return undefined
  return {
    compared:
      verdicts.find((known) => [metric?.name ?? "endpoints", rehearsalName].includes(known.metric))?.canary
        ?.samples ?? 0,
    accepted: [...accept],
    withdrawable: [...(app.releases[rollout.release]?.accepted ?? [])],
    paths: paths.map((found) => {
      const { endpoint, path, state, structural, raw, noise, sample } = found
      return {
        endpoint,
        path,
        entry: acceptEntry(found),
        state: isAccepted(accept, found) ? "accepted" : state,
        structural,
        raw,
        noise,
        stable: sample?.stable,
        candidate: sample?.candidate,
        because: describePath(found),
      }
    }),
  }
}
