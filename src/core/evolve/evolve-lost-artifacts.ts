import { commitOf } from "../model/configuration.ts"
import type { ReleaseId } from "../model/ids.ts"
import { unreachable } from "../model/unreachable.ts"
import type { Application } from "../state/application.ts"
import type { LostArtifactEvent, LostArtifacts } from "../state/lost-artifacts.ts"

export function evolveLostArtifacts(app: Application, event: LostArtifactEvent): Application {
  const { recovery, byServer = {}, failures = {} } = app.lostArtifacts ?? {}
  switch (event.type) {
    case "lost-artifacts-reported":
      return withLost(app, { recovery, failures, byServer: { ...byServer, [event.server]: event.digests } })
    case "artifact-recovery-started": {
      const { release, attempt } = event.recovery
      const buildAttempts = { ...app.buildAttempts, [commitOf(release)]: attempt }
      return withLost({ ...app, buildAttempts }, { byServer, failures, recovery: event.recovery })
    }
    case "artifact-recovered": {
      if (!recovery) return app
      const { digest, server } = recovery
      const releases = Object.entries(app.releases).map(([id, one]) => [
        id,
        event.rebuilt && one.digest === digest ? { ...one, ...event.rebuilt, wasRecreated: true } : one,
      ])
      const left = byServer[server]?.filter((one) => one !== digest) ?? []
      return withLost(
        { ...app, releases: Object.fromEntries(releases) },
        { failures, byServer: { ...byServer, [server]: left } },
      )
    }
    case "artifact-recovery-failed": {
      if (!recovery) return app
      const failure = { job: recovery.job, because: event.because }
      return withLost(app, { byServer, failures: { ...failures, [recovery.digest]: failure } })
    }
    default:
      return unreachable(event)
  }
}

/** The cause may have passed, so a rollback gets another attempt. */
export function withoutFailedRecovery(app: Application, release: ReleaseId | undefined): Application {
  const digest = app.releases[release ?? ""]?.digest
  if (!app.lostArtifacts || digest === undefined) return app
  const { [digest]: _, ...failures } = app.lostArtifacts.failures
  return withLost(app, { ...app.lostArtifacts, failures })
}

/** Drops what no longer concerns a lost artifact. */
function withLost(
  { lostArtifacts: _, ...app }: Application,
  { byServer, failures, recovery }: LostArtifacts,
): Application {
  const lost: readonly string[] = Object.values(byServer).flat()
  if (lost.length === 0 && !recovery) return app
  const open = Object.entries(failures).filter(([digest]) => lost.includes(digest))
  return {
    ...app,
    lostArtifacts: { byServer, failures: Object.fromEntries(open), ...(recovery && { recovery }) },
  }
}
