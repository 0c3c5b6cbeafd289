import type { Command } from "commander"
import type { MinedView } from "../../api/contract/record-view.ts"
import type { MetricsCheckView } from "../../api/contract/views.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { line, print } from "../../lib/terminal.ts"
import { group } from "../groups.ts"
import { send } from "./declared.ts"
import { appName, base, type Common } from "./target.ts"
import { textOf } from "./text-of.ts"

type Entry = MetricsCheckView["metrics"][number]

export function addMetrics(program: Command): void {
  const metrics = group(program, "metrics")
  base(metrics, "check [app]", "Query each metric once, and show its value or error")
    .option("--file <file>", "check this immunity.yaml instead of the committed one")
    .action(async (name: string | undefined, options: Common & { file?: string }) => {
      const body = options.file === undefined ? {} : { yaml: textOf(options.file) }
      const app = appName(name)
      const found = await send<MetricsCheckView>(options, "check-metrics", { app, ...body }).catch(
        (error: unknown) => {
          const invalid = options.file && error instanceof Stop && error.problem === "bad-request"
          throw invalid ? new Stop(exit.config, error.message) : error
        },
      )
      print(options, found, () => printCheck(found, options.file))
      if (!found.ok) process.exitCode = exit.undecided
    })
  base(
    metrics,
    "mine [app]",
    "Suggest metrics from the endpoints that visitors reach and from past bad releases",
  ).action(async (name: string | undefined, options: Common) => {
    const mined = await send<MinedView>(options, "mine-metrics", { app: appName(name) })
    print(options, mined, () => printMined(mined))
  })
}

function printMined(mined: MinedView): void {
  const { endpoints = [], looked, bad, good } = mined
  for (const { endpoint, reached, visitors, line: text } of endpoints) {
    line(`  ${endpoint} succeeded for ${reached} of ${visitors} visitors`)
    line(`    ${text}`)
    line()
  }
  if (endpoints.length > 0) line("Add the lines that matter to your business to metrics.list.")
  if (endpoints.length === 0 || looked + bad + good > 0) printSeries(mined)
}

function printSeries({ bad, good, looked, candidates }: MinedView): void {
  line(`${looked} series over ${bad} bad and ${good} good releases`)
  if (bad === 0) line("Mark the bad releases first: immunity incident add shop#7 --reason …")
  for (const { found, minute, wrong, line: text } of candidates) {
    const when = minute === undefined ? "" : `, after ${Math.round(minute)} min on average`
    line()
    line(`  found ${found} of ${bad}${when}; ${wrong} false alarms on ${good} good ones`)
    line(`    ${text}`)
  }
  if (candidates.length > 0) {
    line()
    line("Add these lines to metrics.list, and replace SOURCE with the name of your source.")
  } else line("No series distinguishes the bad releases from the good ones.")
}

function printCheck({ app, commit, metrics }: MetricsCheckView, file: string | undefined): void {
  line(`${app}  the metrics of ${file ?? commit}`)
  const width = Math.max(...metrics.map(({ metric }) => metric.length))
  for (const [region, entries] of Map.groupBy(metrics, (one) => one.region)) {
    const [{ release, instances } = { release: undefined, instances: 0 }] = entries
    const runs = release === undefined ? "no instances are running" : `${release} on ${counted(instances)}`
    line()
    line(`  ${region}: ${runs}`)
    if (release !== undefined) for (const entry of entries) printEntry(entry, width)
  }
  const unreadable = metrics.filter(({ state }) => state === "unreadable").length
  line()
  if (metrics.length === 0) line("  No metrics are configured; see docs/analysis/metrics.md")
  else if (unreadable === 0) line("  All queried sources responded.")
  else {
    const until = unreadable === 1 ? "it" : "them"
    line(`  ${unreadable} cannot be read. Fix ${until} before deploying: missing data can pause a rollout.`)
  }
}

const marks: Readonly<Record<Entry["state"], string>> = { read: "-", unreadable: "!", "not-asked": "~" }

function printEntry({ metric, state, value, because, remedy }: Entry, width: number): void {
  const indent = " ".repeat(width + 8)
  const doubtful = value !== undefined && because !== undefined
  line(`    ${doubtful ? "?" : marks[state]} ${metric.padEnd(width)}  ${value ?? because}`)
  if (doubtful) line(`${indent}expected if the event has never occurred: ${because}`)
  if (remedy !== undefined) line(`${indent}${remedy}`)
}

const counted = (instances: number): string => `${instances} ${instances === 1 ? "instance" : "instances"}`
