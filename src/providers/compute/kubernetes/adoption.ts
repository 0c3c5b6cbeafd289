import type { ReplicaSet } from "./group-objects.ts"

/** Labels that earlier versions put on a ReplicaSet. A Deployment adopts every ReplicaSet that it selects. */
export const legacyLabelsOf = ({ metadata }: ReplicaSet): readonly string[] =>
  Object.keys(metadata.labels).filter((name) => name.startsWith("app.kubernetes.io/"))

/** Undefined unless another object owns the ReplicaSet. */
export function ownerProblemOf({ metadata }: ReplicaSet): string | undefined {
  const [owner] = metadata.ownerReferences ?? []
  if (!owner) return undefined
  const remove = `kubectl --namespace ${metadata.namespace} delete ${owner.kind.toLowerCase()} ${owner.name} --cascade=orphan`
  return `the ${owner.kind} ${owner.name} owns the ReplicaSet ${metadata.name}, so it may scale it down or delete it; give it a selector that does not match Immunity's labels, after removing it without its pods: ${remove}`
}
