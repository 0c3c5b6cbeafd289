import { tokenForHaproxy } from "../core/model/http-token.ts"
import { gatewayShare } from "./gateway.ts"
import type { File, RegionFile } from "./schema.ts"
import { weightsOf } from "./units.ts"

type Warning = {
  readonly path: readonly (string | number)[]
  readonly message: string
  readonly severity?: "error"
}

/** Warnings about settings that the chosen router does not support, with its actual behaviour. */
export function routerWarnings(file: File, router: string | undefined): readonly Warning[] {
  if (router === "gateway") return gatewayWarnings(file)
  if (file.gateway)
    return [
      {
        path: ["gateway"],
        message: "gateway applies only to a Gateway; add router: gateway, or remove it",
        severity: "error",
      },
    ]
  return router === "haproxy" ? haproxyWarnings(file) : []
}

/** Keys of a region with a host that a gateway cannot serve. */
const refusedBehindGateway = [
  ["listen", "a gateway has its own listen address; remove listen"],
  ["sticky", "a gateway does not support sticky sessions; remove sticky, or use router: embedded"],
  [
    "trustedProxies",
    "a gateway has its own list of trusted proxies; configure it there and remove trustedProxies",
  ],
  ["holdRequests", "a gateway cannot hold requests; remove holdRequests, or use router: embedded"],
] as const

function gatewayWarnings({ regions, timeouts }: File): readonly Warning[] {
  const served = new Set(regions.flatMap(({ name, host }) => (host === undefined ? [] : [name])))
  const warning = (key: string, message: string): Warning => ({ path: [key], message })
  if (served.size === 0)
    return [
      warning(
        "router",
        "a gateway routes by host name, but no region sets host, so the embedded router serves all regions",
      ),
    ]
  const errors = regions.flatMap((region, i): readonly Warning[] => {
    const error = (key: string, message: string): Warning => ({
      path: ["regions", i, key],
      message,
      severity: "error",
    })
    const own = refusedBehindGateway.flatMap(([key, message]) =>
      region.host === undefined || (region[key] ?? "none") === "none" ? [] : [error(key, message)],
    )
    const from = typeof region.mirror === "object" ? region.mirror.from : region.mirror
    if (from === undefined || !served.has(from)) return own
    return [
      ...own,
      error(
        "mirror",
        `cannot mirror ${from}, because a gateway does not support request mirroring; use router: embedded`,
      ),
    ]
  })
  const limits = "these timeouts apply only to regions without a host; configure the others on the gateway"
  return [
    ...errors,
    ...regions.flatMap(shareWarnings),
    ...(timeouts === undefined ? [] : [warning("timeouts", limits)]),
  ]
}

function shareWarnings({ host, canary = [] }: RegionFile, index: number): readonly Warning[] {
  const isExact = weightsOf(canary).every((share) => Math.abs(gatewayShare(share) - share) < 1e-9)
  const message =
    "a gateway gives each release at least 0.1% of the traffic, so steps are rounded to between 0.1% and 99.9%; use such weights, or router: embedded"
  return host === undefined || isExact ? [] : [{ path: ["regions", index, "canary"], message }]
}

function haproxyWarnings(file: File): readonly Warning[] {
  return file.regions.flatMap(({ sticky, mirror, host }, i) => {
    const found: Warning[] = []
    if (host !== undefined)
      found.push({
        path: ["regions", i, "host"],
        message: "router: haproxy does not support host; use listen instead, or use router: embedded",
        severity: "error",
      })
    if (sticky === "sessions")
      found.push({
        path: ["regions", i, "sticky"],
        message:
          "router: haproxy does not support sticky: sessions; use sticky: { cookie: NAME, instance: true }, sticky: none or router: embedded",
        severity: "error",
      })
    const field = typeof sticky !== "object" ? "" : "cookie" in sticky ? "cookie" : "header"
    const name = (sticky as Readonly<Record<string, unknown>> | undefined)?.[field]
    if (typeof name === "string" && !tokenForHaproxy.test(name))
      found.push({
        path: ["regions", i, "sticky", field],
        message: `HAProxy does not support the name ${name}; use only letters, digits, - and _, or use router: embedded`,
        severity: "error",
      })
    if (typeof sticky === "object" && sticky.selection === "hash")
      found.push({
        path: ["regions", i, "sticky", "selection"],
        message: "HAProxy does not support selection: hash; use sha256, or remove selection",
      })
    if (typeof mirror === "object" && (mirror.headers ?? []).length > 0)
      found.push({
        path: ["regions", i, "mirror", "headers"],
        message:
          "HAProxy mirrors only the Host, Accept, Accept-Language and User-Agent headers; remove headers, or use router: embedded",
      })
    return found
  })
}
