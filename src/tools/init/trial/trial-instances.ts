import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { diagnose } from "../../../agent/diagnosis/diagnose.ts"
import { listeningProblem } from "../../../agent/diagnosis/remedy.ts"
import { logPath } from "../../../agent/job-records.ts"
import { readLogEnd } from "../../../agent/log-file.ts"
import { Probe } from "../../../agent/probes.ts"
import type { RunPolicy } from "../../../core/model/policy.ts"
import type { Compute, RunningInstance } from "../../../ports/compute.ts"
import { systemClock } from "../../../providers/clock/system.ts"
import { changedFiles } from "./changed-files.ts"
import type { Failure, RunRequest, Write } from "./run-report.ts"
import { get } from "./site.ts"

const pollMs = 150
const startTimeoutMs = 180_000
/** A process that neither computes nor logs for this long is not going to listen. */
const idleTimeoutMs = 15_000
/** The time in which a process that listens elsewhere may still open its own port. */
const otherPortTimeoutMs = 2_500
const warmUpTimeoutMs = 20_000
const probeTimeoutMs = 20_000
const workerStartMs = 5_000
/** An error may be followed by the whole statement that caused it. */
const logBytes = 256 * 1024
const stopGraceMs = 5_000

export const region = "trial"

const never = new AbortController().signal

/** The instances and tasks of one run. */
export class TrialInstances {
  readonly #compute: Compute
  readonly #request: RunRequest

  constructor(compute: Compute, request: RunRequest) {
    this.#compute = compute
    this.#request = request
  }

  start(id: string, run: RunPolicy, task?: true): Promise<void> {
    const { app, digest, variables } = this.#request
    const spec = {
      id: this.#idOf(id),
      server: "local",
      region,
      release: "0".repeat(40),
      digest,
      run,
      secretEnv: variables,
      task,
    }
    return this.#compute.start(spec, { app, epoch: 1, generation: 1 }, never)
  }

  /** Runs a command to its end; resolves with the reason if it fails. */
  async runTask(id: string, run: RunPolicy, timeoutMs: number): Promise<string | undefined> {
    await this.start(id, run, true)
    for (
      const deadline = performance.now() + timeoutMs;
      performance.now() < deadline;
      await setTimeout(pollMs)
    ) {
      const { state, exit } = await this.describe(id)
      if (state === "ended") return exit?.code === 0 ? undefined : (exit?.because ?? "it ended")
    }
    await this.stop(id)
    return `it did not finish within ${timeoutMs / 1_000}s`
  }

  /** Waits until an instance responds to HTTP, or until a worker has run for a while. */
  async awaitStart(id: string, { health }: RunPolicy): Promise<Failure | undefined> {
    const startedAt = performance.now()
    let [activity, activeAt] = ["", startedAt]
    let respondedAt: number | undefined
    for (;;) {
      await setTimeout(pollMs)
      const { state, exit, address = "", cpuSeconds = 0 } = await this.describe(id)
      if (state === "ended") return { kind: "exited", because: exit?.because ?? "it ended" }
      const now = performance.now()
      if (health.runs) {
        if (now - startedAt > workerStartMs) return undefined
        continue
      }
      const { status } = await get(address, health.path)
      const log = await this.log(id)
      if (status > 0) respondedAt ??= now
      if (respondedAt !== undefined) {
        const isWarmingUp = status >= 502 && !diagnose(log)?.cause && now - respondedAt < warmUpTimeoutMs
        if (!isWarmingUp) return undefined
        continue
      }
      const current = `${Math.floor(cpuSeconds * 2)} ${log}`
      if (current !== activity) [activity, activeAt] = [current, now]
      const sockets = await this.#compute.listeners?.(this.#idOf(id))
      const patience = sockets && listeningProblem(sockets) ? otherPortTimeoutMs : idleTimeoutMs
      if (now - activeAt > patience || now - startedAt > startTimeoutMs)
        return { kind: "not-listening", sockets }
    }
  }

  /** Applies the agent's health check to an instance that responds; resolves with the problem. */
  async probe(id: string, run: RunPolicy): Promise<string | undefined> {
    const { address = "" } = await this.describe(id)
    const command = async () => this.#compute.healthCommand?.(this.#idOf(id))
    const probe = new Probe(address, run, systemClock, () => undefined, command)
    for (
      const deadline = performance.now() + probeTimeoutMs;
      !probe.health.ready && performance.now() < deadline;
    )
      await setTimeout(pollMs)
    probe.stop()
    return probe.health.ready ? undefined : (probe.health.failure ?? "no result")
  }

  /** A container has to, and its port is published only on loopback. */
  async listensEverywhere(id: string): Promise<boolean> {
    const sockets = this.#request.run.fromDockerfile
      ? undefined
      : await this.#compute.listeners?.(this.#idOf(id))
    return sockets?.listeners.some(({ isLoopback, port }) => port === sockets.port && !isLoopback) ?? false
  }

  async describe(id: string): Promise<RunningInstance> {
    const found = (await this.#compute.list(never)).find((instance) => instance.id === this.#idOf(id))
    if (!found) throw new Error(`the trial's instance ${id} has disappeared`)
    return found
  }

  log(id: string): Promise<string> {
    return readLogEnd(logPath(this.#request.dir, this.#idOf(id)), undefined, logBytes)
  }

  /** Empty for a container, which has no folder here. */
  async writes(id: string, by: Write["by"]): Promise<readonly Write[]> {
    const { startedAt } = await this.describe(id)
    const below = async (place: Write["place"], folder: string): Promise<readonly Write[]> =>
      (await changedFiles(join(this.#request.dir, "run", this.#idOf(id), folder), startedAt)).map((file) => ({
        ...file,
        place,
        by,
      }))
    return [...(await below("release", "app")), ...(await below("home", "tmp"))]
  }

  stop(id: string): Promise<void> {
    return this.#compute.stop(this.#idOf(id), stopGraceMs, never)
  }

  async removeAll(): Promise<void> {
    for (const { id } of await this.#compute.list(never)) {
      await this.#compute.stop(id, stopGraceMs, never)
      await this.#compute.forget(id)
    }
  }

  #idOf(name: string): string {
    return `${region}-${name}`
  }
}
