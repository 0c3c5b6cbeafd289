import { runPolicyOf } from "../../../core/instances/instance-spec.ts"
import type { AutoscalePolicy, Policy, RegionPolicy, RunPolicy } from "../../../core/model/policy.ts"
import { declaredSize, typesOf, web } from "../../../core/state/process-types.ts"
import type { ComputeChoice } from "../../../installation/compute-choice.ts"
import { replicaSetOf } from "../../../providers/compute/kubernetes/group-objects.ts"
import { unsupportedIn } from "../../../providers/compute/kubernetes/unsupported.ts"
import type { Diagnosis } from "../diagnosis.ts"

export type KubernetesChoice = Extract<ComputeChoice, { readonly kind: "kubernetes" }>

type PlannedSet = ReturnType<typeof replicaSetOf>

/** One process type in one region, as the first release would create it. */
export type PlannedPool = {
  readonly app: string
  readonly region: string
  readonly size: number
  readonly autoscale: AutoscalePolicy | undefined
  readonly replicaSet: PlannedSet
  /** The same without `run.pod`; undefined if the policy has none. */
  readonly plain: PlannedSet | undefined
}

/** No image exists before the first build. */
export const placeholderDigest = `sha256:${"0".repeat(64)}` as const

/** Empty if the agent would refuse the policy. */
export function plannedPools(policy: Policy, choice: KubernetesChoice): readonly PlannedPool[] {
  if (unsupportedFindings(policy, choice).length > 0) return []
  const { app } = policy
  return regionsHere(policy).flatMap(({ name: region, servers, autoscale }) =>
    typesOf(policy).map((type): PlannedPool => {
      const setWith = (run: RunPolicy): PlannedSet =>
        replicaSetOf({
          spec: {
            id: `${app}-${region}-${type}-doctor`,
            server: "local",
            region,
            release: "doctor",
            digest: placeholderDigest,
            run,
            revision: 0,
            size: 0,
            min: 0,
            without: [],
            reason: "",
          },
          by: { app, epoch: 0, generation: 0 },
          image: `${choice.registry.repository}@${placeholderDigest}`,
          key: "doctor",
          isConfigured: false,
        })
      const run = runPolicyOf(policy, type)
      return {
        app,
        region,
        size: Math.floor((declaredSize(policy, region, type) ?? 0) / servers.length),
        autoscale: type === web ? autoscale : undefined,
        replicaSet: setWith(run),
        plain: run.pod && setWith({ ...run, pod: undefined }),
      }
    }),
  )
}

export function unsupportedFindings(
  { app, run }: Policy,
  { podFields = false }: KubernetesChoice,
): readonly Diagnosis[] {
  const refusal = unsupportedIn(run, app, podFields)
  return refusal === undefined ? [] : [{ about: "pods", state: "problem", says: `${app}: ${refusal}` }]
}

/** The regions of the server `local`, because others may be in other clusters; all regions if it has none. */
export function regionsHere({ regions }: Policy): readonly RegionPolicy[] {
  const local = regions.filter(({ servers }) => servers.includes("local"))
  return local.length > 0 ? local : regions
}
