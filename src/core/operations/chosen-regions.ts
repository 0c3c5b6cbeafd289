import { type Refusal, refuse } from "../evolve/draft.ts"
import type { RegionName } from "../model/ids.ts"
import type { Application, Region } from "../state/application.ts"
import { productionRegions } from "../state/places.ts"

/** The regions that a command applies to: the named one, or all production regions that have a release. */
export function chosenRegions(app: Application, name: RegionName | undefined): readonly Region[] | Refusal {
  const named =
    name === undefined ? productionRegions(app) : app.regions.filter((region) => region.name === name)
  if (named.length === 0 && app.regions.length > 0)
    return refuse(
      "unknown",
      `region: ${app.app} has no region "${name}"; use one of ${app.regions.map((region) => region.name).join(", ")}`,
    )
  const deployed = named.filter(({ stable, active }) => (stable ?? active) !== undefined)
  return deployed.length > 0
    ? deployed
    : refuse("wrong-phase", `${app.app} has no release in ${name ?? "production"} yet; deploy one first`)
}
