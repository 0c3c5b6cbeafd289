import { type IncomingMessage, Agent as PlainConnections, request as plainRequest } from "node:http"
import { type RequestOptions, Agent as SecureConnections, request as secureRequest } from "node:https"
import { text as textOf } from "node:stream/consumers"
import { errorText } from "../../../lib/error-text.ts"
import { type ClusterApi, ClusterRefused, type ClusterRequest } from "../../../ports/cluster-api.ts"
import type { ClusterAccess } from "./access.ts"

/** How a request with a body is written. */
const sentAs = {
  GET: "application/json",
  POST: "application/json",
  DELETE: "application/json",
  PATCH: "application/merge-patch+json",
  APPLY: "application/apply-patch+yaml",
}

/** Load balancers drop quiet connections without notice, so streams send TCP keep-alives after this time. */
const quietStreamMs = 30_000

export function clusterApi(access: ClusterAccess): ClusterApi {
  const url = new URL(access.server)
  const [Connections, request] =
    url.protocol === "https:" ? [SecureConnections, secureRequest] : [PlainConnections, plainRequest]
  const short = new Connections({ keepAlive: true, maxSockets: 64 })
  // Each running pod has a stream with its output for as long as it runs, so a limit would block all
  // commands.
  const streams = new Connections()
  let authenticating: Promise<RequestOptions> | undefined

  /** Concurrent requests share one run of a credential plugin. */
  const credentials = (): Promise<RequestOptions> => {
    const options: RequestOptions = {}
    authenticating ??= access
      .config()
      .applyToHTTPSOptions(options)
      .then(() => options)
      .finally(() => {
        authenticating = undefined
      })
    return authenticating
  }

  const send = async (
    { method, path, query, body, signal }: ClusterRequest,
    connections: PlainConnections,
  ): Promise<IncomingMessage> => {
    const secure = await credentials()
    const text = body === undefined ? undefined : JSON.stringify(body)
    const outgoing = method === "APPLY" ? { ...query, fieldManager: "immunity", force: "true" } : query
    const search = outgoing ? `?${new URLSearchParams(outgoing)}` : ""
    const options = {
      ...secure,
      method: method === "APPLY" ? "PATCH" : method,
      signal,
      agent: access.config().getCurrentCluster()?.proxyUrl ? secure.agent : connections,
      headers: {
        ...secure.headers,
        accept: "application/json",
        ...(text === undefined
          ? {}
          : { "content-type": sentAs[method], "content-length": Buffer.byteLength(text) }),
      },
    }
    return new Promise((resolve, reject) => {
      request(`${access.server}${pathIn(access.namespace, path)}${search}`, options, (response) => {
        const status = response.statusCode ?? 0
        if (status < 400) return resolve(response)
        textOf(response).then((output) => reject(new ClusterRefused(status, messageIn(output))), reject)
      })
        .on("error", (error) => reject(signal.aborted ? signal.reason : unreachable(error)))
        .end(text)
    })
  }

  const unreachable = (error: unknown): Error =>
    new Error(
      `cannot reach the Kubernetes API server ${access.server}: ${(error as NodeJS.ErrnoException).code ?? errorText(error)}`,
    )

  /** Tokens expire, so rejected credentials are read again once. */
  const withFreshCredentials = async <T>(act: () => Promise<T>): Promise<T> => {
    for (let isRetry = false; ; isRetry = true)
      try {
        return await act()
      } catch (error) {
        if (!(error instanceof ClusterRefused) || error.status !== 401) throw error
        if (isRetry)
          throw new ClusterRefused(
            401,
            `the Kubernetes API server ${access.server} rejects the credentials, which may have expired; update the kubeconfig, and Immunity reads it again`,
          )
        access.reload()
      }
  }

  const watch: ClusterApi["watch"] = async ({ path, query = {}, signal }, onEvent) => {
    const { Watch } = await import("@kubernetes/client-node/dist/watch.js")
    const ended = Promise.withResolvers<unknown>()
    const stream = await new Watch(access.config()).watch(
      pathIn(access.namespace, path),
      query,
      (type, object: unknown) => {
        try {
          onEvent(type, object)
        } catch (error) {
          ended.resolve(error)
        }
      },
      ended.resolve,
    )
    const stop = (): void => ended.resolve(undefined)
    signal.addEventListener("abort", stop)
    const error = signal.aborted ? undefined : await ended.promise
    signal.removeEventListener("abort", stop)
    stream.abort()
    if (!error) return
    if (error instanceof ClusterRefused) throw error
    const { statusCode } = error as { readonly statusCode?: number }
    throw statusCode === undefined ? unreachable(error) : new ClusterRefused(statusCode, errorText(error))
  }

  return {
    namespace: access.namespace,
    async open(request) {
      const response = await withFreshCredentials(() => send(request, streams))
      response.socket.setKeepAlive(true, quietStreamMs)
      return response
    },
    call: async (request) => JSON.parse(await textOf(await withFreshCredentials(() => send(request, short)))),
    watch: (request, onEvent) => withFreshCredentials(() => watch(request, onEvent)),
  }
}

function pathIn(namespace: string, path: string): string {
  if (path.startsWith("/")) return path
  const [group, rest] = path.includes(" ") ? path.split(" ") : ["api/v1", path]
  return `/${group}/namespaces/${namespace}/${rest}`
}

function messageIn(text: string): string {
  try {
    return (JSON.parse(text) as { readonly message?: string }).message ?? text
  } catch {
    return text.trim()
  }
}
