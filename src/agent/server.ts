import { chmod, rm } from "node:fs/promises"
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http"
import { createServer as createSecureServer } from "node:https"
import { connect } from "node:net"
import { join } from "node:path"
import { Readable } from "node:stream"
import { pipeline } from "node:stream/promises"
import type { TLSSocket } from "node:tls"
import type { Digest } from "../core/model/ids.ts"
import { most } from "../core/model/most.ts"
import { errorText } from "../lib/error-text.ts"
import type { Agent } from "../ports/agent.ts"
import type { Fence } from "../ports/router.ts"
import { readBody } from "./read-body.ts"
import { type Credentials, controlName } from "./trust/authority.ts"
import { asGroup, asInstance, asJob, asRoutes, bodies, InvalidRequest, parse } from "./wire.ts"

/** A configuration of the largest size, in any script. */
const maxBody = 8 * most.configuration

const noGroups = "this server's compute provider does not manage groups of instances"

export const socketPath = (dir: string): string => join(dir, "agent.sock")

export type AgentServer = { readonly close: () => Promise<void> }

/** Serves an agent's verbs on a unix socket in its folder, which only the owner can open. */
export async function serveAgent(
  agent: Agent,
  dir: string,
  shutdown: () => Promise<void>,
): Promise<AgentServer> {
  const path = socketPath(dir)
  await rm(path, { force: true })
  const server = createServer((request, response) => answer(response, () => handle(agent, request, shutdown)))
  server.requestTimeout = 0
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject)
    server.listen(path, resolve)
  })
  await chmod(path, 0o600)
  return { close: () => close(server) }
}

export type RemoteAgentServer = AgentServer & { readonly renew: (credentials: Credentials) => void }

/**
 * Serves the same verbs over the network with TLS 1.3. Both sides show certificates of the same authority,
 * and the caller's must be the control plane's, not another server's.
 */
export async function serveRemotely(
  agent: Agent,
  credentials: Credentials,
  at: { readonly host: string; readonly port: number },
): Promise<RemoteAgentServer> {
  const nobodyEndsIt = async (): Promise<void> => undefined
  const server = createSecureServer(
    { ...credentials, minVersion: "TLSv1.3", requestCert: true, rejectUnauthorized: true },
    (request, response) =>
      answer(response, async () => {
        const caller = (request.socket as TLSSocket).getPeerX509Certificate()
        if (caller?.checkHost(controlName) === undefined)
          throw new InvalidRequest("this agent accepts requests only from its control plane")
        if (request.url === "/v1/shutdown")
          throw new InvalidRequest(
            "an agent cannot be stopped remotely; run immunity agent stop on its server",
          )
        return handle(agent, request, nobodyEndsIt)
      }),
  )
  server.requestTimeout = 0
  server.headersTimeout = 10_000
  server.maxConnections = 256
  // TLS itself responds a client without a valid certificate.
  server.on("tlsClientError", () => undefined)
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject)
    server.listen(at.port, at.host, resolve)
  })
  return {
    renew: (fresh) => server.setSecureContext({ ...fresh, minVersion: "TLSv1.3" }),
    close: () => close(server),
  }
}

function answer(response: ServerResponse, act: () => Promise<unknown>): void {
  act().then(
    (body) => reply(response, 200, body),
    (error: unknown) =>
      reply(response, error instanceof InvalidRequest ? 400 : 500, {
        error: errorText(error),
      }),
  )
}

const close = (server: Server): Promise<void> =>
  new Promise((resolve) => {
    server.close(() => resolve())
    server.closeAllConnections()
  })

async function handle(
  agent: Agent,
  request: IncomingMessage,
  shutdown: () => Promise<void>,
): Promise<unknown> {
  const url = new URL(request.url ?? "/", "http://agent")
  const signal = AbortSignal.timeout(180_000)
  switch (`${request.method} ${url.pathname}`) {
    case "POST /v1/observe":
      return agent.observe(parse(bodies.apps, await readBody(request, maxBody)).apps, signal)
    case "POST /v1/news": {
      const { since, within } = parse(bodies.news, await readBody(request, maxBody))
      return agent.news(since, signal, within)
    }
    case "POST /v1/counters":
      return agent.counters(parse(bodies.apps, await readBody(request, maxBody)).apps, signal)
    case "GET /v1/log": {
      const id = url.searchParams.get("id") ?? ""
      const of = url.searchParams.get("of") === "job" ? { job: id } : { instance: id }
      const chunk = await agent.log(
        of,
        Number(url.searchParams.get("from") ?? 0),
        Number(url.searchParams.get("limit") ?? 65_536),
        signal,
      )
      return { chunk: chunk ?? null }
    }
    case "POST /v1/access-log": {
      const { app, from } = parse(bodies.accessLog, await readBody(request, maxBody))
      return agent.accessLog?.(app, from, signal)
    }
    case "GET /v1/certificates":
      return agent.exportCertificates?.(signal) ?? {}
    case "PUT /v1/certificates":
      await agent.importCertificates?.(parse(bodies.certificates, await readBody(request, maxBody)), signal)
      return { kind: "done" }
    case "POST /v1/fence": {
      const { app, epoch } = parse(bodies.fence, await readBody(request, maxBody))
      return agent.fence(app, epoch, signal)
    }
    case "PUT /v1/source": {
      return agent.putSource(fenceIn(url), url.searchParams.get("commit") ?? "", request, signal)
    }
    case "GET /v1/has-artifact":
      return { has: (await agent.hasArtifact?.(digestIn(url), signal)) ?? false }
    case "GET /v1/artifact": {
      const tar = await agent.getArtifact?.(digestIn(url), signal, url.searchParams.has("lean"))
      if (!tar)
        throw new InvalidRequest(
          "this server does not transfer artifacts; use the same --compute on all servers",
        )
      return tar
    }
    case "PUT /v1/artifact": {
      const put = agent.putArtifact
      if (!put)
        throw new InvalidRequest(
          "this server does not accept artifacts from other servers; use the same --compute on all servers",
        )
      return put(fenceIn(url), digestIn(url), request, signal)
    }
    case "POST /v1/keep-artifacts": {
      const { fence, keep } = parse(bodies.keepArtifacts, await readBody(request, maxBody))
      if (!agent.keepArtifacts) throw new InvalidRequest("this server does not remove artifacts")
      return agent.keepArtifacts(fence, keep as readonly Digest[] | "nothing", signal)
    }
    case "POST /v1/run-job": {
      const { fence, job, url: address } = parse(bodies.runJob, await readBody(request, maxBody))
      return agent.runJob(fence, asJob(job), address, signal)
    }
    case "POST /v1/stop-task": {
      const { fence, job, reason } = parse(bodies.stopTask, await readBody(request, maxBody))
      return agent.stopTask(fence, job, reason, signal)
    }
    case "POST /v1/session": {
      const body = parse(bodies.session, await readBody(request, maxBody))
      return { response: await agent.session?.(body.job, body.request, signal) }
    }
    case "POST /v1/start-instance": {
      const { fence, instance } = parse(bodies.startInstance, await readBody(request, maxBody))
      return agent.startInstance(fence, asInstance(instance), signal)
    }
    case "POST /v1/stop-instance": {
      const { fence, instance, grace } = parse(bodies.stopInstance, await readBody(request, maxBody))
      return agent.stopInstance(fence, instance, grace, signal)
    }
    case "POST /v1/apply-group": {
      const { fence, group } = parse(bodies.applyGroup, await readBody(request, maxBody))
      if (!agent.applyGroup) throw new InvalidRequest(noGroups)
      return agent.applyGroup(fence, asGroup(group), signal)
    }
    case "POST /v1/remove-group": {
      const { fence, group, reason } = parse(bodies.removeGroup, await readBody(request, maxBody))
      if (!agent.removeGroup) throw new InvalidRequest(noGroups)
      return agent.removeGroup(fence, group, reason, signal)
    }
    case "POST /v1/release-instance": {
      const { fence, instance, drain } = parse(bodies.releaseInstance, await readBody(request, maxBody))
      return agent.releaseInstance(fence, instance, drain, signal)
    }
    case "POST /v1/set-routes": {
      const { fence, routes } = parse(bodies.setRoutes, await readBody(request, maxBody))
      return agent.setRoutes(fence, asRoutes(routes), signal)
    }
    case "POST /v1/shutdown":
      // The response is sent first, so that the caller does not wait for an ending process.
      setTimeout(() => void shutdown(), 10)
      return { kind: "done" }
    default:
      throw new InvalidRequest(`unknown endpoint ${request.method} ${url.pathname}`)
  }
}

/** The sender's fence, from the query where the body is not JSON. */
const fenceIn = ({ searchParams }: URL): Fence =>
  parse(bodies.ofFence, {
    app: searchParams.get("app"),
    epoch: Number(searchParams.get("epoch") ?? Number.NaN),
    generation: Number(searchParams.get("generation") ?? Number.NaN),
  })

const digestIn = (url: URL): Digest => parse(bodies.ofDigest, url.searchParams.get("digest")) as Digest

function reply(response: ServerResponse, status: number, body: unknown): void {
  if (response.headersSent || response.destroyed) {
    if (body instanceof Readable) body.destroy()
    return
  }
  if (body instanceof Readable) {
    response.writeHead(status, { "content-type": "application/x-tar" })
    pipeline(body, response).catch(() => response.destroy())
    return
  }
  response.writeHead(status, { "content-type": "application/json" })
  response.end(JSON.stringify(body))
}

/** Whether a process listens on a unix socket. */
export const answers = (path: string): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(path)
    socket.once("connect", () => {
      socket.destroy()
      resolve(true)
    })
    // A full backlog means that the process is running but busy.
    socket.once("error", (error: NodeJS.ErrnoException) => resolve(error.code === "EAGAIN"))
  })
