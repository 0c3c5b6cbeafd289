import type { Trend } from "../../model/symptom.ts"
import type { Duration, Instant } from "../../model/time.ts"

/** `bad` events in `total` requests or minutes. */
export type Sample = {
  readonly from: Instant
  readonly to: Instant
  readonly bad: number
  readonly total: number
}

/** The latest samples, all through which a rate was too high. `window`: the shortest time that shows it. */
export type Excess = Sample & { readonly window: Duration }

/** Fewer events than this may be one unlucky client. */
export const minEvents = 10

/**
 * Finds an excess that lasts until the newest sample: each quarter of it must reach the limit, so that a hiccup
 * is none however deep it is. `minDuration` may depend on the rate.
 */
export function lastingExcess(
  samples: readonly Sample[],
  limit: number,
  minDuration: (rate: number) => Duration,
): Excess | undefined {
  const newest = samples.at(-1)
  if (!newest) return undefined
  const [bad, total] = [suffixSums(samples, "bad"), suffixSums(samples, "total")]
  let found: Excess | undefined
  for (let count = 2; count <= samples.length; count++) {
    const first = samples[samples.length - count]
    const [events = 0, size = 0] = [bad[count], total[count]]
    if (!first || first.bad < limit * first.total || events < minEvents) continue
    const duration = newest.to - first.from
    const isLasting = [0, 1, 2, 3].every((quarter) => {
      const [start, end] = [Math.round((quarter * count) / 4), Math.round(((quarter + 1) * count) / 4)]
      const between = (sums: readonly number[]): number => (sums[end] ?? 0) - (sums[start] ?? 0)
      return between(bad) >= limit * between(total)
    })
    if (isLasting && duration >= minDuration(events / size))
      found = { from: first.from, to: newest.to, bad: events, total: size, window: found?.window ?? duration }
  }
  return found
}

/** Element `n` is the sum of the newest `n` samples. */
function suffixSums(samples: readonly Sample[], key: "bad" | "total"): readonly number[] {
  const sums = [0]
  for (const sample of samples.toReversed()) sums.push((sums.at(-1) ?? 0) + sample[key])
  return sums
}

/** Whether a known excess has ended, judged by the samples since the latest change. */
export function trendOf(
  samples: readonly Sample[],
  { limit, rate, window }: { readonly limit: number; readonly rate: number; readonly window: Duration },
): Trend {
  const end = samples.at(-1)?.to ?? 0
  let [bad, total] = [0, 0]
  for (const sample of samples.toReversed()) {
    bad += sample.bad
    total += sample.total
    // Without enough traffic, an absence of failures says nothing.
    if (end - sample.from < window || total * rate < minEvents / 2) continue
    if (bad < total * Math.min(limit, rate / 2)) return "normal"
    break
  }
  return lastingExcess(samples, limit, () => 0.75 * window) ? "worse" : "unclear"
}
