import { suspectsOf } from "../evolve/bisection.ts"
import type { Digest, ServerName } from "../model/ids.ts"
import type { Application, Region, Release } from "../state/application.ts"
import { newestRelease } from "../state/newest-release.ts"
import { placesOf, poolsIn, releasesIn } from "../state/places.ts"
import { terminal } from "../state/rollout.ts"
import { reconfigurable, releaseOf } from "../state/soundness.ts"

/** Rollouts per region whose artifacts are kept for a retry: the last ones, and the last that succeeded. */
const lastOnes = 5

/**
 * The sorted artifacts that servers must keep: those of running and standby pools, active rollouts, the
 * newest release, and each region's last rollouts.
 */
export function pinnedArtifacts(app: Application, count: number = lastOnes): readonly Digest[] {
  const rollouts = Object.values(app.rollouts).sort((a, b) => b.number - a.number)
  const needed = [
    ...placesOf(app)
      .flatMap(poolsIn)
      .flatMap((pool) => app.rollouts[pool] ?? []),
    ...rollouts.filter(({ phase }) => !terminal(phase)),
    ...app.regions.flatMap(({ name }) => {
      const here = rollouts.filter(({ region }) => region === name)
      const succeeded = here.filter(({ phase }) => phase.name === "succeeded")
      return [...succeeded.slice(0, count), ...here.slice(0, count)]
    }),
  ]
  const releases = [
    newestRelease(app)?.id,
    // The base of a release that a change of the configuration would create.
    reconfigurable(app)?.id,
    app.drill?.release,
    ...app.regions.map(({ restore }) => restore?.release),
    // Commits that a search for a fault is about to try.
    ...(app.bisection ? suspectsOf(app, app.bisection).map(({ id }) => releaseOf(app, id)?.id) : []),
    ...placesOf(app).flatMap(releasesIn),
    ...needed.map(({ release }) => release),
  ]
  const digests = releases.flatMap((id) => (id === undefined ? [] : (app.releases[id]?.digest ?? [])))
  return [...new Set(digests)].sort()
}

/**
 * Why a release cannot be started again: its artifact is not pinned and may be gone. Undefined when it can.
 */
export function artifactGone(app: Application, release: Release): string | undefined {
  if (pinnedArtifacts(app).includes(release.digest)) return undefined
  return (
    `the artifact of ${release.id.slice(0, 7)} is no longer retained: only live and standby releases and the last ${lastOnes} rollouts of each ` +
    "region are kept. To rebuild it, push a commit that reverts to it"
  )
}

/** A server of the region that is in use and has lost the artifact. */
export const serverWithout = (
  { lostArtifacts, left }: Application,
  { policy }: Region,
  { digest }: Release,
): ServerName | undefined =>
  lostArtifacts &&
  policy.servers.find((server) => !left?.[server] && lostArtifacts.byServer[server]?.includes(digest))
