import { randomBytes } from "node:crypto"
import { chmodSync } from "node:fs"
import { join } from "node:path"
import { artifactFolder } from "../../../agent/artifacts.ts"
import { nodeVariable } from "../../../core/model/node-variable.ts"
import type { Policy } from "../../../core/model/policy.ts"
import { toolPath } from "../../../installation/folders.ts"
import { localProviders } from "../../../installation/local-providers.ts"
import { removeFolder, temporaryFolder } from "../../demo/leftovers.ts"
import { databaseFolder } from "../folders.ts"
import { type Found, isImage } from "../found.ts"
import { routesOf } from "../listening.ts"
import type { Project } from "../project.ts"
import { sourceOf } from "../source.ts"
import { connection } from "./after-failure.ts"
import { observeInChild, withoutHostSockets } from "./isolated.ts"
import { nextStep } from "./next-step.ts"
import type { Observation } from "./observation.ts"
import { archiveSource } from "./source-archive.ts"
import { TrialBuilds } from "./trial-builds.ts"
import { firstTrial, isSettled, type Result, type Trial } from "./trial-state.ts"

export type TrialOptions = {
  readonly app: string
  readonly folder: string
  readonly project: Project
  /** The policy of the file for a guess, or why that file is invalid. */
  readonly policyOf: (found: Found) => Policy | string
  /** The socket of a container engine, if there is one. */
  readonly engine: string | undefined
  /** The application can connect to nothing outside the trial. */
  readonly isOffline: boolean
  readonly report: (progress: string) => void
}

const maxRunsPerGuess = 14

const usualPaths: readonly string[] =
  "/healthz /health /up /api/healthz /api/health /actuator/health /q/health /-/healthy /-/ping /ping / /status /login /docs /api /version /robots.txt /favicon.ico".split(
    " ",
  )

/** Tries the guesses in turn, each in a temporary copy of the project, until one works or is plausible. */
export async function runTrial(
  guesses: readonly [Found, ...Found[]],
  options: TrialOptions,
): Promise<Result> {
  using cleanup = new DisposableStack()
  const dir = cleanup.adopt(temporaryFolder("immunity-trial"), removeFolder)
  // Builds and instances run as other users.
  chmodSync(dir, 0o711)
  const { app, folder, project, engine: socket, isOffline } = options
  const providers = localProviders({
    dir,
    path: toolPath(),
    socket,
    ...(isOffline && { sandbox: withoutHostSockets }),
  })
  const builds = new TrialBuilds(dir, archiveSource(folder, project, dir), app, providers)
  const runner = new TrialRunner(dir, builds, options)
  let best = await runner.try(guesses[0])
  for (const guess of guesses.slice(1)) {
    if (best.kind === "works" || best.isPlausible) break
    options.report(`That did not work: ${best.problem}. Trying another way.`)
    const result = await runner.try(guess)
    if (isSettled(result)) best = result
  }
  await builds.removeImages()
  return best
}

class TrialRunner {
  readonly #dir: string
  readonly #options: TrialOptions
  readonly #builds: TrialBuilds
  readonly #source: string
  readonly #secret = randomBytes(32).toString("base64")
  #runs = 0

  constructor(dir: string, builds: TrialBuilds, options: TrialOptions) {
    this.#dir = dir
    this.#builds = builds
    this.#options = options
    this.#source = sourceOf(options.project, options.project.files)
  }

  async try(guess: Found): Promise<Result> {
    const { app, project, policyOf, report } = this.#options
    let trial = firstTrial(guess)
    let valid = guess
    for (let runs = 0; runs < maxRunsPerGuess; runs++) {
      const policy = policyOf(trial.found)
      if (typeof policy === "string")
        return {
          kind: "stopped",
          found: valid,
          problem: `the keys that it needs are not valid: ${policy}`,
          log: "",
          isPlausible: true,
        }
      valid = trial.found
      const { observation, built, buildLog } = await this.#run(trial, policy)
      const step = nextStep(trial, observation, {
        app,
        buildLog,
        ownNode: String(Number.parseInt(process.versions.node, 10)),
        source: this.#source,
        files: { committed: project.files, built },
      })
      if (step.kind !== "retry") return this.#withLimits(step)
      report(`  ${[step.because, ...changesOf(trial.found, step.trial.found)].join("; ")}`)
      trial = step.trial
    }
    const problem = `no working file was found in ${maxRunsPerGuess} runs`
    return trial.fallback ?? { kind: "stopped", found: trial.found, problem, log: "", isPlausible: false }
  }

  /** With a network, committed settings could lead the release command to a real database. */
  #mayMigrate(found: Found): boolean {
    return this.#options.isOffline || (found.data ?? []).includes(databaseFolder)
  }

  #withLimits(result: Result): Result {
    const { found } = result
    const withNote = (note: string): Result => ({
      ...result,
      found: { ...found, notes: [...found.notes, note] },
    })
    if (found.release !== undefined && !this.#mayMigrate(found))
      return withNote("the trial left out the release command, because it had network access")
    if (this.#options.isOffline && isImage(found))
      return withNote(
        "the trial's container could open no connections, even to itself, and no HEALTHCHECK was run; to allow both, delete the file and run: immunity init --trial-network",
      )
    return result
  }

  async #run(
    { found, isConfined }: Trial,
    policy: Policy,
  ): Promise<{
    readonly observation: Observation
    readonly built: readonly string[]
    readonly buildLog: string
  }> {
    const { app, engine, report } = this.#options
    const variables = Object.fromEntries(
      (found.variables ?? [])
        .filter((name) => !connection.test(name))
        .map((name) => [name, standIn(name, this.#secret)]),
    )
    const build = await this.#builds.build(policy.build, variables, (command) =>
      report(
        isImage(found)
          ? "Building the image"
          : command === undefined
            ? "Copying the files"
            : `Building: ${command}`,
      ),
    )
    if (build.kind === "failed")
      return {
        observation: {
          outcome: { kind: "build-failed", because: build.because },
          log: build.log,
          writes: [],
        },
        built: [],
        buildLog: build.log,
      }
    report(
      isConfined
        ? "Starting it as a deployment would, and then a second instance"
        : `Starting: ${found.start}`,
    )
    const node = build.node !== undefined && typeof found.start === "string" && { [nodeVariable]: build.node }
    const observation = await observeInChild({
      dir: this.#dir,
      region: `trial-${++this.#runs}`,
      app,
      digest: build.digest,
      run: { ...policy.run, env: { ...policy.run.env, ...node } },
      release: this.#mayMigrate(found) ? policy.releaseCommand?.command : undefined,
      variables,
      isConfined,
      paths: [...new Set([found.health ?? "/", ...usualPaths, ...routesOf(this.#source).slice(0, 10)])],
      engine: isImage(found) ? engine : undefined,
      isOffline: this.#options.isOffline,
    })
    const manifest = isImage(found)
      ? []
      : await artifactFolder(join(this.#dir, "artifacts")).manifest(build.digest)
    return { observation, buildLog: build.log, built: manifest.map(({ path }) => path) }
  }
}

const standIn = (name: string, secret: string): string =>
  /URL|URI|ORIGIN/.test(name) ? "http://localhost" : name === "APP_KEY" ? `base64:${secret}` : secret

function changesOf(before: Found, after: Found): readonly string[] {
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
