// Takes or verifies a backup, one at a time on a server, and records the result for the status.
import { createReadStream, existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import {
  type BackupGap,
  type BackupHistory,
  type BackupWork,
  backupTimeout,
  expiredBackups,
  isDue,
} from "../../core/model/backups.ts"
import type { Digest } from "../../core/model/ids.ts"
import type { Instant } from "../../core/model/time.ts"
import { engineFile } from "../../installation/folders.ts"
import { engineSocket } from "../../installation/local-providers.ts"
import { errorText } from "../../lib/error-text.ts"
import { discard } from "../../lib/file-trees.ts"
import { artifactsOf } from "./artifacts.ts"
import { reportProgress } from "./progress.ts"
import { checkCommand, remainingDamage, repairDestination } from "./repair.ts"
import { Restic } from "./restic.ts"
import type { BackupServer } from "./server.ts"
import { backupFolder, readCompute, readHistory, readSettings, writeHistory } from "./settings.ts"
import { type Destination, takeBackup } from "./take.ts"
import { testRestore } from "./test-restore.ts"
import { takeTurn } from "./turn.ts"

type Result = BackupHistory & { readonly gaps: readonly BackupGap[] }

/** Waits for other work to end. Returns what has failed. */
export async function performWork(
  agentDir: string,
  work: BackupWork,
  onlyIfDue: boolean,
): Promise<readonly BackupGap[]> {
  using _ = { [Symbol.dispose]: await takeTurn(agentDir) }
  const settings = await readSettings(agentDir)
  if (!settings) throw new Error("this server has no backup destination")
  const [history, at] = [await readHistory(agentDir, settings), Date.now()]
  if (onlyIfDue && !isDue(work, { ...settings, ...history }, at)) return []
  // An attempt that is killed counts as a failure.
  const attempt = { at, failures: (history[work]?.failures ?? 0) + 1, gaps: history[work]?.gaps ?? [] }
  await writeHistory(agentDir, settings, { ...history, [work]: attempt })
  using progress = reportProgress(agentDir, work)
  async function run(known: BackupServer["settings"]): Promise<Result> {
    const restic = new Restic(known.key, backupFolder(agentDir), { isGentle: true })
    await discard(restic.cache)
    await using _ = { [Symbol.asyncDispose]: () => discard(restic.cache) }
    const { report } = progress
    report({ step: "checking the destination" })
    await restic.unlock().catch((error: unknown) => {
      throw new Error(
        `the destination cannot be opened (${errorText(error)}). Check that it is reachable. If its config or its keys are lost, put them back, or choose an empty one with: immunity backup set DESTINATION`,
      )
    })
    const server = { agentDir, engine: () => engineOf(agentDir), settings: known, restic, report }
    return await (work === "backup"
      ? backUp({ ...server, signal: new AbortController().signal }, history, at)
      : testRestore({ ...server, signal: AbortSignal.timeout(backupTimeout) }, history))
  }
  const { gaps, ...news } = await run(settings).catch(failed)
  const ended = { at, failures: gaps.length > 0 ? attempt.failures : 0, gaps }
  // A backup that has passed a test may be among those that have lost data.
  const tests = news.isDamaged !== undefined && { restored: {}, checks: {} }
  await writeHistory(agentDir, settings, { ...history, ...news, ...tests, [work]: ended })
  return gaps
}

/** False if the destination does not have it. It does not wait for other work, because a rollback may be waiting. */
export async function restoreRelease(agentDir: string, digest: Digest): Promise<boolean> {
  const settings = await readSettings(agentDir)
  if (!settings) return false
  const folder = join(backupFolder(agentDir), "lost", digest.slice("sha256:".length))
  await using _ = { [Symbol.asyncDispose]: () => discard(folder) }
  const restic = new Restic(settings.key, backupFolder(agentDir), { cache: join(folder, "cache") })
  const stored = (await restic.catalog()).releases.find((one) => one.digest === digest)
  if (!stored) return false
  const [staged, signal] = [join(folder, "staged"), AbortSignal.timeout(backupTimeout)]
  await restic.download(stored.id, staged, signal)
  const artifacts = artifactsOf({ agentDir, engine: () => engineOf(agentDir), staged }, true)
  await artifacts.unpack(digest, createReadStream(join(staged, stored.path), { signal }))
  return true
}

const failed = (error: unknown): Result => ({ gaps: [{ problem: errorText(error) }] })

/** The backup is still taken, because most of it may be readable. */
const unrepaired = (error: unknown): readonly BackupGap[] => [
  {
    problem: `the destination is damaged, and its repair failed (${errorText(error)}); remove the cause, or choose an empty one with: immunity backup set DESTINATION`,
  },
]

async function backUp(server: BackupServer, history: BackupHistory, at: Instant): Promise<Result> {
  const { restic, settings, signal } = server
  const destination: Destination =
    !history.isDamaged && (await restic.succeeds(checkCommand, signal))
      ? { state: "intact", releases: (await restic.catalog()).releases }
      : { state: "repaired", damage: await repairDestination(server).catch(unrepaired) }
  const taken = await takeBackup(server, at, destination).catch(async (error: unknown) => {
    // What was uploaded in vain must not keep the server's own disk full.
    if (settings.isOnSameDisk)
      await restic
        .unlock()
        .then(() => restic.run(["prune", "--max-repack-size=0"], signal))
        .catch(() => undefined)
    throw error
  })
  if (!taken) return { gaps: [] }
  const isDamaged = destination.state === "repaired" && destination.damage.length > 0
  const tidy = destination.state === "intact" ? deleteExpired : remainingDamage
  const gaps = isDamaged ? [] : await tidy(server).catch((error: unknown) => failed(error).gaps)
  const saved = Object.fromEntries([...taken.contents].map(([app, contents]) => [app, { at, contents }]))
  return {
    gaps: [...taken.gaps, ...gaps],
    newestAt: at,
    saved: { ...history.saved, ...saved },
    isDamaged: destination.state === "repaired" ? isDamaged : undefined,
  }
}

async function deleteExpired({
  restic,
  settings,
  signal,
  report,
}: BackupServer): Promise<readonly BackupGap[]> {
  try {
    const { backups, releases, usedReleases } = await restic.catalog()
    const expired = expiredBackups(backups, settings)
    const used = backups.flatMap((one) => (expired.includes(one) ? [] : (usedReleases.get(one.id) ?? [])))
    const own = releases.filter(({ server }) => server === settings.server)
    // After a repair, a release has a newer copy.
    const unused = own.filter(
      (one) => !used.includes(one.digest) || one !== own.find(({ digest }) => digest === one.digest),
    )
    const ids = [...expired, ...unused].map(({ id }) => id)
    if (ids.length === 0) return []
    report({ step: "deleting old backups" })
    await restic.run(["forget", "--prune", "--max-repack-size=256M", ...ids], signal)
    return []
  } catch (error) {
    return [{ problem: `old backups cannot be deleted: ${errorText(error)}` }]
  }
}

async function engineOf(agentDir: string): Promise<string | undefined> {
  const compute = await readCompute(agentDir)
  const chosen = compute && "socket" in compute ? compute.socket : undefined
  const file = [join(agentDir, "services", engineFile), join(agentDir, engineFile)].find(existsSync)
  return engineSocket(chosen ?? (file && readFileSync(file, "utf8")))
}
