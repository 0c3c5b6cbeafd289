import type { InstanceShare, Measurement, Observation } from "../model/measurement.ts"
import { mergeHistograms } from "./histogram.ts"
import type { ObservedInterval } from "./observed-interval.ts"

/**
 * An interval in which one side had no request. It is added to the next ones until both sides have some; this
 * depends on the traffic only, never on failures.
 */
export type WaitingInterval = { readonly phase: ObservedInterval["phase"]; readonly interval: Measurement }

type Amounts = { readonly canary: number | undefined; readonly control: number | undefined }

/** Whether an interval with these amounts should wait for more. */
export const isTrafficThin = (
  { canary, control: baseline, told: configured }: Measurement,
  amounts: Amounts,
): boolean =>
  isCounted(canary) &&
  isCounted(baseline) &&
  amounts.canary !== undefined &&
  amounts.control !== undefined &&
  ((amounts.canary === 0 &&
    isByChance(configured?.assigned?.control ?? amounts.control, configured?.share)) ||
    (amounts.control === 0 &&
      isByChance(configured?.assigned?.canary ?? amounts.canary, configured && 1 - configured.share)))

/** Limits for silence by chance: the expected requests, or the other side's where the share is unknown. */
const [maxDue, maxElsewhere] = [7, 100]

const isByChance = (elsewhere: number, share: number | undefined): boolean =>
  share === undefined || share >= 1 ? elsewhere <= maxElsewhere : (elsewhere * share) / (1 - share) <= maxDue

const isCounted = (seen: Observation | undefined): boolean =>
  seen?.kind === "proportion" || seen?.kind === "histogram" || seen?.kind === "events"

/** The waiting interval and the next one combined; undefined where they cannot be added. */
export function joinIntervals(
  thin: WaitingInterval,
  next: Measurement,
  phase: ObservedInterval["phase"],
): Measurement | undefined {
  const { interval } = thin
  if (thin.phase !== phase || interval.told?.share !== next.told?.share) return undefined
  const canary = sumOf(interval.canary, next.canary)
  const baseline = sumOf(interval.control, next.control)
  return canary && baseline ? { ...next, from: interval.from, canary, control: baseline } : undefined
}

function sumOf(a: Observation | undefined, b: Observation | undefined): Observation | undefined {
  if (a?.kind === "proportion" && b?.kind === "proportion")
    return { kind: a.kind, total: a.total + b.total, bad: a.bad + b.bad, ...instancesOfBoth(a, b) }
  if (a?.kind === "events" && b?.kind === "events")
    return {
      kind: a.kind,
      events: a.events + b.events,
      exposure: a.exposure + b.exposure,
      ...(a.requests === undefined || b.requests === undefined ? {} : { requests: a.requests + b.requests }),
    }
  if (a?.kind === "histogram" && b?.kind === "histogram" && String(a.edges) === String(b.edges))
    return { ...b, buckets: mergeHistograms(a.buckets, b.buckets), ...instancesOfBoth(a, b) }
  return undefined
}

type Breakdown = { readonly instances?: readonly InstanceShare[] | undefined }

function instancesOfBoth(a: Breakdown, b: Breakdown): Breakdown {
  const sums = new Map<string, InstanceShare>()
  for (const { id, n, sum, squares } of [...(a.instances ?? []), ...(b.instances ?? [])]) {
    const known = sums.get(id)
    sums.set(id, {
      id,
      n: n + (known?.n ?? 0),
      sum: sum + (known?.sum ?? 0),
      squares: squares + (known?.squares ?? 0),
    })
  }
  return sums.size > 0 ? { instances: [...sums.values()] } : {}
}
