import { type Command, Option } from "commander"
import { presetNames } from "../../core/state/external.ts"
import type { AnalyzeOptions, ProtectOptions } from "../../tools/analyze/options.ts"
import { group } from "../groups.ts"
import { base } from "../remote/target.ts"
import { gather } from "./command-options.ts"

export function addAnalyzeCommands(program: Command): void {
  const analyze = base(program, "analyze", "Compare a canary with its baseline, wherever they are deployed")
    .option("--canary <selector>", "the new version, such as 2.0 or app=shop,version=v2")
    .option("--baseline <selector>", "the old version; omit both to list the versions that exist")
  withSettings(analyze)
    .addOption(
      new Option("--from <time>", "analyze the past, from a time such as 2026-12-01T14:30Z").conflicts("app"),
    )
    .addOption(new Option("--to <time>", "the end of the past range").conflicts(["app", "for"]))
    .option("--app <name>", "run on the server, with the settings from: immunity app protect")
    .option("--release <version>", "with --app: the name of the new version")
    .addHelpText(
      "after",
      "\nCredentials: set IMMUNITY_METRICS_KEY to user:password or a bearer token.\nExit codes: 0 pass, 5 fail, 6 locked, 7 inconclusive, 10 no data.",
    )
    .action(async (options: AnalyzeOptions) =>
      options.app === undefined
        ? (await import("../../tools/analyze/standalone.ts")).analyze(options)
        : (await import("./analyze-on-server.ts")).analyzeOnServer(options.app, options),
    )
  withSettings(
    base(
      group(program, "app"),
      "protect <name>",
      "Register an application that another system deploys, or replace its settings",
    ),
  )
    .option("--key <name>", "the credentials, stored with: immunity metrics key")
    .addOption(
      new Option("--mode <mode>", "the response to a failed analysis")
        .choices(["dry-run", "manual", "auto"])
        .default("dry-run"),
    )
    .option("--rollback-hook <name>", "the webhook that rolls back, stored with: immunity webhook set")
    .option("--notify <target>", "such as slack=NAME or mail=ADDRESS (repeatable)", gather)
    .action(async (name: string, options: ProtectOptions) =>
      (await import("./analyze-on-server.ts")).protect(name, options),
    )
}

function withSettings(command: Command): Command {
  const options = [
    new Option("--prometheus <url>", "the URL of Prometheus, Mimir, Thanos or VictoriaMetrics"),
    new Option("--preset <name>", "the source of the request metrics (default: detected)").choices(
      presetNames,
    ),
    new Option("--tenant <id>", "sent as X-Scope-OrgID"),
    new Option("--for <duration>", "the length of the analysis (default: 5m)"),
    new Option("--file <path>", "also compare the entries of metrics.list in this file"),
    new Option("--interval <duration>", "the shortest time between evaluations").default("30s"),
    new Option("--delay <duration>", "how long samples take to arrive").default("10s"),
    new Option("--warmup <duration>", "time to skip at the start").default("0s"),
    new Option("--tolerate-errors <amounts>", "the tolerated increase over the baseline").default(
      "20%,0.5pp",
    ),
    new Option("--tolerate-latency <amounts>", "the tolerated increase over the baseline").default(
      "25%,20ms",
    ),
  ]
  for (const option of options) command.addOption(option.conflicts("app"))
  return command
}
