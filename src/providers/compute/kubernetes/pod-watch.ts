import { type Static, Type } from "typebox"
import { errorText } from "../../../lib/error-text.ts"
import { groupLabel, objectName } from "../../../lib/kubernetes-names.ts"
import type { Clock } from "../../../ports/clock.ts"
import type { ClusterApi } from "../../../ports/cluster-api.ts"
import { portInside } from "../../../ports/containers.ts"
import type { GroupMembers } from "../../../protocol/route-table.ts"
import { ObjectCache } from "./object-cache.ts"

/** A pod that has an IP address and has not exited. */
export type PodSummary = {
  readonly name: string
  /** The IP address, in brackets for IPv6. */
  readonly host: string
  readonly labels: Readonly<Record<string, string>>
  readonly isReady: boolean
  readonly isTerminating: boolean
}

export type PodWatch = {
  readonly api: ClusterApi
  readonly clock: Clock
  readonly selector: string
  readonly onChange: (pods: readonly PodSummary[]) => void
  /** The last report stays valid meanwhile. */
  readonly onProblem: (problem: string) => void
}

const Pod = Type.Object({
  metadata: Type.Object({
    name: Type.String(),
    resourceVersion: Type.String(),
    labels: Type.Record(Type.String(), Type.String()),
    deletionTimestamp: Type.Optional(Type.String()),
  }),
  status: Type.Object({
    phase: Type.Optional(Type.String()),
    podIP: Type.Optional(Type.String()),
    conditions: Type.Optional(Type.Array(Type.Object({ type: Type.String(), status: Type.String() }))),
  }),
})

const retryAfter = 2_000

/** Reports the pods that match a label selector, and again after each change, until the signal. */
export async function watchPods(watch: PodWatch, ending: AbortSignal): Promise<void> {
  const { api, clock, selector, onChange, onProblem } = watch
  const cache = ObjectCache.of({ api, clock, ending }, "pods", selector, Pod)
  const report = async (): Promise<void> => {
    const pods = await cache.all(AbortSignal.timeout(15_000))
    onChange(pods.flatMap((pod) => summarize(pod) ?? []))
  }
  while (!ending.aborted) {
    try {
      await report()
      await cache.until(() => void report(), 30_000, ending)
      if (cache.problem !== undefined) onProblem(`cannot watch pods: ${cache.problem}`)
    } catch (error) {
      if (!ending.aborted) onProblem(`cannot list pods: ${errorText(error)}`)
      await clock.sleep(retryAfter, ending)
    }
  }
}

function summarize({ metadata, status }: Static<typeof Pod>): PodSummary | undefined {
  const { podIP, phase, conditions = [] } = status
  if (podIP === undefined || phase === "Succeeded" || phase === "Failed") return undefined
  return {
    name: metadata.name,
    host: podIP.includes(":") ? `[${podIP}]` : podIP,
    labels: metadata.labels,
    isReady: conditions.some((condition) => condition.type === "Ready" && condition.status === "True"),
    isTerminating: metadata.deletionTimestamp !== undefined,
  }
}

/** Reports the pods of each group that are not terminating. */
export function watchGroups(
  watch: Omit<PodWatch, "selector" | "onChange">,
  report: (members: GroupMembers) => void,
  ending: AbortSignal,
): Promise<void> {
  const onChange = (pods: readonly PodSummary[]): void => {
    const running = pods.filter(({ isTerminating }) => !isTerminating)
    const groups = Map.groupBy(running, ({ labels }) => labels[groupLabel])
    report((group) =>
      (groups.get(objectName(group)) ?? []).map(({ name, host, isReady }) => ({
        id: name,
        address: `${host}:${portInside}`,
        isReady,
      })),
    )
  }
  return watchPods({ ...watch, selector: groupLabel, onChange }, ending)
}
