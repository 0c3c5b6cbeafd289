import { instanceSpec, runIn } from "../instances/instance-spec.ts"
import { isLeft } from "../instances/servers.ts"
import { isLeaving } from "../instances/traffic.ts"
import { latestDue, nextDue } from "../model/cron.ts"
import type { RegionName, ServerName } from "../model/ids.ts"
import type { SchedulePolicy } from "../model/policy.ts"
import type { Instant } from "../model/time.ts"
import type { Application, Region } from "../state/application.ts"
import { describeReplacement, isReplacingData, mustNotWrite } from "../state/data-jobs.ts"
import { type Effect, inTransit } from "../state/effects.ts"
import type { TaskFacts } from "../state/input.ts"
import { isPausing } from "../state/pause.ts"
import { activeIn, stableIn } from "../state/places.ts"
import { sizeOf } from "../state/process-types.ts"
import type { Rollout } from "../state/rollout.ts"
import { isSameSchedule, readRunId, runIdOf, type ScheduleState, seriesOf } from "../state/schedules.ts"

/** A command that a region's serving release schedules there. */
export type ScheduledCommand = Pick<ScheduleState, "region" | "name"> & {
  readonly policy: SchedulePolicy
  readonly rollout: Rollout
  /** An operator has scaled it to 0. */
  readonly isOff: boolean
}

export type ScheduledRun = TaskFacts & { readonly server: ServerName; readonly due: Instant }

/** The servers that responded. */
export type TaskReports = readonly {
  readonly server: ServerName
  readonly tasks?: readonly TaskFacts[] | undefined
}[]

export const scheduledCommands = (app: Application): readonly ScheduledCommand[] =>
  app.regions.flatMap((region) => {
    const rollout = region.removed ? undefined : runningRollout(app, region)
    if (!rollout) return []
    return (rollout.policy.schedules ?? [])
      .filter(({ regions }) => regions.includes(region.name))
      .map((policy) => ({
        region: region.name,
        name: policy.name,
        policy,
        rollout,
        isOff: sizeOf(rollout, policy.name) === 0,
      }))
  })

/** Runs are not judged and may change all the data, so a canary gets them only with most of the traffic. */
function runningRollout(app: Application, region: Region): Rollout | undefined {
  const [stable, active] = [stableIn(app, region), activeIn(app, region)]
  if (!active?.hadTraffic || isLeaving(active)) return stable
  return !stable || (region.weights[active.number] ?? 0) > 50 ? active : stable
}

export const whenOf = ({ policy: { cron } }: ScheduledCommand): string => `${cron.expression} (${cron.zone})`

export const stateOfSchedule = (
  { schedules }: Application,
  command: ScheduledCommand,
): ScheduleState | undefined => schedules?.find((schedule) => isSameSchedule(schedule, command))

/** The runs that agents remember, oldest first. */
export function runsOf(series: string, reports: TaskReports): readonly ScheduledRun[] {
  return reports
    .flatMap(({ server, tasks = [] }) =>
      tasks.flatMap((task) => {
        const run = task.id.startsWith(series) ? readRunId(task.id) : undefined
        return run?.series === series ? [{ ...task, server, due: run.due }] : []
      }),
    )
    .sort((a, b) => a.due - b.due)
}

/** Why a due run does not start yet. Locks, freezes and pauses do not apply, because no release changes. */
export function delayOf(app: Application, schedule: ScheduleState, at: Instant): string | undefined {
  if (app.regions.some(({ name, maintenance }) => name === schedule.region && maintenance))
    return "the region is in maintenance mode"
  if (app.releaseJob && app.rollouts[app.releaseJob.rollout]?.region === schedule.region)
    return "a release command is running"
  if (app.regions.some((region) => region.name === schedule.region && isPaused(app, region)))
    return "the region is paused for a migration"
  if (isLeft(app, schedule.server)) return `server ${schedule.server} is unreachable or drained`
  return at < (schedule.notBefore ?? 0)
    ? "its previous run may still be in progress on a lost server"
    : undefined
}

function isPaused(app: Application, region: Region): boolean {
  const active = activeIn(app, region)
  return active !== undefined && isPausing(app, active) && runningRollout(app, region) !== active
}

/** The runs to start and to stop now. Of several due times that were missed, only the last one is run. */
export function scheduleEffects(app: Application, reports: TaskReports, now: Instant): readonly Effect[] {
  if (app.ahead) return []
  if (app.removed)
    return reports.flatMap(({ server, tasks = [] }) =>
      tasks
        .filter(({ id }) => readRunId(id))
        .flatMap((task) => stop({ ...task, server }, "the application was removed")),
    )
  const closed = app.regions.flatMap(({ name }) =>
    isReplacingData(app, name) || mustNotWrite(app, name) ? name : [],
  )
  const stops = closed
    .flatMap((name) => runsIn(app, name, reports))
    .flatMap((run) => stop(run, isReplacingData(app) ? describeReplacement(app) : "its region is stopped"))
  const others = scheduledCommands(app).flatMap((command): readonly Effect[] => {
    if (closed.includes(command.region)) return []
    const series = seriesOf(app.app, command)
    const runs = runsOf(series, reports)
    if (command.isOff) return runs.flatMap((run) => stop(run, `${command.name} was scaled to 0`))
    const { policy, rollout, region } = command
    const [schedule, release] = [stateOfSchedule(app, command), app.releases[rollout.release]]
    if (schedule?.when !== whenOf(command) || !release || delayOf(app, schedule, now) !== undefined) return []
    const { server, through } = schedule
    if (!reports.some((report) => report.server === server) || runs.some(({ outcome }) => !outcome)) return []
    const due = latestDue(policy.cron, Math.max(through, runs.at(-1)?.due ?? 0), now)
    if (due === undefined) return []
    const id = runIdOf(series, due)
    const { run } = rollout.policy
    const instance = instanceSpec(
      release,
      region,
      { id, server },
      { ...runIn(run, policy.service), start: policy.start, memory: policy.memory ?? run.memory },
    )
    return [{ kind: "run-job", job: { kind: "task", id, server, timeout: policy.timeout, instance, series } }]
  })
  return [...stops, ...others]
}

/** It includes the runs of a release that no longer serves, which finish even if its successor lacks their command. */
function runsIn(app: Application, region: RegionName, reports: TaskReports): readonly ScheduledRun[] {
  const own = [...scheduledCommands(app), ...(app.schedules ?? [])].filter((one) => one.region === region)
  return [...new Set(own.map((one) => seriesOf(app.app, one)))].flatMap((series) => runsOf(series, reports))
}

/** Whether a region in maintenance has a run, or may still get one that was requested before maintenance began. */
export function mayRunSchedule(app: Application, region: Region, reports: TaskReports, at: Instant): boolean {
  if (runsIn(app, region.name, reports).some(({ outcome }) => !outcome)) return true
  const closedAt = region.maintenance?.at ?? 0
  const isUnreported = (command: ScheduledCommand): boolean => {
    const through = stateOfSchedule(app, command)?.through ?? closedAt
    const last = runsOf(seriesOf(app.app, command), reports).at(-1)?.due ?? 0
    return latestDue(command.policy.cron, Math.max(through, last), closedAt) !== undefined
  }
  return (
    at < closedAt + inTransit &&
    scheduledCommands(app).some((one) => one.region === region.name && isUnreported(one))
  )
}

const stop = ({ id, server, outcome }: Omit<ScheduledRun, "due">, reason: string): readonly Effect[] =>
  outcome ? [] : [{ kind: "stop-task", server, job: id, reason: `stopped because ${reason}` }]

export const scheduleTimes = (app: Application, now: Instant): readonly Instant[] =>
  app.schedules?.length ? scheduledCommands(app).flatMap(({ policy }) => nextDue(policy.cron, now) ?? []) : []
