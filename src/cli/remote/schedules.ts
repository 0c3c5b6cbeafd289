import type { Command } from "commander"
import type { ScheduleHistory } from "../../api/contract/views.ts"
import { line, print } from "../../lib/terminal.ts"
import { appName, base, type Common, client } from "./target.ts"

const runsShown = 10

export function addSchedules(program: Command): void {
  base(program, "schedules [app]", "List scheduled commands and their latest runs")
    .option("--all", `show every run that the servers remember, not only the last ${runsShown}`)
    .action(async (name: string | undefined, options: Common & { readonly all?: boolean }) => {
      const app = encodeURIComponent(appName(name))
      const schedules = await client(options).get<readonly ScheduleHistory[]>(`/v1/apps/${app}/schedules`)
      print(options, schedules, () => {
        for (const { region, sentence, problem, runs } of schedules) {
          line(`${region}: ${sentence}`)
          if (problem !== undefined) line(`  ! ${problem}`)
          else if (runs.length === 0) line("  It has not run yet.")
          for (const run of options.all ? runs : runs.slice(0, runsShown)) printRun(run)
        }
        if (schedules.length === 0)
          line("No serving release has a scheduled command. Add schedule to a process type in immunity.yaml.")
      })
    })
}

function printRun({
  job,
  startedAt,
  endedAt,
  commit = "",
  state,
  failure,
}: ScheduleHistory["runs"][number]): void {
  const start = new Date(startedAt).toISOString().slice(0, 19).replace("T", " ")
  const took = endedAt === undefined ? "" : `${((endedAt - startedAt) / 1_000).toFixed(1)}s`
  line(`  ${start} UTC  ${state.padEnd(9)} ${took.padStart(8)}  ${commit}  ${job}`)
  if (failure !== undefined) line(`    ${failure}`)
}
