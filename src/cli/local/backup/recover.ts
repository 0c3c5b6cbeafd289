// Restores a whole server. It is first built beside the data folder's files, so that a failure changes nothing.
import { execFileSync } from "node:child_process"
import {
  existsSync,
  globSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  realpathSync,
  renameSync,
  rmdirSync,
  statSync,
} from "node:fs"
import { dirname, join, relative } from "node:path"
import { lockAgentFolder } from "../../../agent/agent-lock.ts"
import { chooseBackup } from "../../../core/model/backups.ts"
import { describePart } from "../../../core/status/backups.ts"
import { type RecoveryKey, readKey } from "../../../data/backup/key.ts"
import { type Rebuilt, rebuild, removeRebuilt } from "../../../data/backup/rebuild.ts"
import { Restic } from "../../../data/backup/restic.ts"
import { newServerName, writeSettings } from "../../../data/backup/settings.ts"
import { isBackedUp } from "../../../data/backup/state.ts"
import { computeFlags, computeOf } from "../../../installation/compute-choice.ts"
import { agentFolderMode, type Folders, foldersIn, makeFolder } from "../../../installation/folders.ts"
import { engineSocket } from "../../../installation/local-providers.ts"
import { pendingRestoreIn } from "../../../installation/locations.ts"
import { errorText } from "../../../lib/error-text.ts"
import { exit, Stop } from "../../../lib/exit.ts"
import { line } from "../../../lib/terminal.ts"
import { systemClock } from "../../../providers/clock/system.ts"
import { lockStore } from "../../../store/single-writer.ts"
import { openStore } from "../../../store/store.ts"
import { describeGaps, isOnSameDisk, progressPrinter, tableOf } from "./backups.ts"

export type RecoverOptions = {
  readonly dir: string
  readonly key: string
  readonly backup?: string
  readonly engine?: string
  readonly partial?: boolean
}

/** Returns undefined if it only completed an interrupted restore. */
export async function recover(options: RecoverOptions): Promise<Rebuilt | undefined> {
  const key = readKey(options.key)
  const folders = foldersIn(realpathSync(foldersIn(options.dir).root))
  const [work, pending] = [join(folders.root, "restore-work"), pendingRestoreIn(folders.root)]
  const isResumed = existsSync(pending)
  if (!isResumed) await requireEmpty(folders)
  await using cleanup = new AsyncDisposableStack()
  makeFolder(folders.agent, agentFolderMode())
  try {
    cleanup.defer(lockStore(folders.store).release)
    cleanup.defer(lockAgentFolder(folders.agent).release)
  } catch (error) {
    throw new Stop(
      exit.refused,
      `a restore needs a stopped server: run systemctl stop immunity immunity-agent immunity-router, or end serve and run immunity agent stop (${errorText(error)})`,
    )
  }
  const removeWork = (): Promise<void> =>
    removeRebuilt({ agentDir: folders.agent, engine: () => engineSocket(options.engine) }, work)
  await removeWork()
  cleanup.defer(removeWork)
  const aside = join(folders.root, `before-restore-${Date.now()}`)
  const setAside = (path: string): void => {
    if (!lstatSync(path, { throwIfNoEntry: false })) return
    const target = join(aside, relative(folders.root, path))
    mkdirSync(dirname(target), { recursive: true, mode: 0o700 })
    move(path, target)
  }
  const rebuilt = isResumed ? undefined : await prepare(key, work, options)
  if (rebuilt) {
    // SQLite would apply the logs of the empty server's databases to the restored ones.
    setAside(folders.servers)
    for (const suffix of ["-wal", "-shm", ""]) setAside(folders.store + suffix)
    execFileSync("sync", ["-f", work])
    renameSync(rebuilt.manifest.joinedAs ? join(rebuilt.root, "agent") : rebuilt.root, pending)
  }
  merge(pending, folders.root, setAside)
  execFileSync("sync", ["-f", folders.root])
  if (existsSync(aside)) line(`The files that it replaced are in ${aside}.`)
  if (rebuilt) printResult(rebuilt)
  else line("Completed the interrupted restore.")
  return rebuilt
}

/** A server that was only started, and never had an application, counts as empty. */
async function requireEmpty({ root, store: path }: Folders): Promise<void> {
  const store = existsSync(path) ? await openStore({ path, clock: systemClock, readOnly: true }) : undefined
  const [app] = (await store?.journal.streams().finally(() => store.close())) ?? []
  const [file] = globSync(["{agent/,}{data,services}/*/*", "identity.json", "locations.json"], { cwd: root })
  if (app ?? file)
    throw new Stop(
      exit.refused,
      `${root} already contains ${app ? `the application ${app}` : file}; move that folder away, or choose an empty one with --dir. Nothing was changed.`,
    )
}

async function prepare(key: RecoveryKey, work: string, options: RecoverOptions): Promise<Rebuilt> {
  makeFolder(work, agentFolderMode())
  const restic = new Restic(key, join(work, "restic"))
  const all = await restic.list()
  const chosen = chooseBackup(all, options.backup)
  if (typeof chosen === "string")
    throw new Stop(
      exit.usage,
      all.length > 0 ? `${chosen}; choose one with --backup NAME:\n${tableOf(all)}` : chosen,
    )
  line(
    `Restoring backup ${chosen.name} of ${chosen.server}${chosen.isComplete ? "" : ", which is incomplete"}.`,
  )
  const { signal } = new AbortController()
  const rebuilt = await rebuild(chosen, work, {
    restic,
    engine: () => engineSocket(options.engine),
    report: progressPrinter(),
    signal,
    isTest: false,
  }).catch((error: unknown) => {
    if (!restic.hasFailedToRead) throw error
    throw new Stop(
      exit.broken,
      `backup ${chosen.name} cannot be read: ${errorText(error)}\nThe server is still empty. If the destination is damaged, run immunity backup restic --key ${options.key} -- rebuild-index, and try again. If that does not help, choose another backup with --backup NAME:\n${tableOf(all)}`,
    )
  })
  if (rebuilt.gaps.length > 0 && !options.partial)
    throw new Stop(
      exit.broken,
      `these parts could not be restored:\n${describeGaps(rebuilt.gaps)}\nThe server is still empty. Remove the cause and run this again, or restore the rest with --partial.`,
    )
  const { every, verifyEvery, verifyScope, keep, joinedAs } = rebuilt.manifest
  // The original server may still be running, and its backups may be the only good ones.
  const own = {
    server: newServerName(),
    since: Date.now(),
    root: "..",
    isOnSameDisk: isOnSameDisk(key, work),
  }
  await writeSettings(join(rebuilt.root, "agent"), {
    key,
    every,
    verifyEvery,
    verifyScope,
    keep,
    joinedAs,
    ...own,
  })
  return rebuilt
}

/** It deletes only emptied folders of `from`, so it can be repeated after an interruption. */
function merge(from: string, to: string, setAside: (path: string) => void): void {
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)]
    if (entry.isDirectory() && statSync(target, { throwIfNoEntry: false })?.isDirectory())
      merge(source, target, setAside)
    else {
      setAside(target)
      move(source, target)
    }
  }
  rmdirSync(from)
}

/** Unlike a rename, it also reaches a disk that is mounted below the data folder. */
const move = (from: string, to: string): void => void execFileSync("mv", [from, to])

function printResult({ apps, manifest, parts, gaps }: Rebuilt): void {
  const missing = [...manifest.gaps, ...gaps]
  const restored = manifest.joinedAs
    ? `the server ${manifest.joinedAs}`
    : apps
        .filter(isBackedUp)
        .map(({ app }) => app)
        .join(", ")
  line(`Restored ${restored} as of ${new Date(manifest.at).toISOString()}.`)
  for (const part of parts) line(`  ${part.app}: ${describePart(part)}`, part.seen ? "none" : "wait")
  if (parts.length > 0)
    line(
      "IDs that were issued since then may be issued again, so end all sessions of your applications' users.",
    )
  if (missing.length > 0) {
    line(`These parts are missing:\n${describeGaps(missing)}`, "bad")
    process.exitCode = exit.broken
  }
  if (manifest.hasSharedStore)
    line("The store is now in SQLite, so start the server without --db and IMMUNITY_DB.")
  for (const { app } of apps.filter(({ source, removed }) => source.preview && !removed))
    line(`A backup holds no previews, so after the start, run: immunity app remove ${app} --reason restored`)
}

/** Whether it can be started without any options. */
export const isOrdinaryServer = ({ manifest }: Rebuilt): boolean =>
  !manifest.joinedAs &&
  manifest.computeFlags.join() === computeFlags(computeOf({ compute: "process" })).join()

/** `engine`: the socket that the images were restored to. It replaces that of the lost server. */
export function printNextStep(rebuilt: Rebuilt | undefined, dir: string, engine?: string): void {
  const { joinedAs, computeFlags: former = [] } = rebuilt?.manifest ?? {}
  const others = former.filter((flag, at) => flag !== "--engine" && former[at - 1] !== "--engine")
  const flags = engine === undefined ? former : [...others, "--engine", engine]
  const options = ["--dir", realpathSync(dir), ...flags].join(" ")
  line(
    joinedAs
      ? `Next, run immunity servers invite ${joinedAs} on the control plane, and its join command here with: ${options}`
      : `Next, start the server, for example with: immunity service install ${options}`,
  )
}
