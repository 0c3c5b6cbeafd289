import { latestServing } from "../instances/traffic.ts"
import { enabledSignals } from "../model/signals.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Instant } from "../model/time.ts"
import type { RegionUsage, Verification } from "../model/usage.ts"
import { acceptedChanges } from "../releases/intended-changes.ts"
import { tolerancesOf } from "../responses/outcome-rules.ts"
import type { Application, Region } from "../state/application.ts"
import { activeIn, stableIn } from "../state/places.ts"
import { isOpen, type Rollout, regionPolicy } from "../state/rollout.ts"
import { usageSuspicionOf } from "../state/suspicion.ts"
import { latestIn } from "./watch.ts"

/** The releases of a region whose uses are recorded or compared; undefined while no record is kept there. */
export function usageIn(app: Application, region: Region, now: Instant): RegionUsage | undefined {
  const [serving, stable, active] = [latestServing(app, region), stableIn(app, region), activeIn(app, region)]
  if (app.removed || !(serving ?? active)?.policy.signals?.usage) return undefined
  const judged = verifiedIn(app, region, now)
  const candidates = [app.rollouts[stable?.from ?? 0], stable, active && isOpen(active) ? active : undefined]
  const verifications = candidates.flatMap((rollout): readonly Verification[] => {
    if (rollout?.from === undefined || !isVerifiable(app, rollout)) return []
    const { number, from, phase, policy, suspicion, clearedAt = 0, dismissedChanges = [] } = rollout
    const isRollingOut = rollout === active
    if (!isRollingOut && phase.name !== "succeeded") return []
    return [
      {
        rollout: number,
        previous: from,
        isRollingOut,
        isJudged: rollout === judged,
        isOver: !isRollingOut && (rollout !== stable || now >= (verifiedUntil(rollout) ?? now)),
        signals: enabledSignals(policy.signals),
        tolerances: tolerancesOf(policy.metrics),
        accept: [...acceptedChanges(app, rollout), ...dismissedChanges],
        clearedAt,
        suspicion: suspicion && { since: suspicion.since, symptom: usageSuspicionOf(rollout)?.symptom },
      },
    ]
  })
  return { serving: serving?.number, verifications }
}

/** The release whose uses are judged: the latest, during its rollout and until the wait for use ends. */
export function verifiedIn(app: Application, region: Region, now: Instant): Rollout | undefined {
  const latest = latestIn(app, region)
  if (!latest || !isVerifiable(app, latest)) return undefined
  return isOpen(latest) || now < (verifiedUntil(latest) ?? now) ? latest : undefined
}

const isVerifiable = (app: Application, { purpose, from, policy, release }: Rollout): boolean =>
  purpose === "deploy" && from !== undefined && policy.signals?.usage === true && !app.quarantine[release]

/** The latest end of the wait for use. A region without a watch does not wait. */
export const verifiedUntil = (rollout: Rollout): Instant | undefined =>
  rollout.phase.name === "succeeded" && regionPolicy(rollout).watch !== undefined
    ? rollout.phase.at + thresholds.usage.period
    : undefined
