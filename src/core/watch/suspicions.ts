import { serverFaultIn } from "../conditions/server-fault.ts"
import type { Draft } from "../evolve/draft.ts"
import { isReady } from "../instances/experiment-traffic.ts"
import { whyPreviousCannotStart } from "../instances/kept-pools.ts"
import type { Symptom } from "../model/symptom.ts"
import { type Duration, formatTime } from "../model/time.ts"
import { obstacleToReturn } from "../releases/return-rule.ts"
import { fallbackPool } from "../rollout/rollback.ts"
import type { Application, Region } from "../state/application.ts"
import { hasLostPassword } from "../state/passwords.ts"
import type { Rollout } from "../state/rollout.ts"
import { type AnySymptom, type Cause, type Experiment, needsPrevious } from "../state/suspicion.ts"

/** After this many experiments with a release in a region, one more may begin each hour, so that no fault stays live. */
const maxExperiments = 4
const limitedFor: Duration = 3_600_000

/** No step of an experiment lasts longer, whatever it has shown by then. */
export const maxStepDuration: Duration = 5 * 60_000

/** A migration's harm shows as soon as there is traffic, or when caches and prepared statements have expired. */
const migrationShowsWithin: Duration = 60_000

export const startExperiment = (
  draft: Draft,
  { number }: Rollout,
  experiment: Experiment,
  symptom: AnySymptom,
  because: string,
): void => draft.conclude({ type: "experiment-started", rollout: number, experiment, symptom }, because)

export const reportHarm = (
  draft: Draft,
  { number }: Rollout,
  symptom: AnySymptom,
  { because, ...attribution }: Attribution,
): void => draft.conclude({ type: "harm-reported", rollout: number, ...attribution, symptom }, because)

export const endSuspicion = (draft: Draft, { number }: Rollout, because: string): void =>
  draft.conclude({ type: "suspicion-ended", rollout: number }, because)

/** `shared`: the endpoints that have failed on the previous release too. */
export type Attribution = {
  readonly cause: Cause
  readonly because: string
  readonly shared?: readonly string[]
}

/** Why Immunity may not move traffic to the previous release by itself; undefined if it may. */
export function obstacleToExperiment(draft: Draft, rollout: Rollout): string | undefined {
  const { experiments = [] } = rollout
  if (experiments.length >= maxExperiments && draft.at < Math.max(...experiments) + limitedFor)
    return `the release has had ${experiments.length} experiments, and the latest began less than an hour ago`
  return (
    draft.limits.killed ??
    serverFaultIn(draft, rollout.region) ??
    obstacleToPrevious(draft.state, rollout) ??
    (isPreviousRunning(draft, rollout) ? undefined : whyPreviousCannotStart(draft, rollout))
  )
}

/** Undefined if the previous release is allowed to take traffic. */
export const whyPreviousMayNotServe = (draft: Draft, rollout: Rollout): string | undefined =>
  draft.limits.killed ?? obstacleToPrevious(draft.state, rollout)

/** Why a running experiment must be abandoned. */
export function obstacleToContinue(draft: Draft, region: Region, rollout: Rollout): string | undefined {
  const needsPool = needsPrevious(rollout)
  const isKept = [region.stable, ...region.kept].includes(rollout.from)
  return (
    draft.limits.killed ??
    (region.maintenance && "maintenance began") ??
    serverFaultIn(draft, region.name) ??
    obstacleToPrevious(draft.state, rollout) ??
    (needsPool && !isKept ? "the previous release is no longer kept" : undefined)
  )
}

export function isPreviousRunning(draft: Draft, rollout: Rollout): boolean {
  const region = draft.region(rollout.region)
  return region !== undefined && isReady(region, fallbackPool(draft.state, rollout))
}

/** Why an experiment may not give requests to the previous release. It can change while the experiment runs. */
const obstacleToPrevious = (app: Application, rollout: Rollout): string | undefined =>
  obstacleToReturn(app, rollout.phase.name === "succeeded" ? "after-rollout" : "withdrawal", rollout)
    ?.because ??
  (hasLostPassword(app, app.rollouts[rollout.from ?? 0])
    ? "the previous release needs the password that was removed"
    : undefined)

/** The likely cause of harm that the previous release shares; `finding` says how that was established. */
export function attribute(
  { releaseCommand, startedAt = 0 }: Rollout,
  symptom: Symptom,
  finding: string,
): Attribution {
  const began = `${symptom.because}; ${finding}. It began at ${formatTime(symptom.since)}`
  const shared = symptom.kind === "errors" && symptom.endpoint !== undefined && { shared: [symptom.endpoint] }
  const endedAt = releaseCommand?.endedAt
  if (endedAt === undefined)
    return {
      ...shared,
      cause: "external",
      because: `${began}, and the rollout at ${formatTime(startedAt)} without a release command, so the cause is probably external`,
    }
  const command = `the release command ran from ${formatTime(startedAt)} to ${formatTime(endedAt)}`
  return symptom.since <= endedAt + migrationShowsWithin
    ? { cause: "migration", because: `${began}, and ${command}, so its migration is the likely cause` }
    : {
        ...shared,
        cause: "external",
        because: `${began}, well after ${command}, so the cause is probably external`,
      }
}
