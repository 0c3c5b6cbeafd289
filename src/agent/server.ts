import type { IncomingMessage } from "node:http"
import { createServer } from "node:https"
import { join } from "node:path"
import type { TLSSocket } from "node:tls"
import { maxima } from "../core/model/maxima.ts"
import type { Agent } from "../ports/agent.ts"
import { bindAgent } from "../protocol/agent-rpc.ts"
import { RpcError } from "../protocol/errors.ts"
import { localMethods } from "../protocol/legacy/agent-methods.ts"
import { bind, closerOf, type RpcServer, requestListener, serveOnSocket } from "../protocol/rpc.ts"
import { type Credentials, controlPlaneName } from "./trust/authority.ts"

/** A configuration of the largest size, in any script. */
const maxBodyBytes = 8 * maxima.configuration

export const socketPath = (dir: string): string => join(dir, "agent.sock")

export type AgentServer = RpcServer

/** Serves an agent's methods on a unix socket in its folder, which only the owner can open. */
export function serveAgent(agent: Agent, dir: string, shutdown: () => Promise<void>): Promise<AgentServer> {
  const local = bind(localMethods, {
    async shutdown() {
      // The response is sent first, so that the caller does not wait for an ending process.
      setTimeout(() => void shutdown(), 10)
      return { kind: "done" }
    },
  })
  return serveOnSocket(socketPath(dir), {
    peer: "agent",
    methods: [...bindAgent(agent), ...local],
    maxBodyBytes,
  })
}

export type RemoteAgentServer = AgentServer & { readonly renew: (credentials: Credentials) => void }

/**
 * Serves the same methods over the network with TLS 1.3. Both sides show certificates of the same authority,
 * and the caller's must be the control plane's, not another server's.
 */
export async function serveRemotely(
  agent: Agent,
  credentials: Credentials,
  at: { readonly host: string; readonly port: number },
): Promise<RemoteAgentServer> {
  const server = createServer(
    { ...credentials, minVersion: "TLSv1.3", requestCert: true, rejectUnauthorized: true },
    requestListener({ peer: "agent", methods: bindAgent(agent), maxBodyBytes, authorize }),
  )
  const close = closerOf(server)
  server.requestTimeout = 0
  server.headersTimeout = 10_000
  server.maxConnections = 256
  // TLS itself rejects a client without a valid certificate.
  server.on("tlsClientError", () => undefined)
  await new Promise<void>((resolve, reject) => server.once("error", reject).listen(at.port, at.host, resolve))
  return {
    renew: (fresh) => server.setSecureContext({ ...fresh, minVersion: "TLSv1.3" }),
    close,
  }
}

function authorize(request: IncomingMessage, endpoint: string): void {
  const caller = (request.socket as TLSSocket).getPeerX509Certificate()
  if (caller?.checkHost(controlPlaneName) === undefined)
    throw new RpcError("forbidden", "this agent accepts requests only from its control plane")
  if (endpoint === localMethods.shutdown.endpoint)
    throw new RpcError(
      "forbidden",
      "an agent cannot be stopped remotely; run immunity agent stop on its server",
    )
}
