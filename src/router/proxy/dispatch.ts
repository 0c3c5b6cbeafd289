import { routerHealthPath } from "../../protocol/router-paths.ts"
import type { ErrorResponse } from "../http/error-response.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { Origin } from "../http/write-head.ts"
import type { ClientSide } from "./client-side.ts"
import { Exchange } from "./exchange.ts"
import { openBypass } from "./maintenance.ts"
import type { ProxyContext } from "./proxy-context.ts"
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
  const route = entrypoint.route(received.host)
  if (!route) return entrypoint.unrouted
  const { address: listener, isSecure } = entrypoint
  let head = received
  let origin: Origin = { address: client.address, listener, isSecure, requestId: context.requestId() }
  if (route.proxies) [head, origin] = route.proxies.resolve(head, origin)
  return (
    entrypoint.intercept?.(received, origin, route) ??
    openBypass(route.table, head, origin.isSecure === true) ??
    new Exchange(context, route, client, head, origin)
  )
}
