import type { Watch } from "../model/symptom.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Duration, Instant } from "../model/time.ts"
import { suspectedLoop } from "../releases/crash-rule.ts"
import { signalsOf } from "../releases/intended-changes.ts"
import type { Application, Region } from "../state/application.ts"
import { dataChangeIn } from "../state/data-switch.ts"
import { activeIn, lastStartedIn, stableIn, unhealthySince } from "../state/places.ts"
import { web } from "../state/process-types.ts"
import { isOpen, type Rollout, regionPolicy } from "../state/rollout.ts"
import { isExperimenting, isSwapped, regionSuspicionOf } from "../state/suspicion.ts"
import { testedSince } from "./fresh-instances.ts"

/** The releases that are compared with the time before them now; at most one per region. */
export const watchesOf = (app: Application, now: Instant): readonly Watch[] =>
  app.regions.flatMap((region) => {
    const rollout = watchedIn(app, region, now)
    if (rollout?.from === undefined || rollout.startedAt === undefined) return []
    const { number, from, startedAt, phase } = rollout
    const suspicion = regionSuspicionOf(rollout)
    const isRollingOut = phase.name !== "succeeded"
    return [
      {
        rollout: number,
        region: region.name,
        previous: from,
        startedAt,
        resumedAt: endOfLaterRollout(app, rollout),
        isRollingOut,
        accept: acceptedOf(app, rollout),
        outage: isRollingOut ? undefined : outageOf(rollout, region, now),
        unhealthySince: unhealthySince(region, number),
        suspicion: suspicion && {
          symptom: suspicion.symptom,
          since: suspicion.since,
          testedSince: testedSince(app, region, rollout),
          isSwapped: isSwapped(rollout),
        },
      },
    ]
  })

function endOfLaterRollout(app: Application, { region, number }: Rollout): Instant | undefined {
  const last = lastStartedIn(app, region)
  return last && last.number > number ? last.endedAt : undefined
}

/** The release in progress if it is compared, or else the stable one until its data is changed. A queued release ends nothing. */
export function latestIn(app: Application, region: Region): Rollout | undefined {
  if (app.removed || app.ahead || region.restore || region.displaced) return undefined
  const active = activeIn(app, region)
  if (active && active.phase.name !== "queued")
    return isOpen(active) && regionPolicy(active).compare ? active : undefined
  const stable = stableIn(app, region)
  return stable && !app.quarantine[stable.release] && !dataChangeIn(app, region) ? stable : undefined
}

/** The latest release, during its rollout and until its watch ends. */
export function watchedIn(app: Application, region: Region, now: Instant): Rollout | undefined {
  const latest = latestIn(app, region)
  if (!latest || !usesHistory(latest)) return undefined
  const isWatched = isOpen(latest) || now < (watchedUntil(latest) ?? now) || isExperimenting(latest)
  return isWatched ? latest : undefined
}

/** Turning `memory_growth` off accepts any growth of memory. */
function acceptedOf(app: Application, rollout: Rollout): readonly string[] {
  const { accept = [], enabled = [] } = signalsOf(app, rollout) ?? {}
  return enabled.includes("memory_growth") ? accept : [...accept, "memory"]
}

/** Whether the history may hold what a signal stores, such as paths: no release in service has turned it off. */
export const recordsFor = (app: Application, signal: "endpoints" | "log_errors"): boolean =>
  app.regions
    .flatMap((region) => [stableIn(app, region), activeIn(app, region)])
    .every(
      (rollout) =>
        !rollout || (rollout.policy.signals?.history && rollout.policy.signals.enabled.includes(signal)),
    )

const usesHistory = ({ purpose, from, policy }: Rollout): boolean =>
  purpose === "deploy" && from !== undefined && policy.signals?.history === true

/** The end of the watch after a successful rollout. */
export function watchedUntil(rollout: Rollout): Instant | undefined {
  const { watch } = regionPolicy(rollout)
  return watch !== undefined && usesHistory(rollout) && rollout.phase.name === "succeeded"
    ? rollout.phase.at + watch
    : undefined
}

/** The latest end of the wait for use. A region without a watch does not wait. */
export const verifiedUntil = (rollout: Rollout): Instant | undefined =>
  rollout.phase.name === "succeeded" && regionPolicy(rollout).watch !== undefined
    ? rollout.phase.at + thresholds.usage.period
    : undefined

/** An instance that is unhealthy for less than this may only be pausing. */
const unhealthyFor: Duration = 20_000

/** Whether every web instance of the pool has been failing its health check for a while. */
export const isUnhealthy = ({ number }: Rollout, region: Region, now: Instant): boolean =>
  now - (unhealthySince(region, number) ?? now) >= unhealthyFor

function outageOf(rollout: Rollout, region: Region, now: Instant): string | undefined {
  if (isUnhealthy(rollout, region, now)) return "all of its instances fail their health check"
  return suspectedLoop(rollout, web, now)
}
