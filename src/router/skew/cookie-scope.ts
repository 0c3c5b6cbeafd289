import { getDomain } from "tldts"
import { isWildcard } from "../../lib/wildcard-host.ts"
import { byHost } from "../proxy/host-names.ts"

/**
 * By host name: the domain that it shares with the route's other hosts, such as `shop.example` for `www.` and
 * `api.`. It is never a public suffix, for which browsers reject the cookie.
 */
export function sharedDomains(hosts: readonly string[]): ReadonlyMap<string, string> {
  const sites = Map.groupBy(hosts, (host) => getDomain(withoutWildcard(host), { allowPrivateDomains: true }))
  return new Map(
    [...sites]
      .filter(([site, siblings]) => site !== null && (siblings.length > 1 || siblings.some(isWildcard)))
      .flatMap(([, siblings]) => {
        const domain = siblings.map(withoutWildcard).reduce(commonParent)
        return siblings.map((host) => [host, domain] as const)
      }),
  )
}

/** The shared domain for a Host header; undefined if it has none. */
export const domainOf = (
  domains: ReadonlyMap<string, string>,
  host: string | undefined,
): string | undefined => (host === undefined ? undefined : byHost(domains, host))

const withoutWildcard = (host: string): string => (isWildcard(host) ? host.slice(2) : host)

const commonParent = (domain: string, host: string): string =>
  host === domain || host.endsWith(`.${domain}`)
    ? domain
    : commonParent(domain.slice(domain.indexOf(".") + 1), host)

export type RouterCookie = {
  readonly name: string
  readonly value: string
  /** Undefined: only the request's host. */
  readonly domain: string | undefined
  readonly isSecure: boolean
  /** Whether the browser has a cookie of this name already. */
  readonly isReplacement: boolean
  /** Absent: until the browser closes. */
  readonly maxAgeSeconds?: number
}

export function setCookieLines(cookie: RouterCookie): string {
  const { name, value, domain, maxAgeSeconds } = cookie
  // A sign-in that returns by cross-site POST needs SameSite=None, which browsers accept only with Secure.
  const attributes = `Path=/; HttpOnly${cookie.isSecure ? "; SameSite=None; Secure" : ""}`
  const start = `Set-Cookie: ${name}=${value}${maxAgeSeconds ? `; Max-Age=${maxAgeSeconds}` : ""}`
  if (domain === undefined) return `${start}; ${attributes}\r\n`
  // A cookie of this host alone would be sent first, and hide the shared one.
  const removal = cookie.isReplacement ? `Set-Cookie: ${name}=; Max-Age=0; ${attributes}\r\n` : ""
  return `${removal}${start}; Domain=${domain}; ${attributes}\r\n`
}
