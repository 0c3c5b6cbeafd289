import { Type } from "typebox"
import { agentLabel } from "../../../ports/cluster-api.ts"
import { agentPermissions } from "../../../providers/compute/kubernetes/permissions.ts"
import type { Diagnosis } from "../diagnosis.ts"
import { Anything, type Inspector, Labels, unchecked } from "./inspector.ts"
import type { KubernetesChoice, PlannedPool } from "./planned-pools.ts"

const oldestMinor = 30

const Version = Type.Object({ minor: Type.String(), gitVersion: Type.String() })
const Identity = Type.Object({ status: Type.Object({ userInfo: Type.Object({ username: Type.String() }) }) })

/** The API server, the credentials and the namespace. After a problem here, no other check is meaningful. */
export async function accessFindings(cluster: Inspector, server: string): Promise<readonly Diagnosis[]> {
  const about = "kubernetes"
  const problem = (says: string, next: string): readonly Diagnosis[] => [
    { about, state: "problem", says, next },
  ]
  const [version, identity, namespace] = await Promise.all([
    cluster.get("/version", Version),
    cluster.dryRun("/apis/authentication.k8s.io/v1/selfsubjectreviews", {}, Identity),
    cluster.get(`/api/v1/namespaces/${cluster.namespace}`, Anything),
  ])
  if (!version.ok && version.status !== 403)
    return problem(
      version.message,
      "pass a kubeconfig with valid credentials for a running cluster with --kubeconfig",
    )
  if (version.ok && Number.parseInt(version.value.minor, 10) < oldestMinor)
    return problem(
      `Kubernetes ${version.value.gitVersion} is too old`,
      `upgrade the cluster to 1.${oldestMinor} or newer`,
    )
  if (!namespace.ok && namespace.status === 404)
    return problem(
      `the namespace ${cluster.namespace} does not exist`,
      "create it with deploy/kubernetes/namespace.yaml, or pass another one with --namespace",
    )
  const account = identity.ok ? ` as ${identity.value.status.userInfo.username}` : ""
  return [
    {
      about,
      state: "well",
      says: `connected to ${server}${account}, for the namespace ${cluster.namespace}`,
    },
  ]
}

type Feature = keyof typeof agentPermissions

const consequences: Readonly<Record<Feature, string>> = {
  pods: "no release can start",
  groups: "instances run as single pods, which Kubernetes neither replaces nor autoscales",
  autoscalerStatus: "an autoscaler that cannot scale is not reported",
  nodes: "draining a node interrupts pools of one instance",
  gateway: "no traffic can be routed through the Gateway",
}

export async function permissionFindings(
  cluster: Inspector,
  { gateway }: KubernetesChoice,
  pools: readonly PlannedPool[],
): Promise<readonly Diagnosis[]> {
  const about = "permissions"
  const autoscales = pools.some(({ autoscale }) => autoscale)
  const features = (Object.keys(agentPermissions) as readonly Feature[]).filter(
    (feature) => gateway || feature !== "gateway",
  )
  const check = async (feature: Feature): Promise<readonly Diagnosis[]> => {
    const needed = agentPermissions[feature]
    const scope = feature === "nodes" ? "" : cluster.namespace
    const reviews = await Promise.all(needed.map((permission) => cluster.may(permission, scope)))
    const failure = reviews.find((review) => !review.ok)
    if (failure) return [unchecked(about, "the agent's permissions", failure)]
    const allowed = reviews.map((review) => review.ok && review.value)
    const missing = needed.filter((_, index) => !allowed[index])
    if (missing.length === 0) return []
    const isRequired = feature === "pods" || feature === "gateway" || (feature === "groups" && autoscales)
    return [
      {
        about,
        state: isRequired ? "problem" : "note",
        says: `this account may not ${missing.join(", ")}, so ${consequences[feature]}`,
        next: `apply deploy/kubernetes/${feature === "gateway" ? "gateway" : "namespace"}.yaml for the namespace ${cluster.namespace}, and use its service account`,
      },
    ]
  }
  const findings = (await Promise.all(features.map(check))).flat()
  return findings.length > 0
    ? findings
    : [{ about, state: "well", says: "this account has every permission that the agent uses" }]
}

const Lease = Type.Object({ spec: Type.Object({ holderIdentity: Type.String() }) })
const LabelledPod = Type.Object({ metadata: Type.Object({ labels: Type.Optional(Labels) }) })

/** The Lease never expires, so one that a removed agent has left blocks every other agent. */
export async function leaseFindings(cluster: Inspector): Promise<readonly Diagnosis[]> {
  const lease = await cluster.get("apis/coordination.k8s.io/v1 leases/immunity", Lease)
  if (!lease.ok) return []
  const holder = lease.value.spec.holderIdentity
  const pods = await cluster.list("pods", LabelledPod)
  if (!pods.ok || pods.value.some(({ metadata }) => metadata.labels?.[agentLabel] === holder)) return []
  return [
    {
      about: "kubernetes",
      state: "note",
      says: `the agent ${holder} holds the namespace but runs no pod in it; any other agent is refused`,
      next: `if that agent is gone: kubectl --namespace ${cluster.namespace} delete lease immunity`,
    },
  ]
}
