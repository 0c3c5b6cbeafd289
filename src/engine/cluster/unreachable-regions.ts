import type { Condition } from "../../core/conditions/condition.ts"
import type { Application } from "../../core/state/application.ts"
import { routeName } from "../../core/state/input.ts"
import { regionRoute } from "../../core/wanted/routes.ts"
import type { ClusterView } from "./cluster-view.ts"

/** Live regions for which no router is listening, while `causes` say that a router is in trouble. */
export function unreachableRegions(
  app: Application,
  { servers }: Pick<ClusterView, "servers">,
  causes: readonly Condition[],
): readonly Condition[] {
  const routers = [...servers.values()].flatMap(({ router }) => router ?? [])
  if (routers.length === 0 || causes.length === 0) return []
  const message = [...new Set(causes.map((cause) => cause.message))].join("; ")
  return app.regions
    .filter((region) => region.stable !== undefined && regionRoute(app, region) !== undefined)
    .filter(({ name }) => routers.every(({ listeners }) => listeners[routeName(app.app, name)] === undefined))
    .map(({ name }) => ({ kind: "region-unreachable", region: name, message }))
}
