import { networkOf } from "../../lib/guess-limiter.ts"
import { passwordHash, unattainableHash } from "../../lib/route-password.ts"
import type { RouteTable } from "../../protocol/route-table.ts"
import type { ErrorResponse } from "../http/error-response.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { Origin } from "../http/write-head.ts"
import { setCookieLines } from "../skew/cookie-scope.ts"
import { digest } from "../skew/release-pins.ts"
import { cookieValue } from "./pool-selection.ts"
import type { ProxyContext } from "./proxy-context.ts"

export const passwordRequired: ErrorResponse = {
  status: 401,
  reason: "password",
  message: "this site needs a password; the user name does not matter",
}

/**
 * The request without its password if it has those of all these routes, or else the refusal. A password arrives by
 * Basic authentication, and then by a cookie, because an application may need the Authorization header for itself.
 */
export function admit(
  context: ProxyContext,
  tables: readonly RouteTable[],
  head: RequestHead,
  origin: Origin,
): readonly [RequestHead, Origin] | ErrorResponse {
  const given = basicPassword(head)
  const sent = headerValue(head.headers, "cookie") ?? ""
  let { headers } = head
  let cookies = ""
  let refusal: ErrorResponse | undefined
  for (const { route, passwordHash: hash } of tables) {
    if (hash === undefined) continue
    const name = `immunity-password-${digest(route)}`
    const value = digest(`cookie ${hash}`, 64)
    const client = `${route} ${networkOf(origin.forwarded?.client ?? origin.address ?? "")}`
    const shown = cookieValue(sent, name)
    // Digests are compared, so that the time of a comparison reveals nothing about the cookie.
    const cookieFits = hash !== unattainableHash && digest(shown ?? "", 64) === digest(value, 64)
    // The cookie can be computed from the password, so it is a guess too. It has a limit of its own, so that wrong
    // passwords from the same address do not sign a visitor out.
    const hasCookie = attempt(context, `cookie ${client}`, shown, cookieFits) === "right"
    const fits = given !== undefined && passwordHash(route, given) === hash
    // With the cookie, another password is the application's own.
    const outcome = hasCookie ? undefined : attempt(context, client, given, fits)
    const isGiven = fits && outcome !== "limited"
    if (isGiven) headers = headers.filter(({ lower }) => lower !== "authorization")
    // Setting it on every response also keeps them all out of shared caches.
    if (isGiven || hasCookie)
      cookies += setCookieLines({
        name,
        value,
        domain: undefined,
        isSecure: origin.isSecure === true,
        isReplacement: false,
      })
    else if (outcome === "limited") refusal ??= tooManyAttempts
    else refusal ??= route === tables[0]?.route ? passwordRequired : pathPasswordRequired
  }
  // A request carries one password, so a refusal sets the cookie of the one that was right.
  if (refusal) return { ...refusal, cookies }
  return [
    { ...head, headers },
    { ...origin, cookies },
  ]
}

function attempt(
  { passwordGuesses, coarse }: ProxyContext,
  client: string,
  guess: string | undefined,
  fits: boolean,
): "right" | "wrong" | "limited" {
  if (guess === undefined) return "wrong"
  if (!passwordGuesses.allows(client, coarse())) return "limited"
  if (!fits) passwordGuesses.count(client, guess, coarse())
  return fits ? "right" : "wrong"
}

const tooManyAttempts: ErrorResponse = {
  status: 429,
  reason: "password",
  message: "too many wrong passwords came from your address; try again in a minute",
}

const pathPasswordRequired: ErrorResponse = {
  ...passwordRequired,
  message: "the application at this path has a password of its own; the user name does not matter",
}

function basicPassword({ headers }: RequestHead): string | undefined {
  const encoded = /^basic +(\S+)$/i.exec(headerValue(headers, "authorization") ?? "")?.[1]
  if (encoded === undefined) return undefined
  const credentials = Buffer.from(encoded, "base64").toString()
  return credentials.slice(credentials.indexOf(":") + 1)
}
