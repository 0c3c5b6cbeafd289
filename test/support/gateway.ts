import { type ChildProcess, execFileSync, spawn } from "node:child_process"
import { closeSync, existsSync, openSync } from "node:fs"
import { join } from "node:path"
import { until } from "../../src/testing/wait.ts"
import { freePorts } from "../../src/tools/demo/free-ports.ts"
import { fetchedPrograms } from "./fetched.ts"
import { programs, type RealCluster } from "./kubernetes.ts"

const group = "gateway.networking.k8s.io"

const program = join(fetchedPrograms("traefik", "IMMUNITY_TRAEFIK"), "traefik")

/** The kinds of Gateway API that Traefik watches. */
const kinds = [
  { kind: "GatewayClass", plural: "gatewayclasses", scope: "Cluster", version: "v1" },
  { kind: "Gateway", plural: "gateways", scope: "Namespaced", version: "v1" },
  { kind: "HTTPRoute", plural: "httproutes", scope: "Namespaced", version: "v1" },
  { kind: "GRPCRoute", plural: "grpcroutes", scope: "Namespaced", version: "v1" },
  { kind: "TLSRoute", plural: "tlsroutes", scope: "Namespaced", version: "v1" },
  { kind: "ReferenceGrant", plural: "referencegrants", scope: "Namespaced", version: "v1beta1" },
  { kind: "BackendTLSPolicy", plural: "backendtlspolicies", scope: "Namespaced", version: "v1" },
] as const

const anything = { type: "object", "x-kubernetes-preserve-unknown-fields": true }

const reference = (kind: string, kindGroup: string) => ({
  ...anything,
  required: ["name"],
  properties: {
    group: { type: "string", default: kindGroup },
    kind: { type: "string", default: kind },
    // The definition allows a million, but the AWS Load Balancer Controller rejects a route with more than this.
    weight: { type: "integer", minimum: 0, maximum: 999, default: 1 },
  },
})
const list = (max: number, items: object, more: object = {}) => ({
  type: "array",
  maxItems: max,
  items,
  ...more,
})

/** The limits and defaults of the official definition for the fields that Immunity writes. */
const httpRoute = {
  ...anything,
  properties: {
    parentRefs: list(32, reference("Gateway", group)),
    hostnames: list(16, { type: "string", minLength: 1, maxLength: 253 }),
    rules: list(16, {
      ...anything,
      properties: {
        matches: list(64, anything, { default: [{ path: { type: "PathPrefix", value: "/" } }] }),
        backendRefs: list(16, reference("Service", "")),
      },
    }),
  },
}

const definitionOf = ({ kind, plural, scope, version }: (typeof kinds)[number]) => ({
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: {
    name: `${plural}.${group}`,
    annotations: { "api-approved.kubernetes.io": "https://github.com/kubernetes-sigs/gateway-api" },
  },
  spec: {
    group,
    scope,
    names: { kind, plural, singular: kind.toLowerCase(), listKind: `${kind}List` },
    versions: [
      {
        name: version,
        served: true,
        storage: true,
        subresources: { status: {} },
        schema: {
          openAPIV3Schema: {
            type: "object",
            properties: { spec: kind === "HTTPRoute" ? httpRoute : anything, status: anything },
          },
        },
      },
    ],
  },
})

export type RealGateway = NonNullable<Awaited<ReturnType<typeof realGateway>>>

/**
 * Traefik as the Gateway `web` of a cluster, in the namespace `default`; undefined, with a message, where it is
 * not installed.
 */
export async function realGateway(cluster: RealCluster) {
  if (!existsSync(program)) {
    process.stderr.write(`SKIPPED, there is no ${program} (scripts/setup.sh kubernetes fetches it)\n`)
    return undefined
  }
  // The official definitions are not part of this project: config/crd/standard of kubernetes-sigs/gateway-api.
  const official = process.env.IMMUNITY_GATEWAY_CRDS
  if (official)
    execFileSync(join(programs, "kubectl"), [
      "--kubeconfig",
      cluster.kubeconfig,
      "create",
      "--filename",
      official,
    ])
  else
    for (const kind of kinds)
      await cluster.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", definitionOf(kind))
  const [port = 0, metrics = 0] = await freePorts(2)
  const api = `/apis/${group}/v1`
  await until("the kinds of Gateway API", async () => {
    await cluster.create(`${api}/gatewayclasses`, {
      apiVersion: `${group}/v1`,
      kind: "GatewayClass",
      metadata: { name: "traefik" },
      spec: { controllerName: "traefik.io/gateway-controller" },
    })
    return true
  })
  const listener = { name: "web", protocol: "HTTP", port, allowedRoutes: { namespaces: { from: "All" } } }
  await cluster.create(`${api}/namespaces/default/gateways`, {
    apiVersion: `${group}/v1`,
    kind: "Gateway",
    metadata: { name: "web" },
    spec: { gatewayClassName: "traefik", listeners: [listener] },
  })
  const start = (): ChildProcess => {
    const log = openSync(join(cluster.dir, "traefik.log"), "a", 0o600)
    const child = spawn(
      program,
      [
        ...[
          `--entrypoints.web.address=127.0.0.1:${port}`,
          `--entrypoints.traefik.address=127.0.0.1:${metrics}`,
        ],
        ...[
          "--providers.kubernetesgateway=true",
          `--metrics.prometheus=true`,
          "--ping=true",
          "--metrics.prometheus.addrouterslabels=true",
        ],
        `--metrics.prometheus.buckets=${buckets.join()}`,
        ...["--global.checknewversion=false", "--global.sendanonymoususage=false"],
      ],
      { env: { ...process.env, KUBECONFIG: cluster.kubeconfig }, stdio: ["ignore", log, log] },
    )
    child.on("error", () => undefined)
    closeSync(log)
    return child
  }
  const running = start()
  const responds = () =>
    fetch(`http://127.0.0.1:${metrics}/ping`).then(
      ({ ok }) => ok || undefined,
      () => undefined,
    )
  await until("the gateway to answer", responds)
  return {
    /** `namespace/name` of the Gateway. */
    name: "default/web",
    port,
    metrics: `http://127.0.0.1:${metrics}/metrics`,
    close: (): void => void running.kill("SIGKILL"),
  }
}

/** Bounds of latencies in seconds, each a quarter above the last. */
const buckets = Array.from({ length: 42 }, (_, at) => Number((0.001 * 1.25 ** at).toPrecision(3)))
