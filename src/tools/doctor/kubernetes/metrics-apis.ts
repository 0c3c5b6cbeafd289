import { Type } from "typebox"
import type { Diagnosis } from "../diagnosis.ts"
import { Anything, type Inspector, unchecked } from "./inspector.ts"
import type { PlannedPool } from "./planned-pools.ts"

/** The API that serves each type of an autoscaler's metric, and the program that provides it. */
const apis = [
  { group: "metrics.k8s.io", types: ["Resource", "ContainerResource"], provider: "metrics-server" },
  { group: "custom.metrics.k8s.io", types: ["Pods", "Object"], provider: "a metrics adapter" },
  { group: "external.metrics.k8s.io", types: ["External"], provider: "a metrics adapter" },
]

const Group = Type.Object({ preferredVersion: Type.Object({ groupVersion: Type.String() }) })

export function metricsFindings(
  cluster: Inspector,
  pools: readonly PlannedPool[],
): Promise<readonly Diagnosis[]> {
  const about = "autoscale"
  const metrics = pools.flatMap(({ autoscale }) =>
    autoscale ? (autoscale.metrics ?? [{ type: "Resource" }]) : [],
  )
  const needed = apis.filter(({ types }) => metrics.some(({ type }) => types.includes(String(type))))
  return Promise.all(
    needed.map(async ({ group, provider }): Promise<Diagnosis> => {
      const listed = await cluster.get(`/apis/${group}`, Group)
      const served = listed.ok
        ? await cluster.get(`/apis/${listed.value.preferredVersion.groupVersion}`, Anything)
        : listed
      if (served.ok) return { about, state: "well", says: `the cluster serves ${group}` }
      if (served.status !== 404 && served.status !== 503) return unchecked(about, `the API ${group}`, served)
      const says = `the cluster does not serve ${group}, so autoscale has no effect`
      return {
        about,
        state: "problem",
        says,
        next: `${listed.ok ? "repair" : "install"} ${provider}, or remove autoscale`,
      }
    }),
  )
}
