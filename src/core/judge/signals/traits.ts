import type { Counts, Sides } from "../../model/signals.ts"
import { wholeRoute } from "../../model/visits.ts"
import { isAccepted } from "../../responses/accepted.ts"
import {
  looksChanged,
  maxRulesPerTrait,
  proportionsOf,
  rulesFor,
  showsNewFailure,
  type TraitRule,
} from "../../responses/trait-rules.ts"
import { examined, maxTraits, signalOf, type TraitId, traitOf } from "../../responses/traits.ts"
import { formatCount } from "../format-numbers.ts"
import { type EndpointData, endpointsIn } from "./features.ts"
import {
  type Change,
  grouped,
  hint,
  outOf,
  type Regression,
  type SignalResult,
  suspicious,
} from "./regression.ts"
import { addToTally, emptyTally, type Tally } from "./tally.ts"
import { excessLogE } from "./two-proportions.ts"

/** The evidence of `content` and `protection`. The router reports only the traits that look changed. */
export type TraitsState = {
  /** The features of `examined`. */
  readonly examined: Tally
  readonly traits: ReadonlyMap<string, TraitEvidence>
}

/** Its tally counts responses by state. */
type TraitEvidence = TraitId &
  Tally & {
    readonly endpoint: string
    /** By state, the intervals in which the canary showed it. */
    readonly intervals: Counts
  }

export const noTraits: TraitsState = { examined: emptyTally, traits: new Map() }

const maxReported = 1_000
/** Requests of one moment fail together. */
const minIntervals = 3

/** Anonymous access has one trait for each of a router's 300 endpoints, and often few requests. */
const standards = {
  access: { alphaShare: 0.5 / 300, suspicious },
  // A service has far more optional fields than endpoints, so more of them look suspicious by chance.
  others: { alphaShare: 0.5 / (maxTraits * maxRulesPerTrait), suspicious: Math.log(1_000) },
}

export function observeTraits(past: TraitsState, data: EndpointData): TraitsState {
  const traits = new Map(past.traits)
  for (const endpoint of endpointsIn(data))
    for (const side of ["baseline", "canary"] as const)
      for (const [feature, count] of Object.entries(data[side][endpoint] ?? {}).sort()) {
        const trait = traitOf(feature)
        if (!trait) continue
        const { kind, name, state } = trait
        const key = `${endpoint} ${kind} ${name}`
        if (!traits.has(key) && traits.size >= maxReported) continue
        const known = traits.get(key) ?? { kind, name, endpoint, ...emptyTally, intervals: {} }
        const intervals = (known.intervals[state] ?? 0) + Number(side === "canary")
        traits.set(key, {
          ...known,
          ...addToTally(known, data.weight, { canary: {}, baseline: {}, [side]: { [state]: count } }),
          intervals: { ...known.intervals, [state]: intervals },
        })
      }
  const totals = { canary: data.canary[wholeRoute] ?? {}, baseline: data.baseline[wholeRoute] ?? {} }
  return { examined: addToTally(past.examined, data.weight, totals), traits }
}

/** Undefined until responses of both releases have been examined. */
export function traitsResult(
  state: TraitsState,
  signal: keyof typeof examined,
  alpha: number,
  accept: readonly string[],
): SignalResult | undefined {
  const { canary = 0, baseline = 0 } = samplesOf(state.examined.total, examined[signal])
  if (canary === 0 || baseline === 0) return undefined
  const regressions = [...state.traits.values()]
    .filter(({ kind }) => signalOf(kind) === signal)
    .flatMap((trait) => regressionsOf(trait, alpha))
  const changes = grouped(regressions, accept)
  const open = changes.filter(({ endpoint, path }) => !isAccepted(accept, endpoint, path))
  const subject = signal === "content" ? "no broken content" : "no lost protection"
  return {
    unit: "1",
    canary: { value: open.length, samples: canary },
    baseline: { value: 0, samples: baseline },
    regressions: changes,
    summary: `${subject} found in ${formatCount(canary)} sampled responses (baseline ${formatCount(baseline)})`,
  }
}

const samplesOf = ({ canary, baseline }: Sides<Counts>, feature: string): Sides<number | undefined> => ({
  canary: canary[feature],
  baseline: baseline[feature],
})

/** The router reports a trait only once it has looked changed, which is already a hint. */
export const doubtedTraits = ({ traits }: TraitsState, signal: keyof typeof examined): readonly Change[] =>
  [...traits.values()]
    .filter(({ kind }) => signalOf(kind) === signal)
    .flatMap((trait) =>
      rulesFor(trait)
        .filter((rule) => showsNewFailure(trait, rule, trait.total) || logEOf(trait, rule) >= 2 * hint)
        .map(({ path }) => ({ endpoint: trait.endpoint, path })),
    )

function logEOf({ total, strata }: TraitEvidence, rule: TraitRule): number {
  if (!looksChanged(rule, total)) return 0
  return excessLogE(
    Object.values(strata).map((counts) => proportionsOf(rule, counts)),
    rule.margin,
  )
}

function regressionsOf(trait: TraitEvidence, alpha: number): readonly Regression[] {
  const { endpoint, total } = trait
  const standard = trait.kind === "access" ? standards.access : standards.others
  return rulesFor(trait).flatMap((rule): readonly Regression[] => {
    const logE = logEOf(trait, rule)
    if (logE < standard.suspicious) return []
    const logEvidence = logE + Math.log(standard.alphaShare)
    const [typical = ""] = Object.keys(total.canary)
      .filter((state) => rule.among(state) && rule.onCanary(state))
      .sort((a, b) => (total.canary[b] ?? 0) - (total.canary[a] ?? 0))
    const isLasting = (trait.intervals[typical] ?? 0) >= minIntervals
    const { canary, baseline } = proportionsOf(rule, total)
    return [
      {
        endpoint,
        path: rule.path,
        because: `${endpoint}: ${outOf(canary)} ${rule.describe(typical)} (baseline ${outOf(baseline)})`,
        counts: { canary: canary.k, baseline: baseline.k },
        isProven: isLasting && logEvidence >= -Math.log(alpha),
        isClear: false,
        logEvidence: isLasting ? logEvidence : Math.min(0, logEvidence),
      },
    ]
  })
}
