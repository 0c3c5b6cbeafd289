import { join } from "node:path"
import { artifactFolder } from "../../../agent/artifacts.ts"
import { nodeVariable } from "../../../core/model/node-variable.ts"
import type { Policy } from "../../../core/model/policy.ts"
import { dataDir } from "../../../lib/api-client.ts"
import { throwawayFolder } from "../../../preflight/throwaway/folder.ts"
import { Builds } from "../../../preflight/throwaway/runner/builds.ts"
import { openThrowaway, openUnisolated } from "../../../preflight/throwaway/throwaway.ts"
import { ThrowawayUnavailable } from "../../../preflight/throwaway/unavailable.ts"
import { databaseFolder } from "../folders.ts"
import { type Guess, isImage, union } from "../guess.ts"
import type { Project } from "../project.ts"
import { routesOf } from "../routes.ts"
import { sourceOf } from "../source.ts"
import { catalogOf, variableNamed } from "../variables/catalog.ts"
import { scopeOf } from "../variables/configuration.ts"
import { connectionValues, externalUses, withoutDeclaredVariables } from "../variables/declarations.ts"
import { standInFor } from "../variables/settings.ts"
import { serviceRequests, sqlService } from "./connections.ts"
import { standInsOf, tryExploration } from "./exploration.ts"
import { nextStep } from "./next-step.ts"
import { observe } from "./observe.ts"
import { reductionsOf, worksAlike } from "./reductions.ts"
import type { RunReport, RunRequest } from "./run-report.ts"
import { archiveSource } from "./source-archive.ts"
import {
  type Context,
  firstTrial,
  isSettled,
  type Result,
  type TrialState,
  type Works,
} from "./trial-state.ts"

export type TrialOptions = {
  readonly app: string
  /** The root of the build, which `project` describes. */
  readonly folder: string
  readonly project: Project
  /** The policy of the file for a guess, or why that file is invalid. */
  readonly policyOf: (found: Guess) => Policy | string
  /** The socket of a container engine, if there is one. */
  readonly engine: string | undefined
  /** It runs in a throwaway environment. */
  readonly isIsolated: boolean
  readonly isStartGiven: boolean
  /** The file gets `explore` after a trial of its own, without one, or not at all. */
  readonly exploration: "try" | "assume" | "none"
  readonly report: (progress: string) => void
}

const maxRunsPerGuess = 20

const usualPaths: readonly string[] =
  "/healthz /health /up /api/healthz /api/health /api/v1/health /actuator/health /q/health /-/healthy /-/ping /ping / /status /login /docs /api /api/docs /api-docs /swagger /version /robots.txt".split(
    " ",
  )

/** Tries the guesses in turn, each in a temporary copy of the project, until one works or is plausible. */
export async function runTrial(
  guesses: readonly [Guess, ...Guess[]],
  options: TrialOptions,
): Promise<Result> {
  await using temporary = throwawayFolder()
  const { dir } = temporary
  const { app, folder, project, engine, isIsolated } = options
  const builds = new Builds({ dir, app, engine, isIsolated, source: archiveSource(folder, project, dir) })
  const tryGuess = async (guess: Guess): Promise<Result> => {
    const trial = new GuessTrial(dir, builds, guess, options)
    const result = await trial.run()
    if (result.kind !== "stopped" || !trial.hasCalledService) return result
    // An application may hide the reason why it could not sign in.
    options.report("Trying it with servers that accept any login")
    const externalBecause = "the application worked only with a server that offers TLS and accepts any login"
    const other = await new GuessTrial(dir, builds, { ...guess, externalBecause }, options).run()
    return other.kind === "works" ? other : result
  }
  let best = await tryGuess(guesses[0])
  for (const guess of guesses.slice(1)) {
    if (best.kind !== "stopped" || best.isPlausible) break
    options.report(`That did not work: ${best.problem}. Trying another way.`)
    const result = await tryGuess(guess)
    if (isSettled(result)) best = result
  }
  return best
}

type Run = { readonly observation: RunReport; readonly context: Context }

class GuessTrial {
  readonly #dir: string
  readonly #builds: Builds
  readonly #guess: Guess
  readonly #options: TrialOptions
  readonly #known: Omit<Context, "files" | "buildLog" | "builtNode">
  readonly #routes: readonly string[]
  /** They stay the same, so that a build can be reused. */
  readonly #standIns = new Map<string, string>()
  /** Whether the latest run connected to a declared service. */
  hasCalledService = false

  constructor(dir: string, builds: Builds, guess: Guess, options: TrialOptions) {
    this.#dir = dir
    this.#builds = builds
    this.#guess = guess
    this.#options = options
    const { app, isIsolated, isStartGiven } = options
    const project = scopeOf(options.project, guess)
    const source = sourceOf(project, project.files)
    const ownNode = String(Number.parseInt(process.versions.node, 10))
    this.#known = { app, isIsolated, isStartGiven, project, source, catalog: catalogOf(project), ownNode }
    this.#routes = routesOf(source, project.files)
  }

  async run(): Promise<Result> {
    const { policyOf, report } = this.#options
    let trial = firstTrial(this.#guess)
    let valid = this.#guess
    const stopped = (problem: string, isPlausible: boolean): Result => ({
      kind: "stopped",
      found: valid,
      problem,
      log: "",
      isPlausible,
    })
    for (let runs = 0; runs < maxRunsPerGuess; runs++) {
      const policy = policyOf(trial.found)
      if (typeof policy === "string") return stopped(`the keys that it needs are not valid: ${policy}`, true)
      valid = trial.found
      let run: Run
      try {
        run = await this.#runOnce(trial, policy, trial.isConfined ? "rollout" : "writes")
      } catch (error) {
        if (error instanceof ThrowawayUnavailable)
          return { kind: "untried", found: valid, because: error.message }
        throw error
      }
      this.hasCalledService = run.observation.connections.some(({ isDeclared }) => isDeclared)
      if (run.observation.hasSqlite) trial = { ...trial, found: { ...trial.found, hasSqlite: true } }
      const step = nextStep(trial, run.observation, run.context)
      if (step.kind !== "retry")
        return this.#withLimits(
          step.kind === "works" ? await this.#withExploration(await this.#reduced(step)) : step,
        )
      report(`  ${[step.because, ...changesOf(trial.found, step.trial.found)].join("; ")}`)
      trial = step.trial
    }
    return trial.fallback ?? stopped(`no working file was found in ${maxRunsPerGuess} runs`, false)
  }

  /** Removes the variables and services that the application does without. */
  async #reduced(result: Works): Promise<Works> {
    let { found } = result
    for (const { without, apply } of this.#options.isIsolated
      ? reductionsOf(found, this.#known.catalog)
      : []) {
      const smaller = apply(found)
      const policy = this.#options.policyOf(smaller)
      if (smaller === found || typeof policy === "string") continue
      this.#options.report(`Starting it without ${without}`)
      const { observation } = await this.#runOnce(firstTrial(smaller), policy, "pages")
      if (worksAlike(smaller, observation, result)) found = smaller
    }
    return { ...result, found }
  }

  async #withExploration(result: Works): Promise<Works> {
    const { isIsolated, exploration, policyOf, engine, folder, report } = this.#options
    if (!isIsolated || !result.site || exploration === "none") return result
    const found = { ...result.found, explore: standInsOf(result.found, this.#valuesOf(result.found, false)) }
    const policy = policyOf(found)
    if (typeof policy === "string") return result
    if (exploration === "assume") return { ...result, found }
    const build = await this.#builds.build(policy.build, this.#valuesOf(found, true))
    if (build.kind === "failed") return result
    const tried = await tryExploration(
      { ...build, policy },
      { artifactsIn: this.#dir, engine, hidden: [folder, dataDir()] },
      report,
    )
    return { ...result, found: tried.works ? found : result.found, exploration: tried.verdict }
  }

  /** With a network, committed settings could lead the release command to a real database. */
  #mayMigrate(found: Guess): boolean {
    return this.#options.isIsolated || (found.data ?? []).includes(databaseFolder)
  }

  #withLimits(result: Result): Result {
    const { found } = result
    if (found.release === undefined || this.#mayMigrate(found)) return result
    const note = "the trial left out the release command, because it had network access"
    return { ...result, found: { ...found, notes: [...found.notes, note] } }
  }

  #valuesOf(found: Guess, isBuild: boolean): Readonly<Record<string, string>> {
    const names = withoutDeclaredVariables(found).variables ?? []
    for (const name of names.filter((one) => !this.#standIns.has(one)))
      this.#standIns.set(name, standInFor(variableNamed(this.#known.catalog, name)))
    return {
      ...Object.fromEntries([...this.#standIns].filter(([name]) => names.includes(name))),
      // With a network, the stand-in address would be this machine's.
      ...connectionValues(externalUses(found), isBuild || !this.#options.isIsolated),
    }
  }

  async #runOnce({ found }: TrialState, policy: Policy, purpose: RunRequest["purpose"]): Promise<Run> {
    const { app, engine, folder, project, isIsolated, report } = this.#options
    const build = await this.#builds.build(policy.build, this.#valuesOf(found, true), (command) =>
      report(
        isImage(found)
          ? "Building the image"
          : command === undefined
            ? "Copying the files"
            : `Building: ${command}`,
      ),
    )
    const contextOf = (built: readonly string[]): Context => ({
      ...this.#known,
      buildLog: build.log,
      builtNode: build.kind === "built" ? build.node : undefined,
      files: { committed: project.files, built },
    })
    if (build.kind === "failed") {
      const outcome = { kind: "build-failed", because: build.because } as const
      return { observation: { outcome, log: build.log, writes: [], connections: [] }, context: contextOf([]) }
    }
    const release = this.#mayMigrate(found) ? policy.releaseCommand?.command : undefined
    if (purpose === "writes")
      report(
        `${release === undefined ? "Starting" : `Running ${found.release}, then starting`}: ${found.start}`,
      )
    if (purpose === "rollout") report("Starting it as a deployment would, and then a second instance")
    const dir = this.#dir
    const environment = {
      dir,
      engine,
      isImage: isImage(found),
      declared: policy.run.services,
      services: serviceRequests(found, project),
      hidden: [folder, dataDir()],
    }
    await using throwaway = isIsolated ? await openThrowaway(environment) : openUnisolated(environment)
    const node = build.node !== undefined && typeof found.start === "string" && { [nodeVariable]: build.node }
    const observation = await observe(throwaway, {
      dir,
      app,
      digest: build.digest,
      run: { ...policy.run, env: { ...policy.run.env, ...node } },
      release,
      variables: { ...this.#valuesOf(found, false), ...throwaway.variablesOf(policy.run.services) },
      purpose,
      paths: union([found.health ?? "/"], usualPaths, this.#routes),
      routes: this.#routes,
      sqlService: sqlService(found)?.name,
    })
    const manifest = isImage(found) ? [] : await artifactFolder(join(dir, "artifacts")).manifest(build.digest)
    return { observation, context: contextOf(manifest.map(({ path }) => path)) }
  }
}

function changesOf(before: Guess, after: Guess): readonly string[] {
  const added = (key: "data" | "writable"): readonly string[] => {
    const folders = (after[key] ?? []).filter((folder) => !before[key]?.includes(folder))
    return folders.length === 0 ? [] : [`run.${key}: ${folders.join(", ")}`]
  }
  return [
    ...added("data"),
    ...added("writable"),
    ...(after.health === before.health ? [] : [`health check: ${after.health}`]),
  ]
}
