import { autonomyFor } from "../core/decision/autonomy.ts"
import { decideAction } from "../core/decision/decide-action.ts"
import { scheduleFor } from "../core/instances/schedule.ts"
import type { Policy, RegionPolicy } from "../core/model/policy.ts"
import { actions, requiresAnalysis } from "./pins.ts"
import type { File, Pins } from "./schema.ts"
import { testNames } from "./tests.ts"
import { weakenings } from "./weakened-analysis.ts"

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
export function bypassedPins(file: File, policy: Policy, pins: Pins): readonly PinProblem[] {
  const bypasses = policy.regions.flatMap((region, i) => {
    const setting = bypassIn(region, policy, pins)
    if (setting === undefined) return []
    const message = `${setting} would bypass the server's pinned policy in region "${region.name}". Change that setting, ${orUnpin}`
    return [{ path: ["regions", i], message }]
  })
  const guarded = policy.regions.find((region) => pinnedIn(region, policy, pins) !== "nothing")
  if (bypasses.length > 0 || !guarded) return bypasses
  return weakenings(file, pins, policy).map(({ path, setting, pin }) => ({
    path,
    message: `${setting} would weaken the analysis that the server pins in region "${guarded.name}". Remove it, or ask an administrator to pin \`${pin}\` to this value with \`immunity app policy\``,
  }))
}

const pinnedMode = (
  { autonomy }: Pins,
  region: RegionPolicy,
  action: (typeof actions)[number],
): string | undefined => autonomy?.regions?.[region.name]?.[action] ?? autonomy?.[action] ?? autonomy?.default

/** `stop`: a failing release must be stopped. `analysis`: in addition, the analysis decides every step. */
function pinnedIn(region: RegionPolicy, policy: Policy, pins: Pins): "analysis" | "stop" | "nothing" {
  const pin = pins.regions?.[region.name] ?? {}
  if (pin.compare === "none") return "nothing"
  // A file that declares no production region still serves its users from the last one.
  const servesUsers = policy.regions.some(({ production }) => production)
    ? region.production
    : region === policy.regions.at(-1) && pin.traffic !== "none"
  if (requiresAnalysis(pin) || (servesUsers && pins.decisions !== undefined)) return "analysis"
  const isStopPinned =
    [pinnedMode(pins, region, "halt"), pinnedMode(pins, region, "rollback")].includes("auto") ||
    [pins.metrics, pins.signals, pins.responses, pins.judge].some((value) => value && value !== "none")
  return servesUsers && isStopPinned ? "stop" : "nothing"
}

function bypassIn(region: RegionPolicy, policy: Policy, pins: Pins): string | undefined {
  const pin = pins.regions?.[region.name] ?? {}
  const hasSteps = scheduleFor(region, true).some(({ analysis }) => analysis)
  if (pin.strategy === "canary" && !pin.canary && !hasSteps) return "a canary without a weight below 100%"
  const pinned = pinnedIn(region, policy, pins)
  if (pinned === "nothing") return undefined

  if (policy.metrics.length === 0) return "having no metrics"
  if (!region.compare) return region.production ? "`compare: none`" : "`traffic: none`"
  if (region.strategy === "recreate" && !pin.strategy) return "`strategy: recreate`"
  if (requiresAnalysis(pin) && !hasSteps && !region.mirror && !pin.strategy && !pin.canary)
    return "a strategy that shifts all traffic at once"
  // A rollback outranks a halt in the decision table, so a dry-run rollback would hide a pinned halt.
  const ignored = (pinned === "analysis" ? actions : (["rollback"] as const)).find(
    (action) =>
      pinnedMode(pins, region, action) === undefined &&
      autonomyFor(policy, region.name, action) === "dry-run",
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
