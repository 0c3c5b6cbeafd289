import { blockerOf } from "../conditions/blockers.ts"
import type { Draft } from "../evolve/draft.ts"
import { isLeft } from "../instances/servers.ts"
import type { RolloutNumber } from "../model/ids.ts"
import type { Hours } from "../model/policy.ts"
import type { Instant } from "../model/time.ts"
import type { Application, Region } from "../state/application.ts"
import type { LocalTime } from "../state/limits.ts"
import { stableIn, webInstances } from "../state/places.ts"
import { regionPolicy } from "../state/rollout.ts"
import { isInUse } from "../state/service-usage.ts"

/** Whether a rollout is in progress, forward or back; one that is still queued is not. */
const moves = (app: Application): boolean =>
  app.regions.some(({ active }) => active !== undefined && app.rollouts[active]?.phase.name !== "queued")

/** How many instances of a pool are ready, and how many it should have. */
export function strengthOf(
  app: Application,
  region: Region,
  pool: RolloutNumber,
): { readonly ready: number; readonly size: number } {
  const rollout = app.rollouts[pool]
  const ready = webInstances(region).filter(
    (one) =>
      one.pool === pool &&
      one.state === "ready" &&
      !one.retired &&
      !one.condemned &&
      !isLeft(app, one.server),
  ).length
  return { ready, size: rollout ? regionPolicy(rollout).size : 0 }
}

/**
 * Why no drill or planned failure may begin now; undefined when no rollout moves, nothing restricts the
 * application, and every region has its full strength and all its traffic.
 */
export function whyNotIdle(draft: Draft): string | undefined {
  const { state, limits, at } = draft
  // An override is for emergencies, so it does not make a drill possible.
  const { override: _, ...withoutOverride } = state
  const [blocker] = state.regions.flatMap(
    (region) =>
      blockerOf({ state: withoutOverride, at, limits }, "start", {
        region: region.name,
        policy: stableIn(state, region)?.policy,
      }) ?? [],
  )
  if (blocker) return blocker.because
  if (state.regions.some(({ maintenance }) => maintenance)) return "the application is in maintenance mode"
  if (moves(state)) return "a rollout is in progress"
  if (state.regions.some((region) => stableIn(state, region)?.suspicion))
    return "a region is worse than before its latest release"
  if (Object.keys(state.left ?? {}).length > 0) return "a server is unreachable or drained"
  const down = state.services?.find((one) => one.report?.state !== "ready" && isInUse(state, one))
  if (down) return `the service ${down.name} in ${down.region} is not ready`
  const weak = state.regions.find((region) => !hasFullCapacity(state, region))
  if (weak) return `${weak.name} is below full capacity`
  const changing = state.regions.find((region) => !isSteady(region))
  return changing && `an instance in ${changing.name} is starting, stopping or unhealthy`
}

function hasFullCapacity(app: Application, region: Region): boolean {
  if (region.stable === undefined) return true
  const { ready, size } = strengthOf(app, region, region.stable)
  return ready >= size && (region.weights[region.stable] ?? 0) > 99.99
}

const isSteady = ({ stable, instances }: Region): boolean =>
  Object.values(instances).every(
    ({ state, retired, condemned }) => stable !== undefined && state === "ready" && !retired && !condemned,
  )

/** Whether a moment lies within the hours; false for an unknown time zone. */
export function isWithin(
  hours: Hours | undefined,
  at: Instant,
  local: ((at: Instant, zone: string) => LocalTime) | undefined,
): boolean {
  if (!hours) return true
  const now = hours.zone === "UTC" ? inUtc(at) : local?.(at, hours.zone)
  if (!now || !hours.days.includes(now.day)) return false
  return hours.from <= now.minute && now.minute < hours.until
}

const day = 86_400_000
const thursday = 4

function inUtc(at: Instant): LocalTime {
  const days = Math.floor(at / day)
  return { day: (((days + thursday) % 7) + 7) % 7, minute: Math.floor((at - days * day) / 60_000) }
}
