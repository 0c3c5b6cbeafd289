// Creates, replaces and deletes the storage of a service. Nothing else changes which storage a service has.

import { execFile } from "node:child_process"
import { randomUUID } from "node:crypto"
import { existsSync } from "node:fs"
import { mkdir, mkdtemp, open, readdir, rename, rm, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { promisify } from "node:util"
import {
  type DataProof,
  isVersionOf,
  majorOf,
  type ServiceDefinition,
  serviceLogin,
} from "../../core/model/services.ts"
import { withinFreeSpace } from "../../lib/disk.ts"
import { startOf } from "../../providers/compute/proc.ts"
import type { OwnNames } from "../engines/engine.ts"
import { engineOf } from "../engines/index.ts"
import { importFile } from "../engines/shell.ts"
import { prepareContainer } from "./compose/prepare.ts"
import { removePrivateServers } from "./compose/private-servers.ts"
import { ComposeRuntime } from "./compose/runtime.ts"
import { ContainerRuntime } from "./container-runtime.ts"
import { containerOf, containersOf, networkOf } from "./containers.ts"
import { deleteFolder } from "./delete-folder.ts"
import { type Load, loadDump } from "./load-dump.ts"
import { ProgramRuntime } from "./program-runtime.ts"
import {
  deletionMarkIn,
  incomingIn,
  type LocalService,
  offeredIn,
  readStorage,
  type Software,
  type Storage,
  storageIn,
  writeStorage,
} from "./records.ts"
import { type Runtime, type StoredService, scriptsOf } from "./runtime.ts"
import { findSoftware } from "./software.ts"

/** Undefined if the service has no storage. */
export async function storedService(service: LocalService): Promise<StoredService | undefined> {
  const folder = storageIn(service.home)
  const storage = await readStorage(folder)
  return storage && { ...service, folder, storage }
}

export function runtimeOf(service: StoredService): Runtime {
  const { software, container, definition } = service.storage
  const scripts = engineOf(definition)?.scripts
  if (software.kind === "image" && container) return new ComposeRuntime(service, software, container)
  if (software.kind === "image") return new ContainerRuntime(service, software)
  if (!scripts)
    throw new Error(`${service.folder}/storage.json names a program but no engine; restore it from a backup`)
  return new ProgramRuntime(service, software.path, scripts)
}

export type Contents = {
  /** Absent: the storage is empty. */
  readonly dump?: AsyncIterable<Uint8Array> | undefined
  /** The storage that the dump was taken from. Its major version is kept, if the definition leaves that open. */
  readonly origin?: Storage | undefined
  /** For a Compose service: the mounted files of `origin`, from a backup. It then has its settings too. */
  readonly savedFiles?: string | undefined
  /** Absent: it is the first storage of a new service. */
  readonly cause?: Pick<DataProof, "operation" | "source"> | undefined
  /** An application may be using the present storage, so the control plane decides when the new one replaces it. */
  readonly isOffered?: boolean | undefined
}

/** Builds storage for the service's definition, and offers it as `incoming` once it is complete and proved. */
export async function createStorage(
  service: LocalService,
  { dump, origin, savedFiles, cause, isOffered }: Contents,
  signal: AbortSignal,
  presentDatabases?: Load["presentDatabases"],
): Promise<DataProof | undefined> {
  const { definition, appliedAt } = service.record.spec
  await removeAbandoned(service)
  const folder = await mkdtemp(join(service.home, `new-${process.pid}-`))
  const file = join(folder, "data", importFile)
  try {
    await mkdir(join(folder, "data"), { mode: 0o700 })
    // An import is the way to a built image with another major version.
    const refreshes = definition.compose === "built" && cause?.operation === "import"
    const served = definition.compose
      ? await prepareContainer(service, folder, { origin, savedFiles, refreshes }, signal)
      : { software: await declaredSoftware(service, origin, signal), container: undefined }
    const storage = { id: randomUUID(), definition, appliedAt, ...served, hasData: dump !== undefined }
    const runtime = runtimeOf({ ...service, folder, storage })
    const [engine, scripts, login] = [engineOf(definition), scriptsOf(storage), ownNames(storage, origin)]
    const found = await (dump && engine && scripts
      ? withinFreeSpace(folder, signal, (limit) =>
          loadDump(folder, runtime, { engine, scripts, login, dump, presentDatabases }, limit),
        )
      : runtime.create(signal).then(() => undefined))
    const proof = cause && { ...cause, at: Date.now(), ...found }
    await rm(file, { force: true })
    // A server flushes its data, but not the settings that its script has written.
    await promisify(execFile)("sync", ["-f", folder], { signal })
    await writeStorage(folder, { ...storage, proof })
    await rename(folder, (isOffered ? offeredIn : incomingIn)(service.home))
    return proof
  } catch (error) {
    await deleteFolder(service, folder).catch(() => undefined)
    throw error
  }
}

function ownNames(storage: Storage, origin: Storage | undefined): Load["login"] {
  const of = ({ container, definition }: Storage): OwnNames =>
    container?.login ?? engineOf(definition)?.login ?? { user: serviceLogin, database: serviceLogin }
  return storage.container || origin?.container ? { ...of(storage), former: origin && of(origin) } : undefined
}

function declaredSoftware(
  service: LocalService,
  origin: Storage | undefined,
  signal: AbortSignal,
): Promise<Software> {
  const { definition, prefersImage } = service.record.spec
  const search = {
    kinds: prefersImage ? (["image", "program"] as const) : (["program", "image"] as const),
    signal,
  }
  const pinned = origin ? withMajorOf(origin, definition) : definition
  return findSoftware(service, pinned, search).catch((error: unknown) =>
    pinned === definition ? Promise.reject(error) : findSoftware(service, definition, search),
  )
}

/** Narrows a definition such as `postgresql` or `mariadb:11` to the major version of existing data. */
export function withMajorOf(
  { definition: before, software }: Storage,
  definition: ServiceDefinition,
): ServiceDefinition {
  const { engine, image, version } = definition
  if (!engine || engine !== before.engine || image || software.version === undefined) return definition
  const major = majorOf(engine, software.version)
  // A program that stands in for MySQL counts its versions differently.
  const isStandIn = engine === "mysql" && software.kind === "program" && version === undefined
  return major !== version && !isStandIn && isVersionOf(major, version)
    ? { ...definition, version: major }
    : definition
}

/** Removes the incomplete storage of a process that has died. */
async function removeAbandoned(service: LocalService): Promise<void> {
  if (service.record.spec.definition.compose) await removePrivateServers(service)
  for (const name of await readdir(service.home)) {
    const pid = /^new-(\d+)-/.exec(name)?.[1]
    if (pid && startOf(Number(pid)) === undefined)
      await deleteFolder(service, join(service.home, name)).catch(() => undefined)
  }
}

/** Puts the incoming storage in place, and keeps the present one beside it. Its server must have stopped. */
export async function adoptIncoming(home: string): Promise<void> {
  await setAside(home)
  await rm(deletionMarkIn(home), { force: true })
  await rename(incomingIn(home), storageIn(home))
  await using folder = await open(home, "r")
  await folder.sync()
}

async function setAside(home: string): Promise<void> {
  const replaced = join(home, `replaced-${new Date().toISOString().replaceAll(":", "")}`)
  if (existsSync(storageIn(home))) await rename(storageIn(home), replaced)
}

export const replacedStorage = async (home: string): Promise<readonly string[]> =>
  (await readdir(home)).filter((name) => name.startsWith("replaced-")).map((name) => join(home, name))

/** Deletes all data of a service whose server has stopped, with its container. Its record stays. */
export async function deleteStorage(service: LocalService): Promise<void> {
  const { home } = service
  await writeFile(deletionMarkIn(home), "")
  try {
    const containers = await containersOf(service)
    await containers.remove(containerOf(service), 0)
    await containers.removeNetwork(networkOf(service).name)
  } catch {
    // A server without a container engine has neither.
  }
  // Storage that is half deleted must not be started.
  await setAside(home)
  for (const folder of [incomingIn(home), offeredIn(home), ...(await replacedStorage(home))])
    await deleteFolder(service, folder)
}
