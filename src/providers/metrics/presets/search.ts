import { isVersionName, type Matcher, matchersOf } from "../../../core/external/selectors.ts"
import type { Sides } from "../../../core/model/signals.ts"
import type { Duration } from "../../../core/model/time.ts"
import type { AnalysisSpec } from "../../../core/state/external.ts"
import { NoData } from "../../../ports/metrics.ts"
import { NoCanary } from "../../../ports/request-metrics.ts"
import { type Preset, underscored } from "./histograms.ts"
import { describeExisting } from "./listing.ts"
import { allTotals, impliedBy, presetsIn, type Scope } from "./presence.ts"
import {
  anyOf,
  countBy,
  equal,
  lastOf,
  latest,
  type Selection,
  type Stored,
  selectorOf,
  seriesName,
  targetInfo,
  totalsOf,
} from "./promql.ts"
import { resolveVersions } from "./versions.ts"

/** The series of one side: a histogram for each protocol that either side serves. */
export type Located = Selection & { readonly histograms: readonly Stored[] }

export type Location = Sides<Located> & { readonly preset: Preset; readonly spacing: Duration }

/** `names`: the metrics that have series. */
type SelectedMetrics = Selection & { readonly names: readonly string[] }

/** Finds the histograms and labels under which both sides report. Throws `NoData` with what exists instead. */
export async function locate(spec: AnalysisSpec, scope: Scope): Promise<Location> {
  const candidates = isVersionName(spec.canary)
    ? await resolveVersions(spec, scope)
    : (await presetsIn(scope, spec.preset)).map((preset) => ({
        preset,
        canary: matchersFor(preset, spec.canary),
        baseline: matchersFor(preset, spec.baseline),
      }))
  let withoutCanary: { readonly preset: Preset; readonly baseline: SelectedMetrics } | undefined
  for (const { preset, ...matchers } of candidates) {
    const canary = await findSide(preset, matchers.canary, scope)
    const baseline = await findSide(preset, matchers.baseline, scope, canary)
    if (canary && baseline) {
      const [ofCanary, ofBaseline] = await Promise.all([spacingOf(canary, scope), spacingOf(baseline, scope)])
      return {
        preset,
        canary: { ...canary, histograms: histogramsOf(preset, canary, baseline) },
        baseline: { ...baseline, histograms: histogramsOf(preset, baseline, canary) },
        spacing: Math.max(ofCanary, ofBaseline),
      }
    }
    if (baseline) withoutCanary ??= { preset, baseline }
    if (canary) await refuseSharedSeries(preset, canary, matchers.baseline, scope)
  }
  const side = withoutCanary ? "canary" : "baseline"
  const message = isVersionName(spec.canary)
    ? `no service reports both ${spec.canary} and ${spec.baseline}. ${await describeExisting(scope, spec.preset)}`
    : `the ${side} selector ${spec[side]} matches no series of its own. ${await describeExisting(scope, withoutCanary?.preset.name ?? spec.preset)}`
  throw withoutCanary
    ? new NoCanary(message, await spacingOf(withoutCanary.baseline, scope))
    : new NoData(message)
}

/** Most set-ups store `service.version` as `service_version`. */
const matchersFor = ({ hasDots }: Preset, selector: string): readonly Matcher[] =>
  (matchersOf(selector) ?? []).map((one) => (hasDots ? one : { ...one, label: underscored(one.label) }))

/** A series that matches both sides belongs to the canary, which is `except`. */
async function findSide(
  preset: Preset,
  matchers: readonly Matcher[],
  scope: Scope,
  except?: Selection,
): Promise<SelectedMetrics | undefined> {
  for (const selection of await selectionsOf(preset, matchers, scope)) {
    const series = latest(allTotals(preset), selection, scope.range, except)
    const found = await scope.query(countBy(["__name__", "job"], series))
    if (found.length === 0) continue
    const values = (label: string): string[] => [...new Set(found.map(({ labels }) => labels[label] ?? ""))]
    // Without the jobs, each query would read the histogram of every service before the join.
    const own = selection.resource ? [...selection.own, anyOf("job", values("job"))] : selection.own
    return { ...selection, own, names: values("__name__") }
  }
  return undefined
}

const targetLabels = ["job", "instance"]

/** Resource attributes are on the series only if Prometheus was told to promote them, and else on `target_info`. */
async function selectionsOf(
  preset: Preset,
  matchers: readonly Matcher[],
  { query, range }: Scope,
): Promise<readonly Selection[]> {
  const own = [...matchers, ...impliedBy(preset, matchers)]
  const isPresent = ({ label }: Matcher): Matcher => ({ label, operator: "!=", value: "" })
  const resource: Matcher[] = []
  for (const matcher of preset.hasResources ? matchers : []) {
    if (targetLabels.includes(matcher.label)) continue
    const found = await query(`count(${lastOf([targetInfo, isPresent(matcher)], range)})`)
    if (found.length > 0) resource.push(matcher)
  }
  if (resource.length === 0) return [{ own }]
  const ofTarget = matchers.filter(({ label }) => targetLabels.includes(label))
  return [
    // A negative matcher would also match series that lack its label.
    { own: [...own, ...resource.filter(({ operator }) => operator !== "=").map(isPresent)] },
    { own: own.filter((one) => !resource.includes(one)), resource: [...ofTarget, ...resource] },
  ]
}

/** Processes that push without an instance ID overwrite each other's counters. */
async function refuseSharedSeries(
  preset: Preset,
  canary: SelectedMetrics,
  baseline: readonly Matcher[],
  scope: Scope,
): Promise<void> {
  if (!canary.resource) return
  if (await findSide(preset, [...baseline, equal("instance", "")], scope))
    throw new Error(
      "both versions write to the same series, because they have no instance ID. Give each process its own service.instance.id in OTEL_RESOURCE_ATTRIBUTES",
    )
}

/** A side that has not served a protocol yet will probably report it as the other side does. */
const histogramsOf = (
  { protocols }: Preset,
  side: SelectedMetrics,
  other: SelectedMetrics,
): readonly Stored[] =>
  protocols.flatMap((spellings) => {
    const stored = spellings.flatMap((one) => [false, true].map((isNative) => ({ ...one, isNative })))
    const firstIn = ({ names }: SelectedMetrics) => stored.find((one) => names.includes(seriesName(one)))
    return firstIn(side) ?? firstIn(other) ?? []
  })

/** The median time between two samples of the side's longest series; 0 if it has only one. */
async function spacingOf(side: SelectedMetrics, { query, range }: Scope): Promise<Duration> {
  const metric = totalsOf(side.names.slice(0, 1))
  const counts = `count_over_time(${selectorOf([...metric, ...side.own])}[${range}ms])`
  const [longest] = await query(`topk(1, ${counts} and ${latest(metric, side, range)})`)
  if (!longest) return 0
  const labels = Object.entries(longest.labels).map(([label, value]) => equal(label, value))
  const [{ times = [] } = {}] = await query(`${selectorOf([...metric, ...labels])}[${range}ms]`)
  const gaps = times.slice(1).map((at, i) => at - (times[i] ?? at))
  return Math.round((gaps.sort((a, b) => a - b)[(gaps.length - 1) >> 1] ?? 0) / 1_000) * 1_000
}
