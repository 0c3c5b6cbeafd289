import { existsSync, writeFileSync } from "node:fs"
import { type Command, Option } from "commander"
import { findBrowser, installBrowser } from "../../browser/find-browser.ts"
import { publishedSchema } from "../../config/published-schema.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { safe } from "../../lib/terminal.ts"
import { copiedData } from "./copied-data.ts"
import type { Description, InitOptions } from "./describe-project.ts"
import { nextSteps } from "./next-steps.ts"
import type { Plan } from "./plan.ts"
import { provideConfiguration } from "./production-env.ts"
import { catalogOf } from "./variables/catalog.ts"
import { checklist, configurationLines } from "./variables/checklist.ts"
import { scopeOf } from "./variables/configuration.ts"

/** Editors read it for completion. A hidden file is never served as part of a static site. */
const schemaFile = ".immunity.schema.json"

const enableBrowserCheck = `to check pages in a browser before each release, ${installBrowser}; then add "browser: { pages: [/] }" to immunity.yaml`

const ofNewFile = "from service dockerfile database data app start test build trial services".split(" ")

export function addInitCommand(program: Command): void {
  program
    .command("init")
    .description("Create immunity.yaml for the project in this folder, and check it in a trial run")
    .addOption(
      new Option(
        "--check",
        "try the existing immunity.yaml, and name the next thing that it lacks",
      ).conflicts(ofNewFile),
    )
    .option(
      "--from <file>",
      "the Compose file or Dockerfile to deploy (a.yml,b.yml merges two), or source for neither",
    )
    .option("--service <name>", "the service of the Compose file that receives the web traffic")
    .option("--dockerfile <file>", "the Dockerfile of that service's published image")
    .option("--database <engine>", "without a Compose file: postgresql, mysql, mongodb or sqlite")
    .option("--data <folders>", "the undeclared folders that hold users' files, separated by commas, or none")
    .option("--app <name>", "the application's name (default: the folder's name)")
    .option("--start <command>", "the start command, which must listen on $PORT")
    .option("--test <command>", "the test command, which receives $IMMUNITY_URL")
    .option("--build <command>", "the build command")
    .option("--no-trial", "only read the project's files; do not build or run its code")
    .option("--no-services", "declare no database servers, because you provide them, as on Kubernetes or AWS")
    .option("--no-explore", "do not try to explore the application in a browser, and leave that off")
    .option(
      "--trial-network",
      "let the trial run connect to the network, including any database that the project names",
    )
    .action(init)
}

async function init(
  options: InitOptions & { readonly explore: boolean; readonly check?: boolean },
): Promise<void> {
  const exploration = options.explore ? "try" : "none"
  const print = (lines: readonly string[]): void => void process.stdout.write(`${safe(lines.join("\n"))}\n`)
  // Every local command declares this one, and should not wait for the code of the trial.
  if (options.check) {
    const checked = await (await import("./check-file.ts")).checkFile(options, exploration)
    print([
      ...checked.verdict,
      ...checked.plan.notes.map((note) => `! ${note}`),
      ...configuration(checked, false),
    ])
    if (!checked.works) process.exitCode = exit.undecided
    return
  }
  if (existsSync("immunity.yaml"))
    throw new Stop(
      exit.usage,
      "immunity.yaml already exists and was not changed; try it with immunity init --check, or delete it to start again",
    )
  const description = await (await import("./describe-project.ts")).describeProject(options, exploration)
  const { app, own, project, file, plan, verdict, choices, works = false } = description
  writeFileSync("immunity.yaml", `# yaml-language-server: $schema=${schemaFile}\n${file}`)
  writeFileSync(schemaFile, `${JSON.stringify(publishedSchema())}\n`)
  const notes = [
    ...plan.notes,
    ...(plan.doubts ?? []),
    ...(plan.isFrontend && "problem" in findBrowser() ? [enableBrowserCheck] : []),
  ]
  print([
    `Created immunity.yaml${plan.by === "" ? "" : ` from ${plan.by}`}.`,
    ...choices,
    ...(plan.leftOut?.length ? ["Left out:", ...plan.leftOut.map((part) => `  ${part}`)] : []),
    ...verdict,
    ...(plan.release === undefined ? [] : [whatIsCopied(plan)]),
    ...notes.map((note) => `! ${note}`),
    ...checklist(plan, catalogOf(scopeOf(project, plan), plan), works),
    ...configuration(description, true),
    nextSteps(own, app, plan),
  ])
}

const configuration = (
  { plan, project, port }: Omit<Description, "file">,
  mayWrite: boolean,
): readonly string[] =>
  provideConfiguration(configurationLines(plan, catalogOf(scopeOf(project, plan), plan), port), mayWrite)

function whatIsCopied(plan: Plan): string {
  const copied = copiedData(plan)
  return "what" in copied
    ? `Each migration is first tried on a copy of ${copied.what}, and a snapshot from before it stays on the server for 7 days. To turn that off, remove release.copy.`
    : `Migrations get no trial and no snapshot, because ${copied.notCopiedBecause}. If that changes, set release.copy to true.`
}
