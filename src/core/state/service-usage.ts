import type { RegionName } from "../model/ids.ts"
import { addressVariables, namesOf, type ServicePolicy, type ServiceSpec } from "../model/services.ts"
import type { Application, Release } from "./application.ts"
import { deliveredValues } from "./delivered-values.ts"
import { activeIn, poolsIn, releasesIn, servedIn } from "./places.ts"
import type { RegionService, ServiceKey } from "./services.ts"

export const serviceIn = (
  { services }: Application,
  region: RegionName,
  name: string,
): RegionService | undefined => services?.find((one) => one.region === region && one.name === name)

/** The variable of the configuration whose address replaces a service in a region. */
export const externalVariable = (
  service: ServicePolicy,
  release: Release,
  region: RegionName,
): string | undefined =>
  addressVariables(service).find((variable) => Object.hasOwn(deliveredValues(release, region), variable))

/** The name of the service that has the data for a declared one. They differ after a move. */
export const storageNameOf = (release: Release | undefined, region: RegionName, name: string): string =>
  release?.storedNames?.[region]?.services?.[name] ?? name

/** The declared services of a release that no external address replaces in a region, by the names of their storage. */
export const servicesOf = (release: Release | undefined, region: RegionName): readonly ServicePolicy[] =>
  release?.policy.run.services
    ?.filter((one) => externalVariable(one, release, region) === undefined)
    .map((one) => ({ ...one, name: storageNameOf(release, region, one.name) })) ?? []

export const declarationIn = (
  release: Release | undefined,
  { region, name }: ServiceKey,
): ServicePolicy | undefined => servicesOf(release, region).find((one) => one.name === name)

/** Whether a pool that serves, is kept, is queued or still has instances needs the service. */
export function isInUse(app: Application, service: ServiceKey): boolean {
  const region = app.regions.find(({ name }) => name === service.region)
  const releases = region
    ? [...poolsIn(region).map((pool) => app.rollouts[pool]?.release ?? ""), ...releasesIn(region)]
    : []
  return releases.some((id) => declarationIn(app.releases[id], service))
}

/** The release that a service is made to follow: the region's queued one, or else its serving one, or else its canary. */
export function releaseToApply(app: Application, service: ServiceKey): Release | undefined {
  const region = app.regions.find(({ name }) => name === service.region)
  const active = region && activeIn(app, region)
  const serving = region && active?.phase.name !== "queued" ? servedIn(app, region) : undefined
  return [serving, active && app.releases[active.release]].find((one) => declarationIn(one, service))
}

/** The values of a Compose service stay in its release, where they are sealed. */
function sourceOf(app: Application, service: ServiceKey): Pick<ServiceSpec, "source" | "inputs"> {
  const release = releaseToApply(app, service)
  const container = declarationIn(release, service)?.container
  if (!release || !container) return {}
  const { id, digest, policy, configuration } = release
  const others = servicesOf(release, service.region).filter(({ name }) => name !== service.name)
  const host = policy.regions.find(({ name }) => name === service.region)?.mainHost
  return {
    source: { release: id, digest },
    inputs: {
      container,
      env: { ...(host !== undefined && { IMMUNITY_HOST: host }), ...policy.run.env },
      configuration: { version: configuration.version, values: deliveredValues(release, service.region) },
      takenNames: others.flatMap(namesOf),
    },
  }
}

/** The one place that decides whether a service runs. */
export function serviceSpecOf(
  app: Application,
  {
    isRetired,
    report: _,
    builtAt: _builtAt,
    dataChange: _dataChange,
    downUntil: _downUntil,
    dataSwitch,
    ...rest
  }: RegionService,
): ServiceSpec {
  const progress = dataSwitch && {
    offeredAt: dataSwitch.proof.at,
    step: dataSwitch.step,
    message: dataSwitch.message,
  }
  const service = {
    ...rest,
    ...(progress && { dataSwitch: progress }),
    ...(rest.definition.compose && sourceOf(app, rest)),
  }
  const { from, step = "stopping" } = app.regionMove ?? {}
  if (from === service.region && (step === "moving" || step === "undoing"))
    return { ...service, state: "stopped" }
  if (!isRetired || isInUse(app, service)) return { ...service, state: "running" }
  return { ...service, state: service.isPreview && app.removed ? "deleted" : "stopped" }
}
