import { createPublicKey, type KeyObject, X509Certificate } from "node:crypto"
import type { IncomingMessage } from "node:http"
import { createServer } from "node:https"
import { isIP } from "node:net"
import type { TLSSocket } from "node:tls"
import { Type } from "typebox"
import { errorText } from "../../lib/error-text.ts"
import type { Clock } from "../../ports/clock.ts"
import { RpcError } from "../../protocol/errors.ts"
import { closerOf, readJson } from "../../protocol/rpc.ts"
import { checked } from "../../protocol/typebox-reader.ts"
import { type Authority, type Credentials, controlPlaneName, serverHost } from "./authority.ts"
import type { Registry } from "./registry.ts"

const maxBodyBytes = 16 * 1024
/** How long after its expiry a certificate can still be renewed without a new invitation, in ms. */
const lateBy = 30 * 86_400_000

const Join = Type.Object({
  server: Type.String({ pattern: "^[a-z][a-z0-9-]{0,39}$" }),
  secret: Type.String({ pattern: "^[A-Za-z0-9_-]{43}$" }),
  key: Type.String({ maxLength: 2_000 }),
  address: Type.String({ maxLength: 100 }),
})

export type EnrollmentParts = {
  readonly authority: Authority
  readonly registry: Registry
  readonly clock: Pick<Clock, "now">
  /** The control plane's current credentials. */
  readonly credentials: () => Credentials
  /** Exchanges the registry's changes with other control planes, which may have issued the invitation. */
  readonly synchronize?: (() => Promise<void>) | undefined
  readonly log: { info(fields: object, message: string): void; warn(fields: object, message: string): void }
}

export type EnrollmentServer = {
  readonly port: number
  readonly renew: () => void
  readonly close: () => Promise<void>
}

/**
 * Lets servers join and renew their certificates; the only part of the control plane that listens beyond
 * loopback. A caller without a valid token or key learns only the authority's public certificate.
 */
export async function openEnrollmentServer(
  parts: EnrollmentParts,
  host: string,
  port: number,
): Promise<EnrollmentServer> {
  const server = createServer(
    { ...parts.credentials(), minVersion: "TLSv1.3", requestCert: true, rejectUnauthorized: false },
    (request, response) => {
      const from = request.socket.remoteAddress
      const send = (status: number, body: unknown) => {
        if (response.destroyed) return
        response.writeHead(status, { "content-type": "application/json", connection: "close" })
        response.end(JSON.stringify(body))
      }
      handle(parts, request).then(
        (body) => send(200, body),
        (error: unknown) => {
          const refused = error instanceof RpcError
          const because = errorText(error)
          parts.log.warn({ part: "servers", from }, because)
          send(refused ? 403 : 500, {
            error: refused ? because : "internal error; see the control plane's log",
          })
        },
      )
    },
  )
  const close = closerOf(server)
  server.requestTimeout = 10_000
  server.headersTimeout = 5_000
  server.maxConnections = 256
  server.on("tlsClientError", () => undefined)
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject)
    server.listen(port, host, resolve)
  })
  const at = server.address()
  return {
    port: typeof at === "object" && at ? at.port : port,
    renew: () => server.setSecureContext({ ...parts.credentials(), minVersion: "TLSv1.3" }),
    close,
  }
}

async function handle(parts: EnrollmentParts, request: IncomingMessage): Promise<unknown> {
  switch (`${request.method} ${request.url}`) {
    case "GET /authority":
      return { certificate: parts.authority.certificate }
    case "POST /join": {
      const body = await readJson(request, maxBodyBytes)
      await parts.synchronize?.()
      const joined = await join(parts, body)
      await parts.synchronize?.()
      return joined
    }
    case "POST /renew":
      return renew(parts, (request.socket as TLSSocket).getPeerX509Certificate())
    default:
      throw new RpcError("forbidden", "this port only handles server enrollment and certificate renewal")
  }
}

async function join({ authority, registry, clock, log }: EnrollmentParts, body: unknown): Promise<unknown> {
  const { server, secret, key, address } = checked(Join)(body, "")
  const publicKey = readKey(key)
  const [, host = "", port = ""] = /^\[?([0-9a-zA-Z.:-]+)\]?:(\d{1,5})$/.exec(address) ?? []
  const isHost = isIP(host) !== 0 || /^([a-z0-9-]+\.)+[a-z][a-z0-9-]*$/i.test(host)
  if (!isHost || Number(port) < 1 || Number(port) > 65_535)
    throw new RpcError("forbidden", `invalid agent address ${address}; use HOST:PORT, such as 10.0.0.11:7301`)
  if (!registry.redeem(server, secret))
    throw new RpcError(
      "forbidden",
      `the join token for ${server} is invalid, already used, replaced or expired; create a new one with: immunity servers invite ${server}`,
    )
  const { cert, expires } = await authority.issue(serverHost(server), publicKey, clock.now())
  registry.join(server, address, publicKey.export({ type: "spki", format: "pem" }).toString(), expires)
  log.info({ part: "servers", server, address }, "joined")
  return { cert, expires }
}

/**
 * The handshake proves that the caller holds the certificate's key; the registry decides whether that key is
 * still valid.
 */
async function renew(
  { authority, registry, clock, log }: EnrollmentParts,
  shown: X509Certificate | undefined,
): Promise<unknown> {
  const server =
    shown && /(?:^|\n)CN=([a-z][a-z0-9-]{0,39})\.server\.immunity\.internal$/.exec(shown.subject)?.[1]
  if (!shown || !server)
    throw new RpcError("forbidden", "only a server that has joined can renew its certificate")
  const known = registry.keyOf(server)
  if (!known)
    throw new RpcError(
      "forbidden",
      `${server} was removed or joined another control plane; to rejoin, run: immunity servers invite ${server}`,
    )
  const joined = createPublicKey(known)
  if (!shown.verify(new X509Certificate(authority.certificate).publicKey) || !shown.publicKey.equals(joined))
    throw new RpcError(
      "forbidden",
      `the key of ${server} differs from the one it joined with; if it was reinstalled, invite it again`,
    )
  if (clock.now() > Date.parse(shown.validTo) + lateBy)
    throw new RpcError(
      "forbidden",
      `the certificate of ${server} expired more than 30 days ago; invite it again`,
    )
  const { cert, expires } = await authority.issue(serverHost(server), joined, clock.now())
  registry.renewed(server, expires)
  log.info({ part: "servers", server }, "its certificate was renewed")
  return { cert, expires }
}

function readKey(text: string): KeyObject {
  try {
    const key = createPublicKey(text)
    if (key.asymmetricKeyDetails?.namedCurve === "prime256v1") return key
  } catch {
    // The error follows below.
  }
  throw new RpcError("forbidden", "the key is not a public key on the curve P-256")
}

/** Issues the control plane's own credentials, newly signed at each call. */
export async function controlPlaneCredentials(
  authority: Authority,
  pair: { publicKey: KeyObject; privateKey: KeyObject },
  now: number,
): Promise<Credentials> {
  const { cert } = await authority.issue(controlPlaneName, pair.publicKey, now)
  const key = pair.privateKey.export({ type: "pkcs8", format: "pem" }).toString()
  return { key, cert, ca: authority.certificate }
}
