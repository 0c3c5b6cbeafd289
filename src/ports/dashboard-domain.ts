import type { UserDirectory } from "./users.ts"

/** `served` says nothing about DNS, unless an authority has just validated the name. */
export type DomainStatus = { readonly domain: string } & (
  | { readonly state: "served"; readonly url: string }
  | { readonly state: "awaiting-certificate" }
  | { readonly state: "unavailable"; readonly problem: string }
)

/** The name under which the router publishes the dashboard. */
export interface DashboardDomain {
  /** Undefined without a domain. */
  name(): string | undefined
  /** Whether the router may forward requests from the internet, which it does for a moment after a removal too. */
  isRouted(): boolean
  /** Undefined without a domain, and until the router was asked about a new one. */
  status(): DomainStatus | undefined
  /** Its sessions are valid under the present name alone, and its sign-ins are limited apart from the tunnel's. */
  users(): UserDirectory
}
