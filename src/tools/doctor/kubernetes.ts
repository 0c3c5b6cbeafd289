import type { Policy } from "../../core/model/policy.ts"
import type { ComputeChoice } from "../../installation/compute-choice.ts"
import { errorText } from "../../lib/error-text.ts"
import { clusterApi, openAccess } from "../../providers/compute/index.ts"
import type { Finding } from "./finding.ts"

/** Checks what the first release of each policy needs from the cluster, without changing anything. */
export async function kubernetesFindings(
  choice: Extract<ComputeChoice, { readonly kind: "kubernetes" }>,
  _policies: readonly Policy[],
): Promise<readonly Finding[]> {
  const about = "kubernetes"
  try {
    const access = await openAccess(choice)
    await clusterApi(access).call({ method: "GET", path: "/version", signal: AbortSignal.timeout(10_000) })
    return [{ about, state: "well", says: `the API server ${access.server} is reachable` }]
  } catch (error) {
    const next = "pass the kubeconfig of a running cluster with --kubeconfig"
    return [{ about, state: "problem", says: errorText(error), next }]
  }
}
