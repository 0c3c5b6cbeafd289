// The dashboard's domain is a route of the built-in router that leads to the control plane.
import { isIP } from "node:net"
import { domainToASCII } from "node:url"
import type { RouteSpec } from "../core/state/effects.ts"
import { dashboardApp } from "../lib/dashboard-route.ts"
import { exit, Stop } from "../lib/exit.ts"
import type { DomainStatus } from "../ports/dashboard-domain.ts"
import type { RouterState } from "../ports/router.ts"

/** Parses a domain into the form in which routers compare it. `field` names the input in the error. */
export function dashboardDomainOf(text: string, field: string): string {
  const name = /[\s/:?#@%\\]/.test(text) ? "" : domainToASCII(text).replace(/\.$/, "")
  if (/^(?=.{1,253}$)([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.(?=.)|$)){2,}$/.test(name) && isIP(name) === 0)
    return name
  throw new Stop(
    exit.usage,
    `${field} must be a host name such as immunity.example.com, without a scheme, port, path or wildcard, not "${text}"`,
  )
}

/** `address`: where the control plane listens. */
export const dashboardRoute = (domain: string, address: string): RouteSpec => ({
  route: `${dashboardApp}/domain`,
  listen: "127.0.0.1:0",
  plain: true,
  hosts: [domain],
  salt: "",
  sticky: { by: "none" },
  pools: [{ pool: "dashboard", weight: 100, instances: [{ id: dashboardApp, address }] }],
  stable: "dashboard",
  mirror: undefined,
})

/** Why an application keeps the dashboard from this name. Wildcards and former names give way. */
export function conflictOf(domain: string, { apps }: Pick<RouterState, "apps">): string | undefined {
  const holder = Object.entries(apps)
    .flatMap(([app, { routes }]) => (app === dashboardApp ? [] : routes))
    .find(({ hosts, formerHosts }) => hosts?.includes(domain) && !formerHosts?.includes(domain))
  return (
    holder &&
    `${domain} is a host of ${holder.route}; remove it from that immunity.yaml, or give the dashboard another name`
  )
}

/** The status of a domain that the router has a route for. */
export function routedStatus(
  domain: string,
  router: Pick<RouterState, "certificates" | "certificateTroubles" | "listeners" | "degraded">,
  now: number,
): DomainStatus {
  const problem = (text: string): DomainStatus => ({ domain, state: "unavailable", problem: text })
  if (!router.certificates?.some(({ host, until }) => host === domain && until > now)) {
    const trouble = router.certificateTroubles?.find(({ host }) => host === domain)
    return trouble ? problem(trouble.problem) : { domain, state: "awaiting-certificate" }
  }
  const port = router.listeners.https?.split(":").at(-1)
  return port === undefined
    ? problem(router.degraded ?? "the router does not listen for HTTPS; check https in its settings.json")
    : { domain, state: "served", url: new URL(`https://${domain}:${port}`).origin }
}
