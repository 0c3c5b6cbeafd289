import { formatPercent } from "../model/format-numbers.ts"
import type { ConfiguredWeight } from "../model/measurement.ts"
import { thresholds } from "../model/thresholds.ts"
import type { Bets } from "./bets.ts"
import { bettingRules, openBets, settle } from "./bets.ts"
import type { Dispersion } from "./dispersion.ts"
import { scatterOf, usualDispersion, withSplit } from "./dispersion.ts"
import { effectsOf } from "./effects.ts"
import { riskRatioLogEs } from "./risk-ratio.ts"

/**
 * Tests whether canary and baseline got their configured shares of the requests ("sample ratio mismatch").
 * Otherwise the sides may have had different kinds of requests, whose rates are not comparable.
 */
export type Split = {
  readonly more: Bets
  readonly fewer: Bets
  readonly dispersion: Dispersion
  readonly canary: number
  readonly all: number
  /** The expected number of canary requests. */
  readonly due: number
  /** The requests behind `all`, where that counts assignments. */
  readonly requests?: number | undefined
  /** A side could not serve, and has had no request since. */
  readonly interrupted?: boolean | undefined
  readonly gap?: Gap | undefined
  /** The gaps that were left out of the test. */
  readonly outages?: number | undefined
}

/** The intervals since one side's last request, the requests that it was due in them, and the test before them. */
type Gap = { readonly side: "canary" | "control"; readonly due: number; readonly before: Split }

/** A side that drops out more often than this is not receiving its share. */
const maxOutages = 3

const ratios = effectsOf([1.3, 2, 6])
const betRules = bettingRules([1, 1, 1])

/** The tolerated factor on the odds of a share, for instance for kept connections or replaced instances. */
const tolerated = 1.25
/** The same for sticky users, who send different numbers of requests. */
const toleratedOfUsers = 2.5

/** The false-mismatch rate, and the maximum evidence per evaluation. */
const alpha = 0.001
const proof = -Math.log(alpha)
const atOnce = proof / 3

export const noSplit: Split = {
  more: openBets(betRules),
  fewer: openBets(betRules),
  dispersion: usualDispersion,
  canary: 0,
  all: 0,
  due: 0,
}

/** Scales weights to an exposure far above any count. */
const exposure = 1e9

/**
 * The test after one interval with these requests on the two sides. Where the router counts assignments, they are
 * tested instead, so that a heavy sticky client weighs no more than any other.
 */
export function addTraffic(
  past: Split,
  configured: ConfiguredWeight,
  canary: number,
  baseline: number,
): Split {
  if (!configured.assigned) return addUnits(past, configured, canary, baseline)
  const requests = (past.requests ?? past.all) + canary + baseline
  return { ...addUnits(past, configured, configured.assigned.canary, configured.assigned.control), requests }
}

function addUnits(past: Split, configured: ConfiguredWeight, canary: number, baseline: number): Split {
  const all = canary + baseline
  // Its traffic failed over before detection, and returned some time after it was ready.
  if (configured.share === 0 || configured.share === 1) return { ...noSplit, interrupted: true }
  if (all === 0 || (past.interrupted && (canary === 0 || baseline === 0))) return past
  const units = { canary, control: baseline }
  const base = past.gap && units[past.gap.side] > 0 ? afterGap(past, past.gap) : past
  const next = { ...tested(base, configured, canary, baseline), outages: base.outages }
  if (canary > 0 && baseline > 0) return next
  const side = canary === 0 ? "canary" : "control"
  const due = all * (canary === 0 ? configured.share : 1 - configured.share) + (base.gap?.due ?? 0)
  return { ...next, gap: { side, due, before: base.gap?.before ?? base } }
}

/**
 * Leaves an outage out of the test once it is over. A lost node's instances count as ready until they are replaced,
 * and the evidence from that time would outweigh all later traffic.
 */
function afterGap(split: Split, { due, before }: Gap): Split {
  const outages = split.outages ?? 0
  if (due < thresholds.silence.noData || outages >= maxOutages) return { ...split, gap: undefined }
  return { ...before, outages: outages + 1 }
}

function tested(past: Split, configured: ConfiguredWeight, canary: number, baseline: number): Split {
  const all = canary + baseline
  const n = { canary: configured.share * exposure, control: (1 - configured.share) * exposure }
  const phi = scatterOf(past.dispersion)
  const r = configured.sticky ? toleratedOfUsers : tolerated
  const test = (bets: Bets, of: "canary" | "control") => {
    const [n1, k1, n0, k0] =
      of === "canary" ? [n.canary, canary, n.control, baseline] : [n.control, baseline, n.canary, canary]
    const logEs = riskRatioLogEs({ n1, k1, n0, k0 }, { r, d: 0 }, ratios, phi)
    return settle(bets, betRules, logEs, atOnce)
  }
  return {
    more: test(past.more, "canary"),
    fewer: test(past.fewer, "control"),
    dispersion: withSplit(
      past.dispersion,
      { n1: n.canary, k1: canary, n0: n.control, k0: baseline },
      "exposure",
    ),
    canary: past.canary + canary,
    all: past.all + all,
    due: past.due + configured.share * all,
  }
}

export type Mismatch = {
  /** True when the canary got too few requests, as when a router leaves out failing instances. */
  readonly starved: boolean
  readonly because: string
}

/** Undefined as long as the split may be the configured one. */
export function mismatchOf({ more, fewer, canary, all, due }: Split): Mismatch | undefined {
  const starved = fewer.log >= proof
  if (!starved && more.log < proof) return undefined
  return {
    starved,
    because:
      `the canary received ${formatPercent(canary / all)} of requests, but its weight is ${formatPercent(due / all)}: ` +
      "canary and baseline cannot be compared",
  }
}
