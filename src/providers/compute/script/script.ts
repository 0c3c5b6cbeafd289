import { mkdirSync } from "node:fs"
import { join } from "node:path"
import type { Capacity } from "../../../core/model/capacity.ts"
import type { Digest } from "../../../core/model/ids.ts"
import type { Exit } from "../../../core/state/events.ts"
import type { Clock } from "../../../ports/clock.ts"
import {
  type Compute,
  type ComputeSpec,
  InsufficientCapacity,
  type RunningInstance,
} from "../../../ports/compute.ts"
import type { Fence } from "../../../ports/router.ts"
import { dockerfileUnsupported } from "../no-dockerfiles.ts"
import { refusePodFields } from "../no-pod-fields.ts"
import { callDriver, type Driver, DriverRefusal } from "./driver-call.ts"
import { DriverLogs } from "./driver-logs.ts"
import type { DriverResponse } from "./driver-wire.ts"

const defaultPollIntervalMs = 1_000
const logsEvery = 2_000
const capacityIntervalMs = 5_000
const maxConcurrent = 4

export type ScriptComputeParts = {
  /** Holds `logs/<instance>.log` and the driver's own folder. */
  readonly dir: string
  readonly driver: Driver
  readonly clock: Clock
  /** An artifact's read-only folder on this server. Throws when it is missing. */
  readonly artifactAt: (digest: Digest) => Promise<string>
  /** The address at which other servers reach instances; absent: loopback is enough. */
  readonly host?: string | undefined
  /** How long a result of `list` is shared, in ms; a second when absent. */
  readonly pollIntervalMs?: number | undefined
}

/** Runs instances through an external driver: an executable that reads and writes JSON. */
export function scriptCompute(parts: ScriptComputeParts): Compute {
  return new ScriptCompute(parts)
}

class ScriptCompute implements Compute {
  readonly continuesLogs = true
  readonly #parts: ScriptComputeParts
  readonly #logs: DriverLogs
  /** The shared result of `list`, for requests in short succession. */
  #poll: { readonly at: number; readonly found: Promise<DriverResponse<"list">> } | undefined
  #last: DriverResponse<"list"> | undefined
  #logsAt = Number.NEGATIVE_INFINITY
  #reading: Promise<unknown> | undefined
  #verbs: readonly string[] | undefined
  #capacity: Capacity = {}
  #capacityAt = Number.NEGATIVE_INFINITY
  #running = 0
  readonly #queue: (() => void)[] = []

  constructor(parts: ScriptComputeParts) {
    this.#parts = parts
    mkdirSync(parts.driver.dir, { recursive: true, mode: 0o700 })
    this.#logs = new DriverLogs(join(parts.dir, "logs"))
  }

  async start(spec: ComputeSpec, by: Fence, signal: AbortSignal): Promise<void> {
    refusePodFields(spec.run)
    if (spec.run.fromDockerfile)
      throw new Error(dockerfileUnsupported("script", spec.run.compose !== undefined))
    const { start, env, memory, cpus, health, data = [] } = spec.run
    if (data.length > 0)
      throw new Error(
        `run.data: ${data.join(", ")} is not supported with --compute script; remove run.data from immunity.yaml and provide persistent storage through the driver`,
      )
    const artifact = await this.#parts.artifactAt(spec.digest)
    const { app, epoch, generation } = by
    const containerSpec = {
      id: checked(spec.id),
      region: spec.region,
      release: spec.release,
      digest: spec.digest,
      artifact,
      manifest: `${artifact}.json`,
      command: start,
      env: {
        ...env,
        ...spec.secretEnv,
        IMMUNITY_RELEASE: spec.release,
        IMMUNITY_REGION: spec.region,
        IMMUNITY_INSTANCE: spec.id,
      },
      host: this.#parts.host,
      memory,
      cpus,
      health: health.path,
      task: spec.task,
      writable: spec.run.writable,
      by: { app, epoch, generation },
    }
    await this.#change(() => callDriver(this.#parts.driver, "start", containerSpec, signal)).catch(
      (error: unknown) => {
        throw error instanceof DriverRefusal && error.code === "no-capacity"
          ? new InsufficientCapacity(error.message)
          : error
      },
    )
  }

  async stop(id: string, grace: number, signal: AbortSignal): Promise<void> {
    const spec = { id: checked(id), graceMs: grace }
    await this.#change(() => callDriver(this.#parts.driver, "stop", spec, signal, grace))
    // Reads the last output now, for the driver may drop it after the end.
    let hasMore = true
    while (hasMore && !signal.aborted) hasMore = await this.#readLogs([id]).catch(() => false)
  }

  async list(): Promise<readonly RunningInstance[]> {
    const { instances } = await this.#seen()
    if (this.#parts.clock.mono() - this.#logsAt >= logsEvery) {
      this.#logsAt = this.#parts.clock.mono()
      void this.#readLogs(instances.map(({ id }) => id)).catch(() => undefined)
    }
    return instances.map(described)
  }

  /** The last known capacity, updated in the background; empty until the driver has responded. */
  async capacity(): Promise<Capacity> {
    const now = this.#parts.clock.mono()
    if (now - this.#capacityAt >= capacityIntervalMs) {
      this.#capacityAt = now
      void this.#refreshCapacity().catch(() => undefined)
    }
    return this.#capacity
  }

  async #refreshCapacity(): Promise<void> {
    const signal = AbortSignal.timeout(60_000)
    this.#verbs ??= (await callDriver(this.#parts.driver, "capabilities", {}, signal)).verbs
    if (!this.#verbs.includes("capacity")) return
    const { instances, memory, cpus } = await callDriver(this.#parts.driver, "capacity", {}, signal)
    this.#capacity = { instances, memory, cpus }
  }

  async forget(id: string): Promise<void> {
    const spec = { id: checked(id) }
    await this.#change(() => callDriver(this.#parts.driver, "forget", spec, AbortSignal.timeout(120_000)))
  }

  /**
   * The instances that exist now. If the driver fails, its last response is used, so that a rollback never
   * waits for it; probes tell whether an instance is healthy.
   */
  async #seen(): Promise<DriverResponse<"list">> {
    const now = this.#parts.clock.mono()
    if (
      this.#poll === undefined ||
      now - this.#poll.at >= (this.#parts.pollIntervalMs ?? defaultPollIntervalMs)
    ) {
      const found = callDriver(this.#parts.driver, "list", {}, AbortSignal.timeout(60_000))
      this.#poll = { at: now, found }
      found.catch(() => undefined)
    }
    try {
      this.#last = await this.#poll.found
    } catch (error) {
      if (this.#last === undefined) throw error
    }
    return this.#last
  }

  /** A change invalidates all results that were requested before it. At most four changes run at once. */
  async #change<T>(act: () => Promise<T>): Promise<T> {
    if (this.#running >= maxConcurrent) await new Promise<void>((resolve) => this.#queue.push(resolve))
    else this.#running++
    try {
      return await act()
    } finally {
      this.#poll = undefined
      const next = this.#queue.shift()
      if (next) next()
      else this.#running--
    }
  }

  /** One read at a time, since each begins where the last one ended. */
  async #readLogs(ids: readonly string[]): Promise<boolean> {
    const before = this.#reading
    const mine = (async () => {
      await before?.catch(() => undefined)
      return this.#logs.read(ids, (from) =>
        callDriver(this.#parts.driver, "logs", { from }, AbortSignal.timeout(60_000)),
      )
    })()
    this.#reading = mine
    return mine
  }
}

type DriverReport = DriverResponse<"list">["instances"][number]

const described = (reported: DriverReport): RunningInstance => ({
  id: reported.id,
  state: reported.state,
  address: reported.address,
  startedAt: Date.parse(reported.startedAt),
  exit: reported.state === "ended" ? exitOf(reported.exit) : undefined,
  memory: reported.memory,
  differences: reported.differences ?? [],
})

function exitOf(exit: DriverReport["exit"]): Exit {
  const { code, signal, because } = exit ?? {}
  const how = signal ? `killed by ${signal}` : code === undefined ? undefined : `exited with code ${code}`
  return { code, signal, because: because ?? how ?? "exited; its driver reported no exit code" }
}

function checked(id: string): string {
  if (!/^[a-z0-9][a-z0-9-]{0,150}$/.test(id)) throw new Error(`${id} is not an instance id`)
  return id
}
