import { existsSync } from "node:fs"
import { writeFile } from "node:fs/promises"
import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { isDeepStrictEqual } from "node:util"
import {
  type DataProof,
  type ServiceFacts,
  type ServiceSpec,
  sameDefinition,
} from "../../core/model/services.ts"
import { backoffMs } from "../../lib/backoff.ts"
import { errorText } from "../../lib/error-text.ts"
import { SerialQueue } from "../../lib/serial-queue.ts"
import { EngineUnreachable } from "../../providers/containers/wire.ts"
import { type Comparison, compareWithWanted } from "./compose/comparison.ts"
import { withSpec } from "./compose/prepare.ts"
import { Concerns } from "./concerns.ts"
import { removeStoppedContainer } from "./container-runtime.ts"
import { containersOf, networkOf } from "./containers.ts"
import { deleteFolder } from "./delete-folder.ts"
import { saveLayer } from "./layer.ts"
import { LoopbackForwarder } from "./loopback-forwarder.ts"
import { acceptOffer, offeredProof } from "./offer.ts"
import { probe, respondsOnPort, respondsToPing, usualIntervalMs } from "./probe.ts"
import {
  deletionMarkIn,
  incomingIn,
  type LocalService,
  readStorage,
  type Storage,
  storageIn,
  writeRecord,
  writeStorage,
} from "./records.ts"
import { redefined, withImagePresent } from "./redefine.ts"
import { startRelay, stopRelay, unlessEngineIsGone } from "./relay.ts"
import type { StoredService } from "./runtime.ts"
import { ServiceLog } from "./service-log.ts"
import { adoptIncoming, createStorage, deleteStorage, runtimeOf, storedService } from "./storage.ts"

type Health = Pick<ServiceFacts, "state" | "problem">

const retries = { firstMs: 1_000, maxMs: 30_000 }
/** A server that is not ready by then is reported as failed. It is not killed, because it may be recovering its data. */
const startTimeoutMs = 180_000

/** Keeps one service as its record says, also while the control plane is down. */
export class ServiceSupervisor {
  #service: LocalService
  #storage: Storage | undefined
  #offered: DataProof | undefined
  #comparison: Comparison | undefined
  /** Undefined until this agent has looked. */
  #health: Health | undefined
  /** Why the applied definition is not in effect. */
  #obstacle: string | undefined
  #failures = 0
  /** Of the present attempt to become ready. */
  #startedAt: number | undefined
  #probeAt = 0
  #passedAt = Number.NEGATIVE_INFINITY
  #retryAt = 0
  #redefineAt = 0
  readonly #log = new ServiceLog()
  readonly #concerns = new Concerns()
  readonly #relay = new SerialQueue()
  readonly #forwarder = new LoopbackForwarder()
  readonly #closing = new AbortController()
  /** Ends the creation of storage whose settings a later release corrects, such as an init script that hangs. */
  #correction = new AbortController()
  /** Resolves when the supervisor is closed, or the service has been deleted. */
  readonly ended: Promise<void>

  constructor(service: LocalService, changed: () => void) {
    this.#service = service
    this.ended = this.#supervise(changed).finally(() => this.#forwarder.close())
  }

  get service(): LocalService {
    return this.#service
  }

  get facts(): ServiceFacts {
    const { spec, port } = this.#service.record
    const { state = "unknown", problem = this.#obstacle } = this.#health ?? {}
    const storage = this.#storage
    const isCurrent =
      storage !== undefined &&
      storage.appliedAt >= spec.appliedAt &&
      sameDefinition(storage.definition, spec.definition)
    const [proof, offered] = [storage?.proof, this.#offered]
    const operations = { ...(proof && { proof }), ...(offered && offered.at !== proof?.at && { offered }) }
    const { release, conflict, storageId } = this.#comparison ?? {}
    const compared = release !== undefined && storageId === storage?.id && { compared: { release, conflict } }
    return {
      spec,
      port,
      state,
      problem,
      isCurrent,
      version: storage?.software.version,
      ...operations,
      ...compared,
    }
  }

  async update(spec: ServiceSpec): Promise<void> {
    const record = withSpec(this.#service.record, spec)
    await writeRecord(this.#service.home, record)
    const before = this.#service.record.spec
    this.#service = { ...this.#service, record }
    const isCorrected = !spec.hasData && before.source?.release !== spec.source?.release
    if (isCorrected) this.#correction.abort()
    if (
      isCorrected ||
      before.appliedAt !== spec.appliedAt ||
      !sameDefinition(before.definition, spec.definition)
    ) {
      this.#obstacle = undefined
      if (this.#health?.state === "failed") this.#health = { state: "starting" }
    }
    this.#retryAt = this.#redefineAt = 0
  }

  /** Makes the service reachable for containers from now on. Returns the name of their network. */
  async openToContainers(): Promise<string> {
    const stored = await storedService(this.#service)
    if (!existsSync(this.#relayMark)) await writeFile(this.#relayMark, "")
    if (stored) await this.#keepRelay(stored)
    return (await containersOf(this.#service)).network(networkOf(this.#service).name)
  }

  /** The server keeps running. */
  async close(): Promise<void> {
    this.#closing.abort()
    await this.ended
  }

  async stopServer(): Promise<void> {
    const stored = await storedService(this.#service)
    if (stored) await runtimeOf(stored).stop()
    this.#forwarder.close()
    if (stored && this.#hasRelay(stored)) await stopRelay(stored).catch(unlessEngineIsGone(stored))
    this.#startedAt = undefined
  }

  async #supervise(changed: () => void): Promise<void> {
    const { signal } = this.#closing
    while (!signal.aborted) {
      const before = this.facts
      await this.#followOffer().catch(() => undefined)
      if (performance.now() >= this.#retryAt || existsSync(incomingIn(this.#service.home)))
        this.#health = await this.#step(signal).catch((error: unknown): Health | undefined => {
          // The service must start as soon as its engine is back.
          const failures = error instanceof EngineUnreachable ? 1 : ++this.#failures
          this.#retryAt = performance.now() + backoffMs(failures, retries)
          return signal.aborted ? this.#health : { state: "failed", problem: errorText(error) }
        })
      await this.#compare()
      if (!isDeepStrictEqual(before, this.facts)) changed()
      await setTimeout(this.#health?.state === "starting" ? 200 : 1_000, undefined, { signal }).catch(
        () => undefined,
      )
    }
  }

  async #compare(): Promise<void> {
    const { release, storageId } = this.#comparison ?? {}
    if (release !== this.#service.record.wanted?.release || storageId !== this.#storage?.id)
      this.#comparison = await compareWithWanted(this.#service, this.#storage)
  }

  /** An accepted offer is reported until its storage is, so that it never looks withdrawn. */
  async #followOffer(): Promise<void> {
    const { home, record } = this.#service
    const offered = record.spec.state === "running" ? await offeredProof(home) : undefined
    // The step that has put the storage in place may have failed afterwards, or was an earlier agent's.
    if (!offered && (this.#offered || !this.#storage)) this.#storage = await readStorage(storageIn(home))
    this.#offered = offered
    if (offered) await acceptOffer(this.#service)
  }

  async #step(signal: AbortSignal): Promise<Health> {
    const { state } = this.#service.record.spec
    if (state === "running") return this.#keepRunning(await this.#prepareStorage(signal), signal)
    if (this.#health?.state !== "stopped") {
      await this.stopServer()
      const stored = await storedService(this.#service)
      if (stored) await removeStoppedContainer(stored).catch(unlessEngineIsGone(stored))
    }
    if (state === "deleted") {
      await deleteStorage(this.#service)
      await deleteFolder(this.#service, this.#service.home)
      this.#closing.abort()
    }
    return { state: "stopped" }
  }

  async #prepareStorage(signal: AbortSignal): Promise<StoredService> {
    const service = this.#service
    this.#correction = new AbortController()
    const {
      home,
      record: { app, spec },
    } = service
    let stored = await storedService(service)
    const isReplaceable = spec.isPreview || !(spec.hasData || stored?.storage.hasData)
    // The next release may correct the settings of a Compose service that has never been ready.
    const { release } = (!spec.hasData && !stored?.storage.hasData && stored?.storage.container) || {}
    const isCorrected = release !== undefined && release !== service.record.wanted?.release
    const isOutdated =
      stored && isReplaceable && (isCorrected || !sameDefinition(stored.storage.definition, spec.definition))
    const isNew =
      !existsSync(storageIn(home)) && (!spec.hasData || spec.isPreview || existsSync(deletionMarkIn(home)))
    if ((isNew || isOutdated) && !existsSync(incomingIn(home))) {
      this.#health ??= { state: "starting" }
      const correction = this.#correction.signal
      try {
        await createStorage(service, {}, AbortSignal.any([signal, correction]))
      } catch (error) {
        if (!correction.aborted || signal.aborted) throw error
        return this.#prepareStorage(signal)
      }
    }
    if (existsSync(incomingIn(home))) {
      await this.#stopForChange()
      if (stored) await saveLayer(stored, signal)
      await adoptIncoming(home)
      stored = await storedService(service)
    }
    if (!stored)
      throw new Error(
        `its storage in ${home} is missing, and it does not start without its data. On its server, run immunity services restore ${app} ${spec.name} --region ${spec.region}, or immunity services import with a dump or with --empty`,
      )
    if (stored.storage.appliedAt < spec.appliedAt && performance.now() >= this.#redefineAt)
      stored = await this.#redefine(stored, signal)
    if (
      stored.storage.appliedAt >= spec.appliedAt &&
      !sameDefinition(stored.storage.definition, spec.definition)
    )
      this.#obstacle = `it has data from an earlier declaration; to restart it as declared, run immunity services apply ${app} ${spec.name} --region ${spec.region}`
    this.#storage = stored.storage
    await this.#compare()
    return stored
  }

  /** The server keeps running as it is unless the new definition can serve its data. */
  async #redefine(stored: StoredService, signal: AbortSignal): Promise<StoredService> {
    try {
      const storage = await redefined(stored, () => this.#stopForChange(), signal)
      await writeStorage(stored.folder, storage)
      return { ...stored, storage }
    } catch (error) {
      this.#obstacle = errorText(error)
      this.#redefineAt = performance.now() + 10 * retries.maxMs
      return stored
    }
  }

  async #stopForChange(): Promise<void> {
    this.#health = { state: "starting" }
    this.#obstacle = undefined
    this.#retryAt = this.#failures = 0
    await this.stopServer()
  }

  async #keepRunning(stored: StoredService, signal: AbortSignal): Promise<Health> {
    const runtime = runtimeOf(stored)
    const isRunning = await runtime.isRunning().catch(async (error: unknown) => {
      // A container may outlive its engine, which is then no reason to report an outage.
      if (stored.storage.hasData && (await respondsOnPort(stored))) return undefined
      throw error
    })
    if (isRunning === undefined) return { state: "ready" }
    const host = isRunning ? runtime.unpublishedAt : undefined
    if (host)
      await this.#forwarder.forward(stored.record.port, { host, port: stored.storage.definition.port })
    else this.#forwarder.close()
    if (!isRunning) return this.#start(stored, signal)
    this.#log.follow(stored, signal)
    await this.#keepRelay(stored).catch(unlessEngineIsGone(stored))
    const wasReady = this.#health?.state === "ready"
    if (wasReady && performance.now() < this.#probeAt) return this.#ready(stored, signal)
    if (wasReady && (await respondsToPing(stored, this.#passedAt))) {
      this.#probeAt = performance.now() + usualIntervalMs
      return this.#ready(stored, signal)
    }
    // A single failure of a server that was ready is checked again.
    const { problem, nextInMs, isHealthy } = await probe(stored, signal).then((found) =>
      found.problem && wasReady ? probe(stored, signal) : found,
    )
    signal.throwIfAborted()
    if (problem !== undefined) {
      if (!this.#health) this.#startedAt = performance.now()
      if (this.#startedAt !== undefined && performance.now() - this.#startedAt < startTimeoutMs)
        return this.#starting
      return { state: "failed", problem: `it is running but does not respond: ${problem}` }
    }
    if (!stored.storage.hasData) await writeStorage(stored.folder, { ...stored.storage, hasData: true })
    this.#probeAt = performance.now() + nextInMs
    if (isHealthy) this.#passedAt = performance.now()
    this.#startedAt = undefined
    this.#failures = 0
    return this.#ready(stored, signal)
  }

  #ready(stored: StoredService, signal: AbortSignal): Health {
    return {
      state: "ready",
      problem: this.#obstacle ?? this.#comparison?.notice ?? this.#concerns.about(stored, signal),
    }
  }

  async #start(stored: StoredService, signal: AbortSignal): Promise<Health> {
    if (this.#startedAt !== undefined) {
      this.#startedAt = undefined
      throw new Error(`it exits while it starts: ${await this.#log.lastError(stored)}`)
    }
    this.#health = this.#failures > 0 ? this.#starting : { state: "starting" }
    await runtimeOf(await withImagePresent(stored, signal)).start()
    this.#startedAt = performance.now()
    this.#log.follow(stored, signal)
    return this.#health
  }

  /** A further attempt does not hide the failure of the last one. */
  get #starting(): Health {
    return this.#health?.state === "failed" ? this.#health : { state: "starting" }
  }

  async #keepRelay(stored: StoredService): Promise<void> {
    if (this.#hasRelay(stored)) await this.#relay.run(() => startRelay(stored, AbortSignal.timeout(60_000)))
  }

  #hasRelay({ storage }: StoredService): boolean {
    return storage.software.kind === "program" && existsSync(this.#relayMark)
  }

  get #relayMark(): string {
    return join(this.#service.home, "used-by-containers")
  }
}
