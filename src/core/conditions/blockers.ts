import { commitOf } from "../model/configuration.ts"
import { frozenUntil } from "../model/freeze.ts"
import type { RegionName, ReleaseId } from "../model/ids.ts"
import type { Policy } from "../model/policy.ts"
import type { Instant } from "../model/time.ts"
import type { Application, Lock } from "../state/application.ts"
import type { Limits } from "../state/limits.ts"
import { productionRegions, stableIn } from "../state/places.ts"
import type { Purpose } from "../state/rollout.ts"
import { isHotfix } from "../state/soundness.ts"
import { holdsBackPromotion } from "../state/suspicion.ts"
import { triedDatabases, usesAnyOf } from "../state/tried-databases.ts"

/** The blockers of each activity, in the order in which they are reported. Nothing blocks a rollback. */
const blockersOf = {
  /** Accept an operator's command that asks for a new rollout. */
  request: ["disk-full"],
  build: ["kill-switch", "disk-full", "paused"],
  /** Start a queued rollout. */
  start: ["kill-switch", "disk-full", "locked", "paused", "frozen", "suspected"],
  /** Start a release command, or stop a halted rollout for a newer one. */
  prepare: ["kill-switch", "locked", "paused", "frozen"],
  /** Give a rollout more traffic. The kill switch stops the effects instead. */
  advance: ["locked", "paused", "frozen"],
} as const

type Activity = keyof typeof blockersOf
type BlockerKind = (typeof blockersOf)[Activity][number]

/** A restore is a rollback, and a bisection test looks for the cause of a lock. */
const exemptions: Readonly<Record<Purpose, readonly BlockerKind[]>> = {
  deploy: [],
  restore: ["disk-full", "locked", "paused", "frozen", "suspected"],
  bisect: ["locked", "suspected"],
}

export type Blocker<Kind extends BlockerKind = BlockerKind> = {
  readonly why: Kind
  readonly because: string
  /** The end of a freeze. */
  readonly until: Instant | undefined
}

/** A `Draft` is one. */
type Moment = { readonly state: Application; readonly at: Instant; readonly limits?: Limits }

/** A `Rollout` is one. Without a region, only locks of the whole application apply. */
type Scope = {
  readonly region?: RegionName
  readonly policy?: Pick<Policy, "freeze"> | undefined
  readonly purpose?: Purpose
  readonly release?: ReleaseId
}

/** The one place that decides whether a build or a rollout may proceed. */
export function blockerOf<A extends Activity>(
  moment: Moment,
  activity: A,
  scope: Scope = {},
): Blocker<(typeof blockersOf)[A][number]> | undefined {
  const kinds: readonly (typeof blockersOf)[A][number][] = blockersOf[activity]
  for (const why of kinds) {
    const found = exemptions[scope.purpose ?? "deploy"].includes(why) ? undefined : checks[why](moment, scope)
    if (found) return { why, because: found.because, until: found.until }
  }
  return undefined
}

/** Whether locks, freezes and hooks are overridden for the region, or the application if none is given. */
export const isOverridden = (
  { override }: Application,
  region: RegionName | undefined,
  at: Instant,
): boolean => override !== undefined && at < override.until && (override.region ?? region) === region

/** Without a region, only locks of the whole application apply. */
export function locksRegion(app: Application, { scope }: Lock, region: RegionName | undefined): boolean {
  if (scope.kind === "region") return scope.region === region
  if (!scope.onlyProduction || region === undefined) return true
  // A migration in a sandbox that uses production's database is a change of production.
  return productionRegions(app).some(
    ({ name }) => name === region || usesAnyOf(app, region, triedDatabases(app, name)),
  )
}

type Check = (
  moment: Moment,
  scope: Scope,
) => { readonly because: string; readonly until?: Instant } | undefined

const checks: Readonly<Record<BlockerKind, Check>> = {
  "kill-switch": ({ limits }) => (limits?.killed ? { because: limits.killed } : undefined),
  "disk-full": ({ limits }) => (limits?.nothingNew ? { because: limits.nothingNew } : undefined),
  paused: ({ state: { paused } }) => paused && { because: `paused by ${paused.by}: ${paused.reason}` },
  locked({ state, at }, { region }) {
    if (isOverridden(state, region, at)) return undefined
    const lock = state.locks.find((one) => locksRegion(state, one, region))
    return lock && { because: `locked by ${lock.by}: ${lock.because}` }
  },
  suspected({ state }, { region, release }) {
    if (release === undefined || isHotfix(state, commitOf(release))) return undefined
    const suspect = state.regions
      .flatMap((other) => (other.name === region ? [] : (stableIn(state, other) ?? [])))
      .find((serving) => serving.release === release && holdsBackPromotion(serving))
    return suspect && { because: `it is suspected of harm in ${suspect.region}` }
  },
  frozen({ state, at }, { region, policy }) {
    if (region === undefined || isOverridden(state, region, at)) return undefined
    for (const window of policy?.freeze ?? []) {
      const until = window.regions && !window.regions.includes(region) ? undefined : frozenUntil(window, at)
      if (until !== undefined)
        return { because: `frozen: ${window.name} (${window.when}, ${window.zone})`, until }
    }
    return undefined
  },
}
