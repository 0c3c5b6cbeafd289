import { type Static, Type } from "typebox"

const Condition = Type.Object({
  type: Type.String(),
  status: Type.String(),
  lastTransitionTime: Type.String(),
  reason: Type.Optional(Type.String()),
  message: Type.Optional(Type.String()),
})

/** The fields of a HorizontalPodAutoscaler that are read here. */
export const Autoscaler = Type.Object({
  metadata: Type.Object({ name: Type.String(), resourceVersion: Type.String() }),
  status: Type.Optional(Type.Object({ conditions: Type.Optional(Type.Array(Condition)) })),
})
export type Autoscaler = Static<typeof Autoscaler>

/** New pods have no metrics at first, so a shorter failure is not reported. */
const toleratedFailureMs = 300_000

/** Undefined unless the autoscaler has been unable to compute a size for some time. */
export function scalingProblemOf({ metadata, status }: Autoscaler, now: number): string | undefined {
  const active = status?.conditions?.find(({ type }) => type === "ScalingActive")
  // Kubernetes disables the autoscaler of a ReplicaSet of size 0.
  if (active?.status !== "False" || active.reason === "ScalingDisabled") return undefined
  if (now - Date.parse(active.lastTransitionTime) < toleratedFailureMs) return undefined
  return `the autoscaler of ${metadata.name} cannot scale: ${active.message}; check autoscale in immunity.yaml, and that the cluster serves these metrics`
}
