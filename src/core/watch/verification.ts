import { swappedIn } from "../instances/swap.ts"
import { latestServing } from "../instances/traffic.ts"
import { enabledSignals } from "../model/signals.ts"
import type { Instant } from "../model/time.ts"
import type { RegionUsage, Verification } from "../model/usage.ts"
import { acceptedChanges } from "../releases/intended-changes.ts"
import { tolerancesOf } from "../responses/outcome-rules.ts"
import type { Application, Region } from "../state/application.ts"
import { dataChangeIn } from "../state/data-switch.ts"
import { activeIn, stableIn } from "../state/places.ts"
import { isOpen, type Rollout } from "../state/rollout.ts"
import { usageSuspicionOf } from "../state/suspicion.ts"
import { webFreshSince } from "./fresh-instances.ts"
import { errorWatchIn, recordsErrors } from "./new-errors.ts"
import { latestIn, verifiedUntil, watchedIn } from "./watch.ts"
import { workerWatchIn } from "./worker-faults.ts"

/** The releases of a region whose uses are recorded or compared; undefined while no record is kept there. */
export function usageIn(app: Application, region: Region, now: Instant): RegionUsage | undefined {
  const [serving, stable, active] = [latestServing(app, region), stableIn(app, region), activeIn(app, region)]
  const latest = serving ?? active
  const recordsUses = latest?.policy.signals?.usage === true
  if (app.removed || !latest || !(recordsUses || recordsErrors(latest))) return undefined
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
        isWatched: rollout === watchedIn(app, region, now),
        isOver:
          !isRollingOut &&
          (rollout !== stable ||
            dataChangeIn(app, region) !== undefined ||
            now >= (verifiedUntil(rollout) ?? now)),
        signals: enabledSignals(policy.signals),
        tolerances: tolerancesOf(policy.metrics),
        accept: [...acceptedChanges(app, rollout), ...dismissedChanges],
        excused: rollout.excusedEndpoints ?? [],
        clearedAt,
        freshSince: rollout.restartedAt === undefined ? 0 : webFreshSince(app, region, rollout, now),
        suspicion: suspicion && { since: suspicion.since, symptom: usageSuspicionOf(rollout)?.symptom },
      },
    ]
  })
  return {
    // Ignore a release that serves only for an experiment, so that its failures do not become the record.
    serving: swappedIn(app, region) ? undefined : serving?.number,
    verifications: recordsUses ? verifications : [],
    recordsUses,
    logging: stable && recordsErrors(stable) ? stable.number : undefined,
    errorWatch: errorWatchIn(app, region, now),
    workerWatch: workerWatchIn(app, region, now),
  }
}

/** The release whose uses are judged: the latest, during its rollout and until the wait for use ends. */
export function verifiedIn(app: Application, region: Region, now: Instant): Rollout | undefined {
  const latest = latestIn(app, region)
  if (!latest || !isVerifiable(app, latest)) return undefined
  return isOpen(latest) || now < (verifiedUntil(latest) ?? now) ? latest : undefined
}

const isVerifiable = (app: Application, { purpose, from, policy, release }: Rollout): boolean =>
  purpose === "deploy" && from !== undefined && policy.signals?.usage === true && !app.quarantine[release]
