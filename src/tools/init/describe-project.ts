import { basename, resolve } from "node:path"
import { findBrowser } from "../../browser/find-browser.ts"
import { readPolicy } from "../../config/read-policy.ts"
import type { Policy } from "../../core/model/policy.ts"
import { engineSocket } from "../../installation/local-providers.ts"
import { buildFeatures } from "../../providers/containers/build-features.ts"
import { EngineApi } from "../../providers/containers/engine-api.ts"
import { buildRootOf } from "./build-root.ts"
import { describeProduct } from "./compose/describe-product.ts"
import { repositoryNames } from "./compose/own-images.ts"
import { copiedData } from "./copied-data.ts"
import { fromSource, planOf } from "./declared-plan.ts"
import type { Description, InitOptions } from "./description.ts"
import { withoutGuess } from "./detect.ts"
import { pathNotes, siblingApplication } from "./forwarded-paths.ts"
import { freePair } from "./free-addresses.ts"
import { packageProblem } from "./package-json.ts"
import { pipelineFile } from "./pipeline-file.ts"
import type { Plan } from "./plan.ts"
import { git, type Project, projectIn } from "./project.ts"
import { askText, Questions, refusal } from "./questions.ts"
import { reportOn } from "./report.ts"
import { engineFor } from "./service-engine.ts"
import { chooseByTrial } from "./trial/choice.ts"
import { ownAddressOf } from "./variables/own-address.ts"

/** Finds out how to run the project in the working folder. */
export async function describeProject(options: InitOptions): Promise<Description> {
  const own = projectIn(".")
  const problem = packageProblem(own)
  if (problem !== undefined)
    throw refusal(`package.json is not valid JSON: ${problem}. Correct it and run immunity init again`)
  const { project = own, root, folder } = buildRootOf(process.cwd()) ?? {}
  const app = options.app ?? nameOf(own)
  refuseInvalidSettings(app, options.test)
  const [ports, engine] = [await freePair(app), await engineSocket()]
  const questions = new Questions(options, options.askForHost !== undefined)
  const names = repositoryNames(project, [
    app,
    basename(resolve(root ?? ".")),
    git("config", "remote.origin.url") ?? "",
  ])
  const circumstances = {
    ask: questions.ask,
    names,
    hasEngine: engine !== undefined,
    folder,
    noComposeBecause: await whyNoCompose(options, engine),
  }
  let declared = await planOf(project, { ...circumstances, start: options.start })
  const start =
    !declared &&
    questions.hasTerminal &&
    (await askText("Which command starts the application? It must listen on $PORT."))
  if (start) declared = await planOf(project, { ...circumstances, start })
  if (declared && "unfitBecause" in declared) {
    questions.refuseUnusedFlags(["database"], declared.files.join(" and "))
    return describeProduct(declared, { app, ports, project, root, names, engine, questions }, options)
  }
  questions.refuseUnusedFlags(
    ["service", "dockerfile", "database", "role", "release"],
    declared?.by || fromSource,
  )
  const host = options.host ?? (options.isOnServer ? await options.askForHost?.(undefined) : undefined)
  const { notify, test } = options
  const settings = {
    app,
    host,
    notify,
    test,
    engineFor,
    ports,
    config: "env",
    keepFor: "1h",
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
  const first = withFlags(declared ? { ...declared, root } : withoutGuess(own), options)
  const invalid = policyOf(first)
  if (typeof invalid === "string") throw refusal(`the file would be invalid: ${invalid}`)
  const address = ownAddressOf(host, ports[1])
  const trial = { app, folder: resolve(root ?? "."), project, policyOf, engine, address }
  const choice =
    declared && options.trial
      ? await chooseByTrial(first, trial, options)
      : { plan: first, verdict: undefined, remarks: [] }
  const plan = {
    ...choice.plan,
    notes: [...choice.plan.notes, ...pathNotes(choice.plan, app, settings.sibling)],
  }
  return {
    ...reportOn({ ...choice, plan }, { app, own, project, address, given: options.set, isNew: true }),
    file: fileOf(plan),
    by: plan.by,
    choices: questions.choices,
  }
}

/** A file for a Compose product is written even if it is invalid, so that its owner can correct it there. */
function refuseInvalidSettings(app: string, test: string | undefined): void {
  const regions = [{ name: "production", listen: 8080 }]
  const text = JSON.stringify({ version: 1, app, start: "true", test, regions })
  const read = readPolicy(text, { file: "immunity.yaml" })
  if ("problems" in read) throw refusal(`the file would be invalid: ${read.problems[0]?.message}`)
}

async function whyNoCompose(
  { services, build }: InitOptions,
  engine: string | undefined,
): Promise<string | undefined> {
  if (services === false) return "of --no-services"
  if (build !== undefined) return "of --build"
  const features =
    engine === undefined
      ? undefined
      : await buildFeatures(new EngineApi(engine), AbortSignal.timeout(120_000)).catch(() => undefined)
  return features?.isPodman ? "that needs Docker, and this machine has Podman" : undefined
}

const withFlags = (plan: Plan, { build, services }: InitOptions): Plan => ({
  ...plan,
  ...(build !== undefined && {
    build: build ? [{ run: build }] : [],
    sources: { ...plan.sources, build: "--build" },
  }),
  ...(services === false && { externalBecause: "of --no-services" }),
})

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
