import { autonomyFor } from "../core/decision/autonomy.ts"
import { decideAction } from "../core/decision/decide-action.ts"
import type { Policy, RegionPolicy } from "../core/model/policy.ts"
import { scheduleFor } from "../core/rollout/schedule.ts"
import { actions, requiresAnalysis } from "./pins.ts"
import type { File, Pins } from "./schema.ts"
import { testNames } from "./tests.ts"

type PinProblem = { readonly path: readonly (string | number)[]; readonly message: string }

/** Regions and tests that the pins refer to and the file lacks. Paths point into the pins. */
export function missingPinTargets(file: File, pins: Pins): readonly PinProblem[] {
  const defined = {
    region: file.regions.map(({ name }) => name),
    test: testNames(file),
  }
  const missing = (kind: keyof typeof defined, names: readonly string[], path: PinProblem["path"]) =>
    names
      .filter((name) => !defined[kind].includes(name))
      .map((name) => ({
        path,
        message: `the server pins ${kind} "${name}", but this commit does not define it. Restore the ${kind}, ${orUnpin}`,
      }))
  return [
    ...Object.entries(pins.regions ?? {}).flatMap(([name, { tests = [], mirror, compare }]) => {
      const source = typeof mirror === "object" ? mirror.from : mirror
      const to = typeof compare === "object" ? compare.to : undefined
      const baseline = to === "previous" || to === "peers" ? undefined : to
      return [
        ...missing("region", [name, source ?? [], baseline ?? []].flat(), ["regions", name]),
        ...missing("test", tests, ["regions", name, "tests"]),
      ]
    }),
    ...missing("region", Object.keys(pins.autonomy?.regions ?? {}), ["autonomy", "regions"]),
    ...(pins.freeze ?? []).flatMap(({ regions = [] }, i) =>
      missing("region", regions, ["freeze", i, "regions"]),
    ),
  ]
}

const orUnpin = "or ask an administrator to change the pin with `immunity app policy`"

/** Settings of the file that leave a pin in place but without effect. Paths point into the file. */
export function bypassedPins(policy: Policy, pins: Pins): readonly PinProblem[] {
  return policy.regions.flatMap((region, i) => {
    const setting = bypassIn(region, policy, pins)
    if (setting === undefined) return []
    const message = `${setting} would bypass the server's pinned policy in region "${region.name}". Change that setting, ${orUnpin}`
    return [{ path: ["regions", i], message }]
  })
}

function bypassIn(region: RegionPolicy, policy: Policy, pins: Pins): string | undefined {
  const pin = pins.regions?.[region.name] ?? {}
  const pinned = (action: (typeof actions)[number]) =>
    pins.autonomy?.regions?.[region.name]?.[action] ?? pins.autonomy?.[action] ?? pins.autonomy?.default
  const hasSteps = scheduleFor(region, true).some(({ analysis }) => analysis)
  if (pin.strategy === "canary" && !pin.canary && !hasSteps) return "a canary without a weight below 100%"

  // A file that declares no production region still serves its users from the last one.
  const servesUsers = policy.regions.some(({ production }) => production)
    ? region.production
    : region === policy.regions.at(-1) && pin.traffic !== "none"
  const isAnalysisPinned = requiresAnalysis(pin) || (servesUsers && pins.decisions !== undefined)
  const isStopPinned = servesUsers && (pinned("halt") === "auto" || pinned("rollback") === "auto")
  if (pin.compare === "none" || (!isAnalysisPinned && !isStopPinned)) return undefined

  if (policy.metrics.length === 0) return "having no metrics"
  if (!region.compare) return region.production ? "`compare: none`" : "`traffic: none`"
  if (region.strategy === "recreate" && !pin.strategy) return "`strategy: recreate`"
  if (requiresAnalysis(pin) && !hasSteps && !region.mirror && !pin.strategy && !pin.canary)
    return "a strategy that shifts all traffic at once"
  // A rollback outranks a halt in the decision table, so a dry-run rollback would hide a pinned halt.
  const ignored = (isAnalysisPinned ? actions : (["rollback"] as const)).find(
    (action) => pinned(action) === undefined && autonomyFor(policy, region.name, action) === "dry-run",
  )
  if (ignored) return `\`dry-run\` for \`autonomy.${ignored}\``
  return !pins.decisions && passesRegressions(policy)
    ? "a decision table that passes a failing release"
    : undefined
}

function passesRegressions({ decisions, metrics }: Policy): boolean {
  const { action } = decideAction(decisions, {
    metrics: metrics.map(({ name, critical }) => ({ name, critical, kind: "worse" })),
    monitoring: "ok",
    control: "ok",
    probes: "ok",
    reversible: true,
  })
  return action === "advance" || action === "extend"
}
