import type { RegionName, ReleaseId, RolloutNumber } from "../model/ids.ts"
import type { Application, Instance, Region, Release } from "../state/application.ts"
import type { Rollout } from "../state/rollout.ts"

export const inRegion = (
  app: Application,
  name: RegionName,
  change: (region: Region) => Region,
): Application => ({
  ...app,
  regions: app.regions.map((region) => (region.name === name ? change(region) : region)),
  ...(app.drill?.place.name === name ? { drill: { ...app.drill, place: change(app.drill.place) } } : {}),
})

export function inInstance(
  app: Application,
  event: { readonly region: RegionName; readonly instance: string },
  change: (instance: Instance) => Instance,
): Application {
  return inRegion(app, event.region, (region) => {
    const instance = region.instances[event.instance]
    if (!instance) return region
    return { ...region, instances: { ...region.instances, [event.instance]: change(instance) } }
  })
}

export function inRelease(
  app: Application,
  id: ReleaseId,
  change: (release: Release) => Release,
): Application {
  const release = app.releases[id]
  return release ? { ...app, releases: { ...app.releases, [id]: change(release) } } : app
}

export function inPool(
  app: Application,
  pool: RolloutNumber,
  change: (rollout: Rollout) => Rollout,
): Application {
  const rollout = app.rollouts[pool]
  return rollout ? { ...app, rollouts: { ...app.rollouts, [pool]: change(rollout) } } : app
}
