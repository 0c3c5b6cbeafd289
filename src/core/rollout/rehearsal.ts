import type { Application } from "../state/application.ts"
import { type Rollout, regionPolicy } from "../state/rollout.ts"
import { lacksTraffic } from "./maintenance.ts"

/** Whether a rollout is rehearsed at all: that needs the previous release beside it, and requests. */
export const isRehearsed = (rollout: Rollout): boolean =>
  rollout.policy.rehearsal !== undefined &&
  rollout.purpose === "deploy" &&
  rollout.from !== undefined &&
  rollout.strategy !== "recreate" &&
  rollout.pause?.purpose !== "cutover" &&
  !rollout.policy.run.health.runs &&
  regionPolicy(rollout).compare !== undefined

/** Whether the release has passed its tests and waits for its rehearsal. Maintenance forbids any request. */
export function isRehearsing(app: Application, rollout: Rollout): boolean {
  const { phase, requests } = rollout
  const isTested = phase.name === "verifying" && phase.step === 0 && phase.tests.every(({ passed }) => passed)
  return isTested && isRehearsed(rollout) && requests?.rehearsing === undefined && !lacksTraffic(app, rollout)
}
