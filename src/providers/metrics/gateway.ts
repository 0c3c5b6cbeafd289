import { lookup } from "node:dns/promises"
import { mergeHistograms } from "../../core/judge/histogram.ts"
import type { Counters, GatewayCounters } from "../../ports/counters.ts"
import { readExposition, type Sample } from "./exposition.ts"
import { type Cumulative, histogramOf } from "./le-histogram.ts"
import { histograms } from "./presets/histograms.ts"
import { outcomeOf } from "./presets/requests.ts"
import { sendRequest } from "./source-request.ts"

const [byService, byRoute] = ["traefik_service_requests_total", "traefik_router_requests_total"]
const durations = "traefik_service_request_duration_seconds_bucket"
const started = "process_start_time_seconds"
const names = new Set([byService, byRoute, durations, started])

/** A page has a line for each bucket of each Service. */
const limits = { timeoutMs: 4_000, responseBytes: 50 * 1024 * 1024 }
const maxSamples = 200_000
/** A client disconnect counts as a failure after this many seconds, and as a cancellation before. */
const cancelled = "499"
const clientTimeoutSeconds = 5

type Page = Omit<GatewayCounters, "at">

/**
 * Sums a namespace's counters over all Traefik replicas that `url` resolves to. Throws if any is unreachable.
 */
export function gatewayCounters(
  url: string,
  namespace: string,
): (signal: AbortSignal) => Promise<GatewayCounters> {
  return async (signal) => {
    const page = new URL(url)
    const found = await lookup(page.hostname.replace(/^\[|\]$/g, ""), { all: true })
    const replicas = found.map(({ address }) => (address.includes(":") ? `[${address}]` : address)).sort()
    const read = await Promise.all(
      replicas.map(async (address) => {
        const headers = { host: page.host }
        const queried = { method: "GET", accept: "text/plain;version=0.0.4", headers } as const
        const own = new URL(page)
        own.hostname = address
        const { status, text } = await sendRequest(own.href, { ...queried, direct: true }, limits, signal)
        if (status !== 200) throw new Error(`the gateway's metrics endpoint ${url} returned HTTP ${status}`)
        return countersOn(text, namespace)
      }),
    )
    return {
      boot: read.map(({ boot }, at) => `${replicas[at]} ${boot}`).join(),
      at: Date.now(),
      services: read.map(({ services }) => services).reduce(added),
      httpRoutes: read.map(({ httpRoutes }) => httpRoutes).reduce(added),
    }
  }
}

/** The counters on one page. Throws when it is not that of a Traefik which counts by router and service. */
export function countersOn(text: string, namespace: string): Page {
  const { samples, unreadable } = readExposition(text, (name) => names.has(name), false, maxSamples)
  for (const [name, why] of unreadable) throw new Error(`the gateway's ${name || "metrics"}: ${why}`)
  const boot = samples.find(({ name }) => name === started)?.value
  if (boot === undefined)
    throw new Error(
      `the gateway's metrics lack ${started}; check that --gateway-metrics points to Traefik, or set gateway.preset if it is a Prometheus`,
    )
  const isCounted = (name: string) => samples.some((sample) => sample.name === name)
  if (isCounted(byService) && !isCounted(byRoute))
    throw new Error(
      "the gateway does not count the requests that it rejects; start Traefik with --metrics.prometheus.addrouterslabels",
    )
  const countersBy = (nameOf: (labels: Sample["labels"]) => string | undefined) => {
    const groups = Map.groupBy(samples, ({ labels }) => nameOf(labels))
    return new Map(
      [...groups].flatMap(([name, all]) => (name === undefined ? [] : [[name, countersOf(all)]])),
    )
  }
  return {
    boot: String(boot),
    services: countersBy(({ router, service }) => (router ? undefined : serviceIn(service, namespace))),
    httpRoutes: countersBy(({ router }) => routeIn(router, namespace)),
  }
}

/**
 * Traefik names a Service `httproute-…-HASH-svc-NAMESPACE-NAME-INDEX@kubernetesgateway`, and before 3.7.6 and 3.6.25
 * `NAMESPACE-NAME-http-PORT@kubernetesgateway`.
 */
export function serviceIn(label: string | undefined, namespace: string): string | undefined {
  const backend = label?.replace(/^httproute-.+-[0-9a-f]{20}-svc-/, "")
  return backend?.startsWith(`${namespace}-`)
    ? /^(.+?)(-http)?-\d+@kubernetesgateway$/.exec(backend.slice(namespace.length + 1))?.[1]
    : undefined
}

/** Traefik names an HTTPRoute `httproute-namespace-name-gw-…@kubernetesgateway`. */
const routeIn = (label: string | undefined, namespace: string): string | undefined =>
  label?.startsWith(`httproute-${namespace}-`)
    ? /^(.+)-gw-.+@kubernetesgateway$/.exec(label.slice(namespace.length + 11))?.[1]
    : undefined

function countersOf(all: readonly Sample[]): Counters {
  const sum = (chosen: readonly Sample[]) => chosen.reduce((total, { value }) => total + value, 0)
  const given = all.filter(({ labels }) => labels.code === cancelled)
  const responded = all.filter(({ labels }) => labels.code !== cancelled)
  const counted = responded.filter(({ name }) => name !== durations)
  const gaveUp = lateIn(bucketsOf(given))
  const buckets = bucketsOf(responded)
  const latencies = buckets.length > 0 ? histogramOf(buckets, 1_000) : undefined
  return {
    requests: sum(counted) + gaveUp,
    bad: sum(counted.filter(({ labels }) => outcomeOf(labels, histograms.traefik).isFailure)) + gaveUp,
    latency: latencies?.kind === "histogram" ? latencies.buckets : [],
    ...(latencies?.kind === "histogram" ? { edges: latencies.edges } : {}),
  }
}

/** The requests up to each bound, in seconds, of all codes and methods together. */
function bucketsOf(samples: readonly Sample[]): Cumulative {
  const counts = new Map<number, number>()
  for (const { name, labels, value } of samples) {
    const le = Number(labels.le?.replace("+Inf", "Infinity"))
    if (name === durations) counts.set(le, (counts.get(le) ?? 0) + value)
  }
  return [...counts].map(([le, count]) => ({ le, count })).sort((a, b) => a.le - b.le)
}

/** Requests that certainly took longer than clients have patience. */
function lateIn(buckets: Cumulative): number {
  const soon = buckets.find(({ le }) => le >= clientTimeoutSeconds)?.count ?? 0
  return (buckets.at(-1)?.count ?? 0) - soon
}

function added(
  a: ReadonlyMap<string, Counters>,
  b: ReadonlyMap<string, Counters>,
): ReadonlyMap<string, Counters> {
  const all = new Map(a)
  for (const [name, other] of b) {
    const one = all.get(name)
    all.set(name, one ? plus(one, other) : other)
  }
  return all
}

export const plus = (a: Counters, b: Counters): Counters => ({
  requests: a.requests + b.requests,
  bad: a.bad + b.bad,
  latency: mergeHistograms(a.latency, b.latency),
  edges: a.edges ?? b.edges,
})
