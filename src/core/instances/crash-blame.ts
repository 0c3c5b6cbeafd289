import { ongoingServerFaultIn, serverFaultIn } from "../conditions/server-fault.ts"
import type { Draft } from "../evolve/draft.ts"
import type { Blame } from "../model/crash-record.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Duration } from "../model/time.ts"
import type { Instance, Region } from "../state/application.ts"
import { isOrderly, lastRunOf } from "../state/crashes.ts"
import type { Exit } from "../state/events.ts"
import { wantedPools } from "../state/places.ts"
import { sizeOf, typeOf, web } from "../state/process-types.ts"
import { cannotStart } from "../state/restarts.ts"
import type { Rollout } from "../state/rollout.ts"
import { instancesOf } from "./pool-sizes.ts"

const { coincidence } = thresholds.crashes

/** The time for which an outage that an experiment has shown is assumed to last. */
const outageLastsFor: Duration = 30 * 60_000

/** A worker that ends sooner has done no work. */
const shortestShift: Duration = 10_000

/** Records the end of an instance, and who is to blame. `restarts`: its exits so far, if it is restarted in place. */
export function recordCrash(
  draft: Draft,
  region: Region,
  instance: Instance,
  exit: Exit,
  restarts?: number,
): void {
  draft.conclude(
    {
      type: "instance-crashed",
      region: region.name,
      instance: instance.id,
      exit,
      ...(restarts !== undefined && { restarts }),
      ...(exit.lost ? { lost: true } : { blame: blameFor(draft, region, instance, exit) }),
    },
    exit.because,
  )
}

/** Excuses recent crashes afterwards, because an application often notices a fault before the agent does. */
export function excuseCrashes(draft: Draft, region: Region): void {
  for (const number of wantedPools(region)) {
    const pool = draft.rollout(number)
    const isBlamed = Object.values(pool?.crashes ?? {}).some(
      ({ series, latest }) => series && draft.at - latest.at < coincidence,
    )
    const cause = pool && isBlamed && outsideCause(draft, region, pool)
    if (cause) draft.conclude({ type: "crashes-excused", rollout: number, blame: cause.blame }, cause.because)
  }
}

function blameFor(draft: Draft, region: Region, instance: Instance, exit: Exit): Blame {
  const pool = draft.rollout(instance.pool)
  if (!pool) return "release"
  if (isIntended(draft, pool, instance, exit)) return "nobody"
  return outsideCause(draft, region, pool)?.blame ?? "release"
}

/** Many workers exit after a number of jobs, and expect to be restarted. */
function isIntended({ at }: Draft, { policy }: Rollout, instance: Instance, exit: Exit): boolean {
  const { startedAt, wasHealthy } = lastRunOf(instance)
  const isBesideWeb = typeOf(instance) !== web
  if (isBesideWeb && exit.code === 0 && instance.state === "ready") return true
  const isWorker = isBesideWeb || Boolean(policy.run.health.runs)
  return isWorker && wasHealthy && isOrderly(exit) && at - startedAt >= shortestShift
}

type OutsideCause = { readonly blame: Extract<Blame, "server" | "shared">; readonly because: string }

function outsideCause(draft: Draft, region: Region, pool: Rollout): OutsideCause | undefined {
  // Dependencies are often down during maintenance.
  if (region.maintenance && pool.hadTraffic) return { blame: "server", because: "maintenance began" }
  // A pool without traffic has no connections to lose, and usually starts just after a new service.
  const fault = (pool.hadTraffic ? serverFaultIn : ongoingServerFaultIn)(draft, region.name)
  if (fault !== undefined) return { blame: "server", because: fault }
  const previous = draft.rollout(pool.from ?? 0)
  if (!previous) return undefined
  // A baseline that cannot start may be what the rollout repairs, so its failed starts explain nothing.
  const hasJustCrashed = Object.values(previous.crashes ?? {}).some(
    ({ failedStarts, latest }) => failedStarts === 0 && draft.at - latest.at < coincidence,
  )
  const isKeptAndDown =
    region.stable === pool.number && region.kept.includes(previous.number) && cannotStart(previous, web)
  return hasJustCrashed || isKeptAndDown || hasStoppedInLoop(draft, region, pool, previous)
    ? { blame: "shared", because: "the previous release crashes too" }
    : undefined
}

/** Whether the previous release was in a crash loop when an experiment last ran it. It cannot show more while it is stopped. */
const hasStoppedInLoop = ({ at }: Draft, region: Region, pool: Rollout, previous: Rollout): boolean =>
  Object.entries(previous.crashes ?? {}).some(
    ([type, { consecutive, latest }]) =>
      consecutive > sizeOf(previous, type) &&
      latest.at > (pool.experiments?.[0] ?? at) &&
      at - latest.at < outageLastsFor &&
      instancesOf(region, previous, type).length === 0,
  )
