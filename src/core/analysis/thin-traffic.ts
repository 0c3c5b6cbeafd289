import type { Hint } from "../model/finding.ts"
import { historyName, type SignalName } from "../model/signal-table.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Duration } from "../model/time.ts"
import { leaning, type Verdict, worthWaiting } from "../model/verdict.ts"
import { errorVerdict } from "../rollout/failing-baseline.ts"
import type { StageTraffic } from "../state/input.ts"
import { type Rollout, regionPolicy } from "../state/rollout.ts"

/** `doubt`: waiting cannot be expected to settle it. `suspicion`: it keeps the window open, as with any traffic. */
type Concern = "doubt" | "suspicion"

const { earlyEnd } = thresholds

export const crashesName = "crashes"

/** Time settles these hints, or they are about many requests already. */
const suspicions: readonly string[] = [crashesName, historyName, "cpu_usage" satisfies SignalName]

export const requestsIn = ({ canary, baseline = 0 }: StageTraffic): number => canary + baseline

export const perMinute = (traffic: StageTraffic): number =>
  (60_000 * requestsIn(traffic)) / Math.max(1, traffic.duration)

/**
 * Whether even the full window would prove nothing, and verification by use continues after the promotion. A team that has
 * written its own harm budget gets the evidence that it has asked for.
 */
export function isThin(rollout: Rollout, traffic: StageTraffic): boolean {
  const { compare, ramp, watch } = regionPolicy(rollout)
  const isVerifiedLater = rollout.policy.signals?.usage === true && watch !== undefined
  return isVerifiedLater && !ramp && !compare?.undecided && perMinute(traffic) < earlyEnd.thinTraffic
}

/** How much longer the hints and verdicts keep a window with thin traffic open; infinite while one is a suspicion. */
export function timeForConcerns(
  rollout: Rollout,
  { duration }: StageTraffic,
  verdicts: readonly Verdict[],
  hints: readonly Hint[],
): Duration {
  const concerns = [
    ...hints.map(({ signal }): Concern => (suspicions.includes(signal) ? "suspicion" : "doubt")),
    ...verdicts.flatMap((verdict) => concernOf(rollout, verdict) ?? []),
  ]
  if (concerns.includes("suspicion")) return Number.POSITIVE_INFINITY
  return concerns.length > 0 ? earlyEnd.withHint - duration : 0
}

function concernOf(rollout: Rollout, verdict: Verdict): Concern | undefined {
  const { metric, kind, pending, controlAlsoBad, logEvidence, exceeds, canary } = verdict
  if ((kind !== "ok" && kind !== "unsure") || controlAlsoBad) return "suspicion"
  const isProbablyWorse = logEvidence >= leaning || exceeds === "wholly"
  // With so few requests, instances stay cold for the whole window, and a busy machine delays some by chance.
  if (comparesLatency(rollout, metric)) return isProbablyWorse ? "doubt" : undefined
  if (pending) return metric === ("endpoints" satisfies SignalName) ? "doubt" : "suspicion"
  if (isProbablyWorse) return "suspicion"
  if (logEvidence < worthWaiting) return undefined
  const failed = Math.round((canary?.value ?? 0) * (canary?.samples ?? 0))
  return errorVerdict(rollout, [verdict]) && failed < 2 ? "doubt" : "suspicion"
}

const comparesLatency = ({ policy }: Rollout, metric: string): boolean =>
  policy.metrics.some(
    ({ name, kind, source, max }) =>
      name === metric && kind === "latency-quantile" && source.type === "router" && max === undefined,
  )
