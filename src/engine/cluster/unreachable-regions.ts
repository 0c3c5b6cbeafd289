import type { Condition } from "../../core/conditions/condition.ts"
import type { Application } from "../../core/state/application.ts"
import { routeName } from "../../core/state/input.ts"
import type { ClusterView } from "./cluster-view.ts"

/** Live regions for which no router is listening, with the router's reason. */
export function unreachableRegions(
  app: Pick<Application, "app" | "regions">,
  { servers }: Pick<ClusterView, "servers">,
  problems: readonly Condition[],
): readonly Condition[] {
  const found: Condition[] = []
  for (const { name, stable } of app.regions) {
    const route = routeName(app.app, name)
    // Only the route's name is matched, because the wording depends on the router and its version.
    const problem = problems.find(({ message }) => message.split(/[^\w/-]+/).includes(route))?.message
    const isOpen = [...servers.values()].some(({ router }) => router?.listeners[route] !== undefined)
    if (stable !== undefined && problem !== undefined && !isOpen)
      found.push({ kind: "region-unreachable", region: name, message: problem })
  }
  return found
}
