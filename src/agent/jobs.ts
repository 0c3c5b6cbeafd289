import { createHash } from "node:crypto"
import { appendFileSync, createWriteStream, existsSync } from "node:fs"
import { mkdir, readdir, rename, rm, stat, truncate } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { Readable } from "node:stream"
import { pipeline } from "node:stream/promises"
import { type BrowserOutcome, runBrowserCheck } from "../browser/browser-check.ts"
import { findBrowser, installBrowser } from "../browser/find-browser.ts"
import { commitOf } from "../core/model/configuration.ts"
import type { AppName, CommitId, Digest, JobId } from "../core/model/ids.ts"
import { type MemoryUse, type MemoryWait, memoryNeeded } from "../core/model/job-memory.ts"
import { nodeVariable } from "../core/model/node-variable.ts"
import type { ProtectionFindings } from "../core/model/protection.ts"
import type { Instant } from "../core/model/time.ts"
import { isDataJob, type JobSpec } from "../core/state/effects.ts"
import type { JobOutcome } from "../core/state/input.ts"
import type { ProtectionCheck } from "../core/state/protection.ts"
import { errorText } from "../lib/error-text.ts"
import { withReleaseTools } from "../lib/release-tools.ts"
import type { AgentJob, QueuePosition } from "../ports/agent.ts"
import type { Trees } from "../ports/artifacts.ts"
import type { Builder } from "../ports/builder.ts"
import type { Clock } from "../ports/clock.ts"
import type { Explorer } from "../ports/explorer.ts"
import type { Log } from "../ports/log.ts"
import type { NodeRuntimes } from "../ports/node-runtimes.ts"
import type { JobPriority, Sandbox } from "../ports/sandbox.ts"
import { discard } from "./artifacts.ts"
import { runBuild, untar } from "./build-job.ts"
import { configVariables } from "./config-variables.ts"
import { chownToConfinedUser } from "./confine.ts"
import {
  type DataJob,
  type DataJobRunner,
  DataJobs,
  type ProtectionRunner,
  type RunningRegion,
} from "./data-jobs.ts"
import { Explorations } from "./explorations.ts"
import { JobMask, secretsOf } from "./job-mask.ts"
import { JobQueue, type Priority } from "./job-queue.ts"
import { JobRecords, logPath } from "./job-records.ts"
import { failingLine, LogFile } from "./log-file.ts"
import {
  LackOfMemory,
  type MemoryGauge,
  MemoryGuard,
  type MemoryRequest,
  serverMemory,
} from "./memory-guard.ts"
import { ManagerStore } from "./node/manager-store.ts"
import { PackageCache } from "./package-cache.ts"
import { createJobFolder, createWorkFolder } from "./workspace-owner.ts"

export type JobParts = {
  readonly dir: string
  readonly clock: Clock
  readonly builder: Builder
  readonly sandbox: Sandbox
  readonly artifacts: Trees
  readonly path: string
  /** Absent where instances do not run on this server's Node. */
  readonly runtimes?: NodeRuntimes | undefined
  /** How many builds run at once; absent: the default. */
  readonly jobSlots?: number | undefined
  /** Absent: `low`. With `normal`, jobs also start whatever memory is free. */
  readonly jobPriority?: JobPriority | undefined
  /** The bytes that the application's largest instance on this server uses. */
  readonly instanceMemory?: (app: AppName) => Promise<number>
  /** Absent: that of this server. */
  readonly memory?: MemoryGauge | undefined
  readonly hasArtifacts?: (app: AppName) => boolean
  /** Absent where releases cannot run in a throwaway environment. */
  readonly explorer?: Explorer | undefined
  readonly dataJobRunner?: DataJobRunner | undefined
  readonly protectionRunner?: ProtectionRunner | undefined
  readonly runningRegions?: (() => Promise<readonly RunningRegion[]>) | undefined
  /** Absent: nothing is logged. */
  readonly log?: Log | undefined
}

/** Called with each built artifact before its job's result is visible. */
type Built = (app: AppName, digest: Digest) => Promise<void>

type ConfinedJob = Exclude<JobSpec, { kind: "task" | "verify-backup" }>

/** `starts`: how often it has begun to run; absent in the records of older agents. */
type JobRecord = AgentJob & { readonly starts?: number; readonly isRepeatable?: boolean }

/** A job that is queued or running. */
type ActiveJob = {
  readonly job: AgentJob
  readonly spec: ConfinedJob
  readonly url: string | undefined
  readonly mask: JobMask
  /** Aborted with the reason when the job is cancelled. */
  readonly cancellation: AbortController
  memoryWait?: Omit<MemoryWait, "free"> | undefined
}

/** A build that takes its agent down with it, such as by exhausting the memory, must not do so for ever. */
const maxStarts = 3
/** An interrupted build that was not requested again by then is no longer wanted. */
const interruptedRetentionMs = 86_400_000
/** How long a stop waits for its jobs to be killed and their workspaces removed. */
const stopTimeoutMs = 2_000
const browserRetryMs = 30_000
const unlimited: MemoryGauge = { free: () => Number.POSITIVE_INFINITY, kills: () => 0 }
const maxSource = 1024 ** 3

/** All jobs but tasks: each has one outcome under its name, and runs confined with its log on disk. */
export class Jobs {
  readonly explorations: Explorations
  readonly data: DataJobs
  readonly #parts: JobParts
  readonly #built: Built
  readonly #ended: () => void
  readonly #records: JobRecords<JobRecord>
  readonly #queue: JobQueue
  readonly #memory: MemoryGuard
  readonly #active = new Map<JobId, ActiveJob>()
  readonly #packages: PackageCache
  readonly #managers: ManagerStore
  readonly #stop = new AbortController()
  /** Outside the agent's own folder, which confined commands, running as another user, cannot enter. */
  readonly #work: string
  #arrivals = 0
  /** Sources that were larger than allowed; their builds fail. */
  readonly #tooLarge = new Set<string>()
  /** Checks whose browser failed. They have no outcome, so the control plane keeps requesting them. */
  readonly #browserFailures = new Map<JobId, { readonly because: string; readonly retryAt: Instant }>()

  private constructor(parts: JobParts, built: Built, ended: () => void) {
    this.#parts = parts
    this.#records = new JobRecords(parts.dir, "jobs")
    this.#queue = new JobQueue(parts.jobSlots)
    this.#memory = new MemoryGuard(
      parts.clock,
      parts.jobPriority === "normal" ? unlimited : (parts.memory ?? serverMemory),
    )
    this.explorations = new Explorations(parts.dir, parts.explorer)
    this.data = new DataJobs(parts, this.explorations)
    this.#built = built
    this.#ended = ended
    this.#packages = new PackageCache(join(parts.dir, "packages"), parts.artifacts)
    this.#managers = new ManagerStore(join(parts.dir, "package-managers"), parts.path)
    this.#work = join(
      tmpdir(),
      `immunity-work-${createHash("sha256").update(parts.dir).digest("hex").slice(0, 16)}`,
    )
  }

  /** `ended` is called after each job, and when one begins or ends a wait for memory. */
  static async open(
    parts: JobParts,
    built: Built = async () => undefined,
    ended: () => void = () => undefined,
  ): Promise<Jobs> {
    const jobs = new Jobs(parts, built, ended)
    await jobs.#records.load()
    await jobs.data.open()
    await mkdir(join(parts.dir, "sources"), { recursive: true })
    await mkdir(join(parts.dir, "packages"), { recursive: true, mode: 0o700 })
    await forgetOldSources(join(parts.dir, "sources"), parts.clock.now())
    await discard(jobs.#work)
    createWorkFolder(jobs.#work)
    for (const job of jobs.#records.list()) {
      const mayRepeat = job.isRepeatable && parts.clock.now() - job.startedAt < interruptedRetentionMs
      if (job.state === "ended" || (mayRepeat && (job.starts ?? 0) < maxStarts)) continue
      const times = job.starts === maxStarts ? ` ${maxStarts} times` : ""
      await jobs.#end(job, { kind: "failed", because: `its agent was restarted${times} while it ran` })
    }
    return jobs
  }

  /** Omits a build that a restart interrupted, so that the control plane requests it again. */
  list(): readonly AgentJob[] {
    const ended = this.#records.list().filter(({ id, state }) => state === "ended" && !this.#active.has(id))
    const active = [...this.#active.values()].map(
      (one): AgentJob => ({ ...one.job, isDisposable: true, queued: this.#positionOf(one) }),
    )
    return [...ended, ...active]
  }

  #positionOf({ job, spec, memoryWait: memory }: ActiveJob): QueuePosition | undefined {
    if (!memory) return this.#queue.positionOf(job.id)
    // An earlier reading could stop a kept pool although another has just made room.
    const free = this.#memory.free()
    if (free >= memory.needed) return undefined
    const isHotfix = priorityOf(spec) === "hotfix"
    return { ahead: 0, running: this.#queue.running - 1, isHotfix, memory: { ...memory, free } }
  }

  /** Rejects with `LackOfMemory` if the trial that it prepares does not fit now. */
  async checkProtection(
    app: AppName,
    check: ProtectionCheck,
    signal: AbortSignal,
  ): Promise<ProtectionFindings> {
    const request = { needed: await this.#needed("trial", app), yields: true, wait: "none" } as const
    return this.#memory.run(request, signal, (limit) => this.data.checkProtection(app, check, limit))
  }

  async #needed(use: MemoryUse, app: AppName): Promise<number> {
    return memoryNeeded(use, isCheck(use) ? await this.#parts.instanceMemory?.(app) : 0)
  }

  get hasDataJob(): boolean {
    return [...this.#active.values()].some(({ spec }) => isDataJob(spec))
  }

  /** Kills the jobs without giving them an outcome. The next agent removes any workspace that is left. */
  async stop(): Promise<void> {
    this.#stop.abort()
    this.data.close()
    const timer = new AbortController()
    const cleaned = this.#queue.drain().then(() => discard(this.#work).catch(() => undefined))
    await Promise.race([cleaned, this.#parts.clock.sleep(stopTimeoutMs, timer.signal)])
    timer.abort()
  }

  /** Ends a queued or running job, which then fails with this reason. Returns the reason to refuse. */
  async cancel(app: AppName, id: JobId, reason: string): Promise<string | undefined> {
    const active = this.#active.get(id)
    if (!active) return undefined
    if (active.job.app !== app) return `${id} belongs to another application`
    active.cancellation.abort(reason)
    if (this.#queue.remove(id)) await this.#finish(active, { kind: "failed", because: reason })
    return undefined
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

  /** Whether a job can run only once the commit's source has been sent again. */
  async needsSource(app: AppName, spec: ConfinedJob): Promise<boolean> {
    if (isUnrecorded(spec) || this.#isKnown(spec.id)) return false
    if (spec.kind === "build") return !existsSync(this.#source(app, spec.commit))
    const isLacking = (await this.#parts.artifacts.lacks?.(spec.digest)) ?? false
    return isLacking && !existsSync(this.#source(app, commitOf(spec.release)))
  }

  /** Queues a new job; a known one only changes its priority. Returns the reason if the job cannot start yet. */
  async run(app: string, spec: ConfinedJob, url: string | undefined): Promise<string | undefined> {
    const { id } = spec
    const priority = priorityOf(spec)
    if (priority === "hotfix") this.#queue.expedite(id)
    if (this.#isKnown(id)) return undefined
    if (this.#stop.signal.aborted) return "the agent is shutting down"
    const problem = "browser" in spec ? this.#browserProblem(id) : undefined
    if (problem !== undefined) return `the browser check cannot run: ${problem}; ${installBrowser}`
    const logFile = logPath(this.#parts.dir, id)
    const job: AgentJob = {
      id,
      app,
      state: "running",
      startedAt: this.#parts.clock.now(),
      outcome: undefined,
    }
    const active = {
      job,
      spec,
      url,
      mask: new JobMask(app, secretsOf(spec)),
      cancellation: new AbortController(),
    }
    this.#active.set(id, active)
    if (this.#records.get(id)) note(logFile, "starting again, because the agent was restarted")
    this.#queue.add(id, priority, () => this.#carryOut(active).catch((error) => this.#abandon(active, error)))
    if (this.#queue.positionOf(id)) note(logFile, "waiting for a free job slot on this server")
    return undefined
  }

  #isKnown(id: JobId): boolean {
    return this.#active.has(id) || this.#records.get(id)?.state === "ended"
  }

  #browserProblem(job: JobId): string | undefined {
    for (const [id, { retryAt }] of this.#browserFailures)
      if (retryAt <= this.#parts.clock.now()) this.#browserFailures.delete(id)
    const browser = findBrowser()
    return "problem" in browser ? browser.problem : this.#browserFailures.get(job)?.because
  }

  async #carryOut(active: ActiveJob): Promise<void> {
    const { job, spec, mask, cancellation } = active
    // A job without a record, such as a browser check or a queued one, is requested again after a restart.
    if (!isUnrecorded(spec)) {
      const starts = (this.#records.get(job.id)?.starts ?? 0) + 1
      await this.#records.save({ ...job, starts, isRepeatable: spec.kind === "build" })
    }
    const log = new LogFile(logPath(this.#parts.dir, job.id), mask.text)
    const workspace = join(this.#work, job.id)
    this.#parts.log?.info(
      logFieldsOf(active),
      `${spec.kind === "explore" ? "an" : "a"} ${nameOf(spec)} started`,
    )
    const signal = AbortSignal.any([this.#stop.signal, cancellation.signal])
    const outcome = await this.#withinMemory(active, log, signal, (limit) =>
      this.#outcomeOf(active, workspace, log, limit),
    )
    log.close()
    if (this.#stop.signal.aborted) return
    await discard(workspace)
    const isCancelled =
      cancellation.signal.aborted && outcome.kind !== "built" && outcome.kind !== "snapshots"
    await this.#finish(
      active,
      isCancelled ? { kind: "failed", because: String(cancellation.signal.reason) } : outcome,
    )
  }

  async #finish(active: ActiveJob, result: JobOutcome | BrowserOutcome): Promise<void> {
    const { job, spec, mask } = active
    const outcome = mask.apply(result)
    const fields = logFieldsOf(active)
    // Removed before the result is visible, since a control plane may send the same source again at once.
    if (spec.kind === "build" && !this.#sharesSource(job, spec.commit))
      await rm(this.#source(job.app, spec.commit), { force: true })
    if (outcome.kind === "unavailable") {
      const { because } = outcome
      this.#parts.log?.warn(fields, `the browser check will be retried: ${because}`)
      this.#browserFailures.set(job.id, { because, retryAt: this.#parts.clock.now() + browserRetryMs })
      this.#active.delete(job.id)
      return this.#ended()
    }
    if (outcome.kind === "built") await this.#built(job.app, outcome.digest)
    if (outcome.kind === "failed")
      this.#parts.log?.warn(fields, `the ${nameOf(spec)} failed: ${outcome.because}`)
    else this.#parts.log?.info(fields, `the ${nameOf(spec)} succeeded`)
    await this.#end(job, outcome)
  }

  /** A commit can be built again while its cancelled build is still ending. */
  #sharesSource({ id, app }: AgentJob, commit: CommitId): boolean {
    return [...this.#active.values()].some(
      ({ job, spec }) => job.id !== id && job.app === app && spec.kind === "build" && spec.commit === commit,
    )
  }

  /** The job could not be recorded, as on a full disk. It fails, so that it is not requested in a loop. */
  #abandon({ job, mask }: ActiveJob, error: unknown): void {
    this.#records.setUnsaved({
      ...job,
      state: "ended",
      outcome: mask.apply({ kind: "failed", because: errorText(error) }),
    })
    this.#active.delete(job.id)
    this.#ended()
  }

  /** A check that lacks memory is skipped. A release cannot do without other jobs, so they start after their wait. */
  async #withinMemory(
    active: ActiveJob,
    log: LogFile,
    signal: AbortSignal,
    work: (signal: AbortSignal) => Promise<JobOutcome | BrowserOutcome>,
  ): Promise<JobOutcome | BrowserOutcome> {
    const { job, spec } = active
    const use = memoryUseOf(spec)
    if (use === undefined) return work(signal)
    const request: MemoryRequest = {
      needed: await this.#needed(use, job.app),
      yields: isCheck(use),
      wait: priorityOf(spec) === "hotfix" || spec.kind === "test" ? "brief" : "patient",
      report: reporterOf(log),
      onWait: (isWaiting) => {
        active.memoryWait = isWaiting
          ? { needed: request.needed, isRequired: use !== "exploration" }
          : undefined
        this.#ended()
      },
    }
    try {
      return await this.#memory.run(request, signal, async (limit, ranOut) => {
        const outcome = await work(limit)
        if (outcome.kind !== "failed" || !ranOut()) return outcome
        const because = `the server ran out of memory; free some, or add swap (${outcome.because})`
        return { kind: "browser" in spec ? "unavailable" : "failed", because }
      })
    } catch (error) {
      reporterOf(log)(errorText(error))
      return {
        kind: "failed",
        because: errorText(error),
        ...(error instanceof LackOfMemory && { lacksMemory: true }),
      }
    }
  }

  async #outcomeOf(
    { job: { app }, spec, url, mask }: ActiveJob,
    workspace: string,
    log: LogFile,
    signal: AbortSignal,
  ): Promise<JobOutcome | BrowserOutcome> {
    try {
      const report = reporterOf(log)
      if (spec.kind === "explore") return await this.explorations.run(app, spec, { report, mask, signal })
      if (isDataJob(spec))
        return await this.data.run(app, spec, report, signal, async (explore) => {
          const request = {
            needed: await this.#needed("exploration", app),
            yields: true,
            wait: "none",
          } as const
          return this.#memory.run(request, signal, explore)
        })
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
            priority: this.#priorityOf(spec),
            log: log.write,
            signal,
          },
        )
      }
      return spec.kind === "build"
        ? await this.#build(app, spec, workspace, log, signal)
        : await this.#test(app, spec, workspace, url, log, signal)
    } catch (error) {
      return { kind: "browser" in spec ? "unavailable" : "failed", because: errorText(error) }
    }
  }

  /** A hotfix may be the cure for the release that is using all of the CPU. */
  #priorityOf(spec: ConfinedJob): JobPriority {
    return spec.kind === "build" && spec.hotfix ? "normal" : (this.#parts.jobPriority ?? "low")
  }

  async #build(
    app: AppName,
    spec: Extract<JobSpec, { kind: "build" }>,
    workspace: string,
    log: LogFile,
    signal: AbortSignal,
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
      managers: this.#managers,
      source,
      workspace,
      log,
      logFile: logPath(dir, spec.id),
      priority: this.#priorityOf(spec),
    }
    return runBuild(app, spec, context, signal)
  }

  async #test(
    app: AppName,
    spec: Extract<JobSpec, { kind: "test"; command: string }>,
    workspace: string,
    url: string | undefined,
    log: LogFile,
    signal: AbortSignal,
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
        command: withReleaseTools(spec.command, tree),
        cwd: tree,
        jobFolder: workspace,
        env,
        timeout: spec.timeout,
        priority: this.#priorityOf(spec),
        network: "allowed",
      },
      log.write,
      signal,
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

  async #end({ id, app, startedAt }: AgentJob, outcome: JobOutcome): Promise<void> {
    await this.#records.save({ id, app, state: "ended", startedAt, outcome })
    this.#active.delete(id)
    this.#ended()
    await this.#records.prune()
  }

  /** Each application has its own file, for two may have the same commit. */
  #source(app: AppName, commit: CommitId): string {
    if (!/^[0-9a-f]{40,64}$/.test(commit)) throw new Error(`${commit} is not a commit id`)
    return join(this.#parts.dir, "sources", `${app}-${commit}.tar`)
  }
}

function priorityOf(spec: ConfinedJob): Priority {
  // A region may be paused until it has ended.
  if (spec.kind === "bridge") return "immediate"
  if (
    (spec.kind === "build" && spec.hotfix) ||
    spec.kind === "restore-check" ||
    spec.kind === "restore-snapshot"
  )
    return "hotfix"
  return spec.kind === "test" || isDataJob(spec) ? "test" : "build"
}

/** Undefined for bridges, snapshots and restores, which hold no data in memory and must never be held up. */
function memoryUseOf(spec: ConfinedJob): MemoryUse | undefined {
  if (isDataJob(spec)) return spec.kind === "migration-trial" ? "trial" : undefined
  return spec.kind === "explore" ? "exploration" : "browser" in spec ? "browser-check" : spec.kind
}

const isCheck = (use: MemoryUse): boolean => use === "exploration" || use === "trial"

const reporterOf =
  (log: LogFile) =>
  (text: string): void =>
    log.write(Buffer.from(`immunity: ${text}\n`))

/** These need no source, and are safe to run again. */
const isUnrecorded = (
  spec: ConfinedJob,
): spec is DataJob | Extract<ConfinedJob, { browser: unknown } | { kind: "explore" }> =>
  "browser" in spec || spec.kind === "explore" || isDataJob(spec)

const nameOf = ({ kind }: ConfinedJob): string =>
  kind === "explore" ? "exploration" : kind.replace("-", " ")

const logFieldsOf = ({ job, spec }: ActiveJob) => ({
  release: spec.kind === "build" ? spec.commit : isDataJob(spec) ? spec.instance.release : spec.release,
  app: job.app,
  ...(spec.kind === "test" ? { region: spec.region } : {}),
  job: job.id,
})

/** Adds a line to a job's log if that is possible. */
function note(logFile: string, text: string): void {
  try {
    appendFileSync(logFile, `immunity: ${text}\n`, { mode: 0o600 })
  } catch {
    // The job itself reports a full disk.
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
