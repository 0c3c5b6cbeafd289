import type { PresetName } from "../../../core/state/external.ts"
import type { Preset } from "./histograms.ts"
import { allTotals, presetsIn, type Scope } from "./presence.ts"
import { lastOf, targetInfo } from "./promql.ts"
import { selectorText, servicesIn } from "./versions.ts"

const maxLines = 40

/** Tells a user what could be selected: the versions with request metrics, and the labels of those metrics. */
export async function describeExisting(scope: Scope, only: PresetName | undefined): Promise<string> {
  const presets = await presetsIn(scope, only)
  const parts = [await describeVersions(scope, only)]
  for (const preset of presets) parts.push(await describeLabels(preset, scope))
  return parts.filter(Boolean).join("\n") || describeAbsence(presets)
}

/** Empty if no label names a version. Services with two versions come first. */
export async function describeVersions(scope: Scope, only: PresetName | undefined): Promise<string> {
  const lines = (await servicesIn(scope, only))
    .flat()
    .sort((a, b) => Number(b.versions.length > 1) - Number(a.versions.length > 1))
    .map((service) => `${selectorText(service, "VERSION")}: ${some(service.versions)}`)
  return lines.length === 0 ? "" : `These versions have request metrics:${indented([...new Set(lines)])}`
}

async function describeLabels(preset: Preset, { query, range }: Scope): Promise<string> {
  const series = lastOf(allTotals(preset), range)
  // Unlike the samples of a native histogram, their counts can be ranked.
  const counts = await query(`topk(1000, count without (le) (${series}))`)
  if (counts.length === 0) return ""
  const targets = preset.hasResources
    ? await query(`topk(1000, ${lastOf([targetInfo], range)} and on(job, instance) ${series})`)
    : []
  const pairs = [...counts, ...targets].flatMap(({ labels: { __name__, ...labels } }) =>
    Object.entries(labels),
  )
  const lines = [...Map.groupBy(pairs, ([label]) => label)].map(
    ([label, all]) => `${label}: ${some([...new Set(all.map(([, value]) => value))].sort())}`,
  )
  const remedy =
    preset.hasResources && targets.length === 0
      ? "\nThey have no target_info. To select by a resource attribute such as service.version, list it in promote_resource_attributes of Prometheus."
      : ""
  return `The series of the preset ${preset.name} have these labels:${indented(lines)}${remedy}`
}

function describeAbsence(presets: readonly Preset[]): string {
  const names = presets.map(({ protocols }) => protocols[0]?.[0]?.name).join(", ")
  const remedy = presets.some(({ name }) => name === "otel")
    ? " For OpenTelemetry, check that the SDK exports metrics and that HTTP is instrumented; if it uses other names, set OTEL_SEMCONV_STABILITY_OPT_IN=http."
    : ""
  return `Prometheus has no request histogram in this time range, such as ${names}. Check that it is scraped or pushed.${remedy}`
}

const some = (values: readonly string[]): string =>
  values
    .slice(0, 8)
    .map((value) => value.slice(0, 120).replace(/\s+/g, " "))
    .join(", ") + (values.length > 8 ? ` and ${values.length - 8} more` : "")

const indented = (lines: readonly string[]): string =>
  [...lines.slice(0, maxLines), ...(lines.length > maxLines ? [`and ${lines.length - maxLines} more`] : [])]
    .map((line) => `\n  ${line}`)
    .join("")
