import type { Digest } from "../../core/model/ids.ts"
import {
  fillIn,
  type ServiceDefinition,
  type ServicePolicy,
  serviceEngines,
} from "../../core/model/services.ts"
import type { EngineName } from "../../data/engines/index.ts"
import { serviceAddress } from "../../data/engines/index.ts"
import type { AppliedContainer } from "../../data/services/compose/settings.ts"
import type { Software } from "../../data/services/records.ts"
import { buildHost, serviceHost } from "./stand-ins.ts"

type Variables = Readonly<Record<string, string>>

/** Without `software`, it is chosen as for a new region. */
export type DeclaredService = ServicePolicy & {
  readonly software?: Software | undefined
  /** Absent: it starts empty. */
  readonly stored?: StoredData | undefined
  /**
   * For a service of a Compose file: its settings in a region, and the folder with its mounted files. PostgreSQL then
   * runs no init scripts, because it has stored data or gets a copy.
   */
  readonly applied?: { readonly container: AppliedContainer; readonly files: string } | undefined
  /** Otherwise, the release that has its files and its image. `artifactsIn`: an agent's folder, or one like it. */
  readonly release?:
    | { readonly digest: Digest; readonly artifactsIn: string; readonly env: Variables }
    | undefined
}

/** The `data` folder of a service's storage, moved into the throwaway folder, with the login and port that it knows. */
export type StoredData = { readonly data: string; readonly password: string; readonly port: number }

/** A declared service with its addresses in an environment. */
export type PlacedService = DeclaredService & {
  readonly folder: string
  /** The gateway's port for it. As on a server, a process does not find it at its usual one. */
  readonly port: number
  /** The port of an engine behind the gateway. */
  readonly ownPort: number
  /** The address of its name in a container, where its usual port leads to it too. */
  readonly host: string
}

/** Both releases of an exploration get the same one. Some images insist on a long key. */
export const standInPassword = "throwaway".padEnd(48, "0")

/** The dot keeps it apart from the folder of an undeclared server. */
export const folderOf = (name: string): string => `service.${name}`

export const familyOf = ({ definition: { engine } }: ServicePolicy): EngineName | undefined =>
  engine && serviceEngines[engine].family

/** Instances get ports from 20000. */
export const placed = (services: readonly DeclaredService[]): readonly PlacedService[] =>
  services.map((service, at) => ({
    ...service,
    folder: folderOf(service.name),
    port: 19_701 + at,
    ownPort: service.stored?.port ?? 19_801 + at,
    host: `127.77.1.${at + 1}`,
  }))

export const passwordOf = ({ stored }: DeclaredService): string => stored?.password ?? standInPassword

export function variablesAt(service: DeclaredService, host: string, port: number): Variables {
  const { definition, variables } = service
  const address = serviceAddress(definition, { host, port, password: passwordOf(service) })
  return Object.fromEntries(Object.entries(variables).map(([name, text]) => [name, fillIn(text, address)]))
}

/** The variables of services, which lead to the running ones of the same names. */
export const variablesIn = (
  running: readonly PlacedService[],
  services: readonly ServicePolicy[],
  isImage: boolean,
): Variables =>
  Object.fromEntries(
    services.flatMap((service) => {
      const own = running.find(({ name }) => name === service.name)
      return own
        ? Object.entries(
            variablesAt({ ...service, stored: own.stored }, isImage ? own.name : serviceHost, own.port),
          )
        : []
    }),
  )

/** The variables for something that has the network, which lead nowhere. */
export const unreachableVariables = (services: readonly ServicePolicy[] = []): Variables =>
  Object.fromEntries(
    services.flatMap((one) => Object.entries(variablesAt(one, buildHost, one.definition.port))),
  )

/** The declared variables and arguments of the server itself. */
export function serverSettings(service: DeclaredService): Pick<ServiceDefinition, "env" | "args"> {
  const { name, definition } = service
  const address = serviceAddress(definition, {
    host: name,
    port: definition.port,
    password: passwordOf(service),
  })
  return {
    env: variablesAt({ ...service, variables: definition.env }, name, definition.port),
    args: definition.args.map((text) => fillIn(text, address)),
  }
}
