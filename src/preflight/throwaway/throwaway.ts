import { chmod, mkdir, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { selfSigned } from "../../agent/trust/certificate.ts"
import type { ServicePolicy } from "../../core/model/services.ts"
import { type EngineName, engines } from "../../data/engines/index.ts"
import { toolPath } from "../../installation/folders.ts"
import { localProviders } from "../../installation/local-providers.ts"
import type { Compute } from "../../ports/compute.ts"
import { familyOf, placed, unreachableVariables, variablesIn } from "./declared-services.ts"
import { Environment, type ThrowawayOptions } from "./environment.ts"
import { connectionsFile, type GatewaySettings, settingsFile } from "./gateway.ts"
import { removeEnvironment } from "./removal.ts"
import { type Connection, connectionsIn, routesTo, wasCalled } from "./routes.ts"
import { awaitService, queryService, type Server } from "./service-script.ts"
import { Supervisor } from "./supervisor.ts"

/** Disposing of it removes its instances, services and data. */
export type Throwaway = AsyncDisposable & {
  /** Starts instances and tasks inside, with empty data folders. Their addresses are reachable from this machine. */
  readonly compute: Compute
  /** The variables that lead to the declared services of the same names. */
  readonly variablesOf: (services: readonly ServicePolicy[] | undefined) => Readonly<Record<string, string>>
  /** The declared services that have been called so far. */
  readonly called: () => readonly ServicePolicy[]
  /** The other attempts, at the usual addresses of engines, also those to servers that were not requested. */
  readonly connections: () => readonly Connection[]
  /** How often something inside has tried to reach the network, or a server that does not run here. */
  readonly missedConnections: () => Promise<number>
  /** Runs SQL in the first server of an engine, and returns the rows as text; undefined if there is none. */
  readonly query: (service: EngineName, sql: string) => Promise<string | undefined>
}

/** Starts an environment in which nothing can reach the network, this machine's sockets or its data. */
export async function openThrowaway(options: ThrowawayOptions): Promise<Throwaway> {
  await using opening = new AsyncDisposableStack()
  opening.defer(() => removeEnvironment(options.dir))
  const shared = await createSharedFolder(options)
  const environment = new Environment(options, shared, opening)
  const declared = placed(options.declared ?? [])
  const servers: (readonly [EngineName | undefined, Server])[] = []
  for (const service of declared) servers.push([familyOf(service), await environment.startDeclared(service)])
  for (const request of options.services)
    servers.push([request.name, await environment.startStandIn(request)])
  const compute = await (options.isImage ? environment.forContainers(declared) : environment.forProcesses())
  for (const [, server] of servers) await awaitService(server)
  const opened = opening.move()
  return {
    compute,
    variablesOf: (wanted = []) => variablesIn(declared, wanted, options.isImage),
    called: () => declared.filter((service) => wasCalled(shared, service)),
    connections: () => connectionsIn(shared),
    missedConnections: () => environment.missedConnections(),
    async query(service, sql) {
      const [, server] = servers.find(([family]) => family === service) ?? []
      return server && queryService(server, sql)
    },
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
    variablesOf: unreachableVariables,
    called: () => [],
    connections: () => [],
    missedConnections: async () => 0,
    query: async () => undefined,
    [Symbol.asyncDispose]: () => opened.disposeAsync(),
  }
}

const sharedFolder = (dir: string): string => join(dir, "environment", "shared")

/** The folder with the socket of a disposable server. */
export const serviceFolder = (dir: string, folder: string): string => join(sharedFolder(dir), folder)

/** Every user inside may write to it. Outside, only its owner can enter the folder above. */
async function createSharedFolder({
  dir,
  isImage,
  declared = [],
  services: requests,
}: ThrowawayOptions): Promise<string> {
  const shared = sharedFolder(dir)
  await mkdir(shared, { recursive: true, mode: 0o700 })
  await chmod(shared, 0o777)
  const settings: GatewaySettings = {
    routes: routesTo(placed(declared), isImage),
    tls: requests.some(({ name }) => engines[name].tlsRequest) ? await selfSigned() : undefined,
  }
  await writeFile(join(shared, settingsFile), JSON.stringify(settings))
  await writeFile(join(shared, connectionsFile), "")
  return shared
}
