import { join } from "node:path"
import { artifactFolder } from "../../../agent/artifacts/artifacts.ts"
import { memoryNeeded } from "../../../core/model/job-memory.ts"
import { nodeVariable } from "../../../core/model/node-variable.ts"
import type { Policy } from "../../../core/model/policy.ts"
import { dataDir } from "../../../lib/data-folder.ts"
import { lackOfMemory } from "../../../lib/free-memory.ts"
import { throwawayFolder } from "../../../preflight/throwaway/folder.ts"
import { Builds } from "../../../preflight/throwaway/runner/builds.ts"
import { openThrowaway, openUnisolated } from "../../../preflight/throwaway/throwaway.ts"
import { ThrowawayUnavailable } from "../../../preflight/throwaway/unavailable.ts"
import type { InitOptions } from "../description.ts"
import { databaseFolder } from "../folders.ts"
import { isImage, isStatic, type Plan, union } from "../plan.ts"
import type { Project } from "../project.ts"
import { routesOf } from "../routes.ts"
import { sourceOf } from "../source.ts"
import { attributed, byTrial } from "../sources.ts"
import { catalogOf, variableNamed } from "../variables/catalog.ts"
import { productionValue } from "../variables/checklist.ts"
import { scopeOf } from "../variables/configuration.ts"
import { connectionValues, externalUses, withoutDeclaredVariables } from "../variables/declarations.ts"
import type { OwnAddress } from "../variables/own-address.ts"
import { kindOf, standInFor } from "../variables/settings.ts"
import { sqlService } from "./connections.ts"
import { standInsOf, tryExploration } from "./exploration.ts"
import {
  hasMigrations,
  migratesAlike,
  migratesAtStart,
  unprotectedMigrationNote,
} from "./migration-at-start.ts"
import { nextStep } from "./next-step.ts"
import { observe } from "./observe.ts"
import type { Files } from "./place-writes.ts"
import { reductionsOf, worksAlike } from "./reductions.ts"
import type { RunReport, RunRequest } from "./run-report.ts"
import { archiveSource } from "./source-archive.ts"
import { type Context, type Result, type Stopped, stopped, type Works } from "./trial-state.ts"

export type TrialOptions = {
  readonly app: string
  /** The root of the build, which `project` describes. */
  readonly folder: string
  readonly project: Project
  /** The policy of the file for a guess, or why that file is invalid. */
  readonly policyOf: (plan: Plan) => Policy | string
  /** The socket of a container engine, if there is one. */
  readonly engine: string | undefined
  /** It runs in a throwaway environment. */
  readonly isIsolated: boolean
  readonly exploration: InitOptions["exploration"]
  readonly address: OwnAddress
  readonly login: InitOptions["login"]
  /** The owner's values. */
  readonly given: Plan["env"]
  /** For an existing file, which `policyOf` always returns: the values of production.env, and the lines of a plan's keys. */
  readonly existing?:
    | { readonly values: Plan["env"]; readonly linesOf: (plan: Plan) => readonly string[] }
    | undefined
  readonly report: (progress: string) => void
}

const maxRuns = 20

const usualPaths: readonly string[] =
  "/healthz /health /up /api/healthz /api/health /api/v1/health /actuator/health /q/health /-/healthy /-/ping /ping / /status /login /docs /api /api/docs /api-docs /swagger /version /robots.txt".split(
    " ",
  )

/** Runs a plan in a temporary copy of the project, and corrects it until it works or something is missing. */
export async function runTrial(plan: Plan, options: TrialOptions): Promise<Result> {
  const lack = lackOfMemory(memoryNeeded("build"))
  if (lack !== undefined) return { kind: "untried", plan, because: lack }
  await using temporary = throwawayFolder()
  try {
    return await new Trial(temporary.dir, plan, options).run()
  } catch (error) {
    if (error instanceof ThrowawayUnavailable) return { kind: "untried", plan, because: error.message }
    throw error
  }
}

class Trial {
  readonly #dir: string
  readonly #builds: Builds
  readonly #first: Plan
  readonly #options: TrialOptions
  readonly #known: Pick<Context, "project" | "catalog" | "mayUse">
  readonly #routes: readonly string[]
  /** They stay the same, so that a build can be reused. */
  readonly #standIns = new Map<string, string>()

  constructor(dir: string, first: Plan, options: TrialOptions) {
    const { app, folder, engine, isIsolated } = options
    this.#dir = dir
    this.#builds = new Builds({
      dir,
      app,
      engine,
      isIsolated,
      source: archiveSource(folder, options.project, dir, { hidesDatabases: true }),
      keepsImages: options.exploration !== "assume",
    })
    this.#first = first
    this.#options = options
    const project = scopeOf(options.project, first)
    this.#known = {
      project,
      catalog: catalogOf(project, first),
      mayUse: (plan) => this.#editsFor(plan).length === 0,
    }
    this.#routes = routesOf(sourceOf(project, project.files), project.files)
  }

  async run(): Promise<Result> {
    const { app, isIsolated, policyOf, report, existing } = this.#options
    let [plan, valid, hasServed] = [this.#first, this.#first, false]
    let beforeGuess: Stopped | undefined
    for (let runs = 0; runs < maxRuns; runs++) {
      const policy = policyOf(plan)
      if (typeof policy === "string") return stopped(valid, `the keys that it needs are not valid: ${policy}`)
      valid = plan
      const isConfined = hasServed || isStatic(plan) || existing !== undefined
      const { observation, files } = await this.#runOnce(plan, policy, isConfined ? "rollout" : "writes")
      if (observation.hasSqlite) plan = { ...plan, hasSqlite: true }
      const step = nextStep(plan, observation, {
        ...this.#known,
        app,
        isIsolated,
        files,
        isConfined,
        hasServed,
      })
      const next = attributed(plan, step.plan, byTrial)
      const edits = step.kind === "stopped" ? [] : this.#editsFor(next)
      const because = step.kind === "retry" ? step.because : "it runs, but not as the file says"
      if (edits.length > 0) return stopped(plan, `${because}. It needs ${edits.join("; ")}`, observation.log)
      if (step.kind === "works") {
        const works = await this.#reduced(await this.#withMigration({ ...step, plan: next }))
        return this.#withLimits(await this.#withExploration(works))
      }
      if (step.kind !== "retry")
        return this.#withLimits((!hasServed && beforeGuess) || { ...step, plan: next })
      report(`  ${because}`)
      beforeGuess = step.otherwise
      hasServed ||= step.isConfined === true
      plan = next
    }
    return stopped(valid, `no working file was found in ${maxRuns} runs`)
  }

  /** The lines that an existing file lacks for a plan. */
  #editsFor(plan: Plan): readonly string[] {
    const { linesOf } = this.#options.existing ?? {}
    const present = linesOf?.(this.#first)
    return linesOf?.(plan).filter((line) => !present?.includes(line)) ?? []
  }

  /** Gives an image that migrates when it starts a release command that does the same. */
  async #withMigration(result: Works): Promise<Works> {
    const commands = result.plan.otherReleases ?? []
    if (!migratesAtStart(result) || (commands.length === 0 && !hasMigrations(this.#known.project)))
      return result
    for (const release of this.#options.isIsolated ? commands : []) {
      const plan = attributed(result.plan, { ...result.plan, release }, byTrial)
      const policy = this.#options.policyOf(plan)
      if (typeof policy === "string") continue
      this.#options.report(`  it migrates when it starts; trying that as a release command: ${release}`)
      const { observation } = await this.#runOnce(plan, policy, "rollout")
      if (migratesAlike(plan, observation, result)) return { ...result, plan }
    }
    return { ...result, plan: { ...result.plan, notes: [...result.plan.notes, unprotectedMigrationNote] } }
  }

  /** Removes the variables and services that the application does without. */
  async #reduced(result: Works): Promise<Works> {
    let { plan } = result
    for (const { without, apply } of this.#options.isIsolated
      ? reductionsOf(plan, this.#known.catalog)
      : []) {
      const smaller = apply(plan)
      const policy = this.#options.policyOf(smaller)
      if (smaller === plan || typeof policy === "string") continue
      this.#options.report(`Starting it without ${without}`)
      const { observation } = await this.#runOnce(smaller, policy, "pages")
      if (worksAlike(smaller, observation, result)) plan = smaller
    }
    return { ...result, plan }
  }

  async #withExploration(result: Works): Promise<Works> {
    const { isIsolated, exploration, policyOf, engine, folder, report } = this.#options
    if (!isIsolated || !result.site || exploration === "none") return result
    // An exploration lacks the applications behind these paths, so each new call to them would look like a fault.
    if (result.plan.paths) return result
    const plan = {
      ...result.plan,
      explore: standInsOf(result.plan, this.#valuesOf(result.plan, false, false)),
    }
    const policy = policyOf(plan)
    if (typeof policy === "string" || !policy.explore) return result
    if (exploration === "assume") return { ...result, plan }
    const build = await this.#builds.build(policy.build, this.#valuesOf(plan, true))
    if (build.kind === "failed") return result
    const tried = await tryExploration(
      { ...build, policy },
      { artifactsIn: this.#dir, engine, hidden: [folder, dataDir()] },
      report,
    )
    return { ...result, plan: tried.works ? plan : result.plan, exploration: tried }
  }

  /** With a network, committed settings could lead the release command to a real database. */
  #mayMigrate(plan: Plan): boolean {
    return this.#options.isIsolated || (plan.data ?? []).includes(databaseFolder)
  }

  #withLimits(result: Result): Result {
    const { plan } = result
    if (plan.release === undefined || this.#mayMigrate(plan)) return result
    const note = "the trial left out the release command, because it had network access"
    return { ...result, plan: { ...plan, notes: [...plan.notes, note] } }
  }

  /** An exploration is not `isOfProduction`: it has an address of its own, and its values are committed. */
  #valuesOf(plan: Plan, isBuild: boolean, isOfProduction = !isBuild): Readonly<Record<string, string>> {
    const names = withoutDeclaredVariables(plan).variables ?? []
    for (const name of names.filter((one) => !this.#standIns.has(one)))
      this.#standIns.set(name, standInFor(variableNamed(this.#known.catalog, name)))
    const { address, isIsolated, existing, given } = this.#options
    const addresses = names.flatMap((name) => {
      const variable = variableNamed(this.#known.catalog, name)
      const value = /^(address|hosts)$/.test(kindOf(variable)) && productionValue(variable, address)
      return value ? [[name, value]] : []
    })
    return {
      ...Object.fromEntries([...this.#standIns].filter(([name]) => names.includes(name))),
      ...(isOfProduction && Object.fromEntries(addresses)),
      // Real values are safe only where there is no network.
      ...(!isBuild && isIsolated && isOfProduction && { ...existing?.values, ...given }),
      // With a network, the stand-in address would be this machine's.
      ...connectionValues(externalUses(plan), isBuild || !isIsolated),
    }
  }

  async #runOnce(
    plan: Plan,
    policy: Policy,
    purpose: RunRequest["purpose"],
  ): Promise<{ readonly observation: RunReport; readonly files: Files }> {
    const { app, engine, folder, project, isIsolated, report } = this.#options
    const build = await this.#builds.build(
      policy.build,
      this.#valuesOf(plan, true),
      (command) =>
        report(
          command !== undefined
            ? `Building: ${command}`
            : isImage(plan)
              ? "Building the image"
              : "Copying the files",
        ),
      (step) => report(`  ${step.slice(0, 100)}`),
    )
    const committed = project.files
    if (build.kind === "failed") {
      const outcome = { kind: "build-failed", because: build.because } as const
      return {
        observation: { outcome, log: build.log, writes: [], connections: [] },
        files: { committed, built: [] },
      }
    }
    const release = this.#mayMigrate(plan) ? policy.releaseCommand?.command : undefined
    if (purpose === "writes")
      report(
        `${release === undefined ? "Starting" : `Running ${plan.release}, then starting`}: ${policy.run.start || "the image"}`,
      )
    if (purpose === "rollout") report("Starting it as a deployment would, and then a second instance")
    const dir = this.#dir
    const environment = {
      dir,
      engine,
      isImage: isImage(plan),
      declared: policy.run.services,
      services: externalUses(plan),
      hidden: [folder, dataDir()],
    }
    await using throwaway = isIsolated ? await openThrowaway(environment) : openUnisolated(environment)
    const node = build.node !== undefined && typeof plan.start === "string" && { [nodeVariable]: build.node }
    const observation = await observe(throwaway, {
      dir,
      app,
      digest: build.digest,
      run: { ...policy.run, env: { ...policy.run.env, ...node } },
      release,
      processes: policy.processes ?? [],
      variables: { ...this.#valuesOf(plan, false), ...throwaway.variablesOf(policy.run.services) },
      purpose,
      url: this.#options.address.origin,
      login: this.#options.login,
      paths: union([plan.health ?? "/"], usualPaths, this.#routes),
      routes: this.#routes,
      sqlService: sqlService(plan)?.name,
    })
    const manifest = isImage(plan) ? [] : await artifactFolder(join(dir, "artifacts")).manifest(build.digest)
    return { observation, files: { committed, built: manifest.map(({ path }) => path) } }
  }
}
