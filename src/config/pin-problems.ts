import { autonomyFor } from "../core/decision/autonomy.ts"
import { decideAction } from "../core/decision/decide-action.ts"
import { defaultTable } from "../core/decision/default-table.ts"
import { scheduleFor } from "../core/instances/schedule.ts"
import type { Policy, RegionPolicy } from "../core/model/policy.ts"
import { judgedSignals } from "../core/model/signals.ts"
import { pinnedIn, pinnedMode } from "./pin-guarantees.ts"
import { actions } from "./pins.ts"
import type { File, Pins } from "./schema.ts"
import { testNames } from "./tests.ts"
import { type Weakening, weakenings } from "./weakened-analysis.ts"
import { rolloutWeakenings } from "./weakened-rollout.ts"
import { trialWeakenings } from "./weakened-trial.ts"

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
  if (bypasses.length > 0) return bypasses
  const found = [
    ...trialWeakenings(file, policy, pins).map(weakens("the migration trial that the server pins")),
    ...policy.regions.flatMap((region) =>
      [
        ...(pinnedIn(region, policy, pins) === "nothing" ? [] : weakenings(file, pins, policy)),
        ...rolloutWeakenings(file, region, policy, pins),
      ].map(weakens(`the safeguards that the server pins in region "${region.name}"`)),
    ),
  ]
  return found.filter(({ path }, i) => found.findIndex((other) => other.path.join() === path.join()) === i)
}

const weakens =
  (what: string) =>
  ({ path, setting, pin }: Weakening): PinProblem => ({
    path,
    message: `${setting} would weaken ${what}. Remove it, or ask an administrator to pin \`${pin}\` to this value with \`immunity app policy\``,
  })

function bypassIn(region: RegionPolicy, policy: Policy, pins: Pins): string | undefined {
  const pin = pins.regions?.[region.name] ?? {}
  const hasSteps = scheduleFor(region, true).some(({ analysis }) => analysis)
  if (pin.strategy === "canary" && !pin.canary && !hasSteps) return "a canary without a weight below 100%"
  const pinned = pinnedIn(region, policy, pins)
  if (pinned === "nothing") return undefined

  if (policy.metrics.length === 0) return "having no metrics"
  if (!region.compare) return region.production ? "`compare: none`" : "`traffic: none`"
  if (region.strategy === "recreate" && !pin.strategy) return "`strategy: recreate`"
  // The table chooses either a halt or a rollback, so a dry run of one lets through what the other never sees.
  const ignored = (pinned === "analysis" ? actions : (["halt", "rollback"] as const)).find(
    (action) =>
      pinnedMode(pins, region, action) === undefined &&
      autonomyFor(policy, region.name, action) === "dry-run",
  )
  if (ignored) return `\`dry-run\` for \`autonomy.${ignored}\``
  return pins.decisions ? undefined : weaknessOfTable(policy, pinnedMode(pins, region, "rollback") === "auto")
}

/** Tries each metric and signal as the one that fails. A hold is no stop: the canary keeps its traffic. */
function weaknessOfTable({ decisions, metrics, signals }: Policy, mustRollBack: boolean): string | undefined {
  if (decisions === defaultTable) return undefined
  const judged = [...metrics, ...judgedSignals(signals)]
  for (const failing of judged)
    for (const others of ["ok", "unsure", "nodata", "worse"] as const) {
      const { action } = decideAction(decisions, {
        metrics: judged.map(({ name, critical }) => ({
          name,
          critical,
          kind: name === failing.name ? "worse" : others,
        })),
        monitoring: "ok",
        control: "ok",
        probes: "ok",
        reversible: true,
      })
      const required = mustRollBack && failing.critical ? "roll back" : "stop"
      if (action !== "rollback" && (action !== "halt" || required === "roll back"))
        return `a decision table that does not ${required} a release whose ${failing.name} is worse`
    }
  return undefined
}
