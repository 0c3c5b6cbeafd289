import { type Static, Type } from "typebox"
import type { AutoscalePolicy } from "../core/model/policy.ts"
import { shareOf } from "./units.ts"
import { maybe, positiveInteger, share, strict } from "./values.ts"

const asKubernetesWrites = Type.Record(Type.String(), Type.Unknown())

export const Autoscale = Type.Object(
  {
    max: positiveInteger,
    cpu: maybe(share),
    metrics: maybe(Type.Array(asKubernetesWrites, { minItems: 1, maxItems: 20 })),
    behavior: maybe(asKubernetesWrites),
  },
  strict,
)

/** The target that Kubernetes gives an autoscaler without metrics. */
const defaultCpu = "80%"

/**
 * `cpu` is short for a metric of a HorizontalPodAutoscaler. With `container`, it measures only that container,
 * because the utilization of a whole pod is undefined if any sidecar has no CPU request.
 */
export function autoscaleOf(
  { max, cpu, metrics = [], behavior }: Static<typeof Autoscale>,
  container?: string,
): AutoscalePolicy {
  const percent = cpu ?? (container !== undefined && metrics.length === 0 ? defaultCpu : undefined)
  const all = [...(percent === undefined ? [] : [cpuMetric(percent, container)]), ...metrics]
  return { max, ...(all.length > 0 && { metrics: all }), ...(behavior && { behavior }) }
}

function cpuMetric(percent: string, container: string | undefined): Readonly<Record<string, unknown>> {
  const target = { type: "Utilization", averageUtilization: Math.max(1, Math.round(shareOf(percent) * 100)) }
  return container === undefined
    ? { type: "Resource", resource: { name: "cpu", target } }
    : { type: "ContainerResource", containerResource: { name: "cpu", container, target } }
}
