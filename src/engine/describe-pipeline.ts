import type { ReleaseId } from "../core/model/ids.ts"
import type { Application } from "../core/state/application.ts"
import type { Rollout } from "../core/state/rollout.ts"
import { rolloutState } from "../core/status/rollout-state.ts"

/**
 * The way through the regions on one line: `sandbox ok > staging ok > prod4 rolled back`. It is that of one
 * release, or of each region's newest without one. A region that no rollout is known of has its name alone.
 */
export function describePipeline(app: Application, release?: ReleaseId): string {
  const rollouts = Object.values(app.rollouts).filter(
    (rollout) => rollout.purpose !== "bisect" && (release === undefined || rollout.release === release),
  )
  return app.regions
    .map(({ name }) => {
      const newest = rollouts.findLast(({ region }) => region === name)
      return newest ? `${name} ${wordFor(newest)}` : name
    })
    .join(" > ")
}

/** The name of a rollout's state for use inside a line of text. */
export const wordFor = (rollout: Rollout): string =>
  rollout.phase.name === "succeeded" ? "ok" : rolloutState(rollout).name.toLowerCase()
