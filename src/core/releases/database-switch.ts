import type { RegionName } from "../model/ids.ts"
import { addressVariables, type ServicePolicy } from "../model/services.ts"
import type { Release } from "../state/application.ts"
import { deliveredValues } from "../state/delivered-values.ts"
import { declarationIn, servicesOf } from "../state/service-usage.ts"

/** Whether `next` keeps data in a service that `previous` keeps elsewhere. Side by side, each would miss the other's writes. */
export const switchesDatabase = (
  previous: Release | undefined,
  next: Release | undefined,
  region: RegionName,
): boolean =>
  previous !== undefined &&
  servicesOf(next, region).some((service) => switchedVariable(previous, service, region))

export const usesOtherDatabase = (
  a: Release | undefined,
  b: Release | undefined,
  region: RegionName,
): boolean => switchesDatabase(a, b, region) || switchesDatabase(b, a, region)

/** The variable, or the host name of a Compose service, with which a service takes the place of another store of `previous`. */
export function switchedVariable(
  previous: Release,
  service: ServicePolicy,
  region: RegionName,
): string | undefined {
  const { run } = previous.policy
  // The first database of a Compose file may replace an external one, or files.
  if (service.container)
    return isDatabase(service) && !servicesOf(previous, region).some(isDatabase)
      ? `the host name ${service.container.name}`
      : undefined
  const own = declarationIn(previous, { region, name: service.name })?.variables ?? {}
  const added = addressVariables(service).filter((name) => !Object.hasOwn(own, name))
  const given = [
    run.env,
    deliveredValues(previous, region),
    ...servicesOf(previous, region).map(({ variables }) => variables),
  ]
  // Many applications use SQLite until DATABASE_URL is set. An image may keep that in a VOLUME.
  const mayReplaceFiles =
    (run.data?.length || run.fromDockerfile) && isDatabase(service) && !run.services?.some(isDatabase)
  return added.find((name) => mayReplaceFiles || given.some((values) => Object.hasOwn(values, name)))
}

const isDatabase = ({ definition: { engine } }: ServicePolicy): boolean =>
  engine !== undefined && engine !== "redis"
