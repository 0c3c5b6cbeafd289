// The files of a service, in AGENT/services/APP/REGION/NAME. docs/internals/services.md describes them.

import { randomBytes } from "node:crypto"
import { globSync, statSync } from "node:fs"
import { dirname, join, resolve } from "node:path"
import type { AppName } from "../../core/model/ids.ts"
import {
  type DataProof,
  type ServiceDefinition,
  type ServiceSpec,
  serviceLogin,
} from "../../core/model/services.ts"
import type { Instant } from "../../core/model/time.ts"
import { agentFolderMode, makeFolder } from "../../installation/folders.ts"
import { readJson, writeAtomically } from "../../lib/atomic-file.ts"
import { PortRange } from "../../lib/port-range.ts"
import type { AppliedContainer, WantedContainer } from "./compose/settings.ts"

/** What outlasts a replacement of the storage. */
export type ServiceRecord = {
  readonly app: AppName
  readonly spec: ServiceSpec
  readonly password: string
  /** On the server's loopback. It is also the ID of the user that runs a program for a root agent. */
  readonly port: number
  /** For a service of a Compose file. */
  readonly wanted?: WantedContainer | undefined
  /** Every secret of the configuration that it has been offered, since its log may still have an old one. */
  readonly secrets?: readonly string[] | undefined
}

/** `version` is that of the engine. */
export type Software = { readonly version?: string | undefined } & (
  | { readonly kind: "program"; readonly path: string }
  | {
      readonly kind: "image"
      readonly id: string
      readonly volumes: readonly string[]
      /** By volume: the earlier one whose folder it has taken over. */
      readonly storedAs?: Readonly<Record<string, string>> | undefined
      /** For a service of a Compose file: the image's variables, and the name by which it can be pulled again. */
      readonly env?: Readonly<Record<string, string>> | undefined
      readonly pulledAs?: string | undefined
    }
)

export type ImageSoftware = Extract<Software, { kind: "image" }>

/** Describes the data in a folder of storage, and how it is served. */
export type Storage = {
  /** Changes with every change that needs a new container. */
  readonly id: string
  readonly definition: ServiceDefinition
  readonly appliedAt: Instant
  readonly software: Software
  /** With `definition.compose`. */
  readonly container?: AppliedContainer | undefined
  /** It was imported, or its server has been ready. */
  readonly hasData: boolean
  /** The application of this time was refused after the server had stopped for it, and is not tried again. */
  readonly refusal?: { readonly appliedAt: Instant; readonly problem: string } | undefined
  /** Of the latest operation on its data. */
  readonly proof?: DataProof | undefined
  /** Set if it had been replaced, and was offered again: its folder, to which a withdrawal returns it. */
  readonly keptAs?: string | undefined
}

/** `engine`: the socket of the container engine, if one responds. */
export type ServiceServer = {
  readonly agentDir: string
  readonly engine: () => Promise<string | undefined>
  /** Every instance of this server is a container. */
  readonly runsContainers?: boolean
}

/** A service on its server. */
export type LocalService = ServiceServer & { readonly home: string; readonly record: ServiceRecord }

/** The administrator of a service's engine. An image has created it from its own variables, or else Immunity has. */
export function loginOf(
  { password }: ServiceRecord,
  storage: Storage | undefined,
): Readonly<Record<"user" | "password" | "database", string>> {
  const {
    user = serviceLogin,
    database = serviceLogin,
    password: own = password,
  } = storage?.container?.login ?? {}
  return { user, password: own, database }
}

export const homeOf = (
  agentDir: string,
  app: AppName,
  { region, name }: Pick<ServiceSpec, "region" | "name">,
): string => resolve(agentDir, "services", app, region, name)

export const serviceHomes = (agentDir: string): readonly string[] =>
  globSync("services/*/*/*/service.json", { cwd: agentDir })
    .map((file) => resolve(agentDir, dirname(file)))
    .sort()

export const storageIn = (home: string): string => join(home, "storage")
/** Complete storage that is to replace the present one. */
export const incomingIn = (home: string): string => join(home, "incoming")
/** The same, until the control plane has stopped the application. */
export const offeredIn = (home: string): string => join(home, "offered")
/** Exists after an administrator has deleted the data, which allows a start with empty storage. */
export const deletionMarkIn = (home: string): string => join(home, "deleted")

export const readRecord = async (home: string): Promise<ServiceRecord | undefined> =>
  (await readJson(join(home, "service.json"))) as ServiceRecord | undefined

export const writeRecord = (home: string, record: ServiceRecord): Promise<void> =>
  writeAtomically(join(home, "service.json"), JSON.stringify(record))

export async function readStorage(folder: string): Promise<Storage | undefined> {
  const file = join(folder, "storage.json")
  // Each service's supervisor looks for absent storage every second, and a failed read is costly.
  return statSync(file, { throwIfNoEntry: false }) && ((await readJson(file)) as Storage | undefined)
}

export const writeStorage = (folder: string, storage: Storage): Promise<void> =>
  writeAtomically(join(folder, "storage.json"), JSON.stringify(storage))

/** Above the ports of outgoing connections. Distributions give no account one of these numbers. */
const ports = new PortRange(61_200, 2_200)

/** Gives a service its folder, its port and its password. `complete` may change the record before it is written. */
export async function createRecord(
  server: ServiceServer,
  app: AppName,
  spec: ServiceSpec,
  complete: (record: ServiceRecord) => ServiceRecord = (record) => record,
): Promise<LocalService> {
  const home = homeOf(server.agentDir, app, spec)
  if (await readRecord(home)) throw new Error(`${home} already holds a service`)
  const others = await Promise.all(
    serviceHomes(server.agentDir).map((other) => readRecord(other).catch(() => undefined)),
  )
  const port = await ports.free("127.0.0.1", new Set(others.flatMap((other) => other?.port ?? [])))
  const record = complete({ app, spec, password: randomBytes(24).toString("hex"), port })
  makeFolder(home, agentFolderMode())
  await writeRecord(home, record)
  return { ...server, home, record }
}

export const logOf = ({ home }: LocalService): string => join(home, "server.log")
