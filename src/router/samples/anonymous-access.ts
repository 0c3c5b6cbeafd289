import { namesSignIn } from "../../core/model/visits.ts"
import type { Traits } from "../../core/responses/traits.ts"
import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"

const access = (state: string): Traits => ({ traits: [{ kind: "access", name: "", state }], scopes: [] })
const [served, refused] = [access("served"), access("refused")]

/** Whether a request without credentials was served or refused; undefined for any other request or outcome. */
export function anonymousAccess(request: RequestHead, { status, headers }: ResponseHead): Traits | undefined {
  if (request.method === "OPTIONS" || !isAnonymous(request)) return undefined
  if (status < 300) return served
  const location = status < 400 ? headerValue(headers, "location")?.split("?", 1)[0] : undefined
  const leadsToSignIn =
    location !== undefined && (namesSignIn(location) || /\/(o?auth|sso|saml)/i.test(location))
  return status === 401 || status === 403 || leadsToSignIn ? refused : undefined
}

const credentialHeader = /auth|token|key|jwt|session|signature|user(?!-agent)/
/** The router's own cookies, and those of analytics and consent banners. */
const harmlessCookie = /^\s*(?:immunity-|_ga|_gid|_gcl|_fbp|_pk_|[^=]{0,30}consent|$)/i

export const isAnonymous = ({ headers }: RequestHead): boolean =>
  headers.every(({ lower, value }) =>
    lower === "cookie"
      ? value.split(";", 20).every((cookie) => harmlessCookie.test(cookie))
      : lower.startsWith("sec-") || !credentialHeader.test(lower),
  )
