import { existsSync, writeFileSync } from "node:fs"
import type { Command } from "commander"
import { findBrowser, installBrowser } from "../../browser/find-browser.ts"
import { publishedSchema } from "../../config/published-schema.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { safe } from "../../lib/terminal.ts"
import { copiedData } from "./copied-data.ts"
import type { InitOptions } from "./describe-project.ts"
import type { Guess } from "./guess.ts"
import { nextSteps } from "./next-steps.ts"
import { catalogOf } from "./variables/catalog.ts"
import { checklist } from "./variables/checklist.ts"
import { scopeOf } from "./variables/configuration.ts"

/** Editors read it for completion. A hidden file is never served as part of a static site. */
const schemaFile = ".immunity.schema.json"

const enableBrowserCheck = `to check pages in a browser before each release, ${installBrowser}; then add "browser: { pages: [/] }" to immunity.yaml`

export function addInitCommand(program: Command): void {
  program
    .command("init")
    .description("Create immunity.yaml for the project in this folder, and check it in a trial run")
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

async function init(options: InitOptions & { readonly explore: boolean }): Promise<void> {
  if (existsSync("immunity.yaml"))
    throw new Stop(exit.usage, "immunity.yaml already exists and was not changed; delete it to start again")
  // Every local command declares this one, and should not wait for the code of the trial.
  const { describeProject } = await import("./describe-project.ts")
  const {
    app,
    own,
    project,
    file,
    found,
    verdict,
    works = false,
  } = await describeProject(options, options.explore ? "try" : "none")
  writeFileSync("immunity.yaml", `# yaml-language-server: $schema=${schemaFile}\n${file}`)
  writeFileSync(schemaFile, `${JSON.stringify(publishedSchema())}\n`)
  const notes = [
    ...found.notes,
    ...(found.doubts ?? []),
    ...(found.isFrontend && "problem" in findBrowser() ? [enableBrowserCheck] : []),
  ]
  const lines = [
    `Created immunity.yaml${found.by === "" ? "" : ` from ${found.by}`}.`,
    ...verdict,
    ...(found.release === undefined ? [] : [whatIsCopied(found)]),
    ...notes.map((note) => `! ${note}`),
    ...checklist(found, catalogOf(scopeOf(project, found)), works),
    nextSteps(own, app, found),
  ]
  process.stdout.write(`${safe(lines.join("\n"))}\n`)
}

function whatIsCopied(found: Guess): string {
  const copied = copiedData(found)
  return "what" in copied
    ? `Each migration is first tried on a copy of ${copied.what}, and a snapshot from before it stays on the server for 7 days. To turn that off, remove release.copy.`
    : `Migrations get no trial and no snapshot, because ${copied.notCopiedBecause}. If that changes, set release.copy to true.`
}
