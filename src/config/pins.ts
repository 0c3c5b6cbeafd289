import type { Policy } from "../core/model/policy.ts"
import { acceptedIn, pinAcceptAndResponses } from "./accept.ts"
import type { CopyOptions } from "./release-command.ts"
import type { File, Pins, RegionFile } from "./schema.ts"

export const actions = ["advance", "halt", "rollback"] as const

/** The file with the server's pins applied. A pin also displaces the file's keys that would override it. */
export function applyPins(file: File, pins: Pins): File {
  const { build, run, regions, autonomy, rollback, lock, freeze } = pins
  const { router, decisions, migrations, drift, surge } = pins
  const { gateway, metrics, signals, judge } = pins
  return {
    ...file,
    ...(router === undefined ? {} : { router }),
    ...(gateway && { gateway }),
    ...(metrics && { metrics: pinMetrics(file.metrics, metrics) }),
    ...(signals && { signals }),
    ...pinAcceptAndResponses(file, pins),
    ...(judge && { judge }),
    ...(decisions && { decisions }),
    ...(migrations && { migrations }),
    ...(drift && { drift }),
    ...(surge && { surge }),
    ...(build && { build: { ...file.build, ...build } }),
    ...(run && { run: { ...file.run, ...run } }),
    ...(file.release !== undefined && { release: pinRelease(file.release, pins) }),
    ...(rollback && { rollback: { ...file.rollback, ...rollback } }),
    // The defaults of `on` and `scope` are their strictest values, so the file could only weaken them.
    ...(lock && { lock: { preventiveAction: file.lock?.preventiveAction ?? false, ...lock } }),
    ...(autonomy && { autonomy: pinAutonomy(file.autonomy, autonomy) }),
    ...(freeze && {
      freeze: [...(file.freeze ?? []), ...freeze.map((one) => ({ ...freezeScope(file, pins), ...one }))],
    }),
    regions: file.regions.map((region) => pinRegion(region, regions?.[region.name] ?? {})),
  }
}

/** Whether a region's pin only has an effect if releases are analyzed there. */
export const requiresAnalysis = ({ compare, canary, ramp, mirror }: Partial<RegionFile>): boolean =>
  compare !== "none" && (compare ?? canary ?? ramp ?? mirror) !== undefined

/**
 * The pinned options of the migration trial; undefined unless the trial is pinned. A pinned `accept` pins it
 * too, because a commit that turns the trial off would accept every finding.
 */
export function pinnedCopy(pins: Pins): CopyOptions | undefined {
  const { copy = acceptedIn(pins) !== undefined } = pins.release ?? {}
  return copy === true ? {} : copy || undefined
}

type ReleaseFile = NonNullable<File["release"]>

function pinRelease(release: ReleaseFile, pins: Pins): ReleaseFile {
  const own = typeof release === "string" ? { run: release } : release
  const pin = pinnedCopy(pins)
  if (!pin) return { ...own, ...pins.release }
  return { ...own, copy: { ...(typeof own.copy === "object" && own.copy), ...pin } }
}

/** Marks a pinned trial, and the regions whose steps or windows are pinned, so that no shortcut weakens them. */
export const markPinned = (policy: Policy, pins: Pins): Policy => ({
  ...policy,
  ...(policy.releaseCommand?.copy &&
    pinnedCopy(pins) && {
      releaseCommand: { ...policy.releaseCommand, copy: { ...policy.releaseCommand.copy, pinned: true } },
    }),
  regions: policy.regions.map((region) => {
    const { strategy, canary, ramp, compare, pause, bake } = pins.regions?.[region.name] ?? {}
    return (strategy ?? canary ?? ramp ?? compare ?? pause ?? bake) === undefined
      ? region
      : { ...region, pinnedSteps: true }
  }),
})

function pinRegion(region: RegionFile, pin: Partial<RegionFile>): RegionFile {
  const own = { ...region }
  if (pin.canary || pin.ramp || (pin.strategy && pin.strategy !== "canary")) {
    delete own.strategy
    delete own.canary
    delete own.ramp
  }
  if (pin.gate && own.traffic === "none") delete own.traffic
  if (requiresAnalysis(pin) && typeof own.compare !== "object") own.compare = {}
  return { ...own, ...pin, name: region.name }
}

type MetricsFile = NonNullable<File["metrics"]>

export const longForm = (metrics: MetricsFile | undefined): Exclude<MetricsFile, string> =>
  typeof metrics === "string" ? { http: metrics === "http" } : (metrics ?? {})

/** A file can add metrics and sources to the pinned ones. */
function pinMetrics(file: MetricsFile | undefined, pin: MetricsFile): MetricsFile {
  if (pin === "none") return pin
  const [own, pinned] = [longForm(file), longForm(pin)]
  return {
    ...own,
    ...pinned,
    sources: { ...own.sources, ...pinned.sources },
    list: { ...own.list, ...pinned.list },
  }
}

type AutonomyFile = NonNullable<File["autonomy"]>

/** Any pin outranks any setting of the file, however specific. Automation is earned only if the pin allows it. */
function pinAutonomy(own: AutonomyFile | undefined, pin: AutonomyFile): AutonomyFile {
  const open = actions.filter((action) => (pin[action] ?? pin.default) === undefined)
  const unpinned = (settings: AutonomyFile = {}) =>
    Object.fromEntries(
      open.flatMap((action) => {
        const mode = settings[action] ?? settings.default
        return mode === undefined ? [] : [[action, mode]]
      }),
    )
  const regions = Object.keys({ ...own?.regions, ...pin.regions }).map((name) => [
    name,
    { ...unpinned(own?.regions?.[name]), ...pin.regions?.[name] },
  ])
  return { ...unpinned(own), earned: "never", ...pin, regions: Object.fromEntries(regions) }
}

/** A file can reclassify its regions, so a pinned freeze is limited to production only if the pins identify it. */
function freezeScope(file: File, { regions = {} }: Pins): { regions?: string[] } {
  if (Object.values(regions).some(({ traffic, gate }) => (traffic ? traffic === "production" : gate)))
    return {}
  return { regions: file.regions.map(({ name }) => name).filter((name) => regions[name]?.traffic !== "none") }
}
