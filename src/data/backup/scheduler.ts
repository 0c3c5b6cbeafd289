import { mkdir } from "node:fs/promises"
import { extname, join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import {
  type BackupGap,
  type BackupReport,
  type BackupWork,
  gapsOf,
  isDue,
} from "../../core/model/backups.ts"
import type { AppName, Digest, JobId } from "../../core/model/ids.ts"
import { memoryNeeded } from "../../core/model/job-memory.ts"
import type { Instant } from "../../core/model/time.ts"
import type { JobOutcome } from "../../core/state/input.ts"
import type { ComputeChoice } from "../../installation/compute-choice.ts"
import { writeAtomically } from "../../lib/atomic-file.ts"
import { errorText } from "../../lib/error-text.ts"
import { freeBytes } from "../../lib/free-memory.ts"
import type { AgentJob } from "../../ports/agent.ts"
import type { Backups } from "../../ports/backups.ts"
import { outputOf, startTool } from "../tool.ts"
import { readProgress } from "./progress.ts"
import { backupFolder, computeFile, readHistory, readSettings } from "./settings.ts"

const pollMs = 2_000
/** Ends before a test restore that waits would be reported as overdue. */
const longestMemoryWaitMs = 30 * 60_000

/** Runs the work in a process with a low priority, which ends with this one. */
export async function runWork(
  agentDir: string,
  work: BackupWork,
  when: "now" | "if-due",
  signal: AbortSignal,
): Promise<readonly BackupGap[]> {
  return JSON.parse(await outputOfWork([agentDir, work, when], signal))
}

function outputOfWork(args: readonly string[], signal: AbortSignal): Promise<string> {
  const main = join(import.meta.dirname, `work-main${extname(import.meta.filename)}`)
  return outputOf(startTool([process.execPath, "--no-warnings", main, ...args], { env: process.env, signal }))
}

/** Follows the settings and the history on disk, which commands change too. */
export class BackupScheduler implements Backups {
  report: BackupReport | undefined
  readonly #dir: string
  readonly #changed: () => void
  readonly #closing = new AbortController()
  readonly #timer = setInterval(() => void this.#poll(), pollMs).unref()
  readonly #jobs = new Map<AppName, AgentJob>()
  /** Work that could not record its own failure, as on a full disk. */
  readonly #crashes = new Map<BackupWork, { readonly at: Instant; readonly gaps: readonly BackupGap[] }>()
  #drill: Promise<readonly BackupGap[]> | undefined
  #isWorking = false
  #lacksMemorySince: Instant | undefined

  private constructor(agentDir: string, changed: () => void) {
    this.#dir = agentDir
    this.#changed = changed
  }

  static async open(agentDir: string, compute: ComputeChoice, changed: () => void): Promise<Backups> {
    // An agent must start on a full disk too.
    await mkdir(backupFolder(agentDir), { recursive: true, mode: 0o700 })
      .then(() => writeAtomically(computeFile(agentDir), JSON.stringify(compute), { sync: "file" }))
      .catch(() => undefined)
    const scheduler = new BackupScheduler(agentDir, changed)
    await scheduler.#refresh()
    return scheduler
  }

  get jobs(): readonly AgentJob[] {
    return [...this.#jobs.values()]
  }

  verify(app: AppName, id: JobId): void {
    if (this.#jobs.get(app)?.id === id) return
    const job: AgentJob = { id, app, state: "running", startedAt: Date.now(), outcome: undefined }
    this.#jobs.set(app, job)
    this.#drill ??= this.#run("verification", "now")
    void this.#drill.then((gaps) => {
      this.#drill = undefined
      if (this.#jobs.get(app) !== job || this.#closing.signal.aborted) return
      const [gap] = gapsOf(app, gaps)
      const outcome: JobOutcome = gap ? { kind: "failed", because: gap.problem } : { kind: "passed" }
      this.#jobs.set(app, { ...job, state: "ended", outcome })
      this.#changed()
    })
  }

  async restoreRelease(digest: Digest, signal: AbortSignal): Promise<boolean> {
    if (!(await readSettings(this.#dir))) return false
    return JSON.parse(await outputOfWork([this.#dir, "release", digest], signal))
  }

  close(): void {
    clearInterval(this.#timer)
    this.#closing.abort()
  }

  async #poll(): Promise<void> {
    const report = await this.#refresh()
    const work = (["backup", "verification"] as const).find((one) => report && isDue(one, report, Date.now()))
    if (!work || this.#isWorking || (work === "verification" && this.#waitsForMemory())) return
    this.#lacksMemorySince = undefined
    this.#isWorking = true
    await this.#run(work, "if-due")
    this.#isWorking = false
  }

  /** After the wait, a test restore starts anyway, as the kernel's first victim. */
  #waitsForMemory(): boolean {
    if (freeBytes() >= memoryNeeded("test-restore")) return false
    this.#lacksMemorySince ??= Date.now()
    return Date.now() - this.#lacksMemorySince < longestMemoryWaitMs
  }

  async #run(work: BackupWork, when: "now" | "if-due"): Promise<readonly BackupGap[]> {
    const gaps = await runWork(this.#dir, work, when, this.#closing.signal).catch((error: unknown) => {
      const crash = { at: Date.now(), gaps: [{ problem: errorText(error) }] }
      this.#crashes.set(work, crash)
      return crash.gaps
    })
    await this.#refresh()
    return gaps
  }

  async #refresh(): Promise<BackupReport | undefined> {
    const before = this.report
    // With unreadable settings, the last report becomes overdue.
    this.report = await this.#read().catch(() => before)
    if (!isDeepStrictEqual(before, this.report)) this.#changed()
    return this.report
  }

  async #read(): Promise<BackupReport | undefined> {
    const settings = await readSettings(this.#dir)
    if (!settings || settings.isOff) return undefined
    const { since, every, verifyEvery, isOnSameDisk } = settings
    const report = { since, every, verifyEvery, isOnSameDisk, ...(await readHistory(this.#dir, settings)) }
    for (const [work, crash] of this.#crashes)
      if (crash.at >= (report[work]?.at ?? since))
        report[work] = { ...crash, failures: report[work]?.failures || 1 }
    const progress = await readProgress(this.#dir)
    return progress ? { ...report, progress } : report
  }
}
