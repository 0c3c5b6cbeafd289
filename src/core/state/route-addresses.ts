import { namesOf } from "../model/addresses.ts"
import { type RoutePassword, valuesIn } from "../model/configuration.ts"
import type { PathPolicy } from "../model/policy.ts"
import type { Application, Region } from "./application.ts"
import type { RouteSpec } from "./effects.ts"
import { routeName } from "./input.ts"
import { addressesOf } from "./region-addresses.ts"

type RouteAddresses = Pick<
  RouteSpec,
  | "router"
  | "listen"
  | "hosts"
  | "redirects"
  | "formerHosts"
  | "formerListen"
  | "paths"
  | "sharedWith"
  | "password"
  | "trustedProxies"
  | "routers"
>

/** The part of a region's route that says which requests reach it. */
export function routeAddresses(app: Application, region: Region): RouteAddresses {
  const addresses = addressesOf(app, region)
  const { router, listen, hosts, redirects, formerHosts, formerListen, paths, trustedProxies, routers } =
    addresses
  const password = app.source.preview?.password ?? passwordOf(app, region, addresses.password)
  return {
    router,
    listen,
    ...(hosts && { hosts: namesOf(addresses) }),
    ...(redirects?.length ? { redirects } : {}),
    ...(formerHosts && { formerHosts }),
    ...(formerListen && { formerListen }),
    ...routePaths(app, paths),
    ...(app.sharedWith && { sharedWith: app.sharedWith }),
    ...(password && { password }),
    ...(trustedProxies && { trustedProxies }),
    ...(routers && { routers }),
  }
}

export function routePaths(
  app: Application,
  paths: readonly PathPolicy[] | undefined,
): Pick<RouteSpec, "paths"> {
  if (!paths) return {}
  const from = app.source.preview?.of ?? app.app
  return {
    paths: paths.map(({ prefix, strip, ...to }) => ({
      prefix,
      to: routeName(to.app, to.region),
      from,
      ...(strip && { strip }),
    })),
  }
}

/** A new value applies at once. Without one, as after a rollback to before it was set, the last one that served stays. */
function passwordOf(app: Application, region: Region, key: string | undefined): RoutePassword | undefined {
  if (key === undefined) return undefined
  const served = Object.values(app.rollouts).filter(
    (rollout) => rollout.region === region.name && rollout.hadTraffic,
  )
  const earlier = served.reverse().map(({ release }) => app.releases[release]?.configuration)
  const value = [app.configuration, ...earlier]
    .map((configuration) => configuration && valuesIn(configuration, region.name)[key])
    .find((found) => found !== undefined)
  return { app: app.app, key, value }
}
