import { httpMetrics } from "../core/model/http-metrics.ts"
import type { MetricPolicy } from "../core/model/policy.ts"
import { signalNames } from "../core/model/signal-table.ts"
import { usesAws } from "./aws.ts"
import type { MetricFile } from "./metric-schema.ts"
import type { File } from "./schema.ts"
import { countsEndpoints } from "./signals.ts"
import { amountOf } from "./units.ts"

/** The defaults of a metric that names an endpoint. */
export const endpointMetric = (name: string, endpoint: string): MetricPolicy => ({
  name,
  source: { type: "visitors", endpoint },
  kind: "events",
  worse: "down",
  critical: false,
  tolerateRatio: 0.2,
  tolerateDelta: 0,
})

const allowedKeys: readonly string[] = ["endpoint", "critical", "worse", "tolerate"]
const endpointForm = /^(GET|POST|PUT|PATCH|DELETE) \/[^\s?#]*(#[\w.-]+)?$/

/** An error in the keys of a metric that names an endpoint; undefined when they are valid. */
export function endpointMetricProblem(
  name: string,
  metric: MetricFile,
): { readonly key: string; readonly message: string } | undefined {
  const { endpoint = "", tolerate = [] } = metric
  if ([...httpMetrics.map((known) => known.name), ...signalNames].includes(name))
    return {
      key: "endpoint",
      message: `${name} names an endpoint, but would replace the default of that name; call it something else, such as orders`,
    }
  if (!endpointForm.test(endpoint))
    return {
      key: "endpoint",
      message: `${name}: "${endpoint}" is not an endpoint; write a method and a path without a query, such as "POST /checkout", "GET /orders/:id" or "POST /graphql#PlaceOrder"`,
    }
  const value = endpoint.split(/[/#]/).find((segment) => /^\d+$|^[{<[].*[}>\]]$/.test(segment))
  if (value !== undefined)
    return {
      key: "endpoint",
      message: `${name}: "${endpoint}" would never match; write :id instead of ${value}`,
    }
  const foreign = Object.keys(metric).find((key) => !allowedKeys.includes(key))
  if (foreign !== undefined)
    return {
      key: foreign,
      message: `${name} names an endpoint, which is compared with the baseline and does not support ${foreign}; valid keys: ${allowedKeys.join(", ")}`,
    }
  const amount = [tolerate].flat().find((text) => !amountOf(text).relative && !text.endsWith("pp"))
  return amount === undefined
    ? undefined
    : {
        key: "tolerate",
        message: `${name} is a share of visitors, so it cannot tolerate ${amount}; use a value such as 20% or 1pp`,
      }
}

/** Why no router counts this application's visitors; undefined if one does. */
export function uncountedVisitors(file: File): string | undefined {
  if (file.run?.health === "none") return "a worker has no visitors; remove the metric"
  return countsEndpoints(file.router) && !usesAws(file)
    ? undefined
    : "only the built-in router counts visitors; use router: embedded, or a metric from a source"
}
