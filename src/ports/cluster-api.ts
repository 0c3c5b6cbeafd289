import type { IncomingMessage } from "node:http"

/** An error response from the API server. */
export class ClusterRefused extends Error {
  readonly status: number

  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

export type ClusterRequest = {
  /** `APPLY` creates an object, or sets the given fields of an existing one. */
  readonly method: "GET" | "POST" | "PATCH" | "APPLY" | "DELETE"
  /**
   * Below the namespace, such as `pods/papi-prod-r7-1`; groups as in `apis/coordination.k8s.io/v1 leases`. A path
   * that starts with a slash is used as it is.
   */
  readonly path: string
  readonly query?: Readonly<Record<string, string>>
  readonly body?: unknown
  readonly signal: AbortSignal
}

/** A namespace of a cluster, over its API server. */
export type ClusterApi = {
  readonly namespace: string
  /** Rejects with `ClusterRefused`, in the server's own words, when the server refuses. */
  call(request: ClusterRequest): Promise<unknown>
  /** Streams the response, for logs. */
  open(request: ClusterRequest): Promise<IncomingMessage>
  /** Resolves when the server or the signal ends the watch. An error thrown by `onEvent` ends it too. */
  watch(
    request: Pick<ClusterRequest, "path" | "query" | "signal">,
    onEvent: (type: string, object: unknown) => void,
  ): Promise<void>
}

/** The label with the key of the agent that created an object. */
export const agentLabel = "immunity.agent"
