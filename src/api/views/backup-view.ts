import { backupServer } from "../../core/model/backups.ts"
import type { Instant } from "../../core/model/time.ts"
import type { Application } from "../../core/state/application.ts"
import { productionRegions } from "../../core/state/places.ts"
import { backupSummary } from "../../core/status/backups.ts"
import type { ClusterView } from "../../engine/cluster/cluster-view.ts"
import type { AppView } from "../contract/views.ts"

/** Nothing is known while the server that takes backups is unreachable. */
export function backupView(
  app: Application,
  cluster: ClusterView | undefined,
  at: Instant,
): AppView["backup"] {
  const own = cluster?.servers.get(backupServer)
  if (!cluster || !own) return undefined
  const production = productionRegions(app).map(({ name }) => name)
  const services = [...cluster.servers.values()]
    .flatMap(({ services = [] }) => services)
    .filter(
      ({ app: owner, spec }) =>
        owner === app.app && spec.state === "running" && production.includes(spec.region),
    )
  return backupSummary(
    app,
    own.backups,
    services.map(({ spec }) => spec.server),
    at,
  )
}
