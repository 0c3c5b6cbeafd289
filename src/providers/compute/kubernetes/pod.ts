import { type Static, type TSchema, Type } from "typebox"
import { lostExit } from "../../../core/instances/lost-exit.ts"
import type { Difference, Exit } from "../../../core/state/events.ts"
import { portInside } from "../../../ports/containers.ts"
import { applicationContainer } from "../../../ports/pod-fields.ts"

const maybe = <T extends TSchema>(type: T) => Type.Optional(Type.Union([type, Type.Null()]))
const text = maybe(Type.String())
const Reason = { reason: text, message: text }
const State = maybe(
  Type.Object({
    waiting: maybe(Type.Object(Reason)),
    running: maybe(Type.Object({ startedAt: text })),
    terminated: maybe(
      Type.Object({
        exitCode: Type.Integer(),
        signal: maybe(Type.Integer()),
        startedAt: text,
        finishedAt: text,
        ...Reason,
      }),
    ),
  }),
)
const Statuses = maybe(
  Type.Array(
    Type.Object({ name: Type.String(), state: State, lastState: State, restartCount: maybe(Type.Integer()) }),
  ),
)

/** The fields of a pod that are read here. */
export const Pod = Type.Object({
  metadata: Type.Object({
    name: Type.String(),
    uid: Type.String(),
    resourceVersion: Type.String(),
    creationTimestamp: Type.String(),
    deletionTimestamp: text,
    labels: maybe(Type.Record(Type.String(), Type.String())),
    annotations: maybe(Type.Record(Type.String(), Type.String())),
    finalizers: maybe(Type.Array(Type.String())),
  }),
  spec: Type.Object({
    nodeName: text,
    restartPolicy: text,
    tolerations: maybe(Type.Array(Type.Object({ key: text }))),
    containers: Type.Array(
      Type.Object({
        name: Type.String(),
        image: text,
        resources: maybe(Type.Object({ limits: maybe(Type.Object({ memory: text })) })),
      }),
    ),
    initContainers: maybe(Type.Array(Type.Object({ name: Type.String(), restartPolicy: text }))),
    ephemeralContainers: maybe(Type.Array(Type.Object({ name: Type.String() }))),
  }),
  status: Type.Object({
    phase: text,
    podIP: text,
    ...Reason,
    conditions: maybe(Type.Array(Type.Object({ type: Type.String(), status: Type.String(), ...Reason }))),
    initContainerStatuses: Statuses,
    containerStatuses: Statuses,
  }),
})
export type Pod = Static<typeof Pod>

/** The annotation with the id of a pod's instance, task or group. */
export const idAnnotation = "immunity.id"
/** The annotation with the image that was requested. */
export const imageAnnotation = "immunity.image"

export type PodState =
  /** The application has not run yet, and the reason is the cluster's. */
  | { readonly kind: "waiting"; readonly because: string; readonly isOver: boolean }
  | { readonly kind: "running"; readonly address: string | undefined; readonly startedAt: string }
  | { readonly kind: "ended"; readonly isGone: boolean; readonly startedAt: string; readonly exit: Exit }

/** `requested` is true if this agent stopped the pod. */
export function stateOf(pod: Pod, requested = false): PodState {
  const { metadata, status } = pod
  const own = status.containerStatuses?.find(({ name }) => name === applicationContainer)?.state
  const isOver = status.phase === "Failed" || status.phase === "Succeeded"
  const startedAt = own?.terminated?.startedAt ?? own?.running?.startedAt ?? metadata.creationTimestamp
  const ended = (isGone: boolean, end?: Ended): PodState => ({
    kind: "ended",
    isGone,
    startedAt,
    exit: exitOf(pod, end, requested),
  })
  if (own?.terminated && hasRun(own.terminated))
    return ended(true, { name: applicationContainer, ...own.terminated })
  if (own?.running || hasPrepared(pod)) {
    if (!own?.running && isOver) return ended(true, failedPreparation(pod))
    // A pod that ends is reported at once, so that no user is sent to it while it still responds.
    if (metadata.deletionTimestamp) return ended(isCutOff(pod))
    if (own?.waiting?.reason === "ImagePullBackOff")
      return { kind: "ended", isGone: false, startedAt, exit: lostExit(whyWaiting(pod)) }
    const besides = (status.containerStatuses ?? []).filter(({ name }) => name !== applicationContainer)
    const [lost] = besides.flatMap(endOf)
    if (lost) return ended(false, lost)
    const isWhole = own?.running && besides.every(({ state }) => state?.running)
    const address = isWhole ? addressOf(pod) : undefined
    return { kind: "running", address, startedAt }
  }
  return { kind: "waiting", because: whyWaiting(pod), isOver: isOver || Boolean(metadata.deletionTimestamp) }
}

type Status = NonNullable<Pod["status"]["containerStatuses"]>[number]
type Terminated = NonNullable<NonNullable<Status["state"]>["terminated"]>
/** The end of a container. */
type Ended = Terminated & { readonly name: string }

const endOf = ({ name, state }: Status): readonly Ended[] =>
  state?.terminated && hasRun(state.terminated) ? [{ name, ...state.terminated }] : []

/** Whether an init container ran. Later failures count against the release. */
const hasPrepared = ({ status }: Pod): boolean =>
  (status.initContainerStatuses ?? []).some((one) => one.state?.running || endOf(one).length > 0)

/** The container whose failure ended the pod before the application ran; sidecars among them only followed. */
function failedPreparation({ spec, status }: Pod): Ended | undefined {
  const sidecars = (spec.initContainers ?? []).flatMap(({ name, restartPolicy }) =>
    restartPolicy === "Always" ? [name] : [],
  )
  return (status.initContainerStatuses ?? [])
    .flatMap(endOf)
    .find(({ name, exitCode }) => exitCode !== 0 && !sidecars.includes(name))
}

/** The node is unreachable, so the pod's termination will never be reported. */
export const isCutOff = ({ metadata, status }: Pod): boolean =>
  Boolean(metadata.deletionTimestamp) &&
  (status.conditions ?? []).some(({ reason }) => reason === "DeletionByTaintManager")

/** The kubelet invents an end for containers that it never started or lost sight of. */
const hasRun = ({ reason }: Terminated): boolean => reason !== "ContainerStatusUnknown"

export const addressOf = ({ status: { podIP: ip } }: Pod): string | undefined =>
  ip ? `${ip.includes(":") ? `[${ip}]` : ip}:${portInside}` : undefined

export function exitOf(pod: Pod, ended: Ended | undefined, requested: boolean): Exit {
  const code = ended?.exitCode
  const signal = ended?.signal ? `signal ${ended.signal}` : undefined
  if (requested) return { code, signal, because: "stopped on request" }
  const platform = whyPlatform(pod)
  if (platform !== undefined) return { ...lostExit(platform), code, signal }
  const name = ended?.name ?? applicationContainer
  const whose = name === applicationContainer ? "" : `its container ${name}: `
  if (ended?.reason === "OOMKilled") {
    const limit = pod.spec.containers.find((one) => one.name === name)?.resources?.limits?.memory
    const because = `${whose}out of memory${limit ? `: its limit is ${limit}` : ""}`
    return { code, signal: "SIGKILL", because }
  }
  if (ended?.reason === "StartError" || ended?.reason === "ContainerCannotRun")
    return { code, signal, because: `${whose}failed to start: ${ended.message ?? ended.reason}` }
  return { code, signal, because: `${whose}exited with code ${code}` }
}

/** Why the cluster terminated a pod; undefined if the application exited. */
function whyPlatform({ metadata, spec, status }: Pod): string | undefined {
  const node = spec.nodeName ?? "its node"
  const disruption = status.conditions?.find(
    ({ type, status: is }) => type === "DisruptionTarget" && is === "True",
  )
  const output = [status.message, disruption?.message].find((message) => message) ?? ""
  // An instance that outgrows a limit of its own is evicted too, and that is its own fault.
  if (/exceed(s|ed)/i.test(output) && status.reason === "Evicted") return undefined
  if (status.reason === "Evicted") return `evicted from ${node}: ${output}`
  switch (disruption?.reason) {
    case undefined:
      break
    case "DeletionByTaintManager":
      return `its node ${node} is unreachable or tainted (${output || disruption?.reason})`
    case "PreemptionByScheduler":
      return `preempted on ${node} by a higher-priority pod`
    case "EvictionByEvictionAPI":
      return `evicted from ${node}, for example by a node drain`
    default:
      return `terminated by the cluster: ${output || disruption?.reason}`
  }
  if (status.reason === "Terminated" || status.reason === "Shutdown" || status.reason === "NodeLost")
    return `its node ${node} was shut down`
  return metadata.deletionTimestamp ? "its pod was deleted outside Immunity" : undefined
}

export function whyWaiting({ spec, status }: Pod): string {
  const statuses = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])]
  const waits = statuses
    .flatMap(({ state }) => state?.waiting ?? [])
    .find(({ reason }) => reason && !/ContainerCreating|PodInitializing/.test(reason))
  const unplaced = status.conditions?.find(
    ({ type, status: is }) => type === "PodScheduled" && is === "False",
  )
  if (unplaced) return `its pod cannot be scheduled: ${unplaced.message ?? unplaced.reason}`
  if (status.phase === "Failed") return `${spec.nodeName} refused its pod: ${status.message ?? status.reason}`
  if (waits?.reason && /ImagePull|ImageName|ImageInspect|RegistryUnavailable/.test(waits.reason))
    return `${spec.nodeName} cannot pull its image: ${waits.message ?? waits.reason}`
  if (waits) return `${spec.nodeName} cannot start its container: ${waits.message ?? waits.reason}`
  return spec.nodeName
    ? `${spec.nodeName} is still pulling its image or creating its pod`
    : "its pod is waiting to be scheduled"
}

/** Changes of a running pod that its API allows: another image, or a container that entered for debugging. */
export function differencesOf({ metadata, spec }: Pod): readonly Difference[] {
  const requested = metadata.annotations?.[imageAnnotation]
  const runs = spec.containers.find(({ name }) => name === applicationContainer)?.image
  // A cluster may rewrite the registry's host, never the digest.
  const digest = (image: string | null | undefined) => image?.slice(Math.max(0, image.lastIndexOf("@")))
  return [
    ...(requested === undefined || digest(requested) === digest(runs)
      ? []
      : [{ path: `image ${runs}`, what: "changed" as const }]),
    ...(spec.ephemeralContainers ?? []).map(({ name }) => ({
      path: `container ${name}`,
      what: "added" as const,
    })),
  ]
}
