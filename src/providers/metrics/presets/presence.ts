import type { Matcher } from "../../../core/external/selectors.ts"
import type { Duration } from "../../../core/model/time.ts"
import type { PresetName } from "../../../core/state/external.ts"
import type { Query } from "../instant-query.ts"
import { type Preset, presets } from "./histograms.ts"
import { equal, lastOf, totalsOf } from "./promql.ts"

/** Where to search: in the `range` before the time of `query`. */
export type Scope = { readonly query: Query; readonly range: Duration }

/** Matches one series of each of a preset's histograms, however it is stored. */
export const allTotals = ({ protocols }: Preset): readonly Matcher[] =>
  totalsOf(protocols.flat().flatMap(({ name }) => [`${name}_bucket`, name]))

export const impliedBy = ({ defaults = {} }: Preset, given: readonly Matcher[]): readonly Matcher[] =>
  Object.entries(defaults).flatMap(([label, value]) =>
    given.some((one) => one.label === label) ? [] : equal(label, value),
  )

/** The presets to try. Labels with dots are a syntax error before Prometheus 3, so their metrics must exist. */
export async function presetsIn(
  { query, range }: Scope,
  only: PresetName | undefined,
): Promise<readonly Preset[]> {
  const usable: Preset[] = []
  for (const preset of presets.filter(({ name }) => name === (only ?? name)))
    if (!preset.hasDots || (await query(`count(${lastOf(allTotals(preset), range)})`)).length > 0)
      usable.push(preset)
  return usable
}
