import { instanceSpec } from "../instances/instance-spec.ts"
import { isLeft } from "../instances/servers.ts"
import type { RegionName, ServerName } from "../model/ids.ts"
import { untriedEntry } from "../model/migration-trial.ts"
import type { CopyPolicy } from "../model/policy.ts"
import type { ProtectionReport } from "../model/protection.ts"
import type { Duration, Instant } from "../model/time.ts"
import { unreachable } from "../model/unreachable.ts"
import { artifactGone } from "../releases/artifact-retention.ts"
import type { Application, Region } from "../state/application.ts"
import { dataJobs } from "../state/data-jobs.ts"
import { newestPolicy } from "../state/newest-policy.ts"
import { servedIn, stableIn } from "../state/places.ts"
import type { ProtectionCheck, ProtectionRecord } from "../state/protection.ts"
import { type Rollout, regionPolicy } from "../state/rollout.ts"

const intervals = {
  postponed: 10_000,
  /** Shorter than the delay of an alert, so that a passing failure raises none. */
  newGap: 20_000,
  unreachable: 60_000,
  gap: 3 * 60_000,
  /** A real run reads all data, or may wait for the network for minutes. */
  failedRun: 3_600_000,
  usual: 86_400_000,
} satisfies Record<string, Duration>

/** After this time, a database is no longer taken to be down: its address does not work from this server. */
const maxDowntime: Duration = 30 * 60_000
/** The pause after a slow check is this many times as long as the check. */
const restFactor = 20

/** A check is due whenever its `basis` changes. `failures` identifies the real runs that it repeats. */
export type ProtectionTarget = {
  readonly region: RegionName
  readonly basis: string
  readonly failures: readonly string[]
  readonly check: ProtectionCheck
}

export type ProtectionOutcome = ProtectionReport | { readonly kind: "failed"; readonly because: string }

/** The newest policy decides, because the next migration will come with it. */
export function askedProtection(app: Application): CopyPolicy | undefined {
  const copy = app.removed ? undefined : newestPolicy(app)?.policy.releaseCommand?.copy
  return copy?.accept.includes(untriedEntry) ? undefined : copy
}

/** The regions that serve a release, and that will get the next one. */
export function protectedRegions(app: Application): readonly Region[] {
  const listed = newestPolicy(app)?.policy.regions ?? []
  return app.regions.filter(
    ({ name, stable, removed }) =>
      stable !== undefined && !removed && listed.some((one) => one.name === name),
  )
}

/** Why no check may run now. Regions may share a database, so work in one of them holds up all. */
export function obstacleToCheck(app: Application, isKilled: boolean): string | undefined {
  if (isKilled) return "the kill switch is set"
  if (app.ahead) return "the journal is out of date"
  const isRestoring = (app.snapshotRestore?.step ?? "ended") !== "ended"
  return isRestoring || app.releaseJob || dataJobs(app).length > 0
    ? "a release command, a copy or a restore is running"
    : undefined
}

/** `agentOf` identifies the running agent of a server; undefined if it cannot be asked. */
export function protectionTargets(
  app: Application,
  agentOf: (server: ServerName) => string | undefined,
): readonly ProtectionTarget[] {
  const maxSize = askedProtection(app)?.maxSize
  if (maxSize === undefined) return []
  return protectedRegions(app).flatMap((region) => {
    const [stable, release] = [stableIn(app, region), servedIn(app, region)]
    const server = stable && regionPolicy(stable).servers.find((name) => !isLeft(app, name))
    const agent = server && agentOf(server)
    if (!stable || !release || !server || !agent || region.uncertainRestore) return []
    const instance = instanceSpec(release, region.name, { id: "check", server }, stable.policy.run)
    const rollouts = Object.values(app.rollouts).filter((one) => one.region === region.name)
    const migrated = rollouts.findLast(({ releaseCommand }) => releaseCommand?.passed)
    const command = migrated && untriedCommand(app, migrated, server)
    const snapshot = rollouts.findLast((one) => one.snapshot?.endedAt !== undefined)?.snapshot
    const saves = snapshot?.failure !== undefined
    const restore = app.snapshotRestore?.job.id
    return {
      region: region.name,
      basis: [server, agent, maxSize, stable.number, migrated?.number, snapshot?.job.id, restore].join(),
      failures: [...(command ? [`rollout ${migrated.number}`] : []), ...(saves ? [snapshot.job.id] : [])],
      check: { instance, maxSize, command, saves },
    }
  })
}

/** A command that has worked on the real data, but was not fully tried. A region's first one had no data to be tried on. */
function untriedCommand(app: Application, rollout: Rollout, server: ServerName): ProtectionCheck["command"] {
  const { policy, region, from, migrationTrial } = rollout
  const [release, result] = [app.releases[rollout.release], migrationTrial?.result]
  const isIncomplete = result && (result.kind === "skipped" || result.gaps.length > 0)
  if (!isIncomplete || from === undefined || !policy.releaseCommand || !release || artifactGone(app, release))
    return undefined
  const { command: start, timeout } = policy.releaseCommand
  const { digest, run } = instanceSpec(release, region, { id: "check", server }, { ...policy.run, start })
  return { digest, run, timeout }
}

/** `requestedAt`: when an operator last asked for a check. `isMissing`: the region has a gap that is not accepted. */
export function nextCheckAt(
  { basis }: ProtectionTarget,
  record: ProtectionRecord | undefined,
  { requestedAt, isMissing }: { readonly requestedAt: Instant; readonly isMissing: boolean },
): Instant {
  if (record?.basis !== basis || record.startedAt < requestedAt) return 0
  return isMissing || record.notChecked !== undefined ? record.retryAt : record.startedAt + intervals.usual
}

export const checkFor = (
  { failures, check }: ProtectionTarget,
  record?: ProtectionRecord,
): ProtectionCheck =>
  failures.every((one) => record?.overcome?.includes(one))
    ? { instance: check.instance, maxSize: check.maxSize }
    : check

/** An attempt without a result keeps the earlier one, so that a condition does not come and go. */
export function recordCheck(
  before: ProtectionRecord | undefined,
  { basis, failures, check }: ProtectionTarget,
  outcome: ProtectionOutcome,
  { startedAt, at }: { readonly startedAt: Instant; readonly at: Instant },
): ProtectionRecord {
  const { server } = check.instance
  const known = {
    basis,
    startedAt,
    result: before?.result,
    overcome: before?.overcome,
  }
  const after = (interval: Duration): Instant => at + Math.max(interval, restFactor * (at - startedAt))
  const without = (notChecked: string, retryAt: Instant): ProtectionRecord => ({
    ...known,
    notChecked,
    retryAt,
    unreachableSince: before?.unreachableSince,
  })
  switch (outcome.kind) {
    case "postponed":
      return without(
        `server ${server} is running a release command, a copy or a restore, or has too little free memory`,
        at + intervals.postponed,
      )
    case "failed":
      return without(`the check on server ${server} failed: ${outcome.because}`, after(intervals.gap))
    case "unsupported": {
      const notChecked = `the agent on server ${server} is too old; upgrade it`
      return { basis, startedAt, notChecked, isUnsupported: true, retryAt: at + intervals.usual }
    }
    case "checked": {
      const { gaps, databases, isUnreachable, hasRun } = outcome
      const unreachableSince = isUnreachable ? (before?.unreachableSince ?? at) : undefined
      if (unreachableSince !== undefined && at - unreachableSince < maxDowntime) {
        const notChecked = `a database did not respond to server ${server} (${gaps[0]?.because})`
        return { ...without(notChecked, after(intervals.unreachable)), unreachableSince }
      }
      const hasFailedRun = hasRun && gaps.some(({ lacks }) => lacks !== "restore")
      const isNew = gaps.some(({ lacks }) => !before?.result?.gaps.some((one) => one.lacks === lacks))
      return {
        ...known,
        result: { at, server, gaps, databases },
        unreachableSince,
        overcome: hasRun && !hasFailedRun ? failures : known.overcome,
        retryAt: isNew ? at + intervals.newGap : after(hasFailedRun ? intervals.failedRun : intervals.gap),
      }
    }
    default:
      return unreachable(outcome)
  }
}
