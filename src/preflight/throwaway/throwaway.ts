import { generateKeyPairSync } from "node:crypto"
import { existsSync, readFileSync, realpathSync } from "node:fs"
import { chmod, mkdir, writeFile } from "node:fs/promises"
import { basename, extname, join } from "node:path"
import { setTimeout } from "node:timers/promises"
import { artifactFolder } from "../../agent/artifacts.ts"
import { issueCertificate } from "../../agent/trust/certificate.ts"
import { containerProviders } from "../../installation/container-providers.ts"
import { engineFile, keyIn, toolPath } from "../../installation/folders.ts"
import { localProviders } from "../../installation/local-providers.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Compute } from "../../ports/compute.ts"
import type { ContainerSpec } from "../../ports/containers.ts"
import { Sidecars } from "../../providers/containers/index.ts"
import { withOwnNode } from "../../providers/containers/own-node.ts"
import { type ServiceName, serviceNames, services } from "../../services/engines.ts"
import { pathOf } from "../../services/programs.ts"
import { Entrances } from "./entrances.ts"
import { connectionsFile, type GatewaySettings, settingsFile, sharedInside } from "./gateway.ts"
import { findNamespaces, isolated } from "./namespaces.ts"
import { layersOf, programFolders } from "./program-folders.ts"
import { removeEnvironment } from "./removal.ts"
import { awaitService, prepareService, queryService, type ServiceRequest } from "./service-script.ts"
import { serviceHost } from "./stand-ins.ts"
import { Supervisor } from "./supervisor.ts"

export type ThrowawayOptions = {
  /** From `throwawayFolder`, with the artifacts to run. It has one environment at a time. */
  readonly dir: string
  readonly services: readonly ServiceRequest[]
  /** Whether the releases are images. */
  readonly isImage: boolean
  /** The socket of a container engine, for images and for services whose program is not installed. */
  readonly engine: string | undefined
  /** Folders with real data that may lie among the machine's programs, such as a project in /opt. */
  readonly hidden?: readonly string[] | undefined
  /** Further folders that are visible read-only, even inside a hidden one. */
  readonly readable?: readonly string[] | undefined
}

/** `isAtStandIn`: the application used the address of `connectionStandIn`, instead of one of its own. */
export type Connection = { readonly service: ServiceName; readonly isAtStandIn: boolean }

/** Disposing of it removes its instances, services and data. */
export type Throwaway = AsyncDisposable & {
  /** Starts instances and tasks inside, with empty data folders. Their addresses are reachable from this machine. */
  readonly compute: Compute
  /** The attempts so far, also those to services that were not requested. */
  readonly connections: () => readonly Connection[]
  /** Runs SQL in a requested service, and returns the rows as text; undefined if there are no services. */
  readonly query: (service: ServiceName, sql: string) => Promise<string | undefined>
}

/** The environment was not started. The message says what to install. */
export class ThrowawayUnavailable extends Error {}

const gatewayTimeoutMs = 60_000
/** Like a published port, this address does not reach a container's server that listens only on 127.0.0.1. */
const containerAddress = "127.77.0.2"

/** Starts an environment in which nothing can reach the network, this machine's sockets or its data. */
export async function openThrowaway(options: ThrowawayOptions): Promise<Throwaway> {
  await using opening = new AsyncDisposableStack()
  opening.defer(() => removeEnvironment(options.dir))
  const shared = await createSharedFolder(options)
  const environment = new Environment(options, shared, opening)
  for (const request of options.services) await environment.startService(request)
  const compute = await (options.isImage ? environment.forContainers() : environment.forProcesses())
  for (const { name } of options.services) await awaitService(shared, name)
  const opened = opening.move()
  return {
    compute,
    connections: () => connectionsIn(shared),
    query: (service, sql) => queryService(shared, service, sql),
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  }
}

/** Like `openThrowaway`, but with neither isolation nor services, for a user who has asked for that. */
export function openUnisolated({ dir, isImage, engine }: ThrowawayOptions): Throwaway {
  const opened = new AsyncDisposableStack()
  opened.defer(() => removeEnvironment(dir))
  const { compute } = isImage
    ? localProviders({ dir, path: toolPath(), socket: engine })
    : opened.use(new Supervisor(dir, []))
  return {
    compute,
    connections: () => [],
    query: async () => undefined,
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  }
}

const sharedFolder = (dir: string): string => join(dir, "environment", "shared")

/** The folder with the socket of a disposable server. */
export const serviceFolder = (dir: string, service: ServiceName): string => join(sharedFolder(dir), service)

/** Every user inside may write to it. Outside, only its owner can enter the folder above. */
async function createSharedFolder({ dir, isImage, services: requests }: ThrowawayOptions): Promise<string> {
  const shared = sharedFolder(dir)
  await mkdir(shared, { recursive: true, mode: 0o700 })
  await chmod(shared, 0o777)
  const settings: GatewaySettings = {
    routes: serviceNames.map((service) => {
      const { port, usualSockets = [], socket, tlsRequest } = services[service]
      const path = `${sharedInside}/${service}/${socket}`
      return { service, port, usualSockets: isImage ? [] : usualSockets, socket: path, tlsRequest }
    }),
    tls: requests.some(({ name }) => services[name].tlsRequest) ? await selfSigned() : undefined,
  }
  await writeFile(join(shared, settingsFile), JSON.stringify(settings))
  await writeFile(join(shared, connectionsFile), "")
  return shared
}

export async function selfSigned(): Promise<NonNullable<GatewaySettings["tls"]>> {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" })
  const [subject, now] = ["localhost", Date.now()]
  const issuer = { name: subject, publicKey, privateKey }
  const validity = { notBefore: now - 60_000, notAfter: now + 86_400_000 }
  return {
    cert: await issueCertificate({ subject, publicKey, issuer, names: [subject], ...validity }),
    key: String(privateKey.export({ type: "pkcs8", format: "pem" })),
  }
}

function connectionsIn(shared: string): readonly Connection[] {
  const lines = new Set(readFileSync(join(shared, connectionsFile), "utf8").split("\n"))
  return [...lines].flatMap((line) =>
    serviceNames
      .filter((service) => line.startsWith(`${service} `))
      .map((service) => ({ service, isAtStandIn: line === `${service} ${serviceHost}` })),
  )
}

class Environment {
  readonly #options: ThrowawayOptions
  readonly #shared: string
  readonly #cleanup: AsyncDisposableStack
  readonly #namespaces = findNamespaces()
  #supervisor: Supervisor | undefined

  constructor(options: ThrowawayOptions, shared: string, cleanup: AsyncDisposableStack) {
    this.#options = options
    this.#shared = shared
    this.#cleanup = cleanup
    if (process.platform !== "linux") throw new ThrowawayUnavailable("isolation needs Linux")
  }

  async startService(request: ServiceRequest): Promise<void> {
    const script = await prepareService(this.#shared, request)
    const { title, package: name, image, programs } = services[request.name]
    const PATH = pathOf(request.name)
    const namespaces = this.#namespaces
    if (PATH !== undefined && "asNobody" in namespaces) {
      const env = { PATH, TMPDIR: `${sharedInside}/${request.name}` }
      return (await this.#supervised()).call("runService", [...namespaces.asNobody, "sh", "-c", script], env)
    }
    const missing =
      PATH !== undefined && "missing" in namespaces
        ? namespaces.missing
        : `it needs ${title}, but ${programs[0]} is not installed; install the package ${name}`
    const { engine } = this.#options
    if (engine === undefined)
      throw new ThrowawayUnavailable(PATH === undefined ? `${missing}, or Docker or Podman` : missing)
    const sidecars = await this.#sidecars(engine)
    await sidecars
      .start({ image, user: "65534:65534", command: ["sh", "-c", script], mounts: [this.#sharedMount] })
      .catch((error: unknown) => {
        throw new ThrowawayUnavailable(`${missing}. Its image ${image} did not start: ${errorText(error)}`)
      })
  }

  async forProcesses(): Promise<Compute> {
    const supervisor = await this.#supervised()
    await supervisor.call("runGateway", "processes")
    return this.#withEntrances(supervisor.compute, (_, address) => [
      "processes",
      Number(address?.split(":")[1]),
    ])
  }

  /** Each container shares the network of its own gateway, which has only loopback. */
  async forContainers(): Promise<Compute> {
    const { dir, engine: socket } = this.#options
    if (socket === undefined) throw new ThrowawayUnavailable("an image needs Docker or Podman")
    const sidecars = await this.#sidecars(socket)
    const gateways = new Map<string, readonly [entrance: string, port: number]>()
    const source = join(import.meta.dirname, `gateway${extname(import.meta.filename)}`)
    const at = `/.gateway.m${basename(source).endsWith(".ts") ? "ts" : "js"}`
    const networkOf = async ({ image, port, about }: ContainerSpec): Promise<string> => {
      const entrance = `container-${gateways.size}`
      gateways.set(about.instance, [entrance, port])
      const { command, mounts } = withOwnNode(
        `import("${at}").then(({ runGateway }) => runGateway("${entrance}", "${containerAddress}"))`,
      )
      const id = await sidecars.start({
        image,
        command,
        mounts: [...mounts, { source, at, writable: false }, this.#sharedMount],
        ownAddress: containerAddress,
      })
      for (const deadline = performance.now() + gatewayTimeoutMs; ; await setTimeout(50)) {
        if (existsSync(join(this.#shared, entrance))) return id
        if (performance.now() > deadline)
          throw new ThrowawayUnavailable(
            "isolation needs a container engine that shares this machine's files",
          )
      }
    }
    const artifacts = artifactFolder(join(dir, "artifacts"))
    const { compute } = await containerProviders({ dir, artifacts, path: toolPath(), socket, networkOf })
    return this.#withEntrances(compute, (id) => gateways.get(id))
  }

  #withEntrances(
    compute: Compute,
    placeOf: (id: string, address: string | undefined) => readonly [string, number] | undefined,
  ): Compute {
    const entrances = this.#cleanup.use(new Entrances(this.#shared))
    return {
      start: (spec, by, signal) => compute.start(spec, by, signal),
      stop: (id, grace, signal) => compute.stop(id, grace, signal),
      forget: (id) => compute.forget(id),
      healthCommand: async (id) => compute.healthCommand?.(id),
      listeners: async (id) => compute.listeners?.(id),
      list: async (signal) =>
        Promise.all(
          (await compute.list(signal)).map(async (instance) => {
            const place = placeOf(instance.id, instance.address)
            return { ...instance, address: place && (await entrances.addressOf(...place)) }
          }),
        ),
    }
  }

  async #supervised(): Promise<Supervisor> {
    if (this.#supervisor) return this.#supervisor
    const namespaces = this.#namespaces
    if ("missing" in namespaces) throw new ThrowawayUnavailable(namespaces.missing)
    const { dir, hidden = [], readable = [] } = this.#options
    const root = join(dir, "environment", "root")
    await mkdir(root)
    const layers = layersOf(
      [...programFolders(), ...readable],
      hidden.filter(existsSync).map((folder) => realpathSync(folder)),
    )
    const prefix = isolated(namespaces, { ...layers, root, writable: dir, shared: this.#shared })
    this.#supervisor = this.#cleanup.use(new Supervisor(dir, prefix))
    return this.#supervisor
  }

  async #sidecars(engine: string): Promise<Sidecars> {
    const { dir } = this.#options
    // The cleaner finds the containers by these two files.
    await writeFile(join(dir, engineFile), engine)
    return new Sidecars(engine, keyIn(dir))
  }

  get #sharedMount() {
    return { source: this.#shared, at: sharedInside, writable: true }
  }
}
