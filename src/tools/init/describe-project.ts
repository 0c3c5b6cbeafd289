import { basename, resolve } from "node:path"
import { findBrowser } from "../../browser/find-browser.ts"
import { readPolicy } from "../../config/read-policy.ts"
import type { Policy } from "../../core/model/policy.ts"
import { engineSocket } from "../../installation/local-providers.ts"
import { hasTerminal } from "../../lib/terminal.ts"
import { buildRootOf } from "./build-root.ts"
import { installedCompose } from "./compose/read.ts"
import { copiedData } from "./copied-data.ts"
import { fromSource, planOf } from "./declared-plan.ts"
import { withoutGuess } from "./detect.ts"
import { pathNotes, siblingApplication } from "./forwarded-paths.ts"
import { freePair } from "./free-addresses.ts"
import { packageProblem } from "./package-json.ts"
import { pipelineFile, type Settings } from "./pipeline-file.ts"
import type { Plan } from "./plan.ts"
import { git, type Project, projectIn } from "./project.ts"
import { type Flag, Questions, refusal } from "./questions.ts"
import { engineFor } from "./service-engine.ts"
import { type Choice, chooseByTrial } from "./trial/choice.ts"
import type { TrialOptions } from "./trial/trial.ts"

export type InitOptions = Readonly<Partial<Record<Flag, string>>> & {
  readonly app?: string
  readonly host?: Settings["host"]
  readonly notify?: Settings["notify"]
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
  /** The port and the domain of production. */
  readonly port: number
  readonly host: string | undefined
  /** The questions that a guess has answered. */
  readonly choices: readonly string[]
}

/** Finds out how to run the project in the working folder. */
export async function describeProject(
  options: InitOptions,
  exploration: TrialOptions["exploration"],
): Promise<Description> {
  const own = projectIn(".")
  const problem = packageProblem(own)
  if (problem !== undefined)
    throw refusal(`package.json is not valid JSON: ${problem}. Correct it and run immunity init again`)
  const { project = own, root, folder } = buildRootOf(process.cwd()) ?? {}
  const app = options.app ?? nameOf(own)
  const settings = {
    app,
    host: options.host,
    notify: options.notify,
    test: options.test,
    config: "env",
    engineFor,
    keepFor: "1h",
    ports: await freePair(app),
    sibling: siblingApplication(own.read),
  } as const
  const hasBrowser = "executable" in findBrowser()
  const fileOf = (plan: Plan): string => {
    const copied = copiedData(plan)
    const browser = plan.isFrontend && hasBrowser && !plan.explore
    return pipelineFile({
      ...plan,
      ...settings,
      browser,
      ...("what" in copied ? { copiesData: true } : copied),
    })
  }
  const policyOf = (plan: Plan): Policy | string => {
    const read = readPolicy(fileOf(plan), { file: "immunity.yaml" })
    return "problems" in read ? (read.problems[0]?.message ?? "") : read.policy
  }
  const engine = await engineSocket()
  const questions = new Questions(options, hasTerminal())
  const planWith = (start: string | undefined): Promise<Plan | undefined> =>
    planOf(project, {
      ask: questions.ask,
      names: [app, basename(resolve(root ?? ".")), git("config", "remote.origin.url") ?? ""],
      hasEngine: engine !== undefined,
      resolve: installedCompose(resolve(root ?? ".")),
      start,
      folder,
    })
  let declared = await planWith(options.start)
  const start = !declared && (await questions.askForStart())
  if (start) declared = await planWith(start)
  questions.refuseUnusedFlags(declared?.by || fromSource)
  const plan = withFlags(declared ? { ...declared, root } : withoutGuess(own), options)
  const invalid = policyOf(plan)
  if (typeof invalid === "string") throw refusal(`the file would be invalid: ${invalid}`)
  const isIsolated = !options.trialNetwork
  const trial = { app, folder: resolve(root ?? "."), project, policyOf, engine, isIsolated, exploration }
  const choice = declared && options.trial ? await chooseByTrial(plan, trial) : { plan, verdict: [] }
  const [file, { choices }] = [fileOf(choice.plan), questions]
  const notes = [...choice.plan.notes, ...pathNotes(choice.plan, app, settings.sibling)]
  return {
    ...choice,
    plan: { ...choice.plan, notes },
    app,
    own,
    project,
    file,
    choices,
    port: settings.ports[1],
    host: options.host,
  }
}

function withFlags(plan: Plan, { build, services }: InitOptions): Plan {
  const notes = (plan.imageServices ?? []).map(
    ({ name }) => `provide ${name} yourself, because of --no-services`,
  )
  return {
    ...plan,
    ...(build !== undefined && {
      build: build ? [{ run: build }] : [],
      sources: { ...plan.sources, build: "--build" },
    }),
    ...(services === false && {
      externalBecause: "of --no-services",
      imageServices: [],
      notes: [...plan.notes, ...notes],
    }),
  }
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
