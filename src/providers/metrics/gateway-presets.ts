import type { GatewayMetrics } from "../../core/model/policy.ts"
import type { Duration, Instant } from "../../core/model/time.ts"
import { errorText } from "../../lib/error-text.ts"
import type { Counters, GatewayCounters } from "../../ports/counters.ts"
import { plus, serviceIn } from "./gateway.ts"
import { queryAt, type Sample } from "./instant-query.ts"
import { histograms, outcomeLabels, type RequestHistogram } from "./presets/histograms.ts"
import { earlier, growth } from "./presets/promql.ts"
import { requestsOf } from "./presets/requests.ts"

type Pools = {
  /** The label that names a pool's Service. */
  readonly label: string
  readonly matchers: (namespace: string) => string
  readonly service?: (value: string | undefined, namespace: string) => string | undefined
}

/** Requests that the client cancelled have the status 499 in Traefik and 0 in Istio. */
const pools: Readonly<Record<GatewayMetrics["preset"], Pools>> = {
  traefik: {
    label: "service",
    matchers: () => 'service=~".+@kubernetesgateway",code!="499"',
    service: serviceIn,
  },
  // The gateway is the source, and also counts the requests that reached no pod.
  istio: {
    label: "destination_service_name",
    matchers: (namespace) =>
      `reporter="source",destination_service_namespace="${namespace}",response_code!="0"`,
  },
  otel: {
    label: "immunity_pool",
    matchers: (namespace) =>
      `immunity_pool!="",namespace=~"${namespace}|",k8s_namespace_name=~"${namespace}|"`,
  },
}

const period: Duration = 5_000
/** After a longer gap, counting starts again. */
const longestGap: Duration = 300_000

type Counted = Pick<GatewayCounters, "boot" | "services"> & { readonly until: Instant }

/** The counters of a namespace's pools, added up from a preset's histogram in Prometheus. `key`: its credentials. */
export function presetCounters(
  url: string,
  namespace: string,
  key: string | undefined,
  now: () => Instant = Date.now,
) {
  const query = (text: string, at: Instant, signal: AbortSignal) =>
    queryAt({ url, ...(key ? { key: "gateway" } : {}) }, () => key ?? "", at, signal)(text)
  const counted = new Map<string, Promise<Counted>>()

  const advance = async (
    last: Counted,
    { preset, delay }: GatewayMetrics,
    signal: AbortSignal,
  ): Promise<Counted> => {
    const until = Math.floor((now() - delay) / period) * period
    if (until <= last.until) return last
    const isFresh = until - last.until > longestGap
    const { label, matchers, service = (value) => value } = pools[preset]
    const histogram = histograms[preset]
    const series = `${histogram.name}_bucket{${matchers(namespace)}}`
    const latest = `last_over_time(${series}[2m])`
    const before = earlier(series, isFresh ? period : until - last.until)
    // A new or reset series counts from zero, unless all are new, as after a long outage of scraping.
    const samples = await query(
      `sum by (le, ${outcomeLabels(histogram)}, ${label}) ${growth(latest, before, `(${latest} and on() count(${before}))`)}`,
      until,
      signal,
    )
    const services = new Map<string, Counters>()
    for (const [name, own] of Map.groupBy(samples, ({ labels }) => service(labels[label], namespace))) {
      if (name === undefined) continue
      const known = isFresh ? undefined : last.services.get(name)
      const added = countersOf(own, histogram)
      services.set(name, known ? plus(added, known) : added)
    }
    return { boot: isFresh ? String(until) : last.boot, until, services }
  }

  return async (settings: GatewayMetrics, signal: AbortSignal): Promise<GatewayCounters> => {
    const name = JSON.stringify(settings)
    const last = counted.get(name) ?? Promise.resolve<Counted>({ boot: "", until: 0, services: new Map() })
    const next = last.then((known) => advance(known, settings, signal))
    counted.set(
      name,
      next.catch(() => last),
    )
    const result = await next.catch(async (error: unknown) => ({
      ...(await last),
      problem: errorText(error),
    }))
    const { boot, services, ...delayed } = result
    return { boot, at: now(), services, httpRoutes: new Map(), delayed }
  }
}

function countersOf(samples: readonly Sample[], histogram: RequestHistogram): Counters {
  const { total, failed, latency } = requestsOf(samples, histogram, "baseline")
  return { requests: total, bad: failed, latency: latency.buckets, edges: latency.edges }
}
