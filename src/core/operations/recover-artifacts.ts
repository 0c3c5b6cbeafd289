// Gets back the artifacts that a server has lost, if they serve or a rollback would need them.
import type { Draft } from "../evolve/draft.ts"
import { commitOf } from "../model/configuration.ts"
import { type JobId, type ServerName, shortCommit } from "../model/ids.ts"
import type { Duration } from "../model/time.ts"
import { pinnedArtifacts, serverWithout } from "../releases/artifact-retention.ts"
import { buildJob } from "../releases/build-job.ts"
import { previousIn } from "../releases/rollback-target.ts"
import type { Application, Region, Release } from "../state/application.ts"
import type { Effect } from "../state/effects.ts"
import type { Fact, JobOutcome } from "../state/input.ts"
import { activeIn, productionRegions, stableIn } from "../state/places.ts"
import { nextBuild } from "./promotion.ts"

/** Besides the build: for a job slot, and a download from the backup. */
const extraTime: Duration = 30 * 60_000

type Report = Omit<Extract<Fact, { type: "lost-artifacts-seen" }>, "type">

/** `rollback`: one is waiting for it. `previous`: the next rollback would. */
export type Need = {
  readonly role: "rollback" | "serving" | "previous"
  readonly release: Release
  readonly region: Region
  readonly server: ServerName
}

/** The retained artifacts among those of a report, unless the state has them already. */
export function lostArtifactNews(
  app: Application,
  { server, digests }: Report,
): Report["digests"] | undefined {
  const known = app.lostArtifacts?.byServer[server] ?? []
  if (known.length === 0 && digests.length === 0) return undefined
  const retained = pinnedArtifacts(app).filter((digest) => digests.includes(digest))
  return retained.join() === known.join() ? undefined : retained
}

export function recordLostArtifacts(draft: Draft, report: Report): undefined {
  const [digests, { server }] = [lostArtifactNews(draft.state, report), report]
  if (digests) draft.conclude({ type: "lost-artifacts-reported", server, digests }, `reported by ${server}`)
}

/** The most urgent first. A release that is still being rolled out is left out, because its rebuild would be untested. */
export function neededArtifacts(app: Application): readonly Need[] {
  if (!app.lostArtifacts) return []
  const needs = (
    role: Need["role"],
    regions: readonly Region[],
    releaseIn: (region: Region) => string | undefined,
  ) =>
    regions.flatMap((region): readonly Need[] => {
      const release = app.releases[releaseIn(region) ?? ""]
      const server = release && serverWithout(app, region, release)
      return release && server !== undefined ? [{ role, release, region, server }] : []
    })
  const returning = (region: Region): string | undefined => {
    const active = activeIn(app, region)
    return (region.restore ?? (active?.purpose === "restore" ? active : undefined))?.release
  }
  return [
    ...needs("rollback", app.regions, returning),
    ...needs("serving", app.regions, (region) => stableIn(app, region)?.release),
    ...needs("previous", productionRegions(app), (region) => previousIn(app, region)?.release),
  ]
}

export function recoverArtifacts(draft: Draft): void {
  const { state, limits, at } = draft
  if (!state.lostArtifacts) return
  const { recovery, failures } = state.lostArtifacts
  if (recovery) {
    if (state.left?.[recovery.server])
      fail(draft, recovery.release, `server ${recovery.server} is unreachable or drained`)
    else if (at >= recovery.deadline) fail(draft, recovery.release, "its job did not end in time")
    return
  }
  const need = neededArtifacts(state).find(({ release }) => !failures[release.digest])
  if (!need || limits.killed || (limits.nothingNew && need.role === "previous")) return
  const { release, server } = need
  const { job, attempt } = nextBuild(state, commitOf(release.id))
  const deadline = at + release.policy.build.timeout + extraTime
  draft.conclude(
    {
      type: "artifact-recovery-started",
      recovery: { release: release.id, digest: release.digest, server, job, attempt, deadline },
    },
    `the image of ${shortCommit(release.id)} is no longer on server ${server}`,
  )
}

export function endRecovery(draft: Draft, job: JobId, outcome: JobOutcome): void {
  const recovery = draft.state.lostArtifacts?.recovery
  if (recovery?.job !== job) return
  const { release } = recovery
  if (outcome.kind !== "built")
    return fail(
      draft,
      release,
      outcome.kind === "failed" ? outcome.because : "the build produced no artifact",
    )
  const { digest, bytes, image } = outcome
  if (digest === recovery.digest)
    draft.conclude({ type: "artifact-recovered", release }, "its digest is unchanged")
  else
    draft.conclude(
      { type: "artifact-recovered", release, rebuilt: { digest, bytes, ...(image && { image }) } },
      `no server and no backup had ${recovery.digest}, so its commit was built again as ${digest}`,
    )
}

const fail = (draft: Draft, release: Release["id"], because: string): void =>
  draft.conclude({ type: "artifact-recovery-failed", release, because }, because)

export function recoveryEffects(app: Application): readonly Effect[] {
  const recovery = app.lostArtifacts?.recovery
  const release = app.releases[recovery?.release ?? ""]
  if (!recovery || !release || app.removed) return []
  const { job: id, server, digest } = recovery
  const isUrgent = neededArtifacts(app).some(({ role }) => role === "rollback")
  const particulars = {
    id,
    server,
    commit: commitOf(release.id),
    recovers: digest,
    ...(isUrgent && { hotfix: true }),
  }
  return [{ kind: "run-job", job: buildJob(app, release.policy, particulars) }]
}
