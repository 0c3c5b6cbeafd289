import type { RoutePath } from "../../protocol/route-table.ts"
import { routerHealthPath } from "../../protocol/router-paths.ts"
import type { ErrorResponse } from "../http/error-response.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { Origin } from "../http/write-head.ts"
import type { ClientSide } from "./client-side.ts"
import { Exchange } from "./exchange.ts"
import { claimedScheme } from "./https-redirect.ts"
import { openBypass } from "./maintenance.ts"
import { admit } from "./password.ts"
import type { ProxyContext } from "./proxy-context.ts"
import { acceptsPath, forwardedHead } from "./request-rules.ts"
import type { Route } from "./route.ts"

/** A listening address, and where its requests go. */
export type Entrypoint = {
  /** `127.0.0.1:8103`. */
  readonly address: string
  /** Whether clients may still send requests. */
  readonly isOpen: () => boolean
  /** The route for the host that a request names; undefined if there is none. */
  readonly route: (host: string | undefined) => Route | undefined
  /** The response where there is no route. */
  readonly unrouted: ErrorResponse
  /** Intercepts a request, with its headers as they were received. Returns undefined to let the route handle it. */
  readonly intercept?: (head: RequestHead, origin: Origin, route: Route) => ErrorResponse | undefined
  /** Whether a client could not connect here under this host name. */
  readonly lacksCertificate?: (host: string) => boolean
  /** Whether clients connect with TLS. */
  readonly isSecure: boolean
}

const healthy: ErrorResponse = { status: 200, reason: "health", message: "ok" }

/** The start of every request in either protocol: its exchange, not yet begun, or the router's own response. */
export function dispatch(
  context: ProxyContext,
  entrypoint: Entrypoint,
  client: ClientSide,
  received: RequestHead,
): Exchange | ErrorResponse {
  if (received.target === routerHealthPath && entrypoint.isOpen()) return healthy
  const owner = entrypoint.route(received.host)
  if (!owner) return entrypoint.unrouted
  const { rules } = owner
  const path = rules?.pathOf(received.target)
  const route = (path && routeBehind(context, path)) ?? owner
  const { address: listener, isSecure } = entrypoint
  let head = received
  let origin: Origin = { address: client.address, listener, isSecure, requestId: context.requestId() }
  // The settings of the address apply to all its paths. Those of the other application fill in for missing ones.
  const proxies = owner.proxies ?? route.proxies
  if (proxies) [head, origin] = proxies.resolve(head, origin)
  const intercepted = entrypoint.intercept?.(received, origin, owner)
  if (intercepted) return intercepted
  // Until the new name has its certificate, visitors of the old one are better served where they are.
  if (rules?.isRedirected(received.host) && entrypoint.lacksCertificate?.(rules.mainHost) !== true)
    return rules.redirect(received, origin.isSecure === true || claimedScheme(received) === "https")
  // Only tests on this server reach a plain route, and they have no password.
  if ((owner.table.passwordHash ?? route.table.passwordHash) !== undefined && !owner.table.plain) {
    const admitted = admit(
      context,
      route === owner ? [owner.table] : [owner.table, route.table],
      head,
      origin,
    )
    if ("status" in admitted) return admitted
    ;[head, origin] = admitted
  }
  if (path && route !== owner) {
    head = forwardedHead(head, path)
    // A trusted proxy may pass on its clients' headers, which must not lead out of the published prefix.
    if (origin.maySetPath) origin = { ...origin, maySetPath: false }
  }
  return (
    openBypass(route.table, head, origin.isSecure === true) ??
    new Exchange(context, route, client, head, origin)
  )
}

/** Undefined while the other application has no such route or has not consented; the path then stays with its owner. */
function routeBehind(context: ProxyContext, path: RoutePath): Route | undefined {
  const route = context.routeOf(path.to)
  return route && acceptsPath(route.table, path) ? route : undefined
}
