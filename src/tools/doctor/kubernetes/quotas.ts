import { type Static, Type } from "typebox"
import { Value } from "typebox/value"
import { Quantity, quantityOf } from "../../import/kubernetes/quantity.ts"
import type { Diagnosis } from "../diagnosis.ts"
import type { CheckedPool } from "./admission.ts"
import { type Inspector, Labels, unchecked } from "./inspector.ts"

const Amounts = Type.Optional(Type.Record(Type.String(), Quantity))
const Quota = Type.Object({
  metadata: Type.Object({ name: Type.String() }),
  spec: Type.Object({ scopes: Type.Optional(Type.Unknown()), scopeSelector: Type.Optional(Type.Unknown()) }),
  status: Type.Object({ hard: Amounts, used: Amounts }),
})
const PodSpec = Type.Object({
  containers: Type.Array(Type.Object({ resources: Type.Object({ requests: Amounts, limits: Amounts }) })),
})
const Pod = Type.Object({ metadata: Type.Object({ labels: Type.Optional(Labels) }) })

const about = "quota"

/** A dry run shows that one pod fits. This checks all pods of the applications that do not run yet. */
export async function quotaFindings(
  cluster: Inspector,
  pools: readonly CheckedPool[],
): Promise<readonly Diagnosis[]> {
  if (!pools.some(({ admitted }) => admitted)) return []
  const subject = "whether all pods fit into the namespace's quotas"
  const [quotas, pods] = await Promise.all([cluster.list("resourcequotas", Quota), cluster.list("pods", Pod)])
  if (!quotas.ok) return [unchecked(about, subject, quotas)]
  if (!pods.ok) return [unchecked(about, subject, pods)]
  const running = new Set(pods.value.map(({ metadata }) => metadata.labels?.["immunity.app"]))
  const starting = pools.filter(({ app }) => !running.has(app))
  return quotas.value.flatMap((quota) => shortages(quota, starting))
}

function shortages(
  { metadata, spec, status }: Static<typeof Quota>,
  pools: readonly CheckedPool[],
): readonly Diagnosis[] {
  // A scope may exclude these pods.
  if (spec.scopes || spec.scopeSelector) return []
  return Object.entries(status.hard ?? {}).flatMap(([resource, hard]): readonly Diagnosis[] => {
    const used = status.used?.[resource] ?? 0
    const needed = pools.reduce((sum, { size, admitted }) => sum + size * usageOf(admitted, resource), 0)
    // Sums of millicores are not exact in floating point.
    if (needed === 0 || quantityOf(used) + needed <= quantityOf(hard) + 1e-6) return []
    const shown = /memory|storage/.test(resource)
      ? `${Math.ceil(needed / 2 ** 20)}Mi`
      : Number(needed.toFixed(3))
    return [
      {
        about,
        state: "problem",
        says: `the first release needs ${shown} of ${resource}, but the ResourceQuota ${metadata.name} allows ${hard}, of which ${used} is used`,
        next: "raise the quota, with capacity for a second release during a rollout, or lower size, run.cpus or run.memory",
      },
    ]
  })
}

/** The amount that one pod counts against a resource of a quota, without its init containers. */
function usageOf(spec: object | undefined, resource: string): number {
  if (!Value.Check(PodSpec, spec)) return 0
  if (resource === "pods" || resource === "count/pods") return 1
  const side = resource.startsWith("limits.") ? "limits" : "requests"
  const name = resource.replace(/^(limits|requests)\./, "")
  return spec.containers.reduce((sum, { resources }) => sum + quantityOf(resources[side]?.[name] ?? 0), 0)
}
