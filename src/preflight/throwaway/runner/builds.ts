import { join } from "node:path"
import { artifactFolder } from "../../../agent/artifacts/artifacts.ts"
import { runBuild } from "../../../agent/jobs/build-job.ts"
import { processSandbox } from "../../../agent/jobs/confine.ts"
import { PackageCache } from "../../../agent/jobs/package-cache.ts"
import { createJobFolder } from "../../../agent/jobs/workspace-owner.ts"
import { LogFile, readLogEnd } from "../../../agent/logs/log-file.ts"
import { ManagerStore } from "../../../agent/node/manager-store.ts"
import { layoutOf } from "../../../core/model/build-root.ts"
import type { Digest } from "../../../core/model/ids.ts"
import type { BuildPolicy } from "../../../core/model/policy.ts"
import { toolPath } from "../../../installation/folders.ts"
import { type LocalProviders, localProviders } from "../../../installation/local-providers.ts"
import type { Checkout } from "../../../lib/commit-header.ts"
import type { Builder, BuildSpec } from "../../../ports/builder.ts"
import type { Sandbox } from "../../../ports/sandbox.ts"
import { hostSockets } from "../host-sockets.ts"

export type Build = { readonly log: string } & (
  | { readonly kind: "built"; readonly digest: Digest; readonly node: string | undefined }
  | { readonly kind: "failed"; readonly because: string }
)

type Previous = {
  /** Everything but the command that decides the result. */
  readonly key: string
  readonly command: string | undefined
  readonly spec: BuildSpec
  readonly build: Extract<Build, { kind: "built" }>
}

const never = new AbortController().signal

const by = "Immunity <immunity@localhost> 1700000000 +0000"
/** The trial builds files that may not be committed yet. */
const standIn: Checkout = {
  object: `tree ${"1".repeat(40)}\nauthor ${by}\ncommitter ${by}\n\nTrial run\n`,
  branch: "main",
}

/** Names the folders and logs of builds, also where several sources share a folder. */
let builds = 0

/** Builds need the network for their packages, but no database of this machine. */
const withoutHostSockets: Sandbox = {
  ...processSandbox,
  run: (spec, log, signal) => processSandbox.run({ ...spec, coveredSockets: hostSockets() }, log, signal),
}

type BuildsOptions = {
  /** From `throwawayFolder`. It receives the artifacts. */
  readonly dir: string
  readonly app: string
  /** An archive of the build's root. The application's folder is the working directory. */
  readonly source: string
  /** Absent if the files are not committed. */
  readonly checkout?: Checkout | undefined
  readonly engine: string | undefined
  readonly isIsolated: boolean
  /** The images outlive the folder, until a release or another trial of the application is built. */
  readonly keepsImages?: boolean | undefined
}

/** Builds one source as an agent would. If a command only appends a step to the previous one, only that step runs. */
export class Builds {
  readonly #options: BuildsOptions
  readonly #providers: LocalProviders
  #previous: Previous | undefined

  constructor(options: BuildsOptions) {
    const { dir, engine: socket, isIsolated } = options
    this.#options = options
    this.#providers = localProviders({
      dir,
      path: toolPath(),
      socket,
      ...(isIsolated && { sandbox: withoutHostSockets }),
    })
  }

  /** `onStart` is called unless the previous build is still valid, and `onStep` as each instruction of a Dockerfile begins. */
  async build(
    policy: BuildPolicy,
    variables: Readonly<Record<string, string>>,
    onStart?: (command: string | undefined) => void,
    onStep?: (step: string) => void,
  ): Promise<Build> {
    const { command, config = [], ...others } = policy
    const env = Object.fromEntries(Object.entries(variables).filter(([name]) => config.includes(name)))
    const key = JSON.stringify([others, env])
    const previous = this.#previous?.key === key ? this.#previous : undefined
    if (previous && previous.command === command) return previous.build
    // A build without a command has neither a repository nor package managers to continue with.
    const start = previous?.command === undefined ? undefined : `${previous.command} && `
    const appended =
      start !== undefined && command?.startsWith(start) ? command.slice(start.length) : undefined
    onStart?.(appended ?? command)
    const logFile = join(this.#options.dir, `build-${++builds}.log`)
    const log = new LogFile(logFile)
    const [{ builder }, { app, keepsImages }] = [this.#providers, this.#options]
    let spec = previous?.spec
    const recording: Builder = {
      build(request, ...rest) {
        spec = { ...request, cache: { name: app, keepsImage: keepsImages } }
        return builder.build({ ...spec, onStep }, ...rest)
      },
    }
    const outcome =
      previous && appended !== undefined
        ? {
            ...previous.build,
            ...(await builder.build({ ...previous.spec, command: appended, onStep }, log.write, never)),
          }
        : await this.#buildAll(policy, env, recording, log, logFile)
    log.close()
    const output = await readLogEnd(logFile)
    this.#previous = undefined
    if (outcome.kind !== "built" || !spec)
      return {
        kind: "failed",
        because: "because" in outcome ? outcome.because : "no artifact was built",
        log: output,
      }
    const build = {
      kind: "built",
      digest: outcome.digest,
      node: outcome.node,
      log: (appended === undefined ? "" : previous?.build.log) + output,
    } as const
    this.#previous = { key, command, spec, build }
    return build
  }

  async #buildAll(
    policy: BuildPolicy,
    env: Readonly<Record<string, string>>,
    builder: Builder,
    log: LogFile,
    logFile: string,
  ): ReturnType<typeof runBuild> {
    const { dir, app, source, checkout = standIn } = this.#options
    const workspace = join(dir, "jobs", String(builds))
    await createJobFolder(workspace)
    const context = {
      builder,
      runtimes: this.#providers.runtimes,
      hasArtifacts: false,
      packages: new PackageCache(dir, artifactFolder(join(dir, "artifacts"))),
      managers: new ManagerStore(join(dir, "package-managers"), toolPath()),
      source,
      checkout,
      workspace,
      log,
      logFile,
    }
    const job = {
      ...policy,
      command: policy.command,
      folder: layoutOf(process.cwd(), policy.root)?.folder || undefined,
      kind: "build",
      id: `${app}-trial`,
      server: "local",
      commit: "0".repeat(40),
      env: { ...policy.env, ...env },
    } as const
    return runBuild(app, job, context, never)
  }
}
