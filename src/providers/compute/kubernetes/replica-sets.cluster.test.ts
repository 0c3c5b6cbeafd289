import { afterEach, beforeEach, describe, expect, it } from "vitest"
import { computeCluster, groupsOf, restrictedContext } from "../../../../test/kubernetes/compute-cluster.ts"
import { cpuMetrics } from "../../../../test/kubernetes/metrics-apis.ts"
import { readPolicy } from "../../../config/read-policy.ts"
import type { Policy } from "../../../core/model/policy.ts"
import type { ClusterApi, ClusterRequest } from "../../../ports/cluster-api.ts"
import type { Compute, Member } from "../../../ports/compute.ts"
import { until } from "../../../testing/wait.ts"
import { readWorkload } from "../../../tools/import/cluster-objects.ts"
import { importKubernetes } from "../../../tools/import/kubernetes/import.ts"
import { systemClock } from "../../clock/system.ts"
import { kubernetesCompute } from "./kubernetes.ts"

const world = await computeCluster()

const [deployments, replicaSets] = ["apis/apps/v1 deployments", "apis/apps/v1 replicasets"]
const [name, id] = ["app.kubernetes.io/name", "papi-prod-r1-1"]
const by = { app: "papi", epoch: 1, generation: 1 }

type ClusterObject = {
  readonly metadata: {
    readonly name: string
    readonly labels: Readonly<Record<string, string>>
    readonly ownerReferences?: readonly object[]
  }
  readonly status?: { readonly readyReplicas?: number }
  readonly endpoints?: readonly { readonly targetRef: { readonly name: string } }[] | null
}

function policyOf(yaml: object): Policy {
  const read = readPolicy(JSON.stringify(yaml), { file: "immunity.yaml" })
  return "policy" in read ? read.policy : expect.fail(JSON.stringify(read.problems))
}

describe.skipIf(!world)("ReplicaSets in a real cluster", () => {
  if (!world) return
  const { cluster, registry, engine, imageAt, computeFor, groupOf } = world
  let count = 0
  let ending: AbortController
  let api: ClusterApi
  let admin: ClusterApi
  let compute: Compute

  beforeEach(async () => {
    ending = new AbortController()
    ;({ api, admin } = await cluster.namespace(`shop-${++count}`, registry.host))
    compute = computeFor(engine.folder(), api, ending.signal, "abcdefabcdef", true)
  })
  afterEach(async () => {
    await groupsOf(compute).remove(id, "the end", ending.signal)
    ending.abort()
  })

  const send = async (
    method: ClusterRequest["method"],
    path: string,
    body?: object,
  ): Promise<ClusterObject> =>
    (await admin.call({ method, path, body, signal: ending.signal })) as ClusterObject
  const list = async (path: string, labelSelector: string): Promise<readonly ClusterObject[]> => {
    const found = await admin.call({ method: "GET", path, query: { labelSelector }, signal: ending.signal })
    return (found as { readonly items: readonly ClusterObject[] }).items
  }
  const group = async () => (await groupsOf(compute).list(ending.signal))?.[0]
  const readyMember = (): Promise<Member> =>
    until("a ready member", async () => (await group())?.members.find(({ health }) => health === "ready"))
  const owners = async () => (await send("GET", `${replicaSets}/${id}`)).metadata.ownerReferences

  async function deploy(selector: object, labels: object, more: object = {}): Promise<void> {
    const container = {
      name: "web",
      image: await imageAt(engine.digest, ending.signal),
      command: ["node", "server.js"],
      env: Object.entries({ PORT: "8080", HOST: "0.0.0.0", IMMUNITY_INSTANCE: "old" }).map(
        ([name, value]) => ({ name, value }),
      ),
      ports: [{ containerPort: 8080 }],
      readinessProbe: { httpGet: { port: 8080 }, periodSeconds: 1 },
      securityContext: restrictedContext,
    }
    const template = { metadata: { labels }, spec: { containers: [container] } }
    await send("POST", deployments, { metadata: { name: "papi" }, spec: { selector, template, ...more } })
  }

  it("an imported Deployment and its Service keep running untouched beside Immunity's pods, and deleting them affects nothing of ours", async () => {
    const labels = { [name]: "papi", tier: "web", team: "shop" }
    await deploy({ matchLabels: { [name]: "papi" } }, labels)
    const selectors = { papi: { [name]: "papi" }, "by-tier": { tier: "web" } }
    for (const [name, selector] of Object.entries(selectors))
      await send("POST", "services", { metadata: { name }, spec: { selector, ports: [{ port: 8080 }] } })
    await until(
      "the Deployment",
      async () => (await send("GET", `${deployments}/papi`)).status?.readyReplicas,
    )
    const oldPods = await list("pods", "pod-template-hash")
    const access = { kubeconfig: cluster.kubeconfig, namespace: admin.namespace }
    const { yaml } = importKubernetes(await readWorkload({ kind: "Deployment", name: "papi" }, access), {})

    await groupsOf(compute).apply(groupOf(id, { run: policyOf(yaml).run }), by, ending.signal)
    await until("a member or an owner", async () => (await owners()) ?? (await group())?.members[0])
    expect(await owners()).toBeUndefined()
    const member = await readyMember()

    expect((await send("GET", `pods/${member.id}`)).metadata.labels).toMatchObject({ team: "shop" })
    for (const service of Object.keys(selectors)) {
      const slices = await list(
        "apis/discovery.k8s.io/v1 endpointslices",
        `kubernetes.io/service-name=${service}`,
      )
      const behind = slices.flatMap(({ endpoints }) =>
        (endpoints ?? []).map(({ targetRef }) => targetRef.name),
      )
      expect(behind).toEqual(oldPods.map(({ metadata }) => metadata.name))
    }
    expect(await list("pods", "pod-template-hash")).toEqual(oldPods)

    for (const path of ["services/papi", "services/by-tier", `${deployments}/papi`])
      await send("DELETE", path)
    await until("the old pods to end", async () => (await list("pods", "pod-template-hash")).length === 0)
    expect(await group()).toMatchObject({ size: 1, members: [{ id: member.id, health: "ready" }] })
    expect(await (await fetch(`http://${member.address}/`)).text()).toBe("well")
    expect(compute.warnings?.()).toEqual([])
  })

  it("frees the ReplicaSet of an earlier version from a Deployment, and keeps its pods", async () => {
    const run = { ...groupOf(id).run, pod: { labels: { [name]: "papi" } } }
    const earlier = computeFor(engine.folder(), api, ending.signal)
    await groupsOf(earlier).apply(groupOf(id, { run }), by, ending.signal)
    const pod = await until("a pod", async () => (await list("pods", `${name}=papi`))[0])
    const labels = { [name]: "papi", "app.kubernetes.io/managed-by": "immunity" }
    await send("PATCH", `${replicaSets}/${id}`, { metadata: { labels } })
    // A paused Deployment adopts a ReplicaSet without replacing its pods.
    await deploy({ matchLabels: { [name]: "papi" } }, { [name]: "papi" }, { paused: true })
    await until("the adoption", owners)

    await until("the release", async () => (await group()) && (await owners()) === undefined)
    await send("DELETE", `${deployments}/papi`, { propagationPolicy: "Foreground" })
    await until("the Deployment to be gone", async () => (await list(deployments, "")).length === 0)

    expect((await readyMember()).id).toBe(pod.metadata.name)
    expect(await list("pods", `${name}=papi`)).toHaveLength(1)
  })

  it("reports a foreign owner with a fix that keeps the pods", async () => {
    await groupsOf(compute).apply(groupOf(id), by, ending.signal)
    const member = await readyMember()
    await deploy({ matchLabels: { "immunity.app": "papi" } }, { "immunity.app": "papi" }, { paused: true })
    await expect
      .poll(() => compute.warnings?.())
      .toEqual([
        expect.stringMatching(/Deployment papi owns the ReplicaSet papi-prod-r1-1.*--cascade=orphan/),
      ])

    await send("DELETE", `${deployments}/papi`, { propagationPolicy: "Orphan" })

    await expect.poll(() => compute.warnings?.()).toEqual([])
    expect((await readyMember()).id).toBe(member.id)
  })

  it("reports an autoscaler without metrics, and then scales by CPU beside a sidecar that requests none", async () => {
    const proxy = {
      name: "proxy",
      command: ["node", "-e", "setInterval(() => {}, 1e6)"],
      securityContext: restrictedContext,
    }
    const { run, regions } = policyOf({
      version: 1,
      app: "papi",
      start: "node server.js",
      run: { cpus: 0.2, pod: { containers: [proxy] } },
      regions: [{ name: "prod", listen: 8101, autoscale: { max: 2, cpu: "70%" } }],
    })
    await groupsOf(compute).apply(groupOf(id, { run, autoscale: regions[0]?.autoscale }), by, ending.signal)
    const member = await readyMember()
    const clock = { ...systemClock, now: () => systemClock.now() + 600_000 }
    const parts = { api, clock, imageAt, key: "abcdefabcdef", podFields: true, ending: ending.signal }
    const later = kubernetesCompute({ ...parts, dir: engine.folder() })
    const warnings = () =>
      groupsOf(later)
        .list(ending.signal)
        .then(() => later.warnings?.())
    await expect
      .poll(warnings)
      .toEqual([expect.stringMatching(/autoscaler of papi-prod-r1-1 cannot scale.*metrics/)])
    expect(compute.warnings?.()).toEqual([])

    await cpuMetrics(cluster, [member.id], { app: "200m", proxy: "1m" })

    await until("a second pod", async () => (await group())?.size === 2)
    await expect.poll(warnings).toEqual([])
  })
})
