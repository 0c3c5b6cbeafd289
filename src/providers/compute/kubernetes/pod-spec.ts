import type { HealthPolicy, RunPolicy } from "../../../core/model/policy.ts"
import { objectName } from "../../../lib/kubernetes-names.ts"
import { agentLabel } from "../../../ports/cluster-api.ts"
import type { ComputeSpec } from "../../../ports/compute.ts"
import { configMountPath, containerUid, portInside } from "../../../ports/containers.ts"
import { applicationContainer, ownMetadata, PodFields } from "../../../ports/pod-fields.ts"
import type { Fence } from "../../../ports/router.ts"
import { wordsOf } from "../container-command.ts"
import { containerEnvironment } from "../container-environment.ts"
import { idAnnotation, imageAnnotation } from "./pod.ts"
import { laidOver } from "./pod-overlay.ts"
import { readAs } from "./read-as.ts"

/** Keeps a pod readable after its end, until the agent has read its exit and its log. */
const finalizer = "immunity/exit-not-read"

/** Seconds for which an evicted instance keeps serving while the router drains it. */
export const farewellSeconds = 5

/** Takes pairs of a folder of the image and an empty volume. */
const seedScript = 'while [ $# -gt 0 ]; do [ ! -d "$1" ] || cp -RP "$1/." "$2"; shift 2; done'

const defaultMemory = 1024 ** 3
const defaultCpus = 2
/** The part of the default limits that a node must have free; given limits are reserved whole. */
const leastMemory = 64 * 1024 ** 2
const leastCpus = 0.05

export type PodRequest = {
  readonly spec: ComputeSpec
  readonly by: Fence
  readonly image: string
  readonly key: string
  readonly isConfigured: boolean
  /** The absolute paths of `run.writable`. */
  readonly writable?: readonly string[]
  /** A ReplicaSet names the pod, and its containers are restarted in place. */
  readonly isMember?: boolean
}

/** The pod of one instance, within the pod security level "restricted" unless `run.pod` says otherwise. */
export function podOf({ spec, by, image, key, isConfigured, writable = [], isMember }: PodRequest) {
  const ownName = objectName(spec.id)
  const { labels, annotations, ...fields } = readAs(PodFields, spec.run.pod ?? {}, "run.pod")
  const copies = writable.map((mountPath, index) => ({ name: `writable-${index}`, mountPath }))
  const { run } = spec
  const limits = { memory: String(run.memory ?? defaultMemory), cpu: String(run.cpus ?? defaultCpus) }
  const requests = { memory: String(run.memory ?? leastMemory), cpu: String(run.cpus ?? leastCpus) }
  const { env, secretEnv } = containerEnvironment(spec, portInside + 1, isConfigured)
  const pool = {
    [agentLabel]: key,
    "immunity.app": label(by.app),
    "immunity.region": label(spec.region),
    "immunity.release": label(spec.release),
  }
  const container = {
    name: applicationContainer,
    image,
    command: wordsOf(run.start).map(verbatim),
    env: [
      ...Object.entries(env).map(([name, value]) =>
        isMember && name === "IMMUNITY_INSTANCE"
          ? { name, valueFrom: { fieldRef: { fieldPath: "metadata.name" } } }
          : { name, value: verbatim(value) },
      ),
      ...Object.keys(secretEnv).map((name) => ({
        name,
        valueFrom: { secretKeyRef: { name: ownName, key: name } },
      })),
    ],
    ports: [{ name: "http", containerPort: portInside }],
    ...(run.health.runs || spec.task ? {} : { readinessProbe: readiness(run.health, run.protocol) }),
    resources: { limits, requests },
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ["ALL"] },
    },
    lifecycle: { preStop: { sleep: { seconds: farewellSeconds } } },
    volumeMounts: [
      { name: "tmp", mountPath: "/tmp" },
      ...copies,
      ...(isConfigured ? [{ name: "configuration", mountPath: configMountPath, readOnly: true }] : []),
    ],
  }
  const seeding = {
    name: "immunity-writable",
    image,
    command: [
      "sh",
      "-ec",
      seedScript,
      "sh",
      ...copies.flatMap(({ name, mountPath }) => [mountPath, `/.immunity/${name}`]),
    ].map(verbatim),
    resources: container.resources,
    securityContext: container.securityContext,
    volumeMounts: copies.map(({ name }) => ({ name, mountPath: `/.immunity/${name}` })),
  }
  const own = {
    ...(copies.length > 0 ? { initContainers: [seeding] } : {}),
    restartPolicy: isMember ? "Always" : "Never",
    terminationGracePeriodSeconds: farewellSeconds + Math.ceil(run.drain / 1_000),
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: containerUid,
      runAsGroup: containerUid,
      seccompProfile: { type: "RuntimeDefault" },
    },
    // Zones are an affinity, because one constraint with a label that nodes lack would disable the others too.
    topologySpreadConstraints: [
      {
        maxSkew: 1,
        topologyKey: "kubernetes.io/hostname",
        whenUnsatisfiable: "ScheduleAnyway",
        labelSelector: { matchLabels: pool },
      },
    ],
    affinity: {
      podAntiAffinity: {
        preferredDuringSchedulingIgnoredDuringExecution: [
          {
            weight: 100,
            podAffinityTerm: {
              topologyKey: "topology.kubernetes.io/zone",
              labelSelector: { matchLabels: pool },
            },
          },
        ],
      },
    },
    // A node that does not respond loses its pods after ten seconds instead of five minutes.
    tolerations: ["not-ready", "unreachable"].map((taint) => ({
      key: `node.kubernetes.io/${taint}`,
      operator: "Exists",
      effect: "NoExecute",
      tolerationSeconds: 10,
    })),
    volumes: [
      { name: "tmp", emptyDir: { medium: "Memory", sizeLimit: "64Mi" } },
      ...copies.map(({ name }) => ({ name, emptyDir: {} })),
      ...(isConfigured ? [{ name: "configuration", secret: { secretName: ownName } }] : []),
    ],
  }
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name: ownName,
      finalizers: [finalizer],
      // There is no default app.kubernetes.io/name, because the Services of other workloads select by it.
      labels: {
        ...unreserved(labels),
        "app.kubernetes.io/managed-by": "immunity",
        ...pool,
      },
      annotations: {
        ...unreserved(annotations),
        [idAnnotation]: spec.id,
        [imageAnnotation]: image,
        "immunity.digest": spec.digest,
        "immunity.epoch": String(by.epoch),
      },
    },
    spec:
      run.pod === undefined
        ? { ...own, containers: [container] }
        : laidOver(own, container, fields, [
            ...(run.memory === undefined ? [] : ["memory"]),
            ...(run.cpus === undefined ? [] : ["cpu"]),
          ]),
  }
}

/** The Job of a task. It is never retried, because a task runs at most once. */
export function jobOf(request: PodRequest): object {
  const {
    metadata: { name, ...metadata },
    spec,
  } = podOf(request)
  const annotations = {
    ...metadata.annotations,
    "cluster-autoscaler.kubernetes.io/safe-to-evict": "false",
    "karpenter.sh/do-not-disrupt": "true",
  }
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name, labels: metadata.labels },
    spec: { backoffLimit: 0, template: { metadata: { ...metadata, annotations }, spec } },
  }
}

const unreserved = (all: Readonly<Record<string, string>> = {}): Readonly<Record<string, string>> =>
  Object.fromEntries(Object.entries(all).filter(([name]) => !ownMetadata.test(name)))

/** Services route only to ready pods. The kubelet uses whole seconds. */
const readiness = (
  { path, host, service, every, timeout, healthy, unhealthy }: HealthPolicy,
  protocol: RunPolicy["protocol"],
) => ({
  // The kubelet cannot send plain HTTP/2 requests. The agent and the router run the full check.
  ...(protocol === "grpc"
    ? { grpc: { port: portInside, service } }
    : protocol
      ? { tcpSocket: { port: portInside } }
      : {
          httpGet: {
            path,
            port: portInside,
            httpHeaders: host === undefined ? [] : [{ name: "Host", value: host }],
          },
        }),
  periodSeconds: Math.ceil(every / 1_000),
  timeoutSeconds: Math.ceil(timeout / 1_000),
  successThreshold: healthy,
  failureThreshold: unhealthy,
})

/** Labels have at most 63 characters and end with a letter or digit. */
const label = (value: string): string => value.slice(0, 63).replace(/[^a-zA-Z0-9]+$/, "")

/** The kubelet replaces $(NAME) in commands and variables, and reads two dollar signs as one. */
const verbatim = (value: string): string => value.replaceAll("$", "$$$$")
