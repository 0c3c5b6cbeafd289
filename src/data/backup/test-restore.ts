// Recovers the newest backup into a throwaway folder, and starts its applications there.

import { join } from "node:path"
import { type BackupGap, type BackupHistory, gapsOf } from "../../core/model/backups.ts"
import { agentFolderMode, makeFolder } from "../../installation/folders.ts"
import { errorText } from "../../lib/error-text.ts"
import { throwawayFolder } from "../../preflight/throwaway/folder.ts"
import { removePrivateServers } from "../services/compose/private-servers.ts"
import { checkApplication } from "./check-application.ts"
import { giveWay } from "./give-way.ts"
import { rebuild, removeRebuilt } from "./rebuild.ts"
import { checkCommand } from "./repair.ts"
import { ResticRefused } from "./restic.ts"
import type { BackupServer } from "./server.ts"

type Result = BackupHistory & { readonly gaps: readonly BackupGap[] }

const repairAdvice = "the next backup repairs it, so run: immunity backup now --verify"

export async function testRestore(server: BackupServer, history: BackupHistory): Promise<Result> {
  const damaged = (error: unknown): Result => {
    if (!(error instanceof ResticRefused)) throw error
    return {
      gaps: [{ problem: `the destination is damaged (${errorText(error)}); ${repairAdvice}` }],
      isDamaged: true,
    }
  }
  const found = await server.restic.run(checkCommand, server.signal).then(() => undefined, damaged)
  if (found) return found
  const result = await restoreNewest(server, history).catch((error: unknown) =>
    server.restic.hasFailedToRead ? damaged(error) : Promise.reject(error),
  )
  if (result.isDamaged || !server.restic.hasFailedToRead) return result
  return {
    ...result,
    gaps: [{ problem: `a release at the destination is damaged; ${repairAdvice}` }, ...result.gaps],
    isDamaged: true,
  }
}

async function restoreNewest(server: BackupServer, history: BackupHistory): Promise<Result> {
  const { agentDir, restic, settings, signal } = server
  const newest = (await restic.list()).find((one) => one.server === settings.server)
  if (!newest || newest.at < (history.newestAt ?? 0))
    throw new Error("the destination lacks this server's latest backup; run: immunity backup now")
  const parent = join(agentDir, "backup-test")
  // An earlier test may have been killed while it loaded a dump.
  await removePrivateServers(server).catch(() => undefined)
  await removeRebuilt(server, parent)
  makeFolder(parent, agentFolderMode())
  await using _gently = giveWay(parent)
  await using folder = throwawayFolder(parent)
  await using _ = { [Symbol.asyncDispose]: () => removeRebuilt(server, join(folder.dir, "server")) }
  const rebuilt = await rebuild(newest, folder.dir, { ...server, isTest: true })
  const { manifest, parts } = rebuilt
  const gaps = [...rebuilt.gaps]
  const [restored, checks] = [{ ...history.restored }, { ...history.checks }]
  for (const [app, { at }] of Object.entries(history.saved ?? {})) {
    if (at !== manifest.at || gapsOf(app, gaps).length > 0) continue
    const application = await checkApplication(app, rebuilt, server, parent)
    if (application.kind === "failed") gaps.push({ app, problem: application.problem })
    else [restored[app], checks[app]] = [at, { application, parts: parts.filter((part) => part.app === app) }]
  }
  if (gaps.length === 0 && newest.isComplete) await restic.tag(newest.name, "verified", signal)
  const lacking = manifest.gaps.map(({ app, problem }) => ({ app, problem: `the backup lacks ${problem}` }))
  if (!newest.isComplete && lacking.length === 0)
    lacking.push({ app: undefined, problem: "the backup is incomplete" })
  return { gaps: [...gaps, ...lacking], restored, checks }
}
