import { execFileSync } from "node:child_process"
import { existsSync, writeFileSync } from "node:fs"
import { basename } from "node:path"
import { isCancel, text } from "@clack/prompts"
import type { Command } from "commander"
import { findBrowser, installBrowser } from "../../agent/browser/find-browser.ts"
import { readPolicy } from "../../config/read-policy.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { detect } from "./detect.ts"
import type { Found } from "./found.ts"
import { freePair } from "./free-addresses.ts"
import { pipelineFile } from "./pipeline-file.ts"
import { parseProcfile } from "./procfile.ts"
import { type Project, projectIn } from "./project.ts"

type Options = {
  readonly app?: string
  readonly start?: string
  readonly test?: string
  readonly build?: string
}

const enableBrowserCheck = `to check pages in a browser before each release, ${installBrowser}; then add "browser: { pages: [/] }" to immunity.yaml`

export function addInitCommand(program: Command): void {
  program
    .command("init")
    .description("Create immunity.yaml for the project in this folder")
    .option("--app <name>", "the application's name (default: the folder's name)")
    .option("--start <command>", "the start command, which must listen on $PORT")
    .option("--test <command>", "the test command, which receives $IMMUNITY_URL")
    .option("--build <command>", "the build command")
    .action(init)
}

async function init(options: Options): Promise<void> {
  if (existsSync("immunity.yaml"))
    throw new Stop(exit.usage, "immunity.yaml already exists and was not changed; delete it to start again")
  const project = projectIn(".")
  const app = options.app ?? nameOf(project)
  const found: Found = detect(project, options.start) ?? (await promptFor(project))
  const browser = found.isFrontend && "executable" in findBrowser()
  const file = pipelineFile({
    ...found,
    app,
    build: [options.build ?? found.build, found.afterBuild].filter(Boolean).join(" && ") || undefined,
    test: options.test,
    browser,
    config: "env",
    keepFor: "1h",
    ports: await freePair(app),
  })
  const read = readPolicy(file, { file: "immunity.yaml" })
  if ("problems" in read)
    throw new Stop(
      exit.usage,
      `nothing was written, because the file would be invalid: ${read.problems[0]?.message}`,
    )
  writeFileSync("immunity.yaml", file)
  const notes = [...found.notes, ...(found.isFrontend && !browser ? [enableBrowserCheck] : [])]
    .map((note) => `! ${note}\n`)
    .join("")
  process.stdout.write(
    `Created immunity.yaml${found.by === "" ? "" : ` from ${found.by}`}.\n${notes}${nextSteps(project, app, found)}\n`,
  )
}

/** Committing the file starts the first release, so any configuration has to be in place before that. */
function nextSteps(
  project: Project,
  app: string,
  { release, processes = [], buildConfig = [], worker }: Found,
): string {
  const file = [".env.production", ".env", ".env.local", ".env.example"].find(
    (name) => project.read(name) !== undefined,
  )
  const sandboxRunsJobs = !worker && (release !== undefined || processes.length > 0)
  if (file === undefined && buildConfig.length === 0 && !sandboxRunsJobs)
    return `Next: immunity validate, commit it, immunity serve, ${adding(app)}`
  const importing = (source: string): string =>
    `immunity config import ${app} ${source} --reason "initial setup"`
  const keys = buildConfig.length > 0 ? `the build reads ${buildConfig.join(", ")}` : "if it needs variables"
  return [
    "Next:",
    "immunity validate",
    "immunity serve",
    adding(app),
    `${importing(file?.replace(".example", "") ?? ".env")}   # ${keys}`,
    ...(sandboxRunsJobs
      ? [
          `${importing(".env.sandbox --region sandbox")}   # keeps its migrations and workers off production's database`,
        ]
      : []),
    "Commit immunity.yaml last: that starts the first release.",
  ].join("\n  ")
}

/** If no file has the start command, prompts for it, or assumes the usual file name and reports that. */
async function promptFor(project: Project): Promise<Found> {
  const procfile = parseProcfile(project.read("Procfile"))
  const usual = "node server.js"
  const found = (command: string, notes: readonly string[]) => ({
    by: "",
    start: command,
    env: {},
    build: undefined,
    health: "/healthz",
    release: procfile.release,
    notes: [...notes, ...procfile.notes],
  })
  if (!process.stdin.isTTY || !process.stdout.isTTY)
    return found(usual, [`no start command was found; "${usual}" is a guess: set it with --start`])
  const input = await text({
    message: "Which command starts the application? It must listen on $PORT.",
    placeholder: usual,
  })
  if (isCancel(input)) throw new Stop(exit.interrupted, "cancelled; nothing was written")
  return detect(project, input || usual) ?? found(input || usual, [])
}

/** A valid name, from the folder or else from the package. */
function nameOf(project: Project): string {
  const packaged = /"name"\s*:\s*"([^"]+)"/.exec(project.read("package.json") ?? "")?.[1]
  const names = [basename(process.cwd()), packaged ?? ""].map((name) =>
    name
      .toLowerCase()
      .replace(/^@[^/]*\//, "")
      .replace(/\.git$/, "")
      .replace(/[^a-z0-9]+/g, "-")
      .replace(/^[^a-z]+|-+$/g, "")
      .slice(0, 40),
  )
  return names.find((name) => name !== "") ?? "app"
}

/** The command that adds this repository, with the branch that is checked out. */
function adding(app: string): string {
  const branch = git("symbolic-ref", "--short", "HEAD")
  // Without a branch main, the current branch is the default anyway.
  const isUsual =
    branch === "main" || git("rev-parse", "--verify", "--quiet", "refs/heads/main") === undefined
  const named = basename(process.cwd()) === app ? "" : ` --name ${app}`
  return `immunity app add .${named}${branch === undefined || isUsual ? "" : ` --branch ${branch}`}`
}

function git(...args: readonly string[]): string | undefined {
  try {
    return execFileSync("git", args, { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] }).trim()
  } catch {
    return undefined
  }
}
