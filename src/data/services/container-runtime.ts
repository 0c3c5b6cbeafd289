import { existsSync } from "node:fs"
import { chmod, mkdir, readdir } from "node:fs/promises"
import { join } from "node:path"
import type { ServiceContainerSpec } from "../../providers/containers/service-body.ts"
import type { ServiceContainers } from "../../providers/containers/service-containers.ts"
import { EngineRefused } from "../../providers/containers/wire.ts"
import { engineOf } from "../engines/index.ts"
import { importFile, lockStorage } from "../engines/shell.ts"
import { containerOf, containersOf, networkOf, nobody } from "./containers.ts"
import { expectNewContainer, fillContainer, saveLayer } from "./layer.ts"
import type { Software } from "./records.ts"
import {
  findProgram,
  type Runtime,
  type StoredService,
  scriptFailure,
  settingsOf,
  stopGraceMs,
  withLowPriority,
} from "./runtime.ts"
import { volumeFolder } from "./volumes.ts"

const dataInside = "/storage"

/** Runs a service from an image. Any user inside may write to its folders; the folder above them is closed. */
export class ContainerRuntime implements Runtime {
  readonly #service: StoredService
  readonly #image: Extract<Software, { kind: "image" }>
  readonly #name: string
  #unpublishedAt: string | undefined

  constructor(service: StoredService, image: Extract<Software, { kind: "image" }>) {
    this.#service = service
    this.#image = image
    this.#name = containerOf(service)
  }

  async create(signal: AbortSignal): Promise<void> {
    const scripts = engineOf(this.#service.storage.definition)?.scripts
    if (!scripts) return
    const data = join(this.#service.folder, "data")
    await this.runAlone(`${scripts.initialize}\n${scripts.populate}\n: >created`, signal)
    if (!existsSync(join(data, "created")))
      throw new Error(
        `the container engine cannot access ${data}; services need an engine on the same machine as the agent`,
      )
  }

  async runAlone(code: string, signal: AbortSignal): Promise<void> {
    const data = join(this.#service.folder, "data")
    await chmod(data, 0o777)
    for (const name of await readdir(data))
      if (name.startsWith(importFile)) await chmod(join(data, name), 0o666)
    const result = await (await containersOf(this.#service)).run(this.#engineSpec(code), signal)
    if (result.code !== 0) throw scriptFailure(this.#service, result.output)
  }

  async isRunning(): Promise<boolean> {
    const found = await (await containersOf(this.#service)).poll(this.#name)
    this.#unpublishedAt = found?.unpublishedAt
    return found?.isRunning === true && found.revision === this.#service.storage.id
  }

  get unpublishedAt(): string | undefined {
    return this.#unpublishedAt
  }

  start(): Promise<void> {
    const { storage, record } = this.#service
    const scripts = engineOf(storage.definition)?.scripts
    return startContainer(this.#service, async (containers) => ({
      ...(scripts
        ? { ...this.#engineSpec(`${lockStorage}\n${scripts.serve}`), stopSignal: scripts.stopSignal }
        : await this.#imageSpec()),
      network: networkOf(this.#service),
      published: (await this.#isPublished(containers))
        ? { inside: storage.definition.port, outside: record.port }
        : undefined,
    }))
  }

  /**
   * Some engines open a published port to other machines. There, the agent forwards the port instead, unless it is
   * needed while the agent is down: by processes, or by a backup of PostgreSQL.
   */
  async #isPublished(containers: ServiceContainers): Promise<boolean> {
    const { record, storage, runsContainers } = this.#service
    const isUsedByContainers = record.spec.prefersImage || runsContainers === true
    if (!isUsedByContainers || storage.definition.engine === "postgresql") return true
    return (await containers.loopbackPorts()).reach === "server"
  }

  async stop(): Promise<void> {
    await (await containersOf(this.#service)).stop(this.#name, stopGraceMs)
  }

  async *run(code: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const containers = await containersOf(this.#service)
    const result = yield* containers.exec(this.#name, withLowPriority(this.#shell(code)), signal)
    if (result.code !== 0) throw scriptFailure(this.#service, result.output)
  }

  async attach(code: string): Promise<number> {
    return (await containersOf(this.#service)).attach(this.#name, this.#shell(code))
  }

  #shell(code: string): readonly string[] {
    const programs = `PROGRAMS=$(${findProgram(this.#service.storage.definition)}); PROGRAMS=\${PROGRAMS%/*}; PATH=$PROGRAMS:$PATH`
    return ["sh", "-c", `set -e; umask 077; cd ${dataInside}; ${programs}\n${code}`, "service"]
  }

  #engineSpec(code: string): ServiceContainerSpec {
    const { folder, record, storage } = this.#service
    const { env, args } = settingsOf(this.#service)
    const own = {
      PASSWORD: record.password,
      BIND: "0.0.0.0",
      PORT: String(storage.definition.port),
      SOCKETS: "/tmp",
      HOME: dataInside,
    }
    return {
      image: this.#image.id,
      entrypoint: this.#shell(code),
      args,
      user: nobody,
      env: { ...env, ...own },
      mounts: [{ source: join(folder, "data"), at: dataInside, writable: true }],
    }
  }

  async #imageSpec(): Promise<ServiceContainerSpec> {
    const mounts = this.#image.volumes.map((at) => ({
      source: volumeFolder(this.#service, at),
      at,
      writable: true,
    }))
    for (const { source } of mounts) if (await mkdir(source, { recursive: true })) await chmod(source, 0o777)
    return { image: this.#image.id, ...settingsOf(this.#service), mounts }
  }
}

/** An image without an engine keeps its container, because it may have written outside of its volumes. */
export async function startContainer(
  service: StoredService,
  specOf: (containers: ServiceContainers) => Promise<ServiceContainerSpec>,
): Promise<void> {
  const [containers, name] = [await containersOf(service), containerOf(service)]
  const { id, definition } = service.storage
  if (definition.engine || (await containers.find(name))?.revision !== id) {
    await containers.remove(name, stopGraceMs)
    if (!definition.engine) await expectNewContainer(service)
    await containers.create(name, id, await specOf(containers))
  } else await containers.network(networkOf(service).name)
  await fillContainer(service)
  await containers.start(name).catch(async (error: unknown) => {
    // Docker can never start a container whose network was pruned, so the next attempt needs a new one.
    if (error instanceof EngineRefused && error.status === 404) {
      await saveLayer(service, AbortSignal.timeout(3_600_000))
      await containers.remove(name, 0)
    }
    throw error
  })
}

/** Only that of a database, which each start replaces anyway. Any other may hold the only copy of files outside its volumes. */
export async function removeStoppedContainer(service: StoredService): Promise<void> {
  const { software, definition } = service.storage
  if (software.kind !== "image" || !definition.engine) return
  const [containers, network] = [await containersOf(service), networkOf(service).name]
  await containers.remove(containerOf(service), 0)
  // The engine would also remove the network of a stopped container, which could then never start again.
  if (!(await containers.hasContainersIn(network))) await containers.removeNetwork(network)
}
