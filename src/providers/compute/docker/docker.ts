import { lostTo } from "../../../core/instances/lost-exit.ts"
import type { Digest } from "../../../core/model/ids.ts"
import type { UnkeptFiles } from "../../../core/model/unkept-files.ts"
import { type ConfigurationPayload, payloadFor } from "../../../core/state/configuration-payload.ts"
import type { Difference, Exit } from "../../../core/state/events.ts"
import type { Clock } from "../../../ports/clock.ts"
import type {
  Compute,
  ComputeSpec,
  HealthCommand,
  InstanceSockets,
  Layer,
  RunningInstance,
  TaskStreams,
} from "../../../ports/compute.ts"
import {
  type Container,
  type ContainerSpec,
  type Containers,
  configMountPath,
  type DataVolume,
  type ImageContents,
  PortTaken,
  portInside,
} from "../../../ports/containers.ts"
import type { Fence } from "../../../ports/router.ts"
import { ConfigurationMounts, configurationFile } from "../configuration-mounts.ts"
import { wordsOf } from "../container-command.ts"
import { containerEnvironment } from "../container-environment.ts"
import { ContainerLogs } from "../container-logs.ts"
import { DataFolders } from "../data-folders.ts"
import { DescriptorMeter, type MeteredInstance } from "../descriptor-meter.ts"
import { writableFolders } from "../instance-folders.ts"
import { listenersOfContainer } from "../machine-inspection.ts"
import { MemoryMeter } from "../memory-meter.ts"
import { refusePodFields } from "../no-pod-fields.ts"
import { proportionalBytes } from "../proc.ts"
import { ContainerListCache } from "./container-list-cache.ts"
import { ContainerSpecs } from "./container-specs.ts"
import { HealthCommands } from "./health-commands.ts"
import { type ImageLayout, imageLayouts } from "./image-layout.ts"
import { type ImagePlan, planOf } from "./image-plan.ts"
import { journalSuffixes } from "./layer-contents.ts"
import { LayerWatch } from "./layer-watch.ts"
import { type Namespaces, type Process, processesByNamespace } from "./namespaces.ts"
import { type LayerSource, longestLayerReading, readLayer } from "./read-layer.ts"
import { RescuedFiles } from "./rescued-files.ts"

/** An unusual port, since it is published too. */
const metricsInside = 61_601
const maxPortsTried = 10
const driftEvery = 2_000
const engineNotices = 3_000
/** Only the engine knows whether a task has succeeded, and on a busy server it is slow to tell. */
const engineNoticesTask = 120_000
const longestComparison = 15_000
const defaultMemory = 1024 ** 3
const defaultCpus = 2

export type DockerComputeParts = {
  /** Holds `logs/<instance>.log` and `containers/<instance>.json`. */
  readonly dir: string
  /** The folder of containers' configurations, which the engine must see at the same path. */
  readonly configurations: string
  /** The folder of data that outlives containers, which the engine must see at the same path. */
  readonly data: string
  readonly containers: Containers
  readonly clock: Clock
  /** The first part of this agent's container names: twelve hex digits, unique to the agent. */
  readonly key: string
  /** Why an image may not run here; undefined when it may. */
  readonly objection: (image: Digest, signal: AbortSignal) => Promise<string | undefined>
}

/** Runs each instance as a container from an image with a known digest; instances outlive the agent. */
export function dockerCompute(parts: DockerComputeParts): Compute {
  return new DockerCompute(parts)
}

/** `at`: the end of the last comparison. */
type LastComparison = { at: number; found: readonly Difference[]; comparing?: Promise<void> | undefined }

class DockerCompute implements Compute {
  readonly #parts: DockerComputeParts
  readonly handsConfigurationOver = true
  readonly runsLocally = true
  readonly #specs: ContainerSpecs
  readonly #configurations: ConfigurationMounts
  readonly #data: DataFolders
  readonly #streams = new Map<string, TaskStreams>()
  readonly #logs: ContainerLogs
  readonly #requested = new Set<string>()
  readonly #tasks = new Set<string>()
  readonly #containerList: ContainerListCache
  readonly #memory: MemoryMeter
  readonly #descriptors: DescriptorMeter
  readonly #healthCommands: HealthCommands
  readonly #rescued: RescuedFiles
  readonly #killed = new Set<string>()
  readonly #layers: LayerWatch
  readonly #layoutOf: (image: Digest, signal: AbortSignal) => Promise<ImageLayout>
  readonly #warnings = new Map<string, readonly string[]>()
  readonly #inspected = new Map<string, LastComparison>()
  /** The first process of each running container, and when it was last found in /proc. */
  readonly #seen = new Map<string, { readonly pid: number; readonly at: number }>()

  constructor(parts: DockerComputeParts) {
    this.#parts = parts
    this.#specs = new ContainerSpecs(parts.dir)
    this.#configurations = new ConfigurationMounts(parts.configurations)
    this.#data = new DataFolders(parts.data)
    this.#logs = new ContainerLogs(parts.dir, parts.containers, parts.clock)
    this.#containerList = new ContainerListCache(parts.containers, parts.clock)
    this.#healthCommands = new HealthCommands(parts.containers, parts.clock)
    this.#layoutOf = imageLayouts(parts.containers)
    this.#rescued = new RescuedFiles(parts.dir)
    this.#layers = new LayerWatch({
      ...parts,
      rescued: this.#rescued,
      sourceOf: (id, signal) => this.#layerSource(id, signal),
    })
    this.#descriptors = new DescriptorMeter(parts.clock)
    this.#memory = new MemoryMeter(parts.clock, (pid) => proportionalBytes(pid, ["Pss_Anon", "Pss_Shmem"]))
  }

  async start(spec: ComputeSpec, by: Fence, signal: AbortSignal): Promise<void> {
    refusePodFields(spec.run)
    if (spec.task) this.#tasks.add(spec.id)
    const reachable = spec.task && spec.run.fromDockerfile ? await this.#withInnerUrl(spec, signal) : spec
    await this.#containerList.change(() => this.#start(reachable, by, signal))
  }

  /** A test gets an instance's published address, which another container cannot reach. */
  async #withInnerUrl(spec: ComputeSpec, signal: AbortSignal): Promise<ComputeSpec> {
    const url = spec.run.env.IMMUNITY_URL
    if (url === undefined) return spec
    const tested = (await this.#containerList.list(signal)).find(
      ({ state, address }) => state === "running" && url === `http://${address}`,
    )
    const id = tested && this.#instanceOf(tested)
    const port = id === undefined ? undefined : (await this.#specs.read(id))?.port
    if (port === undefined) return spec
    if (tested?.innerHost === undefined)
      throw new Error(
        "containers of this engine cannot reach each other; remove in: job to run the test on the server",
      )
    return {
      ...spec,
      run: { ...spec.run, env: { ...spec.run.env, IMMUNITY_URL: `http://${tested.innerHost}:${port}` } },
    }
  }

  async #start(spec: ComputeSpec, by: Fence, signal: AbortSignal): Promise<void> {
    const { containers, objection } = this.#parts
    const found = containers.find(this.#name(spec.id), signal)
    const objected = objection(spec.digest, signal)
    // Nothing waits for this promise where the container exists already.
    objected.catch(() => undefined)
    const known = await found
    if (known && known.state !== "created") return
    const because = known ? undefined : await objected
    if (because !== undefined) throw new Error(because)
    // The container exists but never started: the response to its creation was lost, or a crash followed.
    const mayLackLinks = known !== undefined && spec.run.dataFiles !== undefined
    if (mayLackLinks) await containers.remove(known.id, signal)
    let id = known && !mayLackLinks ? known.id : await this.#create(spec, by, signal)
    for (let tries = 1; ; tries++) {
      try {
        const streams = spec.session && (await containers.attach(id, spec.session, signal))
        if (streams) this.#streams.set(spec.id, streams)
        await containers.start(id, signal)
        // Only a running container can be resized, and a short command may have exited already.
        if (spec.session?.terminal) await streams?.resize(spec.session.terminal).catch(() => undefined)
        return
      } catch (error) {
        if (!(error instanceof PortTaken) || tries === maxPortsTried) throw error
        await containers.remove(id, signal)
        id = await this.#create(spec, by, signal)
      }
    }
  }

  async #create(spec: ComputeSpec, by: Fence, signal: AbortSignal): Promise<string> {
    const name = this.#name(spec.id)
    const image = spec.run.fromDockerfile && (await this.#layoutOf(spec.digest, signal))
    const plan = image && planOf(image, spec.run)
    const { mounts, warnings = [] } = await this.#foldersOf(spec, by, plan, signal)
    const reported = payloadFor(by.app, spec)
    const configuration = reported && (await this.#configurations.put(name, reported))
    const containerSpec = specOf(name, spec, by, configuration, mounts, plan)
    // Stored first, so that every running container has a known spec even after a crash.
    await this.#specs.remember(spec.id, {
      ...containerSpec,
      warnings,
      healthCheck: image?.healthCheck,
      ...(spec.run.privateLayer && !spec.run.isDisposable && !spec.task && { isWatched: true }),
    })
    this.#warnings.set(spec.id, warnings)
    return this.#parts.containers.create(containerSpec, signal)
  }

  async #foldersOf(
    spec: ComputeSpec,
    { app }: Fence,
    plan: ImagePlan | undefined,
    signal: AbortSignal,
  ): Promise<{ readonly mounts?: readonly DataVolume[]; readonly warnings?: readonly string[] }> {
    const { digest, region, run } = spec
    const { data, writable } = plan ?? { data: run.data ?? [], writable: writableFolders(run) }
    const links = plan?.ordinary.layer?.links ?? []
    if (data.length + writable.length + links.length === 0) return {}
    const { containers } = this.#parts
    const image = await containers.image(digest, signal)
    if (!image) throw new Error(`the image ${digest} is no longer on this server`)
    const files = {
      id: image.id,
      workingFolder: image.workingFolder,
      ordinary: plan && { uid: plan.uid, volumes: plan.volumes },
      files: links.map((link) => ({
        ...link,
        seed: (into: string) => this.#seed(digest, link.at, into, signal),
      })),
      copyOut: (at: string, into: string) => containers.copyOut(digest, at, into, signal),
    }
    const { mounts, warnings } = await this.#data.open(app, region, data, files, run.storedAs)
    return { mounts: [...mounts, ...(await this.#data.openWritable(spec.id, writable, files))], warnings }
  }

  #seed(digest: Digest, file: string, into: string, signal: AbortSignal): Promise<void> {
    const copyFile = async ({ kindOf, copy }: ImageContents): Promise<void> => {
      const kind = await kindOf(file)
      if (kind === "folder" || kind === "link")
        throw new Error(
          `run.data lists the file ${file}, but the image has a ${kind} there; list ${kind === "link" ? "the path that it leads to" : 'it without "file:"'} instead`,
        )
      for (const suffix of ["", ...journalSuffixes]) await copy(file + suffix, into, Number.POSITIVE_INFINITY)
    }
    return this.#parts.containers.examine(digest, copyFile, signal)
  }

  async layer(id: string): Promise<Layer | undefined> {
    const signal = AbortSignal.timeout(longestLayerReading)
    const source = await this.#layerSource(id, signal)
    if (!source) return undefined
    const { isRewritten, data } = await readLayer(this.#parts.containers, source, signal)
    return { isRewritten, data: data.map(({ path, isFile, isDatabase }) => ({ path, isFile, isDatabase })) }
  }

  startedUp(id: string): void {
    this.#layers.startedUp(id)
  }

  unkeptFiles(): readonly UnkeptFiles[] {
    return [...this.#layers.found, ...this.#rescued.list()]
  }

  async #layerSource(id: string, signal: AbortSignal): Promise<LayerSource | undefined> {
    const spec = await this.#specs.read(id)
    const container = spec?.ordinary?.layer && (await this.#parts.containers.find(spec.name, signal))
    return spec && container && { container, spec, image: await this.#layoutOf(spec.image, signal) }
  }

  async healthCommand(id: string): Promise<HealthCommand | undefined> {
    const check = (await this.#specs.read(id))?.healthCheck
    return check && this.#healthCommands.of(this.#name(id), check)
  }

  async listeners(id: string): Promise<InstanceSockets | undefined> {
    const spec = await this.#specs.read(id)
    const [containers, processes] = await this.#currentContainers(AbortSignal.timeout(engineNotices))
    const container = containers.find(({ name }) => name === spec?.name)
    const pids = processes.of(container?.pid).map(({ pid }) => pid)
    const listeners = container && listenersOfContainer(container, pids)
    return spec && listeners && { host: "0.0.0.0", port: spec.port, listeners }
  }

  streams(id: string): TaskStreams | undefined {
    return this.#streams.get(id)
  }

  async stop(id: string, grace: number, signal: AbortSignal): Promise<void> {
    const container = await this.#parts.containers.find(this.#name(id), signal)
    if (!container) return
    if (container.state !== "created" && !this.#streams.has(id)) this.#logs.follow(id, container.id)
    if (container.state !== "ended") {
      this.#requested.add(id)
      await this.#containerList.change(() => this.#parts.containers.stop(container.id, grace, signal))
      const stopped = await this.#parts.containers.find(this.#name(id), signal).catch(() => undefined)
      if (grace > 0 && stopped?.exitCode === 137) this.#killed.add(id)
    }
    await this.#logs.copied(id)
  }

  wasKilled(id: string): boolean {
    return this.#killed.has(id)
  }

  async list(signal: AbortSignal): Promise<readonly RunningInstance[]> {
    const [containers, processes] = await this.#currentContainers(signal)
    void this.#descriptors.refresh(() => containers.flatMap((one) => this.#metered(one, processes)))
    for (const id of this.#layers.leaving) this.#layers.rescueThen(id, () => this.#remove(id))
    const instances = containers.flatMap((container) => {
      const id = this.#instanceOf(container)
      // A created container that never started does not count: the command is repeated and starts it.
      if (id === undefined || container.state === "created" || this.#layers.leaving.has(id)) return []
      return [this.#describe(id, container, processes.of(container.pid))]
    })
    // The reason for an exit is read from the log once, when the exit is first reported.
    await Promise.all(instances.flatMap(({ id, exit }) => (exit?.code ? this.#logs.caughtUp(id) : [])))
    return instances
  }

  async isUnlisted(id: string, signal: AbortSignal): Promise<boolean> {
    const container = await this.#parts.containers.find(this.#name(id), signal)
    return container !== undefined && container.state !== "created" && !this.#layers.leaving.has(id)
  }

  #metered(container: Container, namespaces: Namespaces): readonly MeteredInstance[] {
    const id = this.#instanceOf(container)
    if (id === undefined || container.state !== "running") return []
    // A health command or an operator's shell is no part of the application.
    const own = namespaces.of(container.pid).filter(({ entered }) => !entered)
    const cpuSeconds = own.reduce((sum, one) => sum + one.cpuSeconds, 0)
    return [{ id, pids: own.map(({ pid }) => pid), cpuSeconds }]
  }

  /**
   * The containers that exist now. If the engine does not respond, its last response is used and the
   * processes are checked in /proc, so that a rollback never waits for it.
   */
  async #currentContainers(signal: AbortSignal): Promise<readonly [readonly Container[], Namespaces]> {
    const { recent } = this.#containerList
    if (recent) {
      const processes = processesByNamespace()
      const lives = ({ state, pid }: Container) => state !== "running" || processes.of(pid).length > 0
      if (recent.every(lives)) return [recent, processes]
    }
    const containers = await this.#containerList.list(signal)
    return [containers, processesByNamespace()]
  }

  configurationOf(id: string): Promise<ConfigurationPayload | undefined> {
    return this.#configurations.get(this.#name(id))
  }

  /** An instance that may hold users' files is removed in the background, so that a rollback never waits for it. */
  async forget(id: string): Promise<void> {
    const hadUsers = this.#requested.has(id) || this.#layers.hasStartedUp(id)
    if (!hadUsers || !(await this.#specs.read(id))?.isWatched) return this.#remove(id)
    await this.#layers.markLeaving(id)
    this.#layers.rescueThen(id, () => this.#remove(id))
  }

  removalsEnded(): Promise<unknown> {
    return this.#layers.removalsEnded()
  }

  async #remove(id: string): Promise<void> {
    const signal = AbortSignal.timeout(30_000)
    const container = await this.#parts.containers.find(this.#name(id), signal)
    if (container) await this.#containerList.change(() => this.#parts.containers.remove(container.id, signal))
    await this.#configurations.remove(this.#name(id))
    await this.#data.removeWritable(id)
    await this.#layers.forget(id)
    await this.#specs.forget(id)
    this.#warnings.delete(id)
    this.#streams.delete(id)
    this.#logs.leave(id)
    this.#requested.delete(id)
    this.#killed.delete(id)
    this.#tasks.delete(id)
    this.#inspected.delete(id)
    this.#seen.delete(id)
  }

  #describe(id: string, container: Container, processes: readonly Process[]): RunningInstance {
    const isAttached = this.#streams.has(id)
    if (!isAttached) this.#logs.follow(id, container.id)
    // An engine reports the exit of an attached container only after its output has been read.
    const running = container.state === "running" && (isAttached || !this.#died(id, container, processes))
    const descriptors = running ? this.#descriptors.countsOf(id) : undefined
    return {
      id,
      state: running ? "running" : "ended",
      address: container.address,
      startedAt: container.startedAt,
      exit: running ? undefined : exitOf(container, this.#requested.has(id)),
      // A single process shares nothing.
      memory: processes.length > 1 ? this.#memory.bytesOf(processes) : processes[0]?.resident,
      cpuSeconds: processes.length > 0 ? processes.reduce((sum, one) => sum + one.cpuSeconds, 0) : undefined,
      openFiles: descriptors?.openFiles,
      connections: descriptors?.connections,
      differences: running && !isAttached ? this.#differences(id, container, processes) : [],
      warnings: this.#warnings.get(id),
    }
  }

  /**
   * Whether a container died although its engine reports it as running: its process is gone from /proc. The
   * engine first gets a moment to report the exit itself.
   */
  #died(id: string, container: Container, processes: readonly Process[]): boolean {
    const { pid } = container
    if (pid === undefined) return false
    const now = this.#parts.clock.mono()
    if (processes.length > 0) this.#seen.set(id, { pid, at: now })
    const seen = this.#seen.get(id)
    return seen?.pid === pid && now - seen.at > (this.#tasks.has(id) ? engineNoticesTask : engineNotices)
  }

  /**
   * The differences at the last comparison, which runs in the background because engines are slow at it; one
   * at a time, so that an old result never replaces a newer one.
   */
  #differences(id: string, container: Container, processes: readonly Process[]): readonly Difference[] {
    const { clock } = this.#parts
    const known: LastComparison = this.#inspected.get(id) ?? { at: Number.NEGATIVE_INFINITY, found: [] }
    this.#inspected.set(id, known)
    if (!known.comparing && clock.mono() - known.at >= driftEvery) {
      known.comparing = this.#compare(id, container, processes, AbortSignal.timeout(longestComparison))
        .then(
          (found) => {
            known.found = found
          },
          () => undefined,
        )
        .finally(() => {
          known.at = clock.mono()
          known.comparing = undefined
        })
    }
    return known.found
  }

  async #compare(
    id: string,
    container: Container,
    processes: readonly Process[],
    signal: AbortSignal,
  ): Promise<readonly Difference[]> {
    const entered = processes.filter((process) => process.entered)
    // The image's own health check enters from outside too.
    const strangers = entered.slice(
      0,
      Math.max(0, entered.length - this.#healthCommands.countIn(container.name)),
    )
    const spec = await this.#specs.read(id)
    if (!spec) return [{ path: "its stored spec", what: "removed" }]
    this.#warnings.set(id, spec.warnings ?? [])
    if (spec.isWatched) this.#layers.watch(id)
    const reported = await this.#configurations.digest(spec.name)
    return [
      ...(reported === spec.configuration
        ? []
        : [
            {
              path: `${configMountPath}/${configurationFile}`,
              what: reported ? ("changed" as const) : ("removed" as const),
            },
          ]),
      ...strangers.map(({ name }) => ({ path: `process ${name}`, what: "added" as const })),
      ...(await this.#parts.containers.differences(container.id, spec, signal)),
    ]
  }

  #name(id: string): string {
    if (!/^[a-z0-9][a-z0-9-]{0,150}$/.test(id)) throw new Error(`${id} is not an instance id`)
    return `immunity-${this.#parts.key}-${id}`
  }

  #instanceOf(container: Container): string | undefined {
    const prefix = `immunity-${this.#parts.key}-`
    return container.name.startsWith(prefix) ? container.name.slice(prefix.length) : undefined
  }
}

const specOf = (
  name: string,
  spec: ComputeSpec,
  by: Fence,
  configuration: Digest | undefined,
  data: readonly DataVolume[] | undefined,
  plan: ImagePlan | undefined,
): ContainerSpec => ({
  name,
  image: spec.digest,
  command: plan?.command ?? wordsOf(spec.run.start),
  ...containerEnvironment(spec, metricsInside, configuration !== undefined, plan),
  port: plan?.port ?? portInside,
  metricsPort: metricsInside,
  memory: spec.run.memory ?? defaultMemory,
  cpus: spec.run.cpus ?? defaultCpus,
  configuration,
  data,
  ...(plan && { ordinary: plan.ordinary }),
  ...(spec.network && { network: spec.network }),
  ...(spec.session && { session: spec.session }),
  about: { app: by.app, region: spec.region, release: spec.release, instance: spec.id, epoch: by.epoch },
})

function exitOf(container: Container, requested: boolean): Exit {
  const { exitCode: code, memoryLimit } = container
  const limit = memoryLimit === undefined ? "" : `: its limit is ${Math.round(memoryLimit / 1024 ** 2)} MB`
  if (requested) return { code, signal: undefined, because: "stopped on request" }
  if (container.endedBy) return { ...lostTo[container.endedBy], code }
  if (container.outOfMemory) return { code, signal: "SIGKILL", because: `out of memory${limit}` }
  // Podman does not report the lack of memory, but nothing else ends a container of ours with this code.
  if (code === 137)
    return { code, signal: "SIGKILL", because: `killed by SIGKILL, most likely out of memory${limit}` }
  if (code === undefined)
    return {
      code,
      signal: undefined,
      because: "exited, although the container engine still reports it as running",
    }
  return { code, signal: undefined, because: `exited with code ${code}` }
}
