import { backupServer } from "../../core/model/backups.ts"
import type { Instant } from "../../core/model/time.ts"
import type { Application } from "../../core/state/application.ts"
import { productionRegions } from "../../core/state/places.ts"
import { backupSummary } from "../../core/status/backups.ts"
import type { ClusterView } from "../../engine/cluster/cluster-view.ts"
import type { AppView } from "../contract/views.ts"

/** Nothing is known while a server that may have its data is unreachable. */
export function backupView(
  app: Application,
  cluster: ClusterView | undefined,
  at: Instant,
): AppView["backup"] {
  const production = productionRegions(app)
  const serves = (server: string): boolean =>
    production.some(({ policy, stable }) => stable !== undefined && policy.servers.includes(server))
  if (
    !cluster?.servers.has(backupServer) ||
    Object.keys(cluster.problems).some((server) => serves(server) && !cluster.servers.has(server))
  )
    return undefined
  const servers = [...cluster.servers.values()].map(
    ({ server, backups, services = [], appsWithData = [] }) => ({
      server,
      report: backups,
      hasData:
        (serves(server) && appsWithData.includes(app.app)) ||
        services.some(
          ({ app: owner, spec }) =>
            owner === app.app &&
            spec.state === "running" &&
            production.some(({ name }) => name === spec.region),
        ),
    }),
  )
  return backupSummary(app, servers, at)
}
