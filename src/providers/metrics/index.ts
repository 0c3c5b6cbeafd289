import type { MetricsSource } from "../../ports/metrics.ts"
import { responsesMetrics } from "../paired-requests/mirror-metric.ts"
import { cloudwatchMetrics } from "./cloudwatch.ts"
import { datadogMetrics } from "./datadog.ts"
import { graphiteMetrics } from "./graphite.ts"
import { influxdbMetrics } from "./influxdb.ts"
import { jsonMetrics } from "./json.ts"
import { type LogReader, logMetrics } from "./log.ts"
import { newrelicMetrics } from "./newrelic.ts"
import { prometheusMetrics } from "./prometheus.ts"
import type { KeyOf } from "./query-system.ts"
import { scrapeMetrics } from "./scrape.ts"

export { gatewayCounters } from "./gateway.ts"
export { presetCounters } from "./gateway-presets.ts"
export { pushMetrics } from "./push.ts"

/** HTTP query sources, by their `type` in immunity.yaml. */
const systemsWith = (keyOf: KeyOf): Readonly<Record<string, MetricsSource>> => ({
  graphite: graphiteMetrics({}, keyOf),
  datadog: datadogMetrics(keyOf),
  influxdb: influxdbMetrics(keyOf),
  newrelic: newrelicMetrics(keyOf),
  cloudwatch: cloudwatchMetrics(keyOf),
})

/** All sources of metrics by the type of their policy. */
export function metricsSources(
  push: MetricsSource,
  keyOf: KeyOf,
  agents: ReadonlyMap<string, LogReader>,
): Readonly<Record<string, MetricsSource>> {
  const systems = systemsWith(keyOf)
  return {
    answers: responsesMetrics(),
    prometheus: prometheusMetrics({}, keyOf),
    scrape: scrapeMetrics(),
    json: jsonMetrics(),
    log: logMetrics(agents),
    push,
    system: {
      async observe(metricQuery, signal) {
        const { source } = metricQuery.metric
        const system = source.type === "system" ? systems[source.system] : undefined
        if (!system)
          throw new Error(
            `this version does not support the source of ${metricQuery.metric.name}; upgrade Immunity`,
          )
        return system.observe(metricQuery, signal)
      },
    },
  }
}
