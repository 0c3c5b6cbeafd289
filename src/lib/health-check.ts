import { type IncomingMessage, request } from "node:http"
import { connect, type IncomingHttpHeaders } from "node:http2"
import { connect as connectTcp, type Socket } from "node:net"

export type HealthCheck = {
  /** `host:port`. */
  readonly address: string
  /** Absent: HTTP/1.1. */
  readonly protocol?: "http2" | "grpc" | undefined
  readonly path: string
  readonly host?: string | undefined
  /** The service of a gRPC check, in at most 127 ASCII characters; absent: the whole server. */
  readonly service?: string | undefined
  readonly userAgent: string
  /** Whether an HTTP/1.1 check passes without waiting for the body. */
  readonly ignoresBody?: boolean
  /** The lowest HTTP status that fails the check; 400 by default. */
  readonly failsFrom?: number | undefined
  readonly onConnect?: () => void
  /** Called if a response shows that the application limits the requests of each client. */
  readonly onRateLimit?: () => void
  /** The check comes from an address of its own, so that it uses up no other client's limit. */
  readonly hasOwnAddress?: boolean
}

export const http2Hint = "the instance uses HTTP/2; set run.protocol to http2 or grpc in immunity.yaml"

/** Whether a server's first bytes are a SETTINGS or GOAWAY frame. */
export const startsLikeHttp2 = (bytes: Buffer): boolean =>
  bytes[0] === 0 && (bytes[3] === 4 || bytes[3] === 7)

/** Resolves with the problem, or with undefined for a healthy instance. Rejects if there is no response. */
export const checkHealth = (check: HealthCheck, signal: AbortSignal): Promise<string | undefined> =>
  check.protocol === undefined ? overHttp1(check, signal) : overHttp2(check, signal)

function overHttp1(
  {
    address,
    path,
    host,
    userAgent,
    ignoresBody,
    failsFrom,
    onConnect,
    onRateLimit,
    hasOwnAddress,
  }: HealthCheck,
  signal: AbortSignal,
): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    const at = address.lastIndexOf(":")
    const target = { host: address.slice(0, at).replace(/^\[|\]$/g, ""), port: address.slice(at + 1), path }
    const headers = {
      "User-Agent": userAgent,
      ...(host ? { Host: host } : {}),
      ...(hasOwnAddress && { "X-Forwarded-For": ownAddress }),
    }
    const source = hasOwnAddress && address.startsWith("127.") ? { localAddress: ownAddress } : {}
    // An HTTP agent for each check, or the signal as an option, would cost more than the request itself.
    const createConnection = (): Socket =>
      connectTcp({ port: Number(target.port), host: target.host, ...source })
    const outgoing = request({ ...target, headers, defaultPort: 80, createConnection }, (response) => {
      if (onRateLimit && showsRateLimit(response)) onRateLimit()
      const finish = (): void => {
        resolve(statusProblem(path, response.statusCode ?? 0, failsFrom))
        outgoing.destroy()
      }
      response.on("error", reject).on("end", finish).resume()
      if (ignoresBody) finish()
    })
    outgoing.on("error", (error: Error & { readonly rawPacket?: Buffer }) =>
      error.rawPacket && startsLikeHttp2(error.rawPacket) ? resolve(http2Hint) : reject(error),
    )
    if (onConnect) outgoing.on("socket", (socket) => socket.once("connect", onConnect))
    signal.addEventListener("abort", () => outgoing.destroy(new Error("the health check timed out")))
    outgoing.end()
  })
}

/** An instance that refuses a check for being too frequent is alive. */
const tooManyRequests = 429

const showsRateLimit = ({ statusCode, headers }: IncomingMessage): boolean =>
  statusCode === tooManyRequests || Object.keys(headers).some((name) => /rate-?limit/.test(name))

/** The router and rehearsals reach local instances from 127.0.0.1. */
const ownAddress = "127.0.0.2"

const statusProblem = (path: string, status: number, failsFrom = 400): string | undefined =>
  (status >= 200 && status < failsFrom) || status === tooManyRequests
    ? undefined
    : `${path} returned HTTP ${status}${statusHints[status] ?? ""}`

const hostHint = " (if the application rejects unknown host names, set run.health.host)"
const pathHint = " (set run.health.path to a page that needs no sign-in)"
const statusHints: Readonly<Record<number, string>> = {
  400: hostHint,
  401: pathHint,
  403: hostHint,
  404: pathHint,
  421: hostHint,
}

const grpcCall = {
  ":method": "POST",
  ":path": "/grpc.health.v1.Health/Check",
  "content-type": "application/grpc",
  te: "trailers",
}

function overHttp2(
  { address, protocol, path, host, service = "", userAgent, failsFrom, onConnect }: HealthCheck,
  signal: AbortSignal,
): Promise<string | undefined> {
  const session = connect(`http://${address}`, {}, onConnect)
  const abort = (): void => session.destroy(new Error("the health check timed out"))
  signal.addEventListener("abort", abort)
  return new Promise<string | undefined>((resolve, reject) => {
    const fail = (error: NodeJS.ErrnoException): void =>
      error.code === "ERR_HTTP2_ERROR"
        ? resolve("the instance does not use HTTP/2 without TLS; check run.protocol in immunity.yaml")
        : reject(error.cause ?? error)
    session.on("error", fail)
    const stream = session.request({
      ":authority": host ?? address,
      "user-agent": userAgent,
      ...(protocol === "grpc" ? grpcCall : { ":path": path }),
    })
    stream.on("error", fail).on("close", () => reject(new Error("the connection closed without a response")))
    if (protocol !== "grpc") {
      stream.on("response", (headers) => resolve(statusProblem(path, headers[":status"] ?? 0, failsFrom)))
      return
    }
    const metadata: IncomingHttpHeaders = {}
    let body = ""
    for (const event of ["response", "trailers"])
      stream.on(event, (headers) => Object.assign(metadata, headers))
    stream.on("data", (chunk: Buffer) => {
      body = (body + chunk.toString("hex")).slice(0, 14)
    })
    stream.on("end", () => {
      if (":status" in metadata) resolve(grpcProblem(metadata["grpc-status"], body, service))
    })
    // A length-prefixed HealthCheckRequest, whose only field is the name of the service.
    stream.end(Buffer.from([0, 0, 0, 0, service.length + 2, 0x0a, service.length, ...Buffer.from(service)]))
  }).finally(() => {
    signal.removeEventListener("abort", abort)
    session.destroy()
  })
}

const [unimplemented, serving] = ["12", "0801"]

function grpcProblem(status: unknown, hexBody: string, service: string): string | undefined {
  // A server without the health service has still shown that it handles calls.
  if (status === unimplemented && service === "") return undefined
  if (status !== "0")
    return `the gRPC health check returned ${status ? `status ${status}` : "no grpc-status"}`
  return hexBody.slice(10) === serving ? undefined : "the gRPC health check did not return SERVING"
}
