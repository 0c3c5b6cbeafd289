import type { Policy } from "../core/model/policy.ts"
import { featuresOf } from "../core/model/routers.ts"
import { type SignalName, signalNames } from "../core/model/signals.ts"
import { usesAws } from "./aws.ts"
import type { File } from "./schema.ts"

/** The default signals come with the default metrics and the built-in judge. */
export function signalsPolicy(file: File): Pick<Policy, "signals"> {
  const { signals, metrics, judge = "sequential" } = file
  const own = typeof metrics === "object" ? metrics : undefined
  if (signals === "none" || usesAws(file)) return {}
  const byDefault = metrics !== "none" && own?.http !== false && judge === "sequential"
  const enabled = signalNames.filter(
    (name) => (signals?.[name] ?? byDefault) && !own?.list?.[name] && applies(name, file),
  )
  return enabled.length > 0 ? { signals: { enabled, accept: file.responses?.accept ?? [] } } : {}
}

/** A worker's load is unknown, so only its logs can be compared. */
const applies = (name: SignalName, { run, router }: File): boolean =>
  run?.health === "none" ? name === "log_errors" : name !== "endpoints" || countsEndpoints(router)

/** Beside a platform's router, the built-in one serves and counts the regions without a host name. */
const countsEndpoints = (router: string | undefined): boolean =>
  featuresOf(router).endpointCounts || featuresOf(router).belongsToPlatform

/** The default protections that this application's router or platform cannot provide, a message each. */
export function unavailableProtections({ router, run }: Policy): readonly string[] {
  if (router === "alb")
    return [
      "Unavailable on AWS: the default signals (endpoints, log_errors, memory_growth, cpu_usage), drift detection, " +
        "version-skew protection, instance logs, maintenance mode, immunity run, drills and previews. " +
        "Errors and latency come from CloudWatch, several minutes late.",
    ]
  const behind = router === "haproxy" ? "HAProxy" : "a Gateway"
  const onKubernetes = router === "gateway" || run.pod !== undefined
  return [
    ...(featuresOf(router).endpointCounts
      ? []
      : [
          `Unavailable with ${behind}: the endpoints signal (status, latency and content per endpoint), ` +
            "version-skew protection, and counting each sticky client once. To get them, use router: embedded.",
        ]),
    ...(onKubernetes
      ? [
          "Unavailable on Kubernetes: the memory_growth and cpu_usage signals. Add them as metrics from Prometheus.",
        ]
      : []),
  ]
}
