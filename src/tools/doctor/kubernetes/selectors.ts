import { type Static, Type } from "typebox"
import { agentLabel } from "../../../ports/cluster-api.ts"
import type { Diagnosis } from "../diagnosis.ts"
import { type Inspector, Labels, unchecked } from "./inspector.ts"
import { LabelSelector, selects } from "./label-selector.ts"
import type { PlannedPool } from "./planned-pools.ts"

const Metadata = Type.Object({
  name: Type.String(),
  labels: Type.Optional(Labels),
  ownerReferences: Type.Optional(Type.Array(Type.Object({ kind: Type.String(), name: Type.String() }))),
})
const Workload = Type.Object({
  metadata: Metadata,
  spec: Type.Object({
    selector: LabelSelector,
    template: Type.Object({ metadata: Type.Object({ labels: Labels }) }),
  }),
})
type Workload = Static<typeof Workload>
const Service = Type.Object({ metadata: Metadata, spec: Type.Object({ selector: Type.Optional(Labels) }) })

type Selecting = { readonly name: string; readonly selector: LabelSelector }

const about = "selectors"

/** Finds the workloads and Services that select Immunity's present or planned ReplicaSets and pods. */
export async function selectorFindings(
  cluster: Inspector,
  pools: readonly PlannedPool[],
): Promise<readonly Diagnosis[]> {
  const [sets, deployments, services] = await Promise.all([
    cluster.list("apis/apps/v1 replicasets", Workload),
    cluster.list("apis/apps/v1 deployments", Workload),
    cluster.list("services", Service),
  ])
  const existing = sets.ok ? sets.value : []
  const ours = [...pools.map(({ replicaSet }) => replicaSet), ...existing.filter(isOurs)]
  if (ours.length === 0) return []
  const workloads = [
    ...(deployments.ok ? deployments.value : []).map(({ metadata, spec }) => ({
      name: `Deployment ${metadata.name}`,
      selector: spec.selector,
    })),
    ...existing.filter((set) => !isOurs(set)).flatMap(ownersOf),
  ]
  const ofServices = (services.ok ? services.value : []).flatMap((service) => {
    const { selector: matchLabels } = service.spec
    return matchLabels && !isOurs(service)
      ? [{ name: `Service ${service.metadata.name}`, selector: { matchLabels } }]
      : []
  })
  const findings = [
    ...ours.flatMap((set) => overlaps(set, workloads, ofServices)),
    ...(sets.ok || deployments.ok ? [] : [unchecked(about, "the selectors of Deployments", sets)]),
    ...(services.ok ? [] : [unchecked(about, "the selectors of Services", services)]),
  ]
  return findings.length > 0
    ? findings
    : [{ about, state: "well", says: "no other Deployment or Service selects Immunity's pods" }]
}

const isOurs = ({ metadata }: Pick<Workload, "metadata">): boolean =>
  metadata.labels?.[agentLabel] !== undefined

/** The agent may not read a Deployment or Rollout, but its ReplicaSets have its selector, plus a hash. */
function ownersOf({ metadata, spec }: Workload): readonly Selecting[] {
  const labels = Object.entries(spec.selector.matchLabels ?? {}).filter(
    ([key]) => !key.endsWith("pod-template-hash"),
  )
  const selector = { ...spec.selector, matchLabels: Object.fromEntries(labels) }
  return (metadata.ownerReferences ?? []).map(({ kind, name }) => ({ name: `${kind} ${name}`, selector }))
}

function overlaps(
  { metadata: { labels = {} }, spec }: Workload,
  workloads: readonly Selecting[],
  services: readonly Selecting[],
): readonly Diagnosis[] {
  const app = labels["immunity.app"]
  const selectingPods = (all: readonly Selecting[], effect: string): readonly Diagnosis[] =>
    all
      .filter(({ selector }) => selects(selector, spec.template.metadata.labels))
      .map(({ name }) => ({
        about,
        state: "note",
        says: `the ${name} selects pods of ${app}, so ${effect}`,
        next: "unless this is intended, narrow its selector, or deploy a release without that label in run.pod.labels",
      }))
  const adopting = workloads.filter(({ selector }) => selects(selector, labels))
  return [
    ...adopting.map(
      ({ name }): Diagnosis => ({
        about,
        state: "problem",
        says: `the ${name} selects the ReplicaSets of ${app}, so it adopts them and scales them down`,
        next: "delete it with --cascade=orphan and create it with a narrower selector, or give Immunity another namespace",
      }),
    ),
    ...selectingPods(
      workloads.filter((one) => !adopting.includes(one)),
      "its autoscaler counts them",
    ),
    ...selectingPods(services, "it sends them traffic whatever their region and weight"),
  ]
}
