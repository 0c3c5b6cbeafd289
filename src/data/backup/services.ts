import { existsSync, statSync } from "node:fs"
import { mkdir, open, rename, rm, writeFile } from "node:fs/promises"
import { join, relative } from "node:path"
import { setTimeout } from "node:timers/promises"
import type { RestoredPart } from "../../core/model/backups.ts"
import type { DataProof } from "../../core/model/services.ts"
import { serverPath } from "../../installation/folders.ts"
import { givingWay } from "../engines/postgresql/dump.ts"
import { copyReadable, filesIn, provenanceOf } from "../services/compose/mounted-files.ts"
import { saveLayer } from "../services/layer.ts"
import { probe } from "../services/probe.ts"
import {
  createRecord,
  deletionMarkIn,
  incomingIn,
  type LocalService,
  loginOf,
  readRecord,
  type ServiceRecord,
  type Storage,
  serviceHomes,
  writeStorage,
} from "../services/records.ts"
import type { StoredService } from "../services/runtime.ts"
import { adoptIncoming, runtimeOf, storedService } from "../services/storage.ts"
import { dumpService, importDump } from "../services/transfer.ts"
import { outputOf, startTool } from "../tool.ts"
import type { SavedArtifact } from "./artifacts.ts"
import { tarInContainer } from "./container-files.ts"
import { creating, type Transfer, tryPart, writeGently } from "./parts.ts"
import { watchForStall } from "./stall.ts"

/** `files`: an archive of the storage of a stopped service, or of an image without an engine. */
type Data = { readonly kind: "dump" | "files"; readonly storage: Storage } | { readonly kind: "deleted" }

/** Without `data`, it had none yet, or that could not be saved. */
export type SavedService = { readonly record: ServiceRecord; readonly data: Data | undefined }

const startTimeoutMs = 60_000

const fileOf = ({ staged }: Transfer, { app, spec }: ServiceRecord, kind: Data["kind"]): string =>
  join(staged, "services", app, spec.region, `${spec.name}.${kind === "dump" ? "dump" : "tar"}`)

/** The files that a Compose service mounts, beside its dump. */
const mountedBeside = (dump: string): string => `${dump}.files`

const tool = (signal: AbortSignal, ...argv: readonly string[]): Promise<string> =>
  outputOf(startTool(argv, { env: { PATH: serverPath() }, signal }))

export async function saveServices(transfer: Transfer): Promise<readonly SavedService[]> {
  const { agentDir, engine } = transfer
  const saved: SavedService[] = []
  for (const home of serviceHomes(agentDir)) {
    const [, app = "", region, name] = relative(agentDir, home).split("/")
    const label = `service ${name} in ${region}`
    const record = await tryPart(transfer, app, label, () => readRecord(home))
    if (!record || record.spec.isPreview) continue
    const service = { agentDir, engine, home, record }
    saved.push({
      record,
      data: await tryPart(transfer, app, label, (signal) => saveData(transfer, service, signal)),
    })
  }
  return saved
}

async function saveData(
  transfer: Transfer,
  service: LocalService,
  signal: AbortSignal,
): Promise<Data | undefined> {
  const { home, record } = service
  const stored = await storedService(service)
  if (!stored && existsSync(deletionMarkIn(home))) return { kind: "deleted" }
  if (!stored?.storage.hasData && !record.spec.hasData) return undefined
  if (!stored) throw new Error(`its storage is missing; for the fix, run: immunity status ${record.app}`)
  const { storage, folder } = stored
  const isRunning = async (): Promise<boolean> =>
    storage.definition.engine !== undefined && runtimeOf(stored).isRunning()
  if (storage.definition.engine && (record.spec.state === "running" || (await isRunning()))) {
    const file = fileOf(transfer, record, "dump")
    using stall = watchForStall("its dump", () => statSync(file, { throwIfNoEntry: false })?.size ?? 0)
    await dump(stored, file, AbortSignal.any([signal, stall.signal])).catch((error: unknown) => {
      throw stall.signal.reason ?? error
    })
    if (storage.container)
      await copyReadable(filesIn(join(folder, "data"), storage.container), mountedBeside(file))
    return { kind: "dump", storage }
  }
  const [data, copy] = [join(folder, "data"), fileOf(transfer, record, "files")]
  await creating(copy, async () => {
    await writeFile(copy, "")
    await saveLayer(stored, signal)
    if (storage.software.kind === "image") await tarInContainer(service, "-c", { data, copy }, signal)
    else await tool(signal, "tar", "-cf", copy, "-C", folder, ".")
    if (await isRunning()) throw new Error("it was started while its files were copied")
  })
  return { kind: "files", storage }
}

async function dump(service: StoredService, file: string, signal: AbortSignal): Promise<void> {
  // After a reboot or a restore, a backup is due while the services are still starting.
  const deadline = performance.now() + startTimeoutMs
  while (performance.now() < deadline && (await probe(service, signal)).problem !== undefined)
    await setTimeout(1_000, undefined, { signal })
  if (service.storage.definition.engine !== "postgresql")
    return writeGently(file, dumpService(service, signal), signal)
  const runtime = runtimeOf(service)
  await runtime.isRunning()
  // Without a published port, only the agent would forward one, and a backup must not need the agent.
  const [host, port] = runtime.unpublishedAt
    ? [runtime.unpublishedAt, service.storage.definition.port]
    : ["127.0.0.1", service.record.port]
  const address = {
    ...{ host, port: String(port), ...loginOf(service.record, service.storage) },
    ...{ variable: "", sslMode: "disable", rootCertificate: undefined, searchPath: undefined },
  }
  return givingWay(address, signal, ({ applicationName }, limit) =>
    writeGently(file, dumpService(service, limit, applicationName), limit),
  )
}

type Cause = Pick<DataProof, "operation" | "source">

/** A service whose data is missing gets only its record, and so does not start. `backup`: the name of the backup. */
export async function restoreServices(
  transfer: Transfer,
  saved: readonly SavedService[],
  backup: string,
  releases: readonly SavedArtifact[] = [],
): Promise<readonly RestoredPart[]> {
  const { agentDir, engine } = transfer
  const cause: Cause = { operation: "recovery", source: backup }
  const parts: RestoredPart[] = []
  for (const { record, data } of saved) {
    const label = `service ${record.spec.name} in ${record.spec.region}`
    await tryPart(transfer, record.app, label, async (signal) => {
      const restored = await withRestoredRelease(record, agentDir, releases)
      const service = await createRecord({ agentDir, engine }, record.app, record.spec, ({ port }) => ({
        ...restored,
        port,
      }))
      if (!data) return
      if (data.kind === "deleted") return writeFile(deletionMarkIn(service.home), "")
      const file = fileOf(transfer, record, data.kind)
      await (data.kind === "dump" ? load : unpack)(service, data.storage, file, cause, signal)
      await adoptIncoming(service.home)
      await rm(file)
      const { seen, notes } = (await storedService(service))?.storage.proof ?? {}
      parts.push({ app: record.app, label, seen, notes })
    })
  }
  return parts
}

/** A backup has only the releases that have served, so another one may have to provide the image of a service. */
async function withRestoredRelease(
  record: ServiceRecord,
  agentDir: string,
  releases: readonly SavedArtifact[],
): Promise<ServiceRecord> {
  const { wanted, app } = record
  if (!wanted) return record
  for (const { digest } of [wanted, ...releases.filter((one) => one.app === app)])
    if (await provenanceOf(agentDir, digest).catch(() => undefined))
      return { ...record, wanted: { ...wanted, digest } }
  return record
}

/** The dump belongs to the definition that was in effect, even if the record has a later one. */
async function load(
  service: LocalService,
  origin: Storage,
  file: string,
  cause: Cause,
  signal: AbortSignal,
): Promise<void> {
  const { definition, appliedAt, software } = origin
  const spec = { ...service.record.spec, definition, appliedAt, prefersImage: software.kind === "image" }
  await using input = await open(file)
  await importDump(
    { ...service, record: { ...service.record, spec } },
    { dump: input.createReadStream(), origin, savedFiles: mountedBeside(file), cause },
    signal,
  )
  await rm(mountedBeside(file), { recursive: true, force: true })
}

async function unpack(
  service: LocalService,
  storage: Storage,
  copy: string,
  cause: Cause,
  signal: AbortSignal,
): Promise<void> {
  const {
    home,
    record: { port },
  } = service
  const [folder, data] = [join(home, "unpacked"), join(home, "unpacked", "data")]
  await mkdir(data, { recursive: true, mode: 0o700 })
  if (storage.software.kind === "image") await tarInContainer(service, "-x", { data, copy }, signal)
  else {
    await tool(signal, "tar", "-xpf", copy, "-C", folder)
    await rm(join(folder, "process.json"), { force: true })
    if (process.getuid?.() === 0)
      await tool(signal, "chown", "-hR", `${port}:${port}`, data, join(folder, "sockets"))
  }
  await writeStorage(folder, { ...storage, proof: { ...cause, at: Date.now() } })
  await rename(folder, incomingIn(home))
}
