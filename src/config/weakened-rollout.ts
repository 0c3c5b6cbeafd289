import { autonomyFor } from "../core/decision/autonomy.ts"
import { scheduleFor } from "../core/instances/schedule.ts"
import type { Policy, RegionPolicy } from "../core/model/policy.ts"
import type { Duration } from "../core/model/time.ts"
import { pinnedIn, pinnedMode, pinsWatch } from "./pin-guarantees.ts"
import { resolvePolicy } from "./resolve.ts"
import type { File, Pins, RegionFile } from "./schema.ts"
import { inFile, type Weakening } from "./weakened-analysis.ts"

/** `usual`: a production region with the default settings. */
type Context = {
  readonly region: RegionPolicy
  readonly usual: RegionPolicy
  readonly policy: Policy
  readonly pins: Pins
}

/** Beyond this share, most users get a release before it is judged, and the baseline has too few requests. */
const maxFirstWeight = 0.5
const maxWarmUp: Duration = 300_000
/** As in the file that `init` writes. */
const minKeepFor: Duration = 3_600_000

/** The settings that leave a pinned region too little time to find a regression, or no way back from it. */
export function rolloutWeakenings(
  file: File,
  region: RegionPolicy,
  policy: Policy,
  pins: Pins,
): readonly Weakening[] {
  const regions = [{ name: region.name, ramp: "adaptive" } as const]
  const [usual = region] = resolvePolicy({ version: 1, app: file.app, regions }).regions
  const context: Context = { region, usual, policy, pins }
  const isAnalyzed = pinnedIn(region, policy, pins) !== "nothing"
  const isWatched =
    pinsWatch(region, pins) || (isAnalyzed && region.production && policy.signals?.history === true)
  return [
    ...(isAnalyzed ? [...ofWindow(context), ...ofSteps(context), ...ofRollback(context)] : []),
    ...(isWatched ? [...ofWatch(context), ...ofLateRollback(context)] : []),
  ]
}

function ofWindow(context: Context): readonly Weakening[] {
  const { region, usual } = context
  if (!region.compare || !usual.compare) return []
  const { to, for: window, warmup, minSamples, extensions, undecided } = region.compare
  const risk = typeof undecided === "object" ? undecided.harm : 0
  return [
    window < usual.compare.for && "a window that is shorter than the default",
    !["previous", "peers", region.name, region.mirror?.from].includes(to) && "another region as the baseline",
    warmup > maxWarmUp && "a warm-up of more than 5m",
    minSamples < usual.compare.minSamples && `\`minSamples: ${minSamples}\``,
    extensions < usual.compare.extensions && `\`extensions: ${extensions}\``,
    risk > (usual.ramp?.harm ?? 0) && "a larger `undecided.harm` than the default",
  ].flatMap((setting) => inRegion(context, "compare", setting))
}

function ofSteps(context: Context): readonly Weakening[] {
  const { region, usual, pins } = context
  const pin = pins.regions?.[region.name]
  const first = scheduleFor(region, true).find(({ analysis }) => analysis)
  if (first)
    return [
      ...inRegion(context, "canary", first.weight > maxFirstWeight && "a first step above 50%"),
      ...inRegion(
        context,
        "ramp",
        (region.ramp?.harm ?? 0) > (usual.ramp?.harm ?? 0) && "a larger `ramp.harm` than the default",
      ),
    ]
  // A commit chooses the mirror of an unpinned region, and with it whether any request is compared.
  if (region.mirror && (pin?.mirror || !region.production)) return []
  return [
    ...inRegion(context, "strategy", !pin?.canary && "a strategy that shifts all traffic at once"),
    ...inRegion(
      context,
      "bake",
      region.production && region.bake < usual.bake && "a short bake as the only analysis",
    ),
  ]
}

/** A commit can touch a file under any glob, so a narrow one is no safer than `**`. */
function ofRollback({ region, policy, pins }: Context): readonly Weakening[] {
  const [halts, rollsBack] = [
    pinnedMode(pins, region, "halt") === "auto",
    pinnedMode(pins, region, "rollback") === "auto",
  ]
  const { irreversible, scope } = policy.rollback
  const hasPeers = policy.regions.filter(({ production }) => production).length > 1
  // A rollback outranks a halt in the decision table, and a canary keeps its traffic while one awaits approval.
  const hidesHalt = halts && autonomyFor(policy, region.name, "rollback") === "manual"
  return [
    ...inFile("autonomy.rollback", pinnedMode(pins, region, "rollback"), hidesHalt && "a manual rollback"),
    ...inFile(
      "rollback.irreversible",
      pins.rollback?.irreversible,
      (halts || rollsBack || pins.decisions !== undefined) &&
        irreversible.length > 0 &&
        "`rollback.irreversible`",
    ),
    ...inFile(
      "rollback.scope",
      pins.rollback?.scope,
      rollsBack && hasPeers && scope === "region" && "`rollback.scope: region`",
    ),
  ]
}

function ofWatch(context: Context): readonly Weakening[] {
  const { region, usual, policy, pins } = context
  const { signals } = pins
  const pinned = typeof signals === "object" ? signals.history : signals
  return [
    ...inRegion(
      context,
      "watch",
      (region.watch ?? 0) < (usual.watch ?? 0) && "a watch that is shorter than the default",
    ),
    ...inFile("signals.history", pinned, !policy.signals?.history && "turning off the history signal"),
  ]
}

/** The watch can return only to a release that still runs and fits the data. Workers and singletons keep none. */
function ofLateRollback({ region, policy, pins }: Context): readonly Weakening[] {
  const { run, keepFor = Number.POSITIVE_INFINITY, migrations } = policy
  const isPinned = pinsWatch(region, pins) || pinnedMode(pins, region, "rollback") === "auto"
  if (!isPinned || region.watch === undefined || run.health.runs || region.strategy === "recreate") return []
  return [
    ...inFile("run.keep", pins.run?.keep, run.keep === 0 && "`run.keep: 0`"),
    ...inFile(
      "run.keepFor",
      pins.run?.keepFor,
      keepFor < Math.min(minKeepFor, region.watch) && "a `run.keepFor` below 1h",
    ),
    ...inFile("migrations", pins.migrations, Boolean(migrations?.contract.length) && "`migrations.contract`"),
  ]
}

const inRegion = (
  { region, policy, pins }: Context,
  key: keyof RegionFile,
  setting: string | false,
): readonly Weakening[] =>
  inFile(`regions.${region.name}.${key}`, pins.regions?.[region.name]?.[key], setting).map((found) => ({
    ...found,
    path: ["regions", policy.regions.indexOf(region), key],
  }))
