// The outcomes that a server's pins guarantee in a region.
import type { Policy, RegionPolicy } from "../core/model/policy.ts"
import { type actions, requiresAnalysis } from "./pins.ts"
import type { Pins } from "./schema.ts"

export const pinnedMode = (
  { autonomy }: Pins,
  region: RegionPolicy,
  action: (typeof actions)[number],
): string | undefined => autonomy?.regions?.[region.name]?.[action] ?? autonomy?.[action] ?? autonomy?.default

/** `stop`: a failing release must be stopped. `analysis`: in addition, the analysis decides every step. */
export function pinnedIn(region: RegionPolicy, policy: Policy, pins: Pins): "analysis" | "stop" | "nothing" {
  const pin = pins.regions?.[region.name] ?? {}
  if (pin.compare === "none") return "nothing"
  // A file that declares no production region still serves its users from the last one.
  const servesUsers = policy.regions.some(({ production }) => production)
    ? region.production
    : region === policy.regions.at(-1) && pin.traffic !== "none"
  if (requiresAnalysis(pin) || (servesUsers && pins.decisions !== undefined)) return "analysis"
  const isStopPinned =
    [pinnedMode(pins, region, "halt"), pinnedMode(pins, region, "rollback")].includes("auto") ||
    [pins.metrics, pins.signals, pins.accept, pins.responses, pins.judge].some(
      (value) => value && value !== "none",
    )
  return servesUsers && isStopPinned ? "stop" : "nothing"
}

/** Whether the pins ask for the watch after a rollout by name. */
export const pinsWatch = (region: RegionPolicy, { regions, signals }: Pins): boolean =>
  regions?.[region.name]?.watch === undefined
    ? region.production && typeof signals === "object" && signals.history === true
    : region.watch !== undefined
