import type { RouteTable, UnservedPath } from "../../protocol/route-table.ts"
import { acceptsPath } from "../proxy/request-rules.ts"
import type { RoutingState } from "./routing-state.ts"

/** The paths of these routes that the router cannot forward, and that therefore stay with their own route. */
export const unservedPaths = (
  routes: readonly RouteTable[],
  { apps }: RoutingState,
): readonly UnservedPath[] =>
  routes.flatMap(({ route, paths = [] }) =>
    paths.flatMap((path): readonly UnservedPath[] => {
      const [app = ""] = path.to.split("/")
      const target = Object.hasOwn(apps, app)
        ? apps[app]?.routes.find((one) => one.route === path.to)
        : undefined
      if (target && acceptsPath(target, path)) return []
      return [{ ...path, route, because: target ? "not-shared" : "no-route" }]
    }),
  )
