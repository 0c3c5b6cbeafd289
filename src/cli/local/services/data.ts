import { createWriteStream, existsSync, statfsSync, statSync } from "node:fs"
import { link, rm } from "node:fs/promises"
import { basename, join, relative, resolve } from "node:path"
import { pipeline } from "node:stream/promises"
import { countOfNoun } from "../../../core/model/format-numbers.ts"
import { type DataProof, declaringFile, describeService } from "../../../core/model/services.ts"
import { engineOf } from "../../../data/engines/index.ts"
import { deleteFolder } from "../../../data/services/delete-folder.ts"
import { homeOf, type LocalService, readRecord, serviceHomes } from "../../../data/services/records.ts"
import { serviceServer } from "../../../data/services/service-server.ts"
import { deleteStorage, replacedStorage, runtimeOf, storedService } from "../../../data/services/storage.ts"
import { contentOf, dumpService, importDump } from "../../../data/services/transfer.ts"
import { identifyApp } from "../../../installation/app-names.ts"
import { errorText } from "../../../lib/error-text.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { line } from "../../../lib/terminal.ts"
import { consent } from "../../consent.ts"
import { backgroundWarning } from "../../remote/background-warning.ts"
import { followDirectSwitch, followSwitch, switchConsequences, withdrawEarlierOffer } from "./switch.ts"

export type DataOptions = {
  readonly dir: string
  readonly region: string
  readonly empty?: boolean
  readonly direct?: boolean
  readonly replaced?: boolean
  readonly yes?: boolean
}

/** The file gets its name only once it is complete. */
export async function exportData(
  app: string,
  name: string,
  file: string,
  options: DataOptions,
): Promise<void> {
  const service = await findService(app, name, options)
  if (existsSync(file)) throw new Stop(exit.usage, `${file} already exists; choose another file name`)
  const part = `${file}.${process.pid}.part`
  await attempt(`${name} was not exported`, async (signal) => {
    await pipeline(
      dumpService(service, signal),
      createWriteStream(part, { mode: 0o600, flags: "wx", flush: true }),
    )
    await link(part, file)
  }).finally(() => rm(part, { force: true }))
  process.stdout.write(`Exported ${name} of ${app} in ${options.region} to ${resolve(file)}.\n`)
}

export async function importData(
  app: string,
  name: string,
  file: string | undefined,
  options: DataOptions,
): Promise<void> {
  const service = await findService(app, name, options)
  const { spec } = service.record
  if ((file === undefined) !== (options.empty === true))
    throw new Stop(exit.usage, "name the file with the dump, or else pass --empty to start with no data")
  const found = file === undefined ? undefined : statSync(file, { throwIfNoEntry: false })
  if (file !== undefined && !(found?.isFile() && found.size > 0))
    throw new Stop(
      exit.usage,
      `${file} is ${found?.isFile() ? "empty" : "not a file"}; check the path, or make a dump with: ${engineOf(spec.definition)?.dumpCommand ?? "immunity services export"}`,
    )
  requireSpace(service.home, found?.size ?? 0)
  await consent(
    options,
    `replace the data of ${name} of ${app} in ${spec.region} with ${file ?? "nothing"}`,
    [
      `new storage for ${describeService(spec.definition)} is built first, and nothing changes if that fails`,
      "the application no longer sees the present data afterwards",
      ...switchConsequences(service, options.direct),
      ...(file === undefined ? [] : await backgroundWarning({}, app, spec.region)),
    ],
  )
  await withdrawEarlierOffer(service)
  const origin = (await storedService(service))?.storage
  const proof = await attempt(`nothing was imported, and ${name} is unchanged`, (signal) =>
    importDump(
      service,
      {
        dump: file === undefined ? undefined : contentOf(file),
        origin,
        isOffered: !options.direct,
        cause: { operation: "import", source: basename(file ?? "") },
      },
      signal,
    ),
  )
  printProof(proof)
  await (options.direct ? followDirectSwitch : followSwitch)(service, app)
}

export function printProof({ seen, notes = [] }: Partial<DataProof> = {}): void {
  if (seen)
    line(
      `Signed in to the new storage as the application, and found ${countOfNoun(seen.tables, "table")} with ${countOfNoun(seen.rows, "row")}, as expected.`,
    )
  for (const note of notes) line(note, "wait")
}

/** An import needs a copy of the dump, the data and its indexes. A full disk would stop the databases that are in use. */
function requireSpace(folder: string, dumpBytes: number): void {
  const { bavail, bsize } = statfsSync(folder)
  const [free, needed] = [bavail * bsize, 3 * dumpBytes + 256 * 1024 ** 2]
  const megabytes = (bytes: number): string => `${Math.round(bytes / 1024 ** 2)} MB`
  if (free < needed)
    throw new Stop(
      exit.refused,
      `the import needs about ${megabytes(needed)}, but only ${megabytes(free)} are free in ${folder}; free some space first`,
    )
}

export async function deleteData(app: string, name: string, options: DataOptions): Promise<void> {
  const subject = `${name} of ${app} in ${options.region}`
  if (options.replaced) return deleteReplaced(await findService(app, name, options), subject, options)
  const { home } = await stoppedService(app, name, options)
  await consent(options, `delete all data of ${subject}`, [
    `the storage in ${home} is deleted, which cannot be undone`,
    "backups are not changed",
  ])
  // A rollback may have started it while the question was open.
  await deleteStorage(await stoppedService(app, name, options))
  process.stdout.write(`Deleted the data of ${subject}.\n`)
}

async function deleteReplaced(service: LocalService, subject: string, options: DataOptions): Promise<void> {
  const folders = await replacedStorage(service.home)
  if (folders.length === 0) return void process.stdout.write(`${subject} has no replaced storage.\n`)
  await consent(
    options,
    `delete the replaced storage of ${subject}`,
    folders.map((folder) => `${folder} is deleted, which cannot be undone`),
  )
  for (const folder of folders) await deleteFolder(service, folder)
  process.stdout.write(`Deleted the replaced storage of ${subject}.\n`)
}

async function stoppedService(app: string, name: string, options: DataOptions): Promise<LocalService> {
  const service = await findService(app, name, options)
  const stored = await storedService(service)
  if (service.record.spec.state !== "running" && !(stored && (await runtimeOf(stored).isRunning())))
    return service
  throw new Stop(
    exit.refused,
    `${name} has not been stopped, so nothing was deleted. Remove it from ${declaringFile(service.record.spec.definition)}, confirm that with immunity services apply, and wait until immunity status ${app} shows it as stopped`,
  )
}

/** `dir` is the data folder of a control plane, or of a server that has joined one. */
export async function findService(
  app: string,
  name: string,
  { dir, region }: DataOptions,
): Promise<LocalService> {
  const owner = statSync(dir, { throwIfNoEntry: false })?.uid
  if (owner === undefined)
    throw new Stop(exit.usage, `${dir} does not exist; name the data folder of the server with --dir`)
  if (owner !== process.getuid?.())
    throw new Stop(
      exit.usage,
      `${dir} belongs to the user with the ID ${owner}; run this command as that user, such as with sudo -u '#${owner}'`,
    )
  const agentDir = existsSync(join(dir, "identity.json")) ? dir : join(dir, "agent")
  const [home, homes] = [homeOf(agentDir, identifyApp(dir, app), { region, name }), serviceHomes(agentDir)]
  const record = homes.includes(home) ? await readRecord(home) : undefined
  if (record) return { ...serviceServer(agentDir), home, record }
  const known = homes.map((one) => relative(join(agentDir, "services"), one)).join(", ") || "none"
  throw new Stop(
    exit.usage,
    `${dir} has no service "${name}" of "${app}" in "${region}" (it has: ${known}); run this on the server of the service, with its --dir`,
  )
}

/** Ctrl-C ends the work in order, so that no database server or incomplete file is left behind. */
export async function attempt<T>(failure: string, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const interruption = new AbortController()
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => interruption.abort())
  return work(interruption.signal).catch((error: unknown) => {
    throw new Stop(
      interruption.signal.aborted ? exit.interrupted : exit.broken,
      `${failure}: ${errorText(error)}`,
    )
  })
}
