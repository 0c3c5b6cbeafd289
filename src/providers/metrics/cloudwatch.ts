import type { CloudWatchClientConfig, MetricDataResult, MetricStat } from "@aws-sdk/client-cloudwatch"
import { readCloudWatchMetric } from "../../core/model/cloudwatch-metric.ts"
import { awsTransport } from "../../lib/aws-transport.ts"
import type { MetricsSource } from "../../ports/metrics.ts"
import { type InstanceValue, type KeyOf, querySystem, type SystemQuery } from "./query-system.ts"
import { jsonOf, type RequestLimits } from "./source-request.ts"

/** CloudWatch keeps ordinary metrics by the minute. */
const periodSeconds = 60

/** GetMetricData's limit. */
const maxQueries = 500

const officialUrl = /^https:\/\/monitoring(?:-fips)?\.([a-z0-9-]+)\.(?:amazonaws\.com(?:\.cn)?|api\.aws)$/

/** The SDK's standard credential chain, which caches and renews its credentials. */
let standardCredentials: CloudWatchClientConfig["credentials"]

/**
 * Queries Amazon CloudWatch for the metric of each instance. A key holds an access key's ID and secret, perhaps
 * with a session token; without one, the SDK's standard credential chain applies.
 */
export const cloudwatchMetrics = (keyOf: KeyOf, changed?: Partial<RequestLimits>): MetricsSource =>
  querySystem("CloudWatch", valuesOf, keyOf, changed)

async function valuesOf(query: SystemQuery): Promise<readonly InstanceValue[]> {
  const { url, instances, from, to, source, send } = query
  // The server's own credentials must not sign requests to a host that a repository chooses.
  if (source.key === undefined && !officialUrl.test(url))
    throw new Error(
      "without a key, url must be a CloudWatch endpoint such as https://monitoring.eu-west-1.amazonaws.com",
    )
  const { CloudWatch } = await import("@aws-sdk/client-cloudwatch")
  const region = /^https?:\/\/(?:[\w-]+\.)?monitoring(?:-fips)?\.([\w-]+)\./.exec(url)?.[1] ?? "us-east-1"
  if (source.key === undefined) standardCredentials ??= new CloudWatch({ region }).config.credentials
  const client = new CloudWatch({
    region,
    endpoint: url,
    maxAttempts: 1,
    credentials: source.key === undefined ? standardCredentials : credentialsIn(query.key),
    requestHandler: awsTransport(async ({ url: address, headers, body = "{}" }) => {
      const reply = await send(address, { method: "POST", accept: "application/json", headers, body })
      jsonOf(reply)
      return { status: reply.status, headers: { "content-type": reply.type }, body: Buffer.from(reply.text) }
    }),
  })
  const range = {
    StartTime: new Date(Math.floor(from / 1_000) * 1_000),
    EndTime: new Date(Math.ceil(to / 1_000) * 1_000),
  }
  const queries = instances.map((instance, i) => ({ Id: `m${i}`, MetricStat: statOf(query, instance) }))
  const values: InstanceValue[] = []
  for (let first = 0; first < queries.length; first += maxQueries) {
    const MetricDataQueries = queries.slice(first, first + maxQueries)
    let NextToken: string | undefined
    do {
      const page = await client.getMetricData({ ...range, MetricDataQueries, NextToken })
      if (!page.MetricDataResults) throw new Error("the response has no MetricDataResults")
      NextToken = page.NextToken || undefined
      for (const result of page.MetricDataResults)
        values.push(...ofResult(result, instances, NextToken !== undefined))
    } while (NextToken !== undefined)
  }
  return values
}

function statOf({ text, kind }: SystemQuery, instance: string): MetricStat {
  const { namespace, name, dimensions } = readCloudWatchMetric(
    text.replaceAll(`\${instance}`, () => instance),
  )
  const Dimensions = dimensions.map((one) => ({ Name: one.name, Value: one.value }))
  return {
    Metric: { Namespace: namespace, MetricName: name, Dimensions },
    Period: periodSeconds,
    Stat: kind === "gauge" ? "Average" : "Sum",
  }
}

function credentialsIn(key: string): CloudWatchClientConfig["credentials"] {
  const [accessKeyId, secretAccessKey, sessionToken] = key.split(/\s+/)
  if (!accessKeyId || !secretAccessKey)
    throw new Error(
      "the stored key must be the access key ID and the secret access key, separated by a space",
    )
  return { accessKeyId, secretAccessKey, ...(sessionToken ? { sessionToken } : {}) }
}

function ofResult(
  { Id, StatusCode, Timestamps: times, Values: values }: MetricDataResult,
  instances: readonly string[],
  hasNextPage: boolean,
): readonly InstanceValue[] {
  if (!times || !values) throw new Error("the response has a result without Timestamps and Values")
  if (StatusCode !== "Complete" && !(StatusCode === "PartialData" && hasNextPage))
    throw new Error(`a result has the status ${String(StatusCode).slice(0, 40)} instead of Complete`)
  const instance = instances[Number(String(Id).slice(1))]
  if (instance === undefined) return []
  return values.map((value, i) => ({ instance, value, at: Number(times[i]) }))
}
