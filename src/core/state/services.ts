import { valuesIn } from "../model/configuration.ts"
import type { RegionName } from "../model/ids.ts"
import {
  addressVariables,
  type ServiceDefinition,
  type ServiceFacts,
  type ServicePolicy,
  type ServiceSpec,
} from "../model/services.ts"
import type { Instant } from "../model/time.ts"
import type { Application, Release } from "./application.ts"
import { poolsIn, releasesIn } from "./places.ts"

/** A service belongs to its region, not to a release. It is remembered as long as its storage may exist. */
export type RegionService = Omit<ServiceSpec, "state"> & {
  /** When the release was built from which its definition is. */
  readonly builtAt: Instant
  /** It stops as soon as no pool uses it. */
  readonly isRetired: boolean
  readonly report?: (ServiceReport & { readonly at: Instant }) | undefined
}

export type ServiceReport = Omit<ServiceFacts, "spec" | "port"> & { readonly port?: number | undefined }

type Named = Pick<ServiceSpec, "region" | "name">

export type ServiceEvent =
  /** It also takes back a retirement, and corrects a service that has never been ready. */
  | ({ readonly type: "service-declared"; readonly builtAt: Instant } & Omit<
      ServiceSpec,
      "state" | "appliedAt" | "hasData"
    >)
  | ({
      readonly type: "service-applied"
      readonly definition: ServiceDefinition
      readonly builtAt: Instant
    } & Named)
  | ({ readonly type: "service-retired" } & Named)
  | ({ readonly type: "service-reported"; readonly report: ServiceReport } & Named)

export const serviceIn = (
  { services }: Application,
  region: RegionName,
  name: string,
): RegionService | undefined => services?.find((one) => one.region === region && one.name === name)

/** The variable of the configuration whose address replaces a service in a region. */
export const externalVariable = (
  service: ServicePolicy,
  { configuration }: Release,
  region: RegionName,
): string | undefined =>
  addressVariables(service).find((variable) => Object.hasOwn(valuesIn(configuration, region), variable))

/** The declared services of a release that no external address replaces in a region. */
export const servicesOf = (release: Release | undefined, region: RegionName): readonly ServicePolicy[] =>
  release?.policy.run.services?.filter((one) => externalVariable(one, release, region) === undefined) ?? []

export const declarationIn = (
  release: Release | undefined,
  { region, name }: Named,
): ServicePolicy | undefined => servicesOf(release, region).find((one) => one.name === name)

/** Whether a pool that serves, is kept, is queued or still has instances needs the service. */
export function isInUse(app: Application, service: Named): boolean {
  const region = app.regions.find(({ name }) => name === service.region)
  const releases = region
    ? [...poolsIn(region).map((pool) => app.rollouts[pool]?.release ?? ""), ...releasesIn(region)]
    : []
  return releases.some((id) => declarationIn(app.releases[id], service))
}

/** The one place that decides whether a service runs. */
export function serviceSpecOf(
  app: Application,
  { isRetired, report: _, builtAt: _builtAt, ...service }: RegionService,
): ServiceSpec {
  if (!isRetired || isInUse(app, service)) return { ...service, state: "running" }
  return { ...service, state: service.isPreview && app.removed ? "deleted" : "stopped" }
}
