import type { Counts } from "../../model/signals.ts"
import { wholeRoute } from "../../model/visits.ts"
import { type TraitId, traitOf } from "../../responses/traits.ts"
import { addToTally, emptyTally, type Tally } from "../tally.ts"
import { type EndpointData, endpointsIn } from "./features.ts"

/** The evidence of `content` and `protection`. The router reports only the traits that look changed. */
export type TraitsState = {
  /** The features of `examined`. */
  readonly examined: Tally
  readonly traits: ReadonlyMap<string, TraitEvidence>
}

/** Its tally counts responses by state. */
export type TraitEvidence = TraitId &
  Tally & {
    readonly endpoint: string
    /** By state, the intervals in which the canary showed it. */
    readonly intervals: Counts
  }

export const noTraits: TraitsState = { examined: emptyTally, traits: new Map() }

const maxReported = 1_000

export function observeTraits(past: TraitsState, data: EndpointData): TraitsState {
  const traits = new Map(past.traits)
  for (const endpoint of endpointsIn(data))
    for (const side of ["baseline", "canary"] as const)
      for (const [feature, n] of Object.entries(data[side][endpoint] ?? {}).sort()) {
        const trait = traitOf(feature)
        if (!trait) continue
        const { kind, name, state } = trait
        const key = `${endpoint} ${kind} ${name}`
        if (!traits.has(key) && traits.size >= maxReported) continue
        const known = traits.get(key) ?? { kind, name, endpoint, ...emptyTally, intervals: {} }
        const intervals = (known.intervals[state] ?? 0) + Number(side === "canary")
        traits.set(key, {
          ...known,
          ...addToTally(known, data.weight, { canary: {}, baseline: {}, [side]: { [state]: n } }),
          intervals: { ...known.intervals, [state]: intervals },
        })
      }
  const totals = { canary: data.canary[wholeRoute] ?? {}, baseline: data.baseline[wholeRoute] ?? {} }
  return { examined: addToTally(past.examined, data.weight, totals), traits }
}
