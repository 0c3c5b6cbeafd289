import { canonicalJson } from "../../core/model/canonical-json.ts"
import { formatDuration } from "../../core/model/durations.ts"
import type { Policy, RegionPolicy } from "../../core/model/policy.ts"
import { enabledSignals } from "../../core/model/signals.ts"
import { percent } from "../../core/status/text.ts"

/** The safeguards that a policy change removes, as Markdown. */
export function lostProtection(before: Policy, after: Policy): readonly string[] {
  return [
    ...before.regions.flatMap((region) => {
      const next = after.regions.find(({ name }) => name === region.name)
      return next ? lostIn(region, next) : [`${code(region.name)} is removed from the pipeline.`]
    }),
    ...gone(before.tests, after.tests).map((name) => `The test ${code(name)} no longer runs.`),
    ...gone(
      before.metrics.filter(({ critical }) => critical),
      after.metrics.filter(({ critical }) => critical),
    ).map((name) => `The metric ${code(name)} is no longer critical, or no longer compared.`),
    ...looserMetrics(before, after),
    ...left(enabledSignals(before.signals), enabledSignals(after.signals)).map(
      (name) => `The signal ${code(name)} is turned off.`,
    ),
    ...(before.signals?.history && !after.signals?.history
      ? [`The signal ${code("history")} is turned off.`]
      : []),
    ...(before.rehearsal && !after.rehearsal ? ["Releases are no longer rehearsed."] : []),
    ...(before.explore && !after.explore ? ["Releases are no longer explored."] : []),
    ...(before.releaseCommand?.copy && after.releaseCommand && !after.releaseCommand.copy
      ? ["Migrations are no longer tried on a copy, and no snapshot is taken."]
      : []),
    ...(before.skewProtection !== undefined && after.skewProtection === undefined
      ? ["Version-skew protection is turned off."]
      : []),
    ...gone(before.hooks ?? [], after.hooks ?? []).map((name) => `The hook ${code(name)} is removed.`),
    ...gone(before.freeze, after.freeze).map((name) => `The freeze ${code(name)} is removed.`),
    ...(["halt", "rollback"] as const).flatMap((action) => [
      ...(before.autonomy[action] === "auto" && after.autonomy[action] !== "auto"
        ? [`A bad release requires approval before it is ${action === "halt" ? "halted" : "rolled back"}.`]
        : []),
      ...(before.lock.on.includes(action) && !after.lock.on.includes(action)
        ? [`Deployments are no longer locked after a ${action}.`]
        : []),
    ]),
    ...(before.autonomy.advance === "manual" && after.autonomy.advance !== "manual"
      ? ["Releases advance without approval."]
      : []),
    ...left(before.rollback.irreversible, after.rollback.irreversible).map(
      (glob) => `Changes to ${code(glob)} no longer count as irreversible.`,
    ),
    ...(isSame(before.decisions, after.decisions) ? [] : ["The `decisions` table is changed."]),
    ...(isSame(before.judge, after.judge) ? [] : ["A different `judge` compares releases."]),
    ...(before.drift !== "report" && after.drift === "report"
      ? ["Modified instances are reported but no longer replaced."]
      : []),
    ...((before.build.network ?? "none") === "none" && after.build.network === "allowed"
      ? ["Builds have network access."]
      : []),
  ]
}

function lostIn(before: RegionPolicy, after: RegionPolicy): readonly string[] {
  const at = code(before.name)
  const [first, next] = [firstShare(before), firstShare(after)]
  return [
    ...(before.gate && !after.gate ? [`${at}: releases no longer require approval.`] : []),
    ...(before.gate && !before.gate.when && after.gate?.when
      ? [`${at}: releases require approval only if their exploration shows a change.`]
      : []),
    ...(before.gate?.notAuthor && after.gate && !after.gate.notAuthor
      ? [`${at}: authors may approve their own commits.`]
      : []),
    ...(before.production && !after.production ? [`${at} no longer counts as production.`] : []),
    ...(before.compare && !after.compare ? [`${at}: releases are no longer compared with a baseline.`] : []),
    ...(before.compare && after.compare && after.compare.for < before.compare.for
      ? [
          `${at}: each step is compared for ${formatDuration(after.compare.for)} instead of ${formatDuration(before.compare.for)}.`,
        ]
      : []),
    ...(after.bake < before.bake
      ? [`${at}: the bake time is ${formatDuration(after.bake)} instead of ${formatDuration(before.bake)}.`]
      : []),
    ...((after.watch ?? 0) < (before.watch ?? 0)
      ? [
          `${at}: releases are watched for ${formatDuration(after.watch ?? 0)} instead of ${formatDuration(before.watch ?? 0)}.`,
        ]
      : []),
    ...(next > first
      ? [`${at}: the first step receives ${percent(next)} of traffic instead of ${percent(first)}.`]
      : []),
    ...(before.mirror && !after.mirror
      ? [`${at}: releases are no longer tested with mirrored requests.`]
      : []),
    ...left(before.tests, after.tests).map((name) => `${at}: the test ${code(name)} no longer runs there.`),
  ]
}

/** The share of traffic at the first step. */
const firstShare = ({ strategy, weights, size }: RegionPolicy): number =>
  strategy === "canary" ? (weights[0] ?? 0) : strategy === "one-at-a-time" ? 1 / Math.max(size, 4) : 1

function looserMetrics(before: Policy, after: Policy): readonly string[] {
  return before.metrics.flatMap((metric) => {
    const next = after.metrics.find(({ name }) => name === metric.name)
    const isLooser =
      next && (next.tolerateRatio > metric.tolerateRatio || next.tolerateDelta > metric.tolerateDelta)
    return isLooser ? [`The metric ${code(metric.name)} has a higher tolerance.`] : []
  })
}

const isSame = (one: unknown, other: unknown): boolean =>
  canonicalJson({ value: one }) === canonicalJson({ value: other })

const left = (before: readonly string[], after: readonly string[]): readonly string[] =>
  before.filter((name) => !after.includes(name))

type Named = { readonly name: string }
const gone = (before: readonly Named[], after: readonly Named[]): readonly string[] =>
  left(
    before.map(({ name }) => name),
    after.map(({ name }) => name),
  )

/** Formats untrusted text as code, so that the Git host renders no mention, link or image. */
export const code = (text: string): string => `\`${text.replaceAll("`", "'").replaceAll(/\s+/g, " ")}\``
