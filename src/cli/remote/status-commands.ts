import type { Command } from "commander"
import type { LoggedErrorView } from "../../api/contract/record-view.ts"
import type {
  AppSummary,
  AppView,
  InstanceView,
  RolloutView,
  TimelineEntry,
} from "../../api/contract/views.ts"
import { unreachableServer } from "../../lib/api-client.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"
import { headline, printApp, printInstances, printRollout, printTimeline } from "../print.ts"
import { addLogs, failedStartLog } from "./logs.ts"
import { addLs } from "./ls.ts"
import { addOpen } from "./open.ts"
import { relevantRollout } from "./relevant-rollout.ts"
import { rolloutTarget } from "./rollout-target.ts"
import { addSchedules } from "./schedules.ts"
import { appName, base, type Common, client } from "./target.ts"

/** Read-only commands. They import no schemas, so that they start quickly. */
export function addStatusCommands(program: Command): void {
  base(program, "status [app]", "Show the state of applications and whether action is needed").action(status)
  addLs(program)
  addSchedules(program)
  base(program, "show <rollout>", "Show one rollout, such as shop#7").action(show)
  base(
    program,
    "why [rollout]",
    "Explain a rollout: what was found, what was checked and what was not",
  ).action(why)
  base(program, "timeline <rollout>", "Show what happened in a rollout, oldest first").action(
    async (target: string, options: Common) => {
      const { timeline } = await rolloutOf(options, target)
      print(options, timeline, () => printTimeline(timeline))
    },
  )
  base(program, "errors <rollout>", "List the errors logged during a rollout, new ones first").action(
    async (target: string, options: Common) => {
      const { app, number } = await rolloutTarget(target, "show", options)
      const errors = await client(options).get<LoggedErrorView[]>(`/v1/apps/${app}/rollouts/${number}/errors`)
      print(options, errors, () => {
        for (const { message, path = "", at = "", count, isNew } of errors) {
          line(`${isNew ? "!" : "-"} ${String(count).padStart(5)} times  ${path} ${at}`)
          line(`  ${message}`)
        }
        if (errors.length === 0) line("No errors were found in the logs of this rollout's instances.")
      })
    },
  )
  base(program, "watch [app]", "Print every change as it happens").action(watch)
  addLogs(program)
  addOpen(program)
  base(program, "drift [app]", "List instances that were modified after they started")
    .option("--exit-code", `exit with ${exit.different} if any instance was modified`)
    .action(drift)
}

async function status(name: string | undefined, options: Common): Promise<void> {
  if (name !== undefined) {
    const app = await client(options).get<AppView>(`/v1/apps/${name}`)
    return print(options, app, () => printApp(app))
  }
  const apps = await client(options).get<AppSummary[]>("/v1/apps")
  print(options, apps, () => {
    for (const app of apps) line(`${app.app.padEnd(16)} ${headline(app)}  ${app.todo}`, app.tone)
    if (apps.length === 0)
      line(
        "No applications yet. In a clone of yours, run immunity init, or add one with: immunity app add URL",
      )
  })
}

async function show(target: string, options: Common): Promise<void> {
  const view = await rolloutOf(options, target)
  const errors = await errorsOf(view, options)
  print(options, view, () => printRollout(view, errors))
}

/**
 * Without a number: the state of the application and the rollout that explains it. The rollout's end decides
 * the exit code, for CI.
 */
async function why(target: string | undefined, options: Common): Promise<void> {
  const name = target?.includes("#") ? undefined : appName(target)
  const app = name === undefined ? undefined : await client(options).get<AppView>(`/v1/apps/${name}`)
  if (app?.external)
    return print(options, app.external, () => {
      line(app.sentence)
      line(app.todo)
      for (const { metric, because } of app.external?.analyses[0]?.verdicts ?? [])
        line(`  ${metric}: ${because}`)
    })
  const view = await rolloutOf(options, app ? relevantRollout(app) : String(target))
  const errors = await errorsOf(view, options)
  print(options, view, () =>
    printRollout(view, errors, app && app.rollout !== view.summary.number ? app : view.status),
  )
  if (!options.json) process.stdout.write(await failedStartLog(view, options))
  const { phase } = view.summary
  if (["rolled-back", "failed", "rollback-failed", "aborting", "rolling-back"].includes(phase))
    process.exitCode = exit.badEnd
  else if (["holding", "queued", "not-proven"].includes(phase) || view.behind !== undefined)
    process.exitCode = exit.undecided
}

/** The logs are an addition to the account of a rollout in trouble, so one that cannot be read is left out. */
async function errorsOf({ app, summary }: RolloutView, options: Common): Promise<readonly LoggedErrorView[]> {
  if (options.json || (summary.tone !== "bad" && summary.tone !== "wait")) return []
  return client(options)
    .get<LoggedErrorView[]>(`/v1/apps/${app}/rollouts/${summary.number}/errors`)
    .catch(() => [])
}

async function rolloutOf(options: Common, target: string): Promise<RolloutView> {
  const { app, number } = await rolloutTarget(target, "show", options)
  return client(options).get<RolloutView>(`/v1/apps/${app}/rollouts/${number}`)
}

async function drift(name: string | undefined, options: Common & { exitCode?: boolean }): Promise<void> {
  const instances = await client(options).get<InstanceView[]>(`/v1/apps/${appName(name)}/servers`)
  const modified = instances.filter((instance) => instance.modified.length > 0)
  print(options, modified, () => {
    printInstances(modified)
    if (modified.length === 0) line("No drift: every instance matches its release.")
  })
  if (options.exitCode && modified.length > 0) process.exitCode = exit.different
}

async function watch(name: string | undefined, options: Common): Promise<void> {
  const query = name === undefined ? "" : `?app=${encodeURIComponent(name)}`
  const server = client(options)
  const response = await fetch(`${server.url}/v1/events${query}`, { headers: server.reading() }).catch(
    (error: unknown) => {
      throw unreachableServer(server.url, error)
    },
  )
  if (!response.body)
    throw new Stop(
      exit.broken,
      `the server responded with ${response.status} and no event stream; check --server`,
    )
  let rest = ""
  for await (const chunk of response.body.pipeThrough(new TextDecoderStream())) {
    const parts = (rest + chunk).split("\n\n")
    rest = parts.pop() ?? ""
    for (const part of parts) {
      const data = part.split("\n").find((row) => row.startsWith("data: "))
      if (!data) continue
      const entry = JSON.parse(data.slice(6)) as TimelineEntry & { app?: string }
      if (options.json) process.stdout.write(`${JSON.stringify(entry)}\n`)
      else if (entry.app)
        line(
          `${new Date(entry.at).toISOString()} ${entry.app}${entry.rollout ? `#${entry.rollout}` : ""} ${entry.title}`,
        )
    }
  }
}
