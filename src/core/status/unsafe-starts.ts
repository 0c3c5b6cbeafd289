import { instancesOf, wantedCount } from "../instances/pool-sizes.ts"
import { listOf } from "../model/format-numbers.ts"
import { whyUnsafeToStart, withholdsStart } from "../releases/unsafe-start.ts"
import type { Region } from "../state/application.ts"
import { stableIn } from "../state/places.ts"
import { typesOf } from "../state/process-types.ts"
import type { Situation } from "./description.ts"

const advice = "Push a fix that keeps the migration"

/** One note for each region whose serving release is unsafe to start after a later migration. */
export const unsafeStartNotes = (situation: Situation): readonly string[] =>
  situation.app.regions.flatMap((region) => {
    const unsafe = whyUnsafeToStart(situation.app, stableIn(situation.app, region))
    if (unsafe === undefined) return []
    const warning = `Avoid a restart in ${region.name}, because ${unsafe}. ${advice}`
    return describeWithheldStart(situation, region) ?? (region.active === undefined ? warning : [])
  })

/** Why the region lacks instances, and the ways out; undefined unless a start is withheld. */
export function describeWithheldStart({ app, at }: Situation, region: Region): string | undefined {
  const stable = stableIn(app, region)
  if (!stable) return undefined
  const missing = typesOf(stable.policy).filter(
    (type) =>
      withholdsStart(app, region, stable, type, at) &&
      instancesOf(region, stable, type).filter(({ retired }) => !retired).length <
        (wantedCount(app, region, stable, type) ?? 0),
  )
  if (missing.length === 0) return undefined
  return `${region.name} lacks instances of ${listOf(missing)}, because ${whyUnsafeToStart(app, stable)}. ${advice}. To start them anyway, run: immunity override ${app.app} --for 15m --reason WHY`
}
