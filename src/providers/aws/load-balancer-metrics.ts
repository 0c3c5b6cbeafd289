import type { MetricDataQuery } from "@aws-sdk/client-cloudwatch"
import { upperEdge } from "../../core/judge/histogram.ts"
import { bucketsPerOctave } from "../../core/model/measurement.ts"
import type { Instant } from "../../core/model/time.ts"
import type { Counters } from "../../ports/counters.ts"
import { allPages, type Clients } from "./clients.ts"
import { loadBalancerDimension, targetGroupDimension } from "./names.ts"

/** A load balancer reports once per minute. */
export const period = 60_000

/** The buckets at which latencies are counted: from 8ms to 31s, each 27% above the last. */
export const latencyEdges: readonly number[] = Array.from({ length: 36 }, (_, i) => 95 + 11 * i)

/** The counters of one minute, by target group ARN. */
export type Minute = { readonly from: Instant; readonly targetGroups: ReadonlyMap<string, Counters> }

/** The minutes of [from, to) for which CloudWatch has any data, oldest first. */
export async function readMinutes(
  { cloudWatch }: Clients,
  rule: string,
  targetGroups: readonly string[],
  { from, to }: { readonly from: Instant; readonly to: Instant },
): Promise<readonly Minute[]> {
  const loadBalancer = { Name: "LoadBalancer", Value: loadBalancerDimension(rule) }
  const query = (Id: string, MetricName: string, Stat: string, arn?: string): MetricDataQuery => {
    const Dimensions = [
      loadBalancer,
      ...(arn ? [{ Name: "TargetGroup", Value: targetGroupDimension(arn) }] : []),
    ]
    const Metric = { Namespace: "AWS/ApplicationELB", MetricName, Dimensions }
    return { Id, MetricStat: { Metric, Period: period / 1_000, Stat } }
  }
  const MetricDataQueries = [
    query("elb5xx", "HTTPCode_ELB_5XX_Count", "Sum"),
    ...targetGroups.flatMap((arn, g) => [
      // Reported even without requests, which tells an idle minute from one that has not arrived.
      query(`g${g}_hosts`, "HealthyHostCount", "Maximum", arn),
      query(`g${g}_requests`, "RequestCount", "Sum", arn),
      query(`g${g}_5xx`, "HTTPCode_Target_5XX_Count", "Sum", arn),
      query(`g${g}_responses`, "TargetResponseTime", "SampleCount", arn),
      ...latencyEdges.map((edge) =>
        query(`g${g}_le${edge}`, "TargetResponseTime", `TC(:${(upperEdge(edge) / 1_000).toFixed(6)})`, arn),
      ),
    ]),
  ]
  const range = { StartTime: new Date(from), EndTime: new Date(to) }
  const results = await allPages(
    (NextToken) => cloudWatch.getMetricData({ ...range, MetricDataQueries, NextToken }),
    (page) => page.MetricDataResults,
  )
  const minutes = new Map<Instant, Map<string, number>>()
  for (const { Id = "", StatusCode, Timestamps = [], Values = [] } of results) {
    if (StatusCode !== "Complete" && StatusCode !== "PartialData")
      throw new Error(`a result has the status ${StatusCode}`)
    for (const [i, time] of Timestamps.entries())
      minutes.set(time.getTime(), (minutes.get(time.getTime()) ?? new Map()).set(Id, Values[i] ?? 0))
  }
  return [...minutes]
    .sort(([a], [b]) => a - b)
    .map(([at, values]) => {
      // A counter at zero is not reported.
      const count = (id: string): number => Math.round(values.get(id) ?? 0)
      const counters = (g: number): Counters => countersOf((name) => count(`g${g}_${name}`), count("elb5xx"))
      return { from: at, targetGroups: new Map(targetGroups.map((arn, g) => [arn, counters(g)])) }
    })
}

/**
 * The load balancer's own 502 and 504 responses have no target group. They are attributed to the groups whose
 * requests got no response from a target.
 */
function countersOf(count: (name: string) => number, loadBalancerErrors: number): Counters {
  const responses = count("responses")
  const withoutResponse = Math.min(loadBalancerErrors, Math.max(0, count("requests") - responses))
  const bad = count("5xx") + withoutResponse
  const latency: (readonly [number, number])[] = []
  let below = 0
  const add = (bucket: number, cumulative: number): void => {
    if (cumulative > below) latency.push([bucket, cumulative - below])
    below = Math.max(below, cumulative)
  }
  // Trimmed counts are estimates, so they are forced to rise and to stay within the total.
  for (const edge of latencyEdges) add(edge, Math.min(responses, count(`le${edge}`)))
  add((latencyEdges.at(-1) ?? 0) + bucketsPerOctave, responses)
  return { requests: Math.max(bad, responses + withoutResponse), bad, latency, edges: latencyEdges }
}
