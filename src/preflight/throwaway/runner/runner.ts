import { setTimeout } from "node:timers/promises"
import { Probe } from "../../../agent/instances/probes.ts"
import { logPath } from "../../../agent/jobs/job-records.ts"
import { readLogEnd } from "../../../agent/logs/log-file.ts"
import { formatDuration } from "../../../core/model/durations.ts"
import type { AppName } from "../../../core/model/ids.ts"
import type { RunPolicy } from "../../../core/model/policy.ts"
import type { Duration } from "../../../core/model/time.ts"
import type { InstanceSpec } from "../../../core/state/effects.ts"
import type { Compute, InstanceSockets, Layer, RunningInstance } from "../../../ports/compute.ts"
import { systemClock } from "../../../providers/clock/system.ts"
import { get } from "./get.ts"
import { type Readiness, readinessOf, type Signs } from "./readiness.ts"

/** An instance or a task. A release that was built here has no commit and no server, so it gets stand-ins for them. */
export type Launch = Pick<InstanceSpec, "id" | "region" | "digest" | "run"> &
  Partial<Parameters<Compute["start"]>[0]>

type TaskOptions = {
  readonly timeout: Duration
  /** `sample` is called at this interval while the task runs. It ends the task by returning a reason. */
  readonly watch?: {
    readonly every: Duration
    readonly sample: (cpuSeconds: number) => Promise<string | undefined>
  }
}

type StartOptions = {
  readonly headers?: Readonly<Record<string, string>>
  /** Gives up as soon as the instance looks stuck, for a caller that tries many guesses. */
  readonly failsFast?: boolean
}

const pollInterval: Duration = 100
/** Each failed request may add a stack trace to the log, and count towards a rate limit. */
const retryInterval: Duration = 500
const probeTimeout: Duration = 20_000
const stopGrace: Duration = 5_000
/** An error may be followed by the whole statement that caused it. */
const logBytes = 256 * 1024

/** Starts the tasks and instances of one throwaway environment, and waits for them. `builds.ts` builds their releases. */
export class Runner {
  readonly #compute: Compute
  readonly #dir: string
  readonly #app: AppName
  readonly #signal: AbortSignal

  constructor(
    compute: Compute,
    { dir, app, signal }: { readonly dir: string; readonly app: AppName; readonly signal?: AbortSignal },
  ) {
    this.#compute = compute
    this.#dir = dir
    this.#app = app
    this.#signal = signal ?? new AbortController().signal
  }

  /** Runs `run.start` to its end. Resolves with the reason if it fails, as a clause that continues "the command". */
  async task(launch: Launch, { timeout, watch }: TaskOptions): Promise<string | undefined> {
    await this.#launch({ ...launch, task: true })
    for (const deadline = performance.now() + timeout; ; await this.#sleep(watch?.every ?? pollInterval)) {
      const { exit, cpuSeconds = 0 } = (await this.#find(launch.id)) ?? {}
      const reason = await watch?.sample(cpuSeconds)
      if (exit) return exit.code === 0 ? undefined : exit.because
      if (reason === undefined && performance.now() < deadline) continue
      await this.stop(launch.id, 0)
      return reason ?? `timed out after ${formatDuration(timeout)}`
    }
  }

  /** Starts an instance, and waits until it is ready or will not become ready. It is not stopped in either case. */
  async start(launch: Launch, { headers, failsFast }: StartOptions = {}): Promise<Readiness> {
    const { id, run } = launch
    await this.#launch(launch)
    const isWorker = Boolean(run.health.runs)
    const readSigns = failsFast ? this.#signsReader(id) : undefined
    const startedAt = performance.now()
    let latest: { readonly status: number; readonly firstAt: number } | undefined
    for (;;) {
      await this.#sleep(latest ? retryInterval : pollInterval)
      const { state, exit, address, cpuSeconds = 0 } = (await this.#find(id)) ?? {}
      if (state === "ended") return { kind: "exited", because: exit?.because ?? "ended" }
      const now = performance.now()
      const status =
        isWorker || address === undefined ? 0 : (await get(address, run.health.path, headers)).status
      if (status > 0) latest = { status, firstAt: latest?.firstAt ?? performance.now() }
      const readiness = readinessOf({
        isWorker,
        isImage: run.fromDockerfile,
        runningFor: now - startedAt,
        response: latest && { status: latest.status, respondingFor: now - latest.firstAt },
        signs: await readSigns?.(cpuSeconds, now),
      })
      if (readiness) return readiness
    }
  }

  /** Applies the agent's health check to an instance that responds; resolves with the problem. */
  async probe(id: string, run: RunPolicy): Promise<string | undefined> {
    const { address = "" } = await this.describe(id)
    const command = async () => this.#compute.healthCommand?.(id)
    const probe = new Probe(address, run, systemClock, () => undefined, command)
    const deadline = performance.now() + probeTimeout
    while (!probe.health.ready && performance.now() < deadline) await setTimeout(pollInterval)
    probe.stop()
    return probe.health.ready ? undefined : (probe.health.failure ?? "no result")
  }

  async describe(id: string): Promise<RunningInstance> {
    const instance = await this.#find(id)
    if (!instance) throw new Error(`the instance ${id} has disappeared from the throwaway environment`)
    return instance
  }

  async sockets(id: string): Promise<InstanceSockets | undefined> {
    return this.#compute.listeners?.(id)
  }

  /** What a running or ended instance or task has written into its private layer; undefined if it has none. */
  async layer(id: string): Promise<Layer | undefined> {
    return this.#compute.layer?.(id)
  }

  /** The end of the output, with secrets unmasked. It is complete if the instance has ended. */
  async log(id: string, bytes: number = logBytes): Promise<string> {
    if ((await this.#find(id))?.state === "ended") await this.stop(id)
    return this.#logSoFar(id, bytes)
  }

  #logSoFar(id: string, bytes: number = logBytes): Promise<string> {
    return readLogEnd(logPath(this.#dir, id), undefined, bytes)
  }

  stop(id: string, grace: Duration = stopGrace): Promise<void> {
    return this.#compute.stop(id, grace, this.#signal)
  }

  async removeAll(): Promise<void> {
    for (const { id } of await this.#compute.list(this.#signal)) {
      await this.stop(id)
      await this.#compute.forget(id)
    }
  }

  #launch(launch: Launch): Promise<void> {
    const run: RunPolicy = launch.run.privateLayer ? { ...launch.run, isDisposable: true } : launch.run
    const spec = { server: "local", release: "0".repeat(40), ...launch, run }
    return this.#compute.start(spec, { app: this.#app, epoch: 1, generation: 1 }, this.#signal)
  }

  #signsReader(id: string): (cpuSeconds: number, at: number) => Promise<Signs> {
    let [activity, activeAt] = ["", 0]
    return async (cpuSeconds, at) => {
      const log = await this.#logSoFar(id)
      const current = `${Math.floor(cpuSeconds * 2)} ${log}`
      if (current !== activity) [activity, activeAt] = [current, at]
      return { log, idleFor: at - activeAt, sockets: await this.sockets(id) }
    }
  }

  async #find(id: string): Promise<RunningInstance | undefined> {
    return (await this.#compute.list(this.#signal)).find((instance) => instance.id === id)
  }

  #sleep(duration: Duration): Promise<void> {
    return setTimeout(duration, undefined, { signal: this.#signal })
  }
}
