import type { AnalysisSettings } from "../../core/state/external.ts"

/** A histogram of request durations, and the names of its labels. */
export type Preset = {
  readonly histogram: string
  readonly msPerUnit: number
  readonly status: string
  readonly method?: string
  readonly route?: string
  /** Matchers that apply unless the selector uses the same label. */
  readonly defaults?: Readonly<Record<string, string>>
}

export const presets: Readonly<Record<AnalysisSettings["preset"], Preset>> = {
  otel: {
    histogram: "http_server_request_duration_seconds",
    msPerUnit: 1_000,
    status: "http_response_status_code",
    method: "http_request_method",
    route: "http_route",
  },
  // The proxies at both ends report each request.
  istio: {
    histogram: "istio_request_duration_milliseconds",
    msPerUnit: 1,
    status: "response_code",
    route: "request_operation",
    defaults: { reporter: "destination" },
  },
  "ingress-nginx": {
    histogram: "nginx_ingress_controller_request_duration_seconds",
    msPerUnit: 1_000,
    status: "status",
    method: "method",
    route: "path",
  },
  traefik: {
    histogram: "traefik_service_request_duration_seconds",
    msPerUnit: 1_000,
    status: "code",
    method: "method",
  },
}
