import { autonomyFor } from "../core/decision/autonomy.ts"
import type { Policy } from "../core/model/policy.ts"
import { isMigrationEntry } from "../core/responses/accepted.ts"
import { acceptedIn, writtenEntries } from "./accept.ts"
import { pinnedMode } from "./pin-guarantees.ts"
import { pinnedCopy } from "./pins.ts"
import { copyPolicy } from "./release-command.ts"
import type { File, Pins } from "./schema.ts"
import { inFile, type Weakening } from "./weakened-analysis.ts"

/** The settings that let a migration pass a pinned trial, or leave it without a lasting snapshot. */
export function trialWeakenings(file: File, policy: Policy, pins: Pins): readonly Weakening[] {
  const [pin, copy, usual] = [pinnedCopy(pins), policy.releaseCommand?.copy, copyPolicy({}, [])]
  if (!pin || !copy) return []
  const option = (key: keyof typeof pin, isWeaker: boolean, how: string): readonly Weakening[] =>
    inFile(`release.copy.${key}`, pin[key], isWeaker && `a ${how} \`release.copy.${key}\` than the default`)
  // Any region counts, because regions may share a database.
  const dryRun = policy.regions.find(
    (region) =>
      autonomyFor(policy, region.name, "halt") === "dry-run" &&
      pinnedMode(pins, region, "halt") === undefined,
  )
  return [
    ...option("maxSize", copy.maxSize < usual.maxSize, "smaller"),
    ...option("maxLock", copy.maxLock > usual.maxLock, "longer"),
    ...option("snapshots", copy.snapshots < usual.snapshots, "smaller"),
    ...option("keepFor", copy.keepFor < usual.keepFor, "shorter"),
    ...inFile(
      "autonomy.halt",
      undefined,
      dryRun !== undefined && `a dry-run halt in region "${dryRun.name}"`,
    ),
    ...writtenEntries(file).flatMap(({ entry, key, path }) =>
      inFile(key, acceptedIn(pins), isMigrationEntry(entry) && `accepting "${entry}" in advance`).map(
        (found) => ({ ...found, path }),
      ),
    ),
  ]
}
