import { spawn } from "node:child_process"
import { once } from "node:events"
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync } from "node:fs"
import { resolve } from "node:path"
import { exit } from "../../src/lib/exit.ts"
import { becomesTrue } from "../../src/testing/wait.ts"
import { kill } from "../../src/tools/demo/on-interruption.ts"
import { withCpuShare } from "./cpu-share.ts"
import { type Job, workerCount } from "./job.ts"
import { pathOf, type Result, saveResult } from "./results.ts"
import { inStartingOrder, nextJob } from "./schedule.ts"

export type RunOptions = {
  /** Receives the result and the log of each job. */
  readonly folder: string
  readonly env: NodeJS.ProcessEnv
  /** The commit of the checkout at this moment. */
  readonly commit: () => string
  /** Stops the running jobs, which then have no result. */
  readonly interruption: AbortSignal
  /** Stops the running jobs, which then have failed. */
  readonly timeout?: AbortSignal
  /** Asked when it is a job's turn. A job that may not start has no result. */
  readonly mayStart?: (job: Job) => boolean
  readonly onResult: (result: Result) => void
}

/** The time that a stopped job gets to remove what it has started. */
const graceMs = 60_000

/** Runs each job once, several at a time. */
export async function runJobs(jobs: readonly Job[], options: RunOptions): Promise<readonly Result[]> {
  mkdirSync(options.folder, { recursive: true })
  const stop = AbortSignal.any([options.interruption, ...(options.timeout ? [options.timeout] : [])])
  const results: Result[] = []
  const running = new Map<Job, Promise<void>>()
  const freeWorkers = Array.from({ length: workerCount }, (_, index) => index + 1)

  async function run(job: Job): Promise<void> {
    const worker = freeWorkers.shift() ?? 0
    const result = await runJob(job, worker, stop, options)
    freeWorkers.unshift(worker)
    running.delete(job)
    if (options.interruption.aborted) return
    saveResult(options.folder, result)
    results.push(result)
    options.onResult(result)
  }

  const waiting = inStartingOrder(jobs)
  while (running.size > 0 || (waiting.length > 0 && !stop.aborted)) {
    const next = stop.aborted ? undefined : nextJob(waiting, [...running.keys()])
    if (next) {
      waiting.splice(waiting.indexOf(next), 1)
      if (options.mayStart?.(next) ?? true) running.set(next, run(next))
    } else await Promise.race(running.values())
  }
  return results
}

async function runJob(job: Job, worker: number, stop: AbortSignal, options: RunOptions): Promise<Result> {
  const path = resolve(pathOf(options.folder, job.name))
  const report = `${path}.report`
  const commitAtStart = options.commit()
  const startedAt = performance.now()
  const env = { ...options.env, IMMUNITY_TEST_WORKER: String(worker), IMMUNITY_TEST_REPORT: report }
  rmSync(report, { force: true })
  await using share = withCpuShare(job)
  const code = await runInProcessGroup(share.command, env, `${path}.log`, stop)
  const files = existsSync(report) ? JSON.parse(readFileSync(report, "utf8")) : {}
  rmSync(report, { force: true })
  return {
    job: job.name,
    commit:
      options.commit() === commitAtStart
        ? commitAtStart
        : commitAtStart.replace(/(\.modified)?$/, ".modified"),
    outcome: stop.aborted
      ? "failed"
      : code === exit.ok
        ? "passed"
        : code === exit.skipped
          ? "skipped"
          : "failed",
    seconds: Math.round((performance.now() - startedAt) / 1_000),
    files,
  }
}

/** Returns the exit code. Nothing in the command's process group outlives it. */
async function runInProcessGroup(
  [program, ...args]: Job["command"],
  env: NodeJS.ProcessEnv,
  logFile: string,
  stop: AbortSignal,
): Promise<number | null> {
  const log = openSync(logFile, "w")
  const child = spawn(program, args, { env, detached: true, stdio: ["ignore", log, log] })
  closeSync(log)
  const signalGroup = (signal: NodeJS.Signals): void => {
    if (child.pid !== undefined) kill(-child.pid, signal)
  }
  const exited = once(child, "exit")
  await once(child, "exit", { signal: stop }).catch(() => undefined)
  if (stop.aborted) {
    signalGroup("SIGTERM")
    await becomesTrue(() => !isGroupAlive(child.pid), graceMs)
  }
  signalGroup("SIGKILL")
  const [code] = await exited
  return code
}

function isGroupAlive(leader: number | undefined): boolean {
  try {
    return leader !== undefined && process.kill(-leader, 0)
  } catch {
    return false
  }
}
