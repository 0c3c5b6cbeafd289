import { headerValue } from "../http/headers.ts"
import type { RequestHead } from "../http/request-head.ts"
import type { ResponseHead } from "../http/response-head.ts"
import { isAsset } from "../skew/assets.ts"
import { isFreshInSharedCache, isUnshareable } from "../skew/caching.ts"

/**
 * Whether this response may have started a session, and can carry the session cookie without a change to how it is
 * cached. `hadSession`: some applications continue an unknown session ID without setting their cookie again.
 */
export function bindsClient(request: RequestHead, response: ResponseHead, hadSession: boolean): boolean {
  const setsCookie = response.headers.some(({ lower }) => lower === "set-cookie")
  if (request.method === "OPTIONS") return false
  // A token in a response's body is not visible, but a sign-in is a write, and OAuth forbids storing its response.
  if (request.method !== "GET" && request.method !== "HEAD")
    return setsCookie || hadSession || isBrowser(request) || isUnshareable(response)
  if (setsCookie) return !isFreshInSharedCache(response)
  return hadSession && !isAsset(request) && isUnshareable(response)
}

/**
 * Identifies a browser that has no session cookie yet. Its parallel requests should reach one instance, or the
 * cookie from one response would displace the session from another.
 */
export function browserKey(request: RequestHead, address: string | undefined): string | undefined {
  if (!isBrowser(request) || isAsset(request)) return undefined
  const { headers } = request
  const client = headerValue(headers, "x-forwarded-for")?.split(",", 1)[0] ?? address
  return `${client} ${headerValue(headers, "user-agent")}`
}

const isBrowser = ({ headers }: RequestHead): boolean =>
  headerValue(headers, "user-agent")?.slice(0, 8) === "Mozilla/"
