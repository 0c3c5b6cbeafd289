import type { ClusterApi } from "../../ports/cluster-api.ts"
import { type AccessChoice, clusterApi, openAccess } from "../../providers/compute/index.ts"
import { autoscalerKind } from "./kubernetes/autoscaler.ts"
import { type KubernetesObject, objectNamed, readObjects, type WorkloadName } from "./kubernetes/objects.ts"
import { type Reference, referencesIn } from "./kubernetes/references.ts"

/** Where the API server has the objects of a kind. */
const paths: Readonly<Record<string, string>> = {
  Deployment: "apis/apps/v1 deployments",
  Rollout: "apis/argoproj.io/v1alpha1 rollouts",
  AnalysisTemplate: "apis/argoproj.io/v1alpha1 analysistemplates",
  Canary: "apis/flagger.app/v1beta1 canaries",
  MetricTemplate: "apis/flagger.app/v1beta1 metrictemplates",
  ConfigMap: "configmaps",
  Service: "services",
  [autoscalerKind]: "apis/autoscaling/v2 horizontalpodautoscalers",
}
const timeout = 10_000

/**
 * Reads a workload and the objects that it refers to, and never changes one. An object that it refers to may
 * be missing; the import reports it then.
 */
export async function readWorkload(
  { kind, name }: WorkloadName,
  access: AccessChoice,
): Promise<readonly KubernetesObject[]> {
  const signal = AbortSignal.timeout(timeout)
  const apiFor = async (namespace = access.namespace) =>
    clusterApi(await openAccess({ kubeconfig: access.kubeconfig, namespace }))
  const api = await apiFor()
  const found = [...(await get(api, { kind, name }, signal))]
  const open = [...referencesIn(found)]
  for (let next = open.shift(); next; next = open.shift()) {
    if (objectNamed(found, next.kind, next.name)) continue
    const from = next.namespace === undefined ? api : await apiFor(next.namespace)
    const more = await get(from, next, signal).catch(() => [])
    found.push(...more)
    open.push(...referencesIn(more))
  }
  const others = await Promise.all([
    list(api, { apiVersion: "autoscaling/v2", kind: autoscalerKind }, signal),
    list(api, { apiVersion: "v1", kind: "Service" }, signal),
  ])
  return [...found, ...others.flat()]
}

/** Empty if the objects may not be listed. */
async function list(
  api: ClusterApi,
  type: { readonly apiVersion: string; readonly kind: string },
  signal: AbortSignal,
): Promise<readonly KubernetesObject[]> {
  const found = await api
    .call({ method: "GET", path: `${paths[type.kind]}`, signal })
    .catch(() => ({ items: [] }))
  // The items of a list have no kind of their own.
  const items = (found as { readonly items: readonly object[] }).items.map((item) => ({ ...type, ...item }))
  return readObjects(JSON.stringify({ kind: "List", items }))
}

async function get(
  api: ClusterApi,
  { kind, name }: Reference,
  signal: AbortSignal,
): Promise<readonly KubernetesObject[]> {
  const response = await api.call({ method: "GET", path: `${paths[kind]}/${name}`, signal })
  return readObjects(JSON.stringify(response))
}
