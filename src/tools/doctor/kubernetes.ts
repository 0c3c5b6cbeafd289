import type { Policy } from "../../core/model/policy.ts"
import { errorText } from "../../lib/error-text.ts"
import { clusterApi, openAccess } from "../../providers/compute/index.ts"
import type { Diagnosis } from "./diagnosis.ts"
import { accessFindings, leaseFindings, permissionFindings } from "./kubernetes/access.ts"
import { admit } from "./kubernetes/admission.ts"
import { gatewayFindings } from "./kubernetes/gateway.ts"
import { Inspector } from "./kubernetes/inspector.ts"
import { metricsFindings } from "./kubernetes/metrics-apis.ts"
import { type KubernetesChoice, plannedPools, unsupportedFindings } from "./kubernetes/planned-pools.ts"
import { quotaFindings } from "./kubernetes/quotas.ts"
import { referenceFindings } from "./kubernetes/references.ts"
import { selectorFindings } from "./kubernetes/selectors.ts"

/** Checks what the first release of each policy needs from the cluster, without changing anything. */
export async function kubernetesFindings(
  choice: KubernetesChoice,
  policies: readonly Policy[],
): Promise<readonly Diagnosis[]> {
  const access = await openAccess(choice).catch(errorText)
  if (typeof access === "string") {
    const next = "pass the kubeconfig of a running cluster with --kubeconfig"
    return [{ about: "kubernetes", state: "problem", says: access, next }]
  }
  const cluster = new Inspector(clusterApi(access))
  const connection = await accessFindings(cluster, access.server)
  if (connection.some(({ state }) => state === "problem")) return connection
  const planned = policies.flatMap((policy) => plannedPools(policy, choice))
  const admission = await admit(cluster, planned)
  const findings = await Promise.all([
    connection,
    permissionFindings(cluster, choice, planned),
    leaseFindings(cluster),
    policies.flatMap((policy) => unsupportedFindings(policy, choice)),
    admission.findings,
    quotaFindings(cluster, admission.pools),
    referenceFindings(cluster, admission.pools, choice),
    metricsFindings(cluster, planned),
    gatewayFindings(cluster, choice, policies),
    selectorFindings(cluster, planned),
  ])
  // The pools of an application often share a cause.
  return [...new Map(findings.flat().map((finding) => [finding.says, finding])).values()]
}
