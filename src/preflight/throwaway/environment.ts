// Starts the servers and the networks of one throwaway environment, as processes or as containers.

import { execFile } from "node:child_process"
import { randomUUID } from "node:crypto"
import { existsSync, lstatSync, realpathSync } from "node:fs"
import { chmod, mkdir, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { promisify } from "node:util"
import { artifactFolder } from "../../agent/artifacts/artifacts.ts"
import { describeService, type ServicePolicy } from "../../core/model/services.ts"
import { engines } from "../../data/engines/index.ts"
import { nobody } from "../../data/services/containers.ts"
import { pathOf, pathWith } from "../../data/services/programs.ts"
import type { Software } from "../../data/services/records.ts"
import { findSoftware } from "../../data/services/software.ts"
import { volumeName } from "../../data/services/volumes.ts"
import { containerProviders } from "../../installation/container-providers.ts"
import { engineFile, toolPath } from "../../installation/folders.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Compute, Listener } from "../../ports/compute.ts"
import type { ContainerSpec } from "../../ports/containers.ts"
import type { JobPriority } from "../../ports/sandbox.ts"
import type { BindMount, SharedNetwork } from "../../providers/containers/allowlist.ts"
import { startComposeService } from "./compose-service.ts"
import { standInsFor } from "./compose-stand-ins.ts"
import { type DeclaredService, type PlacedService, serverSettings } from "./declared-services.ts"
import { Entrances } from "./entrances.ts"
import { declaredSocket, sharedInside } from "./gateway.ts"
import { GroupIsolation } from "./groups.ts"
import { findNamespaces, isolated, type Namespaces } from "./namespaces.ts"
import { layersOf, programFolders } from "./program-folders.ts"
import { routesTo } from "./routes.ts"
import {
  declaredScript,
  prepareService,
  type Script,
  type Server,
  type ServiceRequest,
} from "./service-script.ts"
import { type ModuleCall, type Place, sidecarsOf, startModule } from "./sidecars.ts"
import { Supervisor } from "./supervisor.ts"
import { ThrowawayUnavailable } from "./unavailable.ts"

export type ThrowawayOptions = {
  /** From `throwawayFolder`, with the artifacts to run. It has one environment at a time. */
  readonly dir: string
  readonly declared?: readonly DeclaredService[] | undefined
  /** The servers that stand in for external ones. */
  readonly services: readonly ServiceRequest[]
  /** Whether the releases are images. */
  readonly isImage: boolean
  /** The socket of a container engine, for images and for services whose program is not installed. */
  readonly engine: string | undefined
  /** Folders with real data that may lie among the machine's programs, such as a project in /opt. */
  readonly hidden?: readonly string[] | undefined
  /** Further folders that are visible read-only, even inside a hidden one. */
  readonly readable?: readonly string[] | undefined
  /** Groups get stand-ins for their missing values. Otherwise those are empty, as in a region. */
  readonly lacksConfiguration?: true | undefined
  /** Groups can reach the network, and this machine. */
  readonly hasNetwork?: boolean | undefined
  /** Of everything that runs in it; absent: normal. */
  readonly priority?: JobPriority | undefined
  /** Ends the download of an image. */
  readonly signal?: AbortSignal | undefined
}

const pullTimeoutMs = 600_000
/** Like a published port, this address does not reach a container's server that listens only on 127.0.0.1. */
const containerAddress = "127.77.0.2"

export class Environment {
  readonly #options: ThrowawayOptions
  readonly #shared: string
  readonly #cleanup: AsyncDisposableStack
  readonly #namespaces = findNamespaces()
  readonly #entrances: Entrances
  /** The sockets of the gateways behind which instances run. */
  readonly #gateways: string[] = []
  #supervisor: Supervisor | undefined
  #isolation: GroupIsolation | undefined

  constructor(options: ThrowawayOptions, shared: string, cleanup: AsyncDisposableStack) {
    this.#options = options
    this.#shared = shared
    this.#cleanup = cleanup
    this.#entrances = cleanup.use(new Entrances(shared))
    if (process.platform !== "linux") throw new ThrowawayUnavailable("isolation needs Linux")
  }

  async startDeclared(service: PlacedService): Promise<Server> {
    const { name, definition, stored } = service
    const server = {
      folder: await this.#createFolder(service.folder),
      title: `service ${name} (${describeService(definition)})`,
    }
    const startNetwork = (image: string, names: readonly string[]): Promise<SharedNetwork> =>
      this.#startNetwork(
        image,
        names.map((one) => ({ name: one, host: containerAddress })),
        {
          call: ["runBridge", `${sharedInside}/${service.folder}`, containerAddress, definition.port],
          creates: join(server.folder, declaredSocket),
        },
      )
    if (definition.compose) {
      const { signal = AbortSignal.timeout(6 * pullTimeoutMs) } = this.#options
      const standIn = standInsFor(this.#options.declared ?? [])
      return startComposeService(service, server, { ...this.#place, signal, startNetwork, standIn })
    }
    const software = service.software ?? (await this.#findSoftware(service))
    if (definition.engine) {
      if (software.kind === "image") {
        const mounts = stored ? [{ source: stored.data, at: "/storage", writable: true }] : []
        await this.#runInImage(declaredScript(service, definition.engine, mounts[0]?.at), software.id, mounts)
        return server
      }
      if (stored && process.getuid?.() === 0) await promisify(execFile)("chown", ["-hR", nobody, stored.data])
      await this.#runHere(
        declaredScript(service, definition.engine, stored?.data),
        pathWith(software.path),
        service.folder,
      )
      return server
    }
    if (software.kind !== "image") throw new Error(`the service ${name} has neither an engine nor an image`)
    const { id: image, volumes } = software
    const network = await startNetwork(image, [name])
    const sidecars = await sidecarsOf(this.#place)
    const mounts = volumes
      .flatMap((at) =>
        stored ? { source: join(stored.data, volumeName(software, at)), at, writable: true } : [],
      )
      .filter(({ source }) => lstatSync(source, { throwIfNoEntry: false })?.isDirectory())
    const empty = volumes.filter((volume) => !mounts.some(({ at }) => at === volume))
    const id = await sidecars.startImage({
      image,
      volumes: empty,
      mounts,
      network,
      ...serverSettings(service),
    })
    return { ...server, lastOutput: () => sidecars.lastOutput(id) }
  }

  #findSoftware({ definition }: ServicePolicy): Promise<Software> {
    const { dir, engine, isImage, signal = AbortSignal.timeout(pullTimeoutMs) } = this.#options
    const kinds = isImage ? (["image", "program"] as const) : (["program", "image"] as const)
    return findSoftware({ agentDir: dir, engine: async () => engine }, definition, {
      kinds,
      signal,
      isDisposable: true,
    }).catch((error: unknown) => Promise.reject(new ThrowawayUnavailable(errorText(error))))
  }

  async startStandIn(request: ServiceRequest): Promise<Server> {
    const { title, package: name, image, programs } = engines[request.name]
    const server = { folder: await this.#createFolder(request.name), title }
    const script = await prepareService(server.folder, request)
    const PATH = pathOf(request.name)
    const namespaces = this.#namespaces
    if (PATH !== undefined && "asNobody" in namespaces) {
      await this.#runHere(script, PATH, request.name)
      return server
    }
    const missing =
      PATH !== undefined && "missing" in namespaces
        ? namespaces.missing
        : `it needs ${title}, but ${programs[0]} is not installed; install the package ${name}`
    const { engine } = this.#options
    if (engine === undefined)
      throw new ThrowawayUnavailable(PATH === undefined ? `${missing}, or Docker or Podman` : missing)
    await this.#runInImage(script, image).catch((error: unknown) => {
      throw new ThrowawayUnavailable(`${missing}. Its image ${image} did not start: ${errorText(error)}`)
    })
    return server
  }

  async #createFolder(name: string): Promise<string> {
    const folder = join(this.#shared, name)
    await mkdir(folder)
    await chmod(folder, 0o777)
    return folder
  }

  async #runHere({ command, env }: Script, PATH: string, folder: string): Promise<void> {
    const argv = [...this.#requireNamespaces().asNobody, ...command]
    await (await this.#supervised()).call("runService", argv, {
      ...env,
      PATH,
      TMPDIR: `${sharedInside}/${folder}`,
    })
  }

  async #runInImage(script: Script, image: string, mounts: readonly BindMount[] = []): Promise<void> {
    await (await sidecarsOf(this.#place)).start({
      ...script,
      image,
      user: nobody,
      mounts: [this.#sharedMount, ...mounts],
    })
  }

  async forProcesses(): Promise<Compute> {
    const supervisor = await this.#supervised()
    await supervisor.call("runGateway", "processes")
    this.#gateways.push("processes")
    return this.#withEntrances(supervisor.compute, (_, address) => [
      "processes",
      Number(address?.split(":")[1]),
    ])
  }

  /** Each container shares the network of its own gateway, which has only loopback. */
  async forContainers(declared: readonly PlacedService[]): Promise<Compute> {
    const { dir, engine: socket } = this.#place
    const gateways = new Map<string, readonly [entrance: string, port: number]>()
    const networkOf = async ({ image, port, about }: ContainerSpec): Promise<SharedNetwork> => {
      const entrance = `container-${gateways.size}`
      gateways.set(about.instance, [entrance, port])
      const network = await this.#startNetwork(image, declared, {
        call: ["runGateway", entrance, containerAddress, port],
        creates: join(this.#shared, entrance),
      })
      this.#gateways.push(entrance)
      return network
    }
    const artifacts = artifactFolder(join(dir, "artifacts"))
    // The cleaner must know the engine before a group has anything in it.
    await writeFile(join(dir, engineFile), socket)
    const isolation = new GroupIsolation(
      { ...this.#place, shared: this.#shared, hasNetwork: this.#options.hasNetwork },
      declared,
      this.#options.services.length > 0,
      this.#options.lacksConfiguration ? standInsFor(declared) : undefined,
    )
    this.#isolation = isolation
    const { compute } = await containerProviders({
      dir,
      artifacts,
      path: toolPath(),
      socket,
      networkOf,
      isolation,
      priority: this.#options.priority,
    })
    const routes = routesTo(declared, true)
    return {
      ...this.#withEntrances(
        compute,
        (id, address) => gateways.get(id) ?? (address ? isolation.entrances.get(id) : undefined),
      ),
      // A user other than root cannot tell the gateway's sockets from the container's.
      async listeners(id) {
        const sockets = await compute.listeners?.(id)
        const isOwn = ({ port }: Listener) => port === sockets?.port || !routes.some(({ at }) => at === port)
        return sockets && { ...sockets, listeners: sockets.listeners.filter(isOwn) }
      },
    }
  }

  async missedConnections(): Promise<number> {
    const counts = await Promise.all(this.#gateways.map((one) => this.#entrances.missedConnections(one)))
    return counts.reduce((sum, count) => sum + count, (await this.#isolation?.missedConnections()) ?? 0)
  }

  /** Starts a container with only loopback, in which a function of the gateway runs. */
  async #startNetwork(
    image: string,
    names: readonly Pick<PlacedService, "name" | "host">[],
    call: Omit<ModuleCall, "module">,
  ): Promise<SharedNetwork> {
    const source = join(this.#options.dir, "environment", `hosts-${randomUUID()}`)
    const lines = names.map(({ name, host }) => `${host} ${name}\n`)
    await writeFile(
      source,
      `127.0.0.1 localhost\n::1 localhost\n${lines.join("")}${containerAddress} throwaway\n`,
    )
    await chmod(source, 0o644)
    const module = join(import.meta.dirname, "gateway")
    const id = await startModule(this.#place, { image, mounts: [this.#sharedMount] }, { ...call, module })
    return { id, hosts: { source, at: "/etc/hosts", writable: false } }
  }

  #withEntrances(
    compute: Compute,
    placeOf: (id: string, address: string | undefined) => readonly [string, number] | undefined,
  ): Compute {
    return {
      start: (spec, by, signal) => compute.start(spec, by, signal),
      stop: (id, grace, signal) => compute.stop(id, grace, signal),
      forget: (id) => compute.forget(id),
      healthCommand: async (id) => compute.healthCommand?.(id),
      listeners: async (id) => compute.listeners?.(id),
      containerAtFault: (id) => compute.containerAtFault?.(id),
      startedUp: (id) => compute.startedUp?.(id),
      layer: async (id) => compute.layer?.(id),
      list: async (signal) =>
        Promise.all(
          (await compute.list(signal)).map(async (instance) => {
            const place = placeOf(instance.id, instance.address)
            return { ...instance, address: place && (await this.#entrances.addressOf(...place)) }
          }),
        ),
    }
  }

  async #supervised(): Promise<Supervisor> {
    if (this.#supervisor) return this.#supervisor
    const namespaces = this.#requireNamespaces()
    const { dir, hidden = [], readable = [] } = this.#options
    const root = join(dir, "environment", "root")
    await mkdir(root)
    const layers = layersOf(
      [...programFolders(), ...readable],
      hidden.filter(existsSync).map((folder) => realpathSync(folder)),
    )
    const prefix = isolated(namespaces, { ...layers, root, writable: dir, shared: this.#shared })
    this.#supervisor = this.#cleanup.use(new Supervisor(dir, prefix, this.#options.priority))
    return this.#supervisor
  }

  #requireNamespaces(): Namespaces {
    if ("missing" in this.#namespaces) throw new ThrowawayUnavailable(this.#namespaces.missing)
    return this.#namespaces
  }

  get #place(): Place {
    const { dir, engine, priority } = this.#options
    if (engine === undefined) throw new ThrowawayUnavailable("an image needs Docker or Podman")
    return { dir, engine, priority }
  }

  get #sharedMount() {
    return { source: this.#shared, at: sharedInside, writable: true }
  }
}
