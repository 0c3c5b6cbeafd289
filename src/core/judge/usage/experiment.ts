import { sumOf } from "../../model/counts.ts"
import { type Proportion, rateOf } from "../../model/proportion.ts"
import { thresholds } from "../../model/thresholds.ts"
import type { Duration } from "../../model/time.ts"
import { isFailure, type UsageEvidence, type UsageSymptom, type Verification } from "../../model/usage.ts"
import { redirects } from "../../responses/outcomes.ts"
import { count, responseRules } from "../../responses/rules.ts"
import { excessLogE } from "../unpaired.ts"
import { hasSucceeded } from "./behaviour.ts"
import { type Observed, type ObservedUse, shownIn } from "./observations.ts"
import type { Behaviour, UsageRecord } from "./usage-record.ts"

const { usage } = thresholds

/** A failure that was followed by a success marks an endpoint as flaky for this long. */
const flakyFor: Duration = 15 * 60_000

/** Compares both releases at the suspected endpoints. The uses that raised the suspicion are no evidence for it. */
export function evidenceOn(
  symptom: UsageSymptom,
  { rollout, previous, freshSince = Number.POSITIVE_INFINITY }: Verification,
  observed: readonly Observed[],
  { trials }: UsageRecord,
): UsageEvidence {
  const all = observationsOf(symptom, observed)
  const own = all.filter(({ pool }) => pool === rollout)
  const older = all.filter(({ pool, at }) => pool === previous && at > symptom.foundAt)
  const canary = shownIn(own.filter(({ at }) => at > symptom.foundAt))
  const baseline = { k: older.filter(({ isSimilar }) => isSimilar).length, n: older.length }
  const affected = own.filter(({ shown }) => shown !== undefined)
  const lastAffectedAt = affected.at(-1)?.at ?? 0
  // Only an affected client's success counts, because a swap also serves clients whose requests work on both releases.
  const affectedClients = [...symptom.clients, ...affected.map(({ client }) => client)]
  const success = older.find((one) => !one.isSimilar && isAmong(affectedClients, one))
  // A dependency that has recovered also lets the previous release succeed, but the release then succeeds too.
  const workedAt = success?.at ?? Number.POSITIVE_INFINITY
  const returned = affected.filter(({ at }) => at > Math.max(workedAt, freshSince)).length
  // A flaky dependency also causes runs of failures, but usually has failed single requests before.
  const earlier = affected.find(({ at }) => at > symptom.since - flakyFor)?.at ?? symptom.since
  const failingSince = Math.min(earlier, symptom.since)
  const alwaysFails = isFailure(symptom) && rateOf(shownIn(own.filter(({ at }) => at >= failingSince))) === 1
  const isConfirmedBy = (onPrevious: Proportion): boolean =>
    (alwaysFails && returned >= 1 && onPrevious.k === 0 && onPrevious.n >= usage.previousSuccesses) ||
    (returned >= 2 && isFarWorse(canary, onPrevious))
  const isShared = baseline.k >= 2 && 2 * rateOf(baseline) >= (canary.n > 0 ? rateOf(canary) : symptom.rate)
  const since = own.filter(({ at }) => at > lastAffectedAt)
  const endpoints = new Set(symptom.changes.map(({ endpoint }) => endpoint))
  const counted = sumOf([...endpoints], (endpoint) => trials[rollout]?.[endpoint]?.failed ?? 0)
  return {
    result:
      (affected.length === 0 && own.length > 0) || hasRecovered(symptom, since)
        ? "recovered"
        : isConfirmedBy(baseline)
          ? "confirmed"
          : isShared
            ? "shared"
            : "open",
    failedOnPrevious: [...endpoints].filter((endpoint) =>
      observed.some(
        (one) =>
          one.endpoint === endpoint && one.observations.some((use) => use.isSimilar && older.includes(use)),
      ),
    ),
    lacksOnlySuccess: isConfirmedBy({ ...baseline, n: baseline.n + 1 }),
    release: canary,
    previous: baseline,
    affected: Math.max(affected.length, counted),
    lastAffectedAt,
    lastDivertedAt: older.at(-1)?.at ?? 0,
    hasWorked:
      symptom.lastWorkedOn === rollout ||
      own.some(({ at, shown }) => at < symptom.since && shown === undefined),
  }
}

const isFarWorse = (canary: Proportion, baseline: Proportion): boolean =>
  rateOf(canary) > 4 * rateOf(baseline) &&
  excessLogE([{ canary, baseline }], responseRules.serverError.margin) >= Math.log(usage.confirmation)

/** Oldest first. A use that failed in another way speaks neither for nor against the suspicion. */
function observationsOf(
  { changes, clients }: UsageSymptom,
  observed: readonly Observed[],
): readonly ObservedUse[] {
  const [gravest] = changes
  const tested = changes.filter(({ severity }) => severity === gravest?.severity)
  return [...Map.groupBy(tested, ({ endpoint }) => endpoint).values()]
    .flatMap(([change]) => {
      const same = observed.find(
        ({ endpoint, rule }) =>
          endpoint === change?.endpoint &&
          rule.path === change.path &&
          rule.onCanary(change.state) &&
          rule.variant(change.state) === change.variant,
      )
      return same?.observations.filter((one) => one.isSimilar || hasWorked(one, same.record)) ?? []
    })
    .filter((one) => clients.length > 1 || isAmong(clients, one))
    .sort((a, b) => a.at - b.at)
}

/** A restart may end a user's session, and the endpoint then redirects the request without doing its work. */
const hasWorked = (use: ObservedUse, { counts }: Behaviour): boolean =>
  hasSucceeded(use) && (!use.states.some(redirects) || count(counts, redirects) > 0)

const isAmong = (clients: readonly number[], { client, origin }: ObservedUse): boolean =>
  clients.includes(client) || clients.includes(origin)

/** `since`: the release's uses after the last affected one. A fault that affects few requests needs more of them. */
const hasRecovered = ({ rate, clients }: UsageSymptom, since: readonly ObservedUse[]): boolean =>
  since.length * rate >= usage.verified ||
  (rate === 1 && clients.every((client) => since.some((one) => isAmong([client], one))))
