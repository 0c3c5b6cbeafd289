import { basename, resolve } from "node:path"
import { isCancel, text } from "@clack/prompts"
import { findBrowser } from "../../browser/find-browser.ts"
import { readPolicy } from "../../config/read-policy.ts"
import type { Policy } from "../../core/model/policy.ts"
import { exit, Stop } from "../../lib/exit.ts"
import { buildRootOf } from "./build-root.ts"
import { copiedData } from "./copied-data.ts"
import { guessesFor, withoutGuess } from "./detect.ts"
import { freePair } from "./free-addresses.ts"
import type { Guess } from "./guess.ts"
import { packageProblem } from "./package-json.ts"
import { pipelineFile } from "./pipeline-file.ts"
import { type Project, projectIn } from "./project.ts"
import { engineFor } from "./service-engine.ts"
import { type Choice, chooseByTrial, chooseWithoutTrial } from "./trial/choice.ts"
import type { TrialOptions } from "./trial/trial.ts"

export type InitOptions = {
  readonly app?: string
  readonly start?: string
  readonly test?: string
  readonly build?: string
  readonly services?: boolean
  readonly trial: boolean
  readonly trialNetwork?: boolean
}

/** `own` is the working folder, and `project` the root of its build. `file` is the text of immunity.yaml. */
export type Description = Choice & {
  readonly app: string
  readonly own: Project
  readonly project: Project
  readonly file: string
}

/** Finds out how to run the project in the working folder. */
export async function describeProject(
  options: InitOptions,
  exploration: TrialOptions["exploration"],
): Promise<Description> {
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
    engineFor,
    keepFor: "1h",
    ports: await freePair(app),
  } as const
  const hasBrowser = "executable" in findBrowser()
  const fileOf = (found: Guess): string => {
    const copied = copiedData(found)
    const browser = found.isFrontend && hasBrowser && !found.explore
    return pipelineFile({
      ...found,
      ...settings,
      browser,
      ...("what" in copied ? { copiesData: true } : copied),
    })
  }
  const policyOf = (found: Guess): Policy | string => {
    const read = readPolicy(fileOf(found), { file: "immunity.yaml" })
    return "problems" in read ? (read.problems[0]?.message ?? "") : read.policy
  }
  const withBuild = (found: Guess): Guess => ({
    ...found,
    build: (options.build ?? found.build) || undefined,
  })
  const guesses = await guessesOf(project, options.start, folder)
  const externalBecause = options.services === false ? "of --no-services" : undefined
  const [first, ...others] = guesses.map((found) => withBuild({ ...found, root, externalBecause }))
  const fallback = withBuild(withoutGuess(own))
  const invalid = policyOf(first ?? fallback)
  if (typeof invalid === "string")
    throw new Stop(exit.usage, `nothing was written, because the file would be invalid: ${invalid}`)
  const choice: Choice = !first
    ? { found: fallback, verdict: [] }
    : options.trial
      ? await chooseByTrial([first, ...others], fallback, {
          app,
          folder: resolve(root ?? "."),
          project,
          policyOf,
          isIsolated: !options.trialNetwork,
          isStartGiven: options.start !== undefined,
          exploration,
        })
      : chooseWithoutTrial([first, ...others])
  return { ...choice, app, own, project, file: fileOf(choice.found) }
}

/** Prompts for the start command if nothing in the project suggests one. */
async function guessesOf(
  project: Project,
  start: string | undefined,
  folder: string | undefined,
): Promise<readonly Guess[]> {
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
