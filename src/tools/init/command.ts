import { existsSync, writeFileSync } from "node:fs"
import { basename, resolve } from "node:path"
import { isCancel, text } from "@clack/prompts"
import type { Command } from "commander"
import { findBrowser, installBrowser } from "../../agent/browser/find-browser.ts"
import { publishedSchema } from "../../config/published-schema.ts"
import { readPolicy } from "../../config/read-policy.ts"
import type { Policy } from "../../core/model/policy.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { safe } from "../../lib/terminal.ts"
import { buildRootOf } from "./build-root.ts"
import { guessesFor, withoutGuess } from "./detect.ts"
import type { Found } from "./found.ts"
import { freePair } from "./free-addresses.ts"
import { nextSteps } from "./next-steps.ts"
import { packageProblem } from "./package-json.ts"
import { pipelineFile } from "./pipeline-file.ts"
import { type Project, projectIn } from "./project.ts"
import { type Choice, chooseByTrial, chooseWithoutTrial } from "./trial/choice.ts"
import { catalogOf } from "./variables/catalog.ts"
import { checklist } from "./variables/checklist.ts"
import { scopeOf } from "./variables/configuration.ts"

type Options = {
  readonly app?: string
  readonly start?: string
  readonly test?: string
  readonly build?: string
  readonly trial: boolean
  readonly trialNetwork?: boolean
}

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
    .option(
      "--trial-network",
      "let the trial run connect to the network, including any database that the project names",
    )
    .action(init)
}

async function init(options: Options): Promise<void> {
  if (existsSync("immunity.yaml"))
    throw new Stop(exit.usage, "immunity.yaml already exists and was not changed; delete it to start again")
  const own = projectIn(".")
  const problem = packageProblem(own)
  if (problem !== undefined)
    throw new Stop(
      exit.usage,
      `nothing was written, because package.json is not valid JSON: ${problem}. Correct it and run immunity init again`,
    )
  const { project = own, root, folder } = buildRootOf(process.cwd()) ?? {}
  const app = options.app ?? nameOf(own)
  const settings = {
    app,
    test: options.test,
    config: "env",
    keepFor: "1h",
    ports: await freePair(app),
  } as const
  const hasBrowser = "executable" in findBrowser()
  const fileOf = (found: Found): string =>
    pipelineFile({ ...found, ...settings, browser: found.isFrontend && hasBrowser })
  const policyOf = (found: Found): Policy | string => {
    const read = readPolicy(fileOf(found), { file: "immunity.yaml" })
    return "problems" in read ? (read.problems[0]?.message ?? "") : read.policy
  }
  const withBuild = (found: Found): Found => ({
    ...found,
    build: (options.build ?? found.build) || undefined,
  })
  const guesses = await guessesOf(project, options.start, folder)
  const [first, ...others] = guesses.map((found) => withBuild({ ...found, root }))
  const fallback = withBuild(withoutGuess(own))
  const invalid = policyOf(first ?? fallback)
  if (typeof invalid === "string")
    throw new Stop(exit.usage, `nothing was written, because the file would be invalid: ${invalid}`)
  const {
    found,
    verdict,
    works = false,
  }: Choice = !first
    ? { found: fallback, verdict: [] }
    : options.trial
      ? await chooseByTrial([first, ...others], fallback, {
          app,
          folder: resolve(root ?? "."),
          project,
          policyOf,
          isIsolated: !options.trialNetwork,
          isStartGiven: options.start !== undefined,
        })
      : chooseWithoutTrial([first, ...others])
  writeFileSync("immunity.yaml", `# yaml-language-server: $schema=${schemaFile}\n${fileOf(found)}`)
  writeFileSync(schemaFile, `${JSON.stringify(publishedSchema())}\n`)
  const notes = [
    ...found.notes,
    ...(found.doubts ?? []),
    ...(found.isFrontend && !hasBrowser ? [enableBrowserCheck] : []),
  ]
  const lines = [
    `Created immunity.yaml${found.by === "" ? "" : ` from ${found.by}`}.`,
    ...verdict,
    ...notes.map((note) => `! ${note}`),
    ...checklist(found, catalogOf(scopeOf(project, found)), works),
    nextSteps(own, app, found),
  ]
  process.stdout.write(`${safe(lines.join("\n"))}\n`)
}

/** Prompts for the start command if nothing in the project suggests one. */
async function guessesOf(
  project: Project,
  start: string | undefined,
  folder: string | undefined,
): Promise<readonly Found[]> {
  const guesses = guessesFor(project, start, folder)
  if (guesses.length > 0 || !process.stdin.isTTY || !process.stdout.isTTY) return guesses
  const usual = "node server.js"
  const input = await text({
    message: "Which command starts the application? It must listen on $PORT.",
    placeholder: usual,
  })
  if (isCancel(input)) throw new Stop(exit.interrupted, "cancelled; nothing was written")
  return input ? guessesFor(project, input, folder) : []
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
