import { type Static, Type } from "typebox"
import { groupLabel, objectName, poolLabel, serviceOf } from "../../../lib/kubernetes-names.ts"
import type { GroupRequest } from "../../../ports/compute.ts"
import { ownMetadata } from "../../../ports/pod-fields.ts"
import { type PodRequest, podOf } from "./pod-spec.ts"

/** The fields of a ReplicaSet that are read here. */
export const ReplicaSet = Type.Object({
  metadata: Type.Object({
    name: Type.String(),
    namespace: Type.String(),
    uid: Type.String(),
    resourceVersion: Type.String(),
    labels: Type.Record(Type.String(), Type.String()),
    annotations: Type.Record(Type.String(), Type.String()),
    ownerReferences: Type.Optional(Type.Array(Type.Object({ kind: Type.String(), name: Type.String() }))),
  }),
  spec: Type.Object({ replicas: Type.Integer() }),
  status: Type.Object({
    conditions: Type.Optional(
      Type.Array(
        Type.Object({ type: Type.String(), status: Type.String(), message: Type.Optional(Type.String()) }),
      ),
    ),
  }),
})
export type ReplicaSet = Static<typeof ReplicaSet>

export const annotations = {
  revision: "immunity.revision",
  /** The health check that the agent repeats, as JSON. */
  check: "immunity.check",
  /** Set if the disruption budget keeps the only pod until Immunity has replaced it. */
  guarded: "immunity.replace-before-eviction",
} as const

/** The ReplicaSet of a group, without pods until its Secret and budget exist. */
export function replicaSetOf(request: PodRequest & { readonly spec: GroupRequest }) {
  const { id, serves, run } = request.spec
  const selector = { [groupLabel]: objectName(id) }
  const pod = podOf({ ...request, isMember: true })
  const service = serves && { [poolLabel]: serviceOf(serves.route, serves.pool) }
  // A Deployment would adopt the ReplicaSet if it selected one of the pod's other labels.
  const own = <T>(all: Readonly<Record<string, T>>) =>
    Object.fromEntries(Object.entries(all).filter(([name]) => ownMetadata.test(name)))
  return {
    apiVersion: "apps/v1",
    kind: "ReplicaSet",
    metadata: {
      name: objectName(id),
      labels: own(pod.metadata.labels),
      annotations: {
        ...own(pod.metadata.annotations),
        [annotations.revision]: "0",
        [annotations.check]: JSON.stringify({ health: run.health, protocol: run.protocol }),
      },
    },
    spec: {
      replicas: 0,
      selector: { matchLabels: selector },
      template: {
        metadata: {
          labels: { ...pod.metadata.labels, ...selector, ...service },
          annotations: pod.metadata.annotations,
        },
        spec: pod.spec,
      },
    },
  }
}

type Owner = { readonly metadata: Pick<ReplicaSet["metadata"], "name" | "uid" | "labels"> }

/** The metadata of an object that is deleted together with the ReplicaSet. */
export const ownedBy = ({ metadata: { name, uid, labels } }: Owner) => ({
  name,
  labels,
  ownerReferences: [{ apiVersion: "apps/v1", kind: "ReplicaSet", name, uid }],
})

export const budgetOf = (set: ReplicaSet, isGuarded: boolean): object => ({
  apiVersion: "policy/v1",
  kind: "PodDisruptionBudget",
  metadata: ownedBy(set),
  spec: {
    selector: { matchLabels: { [groupLabel]: set.metadata.name } },
    maxUnavailable: isGuarded ? 0 : 1,
    unhealthyPodEvictionPolicy: "AlwaysAllow",
  },
})

export const autoscalerOf = (
  set: Owner,
  min: number,
  policy: NonNullable<GroupRequest["autoscale"]>,
): object => ({
  apiVersion: "autoscaling/v2",
  kind: "HorizontalPodAutoscaler",
  metadata: ownedBy(set),
  spec: {
    scaleTargetRef: { apiVersion: "apps/v1", kind: "ReplicaSet", name: set.metadata.name },
    minReplicas: min,
    maxReplicas: Math.max(min, policy.max),
    metrics: policy.metrics,
    behavior: policy.behavior,
  },
})

export function eventOf({ metadata }: ReplicaSet, reason: string, message: string, at: number): object {
  const { name, namespace, uid } = metadata
  const time = new Date(at).toISOString()
  return {
    apiVersion: "v1",
    kind: "Event",
    metadata: { generateName: `${name}.` },
    involvedObject: { apiVersion: "apps/v1", kind: "ReplicaSet", name, namespace, uid },
    type: "Normal",
    reason,
    message: message.slice(0, 1_000),
    source: { component: "immunity" },
    count: 1,
    firstTimestamp: time,
    lastTimestamp: time,
  }
}
