import { type Static, Type } from "typebox"
import { autoscalerOf } from "../../../providers/compute/kubernetes/group-objects.ts"
import type { Diagnosis } from "../diagnosis.ts"
import { Anything, type Failure, type Inspector, type Outcome, unchecked } from "./inspector.ts"
import { type PlannedPool, placeholderDigest } from "./planned-pools.ts"

const Pod = Type.Object({ spec: Type.Object({}) })

export type CheckedPool = PlannedPool & {
  /** The spec of its pod with the cluster's defaults; undefined unless the cluster would admit it. */
  readonly admitted: object | undefined
}

type Admission = { readonly pools: readonly CheckedPool[]; readonly findings: readonly Diagnosis[] }

const about = "pods"

/** Submits the objects of each pool as dry runs, to which Pod Security, quotas and webhooks apply. */
export async function admit(cluster: Inspector, planned: readonly PlannedPool[]): Promise<Admission> {
  const pools: CheckedPool[] = []
  const findings: Diagnosis[] = []
  for (const pool of planned) {
    const pod = await tryPod(cluster, pool.replicaSet)
    pools.push({ ...pool, admitted: pod.ok ? pod.value.spec : undefined })
    if (!pod.ok) findings.push(await podRefusal(cluster, pool, pod))
    else {
      const says = `the cluster admits the pods of ${pool.app} in ${pool.region}`
      findings.push({ about, state: "well", says }, ...(await otherRefusals(cluster, pool)))
    }
  }
  return { pools, findings }
}

function tryPod(
  cluster: Inspector,
  { metadata, spec }: PlannedPool["replicaSet"],
): Promise<Outcome<Static<typeof Pod>>> {
  const { template } = spec
  return cluster.dryRun(
    "pods",
    { ...template, metadata: { ...template.metadata, generateName: `${metadata.name}-` } },
    Pod,
  )
}

async function podRefusal(cluster: Inspector, pool: PlannedPool, failure: Failure): Promise<Diagnosis> {
  const subject = `the pods of ${pool.app} in ${pool.region}`
  if (!(await isRefusal(cluster, "pods", failure))) return unchecked(about, subject, failure)
  const isOwnFields = pool.plain !== undefined && (await tryPod(cluster, pool.plain)).ok
  return {
    about,
    state: "problem",
    says: `the cluster refuses ${subject}: ${failure.message}`,
    next: isOwnFields
      ? "correct run.pod in immunity.yaml, or create the object that it names; the pods are admitted without it"
      : `change run.cpus or run.memory, or the quota, LimitRange or policy of the namespace ${cluster.namespace} that the message names`,
  }
}

async function otherRefusals(
  cluster: Inspector,
  { app, region, size, autoscale, replicaSet }: PlannedPool,
): Promise<readonly Diagnosis[]> {
  const check = async (
    kind: string,
    group: string,
    version: string,
    body: object,
    next: string,
  ): Promise<readonly Diagnosis[]> => {
    const resource = `${kind.toLowerCase()}s`
    const outcome = await cluster.dryRun(`apis/${group}/${version} ${resource}`, body, Anything)
    if (outcome.ok) return []
    const subject = `the ${kind} of ${app} in ${region}`
    if (!(await isRefusal(cluster, `${resource}.${group}`, outcome)))
      return [unchecked(about, subject, outcome)]
    return [{ about, state: "problem", says: `the cluster refuses ${subject}: ${outcome.message}`, next }]
  }
  const owner = { metadata: { ...replicaSet.metadata, uid: "doctor" } }
  return [
    ...(await check(
      "ReplicaSet",
      "apps",
      "v1",
      replicaSet,
      "correct run.pod, or exempt objects with the label immunity.agent from the policy",
    )),
    ...(autoscale
      ? await check(
          "HorizontalPodAutoscaler",
          "autoscaling",
          "v2",
          autoscalerOf(owner, Math.max(1, size), autoscale),
          "correct autoscale in immunity.yaml",
        )
      : []),
  ]
}

/** Client errors that are about the request or the moment. */
const notAboutObject: readonly number[] = [401, 404, 408, 429]

/** Whether the object itself is at fault. A webhook denies with 400 by default; 403 also means a missing permission. */
async function isRefusal(
  cluster: Inspector,
  resource: string,
  { status = 500, message }: Failure,
): Promise<boolean> {
  // A webhook that verifies signatures objects to the placeholder, which says nothing about a real image.
  if (status === 400 && message.includes(placeholderDigest)) return false
  if (status !== 403) return status < 500 && !notAboutObject.includes(status)
  const review = await cluster.may(`create ${resource}`)
  return review.ok && review.value
}
