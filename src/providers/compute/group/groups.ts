import { join } from "node:path"
import { setTimeout } from "node:timers/promises"
import type { Digest } from "../../../core/model/ids.ts"
import type { Duration } from "../../../core/model/time.ts"
import type { UnkeptFiles } from "../../../core/model/unkept-files.ts"
import { type ConfigurationPayload, payloadFor } from "../../../core/state/configuration-payload.ts"
import { errorText } from "../../../lib/error-text.ts"
import { discard } from "../../../lib/file-trees.ts"
import { SerialQueue } from "../../../lib/serial-queue.ts"
import type {
  Compute,
  ComputeSpec,
  HealthCommand,
  Layer,
  RunningInstance,
  TaskStreams,
} from "../../../ports/compute.ts"
import type { Container } from "../../../ports/containers.ts"
import type { Fence } from "../../../ports/router.ts"
import { ConfigurationMounts } from "../configuration-mounts.ts"
import { DataFolders } from "../data-folders.ts"
import { ContainerListCache } from "../docker/container-list-cache.ts"
import { HealthCommands } from "../docker/health-commands.ts"
import { type ImageLayout, imageLayouts } from "../docker/image-layout.ts"
import { createGroup, folderOf, type GroupParts, hostOf } from "./create.ts"
import { Group, type GroupContext, type Seen } from "./group.ts"
import { GroupLayers } from "./layers.ts"
import { GroupMeter } from "./meter.ts"
import { type GroupRecord, GroupRecords } from "./records.ts"

const engineTimeout: Duration = 120_000
const removalRetry: Duration = 10_000

/** Runs each instance of a Compose release as a group of containers. Groups outlive the agent. */
export class Groups implements Compute {
  readonly #parts: GroupParts
  readonly #records: GroupRecords
  readonly #groups = new Map<string, Group>()
  readonly #context: GroupContext
  readonly #list: ContainerListCache
  readonly #layers: GroupLayers
  readonly #meter: GroupMeter
  readonly #data: DataFolders
  /** No container gets these files, because most must not see all secrets. A later agent masks the logs with them. */
  readonly #configurations: ConfigurationMounts
  readonly #layoutOf: (image: Digest, signal: AbortSignal) => Promise<ImageLayout>
  readonly #streams = new Map<string, TaskStreams>()
  readonly #removals = new Map<string, Promise<unknown>>()
  readonly #unremoved = new Map<string, string>()
  /** A network must not get a visitor while it is being removed. */
  readonly #networkChanges = new SerialQueue()
  /** The container that a group's last health check has found unhealthy. */
  readonly #unhealthy = new Map<string, string | undefined>()
  #hasResumed = false

  constructor(parts: GroupParts) {
    const { dir, containers, clock } = parts
    this.#parts = parts
    this.#records = new GroupRecords(dir)
    this.#list = new ContainerListCache(containers, clock)
    this.#data = new DataFolders(parts.dataRoot)
    this.#configurations = new ConfigurationMounts(join(dir, "handed"))
    this.#layoutOf = imageLayouts(containers)
    this.#layers = new GroupLayers({
      ...parts,
      layoutOf: this.#layoutOf,
      recordOf: (id) => this.#groups.get(id)?.record,
    })
    this.#context = {
      ...parts,
      healthCommands: new HealthCommands(containers, clock),
      save: (record) => this.#records.save(record),
      change: (act) => this.#list.change(act),
      reasonToWait: (record) => reasonToWait(record, this.#all()),
      connectVisitors: (signal) => this.#connectVisitors(signal),
    }
    this.#meter = new GroupMeter(this.#context)
  }

  /** Takes over the groups of an earlier agent. Those that it had not finished creating are started again on request. */
  #resume(): void {
    if (this.#hasResumed) return
    this.#hasResumed = true
    const records = this.#records.all()
    for (const record of records) this.#groups.set(record.about.instance, new Group(record, this.#context))
    for (const [id, group] of this.#groups)
      if (group.record.phase === "creating" || group.record.phase === "leaving") this.#removeLater(id)
      else void group.startUp()
    if (records.length > 0) this.#connectVisitors(AbortSignal.timeout(engineTimeout)).catch(() => undefined)
  }

  has(id: string): boolean {
    this.#resume()
    return this.#groups.has(id)
  }

  async start(spec: ComputeSpec, by: Fence, signal: AbortSignal): Promise<void> {
    const { id, run, session } = spec
    if (!run.compose || !/^[a-z0-9][a-z0-9-]{0,150}$/.test(id))
      throw new Error(`${id} is not the ID of a group`)
    if (this.has(id)) await this.#removals.get(id)
    if (this.#groups.has(id) && this.#groups.get(id)?.record.phase !== "creating") return
    const context = { ...this.#parts, data: this.#data, layoutOf: this.#layoutOf, save: this.#context.save }
    try {
      const payload = payloadFor(by.app, spec)
      if (payload) await this.#configurations.put(id, payload)
      const record = await createGroup(
        await this.#withInnerUrl(spec, signal),
        run.compose,
        by,
        context,
        signal,
      )
      const container = record.members[0]?.container ?? ""
      if (session) this.#streams.set(id, await this.#parts.containers.attach(container, session, signal))
      const group = new Group(record, this.#context)
      await group.update({ phase: "starting" })
      this.#groups.set(id, group)
      void group.startUp()
      if (session?.terminal) void this.#resizeOnceRunning(id, container, session.terminal)
    } catch (error) {
      await this.#remove(id).catch(() => undefined)
      throw error
    }
  }

  /** A test gets an instance's published address, which a container cannot reach. It visits that instance's network. */
  async #withInnerUrl(spec: ComputeSpec, signal: AbortSignal): Promise<ComputeSpec> {
    const { env } = spec.run
    if (!spec.task || env.IMMUNITY_URL === undefined) return spec
    const containers = await this.#containers(signal)
    const { entry } =
      this.#all().find(
        (one) => `http://${seenIn(containers, one).get(one.entry.name)?.address}` === env.IMMUNITY_URL,
      ) ?? {}
    return entry
      ? {
          ...spec,
          run: { ...spec.run, env: { ...env, IMMUNITY_URL: `http://${hostOf(entry)}:${entry.port}` } },
        }
      : spec
  }

  /** Only a running container can be resized, and a short command may have exited already. */
  async #resizeOnceRunning(
    id: string,
    container: string,
    size: Parameters<TaskStreams["resize"]>[0],
  ): Promise<void> {
    const find = () => this.#parts.containers.find(container, AbortSignal.timeout(engineTimeout))
    try {
      while ((await find())?.state === "created") await setTimeout(50)
      await this.#streams.get(id)?.resize(size)
    } catch {
      // The terminal keeps its default size.
    }
  }

  async list(signal: AbortSignal): Promise<readonly RunningInstance[]> {
    this.#resume()
    const groups = [...this.#groups.values()].filter(({ record }) => isListed(record))
    if (groups.length === 0) return []
    const containers = await this.#containers(signal)
    const measure = this.#meter.read()
    return groups.map((group) => {
      const seen = seenIn(containers, group.record)
      const { isAlive, ...usage } = measure(group.record, seen)
      group.observe(seen, isAlive)
      const { about, phase, entry, end, createdAt, warnings } = group.record
      if (phase === "ready" && !end) this.#layers.watch(group.record)
      const address = group.record.isIsolated ? about.instance : seen.get(entry.name)?.address
      return {
        id: about.instance,
        state: phase === "ended" ? "ended" : "running",
        address: phase === "starting" ? undefined : address,
        startedAt: createdAt,
        exit: phase === "ended" ? end?.exit : undefined,
        waitingFor: phase === "starting" ? group.waiting?.because : undefined,
        warnings,
        ...usage,
      }
    })
  }

  #containers(signal: AbortSignal): Promise<readonly Container[]> {
    const { recent } = this.#list
    return recent ? Promise.resolve(recent) : this.#list.list(signal)
  }

  async isUnlisted(id: string): Promise<boolean> {
    const record = this.#groups.get(id)?.record
    return record !== undefined && isListed(record)
  }

  async healthCommand(id: string): Promise<HealthCommand | undefined> {
    const run = async (): Promise<string | undefined> => {
      const group = this.#groups.get(id)
      if (!group) return undefined
      if (group.record.end) return group.record.end.exit.because
      const problem = group.problemIn(
        seenIn(await this.#containers(AbortSignal.timeout(3_000)), group.record),
      )
      this.#unhealthy.set(id, problem?.name)
      return problem?.because
    }
    return { every: 0, retries: 1, run }
  }

  containerAtFault(id: string): string | undefined {
    const { record, waiting } = this.#groups.get(id) ?? {}
    if (!record || record.members.length < 2) return undefined
    return record.end?.name ?? (record.phase === "starting" ? waiting?.name : this.#unhealthy.get(id))
  }

  async stop(id: string, grace: Duration): Promise<void> {
    const group = this.#groups.get(id)
    if (group && isListed(group.record)) await group.stop(grace)
  }

  wasKilled(id: string): boolean {
    return this.#groups.get(id)?.wasKilled ?? false
  }

  streams(id: string): TaskStreams | undefined {
    return this.#streams.get(id)
  }

  configurationOf(id: string): Promise<ConfigurationPayload | undefined> {
    return this.#configurations.get(id)
  }

  async layer(id: string): Promise<Layer | undefined> {
    const record = this.#groups.get(id)?.record
    return record && this.#layers.read(record)
  }

  startedUp(id: string): void {
    const record = this.#groups.get(id)?.record
    if (record) this.#layers.startedUp(record)
  }

  unkeptFiles(): readonly UnkeptFiles[] {
    return this.#layers.found
  }

  /** A group that may hold users' files is removed in the background, so that a rollback never waits for it. */
  async forget(id: string): Promise<void> {
    const group = this.#groups.get(id)
    if (!group || this.#removals.has(id)) return
    if (!group.record.wasReady || !group.record.members.some(({ layer }) => layer)) return this.#remove(id)
    await group.update({ phase: "leaving" }).catch(() => undefined)
    this.#removeLater(id)
  }

  warnings(): readonly string[] {
    return [...this.#unremoved.values()]
  }

  removalsEnded(): Promise<unknown> {
    return Promise.all(this.#removals.values())
  }

  #removeLater(id: string): void {
    const attempt = async (): Promise<void> => {
      const record = this.#groups.get(id)?.record
      if (record?.phase === "leaving") await this.#layers.rescue(record)
      if (record && !isListed(record)) await this.#remove(id)
    }
    const retry = (error: unknown): void => {
      this.#unremoved.set(id, `The containers of ${id} cannot be removed yet: ${errorText(error)}.`)
      void setTimeout(removalRetry, undefined, { ref: false }).then(() => this.#removeLater(id))
    }
    this.#removals.set(
      id,
      attempt()
        .catch(retry)
        .finally(() => this.#removals.delete(id)),
    )
  }

  async #remove(id: string): Promise<void> {
    const { dir, engine } = this.#parts
    const group = this.#groups.get(id)
    await group?.close()
    await this.#networkChanges.run(() =>
      this.#list.change(() => engine.remove(id, AbortSignal.timeout(engineTimeout))),
    )
    await discard(folderOf(dir, id)).catch((error: NodeJS.ErrnoException) => {
      // Only root can empty folders that a container's user has created; that must not block the rollout.
      if (error.code !== "EACCES" && error.code !== "EPERM") throw error
    })
    await this.#configurations.remove(id)
    if (group) await this.#layers.forget(group.record)
    await this.#records.forget(id)
    for (const known of [this.#groups, this.#streams, this.#unhealthy, this.#unremoved]) known.delete(id)
  }

  #connectVisitors(signal: AbortSignal): Promise<void> {
    return this.#networkChanges.run(async () => {
      const live = this.#all().filter((record) => isListed(record) && !record.end)
      for (const host of live.filter(({ kind, phase }) => kind === "web" && phase === "ready"))
        for (const visitor of live.filter((one) => isVisitor(one) && isOfSameRelease(one, host)))
          for (const { container } of visitor.members)
            await this.#parts.engine.connect(host.network, container, signal)
    })
  }

  #all(): readonly GroupRecord[] {
    return [...this.#groups.values()].map(({ record }) => record)
  }
}

const isListed = ({ phase }: GroupRecord): boolean => phase !== "creating" && phase !== "leaving"

const isVisitor = ({ kind }: GroupRecord): boolean => kind === "worker" || kind === "command"

const isOfSameRelease = ({ about: a }: GroupRecord, { about: b }: GroupRecord): boolean =>
  a.app === b.app && a.region === b.region && a.release === b.release

/** Containers that migrate when they start would collide, and a worker may call the group as soon as it starts. */
function reasonToWait(record: GroupRecord, all: readonly GroupRecord[]): string | undefined {
  const groups = all.filter((one) => one.kind === "web" && !one.end && isOfSameRelease(one, record))
  if (record.kind === "command" || groups.some(({ phase }) => phase === "ready")) return undefined
  const [first] = groups.filter(({ phase }) => phase === "starting").sort((a, b) => a.createdAt - b.createdAt)
  return first && first.about.instance !== record.about.instance
    ? `it starts after ${first.about.instance}, the first instance of its release`
    : undefined
}

function seenIn(containers: readonly Container[], { members }: GroupRecord): Seen {
  return new Map(
    members.flatMap(({ name, container }) => {
      const found = containers.find((one) => one.name === container)
      return found ? [[name, found] as const] : []
    }),
  )
}
