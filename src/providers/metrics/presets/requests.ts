import { grpcStatusOf } from "../../../core/model/grpc-status.ts"
import { boundOf } from "../../../core/model/selector.ts"
import type { Requests } from "../../../ports/request-metrics.ts"
import type { Labels, Sample } from "../instant-query.ts"
import { type Cumulative, histogramOf } from "../le-histogram.ts"
import { cumulativeOf, resolutionOf } from "../native-histogram.ts"
import { endpointLabels, outcomeLabels, type RequestHistogram } from "./histograms.ts"

/** Converts the increase of a histogram's buckets to the counts that the judge reads. */
export function requestsOf(
  samples: readonly Sample[],
  histogram: RequestHistogram,
  side: "canary" | "baseline",
): Requests {
  const { msPerUnit } = histogram
  const names = [...outcomeLabels(histogram), ...endpointLabels(histogram)]
  const resolution = resolutionOf(samples.flatMap(({ buckets = [] }) => buckets))
  const endpoints = new Map<string, Record<string, number>>()
  const inBucket = new Map<number, number>()
  let [total, failed] = [0, 0]
  for (const group of Map.groupBy(samples, ({ labels }) =>
    String(names.map((name) => labels[name])),
  ).values()) {
    const { labels = {}, buckets } = group[0] ?? {}
    const [outcome, endpoint] = [outcomeOf(labels, histogram), endpointOf(labels, histogram)]
    let [below, lower] = [0, 0]
    for (const { le, count: upTo } of buckets
      ? cumulativeOf(buckets, msPerUnit, resolution)
      : classic(group)) {
      const count = Math.max(0, Math.round(upTo) - below)
      // Coarse buckets must not suggest a slowdown, so the canary gets the lower bound and the baseline the upper.
      const ms = Math.min((side === "canary" ? lower : le) * msPerUnit, 2 ** 31)
      inBucket.set(le, (inBucket.get(le) ?? 0) + count)
      below += count
      lower = le
      if (count === 0) continue
      total += count
      if (outcome.isFailure) failed += count
      const features = endpoints.get(endpoint) ?? {}
      for (const name of [outcome.feature, `ms:${32 - Math.clz32(ms)}`])
        features[name] = (features[name] ?? 0) + count
      endpoints.set(endpoint, features)
    }
  }
  let sum = 0
  const cumulative = [...inBucket]
    .sort(([a], [b]) => a - b)
    .map(([le, count]) => {
      sum += count
      return { le, count: sum }
    })
  return {
    total,
    failed,
    endpoints: Object.fromEntries(endpoints),
    latency: histogramOf(cumulative, msPerUnit),
  }
}

/** Samples with the same bound are added up. */
const classic = (samples: readonly Sample[]): Cumulative =>
  [...Map.groupBy(samples, ({ labels }) => boundOf(labels.le ?? ""))]
    .map(([le, same]) => ({ le, count: same.reduce((sum, { value }) => sum + value, 0) }))
    .sort((a, b) => a.le - b.le)

function endpointOf(labels: Labels, { status, method, route = [] }: RequestHistogram): string {
  const path = route.flatMap((name) => labels[name] ?? []).join("/")
  if (status === undefined) return `POST /${path}`
  return `${labels[method ?? ""] ?? "ANY"} ${path || "(all paths)"}`
}

/** `feature`: the name under which the request is counted at its endpoint. */
export function outcomeOf(
  labels: Labels,
  { status, grpcStatus = [], protocol }: RequestHistogram,
): { readonly feature: string; readonly isFailure: boolean } {
  const text = labels[status ?? ""] ?? ""
  const isGrpcCode = labels[protocol ?? ""]?.startsWith("grpc") && Number(text) < 100
  const grpc = isGrpcCode ? text : grpcStatus.map((name) => labels[name]).find(Boolean)
  if (grpc !== undefined) {
    const { feature, httpStatus } = grpcStatusOf(grpc)
    return { feature, isFailure: httpStatus >= 500 }
  }
  // Without a response, OpenTelemetry omits the status and Istio reports 0. ingress-nginx may report a class: 5xx.
  if (!/^[1-9](\d\d|xx)$/.test(text)) return { feature: "failed", isFailure: true }
  return { feature: `status:${text}`, isFailure: Number(text[0]) >= 5 }
}
