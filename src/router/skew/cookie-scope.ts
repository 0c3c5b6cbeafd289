import { getDomain } from "tldts"

/**
 * By host name: the domain that it shares with the route's other hosts, such as `shop.example` for `www.` and
 * `api.`. It is never a public suffix, for which browsers reject the cookie.
 */
export function sharedDomains(hosts: readonly string[]): ReadonlyMap<string, string> {
  const sites = Map.groupBy(hosts, (host) => getDomain(host, { allowPrivateDomains: true }) ?? host)
  return new Map(
    [...sites.values()]
      .filter((siblings) => siblings.length > 1)
      .flatMap((siblings) => {
        const domain = siblings.reduce(commonParent)
        return siblings.map((host) => [host, domain] as const)
      }),
  )
}

const commonParent = (domain: string, host: string): string =>
  host === domain || host.endsWith(`.${domain}`)
    ? domain
    : commonParent(domain.slice(domain.indexOf(".") + 1), host)
