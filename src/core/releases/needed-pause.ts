import { migrationFinding } from "../migration/effects-on-data.ts"
import { needsPause } from "../model/bridge.ts"
import { formatDuration } from "../model/durations.ts"
import type { MigrationFinding, MigrationTrialResult } from "../model/migration-trial.ts"
import { defaultRouter, featuresOf } from "../model/routers.ts"
import type { Duration } from "../model/time.ts"
import type { Application, Region } from "../state/application.ts"
import type { Pause } from "../state/migration-trial.ts"
import { longestGap } from "../state/pause.ts"
import { keepsCommit, webInstances } from "../state/places.ts"
import { type Rollout, regionPolicy } from "../state/rollout.ts"
import { isDeclaredIrreversible } from "./data-barrier.ts"

/** `expected`: from the stop of the previous release until an instance is ready again. */
export type NeededPause = { readonly purpose: Pause["purpose"]; readonly expected: Duration }

/** A longer pause needs an acceptance. It leaves a margin for a server that is slower than the trial's. */
const longestUnattended: Duration = longestGap / 2
/** For stopping the instances, and for the steps between the jobs. */
const overhead: Duration = 3_000

/** The pause that a rollout's migration needs, given the result of its trial. */
export function neededPause(
  app: Application,
  rollout: Rollout,
  result: MigrationTrialResult | undefined,
): NeededPause | undefined {
  const region = app.regions.find(({ name }) => name === rollout.region)
  if (result?.kind !== "tried" || region?.stable === undefined || keepsCommit(app, rollout)) return undefined
  const expected = Math.ceil(((result.duration ?? 0) + startTimeIn(region) + overhead) / 1_000) * 1_000
  const isDeclared = isDeclaredIrreversible(app, rollout)
  // A contract step promises that the serving release does not use what it removes, which only a replay refutes.
  const isContract = Boolean(rollout.migrations?.contract.length) && !isDeclared
  const breaking = result.findings.filter(
    ({ rule }) => rule === "replay" || (rule === "breaks" && !isContract),
  )
  const mayBreak =
    isDeclared &&
    result.compatibility === "unknown" &&
    result.changes.length > 0 &&
    !obstacleTo(rollout, expected)
  if ((breaking.length > 0 || mayBreak) && mayCutOver(app, rollout, breaking))
    return { purpose: "cutover", expected }
  return result.bridges?.some(needsPause) ? { purpose: "bridge", expected } : undefined
}

/** The quickest start counts, because a slower one only shows that the server was busy at the time. */
function startTimeIn(region: Region): Duration {
  const times = webInstances(region).flatMap(({ requestedAt, readyAt }) =>
    readyAt === undefined ? [] : readyAt - requestedAt,
  )
  return times.length > 0 ? Math.min(...times) : 0
}

/** A commit must not escape pinned steps by accepting its own findings, so there it takes an operator. */
function mayCutOver(app: Application, rollout: Rollout, breaking: readonly MigrationFinding[]): boolean {
  const { cutover, pinned, accept = [] } = rollout.policy.releaseCommand?.copy ?? {}
  const isDeclared = ({ entry }: MigrationFinding): boolean =>
    !pinned && (accept.includes(entry) || isDeclaredIrreversible(app, rollout))
  const accepted = app.releases[rollout.release]?.accepted ?? []
  const needsOperator = breaking.some((one) => !isDeclared(one) || accepted.includes(one.entry))
  return cutover !== false && (needsOperator || !regionPolicy(rollout).pinnedSteps)
}

/** Continues "would pause production for about 40s for a cutover, and". */
function obstacleTo(rollout: Rollout, expected: Duration): string | undefined {
  const { router = defaultRouter, run } = rollout.policy
  if (!regionPolicy(rollout).production || run.health.runs) return undefined
  if (!featuresOf(router).handover)
    return `requests would fail meanwhile, because the router ${router} cannot hold them`
  if (expected <= longestUnattended) return undefined
  return `requests ${expected < longestGap ? "may" : "would"} fail, because they can wait for only ${formatDuration(longestGap)}`
}

/** The finding of a pause that users' requests may not survive. */
export function pauseFindings(
  app: Application,
  rollout: Rollout,
  result: MigrationTrialResult | undefined,
): readonly MigrationFinding[] {
  const pause = rollout.phase.name === "queued" ? neededPause(app, rollout, result) : undefined
  const obstacle = pause && obstacleTo(rollout, pause.expected)
  if (!obstacle) return []
  const purpose = pause.purpose === "bridge" ? "to bridge a required column in SQLite" : "for a cutover"
  const because = `would pause ${rollout.region} for about ${formatDuration(pause.expected)} ${purpose}, and ${obstacle}`
  const edit =
    pause.purpose === "bridge"
      ? "Give the new column a default in the migration itself, as with db_default= in Django, or accept the pause at a quiet time."
      : "To keep the pause, accept it at a quiet time."
  return [{ ...migrationFinding("pause", "", because), edit }]
}

/** What an acceptance leads to, as a sentence; undefined unless it is a cutover. */
export function describeCutover(rollout: Rollout, pause: NeededPause | undefined): string | undefined {
  if (pause?.purpose !== "cutover") return undefined
  const { region, policy } = rollout
  const isTested = policy.tests.some(
    (test) => "command" in test && regionPolicy(rollout).tests.includes(test.name),
  )
  const requests = obstacleTo(rollout, pause.expected) ? "it serves no request" : "requests wait"
  return `After an acceptance, ${region} is cut over: ${requests} for about ${formatDuration(pause.expected)}${isTested ? " plus the time of its tests" : ""}, the new release gets all traffic at once, and it cannot be rolled back.`
}
