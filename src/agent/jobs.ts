import { createHash } from "node:crypto"
import { createWriteStream, existsSync } from "node:fs"
import { mkdir, readdir, rename, rm, stat, truncate } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { Readable } from "node:stream"
import { pipeline } from "node:stream/promises"
import { commitOf } from "../core/model/configuration.ts"
import type { AppName, CommitId, Digest, JobId } from "../core/model/ids.ts"
import { nodeVariable } from "../core/model/node-variable.ts"
import type { Instant } from "../core/model/time.ts"
import type { JobSpec } from "../core/state/effects.ts"
import type { JobOutcome } from "../core/state/input.ts"
import { errorText } from "../lib/error-text.ts"
import type { AgentJob } from "../ports/agent.ts"
import type { Trees } from "../ports/artifacts.ts"
import type { Builder } from "../ports/builder.ts"
import type { Clock } from "../ports/clock.ts"
import type { Log } from "../ports/log.ts"
import type { NodeRuntimes } from "../ports/node-runtimes.ts"
import type { Sandbox } from "../ports/sandbox.ts"
import { discard } from "./artifacts.ts"
import { type BrowserOutcome, runBrowserCheck } from "./browser/browser-check.ts"
import { findBrowser, installBrowser } from "./browser/find-browser.ts"
import { runBuild, untar } from "./build-job.ts"
import { configVariables, secretValues } from "./config-variables.ts"
import { JobRecords, logPath } from "./job-records.ts"
import { failingLine, LogFile } from "./log-file.ts"
import { PackageCache } from "./package-cache.ts"
import { chownToConfinedUser, createJobFolder, createWorkFolder } from "./workspace-owner.ts"

export type JobParts = {
  readonly dir: string
  readonly clock: Clock
  readonly builder: Builder
  readonly sandbox: Sandbox
  readonly artifacts: Trees
  readonly path: string
  /** Absent where instances do not run on this server's Node. */
  readonly runtimes?: NodeRuntimes | undefined
  readonly hasArtifacts?: (app: AppName) => boolean
  /** Absent: nothing is logged. */
  readonly log?: Log | undefined
}

/** Called with each built artifact before its job's result is visible. */
type Built = (app: AppName, digest: Digest) => Promise<void>

type ConfinedJob = Exclude<JobSpec, { kind: "task" }>

const atOnce = 2
const browserRetryMs = 30_000
const maxSource = 1024 ** 3

/** Builds and tests: each runs once under its name, confined, with its log and its outcome on disk. */
export class Jobs {
  readonly #parts: JobParts
  readonly #built: Built
  readonly #ended: () => void
  readonly #records: JobRecords<AgentJob>
  readonly #queue: (() => Promise<void>)[] = []
  readonly #packages: PackageCache
  readonly #stop = new AbortController()
  /** Outside the agent's own folder, which confined commands, running as another user, cannot enter. */
  readonly #work: string
  #running = 0
  #arrivals = 0
  /** Sources that were larger than allowed; their builds fail. */
  readonly #tooLarge = new Set<string>()
  /** Checks whose browser failed. They have no outcome, so the control plane keeps requesting them. */
  readonly #browserFailures = new Map<JobId, { readonly because: string; readonly retryAt: Instant }>()

  private constructor(parts: JobParts, built: Built, ended: () => void) {
    this.#parts = parts
    this.#records = new JobRecords(parts.dir, "jobs")
    this.#built = built
    this.#ended = ended
    this.#packages = new PackageCache(join(parts.dir, "packages"), parts.artifacts)
    this.#work = join(
      tmpdir(),
      `immunity-work-${createHash("sha256").update(parts.dir).digest("hex").slice(0, 16)}`,
    )
  }

  /** `ended` is called after each job. */
  static async open(
    parts: JobParts,
    built: Built = async () => undefined,
    ended: () => void = () => undefined,
  ): Promise<Jobs> {
    const jobs = new Jobs(parts, built, ended)
    await jobs.#records.load()
    await mkdir(join(parts.dir, "sources"), { recursive: true })
    await mkdir(join(parts.dir, "packages"), { recursive: true, mode: 0o700 })
    await forgetOldSources(join(parts.dir, "sources"), parts.clock.now())
    await discard(jobs.#work)
    createWorkFolder(jobs.#work)
    for (const job of jobs.list().filter(({ state }) => state === "running"))
      await jobs.#end(job, { kind: "failed", because: "its agent was restarted while it ran" })
    return jobs
  }

  list(): readonly AgentJob[] {
    return this.#records.list()
  }

  async stop(): Promise<void> {
    this.#stop.abort()
    await discard(this.#work)
  }

  /** A source that is too large is read to its end and fails its build: a refusal would only be tried again. */
  async putSource(app: AppName, commit: CommitId, tar: Readable): Promise<void> {
    const file = this.#source(app, commit)
    const incoming = `${file}.new-${this.#arrivals++}`
    let bytes = 0
    const counted = async function* (chunks: AsyncIterable<Uint8Array>) {
      for await (const chunk of chunks) {
        bytes += chunk.length
        if (bytes <= maxSource) yield chunk
      }
    }
    try {
      await pipeline(tar, counted, createWriteStream(incoming, { mode: 0o600 }))
      if (bytes > maxSource) {
        this.#tooLarge.add(file)
        await truncate(incoming)
      }
      await rename(incoming, file)
    } catch (error) {
      await rm(incoming, { force: true })
      throw error
    }
  }

  /** Whether a test can run only once the commit's source has been sent again. */
  async needsSource(app: AppName, spec: ConfinedJob): Promise<boolean> {
    if (spec.kind !== "test" || !("command" in spec) || this.#records.get(spec.id)) return false
    const isLacking = (await this.#parts.artifacts.lacks?.(spec.digest)) ?? false
    return isLacking && !existsSync(this.#source(app, commitOf(spec.release)))
  }

  /** Starts a new job; a known name does nothing. Returns the reason if the job cannot start yet. */
  async run(app: string, spec: ConfinedJob, url: string | undefined): Promise<string | undefined> {
    if (this.#records.get(spec.id)) return undefined
    const problem = "browser" in spec ? this.#browserProblem(spec.id) : undefined
    if (problem !== undefined) return `the browser check cannot run: ${problem}; ${installBrowser}`
    const job: AgentJob = {
      id: spec.id,
      app,
      state: "running",
      startedAt: this.#parts.clock.now(),
      outcome: undefined,
    }
    this.#records.setUnsaved(job)
    // Without a record, a browser check that a restart interrupts runs again instead of failing.
    if (!("browser" in spec)) await this.#records.save(job)
    this.#queue.push(() => this.#carryOut(job, spec, url))
    this.#next()
    return undefined
  }

  #browserProblem(job: JobId): string | undefined {
    for (const [id, { retryAt }] of this.#browserFailures)
      if (retryAt <= this.#parts.clock.now()) this.#browserFailures.delete(id)
    const browser = findBrowser()
    return "problem" in browser ? browser.problem : this.#browserFailures.get(job)?.because
  }

  #next(): void {
    while (this.#running < atOnce) {
      const work = this.#queue.shift()
      if (!work) return
      this.#running++
      void work().finally(() => {
        this.#running--
        this.#next()
      })
    }
  }

  async #carryOut(job: AgentJob, spec: ConfinedJob, url: string | undefined): Promise<void> {
    const log = new LogFile(logPath(this.#parts.dir, job.id), secretValues(spec))
    const workspace = join(this.#work, job.id)
    const about = {
      release: spec.kind === "build" ? spec.commit : spec.release,
      app: job.app,
      ...(spec.kind === "test" ? { region: spec.region } : {}),
      job: job.id,
    }
    this.#parts.log?.info(about, `a ${spec.kind} started`)
    const outcome = await this.#outcomeOf(job.app, spec, workspace, url, log)
    log.close()
    // Removed before the result is visible, since a control plane may send the same source again at once.
    if (spec.kind === "build") await rm(this.#source(job.app, spec.commit), { force: true })
    await discard(workspace)
    if (outcome.kind === "unavailable") {
      const { because } = outcome
      this.#parts.log?.warn(about, `the browser check will be retried: ${because}`)
      this.#browserFailures.set(job.id, { because, retryAt: this.#parts.clock.now() + browserRetryMs })
      this.#records.deleteUnsaved(job.id)
      return this.#ended()
    }
    if (outcome.kind === "built") await this.#built(job.app, outcome.digest)
    if (outcome.kind === "failed") this.#parts.log?.warn(about, `the ${spec.kind} failed: ${outcome.because}`)
    else this.#parts.log?.info(about, `the ${spec.kind} succeeded`)
    await this.#end(job, outcome)
  }

  async #outcomeOf(
    app: AppName,
    spec: ConfinedJob,
    workspace: string,
    url: string | undefined,
    log: LogFile,
  ): Promise<JobOutcome | BrowserOutcome> {
    try {
      await createJobFolder(workspace)
      if ("browser" in spec) {
        const { sandbox, path } = this.#parts
        return await runBrowserCheck(
          { ...spec.browser, candidate: url ?? "" },
          {
            sandbox,
            path,
            workspace,
            jobFolder: workspace,
            timeout: spec.timeout,
            log: log.write,
            signal: this.#stop.signal,
          },
        )
      }
      return spec.kind === "build"
        ? await this.#build(app, spec, workspace, log)
        : await this.#test(app, spec, workspace, url, log)
    } catch (error) {
      return { kind: "browser" in spec ? "unavailable" : "failed", because: errorText(error) }
    }
  }

  async #build(
    app: AppName,
    spec: Extract<JobSpec, { kind: "build" }>,
    workspace: string,
    log: LogFile,
  ): Promise<JobOutcome> {
    const source = this.#source(app, spec.commit)
    if (this.#tooLarge.delete(source))
      throw new Error(
        `the commit's files exceed ${maxSource / 1024 ** 2} MiB in total; move large files out of the repository`,
      )
    const { builder, dir, runtimes, hasArtifacts } = this.#parts
    const context = {
      builder,
      runtimes,
      hasArtifacts: hasArtifacts?.(app) ?? false,
      packages: this.#packages,
      source,
      workspace,
      log,
      logFile: logPath(dir, spec.id),
    }
    return runBuild(app, spec, context, this.#stop.signal)
  }

  async #test(
    app: AppName,
    spec: Extract<JobSpec, { kind: "test"; command: string }>,
    workspace: string,
    url: string | undefined,
    log: LogFile,
  ): Promise<JobOutcome> {
    const tree = join(workspace, "app")
    const home = join(workspace, "home")
    if (await this.#parts.artifacts.lacks?.(spec.digest)) {
      await mkdir(tree)
      await untar(this.#source(app, commitOf(spec.release)), tree)
    } else await this.#parts.artifacts.copy(spec.digest, tree)
    await mkdir(home)
    await chownToConfinedUser(home)
    const version = spec.env?.[nodeVariable]
    const runtime = version === undefined ? undefined : await this.#parts.runtimes?.forRelease(version)
    const env = {
      ...spec.env,
      ...configVariables(spec.configuration),
      PATH: runtime?.path ?? this.#parts.path,
      HOME: home,
      TMPDIR: home,
      CI: "true",
      IMMUNITY_URL: url ?? "",
      IMMUNITY_RELEASE: spec.release,
      IMMUNITY_REGION: spec.region,
    }
    const outcome = await this.#parts.sandbox.run(
      // A test calls its region's address, which is on this machine's loopback.
      {
        command: spec.command,
        cwd: tree,
        jobFolder: workspace,
        env,
        timeout: spec.timeout,
        network: "allowed",
      },
      log.write,
      this.#stop.signal,
    )
    if (outcome.kind === "exited" && outcome.code === 0) return { kind: "passed" }
    const because =
      outcome.kind === "timed-out"
        ? `timed out after ${spec.timeout / 1_000}s and was killed`
        : outcome.kind === "killed"
          ? `killed by ${outcome.signal}`
          : `exit code ${outcome.code}`
    return { kind: "failed", because: await withLastLine(because, logPath(this.#parts.dir, spec.id)) }
  }

  async #end(job: AgentJob, outcome: JobOutcome): Promise<void> {
    await this.#records.save({ ...job, state: "ended", outcome })
    this.#ended()
    await this.#records.prune()
  }

  /** Each application has its own file, for two may have the same commit. */
  #source(app: AppName, commit: CommitId): string {
    if (!/^[0-9a-f]{40,64}$/.test(commit)) throw new Error(`${commit} is not a commit id`)
    return join(this.#parts.dir, "sources", `${app}-${commit}.tar`)
  }
}

const withLastLine = async (because: string, log: string): Promise<string> =>
  `${because}: ${await failingLine(log)}`

/** Removes old sources that were never built; recent ones are about to be. */
async function forgetOldSources(folder: string, now: Instant): Promise<void> {
  for (const name of await readdir(folder)) {
    const path = join(folder, name)
    if (now - (await stat(path)).mtimeMs > 3_600_000) await rm(path, { force: true })
  }
}
