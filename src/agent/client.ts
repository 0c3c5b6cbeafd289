import { type ClientRequest, request as plainRequest, type RequestOptions } from "node:http"
import { Agent as SecureConnections, request as secureRequest } from "node:https"
import type { Readable } from "node:stream"
import type { SessionResponse } from "../core/model/session.ts"
import type { Agent, AgentChanges, AgentResult, LogChunk, Observed, Pruned } from "../ports/agent.ts"
import { AgentUnreachable } from "../ports/agent.ts"
import type { RouterCounters } from "../ports/counters.ts"
import type { Applied, Fence, Released } from "../ports/router.ts"
import { type Credentials, serverHost } from "./trust/authority.ts"

/** Opens requests to an agent and describes its address for error messages. */
type Transport = { readonly begin: (options: RequestOptions) => ClientRequest; readonly where: string }

/** A client for the agent on this machine. A rejected promise means that the outcome is unknown. */
export const connectAgent = (options: { readonly server: string; readonly socketPath: string }): Agent =>
  agentOver(options.server, overSocket(options.socketPath))

/**
 * A client for an agent on another machine: both sides show certificates, and the agent's must carry its
 * server's name.
 */
export const connectRemoteAgent = (options: {
  readonly server: string
  /** `host:port`. */
  readonly address: string
  /** The current credentials; a new object after each renewal. */
  readonly credentials: () => Credentials
}): Agent => ({ ...agentOver(options.server, overTls(options), overTls(options)), instancesOnly: true })

const overSocket = (socketPath: string): Transport => ({
  // Older releases of Node 24 throw for a connection that the agent closes while it waits to be used again.
  begin: (options) => plainRequest({ ...options, socketPath, agent: false }),
  where: socketPath,
})

function overTls({
  server,
  address,
  credentials,
}: {
  readonly server: string
  readonly address: string
  readonly credentials: () => Credentials
}): Transport {
  const at = address.lastIndexOf(":")
  const host = address.slice(0, at).replace(/^\[|\]$/g, "")
  const port = Number(address.slice(at + 1))
  let shown: Credentials | undefined
  let connections: SecureConnections | undefined
  return {
    begin(options) {
      const now = credentials()
      if (now !== shown) {
        connections?.destroy()
        connections = new SecureConnections({
          ...now,
          minVersion: "TLSv1.3",
          servername: serverHost(server),
          keepAlive: true,
          maxSockets: 32,
        })
        shown = now
      }
      return secureRequest({ ...options, host, port, agent: connections })
    },
    where: address,
  }
}

/** `sessions`: separate connections, so that the long polls of consoles never delay a rollback. */
function agentOver(server: string, transport: Transport, sessions: Transport = transport): Agent {
  const call = <T>(method: string, path: string, body: unknown, signal: AbortSignal): Promise<T> =>
    send<T>(transport, method, path, body === undefined ? undefined : JSON.stringify(body), signal)
  return {
    server,
    fence: (app, epoch, signal) => call<AgentResult>("POST", "/v1/fence", { app, epoch }, signal),
    observe: (apps, signal) => call<Observed>("POST", "/v1/observe", { apps }, signal),
    news: (since, signal, within) => call<AgentChanges>("POST", "/v1/news", { since, within }, signal),
    async hasArtifact(digest, signal) {
      const path = `/v1/has-artifact?digest=${digest}`
      return (await call<{ readonly has: boolean }>("GET", path, undefined, signal)).has
    },
    getArtifact: (digest, signal, lean) =>
      receive(transport, `/v1/artifact?digest=${digest}${lean ? "&lean" : ""}`, signal),
    putArtifact: (fence, digest, tar, signal) =>
      send<AgentResult>(transport, "PUT", `/v1/artifact?${queryOf(fence, { digest })}`, tar, signal),
    keepArtifacts: (fence, keep, signal) =>
      call<Pruned>("POST", "/v1/keep-artifacts", { fence, keep }, signal),
    putSource: (fence, commit, tar, signal) => {
      const query = queryOf(fence, { commit })
      return send<AgentResult>(transport, "PUT", `/v1/source?${query}`, tar, signal)
    },
    runJob: (fence, job, url, signal) =>
      call<AgentResult>("POST", "/v1/run-job", { fence, job, url }, signal),
    stopTask: (fence, job, reason, signal) =>
      call<AgentResult>("POST", "/v1/stop-task", { fence, job, reason }, signal),
    async session(job, request, signal) {
      const body = JSON.stringify({ job, request })
      return (
        await send<{ readonly response?: SessionResponse }>(sessions, "POST", "/v1/session", body, signal)
      ).response
    },
    startInstance: (fence, instance, signal) =>
      call<AgentResult>("POST", "/v1/start-instance", { fence, instance }, signal),
    stopInstance: (fence, instance, grace, signal) =>
      call<AgentResult>("POST", "/v1/stop-instance", { fence, instance, grace }, signal),
    applyGroup: (fence, group, signal) =>
      call<AgentResult>("POST", "/v1/apply-group", { fence, group }, signal),
    removeGroup: (fence, group, reason, signal) =>
      call<AgentResult>("POST", "/v1/remove-group", { fence, group, reason }, signal),
    setRoutes: (fence, routes, signal) => call<Applied>("POST", "/v1/set-routes", { fence, routes }, signal),
    releaseInstance: (fence, instance, drain, signal) =>
      call<Released | { readonly kind: "refused"; readonly because: string }>(
        "POST",
        "/v1/release-instance",
        { fence, instance, drain },
        signal,
      ),
    counters: (apps, signal) => call<RouterCounters>("POST", "/v1/counters", { apps }, signal),
    accessLog: (app, from, signal) => call("POST", "/v1/access-log", { app, from }, signal),
    exportCertificates: (signal) => call("GET", "/v1/certificates", undefined, signal),
    importCertificates: (bundle, signal) => call("PUT", "/v1/certificates", bundle, signal),
    async log(of, from, limit, signal) {
      const [kind, id] = "job" in of ? ["job", of.job] : ["instance", of.instance]
      const query = new URLSearchParams({
        of: kind ?? "",
        id: id ?? "",
        from: String(from),
        limit: String(limit),
      })
      const { chunk } = await call<{ readonly chunk: LogChunk | null }>(
        "GET",
        `/v1/log?${query}`,
        undefined,
        signal,
      )
      return chunk ?? undefined
    },
  }
}

/** Stops the agent behind a socket with all its instances and routers, for demos and tests. */
export const shutdownAgent = (socketPath: string, signal: AbortSignal): Promise<unknown> =>
  send(overSocket(socketPath), "POST", "/v1/shutdown", "{}", signal)

const queryOf = (
  { app, epoch, generation }: Fence,
  more: Readonly<Record<string, string>>,
): URLSearchParams =>
  new URLSearchParams({ app, epoch: String(epoch), generation: String(generation), ...more })

/** The body of a response as a stream. */
function receive(transport: Transport, path: string, signal: AbortSignal): Promise<Readable> {
  return new Promise((resolve, reject) => {
    const outgoing = transport.begin({ method: "GET", path, signal })
    outgoing.on("error", reject)
    outgoing.on("response", (response) => {
      if (response.statusCode === 200) return resolve(response)
      response.resume()
      reject(new Error(`the agent at ${transport.where} returned HTTP ${response.statusCode}`))
    })
    outgoing.end()
  })
}

const asError = (reason: unknown): Error =>
  reason instanceof Error ? reason : new Error(`the request was cancelled: ${String(reason)}`)

function send<T>(
  transport: Transport,
  method: string,
  path: string,
  body: string | Readable | undefined,
  signal: AbortSignal,
): Promise<T> {
  return new Promise((resolve, reject) => {
    // Given to the request as an option, the signal would make Node watch the request as a stream, too.
    const outgoing = transport.begin({ method, path, headers: { "content-type": "application/json" } })
    const end = (): void => void outgoing.destroy(asError(signal.reason))
    signal.addEventListener("abort", end)
    outgoing.on("close", () => signal.removeEventListener("abort", end))
    if (signal.aborted) end()
    outgoing.on("response", (response) => {
      const chunks: Buffer[] = []
      response.on("data", (chunk: Buffer) => chunks.push(chunk))
      response.on("error", reject)
      response.on("end", () => {
        const text = Buffer.concat(chunks).toString("utf8")
        try {
          const value = JSON.parse(text) as T & { readonly error?: string }
          if (response.statusCode === 200) resolve(value)
          else reject(new Error(`the agent refused: ${value.error ?? text}`))
        } catch {
          reject(new Error(`the agent returned HTTP ${response.statusCode} with invalid JSON`))
        }
      })
    })
    outgoing.on("error", (error: NodeJS.ErrnoException) =>
      reject(
        error.code === "ENOENT" || error.code === "ECONNREFUSED"
          ? new AgentUnreachable(`cannot reach the agent at ${transport.where}`)
          : error,
      ),
    )
    if (body === undefined || typeof body === "string") outgoing.end(body)
    else {
      body.on("error", (error) => outgoing.destroy(error))
      body.pipe(outgoing)
    }
  })
}
