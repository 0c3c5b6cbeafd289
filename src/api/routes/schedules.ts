import { shortCommit } from "../../core/model/ids.ts"
import { runsOf, type ScheduledRun } from "../../core/operations/scheduled-commands.ts"
import type { Application } from "../../core/state/application.ts"
import { seriesOf } from "../../core/state/schedules.ts"
import type { ScheduleHistory } from "../contract/views.ts"
import type { ApiParts } from "../parts.ts"
import { scheduleViews } from "../views/schedules.ts"

/** Reads the runs from the agents, because the journal has only summaries of a frequent command. */
export async function readSchedules(
  { agents, clock }: ApiParts,
  app: Application,
): Promise<readonly ScheduleHistory[]> {
  const views = scheduleViews(app, clock.now())
  const servers = app.regions
    .filter(({ name }) => views.some(({ region }) => region === name))
    .flatMap(({ policy }) => policy.servers)
  const observed = await Promise.all(
    [...new Set([...servers, ...views.flatMap(({ server }) => server ?? [])])].map((server) =>
      agents
        .get(server)
        ?.observe([app.app], AbortSignal.timeout(5_000))
        .then(({ jobs }) => ({ server, tasks: jobs }))
        .catch(() => undefined),
    ),
  )
  const reports = observed.filter((report) => report !== undefined)
  return views.map((view) => {
    const isMissing = view.server !== undefined && !reports.some(({ server }) => server === view.server)
    return {
      ...view,
      problem: isMissing ? `server ${view.server} is unreachable, so its runs are missing` : undefined,
      runs: runsOf(seriesOf(app.app, view), reports).map(runView).reverse(),
    }
  })
}

const runView = ({
  id,
  due,
  startedAt,
  endedAt,
  release,
  outcome,
}: ScheduledRun): ScheduleHistory["runs"][number] => ({
  job: id,
  dueAt: due,
  startedAt,
  endedAt,
  commit: release && shortCommit(release),
  state: !outcome ? "running" : outcome.kind === "failed" ? "failed" : "succeeded",
  failure: outcome?.kind === "failed" ? outcome.because : undefined,
})
