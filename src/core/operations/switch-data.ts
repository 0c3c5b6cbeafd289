// Takes a region from the storage that a service has to the one that an import or a return to a backup offers.

import type { Draft } from "../evolve/draft.ts"
import { instanceSpec } from "../instances/instance-spec.ts"
import { readyCount } from "../instances/pool-sizes.ts"
import { isLost } from "../instances/servers.ts"
import { type JobId, shortCommit } from "../model/ids.ts"
import { type DataProof, describeOperation, type ServiceFacts } from "../model/services.ts"
import { awaitedDeclaration, commandsFor } from "../releases/service-changes.ts"
import type { Application, Region } from "../state/application.ts"
import { crashesOf } from "../state/crashes.ts"
import { dataJobs, mustNotWrite } from "../state/data-jobs.ts"
import { isSwitching, type SwitchingService, switchingService, switchJobOf } from "../state/data-switch.ts"
import type { Effect } from "../state/effects.ts"
import type { JobOutcome } from "../state/input.ts"
import { activeIn, activeRollouts, displacedIn, servedIn } from "../state/places.ts"
import { sizeOf, web } from "../state/process-types.ts"
import type { Rollout } from "../state/rollout.ts"
import { declarationIn, serviceIn } from "../state/service-usage.ts"
import type { DataSwitch, RegionService } from "../state/services.ts"
import { endMaintenance, startMaintenance } from "./maintenance.ts"
import { activeRuns } from "./runs.ts"
import { mayRunSchedule, type TaskReports } from "./scheduled-commands.ts"

type Step = Pick<DataSwitch, "step" | "message">

/** Acts on what a service's agent reports about its storage. */
export function observeStorage(
  draft: Draft,
  known: RegionService,
  facts: ServiceFacts,
  reports: TaskReports,
): void {
  const { proof, offered } = facts
  if (proof && proof.at !== known.dataChange?.proof.at)
    draft.conclude(
      { type: "service-data-changed", region: known.region, name: known.name, proof },
      `reported by ${known.server}`,
    )
  const [service, region] = [serviceIn(draft.state, known.region, known.name), draft.region(known.region)]
  if (!service || !region || draft.state.removed) return
  if (isSwitching(service)) return followAgent(draft, service, region, facts, reports)
  if (offered) return considerOffer(draft, service, region, offered)
  const { dataSwitch } = service
  if (dataSwitch?.step === "waiting" || dataSwitch?.step === "blocked")
    advance(draft, service, { ...dataSwitch, step: "done", message: withdrawn })
}

const withdrawn = "the new storage was withdrawn, so the data is unchanged"

/** Locks, freezes and pauses do not apply, because no release changes. */
function considerOffer(draft: Draft, service: RegionService, region: Region, proof: DataProof): void {
  const { state } = draft
  const obstacle = obstacleToStop(draft, region)
  const { dataSwitch: before } = service
  if (obstacle) {
    if (before?.proof.at !== proof.at || before.message !== obstacle.message)
      advance(draft, service, { proof, ...obstacle })
    return
  }
  if (!declarationIn(servedIn(state, region), service))
    return advance(draft, service, { proof, step: "switching", message: "no serving release uses it" })
  const message = `${region.name} stops, so that nothing uses the new data before it is migrated`
  advance(draft, service, { proof, pool: region.stable, step: "stopping", message })
  const reason = `${describeOperation(proof)} replaces the data of ${service.name}`
  if (!region.maintenance) startMaintenance(draft, { type: "start-maintenance", region: region.name, reason })
}

/** Why a region cannot stop now for a change of its data. */
export function obstacleToStop({ state, limits }: Draft, region: Region): Step | undefined {
  const blocked = (message: string): Step => ({ step: "blocked", message })
  const waiting = (message: string): Step => ({ step: "waiting", message })
  if (limits.killed) return blocked("the kill switch is set; lift it first")
  const active = activeIn(state, region)
  if (region.restore || active?.purpose === "restore" || isReturning(active))
    return waiting(`${region.name} is being rolled back`)
  const started = displacedIn(state, region) ?? (active?.phase.name === "queued" ? undefined : active)
  if (started)
    return blocked(
      `rollout ${started.number} is in progress in ${region.name}, and would be judged on the new data; wait for it, or end it with: immunity rollback ${state.app}#${started.number} --reason WHY`,
    )
  const run = activeRuns(state).find((one) => one.region === region.name)
  if (run) return blocked(`the one-off command ${run.job} is running, and may write; end it first`)
  if (state.drill) return waiting("a drill is running")
  const isBusy =
    state.releaseJob ||
    state.regionMove ||
    dataJobs(state).length > 0 ||
    (state.snapshotRestore?.step ?? "ended") !== "ended" ||
    activeRollouts(state).some(({ pause, hadTraffic }) => pause && !hadTraffic)
  return isBusy ? waiting("a release command, a copy or another restore is running") : undefined
}

const isReturning = (rollout: Rollout | undefined): boolean =>
  rollout?.phase.name === "aborting" || rollout?.phase.name === "rolling-back"

function followAgent(
  draft: Draft,
  service: SwitchingService,
  region: Region,
  facts: ServiceFacts,
  reports: TaskReports,
): void {
  const { state, at } = draft
  const { dataSwitch } = service
  if (dataSwitch.step !== "stopping" && dataSwitch.step !== "switching") return
  if (isInEffect(service)) {
    if (facts.state === "failed") fail(draft, service, `the service does not start: ${facts.problem}`)
    else if (facts.state === "ready" || facts.state === "stopped") migrate(draft, service, region)
    return
  }
  if (facts.offered?.at !== dataSwitch.proof.at) return restart(draft, service, withdrawn)
  const hasWriters =
    Object.values(region.instances).some(({ server }) => !isLost(state, server)) ||
    mayRunSchedule(state, region, reports, at)
  if (dataSwitch.step === "stopping" && !hasWriters)
    advance(draft, service, {
      ...dataSwitch,
      step: "switching",
      message: "no instance or scheduled command is running",
    })
}

const isInEffect = ({ dataChange, dataSwitch }: SwitchingService): boolean =>
  dataChange?.proof.at === dataSwitch.proof.at

function migrate(draft: Draft, service: SwitchingService, region: Region): void {
  const serving = draft.rollout(service.dataSwitch.pool ?? 0)
  if (serving && region.kept.length > 0)
    draft.conclude({ type: "pools-released", region: region.name }, "they have not worked with the new data")
  if (!serving?.policy.releaseCommand) return restart(draft, service, "there is no release command to run")
  const message = `the release command of ${shortCommit(serving.release)} runs on the new data`
  advance(draft, service, { ...service.dataSwitch, step: "migrating", message })
}

export function endSwitchJob(draft: Draft, id: JobId, outcome: JobOutcome): void {
  const service = switchingService(draft.state)
  if (service?.dataSwitch.step !== "migrating" || switchJobOf(draft.state, service).id !== id) return
  if (outcome.kind !== "failed") return restart(draft, service, "the release command has succeeded")
  fail(draft, service, `the release command failed (immunity logs ${id}): ${outcome.because}`)
}

/** New instances also take care of an application that migrates its data when it starts. */
function restart(draft: Draft, service: SwitchingService, message: string): void {
  const failedStarts = failedStartsOf(draft.rollout(service.dataSwitch.pool ?? 0))
  advance(draft, service, { ...service.dataSwitch, step: "starting", message, failedStarts })
}

const failedStartsOf = (pool: Rollout | undefined): number => crashesOf(pool)?.failedStarts ?? 0

/** Instances that migrate when they start may collide, and succeed at the next attempt. */
const startAttempts = 3

/** Ends a switch whose instances are back or cannot start, whose time is up, or whose server is lost. */
export function followDataSwitch(draft: Draft): void {
  const { state, at } = draft
  const service = switchingService(state)
  if (!service) return
  const { step, pool = 0, failedStarts = 0 } = service.dataSwitch
  const [region, serving] = [draft.region(service.region), draft.rollout(pool)]
  const isOverdue = at >= switchJobOf(state, service).deadline
  if (step !== "starting") {
    if (isLost(state, service.server))
      return step === "stopping"
        ? finish(draft, service)
        : fail(draft, service, `server ${service.server} became unreachable, so the result is unknown`)
    if (step === "migrating" && isOverdue)
      fail(draft, service, "the release command reported no result in time")
    return
  }
  const size = serving ? sizeOf(serving, web) : 0
  if (!region || !serving || size === 0 || mustNotWrite(state, region.name)) return finish(draft, service)
  if (readyCount(region, serving, web) > 0) return finish(draft, service)
  if (!isOverdue && failedStartsOf(serving) < failedStarts + size + startAttempts - 1) return
  if (!isInEffect(service)) return finish(draft, service)
  const crash = failedStartsOf(serving) > failedStarts ? crashesOf(serving)?.latest : undefined
  const cause = crash ? ` (immunity logs ${crash.instance}): ${crash.because}` : " in time"
  fail(draft, service, `no instance became healthy${cause}`)
}

function finish(draft: Draft, service: SwitchingService): void {
  const { state } = draft
  const { dataSwitch } = service
  const region = dataSwitch.pool === undefined ? undefined : draft.region(service.region)
  // An operator may have asked for maintenance, before the switch or during it.
  const reopens = region?.maintenance?.by === "immunity" && !region.unfitData && !region.uncertainRestore
  const result = [
    isInEffect(service) ? `${service.name} has the new data` : "the data is unchanged",
    region &&
      (region.maintenance && !reopens
        ? `${region.name} stays in maintenance mode until you run: immunity maintenance off ${state.app} --region ${region.name}`
        : `${region.name} is open again`),
  ]
  const awaited = dataSwitch.proof.operation === "import" ? awaitedDeclaration(state, service) : undefined
  const warning = awaited && `. It has NOT been upgraded: ${awaited}`
  const message = `${result.filter(Boolean).join(", and ")}${warning ?? ""}`
  advance(draft, service, { ...dataSwitch, step: "done", message })
  if (reopens)
    endMaintenance(draft, { type: "end-maintenance", region: region.name, reason: "the switch is over" })
}

/** Users must not write to data that their release does not fit, so the region stays stopped. */
function fail(draft: Draft, service: SwitchingService, because: string): void {
  const { region, dataSwitch } = service
  const message = [
    because.replace(/\.$/, ""),
    `To return to the storage that it replaced, run on its server: ${commandsFor(draft.state, service)("restore", "--replaced")}`,
    ...(dataSwitch.pool === undefined
      ? []
      : [
          `To serve the new data, repair it with immunity run if necessary, and run: immunity maintenance off ${draft.state.app} --region ${region}`,
        ]),
  ].join(". ")
  advance(draft, service, { ...dataSwitch, step: "failed", message })
}

function advance(
  draft: Draft,
  { region, name }: RegionService,
  { since: _, ...dataSwitch }: Omit<DataSwitch, "since"> & Partial<DataSwitch>,
): void {
  draft.conclude({ type: "data-switch-advanced", region, name, dataSwitch }, dataSwitch.message)
}

export function dataSwitchEffects(app: Application): readonly Effect[] {
  const service = switchingService(app)
  const rollout = app.rollouts[service?.dataSwitch.pool ?? 0]
  const [release, command] = [app.releases[rollout?.release ?? ""], rollout?.policy.releaseCommand]
  if (service?.dataSwitch.step !== "migrating" || !rollout || !release || !command) return []
  const { id, server } = switchJobOf(app, service)
  const run = { ...rollout.policy.run, start: command.command }
  const instance = instanceSpec(release, service.region, { id, server }, run)
  return [{ kind: "run-job", job: { kind: "task", id, server, timeout: command.timeout, instance } }]
}
