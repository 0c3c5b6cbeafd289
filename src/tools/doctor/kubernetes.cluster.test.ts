import { execFile, execFileSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { afterAll, beforeEach, describe, expect, it } from "vitest"
import { restrictedContext } from "../../../test/kubernetes/compute-cluster.ts"
import { cpuMetrics } from "../../../test/kubernetes/metrics-apis.ts"
import { realGateway } from "../../../test/support/gateway.ts"
import { programs, realCluster } from "../../../test/support/kubernetes.ts"
import { readPolicy } from "../../config/read-policy.ts"
import { until } from "../../testing/wait.ts"
import { freePorts } from "../demo/free-ports.ts"
import type { Diagnosis } from "./diagnosis.ts"
import type { KubernetesChoice } from "./kubernetes/planned-pools.ts"
import { kubernetesFindings } from "./kubernetes.ts"

const cluster = await realCluster({ nodes: [] })
const traefik = cluster && (await realGateway(cluster))
// Only the definitions and the Gateway object are needed.
traefik?.close()
if (!traefik) cluster?.close()
afterAll(() => cluster?.close())

const registry = { repository: "registry.example.com/team/images", login: "login" }
const gatewayApi = "gateway.networking.k8s.io/v1"
const host = "shop.example.com"
const fileWith = (run: object = {}, region: object = {}, more: object = {}): string =>
  JSON.stringify({
    version: 1,
    app: "shop",
    start: "node server.js",
    run: { cpus: 0.5, ...run },
    regions: [{ name: "production", host, size: 3, ...region }],
    ...more,
  })
const routed = fileWith({}, {}, { router: "gateway" })
const referring = {
  serviceAccountName: "default",
  volumes: [
    { name: "texts", configMap: { name: "texts" } },
    { name: "files", persistentVolumeClaim: { claimName: "files" } },
    { name: "extra", secret: { secretName: "extra", optional: true } },
  ],
  containers: [
    {
      name: "app",
      env: [{ name: "PASSWORD", valueFrom: { secretKeyRef: { name: "database", key: "password" } } }],
    },
  ],
}

describe.skipIf(!traefik)("doctor with a real cluster", () => {
  if (!cluster || !traefik) return
  const asAdmin = { kubeconfig: cluster.kubeconfig }
  let count = 0
  let namespace: string
  let kubeconfig: string

  const kubectl = (args: string, input = ""): string =>
    execFileSync(
      join(programs, "kubectl"),
      ["--kubeconfig", cluster.kubeconfig, "--namespace", namespace, ...args.split(" ")],
      { input, encoding: "utf8", stdio: "pipe" },
    )
  const apply = (apiVersion: string, kind: string, name: string, fields: object): string =>
    kubectl("apply --filename -", JSON.stringify({ apiVersion, kind, metadata: { name }, ...fields }))
  const allowGateway = () =>
    kubectl(
      "apply --filename -",
      readFileSync("deploy/kubernetes/gateway.yaml", "utf8").replaceAll("shop", namespace),
    )
  const through = (gateway: string) => ({ gateway: { gateway, metrics: traefik.metrics } })

  /** The findings of one state, each with its fix. */
  async function found(
    state: Diagnosis["state"],
    file = fileWith(),
    more: Partial<KubernetesChoice> = {},
  ): Promise<readonly string[]> {
    const read = readPolicy(file, { file: "immunity.yaml" })
    if ("problems" in read) return expect.fail(JSON.stringify(read.problems))
    const choice = {
      kind: "kubernetes",
      socket: "none",
      registry,
      kubeconfig,
      namespace,
      podFields: true,
      ...more,
    } as const
    const findings = await kubernetesFindings(choice, [read.policy])
    return findings.filter((finding) => finding.state === state).map(({ says, next }) => `${says} -> ${next}`)
  }
  const matching = (...patterns: readonly RegExp[]) =>
    patterns.map((pattern) => expect.stringMatching(pattern))

  beforeEach(async () => {
    namespace = `doctor-${++count}`
    kubeconfig = (await cluster.namespace(namespace, "registry.example.com")).kubeconfig
  })

  it("names a missing metrics API, and an autoscaler that the cluster refuses", async () => {
    const autoscale = { max: 5, cpu: "70%", behavior: { scaleUp: { selectPolicy: "Fastest" } } }
    expect(await found("problem", fileWith({}, { autoscale }))).toEqual(
      matching(
        /refuses the HorizontalPodAutoscaler.*Fastest.* -> correct autoscale/,
        /does not serve metrics.k8s.io.* -> install metrics-server/,
      ),
    )
  })

  it("finds no problem with exactly the shipped Roles, exits with 0 and changes nothing", async () => {
    allowGateway()
    kubectl("create secret generic database --from-literal password=open")
    kubectl("create configmap texts")
    kubectl("create quota roomy --hard pods=10")
    apply("v1", "PersistentVolumeClaim", "files", {
      spec: { accessModes: ["ReadWriteMany"], resources: { requests: { storage: "1Gi" } } },
    })
    await cpuMetrics(cluster, [], {})
    const text = fileWith({ pod: referring }, { autoscale: { max: 5, cpu: "70%" } }, { router: "gateway" })
    await expect.poll(() => found("problem", text, { ...asAdmin, ...through(traefik.name) })).toEqual([])
    expect(await found("unknown", text, { ...asAdmin, ...through(traefik.name) })).toEqual([])
    const file = join(cluster.dir, "immunity.yaml")
    writeFileSync(file, text)
    const objects = () =>
      kubectl(
        "get pods,replicasets,horizontalpodautoscalers,secrets,services,httproutes,leases,resourcequotas --output json",
      )
    const before = objects()
    const [unused] = await freePorts(1)

    const { stdout } = await promisify(execFile)(process.execPath, [
      ...[
        "src/main.ts",
        "doctor",
        "--json",
        "--dir",
        join(cluster.dir, "absent"),
        "--file",
        file,
        "--server",
        `http://127.0.0.1:${unused}`,
      ],
      ...[
        "--compute",
        "kubernetes",
        "--kubeconfig",
        kubeconfig,
        "--registry",
        registry.repository,
        "--pod-fields",
      ],
      ...["--gateway", traefik.name, "--gateway-metrics", traefik.metrics],
    ])

    expect(
      (JSON.parse(stdout) as readonly Diagnosis[]).map(({ state, says }) => `${state}: ${says}`),
    ).toEqual(
      expect.arrayContaining([
        "well: this account has every permission that the agent uses",
        "well: the cluster admits the pods of shop in production",
        "well: the pull secret registry exists",
        "well: the cluster serves metrics.k8s.io",
        "unknown: the Secret database exists, but this account may not read its keys",
        "unknown: cannot check the Gateway default/web with the permissions of this account",
      ]),
    )
    expect(objects()).toBe(before)
    const requests = readFileSync(cluster.auditLog, "utf8")
      .split("\n")
      .filter((line) => line.includes(`"username":"system:serviceaccount:${namespace}:immunity"`))
      .map((line) => JSON.parse(line) as { readonly verb: string; readonly requestURI: string })
    const writes = requests.filter(({ verb }) => verb !== "get" && verb !== "list")
    expect(writes.length).toBeGreaterThan(30)
    expect(
      writes.filter(({ requestURI }) => !/selfsubjectaccessreviews$|\?dryRun=All$/.test(requestURI)),
    ).toEqual([])
  })

  it("names an unreadable kubeconfig, an unreachable server, rejected credentials and a missing namespace", async () => {
    const edited = (from: RegExp, to: string) => {
      const file = join(cluster.dir, "edited")
      writeFileSync(file, readFileSync(kubeconfig, "utf8").replace(from, to))
      return { kubeconfig: file }
    }
    const problems = (more: Partial<KubernetesChoice>) => found("problem", fileWith(), more)
    expect(await problems({ kubeconfig: join(cluster.dir, "absent") })).toEqual(matching(/cannot be read/))
    expect(await problems(edited(/1:\d+/, `1:${await freePorts(1)}`))).toEqual(matching(/cannot reach/))
    expect(await problems(edited(/"token":"[^"]+/, '"token":"expired'))).toEqual(
      matching(/rejects the credentials/),
    )
    expect(await problems({ ...asAdmin, namespace: "absent" })).toEqual(
      matching(/namespace absent does not exist/),
    )
  })

  it("names missing permissions, and reports nothing else as a problem to an account without any", async () => {
    kubectl("delete rolebinding immunity")
    kubectl(`delete clusterrolebinding immunity-nodes-${namespace}`)
    const file = fileWith({ pod: referring }, {}, { router: "gateway" })
    await expect
      .poll(() => found("problem", file, through(traefik.name)))
      .toEqual(
        matching(
          /may not list pods, .*get pods\/log, .* -> apply .*namespace.yaml/,
          /may not get httproutes.* -> apply .*gateway.yaml/,
        ),
      )
    await expect.poll(() => found("note")).toEqual(matching(/single pods/, /autoscaler/, /list nodes/))
    expect(await found("unknown", file)).toEqual(
      expect.arrayContaining(matching(/the pods of shop/, /Secret database/, /Deployments/)),
    )
  })

  it("names the pods that Pod Security or the agent would refuse", async () => {
    const sidecar = (more: object) => fileWith({ pod: { containers: [{ name: "proxy", ...more }] } })
    expect(await found("problem", sidecar({}))).toEqual(
      matching(/violates PodSecurity.*"proxy".* -> correct run.pod/),
    )
    const allowed = sidecar({ securityContext: restrictedContext })
    expect(await found("problem", allowed)).toEqual([])
    expect(await found("problem", allowed, { podFields: false })).toEqual(matching(/--pod-fields/))
    expect(await found("problem", fileWith({ data: "uploads" }))).toEqual(matching(/run.data: uploads/))
    expect(await found("problem", fileWith({}, {}, { build: { dockerfile: "Dockerfile" } }))).toEqual(
      matching(/build.dockerfile/),
    )
  })

  it("names a quota that is too small for one pod or for all of them", async () => {
    kubectl("create quota small --hard requests.cpu=1200m,pods=3")
    await until(
      "the quota's status",
      () => kubectl("get quota small --output jsonpath={.status.used}") || undefined,
    )
    expect(await found("problem", fileWith(), asAdmin)).toEqual(
      matching(/needs 1.5 of requests.cpu, but the ResourceQuota small allows 1200m/),
    )
    expect(await found("problem", fileWith({ cpus: 0.4 }), asAdmin)).toEqual([])
    await expect
      .poll(() => found("problem", fileWith({ cpus: 2 })))
      .toEqual(matching(/exceeded quota: small.* -> change run.cpus/))
  })

  it("names each missing object that the pods refer to", async () => {
    kubectl("delete secret registry")
    const file = fileWith({ pod: referring })
    expect(await found("problem", file)).toEqual(
      matching(/Secret database does not exist/, /pull secret registry does not exist/),
    )
    kubectl("create secret generic database --from-literal user=shop")
    expect(
      await found("problem", fileWith({ pod: { ...referring, serviceAccountName: "reader" } }), asAdmin),
    ).toEqual(
      matching(
        /refuses the pods.*reader/,
        /ServiceAccount reader does not/,
        /ConfigMap texts does not/,
        /Claim files does not/,
        /Secret database has no key password/,
      ),
    )
  })

  it("names the Deployments and Services that select the pods, and a lease without pods", async () => {
    allowGateway()
    const deploy = (name: string, labels: object) =>
      apply("apps/v1", "Deployment", name, {
        spec: {
          replicas: 0,
          selector: { matchLabels: labels },
          template: { metadata: { labels }, spec: { containers: [{ name, image: "none" }] } },
        },
      })
    const labels = { "app.kubernetes.io/name": "shop" }
    deploy("old", labels)
    apply("v1", "Service", "old", { spec: { selector: labels, ports: [{ port: 80 }] } })
    await until("its ReplicaSet", () => kubectl("get replicasets --output name") || undefined)
    expect(await found("note")).toEqual([])
    expect(await found("note", fileWith({ pod: { labels } }))).toEqual(
      matching(/Deployment old selects pods of shop/, /Service old selects pods of shop/),
    )
    deploy("greedy", { "immunity.app": "shop" })
    await expect.poll(() => found("problem")).toEqual(matching(/Deployment greedy selects the ReplicaSets/))
    apply("coordination.k8s.io/v1", "Lease", "immunity", { spec: { holderIdentity: "gone" } })
    expect(await found("note")).toEqual(matching(/agent gone holds the namespace.* -> .*delete lease/))
  })

  it("names a Gateway that would not accept the route, and the target type for AWS", async () => {
    const only = (matchLabels: object) => ({ namespaces: { from: "Selector", selector: { matchLabels } } })
    const listeners = [
      { name: "tcp", protocol: "TCP" },
      { name: "closed", protocol: "HTTP", allowedRoutes: only({ team: "other" }) },
      { name: "other", protocol: "HTTPS", hostname: "*.example.org" },
      {
        name: "open",
        protocol: "HTTP",
        hostname: "*.example.com",
        allowedRoutes: only({ "kubernetes.io/metadata.name": namespace }),
      },
    ]
    apply(gatewayApi, "Gateway", "web", { spec: { gatewayClassName: "alb", listeners } })
    const problems = (gateway: string) =>
      found("problem", routed, { ...asAdmin, ...through(`${namespace}/${gateway}`) })
    expect(await problems("web")).toEqual(matching(/GatewayClass alb does not exist/))
    apply(gatewayApi, "GatewayClass", "alb", { spec: { controllerName: "gateway.k8s.aws/alb" } })
    expect(await problems("web")).toEqual([])
    expect(await problems("absent")).toEqual(matching(/Gateway .*absent does not exist/))
    expect(await problems("web/tcp")).toEqual(matching(/no listener tcp for HTTPRoutes/))
    expect(await problems("web/closed")).toEqual(matching(/accepts no routes.* -> .*allowedRoutes/))
    expect(await problems("web/other")).toEqual(matching(/no listener for shop.example.com/))
    expect(await found("note", routed, { ...asAdmin, ...through(`${namespace}/web`) })).toEqual(
      matching(/targetType: ip/),
    )
    expect(await found("problem", routed)).toEqual(matching(/has no Gateway -> .*--gateway/))
    kubectl("create role reader --verb get --resource gateways")
    kubectl(`create rolebinding reader --role reader --serviceaccount ${namespace}:immunity`)
    await expect
      .poll(() => found("unknown", routed, through(`${namespace}/web/closed`)))
      .toContainEqual(expect.stringContaining("whether the Gateway"))
  })
})
