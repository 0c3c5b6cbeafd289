import { isProblem, ofKind } from "../conditions/condition.ts"
import { ongoingServerFaultIn, serverFaultsAmong } from "../conditions/server-fault.ts"
import { replacementDueAt } from "../instances/hung-instances.ts"
import { isRecreating } from "../instances/pool-sizes.ts"
import { runsAlone } from "../instances/swap.ts"
import { formatDuration } from "../model/durations.ts"
import { shortCommit } from "../model/ids.ts"
import type { Duration } from "../model/time.ts"
import type { Instance, Region } from "../state/application.ts"
import { isReplacingData, isStopped } from "../state/data-jobs.ts"
import { activeIn, stableIn, webInstances } from "../state/places.ts"
import { web } from "../state/process-types.ts"
import { cannotStart } from "../state/restarts.ts"
import { type Rollout, underway } from "../state/rollout.ts"
import { watchedIn } from "../watch/watch.ts"
import { crashLoopOf, webSize } from "./crash-loops.ts"
import { suspectedDataChange } from "./data-changes.ts"
import { clause, type Description, type Situation } from "./description.ts"
import { rollbackAdvice } from "./rollback-advice.ts"
import { serverFaultOf } from "./server-faults.ts"
import { isDown } from "./services.ts"
import { startEngineAdvice } from "./text.ts"
import { describeWithheldStart } from "./unsafe-starts.ts"

/** A `recreate` or a pause that takes longer is announced like any other outage. */
const expectedGap: Duration = 2 * 60_000

/** Whether a production region has a release but no healthy instance that serves it. */
const lacksHealthyInstance = (region: Region): boolean =>
  region.policy.production &&
  region.stable !== undefined &&
  !webInstances(region).some(
    ({ state, retired, pool }) =>
      state === "ready" && !retired && (pool === region.stable || region.weights[pool]),
  )

/** Measured requests outrank health checks. */
export const downRegions = ({ app, conditions }: Pick<Situation, "app" | "conditions">): readonly Region[] =>
  app.regions.filter(
    (region) =>
      lacksHealthyInstance(region) &&
      !isReplacingData(app, region.name) &&
      !region.uncertainRestore &&
      !isStopped(app, region.name) &&
      !ofKind(conditions, "requests-succeeding").some((one) => one.region === region.name),
  )

export const failingProbes = ({ app, conditions }: Situation): readonly Description[] =>
  ofKind(conditions, "requests-succeeding").map(({ region, message }) => ({
    sentence: `All instances in ${region} fail their health check, but still serve: ${message}.`,
    action: `Check what run.health.path depends on: immunity logs ${app.app}`,
    // One alert covers this state and that of each instance.
    explains: ofKind(conditions, "instance-unhealthy")[0],
  }))

export function outage(situation: Situation): Description | undefined {
  const { app, conditions, at } = situation
  const down = downRegions(situation)
  const [first] = down
  if (!first) return undefined
  const paused =
    down.length === 1
      ? (describePause(situation, activeIn(app, first)) ?? describeTurn(situation, first))
      : undefined
  if (paused) return paused
  const replacing = down
    .flatMap((region) => activeIn(app, region) ?? [])
    .find((rollout) => isRecreating(app, rollout))
  if (replacing && down.length === 1)
    return {
      sentence: `${replacing.region} is not serving while ${shortCommit(replacing.release)} replaces the previous release (strategy: recreate).`,
      action: `If it does not start, see immunity logs ${app.app}, or run: immunity rollback ${app.app}#${replacing.number}`,
      rollout: replacing.number,
      announcement: at - (replacing.startedAt ?? at) < expectedGap ? "none" : "total-outage",
    }
  const crashLoop = crashLoopOf(app, down, at)
  const regions = down.map((region) => {
    const release = stableIn(app, region)?.release
    const ofRelease = release === undefined ? "" : ` of ${shortCommit(release)}`
    return `${region.name} (0 of ${webSize(app, region)} instances${ofRelease} are ready)`
  })
  const [engine] = ofKind(conditions, "engine-unreachable")
  if (engine)
    return {
      sentence: `Outage in ${regions.join(", ")}: the container engine on server ${engine.server} is not running.`,
      action: startEngineAdvice,
      rollout: first.stable,
      explains: engine,
    }
  const withheld = describeWithheldStart(situation, first)
  if (withheld)
    return { sentence: `Outage in ${regions.join(", ")}.`, action: withheld, rollout: first.stable }
  const cause = ofKind(conditions, "start-failed").find(
    (condition) =>
      isProblem(condition) && down.some(({ name }) => name === app.rollouts[condition.rollout ?? 0]?.region),
  )
  const lacksService = app.services?.some((one) => one.region === first.name && isDown(app, one))
  const fault = serverFaultOf(situation, first.name)
  // A fault that has ended does not explain why an instance still cannot start.
  const limits = { serverFaults: serverFaultsAmong(conditions) }
  const remedy = ongoingServerFaultIn({ state: app, at, limits }, first.name)
    ? "The start is retried automatically."
    : "Fix this problem, or push a commit to build and deploy a new release."
  return {
    sentence: `Outage in ${regions.join(", ")}${fault ? `, because ${fault}` : ""}.${crashLoop ? ` ${crashLoop.sentence}` : ""}`,
    action: cause
      ? `Instances cannot start: ${clause(cause.message)}. ${lacksService ? "They start when the region's services are ready." : remedy}`
      : (crashLoop?.action ?? describeRepair(situation, first)),
    hint: fault ? undefined : recentChange(situation, first),
    rollout: first.stable,
    explains: cause,
  }
}

/** The migration and the start each get `expectedGap`. The wait for workers comes earlier, while the region serves. */
function describePause({ app, at }: Situation, rollout: Rollout | undefined): Description | undefined {
  if (rollout?.pause?.step !== "started") return undefined
  const { pause, hadTraffic, number, region, release, releaseCommand } = rollout
  const phase = underway(rollout.phase)
  const isSwitching = phase?.name === "shifting" ? phase.reachedAt === undefined : !hadTraffic
  if (!phase || !(pause.purpose === "cutover" ? isSwitching : phase.name === "provisioning" && !hadTraffic))
    return undefined
  const since =
    releaseCommand?.passed === undefined ? (app.releaseJob?.startedAt ?? phase.since) : phase.since
  return {
    sentence: `${region} is paused for the migration of ${shortCommit(release)}, and serves no request meanwhile.`,
    action: `It serves again when the instances have started. If that takes longer than expected, see: immunity why ${app.app}#${number}`,
    rollout: number,
    announcement: at - since < expectedGap ? "none" : "total-outage",
  }
}

/** With one copy, nothing serves between two steps of an experiment, or between the two releases of a rollback. */
function describeTurn({ app, at }: Situation, region: Region): Description | undefined {
  const active = activeIn(app, region)
  const rollout = active && active.phase.name !== "queued" ? active : stableIn(app, region)
  if (!rollout || !runsAlone(app, rollout) || rollout.policy.run.health.runs) return undefined
  const { phase, suspicion, number } = rollout
  const isReturning = phase.name === "aborting" || phase.name === "rolling-back"
  const step = suspicion?.step === "reported" ? undefined : suspicion?.step
  const since = isReturning ? phase.since : (suspicion?.since ?? 0)
  // A release also returns when its experiment has ended with a report.
  if (at - since >= expectedGap || !(isReturning || step || rollout.hasRestartedPrevious)) return undefined
  const starting = isReturning || step === "swap" ? (app.rollouts[rollout.from ?? 0] ?? rollout) : rollout
  if (cannotStart(starting, web)) return undefined
  return {
    sentence: `${region.name} is not serving while ${shortCommit(starting.release)} starts, because only one copy may run.`,
    action: `Requests wait until it is ready. For the reason, run: immunity why ${app.app}#${number}`,
    rollout: number,
    announcement: "none",
  }
}

function describeRepair({ app, conditions, at }: Situation, region: Region): string {
  const check = `Check the application's dependencies and its log: immunity logs ${app.app}`
  if (ofKind(conditions, "kill-switch").length > 0) return `No instance is being replaced. ${check}`
  const own = webInstances(region).filter(({ pool, retired }) => pool === region.stable && !retired)
  const starting = own.filter(({ state }) => state === "starting").length
  if (starting > 0)
    return `${starting === 1 ? "A new instance is" : `${starting} new instances are`} starting. ${check}`
  const isUnresponsive = ({ id }: Instance): boolean =>
    ofKind(conditions, "instance-unhealthy").some((one) => one.instance === id && one.unresponsive)
  const dueAt = Math.min(
    ...own.flatMap((one) => replacementDueAt(app, region, one, isUnresponsive(one)) ?? []),
  )
  return Number.isFinite(dueAt) && dueAt > at
    ? `Unless an instance recovers, a replacement starts in ${formatDuration(dueAt - at)}. ${check}`
    : `No new instance is starting. ${check}`
}

/** A suspicion gives this advice itself. */
function recentChange(situation: Situation, region: Region): string | undefined {
  const { app, at } = situation
  const change = suspectedDataChange(situation, region)
  if (change) return `${change.sentence} ${change.action}`
  const stable = stableIn(app, region)
  if (!stable || stable.suspicion || watchedIn(app, region, at) !== stable) return undefined
  // Instances that were lost with their server or its engine are no sign of a fault of the release.
  const own = webInstances(region).filter(({ pool, retired }) => pool === stable.number && !retired)
  if (stable.crashes === undefined && own.every(({ state }) => state === "starting")) return undefined
  return rollbackAdvice(app, stable, at, "If the latest release is the cause")
}
