import type { PresetName } from "../../../core/state/external.ts"

/** A histogram of request durations, and the names of its labels. */
export type RequestHistogram = {
  /** Without `_bucket`. */
  readonly name: string
  readonly msPerUnit: number
  /** The HTTP status; absent if the histogram counts only gRPC calls. */
  readonly status?: string
  /** The first of these labels that a series has overrides `status`. */
  readonly grpcStatus?: readonly string[]
  /** The label whose value `grpc` means that `status` is a gRPC code. */
  readonly protocol?: string
  readonly method?: string
  readonly route?: readonly string[]
}

/** One way in which a system writes its request metrics. */
export type Preset = {
  readonly name: PresetName
  /** For each protocol that is counted separately: the names under which it may appear, newest first. */
  readonly protocols: readonly (readonly RequestHistogram[])[]
  /** Matchers that apply unless the selector uses the same label. */
  readonly defaults?: Readonly<Record<string, string>>
  /** The labels that may name a version, the most specific first. */
  readonly versions: readonly string[]
  /** The labels that tell services and environments apart. */
  readonly scope: readonly string[]
  /** Resource attributes are on `target_info` instead of on the series. */
  readonly hasResources?: true
  /** Names keep their dots, which only Prometheus 3 can query. */
  readonly hasDots?: true
}

/** The semantic conventions of OpenTelemetry, stable and older ones, and those of gRPC's own plug-in. */
const otelHttp: readonly RequestHistogram[] = [
  {
    name: "http.server.request.duration",
    msPerUnit: 1_000,
    status: "http.response.status_code",
    method: "http.request.method",
    route: ["http.route"],
  },
  {
    name: "http.server.duration",
    msPerUnit: 1,
    status: "http.status_code",
    method: "http.method",
    route: ["http.route"],
  },
]
const otelGrpc: readonly RequestHistogram[] = [
  {
    name: "rpc.server.call.duration",
    msPerUnit: 1_000,
    grpcStatus: ["rpc.status_code", "rpc.response.status_code"],
    route: ["rpc.method"],
  },
  {
    name: "rpc.server.duration",
    msPerUnit: 1,
    grpcStatus: ["rpc.grpc.status_code"],
    route: ["rpc.service", "rpc.method"],
  },
  {
    name: "grpc.server.call.duration",
    msPerUnit: 1_000,
    grpcStatus: ["grpc.status"],
    route: ["grpc.method"],
  },
]

/** Most exporters append the unit to a name; Node's Prometheus exporter does not. */
function otel(spell: (name: string) => string): Preset {
  const spellings = ({ name, msPerUnit, status, grpcStatus, method, route }: RequestHistogram) =>
    [msPerUnit === 1 ? "_milliseconds" : "_seconds", ""].map(
      (unit): RequestHistogram => ({
        name: spell(name) + unit,
        msPerUnit,
        ...(status && { status: spell(status) }),
        ...(grpcStatus && { grpcStatus: grpcStatus.map(spell) }),
        ...(method && { method: spell(method) }),
        ...(route && { route: route.map(spell) }),
      }),
    )
  return {
    name: "otel",
    protocols: [otelHttp.flatMap(spellings), otelGrpc.flatMap(spellings)],
    versions: [
      spell("service.version"),
      "version",
      "app_kubernetes_io_version",
      "rollouts_pod_template_hash",
    ],
    scope: [
      ...["service.name", "service.namespace", "k8s.namespace.name"].map(spell),
      ...["deployment.environment.name", "deployment.environment"].map(spell),
      ...["job", "namespace", "cluster"],
    ],
    hasResources: true,
  }
}

export const underscored = (name: string): string => name.replaceAll(".", "_")

export const histograms = {
  istio: {
    name: "istio_request_duration_milliseconds",
    msPerUnit: 1,
    status: "response_code",
    grpcStatus: ["grpc_response_status"],
    route: ["request_operation"],
  },
  "ingress-nginx": {
    name: "nginx_ingress_controller_request_duration_seconds",
    msPerUnit: 1_000,
    status: "status",
    method: "method",
    route: ["path"],
  },
  traefik: {
    name: "traefik_service_request_duration_seconds",
    msPerUnit: 1_000,
    status: "code",
    protocol: "protocol",
    method: "method",
  },
  otel: {
    name: "http_server_request_duration_seconds",
    msPerUnit: 1_000,
    status: "http_response_status_code",
  },
} as const satisfies Readonly<Record<PresetName, RequestHistogram>>

/** In the order in which they are tried. */
export const presets: readonly Preset[] = [
  otel(underscored),
  { ...otel((name) => name), hasDots: true },
  {
    name: "istio",
    protocols: [[histograms.istio]],
    // The proxies at both ends report each request.
    defaults: { reporter: "destination" },
    versions: [
      "destination_canonical_revision",
      "destination_version",
      "destination_workload",
      "rollouts_pod_template_hash",
    ],
    scope: ["destination_workload_namespace", "destination_canonical_service", "destination_cluster"],
  },
  { name: "ingress-nginx", protocols: [[histograms["ingress-nginx"]]], versions: [], scope: [] },
  { name: "traefik", protocols: [[histograms.traefik]], versions: ["service"], scope: [] },
]

/** The labels that tell how a request ended. */
export const outcomeLabels = ({ status, grpcStatus = [], protocol }: RequestHistogram): readonly string[] =>
  [status, ...grpcStatus, protocol].filter((label) => label !== undefined)

export const endpointLabels = ({ method, route = [] }: RequestHistogram): readonly string[] =>
  method === undefined ? route : [method, ...route]
