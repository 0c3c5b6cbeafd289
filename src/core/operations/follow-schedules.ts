import type { Draft } from "../evolve/draft.ts"
import { isLeft, isLost } from "../instances/servers.ts"
import { latestDue } from "../model/cron.ts"
import type { Duration, Instant } from "../model/time.ts"
import { regionPolicy } from "../state/rollout.ts"
import { isSameSchedule, type ScheduleFailure, type ScheduleState, seriesOf } from "../state/schedules.ts"
import {
  runsOf,
  type ScheduledCommand,
  type ScheduledRun,
  scheduledCommands,
  stateOfSchedule,
  type TaskReports,
  whenOf,
} from "./scheduled-commands.ts"

/** Less than an hour, so that each run of an hourly command is recorded. */
const recordEvery: Duration = 55 * 60_000
/** Limits the events and notifications of a command that fails now and then. */
const recoveryAfter: Duration = 10 * 60_000

/** Keeps the journal's schedules equal to those of the serving releases, and records their results. */
export function followSchedules(draft: Draft, reports: TaskReports): void {
  const commands = scheduledCommands(draft.state)
  for (const schedule of draft.state.schedules ?? []) {
    const command = commands.find((one) => isSameSchedule(one, schedule))
    const runs = runsOf(seriesOf(draft.state.app, schedule), reports)
    if (command && !command.isOff) follow(draft, command, schedule, runs, reports)
    else remove(draft, schedule, runs, command)
  }
  for (const command of commands)
    if (!command.isOff && !stateOfSchedule(draft.state, command))
      assign(draft, command, { through: draft.at }, "the serving release schedules it")
}

function follow(
  draft: Draft,
  command: ScheduledCommand,
  schedule: ScheduleState,
  runs: readonly ScheduledRun[],
  reports: TaskReports,
): void {
  const { server, when, through } = schedule
  if (isLost(draft.state, server)) return leaveLostServer(draft, command, schedule)
  const isChanged = when !== whenOf(command)
  const mustMove = !usableServers(draft, command).includes(server) && usableServers(draft, command).length > 0
  // A change waits for the result of the current run, because it moves `through` or the server.
  const isIdle = reports.some((report) => report.server === server) && runs.every(({ outcome }) => outcome)
  const reassigns = isIdle && (isChanged || mustMove)
  record(draft, schedule, runs, reassigns)
  if (!reassigns) return
  const after = isChanged ? draft.at : Math.max(through, runs.at(-1)?.due ?? 0)
  assign(
    draft,
    command,
    { through: after, notBefore: schedule.notBefore },
    isChanged ? "its schedule has changed" : `${server} may no longer run it`,
  )
}

/** A run that is in progress ends first, so that its failure is still reported. */
function remove(
  draft: Draft,
  schedule: ScheduleState,
  runs: readonly ScheduledRun[],
  command: ScheduledCommand | undefined,
): void {
  if (!command && runs.some(({ outcome }) => !outcome)) return
  record(draft, schedule, runs, true)
  draft.conclude(
    { type: "schedule-removed", region: schedule.region, name: schedule.name },
    command ? "it was scaled to 0" : "the serving release does not schedule it here",
  )
}

/** A due time that the lost server may have run is never repeated elsewhere; it is reported instead. */
function leaveLostServer(draft: Draft, command: ScheduledCommand, schedule: ScheduleState): void {
  const { region, name, server, through, failure } = schedule
  const due = latestDue(command.policy.cron, through, draft.at)
  const canMove = usableServers(draft, command).length > 0
  if (due !== undefined && (canMove || !failure)) {
    const because = `server ${server} is unreachable, so it is not known to have run`
    // Without another server, the agent tells after its return whether the run is still to be done.
    draft.conclude(
      { type: "schedule-ran", region, name, through, passed: 0, failed: 0, failure: { due, because } },
      because,
    )
  }
  if (!canMove) return
  const mayBeRunning = due !== undefined && draft.state.left?.[server]?.drained === undefined
  const notBefore = mayBeRunning ? draft.at + command.policy.timeout : schedule.notBefore
  assign(draft, command, { through: due ?? through, notBefore }, `${server} is unreachable`)
}

/** A new failure is recorded at once, and everything else in batches. */
function record(
  draft: Draft,
  schedule: ScheduleState,
  runs: readonly ScheduledRun[],
  isFinal: boolean,
): void {
  const ended = runs.filter(({ due, outcome }) => outcome && due > schedule.through)
  const last = ended.at(-1)
  if (!last) return
  const failures = ended.flatMap(failureOf)
  const failure = schedule.failure ? failureOf(last)[0] : failures.at(-1)
  if (!isFinal && draft.at < recordAt(schedule, failure, last)) return
  const { region, name } = schedule
  const counts = { passed: ended.length - failures.length, failed: failures.length }
  draft.conclude(
    { type: "schedule-ran", region, name, through: last.due, ...counts, ...(failure && { failure }) },
    failure?.because ?? `${last.id} exited with code 0`,
  )
}

function recordAt(
  { recordedAt, failure: known }: ScheduleState,
  failure: ScheduleFailure | undefined,
  last: ScheduledRun,
): Instant {
  // The first result of another release may be the fix that an operator is waiting for.
  if (recordedAt === undefined || (known ? known.release !== last.release : failure)) return 0
  return recordedAt + (known && !failure ? recoveryAfter : recordEvery)
}

const failureOf = ({ id, due, outcome, release }: ScheduledRun): readonly ScheduleFailure[] =>
  outcome?.kind === "failed" ? [{ due, because: outcome.because, job: id, ...(release && { release }) }] : []

function assign(
  draft: Draft,
  command: ScheduledCommand,
  { through, notBefore }: Pick<ScheduleState, "through" | "notBefore">,
  because: string,
): void {
  const usable = usableServers(draft, command)
  const current = stateOfSchedule(draft.state, command)?.server
  const server = usable.find((one) => one === current) ?? usable[0] ?? current
  if (server === undefined) return
  const { region, name } = command
  const wait = notBefore !== undefined && notBefore > draft.at ? { notBefore } : {}
  draft.conclude(
    { type: "schedule-assigned", region, name, server, when: whenOf(command), through, ...wait },
    because,
  )
}

const usableServers = ({ state }: Draft, { rollout }: ScheduledCommand): readonly string[] =>
  regionPolicy(rollout).servers.filter((server) => !isLeft(state, server))
