import type { Policy } from "../core/model/policy.ts"
import { featuresOf } from "../core/model/routers.ts"
import {
  historyName,
  type SignalName,
  signalNames,
  signalsFrom,
  signalTable,
} from "../core/model/signal-table.ts"
import { storedSignals } from "../core/model/signals.ts"
import { acceptedIn } from "./accept.ts"
import { usesAws } from "./aws.ts"
import type { File } from "./schema.ts"

/** The default signals come with the default metrics and the built-in judge. */
export function signalsPolicy(file: File): Pick<Policy, "signals"> {
  const { signals, metrics, judge = "sequential" } = file
  const own = typeof metrics === "object" ? metrics : undefined
  if (signals === "none" || usesAws(file)) return {}
  const byDefault = metrics !== "none" && own?.http !== false && judge === "sequential"
  const isOn = (name: SignalName, isDefault: boolean): boolean =>
    (signals?.[name] ?? isDefault) && !own?.list?.[name] && applies(name, file)
  // Turning off `endpoints` promises that no paths are stored.
  const names = signalNames.filter((name) =>
    isOn(name, byDefault && !(needsRouter(name) && signals?.endpoints === false)),
  )
  const history = signals?.history ?? byDefault
  if (names.length === 0 && !history) return {}
  const usage = history && names.includes("endpoints") && signals?.usage !== false
  return {
    signals: {
      ...storedSignals(names),
      ...(history && { history }),
      ...(usage && { usage }),
      accept: acceptedIn(file) ?? [],
    },
  }
}

export const needsRouter = (name: SignalName): boolean => signalsFrom("requests", "inspection").includes(name)

/** A worker's load is unknown, so only its logs can be compared. */
const applies = (name: SignalName, { run, router }: File): boolean =>
  run?.health === "none" ? signalTable[name].source === "logs" : !needsRouter(name) || countsEndpoints(router)

/** Beside a platform's router, the built-in one serves and counts the regions without a host name. */
export const countsEndpoints = (router: string | undefined): boolean =>
  featuresOf(router).endpointCounts || featuresOf(router).belongsToPlatform

/** The default protections that this application's router or platform cannot provide, a message each. */
export function unavailableProtections({ router, run }: Policy): readonly string[] {
  if (router === "alb")
    return [
      `Unavailable on AWS: the default signals (${[...signalNames, historyName].join(", ")}), drift detection, ` +
        "version-skew protection, instance logs, maintenance mode, immunity run, drills and previews. " +
        "Errors and latency come from CloudWatch, several minutes late.",
    ]
  const behind = router === "haproxy" ? "HAProxy" : "a Gateway"
  const onKubernetes = router === "gateway" || run.pod !== undefined
  return [
    ...(featuresOf(router).endpointCounts
      ? []
      : [
          `Unavailable with ${behind}: the signals ${signalNames.filter(needsRouter).join(", ")}; ` +
            "version-skew protection, and counting each sticky client once. To get them, use router: embedded.",
        ]),
    ...(onKubernetes
      ? [
          `Unavailable on Kubernetes: the ${signalsFrom("resources").join(" and ")} signals. Add them as metrics from Prometheus.`,
        ]
      : []),
  ]
}
