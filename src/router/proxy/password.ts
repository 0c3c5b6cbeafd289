import { passwordHash, unattainableHash } from "../../lib/route-password.ts"
import type { RouteTable } from "../../protocol/route-table.ts"
import type { ErrorResponse } from "../http/error-response.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { Origin } from "../http/write-head.ts"
import { setCookieLines } from "../skew/cookie-scope.ts"
import { digest } from "../skew/release-pins.ts"
import { cookieValue } from "./pool-selection.ts"

export const passwordRequired: ErrorResponse = {
  status: 401,
  reason: "password",
  message: "this site needs a password; the user name does not matter",
}

/**
 * The request without the route's password, or undefined if it has not given it. The password arrives by Basic
 * authentication, and then by a cookie, because an application may need the Authorization header for itself.
 */
export function admit(
  table: RouteTable,
  head: RequestHead,
  origin: Origin,
): readonly [RequestHead, Origin] | undefined {
  const name = `immunity-password-${digest(table.route)}`
  const value = digest(`cookie ${table.passwordHash}`, 64)
  const given = basicPassword(head)
  const isGiven = given !== undefined && passwordHash(table.route, given) === table.passwordHash
  const cookie = cookieValue(headerValue(head.headers, "cookie") ?? "", name)
  // Digests are compared, so that the time of a comparison reveals nothing about the cookie.
  const hasCookie = table.passwordHash !== unattainableHash && digest(cookie ?? "", 64) === digest(value, 64)
  if (!isGiven && !hasCookie) return undefined
  // Setting it on every response also keeps them all out of shared caches.
  const cookies = setCookieLines({
    name,
    value,
    domain: undefined,
    isSecure: origin.isSecure === true,
    isReplacement: false,
  })
  const headers = isGiven ? head.headers.filter(({ lower }) => lower !== "authorization") : head.headers
  return [
    { ...head, headers },
    { ...origin, cookies },
  ]
}

function basicPassword({ headers }: RequestHead): string | undefined {
  const encoded = /^basic +(\S+)$/i.exec(headerValue(headers, "authorization") ?? "")?.[1]
  if (encoded === undefined) return undefined
  const credentials = Buffer.from(encoded, "base64").toString()
  return credentials.slice(credentials.indexOf(":") + 1)
}
