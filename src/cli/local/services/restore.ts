import { basename } from "node:path"
import { formatDuration } from "../../../core/model/durations.ts"
import { describeService } from "../../../core/model/services.ts"
import { formatMinute } from "../../../core/status/text.ts"
import { type BackedUpService, offerBackup, serviceInBackup } from "../../../data/backup/extract-service.ts"
import { Restic } from "../../../data/backup/restic.ts"
import { backupFolder, readSettings } from "../../../data/backup/settings.ts"
import { offerReplaced } from "../../../data/services/offer.ts"
import type { LocalService } from "../../../data/services/records.ts"
import { replacedStorage } from "../../../data/services/storage.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { consent } from "../../consent.ts"
import { backgroundWarning } from "../../remote/background-warning.ts"
import { attempt, type DataOptions, findService, printProof } from "./data.ts"
import { followSwitch, switchConsequences, withdrawEarlierOffer } from "./switch.ts"

export type RestoreOptions = DataOptions & { readonly backup?: string }

/** Returns one service to a backup, or to the storage that was replaced last. */
export async function restoreData(app: string, name: string, options: RestoreOptions): Promise<void> {
  if (options.replaced && options.backup !== undefined)
    throw new Stop(exit.usage, "pass either --backup or --replaced, not both")
  const service = await findService(app, name, options)
  const subject = `${name} of ${app} in ${options.region}`
  await (options.replaced ? returnToReplaced : returnToBackup)(service, app, subject, options)
  await followSwitch(service, app)
}

async function returnToBackup(
  service: LocalService,
  app: string,
  subject: string,
  options: RestoreOptions,
): Promise<void> {
  const settings = await readSettings(service.agentDir)
  if (!settings)
    throw new Stop(
      exit.usage,
      "this server has no backup destination; set the one that has the backups with immunity backup set, or load a dump with immunity services import",
    )
  const restic = new Restic(settings.key, backupFolder(service.agentDir))
  const saved = await chooseBackup(restic, service, settings.server, options.backup)
  const { name, at, server } = saved.backup
  const { spec } = service.record
  await consent(options, `return ${subject} to the backup ${name}`, [
    `the application loses every write to ${spec.name} since ${formatMinute(at)} (the last ${formatDuration(Date.now() - at)})`,
    ...(server === settings.server ? [] : [`CAREFUL: another server, ${server}, took this backup`]),
    ...(saved.kind === "dump"
      ? ["IDs that were issued since then may be issued again, so end all sessions afterwards"]
      : []),
    "data folders and other services are not changed, so they may keep files whose rows are gone",
    saved.kind === "dump"
      ? `new storage for ${describeService(spec.definition)} is built first, and nothing changes if that fails`
      : "its files were copied while they may have been in use, and Immunity cannot examine them",
    ...switchConsequences(service),
    ...(await backgroundWarning({}, app, options.region)),
    "if a migration of the serving release caused the loss, it would do so again; roll that release back first",
  ])
  await withdrawEarlierOffer(service)
  const proof = await attempt(`nothing was restored, and ${spec.name} is unchanged`, (signal) =>
    offerBackup(restic, saved, service, signal),
  )
  printProof(proof)
}

/** Without a name, only this server's backups count, because another installation may share the destination. */
async function chooseBackup(
  restic: Restic,
  service: LocalService,
  server: string,
  name: string | undefined,
): Promise<BackedUpService> {
  const all = await restic.list()
  const candidates = all.filter((one) => (name === undefined ? one.server === server : one.name === name))
  let obstacle: string | undefined
  for (const backup of candidates) {
    const saved = await serviceInBackup(restic, backup, service)
    if (typeof saved !== "string") return saved
    obstacle ??= `the backup ${backup.name} cannot be used, because ${saved}`
  }
  const none = name === undefined ? "this server has taken no backup" : `there is no backup "${name}"`
  throw new Stop(exit.usage, `${obstacle ?? none}; choose one of immunity backup list with --backup NAME`)
}

async function returnToReplaced(
  service: LocalService,
  app: string,
  subject: string,
  options: RestoreOptions,
): Promise<void> {
  const newest = (await replacedStorage(service.home)).toSorted().at(-1)
  if (newest === undefined)
    throw new Stop(exit.usage, `${subject} has no replaced storage; leave out --replaced to use a backup`)
  await consent(options, `return ${subject} to the storage ${basename(newest)}`, [
    `the application loses every write to ${service.record.spec.name} since that storage was replaced`,
    ...switchConsequences(service),
    ...(await backgroundWarning({}, app, options.region)),
  ])
  await withdrawEarlierOffer(service)
  await offerReplaced(service, newest)
}
