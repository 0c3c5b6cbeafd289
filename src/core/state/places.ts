import { buildOf, commitOf } from "../model/configuration.ts"
import type { CommitId, RegionName, ReleaseId, RolloutNumber } from "../model/ids.ts"
import type { RegionPolicy } from "../model/policy.ts"
import type { Instant } from "../model/time.ts"
import type { Application, Group, Instance, Region, Release } from "../state/application.ts"
import type { Rollout } from "./rollout.ts"

/** Everything that has instances: the regions, and the place of a drill. */
export const placesOf = ({ regions, drill }: Application): readonly Region[] =>
  drill ? [...regions, drill.place] : regions

/** The pools of a region that serve, are being rolled out, or are kept. */
export const wantedPools = ({ stable, active, displaced, kept }: Region): readonly RolloutNumber[] =>
  [stable, active, displaced?.pool, ...kept].filter((pool) => pool !== undefined)

/** The wanted pools of a region, and those that still have instances. */
export const poolsIn = (region: Region): readonly RolloutNumber[] => [
  ...wantedPools(region),
  ...runningIn(region).map(({ pool }) => pool),
]

export const groupsIn = ({ groups }: Region): readonly Group[] => (groups ? Object.values(groups) : [])

/** The instances, and the groups, which may start more at any time. */
export const runningIn = (region: Region): readonly (Instance | Group)[] => [
  ...Object.values(region.instances),
  ...groupsIn(region),
]

/** The releases of the present instances, also of forgotten rollouts. */
export const releasesIn = ({ instances }: Region): readonly ReleaseId[] =>
  Object.values(instances).map(({ release }) => release)

/** A place without any instance yet. */
export const emptyPlace = (name: RegionName, policy: RegionPolicy): Region => ({
  name,
  policy,
  stable: undefined,
  kept: [],
  active: undefined,
  instances: {},
  nextSerial: 1,
  weights: {},
})

export const drillPlace = (region: RegionName): RegionName => `${region}/drill`

/** The instances that can receive traffic, as opposed to workers. */
export const webInstances = ({ instances }: Region): readonly Instance[] =>
  Object.values(instances).filter(({ process }) => process === undefined)

/** Since when the pool's web instances all fail their health check; those that are still starting do not count. */
export function unhealthySince(region: Region, number: RolloutNumber | undefined): Instant | undefined {
  const started = webInstances(region).filter(
    ({ pool, retired, state }) => pool === number && !retired && state !== "starting",
  )
  return started.length > 0 && started.every(({ state }) => state === "unready")
    ? Math.max(...started.map(({ unreadyAt = 0 }) => unreadyAt))
    : undefined
}

/** The unhealthy instance that this one was started to replace, as long as both are wanted. */
export function originalOf({ instances }: Region, { replaces }: Instance): Instance | undefined {
  const original = replaces === undefined ? undefined : instances[replaces]
  return original?.retired || original?.condemned ? undefined : original
}

export const stableIn = ({ rollouts }: Application, { stable }: Region): Rollout | undefined =>
  stable === undefined ? undefined : rollouts[stable]

export const servedIn = (app: Application, region: Region): Release | undefined =>
  app.releases[stableIn(app, region)?.release ?? ""]

/** Whether its region already serves this build of its commit, so that it changes only the configuration. */
export const keepsCommit = (
  { rollouts }: Application,
  { release, from = 0 }: Pick<Rollout, "release" | "from">,
): boolean => buildOf(rollouts[from]?.release ?? "") === buildOf(release)

export const activeIn = ({ rollouts }: Application, { active }: Region): Rollout | undefined =>
  active === undefined ? undefined : rollouts[active]

export const displacedIn = ({ rollouts }: Application, { displaced }: Region): Rollout | undefined =>
  displaced && rollouts[displaced.pool]

export const isDisplaced = ({ regions }: Application, { number }: Rollout): boolean =>
  regions.some(({ displaced }) => displaced?.pool === number)

/** The newest rollout that has left the queue of a region, whatever became of it. */
export const lastStartedIn = ({ rollouts }: Application, region: RegionName): Rollout | undefined =>
  Object.values(rollouts).findLast((one) => one.region === region && one.startedAt !== undefined)

/** Every region, if none counts as production. */
export function productionRegions({ regions }: Application): readonly Region[] {
  const production = regions.filter(({ policy }) => policy.production)
  return production.length > 0 ? production : regions
}

/** The rollout whose pool has this instance or group; undefined for a drill's or an unknown one. */
export function poolOf({ regions }: Application, id: string): Rollout["number"] | undefined {
  for (const { instances, groups } of regions) {
    const known = instances[id] ?? groups?.[id]
    if (known) return known.pool
  }
  return undefined
}

/** Whether the rollout may not start instances yet. */
export function awaitsReleaseCommand(
  app: Application,
  { number, policy, purpose, release, region }: Rollout,
): boolean {
  if (policy.releaseCommand === undefined || purpose !== "deploy") return false
  const { migratedIn, migratesAgainFrom } = app.releases[release] ?? {}
  return !migratedIn?.includes(region) || number >= (migratesAgainFrom?.[region] ?? Infinity)
}

/** The commits that serve production, or any region if there is no production yet. */
export function liveCommits(app: Application): readonly CommitId[] {
  const commitsIn = (regions: readonly Region[]): readonly CommitId[] =>
    regions.flatMap((region) => stableIn(app, region) ?? []).map(({ release }) => commitOf(release))
  const inProduction = commitsIn(productionRegions(app))
  return inProduction.length > 0 ? inProduction : commitsIn(app.regions)
}

export const activeRollouts = (app: Application): readonly Rollout[] =>
  app.regions.flatMap((region) => activeIn(app, region) ?? [])
