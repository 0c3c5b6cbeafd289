import { createHash } from "node:crypto"
import { appendFileSync } from "node:fs"
import { mkdir } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type BrowserOutcome, runBrowserCheck } from "../../browser/browser-check.ts"
import { findBrowser, installBrowser } from "../../browser/find-browser.ts"
import { commitOf } from "../../core/model/configuration.ts"
import type { AppName, CommitId, Digest, JobId } from "../../core/model/ids.ts"
import { type MemoryUse, type MemoryWait, memoryNeeded } from "../../core/model/job-memory.ts"
import type { ProtectionFindings } from "../../core/model/protection.ts"
import type { Instant } from "../../core/model/time.ts"
import { isDataJob, type JobSpec } from "../../core/state/effects.ts"
import type { JobOutcome } from "../../core/state/input.ts"
import type { ProtectionCheck } from "../../core/state/protection.ts"
import { errorText } from "../../lib/error-text.ts"
import type { AgentJob, QueuePosition } from "../../ports/agent.ts"
import type { Trees } from "../../ports/artifacts.ts"
import type { Builder } from "../../ports/builder.ts"
import type { Clock } from "../../ports/clock.ts"
import type { Explorer } from "../../ports/explorer.ts"
import type { Log } from "../../ports/log.ts"
import type { NodeRuntimes } from "../../ports/node-runtimes.ts"
import type { JobPriority, Sandbox } from "../../ports/sandbox.ts"
import { discard } from "../artifacts/artifacts.ts"
import { Sources } from "../artifacts/sources.ts"
import { LogFile } from "../logs/log-file.ts"
import { ManagerStore } from "../node/manager-store.ts"
import { runBuild } from "./build-job.ts"
import { type DataJobRunner, DataJobs, type ProtectionRunner, type RunningRegion } from "./data-jobs.ts"
import { Explorations } from "./explorations.ts"
import { JobMask, secretsOf } from "./job-mask.ts"
import { JobQueue } from "./job-queue.ts"
import { JobRecords, logPath } from "./job-records.ts"
import { type ConfinedJob, isCheck, isUnrecorded, memoryUseOf, nameOf, priorityOf } from "./job-traits.ts"
import {
  LackOfMemory,
  type MemoryGauge,
  MemoryGuard,
  type MemoryRequest,
  serverMemory,
} from "./memory-guard.ts"
import { PackageCache } from "./package-cache.ts"
import { runTest } from "./test-job.ts"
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
  /** Gets a lost artifact back without a build. False if no copy is known. */
  readonly recoverArtifact?: (digest: Digest, signal: AbortSignal) => Promise<boolean>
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

/** All jobs but tasks: each has one outcome under its name, and runs confined with its log on disk. */
export class Jobs {
  readonly explorations: Explorations
  readonly data: DataJobs
  readonly sources: Sources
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
    this.sources = new Sources(join(parts.dir, "sources"))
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
    await mkdir(join(parts.dir, "packages"), { recursive: true, mode: 0o700 })
    await jobs.sources.open(parts.clock.now())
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

  /** Whether a job can run only once the commit's source has been sent again. */
  async needsSource(app: AppName, spec: ConfinedJob): Promise<boolean> {
    if (isUnrecorded(spec) || this.#isKnown(spec.id)) return false
    if (spec.kind === "build") return !this.sources.has(app, spec.commit)
    const isLacking = (await this.#parts.artifacts.lacks?.(spec.digest)) ?? false
    return isLacking && !this.sources.has(app, commitOf(spec.release))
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
    this.#queue.add(
      id,
      priority,
      () => this.#carryOut(active).catch((error) => this.#abandon(active, error)),
      spec.kind === "explore",
    )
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
      await this.sources.remove(job.app, spec.commit)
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
      if (spec.kind === "build") return await this.#build(app, spec, workspace, log, signal)
      const sourcePath = (): string => this.sources.pathOf(app, commitOf(spec.release))
      const context = {
        parts: this.#parts,
        sourcePath,
        workspace,
        url,
        log,
        priority: this.#priorityOf(spec),
      }
      return await runTest(spec, context, signal)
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
    if (spec.recovers && (await this.#recovers(spec.recovers, reporterOf(log), signal)))
      return { kind: "built", digest: spec.recovers, bytes: 0 }
    const source = this.sources.forBuild(app, spec.commit)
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

  async #recovers(digest: Digest, report: (text: string) => void, signal: AbortSignal): Promise<boolean> {
    report(`looking for the lost image ${digest} in the backup`)
    const isBack = await this.#parts.recoverArtifact?.(digest, signal).catch((error: unknown) => {
      signal.throwIfAborted()
      report(`the backup could not be read: ${errorText(error)}`)
    })
    report(isBack ? "the image is back" : "no backup has provided it, so its commit is built again")
    return isBack === true
  }

  async #end({ id, app, startedAt }: AgentJob, outcome: JobOutcome): Promise<void> {
    await this.#records.save({ id, app, state: "ended", startedAt, outcome })
    this.#active.delete(id)
    this.#ended()
    await this.#records.prune()
  }
}

const reporterOf =
  (log: LogFile) =>
  (text: string): void =>
    log.write(Buffer.from(`immunity: ${text}\n`))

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
