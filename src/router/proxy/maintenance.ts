import { bypassKeyHash, maintenanceBypassPath } from "../../lib/maintenance-bypass.ts"
import type { RouteTable } from "../../protocol/route-table.ts"
import type { ErrorResponse } from "../http/error-response.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import { domainOf, setCookieLines, sharedDomains } from "../skew/cookie-scope.ts"
import { digest } from "../skew/release-pins.ts"
import { cookieValue } from "./pool-selection.ts"

/** Whether the request carries the key with which operators reach the application during maintenance. */
export function bypassesMaintenance(table: RouteTable, { headers }: RequestHead): boolean {
  return isKey(table, cookieValue(headerValue(headers, "cookie") ?? "", cookieName(table)))
}

/** The response to the bypass link, which stores its key in a cookie; undefined for any other request. */
export function openBypass(
  table: RouteTable,
  request: RequestHead,
  isSecure: boolean,
): ErrorResponse | undefined {
  if (table.maintenanceKeyHash === undefined || !request.target.startsWith(maintenanceBypassPath))
    return undefined
  const key = request.target.slice(maintenanceBypassPath.length)
  if (!/^[\w-]+$/.test(key) || !isKey(table, key)) return undefined
  const cookies = setCookieLines({
    name: cookieName(table),
    value: key,
    domain: domainOf(sharedDomains(table.hosts ?? []), request.host),
    isSecure,
    isReplacement: false,
  })
  const message = "this client now bypasses maintenance"
  return { status: 303, reason: "maintenance-bypass", message, location: "/", cookies }
}

const cookieName = ({ route }: RouteTable): string => `immunity-maintenance-${digest(route)}`

const isKey = ({ maintenanceKeyHash }: RouteTable, key: string | undefined): boolean =>
  key !== undefined && bypassKeyHash(key) === maintenanceKeyHash
