import type { Bridge } from "../model/bridge.ts"
import type { Duration } from "../model/time.ts"
import type { Application, Region } from "./application.ts"
import { activeIn, awaitsReleaseCommand, lastStartedIn, webInstances } from "./places.ts"
import { type Rollout, underway } from "./rollout.ts"

/** How long a request waits at the router while no instance serves. Most load balancers give up after a minute. */
export const longestGap: Duration = 60_000

/** Whether the other releases of the rollout's region must not run, or are about to stop. */
export function isPausing(app: Application, rollout: Rollout): boolean {
  const { pause, phase, number } = rollout
  if (!pause || !underway(phase)) return false
  if (app.releaseJob?.rollout === number) return true
  // A halt gives the traffic back, if it still can.
  if (phase.name === "holding" && phase.hold.weight === "zero") return false
  return pause.purpose === "cutover" || awaitsReleaseCommand(app, rollout)
}

/** Whether a rollout has ended during its pause, and the release that it had stopped is not ready yet. */
export function isRestartingAfterPause(app: Application, region: Region): boolean {
  const own = webInstances(region).filter(({ pool, retired }) => pool === region.stable && !retired)
  if (own.some(({ readyAt }) => readyAt !== undefined)) return false
  const latest = lastStartedIn(app, region.name)
  return latest?.pause?.step === "started" && latest.number !== region.stable
}

/** Whether a region is pausing for another rollout's release command, which nothing may delay. */
export const hasPauseDue = (app: Application, except: Rollout): boolean =>
  app.regions.some((region) => {
    const other = activeIn(app, region)
    return (
      other && other.number !== except.number && isPausing(app, other) && awaitsReleaseCommand(app, other)
    )
  })

/** Whether the data of its region has a migration with which no earlier release works. */
export const hasCutOver = (app: Application, rollout: Rollout): boolean =>
  rollout.pause?.purpose === "cutover" &&
  rollout.releaseCommand?.passed === true &&
  !awaitsReleaseCommand(app, rollout)

/** The bridges that accompany its release command. After a cutover, no release would need them. */
export function bridgesOf({ migrationTrial, pause }: Rollout): readonly Bridge[] {
  const result = migrationTrial?.result
  return result?.kind === "tried" && pause?.purpose !== "cutover" ? (result.bridges ?? []) : []
}
