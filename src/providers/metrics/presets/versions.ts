import type { Matcher } from "../../../core/external/selectors.ts"
import type { Sides } from "../../../core/model/signals.ts"
import type { AnalysisSpec, PresetName } from "../../../core/state/external.ts"
import type { Labels } from "../instant-query.ts"
import { type Preset, underscored } from "./histograms.ts"
import { allTotals, impliedBy, presetsIn, type Scope } from "./presence.ts"
import { countBy, equal, lastOf, targetInfo } from "./promql.ts"

/** The versions of one service that have request metrics, by one label. */
export type Service = {
  readonly preset: Preset
  readonly scope: readonly Matcher[]
  readonly label: string
  readonly versions: readonly string[]
}

/** For each preset and label, the services that it names; the most reliable way of naming versions first. */
export async function servicesIn(scope: Scope, only: PresetName | undefined): Promise<readonly Service[][]> {
  const { query, range } = scope
  const found: Service[][] = []
  for (const preset of await presetsIn(scope, only)) {
    if (preset.versions.length === 0) continue
    const series = lastOf([...allTotals(preset), ...impliedBy(preset, [])], range)
    const targets = `${lastOf([targetInfo], range)} and on(job, instance) ${series}`
    for (const source of preset.hasResources ? [targets, series] : [series]) {
      const rows = (await query(countBy([...preset.scope, ...preset.versions], source))).map(
        ({ labels }) => labels,
      )
      found.push(...preset.versions.map((label) => servicesBy(preset, label, rows)))
    }
  }
  return found
}

function servicesBy(preset: Preset, label: string, rows: readonly Labels[]): Service[] {
  const named = rows
    .filter((labels) => labels[label])
    .map((labels) => ({ labels, scope: scopeOf(preset, labels) }))
  return [...Map.groupBy(named, ({ scope }) => JSON.stringify(scope)).values()].map((same) => ({
    preset,
    scope: same[0]?.scope ?? [],
    label,
    versions: [...new Set(same.map(({ labels }) => labels[label] ?? ""))].sort(),
  }))
}

/** A scraped service has a name of its own, and its versions may be in different jobs. */
function scopeOf({ scope }: Preset, labels: Labels): readonly Matcher[] {
  const present = scope.filter((label) => labels[label])
  const hasName = present.some((label) => underscored(label) === "service_name")
  return present.flatMap((label) => (hasName && label === "job" ? [] : equal(label, labels[label] ?? "")))
}

/** The selector of a version, as a user would type it. */
export const selectorText = ({ scope, label }: Service, version: string): string =>
  [...scope, equal(label, version)]
    .map((one) => `${one.label}=${/^[\w.:/@+-]+$/.test(one.value) ? one.value : JSON.stringify(one.value)}`)
    .join(",")

/**
 * The selectors of the one service that runs both versions. Without any, those of a service that runs the baseline,
 * whose canary may not have reported yet.
 */
export async function resolveVersions(
  { canary, baseline, preset }: AnalysisSpec,
  scope: Scope,
): Promise<readonly (Sides<readonly Matcher[]> & { readonly preset: Preset })[]> {
  const withBaseline = (await servicesIn(scope, preset)).map((services) =>
    services.filter(({ versions }) => versions.includes(baseline)),
  )
  const withBoth =
    withBaseline
      .map((services) => services.filter(({ versions }) => versions.includes(canary)))
      .find(({ length }) => length > 0) ?? []
  if (withBoth.length > 1)
    throw new Error(
      `${withBoth.length} services run both ${canary} and ${baseline}. Choose one:${withBoth
        .slice(0, 20)
        .map((one) => `\n  --canary ${selectorText(one, canary)} --baseline ${selectorText(one, baseline)}`)
        .join("")}`,
    )
  return [...withBoth, ...withBaseline.flat()].slice(0, 1).map((service) => ({
    preset: service.preset,
    canary: [...service.scope, equal(service.label, canary)],
    baseline: [...service.scope, equal(service.label, baseline)],
  }))
}
