import { describe, expect, it } from "vitest"
import { specOf } from "../../../tools/driver-check/compute-world.ts"
import { replicaSetOf } from "./group-objects.ts"
import { podOf } from "./pod-spec.ts"

type Fields = Readonly<Record<string, unknown>>
type Containers = readonly (Fields & {
  readonly env: readonly Fields[]
  readonly volumeMounts: readonly Fields[]
})[]
type Spec = Fields & { readonly containers: Containers; readonly volumes: readonly Fields[] }

const image = "registry.example.com/papi@sha256:1"
const by = { app: "papi", epoch: 1, generation: 1 }
const specWith = (pod?: Fields, run: object = {}) => {
  const spec = specOf("papi-prod-1", "sha256:1", { ...run, ...(pod ? { pod } : {}) })
  return podOf({ spec, by, image, key: "abc", isConfigured: true }).spec as unknown as Spec
}
const appWith = (app: Fields, run: object = {}) =>
  specWith({ containers: [{ name: "app", ...app }] }, run).containers[0]
const own = specWith()

it("other workloads can select a pod only by the labels of run.pod, and its ReplicaSet by none of them", () => {
  const labelsWith = (run: object) => {
    const spec = {
      ...specOf("papi-prod-1", "sha256:1", run),
      revision: 1,
      size: 1,
      min: 1,
      without: [],
      reason: "",
    }
    const set = replicaSetOf({ spec, by, image, key: "abc", isConfigured: false })
    return [set, set.spec.template].map(({ metadata }) =>
      Object.keys(metadata.labels).filter((name) => !name.startsWith("immunity.")),
    )
  }
  const [name, managedBy] = ["app.kubernetes.io/name", "app.kubernetes.io/managed-by"]
  expect(labelsWith({})).toEqual([[], [managedBy]])
  expect(labelsWith({ pod: { labels: { [name]: "papi" } } })).toEqual([[], [name, managedBy]])
})

describe("a pod with run.pod", () => {
  it("has its fields, and is otherwise the pod of an instance", () => {
    const { containers, volumes, tolerations, ...rest } = specWith({
      nodeSelector: { disk: "ssd" },
      priorityClassName: "high",
      hostAliases: [{ ip: "10.0.0.1" }],
      tolerations: [{ key: "gpu", operator: "Exists" }],
    })
    expect(rest).toMatchObject({
      nodeSelector: { disk: "ssd" },
      priorityClassName: "high",
      hostAliases: [{ ip: "10.0.0.1" }],
      restartPolicy: "Never",
      automountServiceAccountToken: false,
      topologySpreadConstraints: own.topologySpreadConstraints,
    })
    expect(tolerations).toEqual([
      { key: "gpu", operator: "Exists" },
      ...(own.tolerations as readonly Fields[]),
    ])
    expect(volumes).toHaveLength(2)
    expect(containers).toHaveLength(1)
    expect(containers[0]).toMatchObject({ command: ["node", "server.js"], image })
  })

  it("keeps what rollouts depend on", () => {
    const preStop = { exec: { command: ["sleep", "60"] } }
    const { containers, ...rest } = specWith({
      restartPolicy: "Always",
      activeDeadlineSeconds: 60,
      containers: [
        {
          name: "app",
          image: "nginx",
          command: ["nginx"],
          args: ["-g"],
          restartPolicy: "Always",
          readinessProbe: { exec: {} },
          livenessProbe: { exec: {} },
          startupProbe: { exec: {} },
          lifecycle: { preStop, postStart: preStop },
          ports: [
            { name: "http", containerPort: 80 },
            { name: "admin", containerPort: 9000 },
          ],
          env: [
            { name: "PORT", value: "80" },
            { name: "IMMUNITY_RELEASE", value: "x" },
            { name: "A", value: "$(PORT)" },
          ],
        },
      ],
    })
    expect(rest).toMatchObject({ restartPolicy: "Never" })
    expect(rest).not.toHaveProperty("activeDeadlineSeconds")
    const [app] = containers
    const [plain] = own.containers
    expect(app).toMatchObject({
      image,
      command: ["node", "server.js"],
      readinessProbe: plain?.readinessProbe,
      lifecycle: { postStart: preStop, preStop: { sleep: { seconds: 5 } } },
      ports: [
        { name: "http", containerPort: 8080 },
        { name: "admin", containerPort: 9000 },
      ],
    })
    for (const field of ["args", "livenessProbe", "startupProbe", "restartPolicy"])
      expect(app).not.toHaveProperty(field)
    expect(app?.env).toEqual([...(plain?.env ?? []), { name: "A", value: "$(PORT)" }])
  })

  it("defaults a sidecar's image to the release image", () => {
    const { containers, initContainers } = specWith({
      initContainers: [{ name: "migrate", command: ["./migrate"] }],
      containers: [{ name: "proxy", image: "envoy" }, { name: "worker" }],
    })
    expect(initContainers).toEqual([{ name: "migrate", command: ["./migrate"], image }])
    expect(containers.map(({ name, image }) => [name, image])).toEqual([
      ["app", image],
      ["proxy", "envoy"],
      ["worker", image],
    ])
  })

  it("runs as its own user on a read-only root, unless a securityContext says otherwise", () => {
    const locked = {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ["ALL"] },
    }
    expect(appWith({})?.securityContext).toEqual({ ...(own.securityContext as Fields), ...locked })
    expect(appWith({ securityContext: {} })?.securityContext).toEqual({})
    const pod = specWith({ securityContext: { runAsUser: 1000 } })
    expect([pod.securityContext, pod.containers[0]?.securityContext]).toEqual([{ runAsUser: 1000 }, locked])
    expect(specWith({ serviceAccountName: "reader" })).not.toHaveProperty("automountServiceAccountToken")
  })

  it("mounts volumes of any name, and one of its own at /tmp", () => {
    const tmp = { name: "tmp", emptyDir: {} }
    const mounted = (mountPath: string) => {
      const pod = specWith({
        volumes: [tmp],
        containers: [{ name: "app", volumeMounts: [{ name: "tmp", mountPath }] }],
      })
      const mounts = pod.containers[0]?.volumeMounts.map((mount) => `${mount.name} ${mount.mountPath}`)
      return [mounts, pod.volumes.map(({ name }) => name)]
    }
    expect(mounted("/cache")).toEqual([
      ["tmp /cache", "immunity-tmp /tmp", "immunity-configuration /run/immunity"],
      ["tmp", "immunity-tmp", "immunity-configuration"],
    ])
    expect(mounted("/tmp/")).toEqual([
      ["tmp /tmp/", "immunity-configuration /run/immunity"],
      ["tmp", "immunity-configuration"],
    ])
  })

  it("takes resource requests from run.memory and run.cpus, then from run.pod", () => {
    const resources = { limits: { gpu: 1, memory: "32Mi" }, requests: { cpu: "3" } }
    expect(appWith({ resources })?.resources).toEqual({
      limits: { gpu: 1, memory: "32Mi" },
      requests: { cpu: "3" },
    })
    expect(appWith({ resources }, { memory: 1e9, cpus: 1 })?.resources).toEqual({
      limits: { gpu: 1, memory: "1000000000", cpu: "1" },
      requests: { memory: "1000000000", cpu: "1" },
    })
  })
})
