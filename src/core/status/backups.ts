import { ofKind } from "../conditions/condition.ts"
import { type BackupReport, backupServer, gapsOf, isOverdue } from "../model/backups.ts"
import { formatDuration } from "../model/durations.ts"
import { listOf } from "../model/format-numbers.ts"
import type { AppName, ServerName } from "../model/ids.ts"
import type { Instant } from "../model/time.ts"
import type { Application } from "../state/application.ts"
import { productionRegions, stableIn } from "../state/places.ts"
import { clause, type Description, type Situation } from "./description.ts"
import { inProduction } from "./text.ts"

export type BackupSummary = {
  /** `missing`: some production data is in no backup. `restored`: a backup of the application has been restored. */
  readonly state: "missing" | "unverified" | "restored" | "failing"
  readonly sentence: string
  readonly takenAt?: Instant | undefined
}

export function failingBackup({ app, conditions }: Situation): Description | undefined {
  const [failing] = ofKind(conditions, "backup-failing")
  return (
    failing && {
      sentence: `Backup failed: ${clause(failing.message)}. Currently, ${inProduction(app)}.`,
      action:
        "Remove the cause. It is retried automatically; to retry now, run on the server: immunity backup now --verify",
      reminder: "Backups are failing; for the cause, run: immunity doctor",
      explains: failing,
    }
  )
}

/** The message of the condition `backup-failing`. It names no other application. */
export function backupProblem(
  { app, source }: Application,
  report: BackupReport | undefined,
  now: Instant,
): string | undefined {
  if (!report || source.preview) return undefined
  const { backup, verification, since, every } = report
  const [unsaved, unrestored] = [gapsOf(app, backup?.gaps), gapsOf(app, verification?.gaps)]
  if (unsaved.length > 0) return unsaved.map(({ problem }) => clause(problem)).join("; ")
  // A server without applications has nothing to save, but its attempts succeed.
  const last = backup?.failures === 0 ? backup.at : (report.newestAt ?? since)
  if (isOverdue(last, every, now)) return `it is overdue: none has finished for over ${formatAge(every)}`
  if (unrestored[0]) return `the test restore failed: ${unrestored[0].problem}`
  return (verification?.failures ?? 0) > 3 ? "the test restore is interrupted again and again" : undefined
}

/** Undefined if there are neither backups nor production data. `holders`: servers that are seen to keep such data. */
export function backupSummary(
  app: Application,
  report: BackupReport | undefined,
  holders: readonly ServerName[],
  now: Instant,
): BackupSummary | undefined {
  if (app.source.preview) return undefined
  const servers = [...new Set([...serversWithFolders(app), ...holders])]
  const joined = servers.filter((server) => server !== backupServer)
  const missing = [
    ...(!report && servers.includes(backupServer)
      ? ["Immunity has no backup of production's data; on the server, run: immunity backup set DESTINATION"]
      : []),
    ...(joined.length > 0
      ? [`production's data on ${listOf(joined)} is not backed up, because joined servers take no backups`]
      : []),
  ]
  if (!report) return missing.length > 0 ? { state: "missing", sentence: missing.join("; ") } : undefined
  const [saved, restoredAt] = [entryOf(report.saved, app.app), entryOf(report.restored, app.app)]
  const isFailing = backupProblem(app, report, now) !== undefined
  if (!saved)
    return {
      state: isFailing ? "failing" : "missing",
      sentence: [`this server has not taken a complete backup of ${app.app} yet`, ...missing].join("; "),
    }
  if (saved.contents.length === 0 && servers.includes(backupServer))
    missing.push("production's data is not in it yet; on the server, run: immunity backup now")
  const tested =
    restoredAt === undefined
      ? "it has not been restored yet"
      : restoredAt === saved.at
        ? "it passed a test restore"
        : `the last one that passed a test restore is ${formatAge(now - restoredAt)} old`
  const sentence = [
    `taken ${formatAge(now - saved.at)} ago (${["configuration", ...saved.contents].join(", ")})`,
    tested,
    ...(report.isOnSameDisk ? ["it is on the same disk as the data"] : []),
    ...missing,
  ].join("; ")
  const verified = restoredAt === undefined ? "unverified" : "restored"
  return {
    state: isFailing ? "failing" : missing.length > 0 ? "missing" : verified,
    sentence,
    takenAt: saved.at,
  }
}

const serversWithFolders = (app: Application): readonly ServerName[] =>
  productionRegions(app).flatMap((region) =>
    stableIn(app, region)?.policy.run.data?.length
      ? Object.values(region.instances).map(({ server }) => server)
      : [],
  )

const entryOf = <T>(all: Readonly<Record<AppName, T>> = {}, app: AppName): T | undefined =>
  Object.hasOwn(all, app) ? all[app] : undefined

export const formatAge = (ms: number): string =>
  ms >= 2 * 86_400_000
    ? `${Math.floor(ms / 86_400_000)} days`
    : formatDuration(ms - (ms % (ms < 60_000 ? 1_000 : 60_000))).replace(/ 0m$/, "")
