import { formatPercent } from "../model/format-numbers.ts"
import type { Copies } from "../model/measurement.ts"

export const noCopies: Copies = { made: 0, dropped: 0 }

export const addCopies = (past: Copies, { made, dropped }: Copies): Copies => ({
  made: past.made + made,
  dropped: past.dropped + dropped,
})

/**
 * The tolerated fraction of dropped mirrored requests. Drops occur when the canary is slow, which biases the
 * rest.
 */
const tolerated = 0.1
/** Fewer dropped mirrored requests are ignored: the candidate may have started a little later. */
const fewest = 20

/** Why the compared mirrored requests are not representative; undefined while few were dropped. */
export function missingCopies({ made, dropped }: Copies): string | undefined {
  const share = dropped / Math.max(1, made + dropped)
  if (dropped < fewest || share <= tolerated) return undefined
  return `${formatPercent(share)} of mirrored requests were dropped, probably because the canary was slow, so the comparison is incomplete; try a lower mirror.sample`
}
