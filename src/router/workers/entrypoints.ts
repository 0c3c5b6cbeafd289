import type { Socket } from "node:net"
import { dashboardApp } from "../../lib/dashboard-route.ts"
import type { Entrypoint } from "../proxy/dispatch.ts"
import { hostName } from "../proxy/host-names.ts"
import { claimedScheme, toHttps, visitorOf } from "../proxy/https-redirect.ts"
import type { Route } from "../proxy/route.ts"
import type { CertificateFolder } from "../tls/certificate-folder.ts"
import type { Challenges } from "../tls/challenges.ts"

/** The parts of a proxy that listeners need. */
export type Clients = {
  readonly accept: (socket: Socket, entrypoint: Entrypoint) => void
  readonly routeOf: (name: string) => Route | undefined
  readonly routeOfHost: (host: string | undefined) => Route | undefined
  readonly onClosed: () => void
}

type At = Pick<Entrypoint, "address" | "isSecure">

/** An address whose requests all go to one route. `current`: its name now. */
export function entrypointOfRoute(at: At, clients: Clients, current: () => string | undefined): Entrypoint {
  const route = () => {
    const name = current()
    return name === undefined ? undefined : clients.routeOf(name)
  }
  // Browsers send the dashboard's cookie to every port of its domain that has TLS.
  const isReserved = (host: string | undefined): boolean =>
    at.isSecure && clients.routeOfHost(host)?.app === dashboardApp
  return {
    ...at,
    isOpen: () => route() !== undefined,
    route: (host) => (isReserved(host) ? undefined : route()),
    unrouted: notRouted,
  }
}

/**
 * An address whose requests go to the route of their host. `httpsPort`: where the same hosts are served over
 * TLS, if anywhere.
 */
export function sharedEntrypoint(
  at: At,
  clients: Clients,
  isOpen: () => boolean,
  certificates: CertificateFolder | undefined,
  challenges: Challenges | undefined,
  httpsPort: () => number | undefined,
): Entrypoint {
  const shared = {
    ...at,
    isOpen,
    route: clients.routeOfHost,
    unrouted: at.isSecure ? misdirected : unknownHost,
  }
  if (!certificates) return shared
  if (at.isSecure) return { ...shared, lacksCertificate: (host) => !certificates.isEverywhere(host) }
  const port = portOf(at.address)
  return {
    ...shared,
    intercept: (head, origin, route) => {
      const message = challenges?.responseTo(head.target)
      if (message !== undefined) return { status: 200, reason: "challenge", message }
      const https = httpsPort()
      if (https === undefined || head.host === undefined || origin.isSecure) return undefined
      if (!certificates.isEverywhere(hostName(head.host))) return undefined
      // A redirect would send the visitors of a CDN back to where they are. The request stays marked as plain HTTP,
      // so a client that forges the header gains nothing but its own unencrypted response.
      if (!route.proxies && claimedScheme(head) === "https") {
        route.counters.interventions.add("untrusted-proxy", visitorOf(head, origin))
        return undefined
      }
      const redirect = toHttps(head, port, https)
      route.counters.redirected(head, origin, redirect.location)
      return redirect
    },
  }
}

export const portOf = (address: string): number => Number(address.slice(address.lastIndexOf(":") + 1))

const notRouted = { status: 503, reason: "no-route", message: "this address is not routed any more" }
const nobody = "no application is configured for this host name"
const unknownHost = { status: 404, reason: "unknown-host", message: nobody }
const misdirected = { ...unknownHost, status: 421 }
